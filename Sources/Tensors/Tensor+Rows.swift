extension [[Float]] {
    /// `[rows, columns]`. Traps: without a row.
    package var matrix: Tensor { Tensor(flatMap(\.self), Shape(count, self[0].count)) }

    package var transposed: [[Float]] { self[0].indices.map { column in map { $0[column] } } }
}

extension Tensor {
    /// Those of a matrix.
    package var rows: [[Float]] {
        withExtendedLifetime(self) { (0..<shape[0]).map { Array(buffer[$0 * shape[1]..<($0 + 1) * shape[1]]) } }
    }
}
