import DMDFiles
package import DMDTensors

/// Says whether generated examples are copies of training examples.
///
/// An example counts as a copy if its nearest training example is three times as near as the next (Yoon et al. 2023). Unlike a
/// distance alone, this does not take a blurred example for a copy. In few dimensions it often happens by chance, so held-out
/// examples are counted too.
package struct Copies: Codable, Sendable, Equatable {
    /// The share of such examples among the generated ones, and among held-out ones.
    package let share: Double, noiseFloor: Double
    /// The training examples that they were compared with.
    package let compared: Int
    /// True if chance cannot explain the share.
    package let areFound: Bool

    private enum CodingKeys: String, CodingKey {
        case share, compared
        case noiseFloor = "noise_floor"
        case areFound = "found"
    }

    /// Both have searched the same training examples.
    package init(_ generated: NearestExamples, heldOut: NearestExamples) {
        (share, noiseFloor, compared) = (generated.copyShare, heldOut.copyShare, generated.compared)
        let mean = (share + noiseFloor) / 2
        let variance = mean * (1 - mean) * (1 / Double(generated.count) + 1 / Double(heldOut.count))
        areFound = share > noiseFloor + max(0.02, 3 * variance.squareRoot())
    }

    /// Their place among the differences of a ``Verdict``; empty unless copies are found.
    package var differences: [String] {
        areFound
            ? ["about \(Int((100 * (share - noiseFloor)).rounded()))% of the samples are copies of training examples"]
            : []
    }

    /// The verdict on the examples of the student or the teacher.
    package func finding(on generator: String) -> String {
        let shares = [share, noiseFloor].map { "\(Int((100 * $0).rounded()))%" }
        return
            "The \(generator) \(areFound ? "copies" : "does not copy") training examples: \(shares[0]) of its examples lie next to "
            + "one of \(NumberText.count(compared)), and \(shares[1]) of other real ones do."
    }
}

/// Finds the two nearest training examples of each of some examples, a batch of them at a time.
package struct NearestExamples {
    private let examples: Tensor
    /// Mean squared differences. The second is that of another example, not of a duplicate of the first.
    private var nearest: [(first: Float, second: Float)]
    /// The place of the nearest among all that were added.
    package private(set) var places: [Int]
    fileprivate private(set) var compared = 0

    /// Shape: `[N, numbers]`.
    package init(to examples: Tensor) {
        self.examples = examples
        nearest = Array(repeating: (.infinity, .infinity), count: examples.shape[0])
        places = nearest.map { _ in 0 }
    }

    /// Shape: `[M, numbers]`.
    package mutating func add(training: Tensor) {
        defer { compared += training.shape[0] }
        for (index, distances) in OwnPictures.distances(made: examples, pictures: training).enumerated() {
            var (first, second) = nearest[index]
            for (place, distance) in distances.enumerated()
            where distance < second && abs(distance - first) > 1e-3 * distance + 1e-7 {
                if distance < first { places[index] = compared + place }
                (first, second) = (min(first, distance), max(first, distance))
            }
            nearest[index] = (first, second)
        }
    }

    fileprivate var count: Int { nearest.count }
    fileprivate var copyShare: Double { Double(nearest.count { 9 * $0.first < $0.second }) / Double(count) }
}
