import DMDTensors

/// How far samples are from real examples, which an AUC near 1 no longer tells.
///
/// It compares up to 1,000 of each, in the pretrained features if there are any, and otherwise in the statistics. These are
/// standardised by the real examples. Sample i is never compared with real example i, whose conditions it may have.
package struct Nearness {
    /// The energy distance in per cent of the mean distance between real examples. For equal distributions it scatters about 0.
    ///
    /// Formula: 100 (2 E|x - y| - E|x - x'| - E|y - y'|) / E|x - x'|.
    package let distance: Double
    /// The share of real examples that have a sample as near as their fifth real neighbour (Naeem et al. 2020). For equal
    /// distributions it is about 0.97.
    let coverage: Double

    private static let mostExamples = 1000, neighbours = 5

    /// Traps: with fewer than 6 examples.
    package init(real: [Evidence], samples: [Evidence]) {
        let rows = [real, samples].map {
            $0.prefix(Self.mostExamples).map { $0.features.isEmpty ? $0.observables + $0.statistics : $0.features }
        }
        let scale = Standardisation(rows[0])
        let sets = rows.map { $0.map(scale.callAsFunction).matrix }
        func distances(_ from: Int, _ to: Int) -> [[Float]] {
            OwnPictures.distances(made: sets[from], pictures: sets[to]).enumerated().map { own, squares in
                (squares[..<own] + squares[(own + 1)...]).map { $0.squareRoot() }
            }
        }
        let (within, between) = (distances(0, 0), distances(0, 1))
        let means = [within, between, distances(1, 1)].map { Double($0.map(\.mean).mean) }
        distance = 100 * (2 * means[1] - means[0] - means[2]) / max(1e-6, means[0])
        let covered = zip(within, between).count { others, samples in
            // Equal rows are a little apart after rounding.
            let nearest = (samples.min() ?? 0) - 1e-4
            return others.count { $0 < nearest } < Self.neighbours
        }
        coverage = Double(covered) / Double(within.count)
    }
}
