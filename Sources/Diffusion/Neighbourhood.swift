package import DMDFiles

/// A number of a picture or a map, and its four neighbours in that channel. Beyond an edge, the number stands in for its neighbour.
package struct Neighbourhood: Sendable {
    /// The number itself, and those above, below, left and right.
    package static let count = 5
    /// The weights of these in the first differences along the two axes, and in the second ones.
    package static let differences: [[Float]] = [
        [-1, 0, 1, 0, 0], [-1, 0, 0, 0, 1], [-2, 1, 1, 0, 0], [-2, 0, 0, 1, 1],
    ]

    private static let mostMeasured = 1 << 21

    /// Height and width.
    package let sizes: [Int]
    private let channels: [[Int]]
    package var channelCount: Int { channels.count }

    /// Traps: unless the shape has two axes beside its channels.
    package init(_ shape: ExampleShape) {
        precondition(shape.gridSizes.count == 2, "Neighbourhood: \(shape) is no picture or map")
        (sizes, channels) = (shape.gridSizes, shape.channelPlaces)
    }

    /// Their places among an example's numbers, `[channelCount, count]`.
    package func places(row: Int, column: Int) -> [Int] {
        let pixels = [(row, column), (row - 1, column), (row + 1, column), (row, column - 1), (row, column + 1)].map {
            min(max($0, 0), sizes[0] - 1) * sizes[1] + min(max($1, 0), sizes[1] - 1)
        }
        return channels.flatMap { own in pixels.map { own[$0] } }
    }

    /// The median size of a weighted sum of these numbers, in all channels of some examples. Sums of 0, as in a plain background, are
    /// left out. Nil if there are no others.
    package func usualSize(of weights: [Float], in examples: [[Float]]) -> Float? {
        let all = (0..<sizes[0] * sizes[1]).flatMap { places(row: $0 / sizes[1], column: $0 % sizes[1]) }
        var found: [Float] = []
        let spacing = max(1, examples.count * all.count / Self.mostMeasured)
        for example in stride(from: 0, to: examples.count, by: spacing).map({ examples[$0] }) {
            for first in stride(from: 0, to: all.count, by: Self.count) {
                let sum = abs(weights.indices.reduce(0) { $0 + weights[$1] * example[all[first + $1]] })
                // Rounding errors are no detail.
                if sum > 1e-5 { found.append(sum) }
            }
        }
        return found.isEmpty ? nil : found.sorted()[found.count / 2]
    }
}
