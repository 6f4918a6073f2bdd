import DMDKernels

/// The step of a weight matrix by Muon (Jordan et al. 2024): Nesterov momentum, with all singular values brought near 1.
///
/// A matrix is cut into blocks of whole rows, and each block is orthogonalised by itself. One rank owns a whole block, so the
/// step needs no further exchange, and has the same bits at any number of ranks.
enum Muon {
    struct Block {
        let elements: Range<Int>
        let rows: Int
        var columns: Int { elements.count / rows }
    }

    /// The time of a step grows with the rows of a block.
    private static let mostRows = 128
    private static let shortestSide = 16

    /// The blocks of a weight. It has none if AdamW trains it: vectors, narrow matrices, tables and discriminator heads.
    static func blocks(of entry: ParameterLayout.Entry) -> [Block] {
        let rows = entry.shape.first ?? 1
        let columns = entry.count / rows
        guard entry.isTrained, min(rows, columns) >= shortestSide, entry.name.hasSuffix(".weight"),
            !entry.name.hasPrefix("head")
        else { return [] }
        let count = (rows + mostRows - 1) / mostRows
        return (0..<count).map { block in
            let (first, end) = (rows * block / count, rows * (block + 1) / count)
            return Block(elements: entry.offset + first * columns..<entry.offset + end * columns, rows: end - first)
        }
    }

    /// Updates a block and its momentum in the host's memory.
    ///
    /// Formula: m = b1 m + (1 - b1) g; w -= lr (decay w + 0.2 √max(rows, columns) orthogonalised(b1 m + (1 - b1) g)). With this
    /// factor a step is as large as AdamW's, so both take one learning rate (Liu et al. 2025).
    static func update(_ block: Block, weights: Tensor, gradient: Tensor, momentum: Tensor, _ step: OptimizerStep.AdamW)
    {
        func blend(_ x: Tensor, _ a: Float, _ y: Tensor, _ b: Float, into result: Tensor) {
            Elementwise.blendSamples(x.pointer, [a], y.pointer, [b], into: result.pointer, samples: 1, count: x.count)
        }
        let (direction, share) = (
            Tensor(uninitialized: Shape(block.rows, block.columns)), (1 - step.beta1) * step.gradientScale
        )
        blend(momentum, step.beta1, gradient, share, into: momentum)
        blend(momentum, step.beta1, gradient, share, into: direction)
        let size = 0.2 * Float(max(block.rows, block.columns)).squareRoot()
        blend(
            weights, 1 - step.learningRate * step.weightDecay, orthogonalised(direction), -step.learningRate * size,
            into: weights)
    }

    /// The matrix with the same singular vectors, and singular values between 0.7 and 1.2 in place of all but the tiny ones.
    ///
    /// Formula: X = M / |M|, then five times X ← P X, with P = 3.4445 I - 4.775 A + 2.0315 A² and A = X Xᵀ. The loop only keeps
    /// A ← P A P and the product of the P, which are as small as the shorter side.
    static func orthogonalised(_ matrix: Tensor) -> Tensor {
        let (rows, columns) = (matrix.shape[0], matrix.shape[1])
        let (isWide, order) = (rows <= columns, min(rows, columns))
        let norm = OptimizerStep.sumOfSquares(matrix.pointer, count: matrix.count).squareRoot()
        let x = scale(Variable(matrix), by: Float(1 / (norm + 1e-30))).value
        var gram = Tensor(uninitialized: Shape(order, order))
        MatrixProduct.multiply(
            x.pointer, transposedA: !isWide, x.pointer, transposedB: isWide, into: gram.pointer, rows: order,
            inner: max(rows, columns), columns: order, isSymmetric: true)
        func polynomial() -> Tensor {
            let result = gram.copied()
            MatrixProduct.multiply(
                gram.pointer, gram.pointer, into: result.pointer, rows: order, inner: order, columns: order,
                alpha: 2.0315, beta: -4.775, isSymmetric: true)
            for index in 0..<order { result.pointer[index * (order + 1)] += 3.4445 }
            return result
        }
        var last = polynomial()
        var all = last
        for _ in 1..<5 {
            gram = product(last, product(gram, last, isSymmetric: true), isSymmetric: true)
            last = polynomial()
            // The P of different rounds commute only up to rounding errors that have grown, so this is not mirrored.
            all = product(last, all)
        }
        return isWide ? product(all, x) : product(x, all)
    }
}
