/// An affine map with a few terms for each result: y[i] = offsets[i] + Σ weights[i] x[places[i]].
package struct SparseMap: Sendable {
    package var terms: [(places: [Int], weights: [Float])]
    package var offsets: [Float]

    /// Linear interpolation of arrays within x to a grid, as PyTorch's without `align_corners`. The result is `[points, arrays]`,
    /// with a term for each corner around a point.
    package init(interpolating arrays: [Strides], to sides: [Int]) {
        let points = Strides(sides)
        offsets = Array(repeating: 0, count: points.count * arrays.count)
        terms = (0..<1 << sides.count).map { corner in
            let terms = (0..<points.count).flatMap { point in
                arrays.map { array in
                    sides.indices.reduce((place: array.offset, weight: Float(1))) { term, axis in
                        let (size, index) = (Float(array.sizes[axis]), point / points.steps[axis] % sides[axis])
                        let source = min(size - 1, max(0, (Float(index) + 0.5) * size / Float(sides[axis]) - 0.5))
                        let (isUpper, share) = (corner >> axis & 1 == 1, source - source.rounded(.down))
                        return (
                            term.place + Int(source.rounded(isUpper ? .up : .down)) * array.steps[axis],
                            term.weight * (isUpper ? share : 1 - share)
                        )
                    }
                }
            }
            return (terms.map(\.place), terms.map(\.weight))
        }
    }

    package func callAsFunction(_ x: [Float]) -> [Float] {
        terms.reduce(into: offsets) { y, term in
            for i in y.indices { y[i] += term.weights[i] * x[term.places[i]] }
        }
    }
}
