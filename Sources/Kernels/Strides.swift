/// Where the elements of an array lie in flat memory. Transposing, slicing and broadcasting change only this.
package struct Strides: Hashable, Sendable {
    package private(set) var sizes: [Int]
    /// The distance between neighbours along each axis; 0 repeats an element. Otherwise axes do not overlap.
    package private(set) var steps: [Int]
    package private(set) var offset = 0

    /// An array without gaps. `order` has its axes from the slowest to the fastest; by default it is row-major.
    package init(_ sizes: [Int], order: [Int]? = nil) {
        (self.sizes, steps) = (sizes, sizes)
        var step = 1
        for axis in (order ?? Array(sizes.indices)).reversed() {
            steps[axis] = step
            step *= sizes[axis]
        }
    }

    package var count: Int { sizes.reduce(1, *) }
    /// The elements without those that broadcasting repeats.
    package var storedCount: Int { zip(sizes, steps).reduce(1) { $0 * ($1.1 == 0 ? 1 : $1.0) } }

    /// True for the first `count` elements of the memory, in row-major order.
    package var isDense: Bool {
        var step = 1
        for axis in sizes.indices.reversed() where sizes[axis] != 1 {
            guard steps[axis] == step else { return false }
            step *= sizes[axis]
        }
        return offset == 0
    }

    /// The axes from the slowest to the fastest. Those of one stored element keep their places.
    package var order: [Int] {
        var order = Array(sizes.indices)
        let long = order.filter { sizes[$0] > 1 && steps[$0] > 0 }
        for (place, axis) in zip(long, long.sorted { steps[$0] > steps[$1] }) { order[place] = axis }
        return order
    }

    /// The place of each element, in row-major order.
    package var places: [Int] {
        guard count > 0 else { return [] }
        return zip(sizes, steps).reduce([offset]) { places, axis in
            places.flatMap { place in (0..<axis.0).map { place + $0 * axis.1 } }
        }
    }

    /// Axis `order[i]` becomes axis i. Axes of size 1 may be left out.
    package func transposed(_ order: [Int]) -> Self {
        var result = self
        (result.sizes, result.steps) = (order.map { sizes[$0] }, order.map { steps[$0] })
        return result
    }

    /// `count` elements of an axis, a positive `step` apart.
    package func sliced(axis: Int, from first: Int, count: Int, step: Int = 1) -> Self {
        var result = self
        result.offset += first * steps[axis]
        (result.sizes[axis], result.steps[axis]) = (count, steps[axis] * (count > 1 ? step : 1))
        return result
    }

    /// By NumPy's rules; nil if they do not allow it.
    package func broadcast(to wanted: [Int]) -> Self? {
        let added = wanted.count - sizes.count
        guard added >= 0, zip(sizes, wanted[added...]).allSatisfy({ $0 == $1 || $0 == 1 }) else { return nil }
        var result = self
        result.sizes = wanted
        result.steps = wanted.indices.map { $0 >= added && sizes[$0 - added] == wanted[$0] ? steps[$0 - added] : 0 }
        return result
    }

    /// The same elements in the same row-major order; nil if that takes a copy.
    package func reshaped(_ wanted: [Int]) -> Self? {
        var result = Self(wanted)
        precondition(result.count == count, "Strides.reshaped: \(sizes) to \(wanted)")
        guard count > 0 else { return result }
        var runs = Self.joinedAxes(of: [self]).map { (size: $0.size, step: $0.steps[0]) }
        result.offset = offset
        for axis in wanted.indices.reversed() where wanted[axis] > 1 {
            guard let (size, step) = runs.popLast(), size.isMultiple(of: wanted[axis]) else { return nil }
            result.steps[axis] = step
            if size > wanted[axis] { runs.append((size / wanted[axis], step * wanted[axis])) }
        }
        return result
    }

    /// The fewest axes that describe up to four arrays of equal sizes.
    static func joinedAxes(of arrays: [Self]) -> [(size: Int, steps: SIMD4<Int>)] {
        var axes: [(size: Int, steps: SIMD4<Int>)] = []
        for (axis, size) in arrays[0].sizes.enumerated() where size > 1 {
            var steps = SIMD4<Int>.zero
            for index in arrays.indices { steps[index] = arrays[index].steps[axis] }
            let outer = axes.last?.steps == steps &* size ? axes.removeLast().size : 1
            axes.append((outer * size, steps))
        }
        return axes
    }
}
