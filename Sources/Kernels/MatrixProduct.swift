import CDMDOneDNN
import CDMDOpenBLAS
import CDMDOpenMP
import CDMDVector
import DMDDevices
import Synchronization

/// Products of row-major float matrices. Our pool divides them into fixed tiles, and each tile is computed on one thread, most
/// by a library.
package enum MatrixProduct {
    /// `c = alpha a b + beta c`. `a` and `b` may be stored transposed.
    ///
    /// Shapes: `a` `[rows, inner]`, or `[inner, rows]` if transposed. `b` `[inner, columns]`, or `[columns, inner]` if
    /// transposed. `c` `[rows, columns]`.
    ///
    /// `isGradient` lets it choose OpenBLAS, whose threads it then sets to one. Programs that only draw samples keep theirs.
    /// `isSymmetric` promises that the result is, which saves up to half of the work.
    package static func multiply(
        _ a: UnsafePointer<Float>, transposedA: Bool = false, _ b: UnsafePointer<Float>, transposedB: Bool = false,
        into c: UnsafeMutablePointer<Float>, rows: Int, inner: Int, columns: Int, alpha: Float = 1, beta: Float = 0,
        isGradient: Bool = false, isSymmetric: Bool = false
    ) {
        kernel(.matrixProduct(rows: rows, inner: inner, columns: columns), .matrixProduct) { memory in
            let a = memory.read(a, transposedA ? [inner, rows] : [rows, inner])
            let b = memory.read(b, transposedB ? [columns, inner] : [inner, columns])
            let product = a.dotGeneral(b, contracting: ([transposedA ? 0 : 1], [transposedB ? 1 : 0])) * alpha
            memory.write(beta == 0 ? product : memory.read(c, [rows, columns]) * beta + product, to: c)
        } computed: {
            let mirrors = isSymmetric && rows.isMultiple(of: 16) && rows > 2 * stripRows
            let (height, width) = mirrors ? (stripRows, columns) : tile(rows: rows, inner: inner, columns: columns)
            let across = (columns + width - 1) / width
            let usesOpenBLAS = isGradient && columns * max(rows, inner) >= 1 << 16 && prefersOpenBLAS
            let usesPanels = suitsPanels(rows: rows, inner: inner, columns: columns, transposedB: transposedB)
            ThreadPool.forEach((rows + height - 1) / height * across, scratchCount: usesPanels ? 32 * inner : 0) {
                tile, panel in
                let (row, column) = (tile / across * height, tile % across * width)
                let m = min(height, rows - row)
                let n = mirrors ? row + m : min(width, columns - column)
                let (left, leftStride) = transposedA ? (a + row, rows) : (a + row * inner, inner)
                let (right, rightStride) = transposedB ? (b + column * inner, inner) : (b + column, columns)
                let target = c + row * columns + column
                if usesPanels {
                    if beta != 0 && beta != 1 {
                        for row in 0..<m { for column in 0..<n { target[row &* columns &+ column] *= beta } }
                    }
                    let left = PanelProduct.Left(
                        pointer: left, rowStride: transposedA ? 1 : inner, step: transposedA ? rows : 1)
                    return Chunk.forBlocks(n, of: 32) { first, width in
                        let panels = Panels(channels: width, width: 32, rows: inner)
                        if transposedB {
                            panels.fill(panel, fromTransposed: right + first * inner)
                        } else {
                            panels.fill(panel, from: right + first, stride: columns)
                        }
                        if alpha != 1 { for place in 0..<inner * width { panel[place] *= alpha } }
                        PanelProduct.multiply(
                            left, rows: m, panel, columns: width, count: inner,
                            into: .init(pointer: target + first, rowStride: columns, adds: beta != 0))
                    }
                }
                // Inside a parallel region, oneDNN only uses the calling thread. Outside of one, this makes it do so.
                if omp_in_parallel() == 0 { omp_set_num_threads(1) }
                if usesOpenBLAS {
                    return cblas_sgemm(
                        CblasRowMajor, transposedA ? CblasTrans : CblasNoTrans, transposedB ? CblasTrans : CblasNoTrans,
                        blasint(m), blasint(n), blasint(inner), alpha, left, blasint(leftStride), right,
                        blasint(rightStride),
                        beta, target, blasint(columns))
                }
                OneDNN.check(
                    dnnl_sgemm(
                        transposedA ? 0x54 : 0x4E, transposedB ? 0x54 : 0x4E, Int64(m), Int64(n), Int64(inner), alpha,
                        left, Int64(leftStride), right, Int64(rightStride), beta, target, Int64(columns)),
                    "matrix product")
            }
            if mirrors { mirrorStrips(c, order: rows) }
        }
    }

    /// The same for `count` pairs of matrices, which lie one after another. With `adds`, they are gradients and are added to `c`.
    package static func multiply(
        pairs count: Int, _ a: UnsafePointer<Float>, transposedA: Bool, _ b: UnsafePointer<Float>, transposedB: Bool,
        into c: UnsafeMutablePointer<Float>, rows: Int, inner: Int, columns: Int, adds: Bool
    ) {
        kernel(.matrixProduct(rows: count * rows, inner: inner, columns: columns), .matrixProduct) { memory in
            let a = memory.read(a, [count] + (transposedA ? [inner, rows] : [rows, inner]))
            let b = memory.read(b, [count] + (transposedB ? [columns, inner] : [inner, columns]))
            let products = a.dotGeneral(
                b, contracting: ([transposedA ? 1 : 2], [transposedB ? 2 : 1]), batching: ([0], [0]))
            if adds { memory.add(products, to: c) } else { memory.write(products, to: c) }
        } computed: {
            // A library takes longer to begin so small a product, as of a molecule's atoms, than this loop to finish it.
            guard columns <= 16, rows <= 32, inner <= 32 else {
                for pair in 0..<count {
                    multiply(
                        a + pair * rows * inner, transposedA: transposedA, b + pair * inner * columns,
                        transposedB: transposedB, into: c + pair * rows * columns, rows: rows, inner: inner,
                        columns: columns, beta: adds ? 1 : 0, isGradient: adds)
                }
                return
            }
            let (down, along) = transposedA ? (1, rows) : (inner, 1)
            ThreadPool.forEach(count, serial: count * rows * inner < 16_384, scratchCount: 16 * inner) { pair, right in
                let (a, b, c) = (a + pair * rows * inner, b + pair * inner * columns, c + pair * rows * columns)
                for term in 0..<inner {
                    right.store(
                        transposedB
                            ? shim_load_apart(b + term, inner, columns) : Chunk.load(b + term * columns, columns),
                        16 * term)
                }
                for row in 0..<rows {
                    var sum = adds ? Chunk.load(UnsafePointer(c + row * columns), columns) : .zero
                    for term in 0..<inner {
                        let left = Lanes(repeating: a[row &* down &+ term &* along])
                        sum = VectorMath.multiplyAdd(left, right.lanes(16 &* term), sum)
                    }
                    Chunk.store(sum, c + row * columns, columns)
                }
            }
        }
    }

    /// True for the layers of a small network, with AVX-512. oneDNN takes a tenth longer for them, since it also copies the left factor.
    private static func suitsPanels(rows: Int, inner: Int, columns: Int, transposedB: Bool) -> Bool {
        PanelProduct.width == 32 && max(inner, columns) <= 512 && rows.isMultiple(of: 8) && columns.isMultiple(of: 16)
            && (!transposedB || inner.isMultiple(of: 16))
    }

    /// A symmetric result is computed in strips of this many rows, each up to the diagonal.
    private static let stripRows = 32

    private static func mirrorStrips(_ c: UnsafeMutablePointer<Float>, order: Int) {
        for row in stride(from: 0, to: order, by: 16) {
            for column in stride(from: 0, to: row / stripRows * stripRows, by: 16) {
                shim_transpose(c + row * order + column, order, c + column * order + row, order)
            }
        }
    }

    /// With AVX2, oneDNN takes up to half as long again for the gradients of wide layers. OpenBLAS is
    /// slow on every processor that it does not know.
    private static let prefersOpenBLAS: Bool = {
        guard PanelProduct.width == 16, ["Haswell", "Zen"].contains(String(cString: openblas_get_corename())) else {
            return false
        }
        openblas_set_num_threads(1)
        return true
    }()

    /// The size of a tile of the result. It depends only on the sizes, so that no value depends on the number of threads. A
    /// result of few rows is cut in its columns too, unless the product is too small to share.
    private static func tile(rows: Int, inner: Int, columns: Int) -> (height: Int, width: Int) {
        let isCut = rows <= 256 && rows * inner * columns >= 1 << 21
        return (256, isCut ? max(64, (columns + 63) / 64 * 16) : columns)
    }
}

