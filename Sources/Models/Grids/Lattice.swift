/// The cells of one level of a ``GridNetwork``, with any number of axes. They are numbered with the last axis fastest.
struct Lattice {
    /// Each is above 1.
    let sizes: [Int]
    private let arePeriodic: [Bool]

    /// Leaves out the axes of size 1.
    init(sizes: [Int], arePeriodic: [Bool]) {
        let axes = sizes.indices.filter { sizes[$0] > 1 }
        (self.sizes, self.arePeriodic) = (axes.map { sizes[$0] }, axes.map { arePeriodic[$0] })
    }

    var cellCount: Int { sizes.reduce(1, *) }
    /// True if a convolution of pictures finds the neighbours.
    var isPlane: Bool { sizes.count == 2 && !arePeriodic.contains(true) }
    /// The level below: half as many cells along each axis, rounded up.
    var coarser: Lattice { Lattice(sizes: halves, arePeriodic: arePeriodic) }
    private var halves: [Int] { sizes.map { ($0 + 1) / 2 } }

    /// The cells that each cell reads, `[cellCount, taps]`; nil beyond an end. They are five in a series, 3 x 3 in a plane, and
    /// otherwise the cell and the two next to it along each axis.
    var neighbours: [Int?] {
        let steps =
            sizes.count <= 2
            ? Self.points(sizes.map { _ in sizes.count == 1 ? -2..<3 : -1..<2 })
            : Self.points(sizes.map { _ in -1..<2 }).filter { $0.count { $0 != 0 } <= 1 }
        return Self.points(sizes.map { 0..<$0 }).flatMap { point in
            steps.map { step in
                cell(
                    at: sizes.indices.map { axis in
                        let place = point[axis] + step[axis]
                        return arePeriodic[axis] ? (place + sizes[axis]) % sizes[axis] : place
                    })
            }
        }
    }

    /// The cells that make up each cell of ``coarser``, `[its cellCount, childCount]`; nil beyond an odd end.
    var children: [Int?] {
        let corners = Self.points(sizes.map { _ in 0..<2 })
        return Self.points(halves.map { 0..<$0 }).flatMap { parent in
            corners.map { corner in cell(at: zip(parent, corner).map { 2 * $0 + $1 }) }
        }
    }

    var childCount: Int { 1 << sizes.count }

    /// The place of each cell in ``children``.
    var placesAmongChildren: [Int] {
        var places = [Int](repeating: 0, count: cellCount)
        for case (let place, let cell?) in children.enumerated() { places[cell] = place }
        return places
    }

    private func cell(at point: [Int]) -> Int? {
        guard zip(point, sizes).allSatisfy({ (0..<$1).contains($0) }) else { return nil }
        return zip(point, sizes).reduce(0) { $0 * $1.1 + $1.0 }
    }

    private static func points(_ ranges: [Range<Int>]) -> [[Int]] {
        ranges.reduce([[]]) { points, range in points.flatMap { point in range.map { point + [$0] } } }
    }
}
