/// The axes of an example, in the order of its numbers: the last axis is the fastest.
///
/// Some are *channels*: different quantities at one place, such as colours or leads. Along the others, neighbours are alike. A row
/// of a table has only channels, a series one further axis, a map two and a volume three.
package struct ExampleShape: Sendable, Equatable, Codable {
    package let sizes: [Int]
    /// True for each axis of channels.
    package let areChannels: [Bool]
    /// The height of a picture. Nil for arrays and rows.
    package private(set) var pictureSide: Int?

    /// Up to so many numbers in a single axis are taken for different quantities, and more for a series.
    package static let longestRow = 256
    /// An axis beside a longer one has channels if it is at most this long, and comes first or last.
    private static let mostChannels = 12

    /// Without a `width`, the picture is square.
    package init(pictureSide side: Int, width: Int? = nil, channels: Int) {
        sizes = [side, width ?? side, channels]
        areChannels = [side == 1, sizes[1] == 1, true]
        pictureSide = side
    }

    /// A row of different quantities, however many.
    package init(rowWidth: Int) { (sizes, areChannels) = ([rowWidth], [true]) }

    /// A single quantity on a grid.
    package init(gridSizes sizes: [Int]) { (self.sizes, areChannels) = (sizes, sizes.map { $0 == 1 }) }

    package init(arraySizes sizes: [Int]) {
        let long = sizes.indices.filter { sizes[$0] > 1 }
        let ends = [long.first, long.last].compactMap(\.self)
        let channelAxis = ends.min { sizes[$0] < sizes[$1] }.flatMap { axis -> Int? in
            let others = long.filter { $0 != axis }.map { sizes[$0] }
            guard let shortest = others.min() else { return sizes[axis] <= Self.longestRow ? axis : nil }
            // A cube of 8 x 8 x 8 has none.
            return sizes[axis] <= Self.mostChannels && sizes[axis] < shortest ? axis : nil
        }
        self.sizes = sizes
        areChannels = sizes.indices.map { sizes[$0] == 1 || $0 == channelAxis }
    }

    package var count: Int { sizes.reduce(1, *) }
    /// The sizes of the axes along which neighbours are alike.
    package var gridSizes: [Int] { zip(sizes, areChannels).filter { !$1 }.map(\.0) }
    /// The same with the distances between neighbours among an example's numbers.
    package var gridAxes: [(size: Int, stride: Int)] {
        sizes.indices.filter { !areChannels[$0] }.map { (sizes[$0], sizes[($0 + 1)...].reduce(1, *)) }
    }
    package var channelCount: Int { count / gridSizes.reduce(1, *) }

    /// For each channel, the places of its numbers in an example.
    package var channelPlaces: [[Int]] {
        func places(ofChannels: Bool) -> [Int] {
            sizes.indices.filter { areChannels[$0] == ofChannels }.reduce([0]) { places, axis in
                let stride = sizes[(axis + 1)...].reduce(1, *)
                return places.flatMap { place in (0..<sizes[axis]).map { place + $0 * stride } }
            }
        }
        let grid = places(ofChannels: false)
        return places(ofChannels: true).map { first in grid.map { first + $0 } }
    }
}