/// The product of two small row-major bfloat16 matrices on the calling thread, summed and stored in float32.
///
/// Threading: several threads may use it at once, also inside a region of the pool.
final class TileProduct: Sendable {
    struct Shape: Hashable {
        /// `a` is `[rows, inner]`, `b` `[inner, columns]`, the result `[rows, columns]`.
        let rows: Int, inner: Int, columns: Int
        /// True if `a` is stored as `[inner, rows]`, `b` as `[columns, inner]`.
        var transposedA = false, transposedB = false
        /// True if the product is added to the old content of the result.
        var adds = false
    }

    private static let cache = Mutex<[Shape: TileProduct]>([:])

    /// The product of this shape, made at the first call.
    static func plan(_ shape: Shape) -> TileProduct {
        cache.withLock { cache in
            if let plan = cache[shape] { return plan }
            let plan = TileProduct(shape)
            cache[shape] = plan
            return plan
        }
    }

    // oneDNN does not change a primitive or a layout once it is made, and each call brings its own memory objects.
    nonisolated(unsafe) private let primitive: dnnl_primitive_t?
    private let left: dnnl_memory_desc_t
    private let right: dnnl_memory_desc_t
    private let result: dnnl_memory_desc_t
    private let scratch: dnnl_memory_desc_t
    /// The floats of scratch memory that a call needs.
    let scratchCount: Int

