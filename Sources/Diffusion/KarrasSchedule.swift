import Glibc

/// The noise levels of Karras et al. 2022: sigma runs between two bounds, evenly in sigma^(1/rho).
package struct KarrasSchedule: Sendable, Equatable {
    /// The smallest and the largest sigma, in units of pixel value in -1...1, and the exponent.
    package let sigmaMin: Double, sigmaMax: Double, rho: Double
    package let levels: Int

    /// The published bounds; DMD2 indexes 1000 levels.
    package init(sigmaMin: Double = 0.002, sigmaMax: Double = 80, rho: Double = 7, levels: Int = 1000) {
        precondition(levels >= 2, "KarrasSchedule: \(levels) levels")
        (self.sigmaMin, self.sigmaMax, self.rho, self.levels) = (sigmaMin, sigmaMax, rho, levels)
    }

    /// The sigma of level `index`, ascending: 0 is the smallest.
    ///
    /// Formula: (smax^(1/rho) + r (smin^(1/rho) - smax^(1/rho)))^rho, r = (levels - 1 - index) / (levels - 1).
    /// Traps: if there is no such level.
    package func sigma(_ index: Int) -> Float {
        precondition((0..<levels).contains(index), "KarrasSchedule: level \(index) of \(levels)")
        let r = Double(levels - 1 - index) / Double(levels - 1)
        let (top, bottom) = (pow(sigmaMax, 1 / rho), pow(sigmaMin, 1 / rho))
        return Float(pow(top + r * (bottom - top), rho))
    }

    /// The sigmas of several levels.
    package func sigmas(_ indices: [Int]) -> [Float] { indices.map(sigma) }

    /// All sigmas, from the largest down.
    var descending: [Float] { (0..<levels).reversed().map(sigma) }
}

extension KarrasSchedule: NoiseProcess {
    func signal(_ sigma: Float) -> Float { 1 }

    func time(_ sigma: Float) -> Float {
        let ends = (pow(sigmaMin, 1 / rho), pow(sigmaMax, 1 / rho))
        let share = (pow(Double(sigma), 1 / rho) - ends.0) / (ends.1 - ends.0)
        return Float(min(1, max(0, share)) * Double(levels - 1))
    }

    func samplingSigmas(_ count: Int) -> [Float] {
        KarrasSchedule(sigmaMin: sigmaMin, sigmaMax: sigmaMax, rho: rho, levels: count).descending
    }

    func trainingLogSigma(_ chosen: (mean: Double, deviation: Double)) -> (mean: Double, deviation: Double)? { chosen }
}
