/// Which of two generators is nearer to real examples, given their conditions. It learns nothing, so it is quick enough for a training.
///
/// Formula: the energy score mean |x - y| - mean |x - x'| / 2 of the samples x for a real example y (Gneiting and Raftery 2007). It is
/// least for the right distribution. Lengths are in the spread of both generators' samples there, so a narrow posterior counts as much
/// as a wide one.
package struct ConditionalDuel: Codable, Sendable {
    /// By what share the challenger's score is higher, and so worse, than the holder's.
    package var excess: Double
    package let standardError: Double

    /// True if it is worse, or better, by a hundredth more than chance explains. A shift by a fifth of a deviation costs about a hundredth.
    package var challengerIsWorse: Bool { !(excess <= 0.01 + 2 * standardError) }
    package var challengerIsBetter: Bool { -excess > 0.01 + 2 * standardError }

    package init(excess: Double, standardError: Double) { (self.excess, self.standardError) = (excess, standardError) }

    /// Shapes: `real` `[examples][observables]`, the samples `[examples · members][observables]`. If both generators draw from the
    /// same noise, most of the chance cancels.
    package init(real: [[Float]], holder: [[Float]], challenger: [[Float]]) {
        let count = holder.count / real.count
        let ensembles = real.indices.map { number in
            [holder, challenger].map { Array($0[(number * count)...].prefix(count)) }
        }
        let spreads = EnsembleSpreads(ensembles.map { $0[0] + $0[1] })
        let scores = real.indices.map { number in
            func distance(_ a: [Float], _ b: [Float]) -> Float { spreads.length(of: zip(a, b).map(-), in: number) }
            let y = spreads.standardised(real[number], in: number)
            return ensembles[number].map { members in
                let x = members.map { spreads.standardised($0, in: number) }
                return x.indices.map { distance(x[$0], y) - distance(x[$0], x[($0 + 1) % count]) / 2 }.mean
            }
        }
        let (difference, unit) = (scores.map { $0[1] - $0[0] }.moments, max(1e-6, scores.map { $0[0] }.mean))
        (excess, standardError) = (
            difference.mean / Double(unit), difference.deviation / Double(unit) / Double(real.count).squareRoot()
        )
    }
}
