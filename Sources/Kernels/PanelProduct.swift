import CDMDVector

/// A matrix `[rows, channels]` that is stored as panels of `width` channels, one after the other. The last one may be
/// narrower.
struct Panels {
    let channels: Int, width: Int, rows: Int

    /// Returns the offset of `channel` in row 0, and the distance from there to row 1.
    @inline(always)
    func group(_ channel: Int) -> (offset: Int, rowStride: Int) {
        let first = channel / width * width
        let ownWidth = min(width, channels - first)
        return (first * rows + channel - first, ownWidth)
    }

    /// Copies a row-major matrix, whose channels are a multiple of 16.
    @inline(always)
    func fill(_ panels: UnsafeMutablePointer<Float>, from matrix: UnsafePointer<Float>, stride: Int) {
        for row in 0..<rows {
            Chunk.forBlocks(channels, of: width) { first, ownWidth in
                let (source, target) = (matrix + row &* stride + first, panels + first &* rows + row &* ownWidth)
                target.store(source.lanes(0), 0)
                if ownWidth > 16 { target.store(source.lanes(16), 16) }
            }
        }
    }

    /// The same for a matrix `[channels, rows]`. Its rows must be a multiple of 16 too.
    func fill(_ panels: UnsafeMutablePointer<Float>, fromTransposed matrix: UnsafePointer<Float>) {
        for channel in stride(from: 0, to: channels, by: 16) {
            let (offset, rowStride) = group(channel)
            for row in stride(from: 0, to: rows, by: 16) {
                shim_transpose(matrix + channel * rows + row, rows, panels + offset + row * rowStride, rowStride)
            }
        }
    }
}

/// Small matrix products whose sums stay in registers: `[8, count]` times `[count, columns]`.
///
/// Each sum adds its products in order, and each multiply-add rounds once. So the bits do not depend on how a product
/// is divided.
enum PanelProduct {
    /// The columns that a product makes at once. The sums of eight rows must stay in registers together with their
    /// factors. This allows 32 columns with AVX-512, and 16 elsewhere.
    @inline(always)
    static var width: Int { shim_vectors_in_registers() > 16 ? 32 : 16 }

    /// The left factor: row r's element i is at `r * rowStride + i * step`.
    struct Left {
        let pointer: UnsafePointer<Float>
        let rowStride: Int, step: Int

        @inline(always)
        fileprivate func from(row: Int) -> Left {
            Left(pointer: pointer + row * rowStride, rowStride: rowStride, step: step)
        }
    }

    /// The destination of the product.
    struct Target {
        let pointer: UnsafeMutablePointer<Float>
        let rowStride: Int
        /// True if the sum is added to the old content of the target.
        let adds: Bool

        @inline(always)
        fileprivate func from(row: Int, column: Int) -> Target {
            Target(pointer: pointer + row * rowStride + column, rowStride: rowStride, adds: adds)
        }

        @inline(always)
        fileprivate func put(_ sum: Lanes, row: Int) {
            let place = pointer + row * rowStride
            place.store(adds ? place.lanes(0) + sum : sum, 0)
        }
    }

    /// Memory that a later product reads. A product fetches the next `step` floats of it with each row of its panel.
    struct Prefetch {
        let pointer: UnsafePointer<Float>
        let step: Int
    }

    /// Eight rows of the product with a panel of `columns` columns, 16 or ``width``. Only one of 32 columns is fast enough to
    /// wait for memory, so only that prefetches.
    @inline(always)
    static func multiply(
        _ a: Left, _ panel: UnsafePointer<Float>, columns: Int, count: Int, into c: Target, prefetch: Prefetch? = nil
    ) {
        if columns == 32, let prefetch {
            eightByThirtyTwo(a, panel, count: count, into: c, prefetch: prefetch)
        } else if columns == 32 {
            eightByThirtyTwo(a, panel, count: count, into: c)
        } else {
            eightBySixteen(a, panel, count: count, into: c)
        }
    }

