import DMDKernels
import DMDTensors

// Products, attention and norms, on the kernels that our own networks use.
extension PlanBuilder {
    /// Einstein's sum of two operands, whose axes have these labels. Axes of size 1 are broadcast.
    ///
    /// A node keeps one packed weight, so a node with several must turn `packsWeight` off.
    func contracted(
        _ a: View, _ aLabels: [Int], _ b: View, _ bLabels: [Int], to labels: [Int], packsWeight: Bool = true
    ) throws -> View {
        try require(
            aLabels.count == a.rank && bLabels.count == b.rank && Set(labels).isSubset(of: aLabels + bLabels)
                && [aLabels, bLabels, labels].allSatisfy { Set($0).count == $0.count },
            "its axes are repeated, or do not fit the sizes \(a.sizes) and \(b.sizes)")
        // Both get all axes, and those of the result come first.
        let all = labels + Set(aLabels + bLabels).subtracting(labels).sorted()
        func aligned(_ x: View, _ own: [Int]) throws -> View {
            let axes = all.map(own.firstIndex)
            return try reshaped(x.transposed(axes.compactMap(\.self)), axes.map { $0.map { x.sizes[$0] } ?? 1 })
        }
        let (a, b) = (try aligned(a, aLabels), try aligned(b, bLabels))
        let (sizes, summed) = (commonSizes(a.sizes, b.sizes), Array(labels.count..<all.count))
        try require(b.strides.broadcast(to: sizes) != nil, "the sizes \(a.sizes) do not fit \(b.sizes)")
        let (ofA, ofB) = (a.strides.order.filter { a.sizes[$0] != 1 }, b.strides.order.filter { b.sizes[$0] != 1 })
        let (rows, columns) = (ofA.filter { !ofB.contains($0) }, ofB.filter { !ofA.contains($0) })
        let pairs = ofA.filter { ofB.contains($0) && !summed.contains($0) }
        let (inner, resultSizes) = (
            ofB.filter { ofA.contains($0) && summed.contains($0) }, Array(sizes[..<labels.count])
        )
        if inner.isEmpty || (rows + columns).contains(where: summed.contains)
            || !pairs.isEmpty && (rows.isEmpty || columns.isEmpty)
        {
            return try reshaped(reduced(a, times: b, over: summed), resultSizes)
        }
        func count(_ axes: [Int]) -> Int { axes.reduce(1) { $0 * sizes[$1] } }
        let y: View
        if packsWeight, pairs.isEmpty, dependence(b) == .weights, count(rows) > batch {
            y = try convolved(
                dense(a.transposed(rows + inner), [1, 1, count(rows), count(inner)]),
                dense(b.transposed(columns + inner), [count(columns), count(inner)]))
        } else {
            /// The one of both forms that keeps the fastest axis.
            func matrices(_ x: View, _ rows: [Int], _ columns: [Int], fastest: Int?) throws -> (
                View, isTransposed: Bool
            ) {
                let isTransposed = rows.last == fastest
                return (try dense(x.transposed(pairs + (isTransposed ? columns + rows : rows + columns))), isTransposed)
            }
            let (left, right) = (
                try matrices(a, rows, inner, fastest: ofA.last), try matrices(b, inner, columns, fastest: ofB.last)
            )
            let product = BatchedProduct(
                count: count(pairs), rows: count(rows), inner: count(inner), columns: count(columns),
                transposed: (left.isTransposed, right.isTransposed))
            y = try emit(.product(product), [left.0, right.0], [count(pairs), count(rows), count(columns)])
        }
        return y.with(
            Strides(resultSizes, order: resultSizes.indices.filter { sizes[$0] == 1 } + pairs + rows + columns))
    }

    /// NumPy's `matmul`.
    func matrixProduct(_ a: View, _ b: View) throws -> View {
        if case .softmax(let scores) = origins[a], case (let product, let factor) = unscaled(scores),
            case .matrixProduct(let queries, let keys) = origins[product], keys.rank > 2,
            case ((let q, let ofQueries), (let k, let ofKeys)) = (unscaled(queries), unscaled(keys)),
            let y = try attended(
                q, k.transposed(Array(0..<k.rank - 2) + [k.rank - 1, k.rank - 2]), b, scale: factor * ofQueries * ofKeys
            )
        {
            return y
        }
        func pairs(_ rank: Int) -> [Int] { Array((3..<max(3, rank + 1)).reversed()) }
        let (row, column) = (a.rank > 1 ? [0] : [], b.rank > 1 ? [2] : [])
        let y = try contracted(
            a, pairs(a.rank) + row + [1], b, pairs(b.rank) + [1] + column, to: pairs(max(a.rank, b.rank)) + row + column
        )
        origins[y] = .matrixProduct(a, b)
        return y
    }

    private func unscaled(_ x: View) -> (View, factor: Double) {
        var (x, factor) = (x, 1.0)
        while case .scaled(let before, let by) = origins[x] { (x, factor) = (before, factor * by) }
        return (x, factor)
    }

    func softmax(_ x: View, axis: Int) throws -> View {
        let weights = try map(.exponential, map(.subtract, x, reduced(x, over: [axis], .maximum)))
        let y = try map(.divide, weights, reduced(weights, over: [axis]))
        if axis == x.rank - 1 { origins[y] = .softmax(x) }
        return y
    }

