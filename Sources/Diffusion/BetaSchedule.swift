import Glibc

/// The betas of √ā x0 + √(1 - ā) eps, where ā is the running product of 1 - beta.
package struct BetaSchedule: Sendable {
    /// √beta rises evenly from √0.00085 to √0.012.
    package static let stableDiffusion = BetaSchedule(first: 0.000_85, last: 0.012, rootsAreEven: true)
    /// beta rises evenly from 0.0001 to 0.02 (Ho et al. 2020).
    package static let ddpm = BetaSchedule(first: 0.0001, last: 0.02, rootsAreEven: false)

    package let first: Double, last: Double
    /// True if √beta rises evenly, false if beta does.
    package let rootsAreEven: Bool
    /// The beta of each level.
    package let betas: [Double]

    package init(first: Double, last: Double, rootsAreEven: Bool, steps: Int = NoiseSchedule.levels) {
        (self.first, self.last, self.rootsAreEven) = (first, last, rootsAreEven)
        let ends = rootsAreEven ? (first.squareRoot(), last.squareRoot()) : (first, last)
        betas = (0..<steps).map { index in
            let value = ends.0 + (ends.1 - ends.0) * Double(index) / Double(steps - 1)
            return rootsAreEven ? value * value : value
        }
    }
}

/// The steps of a process that keeps the variance. If there are not 1000, each level is the nearest step.
struct DiscreteSchedule: NoiseProcess {
    private let sigmas: [Double]

    init(betas: [Double]) {
        var kept = 1.0
        sigmas = betas.map { beta in
            kept *= 1 - beta
            return min(((1 - kept) / kept).squareRoot(), Double(NoiseSchedule.pureNoise))
        }
    }

    /// ā = cos²(π/2 (t + offset) / (1 + offset)), with betas of at most 0.999 (Nichol and Dhariwal 2021).
    init(cosineSteps steps: Int, offset: Double) {
        func kept(_ step: Int) -> Double {
            pow(cos(.pi / 2 * (Double(step) / Double(steps) + offset) / (1 + offset)), 2)
        }
        self.init(betas: (0..<steps).map { min(0.999, 1 - kept($0 + 1) / kept($0)) })
    }

    var steps: [Float] { sigmas.map { Float($0) } }
    var stepCount: Int { sigmas.count }
    func nearest(_ sigma: Float) -> Float { Float(sigmas[Int(time(sigma).rounded())]) }
    func signal(_ sigma: Float) -> Float { 1 / (1 + sigma * sigma).squareRoot() }

    func sigma(_ index: Int) -> Float {
        Float(sigmas[(index * (sigmas.count - 1) + NoiseSchedule.levels / 2 - 1) / (NoiseSchedule.levels - 1)])
    }

    func time(_ sigma: Float) -> Float {
        let (s, last) = (Double(sigma), sigmas.count - 1)
        if s <= sigmas[0] { return 0 }
        if s >= sigmas[last] { return Float(last) }
        var (low, high) = (0, last)
        while high - low > 1 {
            let middle = (low + high) / 2
            if sigmas[middle] <= s { low = middle } else { high = middle }
        }
        return Float(Double(low) + log(s / sigmas[low]) / log(sigmas[high] / sigmas[low]))
    }

    func samplingSigmas(_ count: Int) -> [Float] {
        KarrasSchedule(sigmaMin: sigmas[0], sigmaMax: sigmas[sigmas.count - 1], levels: count).descending
    }

    func trainingLogSigma(_ chosen: (mean: Double, deviation: Double)) -> (mean: Double, deviation: Double)? { nil }
}
