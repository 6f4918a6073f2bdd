package import DMDDiffusion
package import DMDTensors
package import DMDTraining
import Foundation

/// How widely examples scatter *given their conditions*, in their narrow and in their wide directions. A posterior can be a hundred times
/// narrower than all examples together.
///
/// Formula: in a direction with the deviation w, the best denoiser leaves the share w² / (w² + σ²) of the noise's variance. So a teacher's
/// errors tell the widths, for any number of dimensions, and also across a curved ridge.
package struct Widths: Sendable, Equatable, Encodable {
    /// Both are w if all directions have this deviation.
    package let narrow: Double, wide: Double

    /// The shares at which the two are read.
    private static let narrowShare = 0.75, wideShare = 0.1
    /// The levels are powers of this root of 2, times the data's deviation.
    private static let levelsPerOctave = 4, octaves = -8...4

    package init(narrow: Double, wide: Double) { (self.narrow, self.wide) = (narrow, wide) }

    /// `deviation` is that of all `examples`. Nil if the teacher never removes most of the noise.
    package init?(of examples: Tensor, _ condition: Condition, deviation: Double, by teacher: FrozenTeacher) {
        let denoiser = teacher.denoiser
        let noise = RandomStream(seed: 1, purpose: .checkNoise).normal(examples.shape, step: 0, firstSample: 0)
        let steps = Self.levelsPerOctave * Self.octaves.lowerBound...Self.levelsPerOctave * Self.octaves.upperBound
        let shares = steps.map { step in
            let wanted = deviation * exp2(Double(step) / Double(Self.levelsPerOctave))
            let sigma = denoiser.known(Float(max(wanted, denoiser.schedule.range.lowerBound)))
            let levels = [Float](repeating: sigma, count: condition.count)
            let noisy = noised(Variable(examples), sigma: levels, noise: noise)
            let denoised = denoiser(noisy, sigma: levels, condition: condition, .frozen(teacher.weights)).value
            return (sigma: Double(sigma), share: Double(meanSquaredDistance(denoised, examples).loss / (sigma * sigma)))
        }
        func width(at share: Double) -> Double? {
            shares.first { $0.share < share }.map { $0.sigma * (share / (1 - share)).squareRoot() }
        }
        guard let narrow = width(at: Self.narrowShare), let wide = width(at: Self.wideShare) else { return nil }
        self.init(narrow: narrow, wide: max(narrow, wide))
    }
}
