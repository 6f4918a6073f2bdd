import Glibc

/// The noise levels of (1 - t) x0 + t eps, the linear path of flow matching.
struct FlowSchedule: NoiseProcess {
    /// Moves all levels towards the noise, for large images: t becomes shift t / (1 + (shift - 1) t) (Esser et al. 2024).
    /// As sigma = t / (1 - t), it becomes shift sigma. Stable Diffusion 3 has 3.
    let shift: Double
    /// Before the shift, t is (index + offset) / 1000. With 1, as in Stable Diffusion 3, the last level is pure noise.
    let offset: Double
    /// If it is not 0, training draws logit t before the shift from a normal distribution with mean 0 and this standard
    /// deviation. This is ln sigma. Stable Diffusion 3 has 1.
    let deviation: Double

    func sigma(_ index: Int) -> Float { sigma(unshifted: (Double(index) + offset) / Double(NoiseSchedule.levels)) }

    private func sigma(unshifted t: Double) -> Float { min(Float(shift * t / (1 - t)), NoiseSchedule.pureNoise) }

    func signal(_ sigma: Float) -> Float { 1 / (1 + sigma) }

    func time(_ sigma: Float) -> Float { Float(Double(NoiseSchedule.levels) * Double(sigma) / (1 + Double(sigma))) }

    /// They begin below pure noise, because the error of Heun's method grows with the width of a step in sigma.
    func samplingSigmas(_ count: Int) -> [Float] {
        precondition(count >= 2, "NoiseSchedule: \(count) steps")
        let top = (Double(NoiseSchedule.levels) - 0.5) / Double(NoiseSchedule.levels)
        return (0..<count).map { sigma(unshifted: top * Double(count - $0) / Double(count)) }
    }

    func trainingLogSigma(_ chosen: (mean: Double, deviation: Double)) -> (mean: Double, deviation: Double)? {
        deviation == 0 ? nil : (log(shift), deviation)
    }
}

/// Moves a time between 0 and 1 towards the noise. Formula (Esser et al. 2024, equation 23): k t / (1 + (k - 1) t).
package func shiftedTime(_ t: Double, by k: Double) -> Double { k * t / (1 + (k - 1) * t) }