    private init(_ shape: Shape) {
        // oneDNN divides the work for the number of threads that is set now. This product runs on one.
        omp_set_num_threads(1)
        let (m, k, n) = (Int64(shape.rows), Int64(shape.inner), Int64(shape.columns))
        var left = OneDNN.layout([m, k], shape.transposedA ? dnnl_ba : dnnl_ab, .bfloat16)
        var right = OneDNN.layout([k, n], shape.transposedB ? dnnl_ba : dnnl_ab, .bfloat16)
        var result = OneDNN.layout([m, n], dnnl_ab)
        var operation = dnnl_matmul_desc_t()
        OneDNN.check(dnnl_matmul_desc_init(&operation, &left, &right, nil, &result), "tile product")
        let description = PrimitiveDescription(&operation, hint: nil, adding: shape.adds)
        var scratch = description.layout(dnnl_query_scratchpad_md)
        scratchCount = (dnnl_memory_desc_get_size(&scratch) + 3) / 4
        self.scratch = scratch
        var primitive: dnnl_primitive_t?
        OneDNN.check(dnnl_primitive_create(&primitive, description.handle), "tile product")
        (self.primitive, self.left, self.right, self.result) = (primitive, left, right, result)
    }

    /// `scratch` starts on a 64-byte boundary, and no other call may use it at the same time.
    func run(
        _ a: UnsafePointer<BFloat16>, _ b: UnsafePointer<BFloat16>, into c: UnsafeMutablePointer<Float>,
        scratch: UnsafeMutablePointer<Float>
    ) {
        let memories = (
            Memory(left, UnsafeMutableRawPointer(mutating: a)), Memory(right, UnsafeMutableRawPointer(mutating: b)),
            Memory(result, UnsafeMutableRawPointer(c)), Memory(self.scratch, UnsafeMutableRawPointer(scratch))
        )
        withExtendedLifetime(memories) {
            withUnsafeTemporaryAllocation(of: dnnl_exec_arg_t.self, capacity: 4) { list in
                list[0] = dnnl_exec_arg_t(arg: DNNL_ARG_SRC, memory: memories.0.handle)
                list[1] = dnnl_exec_arg_t(arg: DNNL_ARG_WEIGHTS, memory: memories.1.handle)
                list[2] = dnnl_exec_arg_t(arg: DNNL_ARG_DST, memory: memories.2.handle)
                list[3] = dnnl_exec_arg_t(arg: DNNL_ARG_SCRATCHPAD, memory: memories.3.handle)
                OneDNN.check(dnnl_primitive_execute(primitive, OneDNN.stream, 4, list.baseAddress), "tile product")
            }
        }
    }