    /// The same for any number of rows. It reads and writes them up to the next multiple of eight.
    @inline(always)
    static func multiply(
        _ a: Left, rows: Int, _ panel: UnsafePointer<Float>, columns: Int, count: Int, into c: Target
    ) {
        for row in stride(from: 0, to: rows, by: 8) {
            multiply(a.from(row: row), panel, columns: columns, count: count, into: c.from(row: row, column: 0))
        }
    }

    @inline(never)
    private static func eightByThirtyTwo(_ a: Left, _ b: UnsafePointer<Float>, count: Int, into c: Target) {
        eightByThirtyTwo(a, b, count: count, into: c) { _ in }
    }

    @inline(never)
    private static func eightByThirtyTwo(
        _ a: Left, _ b: UnsafePointer<Float>, count: Int, into c: Target, prefetch: Prefetch
    ) {
        eightByThirtyTwo(a, b, count: count, into: c) { shim_prefetch(prefetch.pointer + $0 &* prefetch.step) }
    }

    @inline(always)
    private static func eightByThirtyTwo(
        _ a: Left, _ b: UnsafePointer<Float>, count: Int, into c: Target, beforeRow: (Int) -> Void
    ) {
        var (p, p4, q, q4) = (FourRows(), FourRows(), FourRows(), FourRows())
        var (row, b) = (a.pointer, b)
        for index in 0..<count {
            beforeRow(index)
            let (left, right, lower) = (b.lanes(0), b.lanes(16), row + 4 &* a.rowStride)
            p.accumulate(row, a.rowStride, left)
            q.accumulate(row, a.rowStride, right)
            p4.accumulate(lower, a.rowStride, left)
            q4.accumulate(lower, a.rowStride, right)
            row += a.step
            b += 32
        }
        p.put(into: c)
        p4.put(into: c.from(row: 4, column: 0))
        q.put(into: c.from(row: 0, column: 16))
        q4.put(into: c.from(row: 4, column: 16))
    }

    @inline(never)
    private static func eightBySixteen(_ a: Left, _ b: UnsafePointer<Float>, count: Int, into c: Target) {
        guard shim_vectors_in_registers() > 8 else {
            fourBySixteen(a, b, count: count, into: c)
            fourBySixteen(a.from(row: 4), b, count: count, into: c.from(row: 4, column: 0))
            return
        }
        var (p, p4) = (FourRows(), FourRows())
        var (row, b) = (a.pointer, b)
        for _ in 0..<count {
            p.accumulate(row, a.rowStride, b.lanes(0))
            p4.accumulate(row + 4 &* a.rowStride, a.rowStride, b.lanes(0))
            row += a.step
            b += 16
        }
        p.put(into: c)
        p4.put(into: c.from(row: 4, column: 0))
    }

    @inline(always)
    private static func fourBySixteen(_ a: Left, _ b: UnsafePointer<Float>, count: Int, into c: Target) {
        var p = FourRows()
        var (row, b) = (a.pointer, b)
        for _ in 0..<count {
            p.accumulate(row, a.rowStride, b.lanes(0))
            row += a.step
            b += 16
        }
        p.put(into: c)
    }

    /// Sums of four rows and sixteen columns.
    private struct FourRows {
        private var (p0, p1, p2, p3) = (Lanes.zero, Lanes.zero, Lanes.zero, Lanes.zero)

        /// Adds one element of each row, `stride` apart, times sixteen columns.
        @inline(always)
        mutating func accumulate(_ rows: UnsafePointer<Float>, _ stride: Int, _ columns: Lanes) {
            p0 = VectorMath.multiplyAdd(Lanes(repeating: rows[0]), columns, p0)
            p1 = VectorMath.multiplyAdd(Lanes(repeating: rows[stride]), columns, p1)
            p2 = VectorMath.multiplyAdd(Lanes(repeating: rows[2 &* stride]), columns, p2)
            p3 = VectorMath.multiplyAdd(Lanes(repeating: rows[3 &* stride]), columns, p3)
        }

        @inline(always)
        func put(into c: Target) {
            c.put(p0, row: 0)
            c.put(p1, row: 1)
            c.put(p2, row: 2)
            c.put(p3, row: 3)
        }
    }
}
