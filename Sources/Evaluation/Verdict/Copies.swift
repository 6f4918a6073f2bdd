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
        case share, compared, noiseFloor
        case areFound = "found"
    }

    /// Both were `compared` with the same training examples.
    package init(_ generated: [NearestExamples], heldOut: [NearestExamples], compared: Int) {
        let shares = [generated, heldOut].map { Double($0.count(where: \.isCopy)) / Double($0.count) }
        (share, noiseFloor, self.compared) = (shares[0], shares[1], compared)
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

    /// True if copies are found, or if too few examples are held out to rule them out.
    package var areSuspected: Bool { areFound || share > noiseFloor + 0.1 }

    /// The verdict on the examples of the student or the teacher.
    package func finding(on generator: String) -> String {
        let shares = [share, noiseFloor].map { "\(Int((100 * $0).rounded()))%" }
        let unsure = "The \(generator) may copy training examples, but too few others are held out to be sure"
        let answer =
            areFound
            ? "The \(generator) copies training examples"
            : areSuspected ? unsure : "No copying by the \(generator) was found"
        return
            "\(answer): \(shares[0]) of its examples lie next to one of \(NumberText.count(compared)) training examples, "
            + "and by chance \(shares[1]) of other real ones do."
    }
}

/// The two nearest training examples of an example.
package struct NearestExamples {
    /// Mean squared differences. The second is that of another example, not of a duplicate of the first.
    private var first = Float.infinity, second = Float.infinity
    /// The place of the nearest among the training examples.
    package private(set) var place = 0

    /// The numbers that ``search(for:among:firstPlace:)`` returns for each example.
    package static let width = 3

    /// Searches one batch of the training examples. The result is plain numbers, which ranks can share.
    ///
    /// Shapes: `[N, numbers]` and `[M, numbers]` to `[N, width]`.
    package static func search(for examples: Tensor, among training: Tensor, firstPlace: Int) -> [Float] {
        OwnPictures.distances(made: examples, pictures: training).flatMap { distances in
            var nearest = Self()
            for (place, distance) in distances.enumerated() { nearest.add(distance, at: firstPlace + place) }
            return [nearest.first, nearest.second, Float(nearest.place)]
        }
    }

    /// Those of `count` examples, from the searches of all batches, one after the other.
    package static func joining(_ searches: [Float], count: Int) -> [Self] {
        var all = [Self](repeating: Self(), count: count)
        for start in stride(from: 0, to: searches.count, by: width) {
            for distance in searches[start...start + 1] {
                all[start / width % count].add(distance, at: Int(searches[start + 2]))
            }
        }
        return all
    }

    private mutating func add(_ distance: Float, at other: Int) {
        guard distance < second, abs(distance - first) > 1e-3 * distance + 1e-7 else { return }
        if distance < first { place = other }
        (first, second) = (min(first, distance), max(first, distance))
    }

    fileprivate var isCopy: Bool { 9 * first < second }
}
