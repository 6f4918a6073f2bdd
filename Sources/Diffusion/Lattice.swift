/// The cells of a grid with any number of axes. They are numbered with the last axis fastest.
package struct Lattice: Sendable {
    /// Each is above 1.
    package let sizes: [Int]
    private let arePeriodic: [Bool]

    /// Leaves out the axes of size 1.
    package init(sizes: [Int], arePeriodic: [Bool]? = nil) {
        let axes = sizes.indices.filter { sizes[$0] > 1 }
        (self.sizes, self.arePeriodic) = (axes.map { sizes[$0] }, axes.map { arePeriodic?[$0] ?? false })
    }

    package var cellCount: Int { sizes.reduce(1, *) }
    /// True if a convolution of pictures finds the neighbours.
    package var isPlane: Bool { sizes.count == 2 && !arePeriodic.contains(true) }
    /// The level below: half as many cells along each axis, rounded up.
    package var coarser: Lattice { Lattice(sizes: halves, arePeriodic: arePeriodic) }
    private var halves: [Int] { sizes.map { ($0 + 1) / 2 } }

    /// The cells that each cell reads, `[cellCount, taps]`; nil beyond an end. They are five in a series, 3 x 3 in a plane, and
    /// otherwise the cell and the two next to it along each axis.
    package var neighbours: [Int?] {
        let steps =
            sizes.count <= 2
            ? Self.points(sizes.map { _ in sizes.count == 1 ? -2..<3 : -1..<2 })
            : Self.points(sizes.map { _ in -1..<2 }).filter { $0.count { $0 != 0 } <= 1 }
        return cells(around: Self.points(sizes.map { 0..<$0 }), at: steps)
    }

    /// The cells that make up each cell of ``coarser``, `[its cellCount, childCount]`; nil beyond an odd end.
    package var children: [Int?] { children(margin: 0) }

    /// The same with so many more cells on each side.
    func children(margin: Int) -> [Int?] {
        let firsts = Self.points(halves.map { 0..<$0 }).map { $0.map { 2 * $0 } }
        return cells(around: firsts, at: Self.points(sizes.map { _ in -margin..<2 + margin }))
    }

    package var childCount: Int { 1 << sizes.count }

    /// The place of each cell in ``children``.
    package var placesAmongChildren: [Int] {
        var places = [Int](repeating: 0, count: cellCount)
        for case (let place, let cell?) in children.enumerated() { places[cell] = place }
        return places
    }

    private func cells(around points: [[Int]], at steps: [[Int]]) -> [Int?] {
        points.flatMap { point in
            steps.map { step in
                cell(
                    at: sizes.indices.map { axis in
                        let place = point[axis] + step[axis]
                        return arePeriodic[axis] ? (place + sizes[axis]) % sizes[axis] : place
                    })
            }
        }
    }

    func cell(at point: [Int]) -> Int? {
        guard zip(point, sizes).allSatisfy({ (0..<$1).contains($0) }) else { return nil }
        return zip(point, sizes).reduce(0) { $0 * $1.1 + $1.0 }
    }

    static func points(_ ranges: [Range<Int>]) -> [[Int]] {
        ranges.reduce([[]]) { points, range in points.flatMap { point in range.map { point + [$0] } } }
    }
}
