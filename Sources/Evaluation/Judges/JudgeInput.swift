import DMDKernels
import DMDTensors

/// The rows from which a judge learns, and those that it then scores. In both, real examples and samples take turns, so an odd
/// row is a sample. A judge gives higher scores to the rows that it takes for samples.
struct JudgeInput {
    let learnt: [[Float]], tested: [[Float]]

    var width: Int { learnt[0].count }

    /// Changes all rows, without knowing which are real.
    private func changed(_ change: ([[Float]]) -> [[Float]]) -> Self {
        let rows = change(learnt + tested)
        return Self(learnt: Array(rows[..<learnt.count]), tested: Array(rows[learnt.count...]))
    }

    /// The columns of both.
    static func + (left: Self, right: Self) -> Self {
        left.changed { zip($0, right.learnt + right.tested).map(+) }
    }

    var standardised: Self { changed { $0.map(Standardisation(learnt).callAsFunction) } }

    /// The ranks in each column that has more than two values. They spread out what a long tail presses together.
    var ranks: Self {
        changed { rows in
            let columns = rows.transposed.filter { !$0.allSatisfy { $0 == 0 || $0 == 1 } }
            return columns.isEmpty ? rows.map { _ in [] } : columns.map(\.centredRanks).transposed
        }
    }

    /// Rows with the covariance I, from standardised ones. This magnifies what breaks a close relation between columns.
    var whitened: Self {
        let map = Tensor(whiteningMatrix(of: learnt), Shape(width, width))
        return changed { product($0.matrix, map).rows }
    }

    /// The rows' first principal components, by subspace iteration on up to 1,000 of them.
    func components(_ count: Int) -> Self {
        let some = Array(learnt.prefix(1000)).matrix
        var axes = RandomStream(seed: 1, purpose: .checkNoise)
            .normal(Shape(min(count, width), width), step: 0, firstSample: 0)
        for _ in 0..<4 {
            axes = Self.orthonormal(product(product(axes, some, transposed: true), some).rows).matrix
        }
        return changed { rows in
            stride(from: 0, to: rows.count, by: 100).flatMap {
                product(Array(rows[$0...].prefix(100)).matrix, axes, transposed: true).rows
            }
        }
    }

    /// The method of Gram and Schmidt.
    private static func orthonormal(_ rows: [[Float]]) -> [[Float]] {
        rows.reduce(into: []) { basis, row in
            var rest = row
            for axis in basis {
                let share = axis.dot(rest)
                for place in rest.indices { rest[place] -= share * axis[place] }
            }
            basis.append(rest.map { [length = rest.dot(rest).squareRoot() + 1e-12] in $0 / length })
        }
    }
}

/// The symmetric matrix that gives standardised rows the covariance I. Each column stays near its original (ZCA).
package func whiteningMatrix(of rows: [[Float]]) -> [Float] {
    let (columns, width) = (rows.transposed.matrix, rows[0].count)
    let covariance = product(columns, columns, transposed: true).elements.map { Double($0) / Double(rows.count) }
    let (variances, axes) = symmetricEigen(covariance, order: width)
    let scaled = axes.indices.map { axes[$0] / (max(0, variances[$0 / width]) + 1e-3).squareRoot() }
    return matrixProduct(axes, scaled, rows: width, inner: width, columns: width, transposingLeft: true).map {
        Float($0)
    }
}
