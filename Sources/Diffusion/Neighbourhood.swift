package import DMDFiles

/// A number of a grid, and its two neighbours along each axis in that channel. Beyond an edge, the number stands in for its neighbour.
package struct Neighbourhood: Sendable {
    private static let mostMeasured = 1 << 21

    package let lattice: Lattice
    private let channels: [[Int]]
    package var channelCount: Int { channels.count }

    /// The number itself, and then those before and after it along each axis.
    package var count: Int { 1 + 2 * lattice.sizes.count }
    /// The weights of these in the first differences along the axes, and then in the second ones.
    package var differences: [[Float]] {
        [[-1, 0, 1], [-2, 1, 1]].flatMap { (weights: [Float]) in
            lattice.sizes.indices.map { axis in
                [weights[0]] + lattice.sizes.indices.flatMap { $0 == axis ? weights[1...] : [0, 0] }
            }
        }
    }

    package init(_ shape: ExampleShape) { (lattice, channels) = (Lattice(sizes: shape.gridSizes), shape.channelPlaces) }

    /// Their places among an example's numbers, `[channelCount, count]`. The point may lie beyond an edge.
    package func places(at point: [Int]) -> [Int] {
        let moves = [(0, 0)] + point.indices.flatMap { [($0, -1), ($0, 1)] }
        let cells = moves.map { moved, step in
            lattice.sizes.enumerated().reduce(0) { cell, axis in
                cell * axis.element
                    + min(max(point[axis.offset] + (axis.offset == moved ? step : 0), 0), axis.element - 1)
            }
        }
        return channels.flatMap { own in cells.map { own[$0] } }
    }

    /// The median size of a weighted sum of these numbers, in all channels of some examples. Sums of 0, as in a plain background, are
    /// left out. Nil if there are no others.
    package func usualSize(of weights: [Float], in examples: [[Float]]) -> Float? {
        let all = Lattice.points(lattice.sizes.map { 0..<$0 }).flatMap(places)
        var found: [Float] = []
        let spacing = max(1, examples.count * all.count / Self.mostMeasured)
        for example in stride(from: 0, to: examples.count, by: spacing).map({ examples[$0] }) {
            for first in stride(from: 0, to: all.count, by: count) {
                let sum = abs(weights.indices.reduce(0) { $0 + weights[$1] * example[all[first + $1]] })
                // Rounding errors are no detail.
                if sum > 1e-5 { found.append(sum) }
            }
        }
        return found.isEmpty ? nil : found.sorted()[found.count / 2]
    }
}
