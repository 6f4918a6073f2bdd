import CDMDVector

/// Runs of neighbouring numbers in each row of a matrix, such as the logits of several choices among classes.
///
/// Most choices are shorter than a vector. So each function turns sixteen rows, and gives a lane to each. It works in place, on rows
/// that lie `stride` apart.
package struct RowChoices: Sendable {
    /// The places of each choice in a row. They follow each other, from 0.
    package let places: [Range<Int>]
    private let count: Int

    package init(_ places: [Range<Int>]) { (self.places, count) = (places, places.last?.upperBound ?? 0) }

    /// Replaces logits by probabilities. Those below e^-20 of the largest become 0, so that no later product is subnormal.
    package func softmax(_ logits: UnsafeMutablePointer<Float>, stride: Int, rows: Int) {
        forEachChoice(logits, stride: stride, rows: rows) { x, _, count in
            var (most, sum) = (x[0], Lanes.zero)
            for own in 0..<count { most = most.ifBelow(x[own], x[own], otherwise: most) }
            for own in 0..<count {
                let logit = x[own] - most
                x[own] = logit.ifBelow(Lanes(repeating: -20), .zero, otherwise: VectorMath.exp(logit))
                sum += x[own]
            }
            let factor = 1 / sum
            for own in 0..<count { x[own] = x[own] * factor }
        }
    }

    /// Replaces the slopes by the `probabilities`, which lie without gaps, by those by their logits.
    package func softmaxBackward(
        _ slopes: UnsafeMutablePointer<Float>, stride: Int, rows: Int, probabilities: UnsafePointer<Float>
    ) {
        forEachChoice(slopes, stride: stride, rows: rows, beside: probabilities) { slopes, p, count in
            var mean = Lanes.zero
            for own in 0..<count { mean += p[own] * slopes[own] }
            for own in 0..<count { slopes[own] = p[own] * (slopes[own] - mean) }
        }
    }

    /// Replaces the first of the largest numbers of each choice by 1, and the others by 0. What is not finite becomes NaN.
    package func markLargest(_ x: UnsafeMutablePointer<Float>, stride: Int, rows: Int) {
        forEachChoice(x, stride: stride, rows: rows) { x, _, count in
            var (most, unused) = (x[0], Lanes(repeating: 1))
            for own in 0..<count { most = most.ifBelow(x[own], x[own], otherwise: most) }
            for own in 0..<count {
                let mark = x[own].ifBelow(most, .zero, otherwise: unused)
                (x[own], unused) = (mark + x[own] * 0, unused - mark)
            }
        }
    }

    private typealias Columns = UnsafeMutablePointer<Lanes>

    @inline(always)
    private func forEachChoice(
        _ x: UnsafeMutablePointer<Float>, stride: Int, rows: Int, beside other: UnsafePointer<Float>? = nil,
        _ body: (_ own: Columns, _ other: Columns, _ count: Int) -> Void
    ) {
        let size = 16 * (count + 16)
        ThreadPool.forEach((rows + 15) / 16, serial: rows * count < 16_384, scratchCount: 2 * size + 256) {
            block, scratch in
            let (first, height) = (16 * block, min(16, rows - 16 * block))
            let square = scratch + 2 * size
            turn(x + first * stride, stride: stride, rows: height, into: scratch, through: square)
            if let other {
                turn(other + first * count, stride: count, rows: height, into: scratch + size, through: square)
            }
            scratch.withMemoryRebound(to: Lanes.self, capacity: size / 8) { columns in
                for choice in places {
                    body(columns + choice.lowerBound, columns + size / 16 + choice.lowerBound, choice.count)
                }
            }
            Chunk.forEach(count) { offset, lanes in
                shim_transpose(scratch + 16 * offset, 16, square, 16)
                for row in 0..<height {
                    Chunk.store(square.lanes(16 * row), x + (first + row) * stride + offset, lanes)
                }
            }
        }
    }

    /// Makes a vector of each column of at most sixteen rows.
    private func turn(
        _ x: UnsafePointer<Float>, stride: Int, rows: Int, into columns: UnsafeMutablePointer<Float>,
        through square: UnsafeMutablePointer<Float>
    ) {
        Chunk.forEach(count) { offset, lanes in
            for row in 0..<16 {
                square.store(row < rows ? Chunk.load(x + row * stride + offset, lanes) : .zero, 16 * row)
            }
            shim_transpose(square, 16, columns + 16 * offset, 16)
        }
    }
}