    deinit { dnnl_primitive_destroy(primitive) }
}

/// The product of two dense matrices in double precision, for statistics; not for training.
///
/// Shapes, all row-major: `left` `[rows, inner]`, or `[inner, rows]` with `transposingLeft`; `right` `[inner,
/// columns]`; the result `[rows, columns]`.
/// Formula: left · right, or leftᵀ · right.
/// Traps: if an array's count differs from its shape, or a dimension is not positive.
package func matrixProduct(
    _ left: [Double], _ right: [Double], rows: Int, inner: Int, columns: Int, transposingLeft: Bool = false
) -> [Double] {
    precondition(rows > 0 && inner > 0 && columns > 0, "matrix product of \(rows) x \(inner) x \(columns)")
    precondition(left.count == rows * inner, "left has \(left.count) elements, its shape \(rows * inner)")
    precondition(right.count == inner * columns, "right has \(right.count) elements, its shape \(inner * columns)")
    var product = [Double](repeating: 0, count: rows * columns)
    cblas_dgemm(
        CblasRowMajor, transposingLeft ? CblasTrans : CblasNoTrans, CblasNoTrans,
        blasint(rows), blasint(columns), blasint(inner),
        1, left, blasint(transposingLeft ? rows : inner), right, blasint(columns),
        0, &product, blasint(columns))
    return product
}

/// The eigenvalues and eigenvectors of a symmetric matrix (LAPACK `dsyev`).
///
/// Shapes: `matrix` `[order, order]`, of which one triangle is read; `values` `[order]`, ascending; `vectors`
/// `[order, order]`, whose row k is the unit eigenvector of `values[k]`.
/// Formula: matrix = vectorsᵀ · diag(values) · vectors.
/// Traps: if the count is not order², or the iteration does not converge, which for finite elements it always does.
package func symmetricEigen(_ matrix: [Double], order: Int) -> (values: [Double], vectors: [Double]) {
    precondition(order > 0 && matrix.count == order * order, "\(matrix.count) elements for a matrix of order \(order)")
    // LAPACK's columns are our rows: the symmetric matrix reads the same, and each eigenvector comes back as a row.
    var vectors = matrix
    var values = [Double](repeating: 0, count: order)
    var bestWorkspaceSize = 0.0
    callDsyev(order, &vectors, &values, workspace: &bestWorkspaceSize, size: -1)
    var workspace = [Double](repeating: 0, count: Int(bestWorkspaceSize))
    callDsyev(order, &vectors, &values, workspace: &workspace, size: workspace.count)
    return (values, vectors)
}

/// The inverse of a symmetric matrix `[order, order]`, whose lower triangle is read. Nil unless it is positive definite.
///
/// It sets the threads of OpenBLAS to one, because their number would change the last bits.
package func symmetricInverse(_ matrix: [Double], order: Int) -> [Double]? {
    precondition(order > 0 && matrix.count == order * order, "symmetricInverse: no matrix of order \(order)")
    var matrix = matrix
    openblas_set_num_threads(1)
    var (size, stride, status) = (Int32(order), Int32(order), Int32(0))
    dpotrf_("U", &size, &matrix, &stride, &status, 1)
    if status == 0 { dpotri_("U", &size, &matrix, &stride, &status, 1) }
    guard status == 0 else { return nil }
    for row in 0..<order { for column in 0..<row { matrix[column * order + row] = matrix[row * order + column] } }
    return matrix
}

/// One call of `dsyev`; with size -1 it only writes the best workspace size to the first element of `workspace`.
private func callDsyev(
    _ order: Int, _ matrix: UnsafeMutablePointer<Double>, _ values: UnsafeMutablePointer<Double>,
    workspace: UnsafeMutablePointer<Double>, size: Int
) {
    var order = Int32(order)
    var leadingDimension = order
    var size = Int32(size)
    var status: Int32 = 0
    dsyev_("V", "U", &order, matrix, &leadingDimension, values, workspace, &size, &status, 1, 1)
    precondition(status == 0, "dsyev failed with status \(status) for a matrix of order \(order)")
}