    /// Whether any score along the last axis is above -∞, or any element of a boolean mask is true. The axis stays, with size 1.
    func leavesKey(_ mask: View) throws -> View {
        let most = try reduced(mask, over: [mask.rank - 1], .maximum)
        return try not(map(.equal, most, mask.type == .bool ? 0 : -.infinity))
    }

    /// The softmax along the last axis. Rows without a key become `otherwise`, and pass no NaN to the gradient.
    func softmax(_ scores: View, where hasKey: View, otherwise: View) throws -> View {
        if uniform(hasKey) == 1 { return try softmax(scores, axis: scores.rank - 1) }
        let weights = try softmax(map(.masked, scores, hasKey), axis: scores.rank - 1)
        return try uniform(otherwise) == 0 ? map(.masked, weights, hasKey) : chosen(hasKey, weights, otherwise)
    }

    /// Attention of arrays `[N, heads..., tokens, channels]` in one kernel; nil if that does not take these sizes.
    func attended(_ q: View, _ k: View, _ v: View, scale: Double, isCausal: Bool = false) throws -> View? {
        guard q.rank > 2, q.count > 0, k.sizes == v.sizes, q.sizes.dropLast(2) == k.sizes.dropLast(2),
            q.sizes.last == k.sizes.last,
            !isCausal || q.sizes == k.sizes
        else { return nil }
        let (tokens, channels) = (q.rank - 2, q.sizes[q.rank - 1])
        let (order, heads) = ([0, tokens] + Array(1..<tokens) + [q.rank - 1], q.sizes[1..<tokens].reduce(1, *))
        let factor = scale * Double(channels).squareRoot()
        let operands = try [abs(factor - 1) < 1e-6 ? q : map(.multiply, q, factor), k, v].map {
            try dense($0.transposed(order), [q.sizes[0], $0.sizes[tokens], heads * channels])
        }
        return try emit(.attention(heads: heads, isCausal: isCausal), operands, order.map { q.sizes[$0] })
            .restored(from: order)
    }

    /// A vector of one number for each channel of `x` `[N, C, ...]`, in sizes that are broadcast to it.
    func byChannel(_ vector: View, of x: View) throws -> View {
        try reshaped(vector, [x.sizes[x.axis(1)]] + x.sizes.dropFirst(2).map { _ in 1 })
    }

    /// Group normalisation of `[N, C, ...]` without weights. ``fused(keeping:)`` takes these from the steps that follow.
    func groupNormalized(_ x: View, groups: Int, epsilon: Float) throws -> View {
        let channels = try x.sizes[x.axis(1)]
        try require(
            groups > 0 && channels.isMultiple(of: groups), "\(channels) channels do not fall into \(groups) groups")
        let (order, sides) = ([0] + Array(2..<x.rank) + [1], x.sizes.dropFirst(2))
        let sizes = [x.sizes[0], sides.dropLast().reduce(1, *), sides.last ?? 1, channels]
        // The kernel replaces the gradient of its input, which that of a weight does not allow.
        let image = try dense((buffers[x.buffer].weightIndex == nil ? x : map(.identity, x)).transposed(order), sizes)
        return try emit(
            .groupNorm(.init(groups: groups, epsilon: epsilon)),
            [image] + [1, 0].map { try dense(filled($0, [channels])) }, sizes
        ).with(Strides(x.sizes, order: order))
    }

    /// Layer normalisation over the axes from `axis` on.
    func layerNormalized(_ x: View, from axis: Int, gamma: View, beta: View, epsilon: Float, centres: Bool) throws
        -> View
    {
        let (inner, order) = (Array(x.sizes[axis...]), x.strides.order.filter { $0 < axis } + Array(axis..<x.rank))
        let sizes = [x.sizes[..<axis].reduce(1, *), inner.reduce(1, *)]
        let weights = try [gamma, beta].map {
            try dense(reshaped($0, Array($0.sizes.drop { $0 == 1 })).broadcast(to: inner), [sizes[1]])
        }
        return try emit(
            .layer { layerNormalization($0[0], gamma: $0[1], beta: $0[2], epsilon: epsilon, centres: centres) },
            [dense(x.transposed(order), sizes)] + weights, sizes
        ).with(Strides(x.sizes, order: order))
    }

    /// Our convolution of a dense image `[N, H, W, C]` with a dense weight `[K, C, k, k]` or `[K, C]`.
    func convolved(_ image: View, _ weight: View, stride: Int = 1, padding: (start: Int, end: Int) = (0, 0)) throws
        -> View
    {
        let kernel = weight.rank == 2 ? 1 : weight.sizes[2]
        let sides = image.sizes[1...2].map { ($0 + padding.start + padding.end - kernel) / stride + 1 }
        let layer = dependence(weight).isSubset(of: .weights) ? nodeIndex : nil
        return try emit(
            .convolution(.init(stride: stride, padding: padding, layer: layer)),
            [image, weight, dense(filled(0, [weight.sizes[0]]))], [image.sizes[0]] + sides + [weight.sizes[0]])
    }
}
