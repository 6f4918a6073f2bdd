import Glibc

/// Attention in bfloat16. The operands of products are bfloat16. Scores, softmax and sums are float32.
extension Attention {
    /// The number of queries in a tile. It depends only on the sizes. A tile of scores stays in a core's cache (256 KiB
    /// in float32), unless it would have fewer than 64 queries.
    private var tileRowCount: Int { max(1, min(queries, max(64, 65_536 / keys))) }
    private var tileCount: Int { (queries + tileRowCount - 1) / tileRowCount }

    /// The elements of one head.
    private var queryElements: Int { queries * headChannels }
    private var keyElements: Int { keys * headChannels }
    private var tileElements: Int { tileRowCount * keys }

    /// The keys that a query sees; those after them have weight 0.
    private func visibleKeys(_ query: Int, of count: Int) -> Int { isCausal ? min(count, query + 1) : count }

    /// The products of one head, for tiles of full height and for the last one.
    private struct Products {
        let scores: TileProduct, values: TileProduct
        let keyGradient: TileProduct, firstKeyGradient: TileProduct

        init(rows: Int, keys: Int, channels: Int) {
            scores = .plan(.init(rows: rows, inner: channels, columns: keys, transposedB: true))
            values = .plan(.init(rows: rows, inner: keys, columns: channels))
            var transposed = TileProduct.Shape(rows: keys, inner: rows, columns: channels, transposedA: true)
            firstKeyGradient = .plan(transposed)
            transposed.adds = true
            keyGradient = .plan(transposed)
        }
    }

    /// The scratch floats for the largest of a head's products, rounded up to whole vectors.
    private func productScratchCount(_ products: Products...) -> Int {
        let counts = products.flatMap {
            [$0.scores, $0.values, $0.keyGradient, $0.firstKeyGradient].map(\.scratchCount)
        }
        return ((counts.max() ?? 0) + 15) / 16 * 16
    }

    private var full: Products { Products(rows: tileRowCount, keys: keys, channels: headChannels) }
    private var last: Products {
        let rest = queries % tileRowCount
        return Products(rows: rest == 0 ? tileRowCount : rest, keys: keys, channels: headChannels)
    }

    func forwardBFloat16(
        _ operands: ElementOperands<BFloat16>, _ result: ElementRows<BFloat16>, _ logSums: UnsafeMutablePointer<Float>
    ) {
        let (full, last, forwardParts) = (full, last, forwardParts(tiles: tileCount))
        // In float32: a tile of scores and one of the result. In bfloat16: q, k, v and a tile of weights.
        let productScratchCount = productScratchCount(full, last)
        let floats = tileElements + tileRowCount * headChannels
        let halves = queryElements + 2 * keyElements + tileElements
        let scratchCount = productScratchCount + floats + (halves + 1) / 2
        ThreadPool.forEach(samples * heads * forwardParts, serial: isSmall, scratchCount: scratchCount) {
            piece, scratch in
            let index = piece / forwardParts
            let z = scratch + productScratchCount
            let y = z + tileElements
            let (q, k, v, weights) = gather(operands, index, into: bfloat16(z + floats))
            forTiles(part: piece % forwardParts, of: forwardParts) { first, rows in
                let products = rows == tileRowCount ? full : last
                products.scores.run(q + first * headChannels, k, into: z, scratch: scratch)
                for row in 0..<rows {
                    logSums[index * queries + first + row] = softmax(
                        z + row * keys, visibleKeys(first + row, of: keyCount(operands, of: index)),
                        into: weights + row * keys)
                }
                products.values.run(weights, v, into: y, scratch: scratch)
                scatter(y, to: result, index, first: first, part: rows, count: queries)
            }
        }
    }

    func backwardBFloat16(
        _ operands: ElementOperands<BFloat16>, _ logSums: UnsafePointer<Float>, _ gradient: ElementRows<BFloat16>,
        _ result: ElementOperands<BFloat16>
    ) {
        let (full, last) = (full, last)
        // In float32: two tiles of scores, a tile of dq, dk and dv. In bfloat16: q, k, v, dy and two tiles.
        let floats = 2 * tileElements + tileRowCount * headChannels + 2 * keyElements
        let productScratchCount = productScratchCount(full, last)
        let scratchCount = productScratchCount + floats + queryElements + keyElements + tileElements
        ThreadPool.forEach(samples * heads, serial: isSmall, scratchCount: scratchCount) { index, scratch in
            let z = scratch + productScratchCount
            let dz = z + tileElements
            let dq = dz + tileElements
            let dk = dq + tileRowCount * headChannels
            let dv = dk + keyElements
            let (q, k, v, dy) = gather(operands, index, into: bfloat16(z + floats))
            let weights = dy + queryElements
            let slopes = weights + tileElements
            gather(gradient, index, into: dy, count: queries)
            forTiles { first, rows in
                let products = rows == tileRowCount ? full : last
                let (q, dy) = (q + first * headChannels, dy + first * headChannels)
                products.scores.run(q, k, into: z, scratch: scratch)
                products.scores.run(dy, v, into: dz, scratch: scratch)
                for row in 0..<rows {
                    slope(
                        z + row * keys, visibleKeys(first + row, of: keyCount(operands, of: index)),
                        logSum: logSums[index * queries + first + row],
                        dz + row * keys, weights: weights + row * keys, into: slopes + row * keys)
                }
                (first == 0 ? products.firstKeyGradient : products.keyGradient).run(
                    weights, dy, into: dv, scratch: scratch)
                (first == 0 ? products.firstKeyGradient : products.keyGradient).run(
                    slopes, q, into: dk, scratch: scratch)
                products.values.run(slopes, k, into: dq, scratch: scratch)
                scatter(dq, to: result.queries, index, first: first, part: rows, count: queries)
            }
            scatter(dk, to: result.keys, index, count: keys)
            scatter(dv, to: result.values, index, count: keys)
        }
    }

    private func bfloat16(_ memory: UnsafeMutablePointer<Float>) -> UnsafeMutablePointer<BFloat16> {
        UnsafeMutableRawPointer(memory).assumingMemoryBound(to: BFloat16.self)
    }

    /// Scales a row of Q Kᵀ, and writes the softmax of its first `visible` scores, then zeros. Returns the logarithm of
    /// the sum of the exponentials.
    private func softmax(
        _ row: UnsafeMutablePointer<Float>, _ visible: Int, into weights: UnsafeMutablePointer<BFloat16>
    ) -> Float {
        var greatest = Lanes(repeating: -.infinity)
        Chunk.forEach(visible) { offset, count in
            let value = Chunk.load(row + offset, count, fill: -.infinity)
            greatest = greatest.ifBelow(value, value, otherwise: greatest)
        }
        let (maximum, scale) = (greatest.max() * scale, Lanes(repeating: scale))
        let shift = Lanes(repeating: -maximum)
        var sum = Lanes.zero
        Chunk.forEach(visible) { offset, count in
            // A lane past the end of the row holds the smallest exponential, which does not change the sum.
            let value = VectorMath.exp(
                VectorMath.multiplyAdd(Chunk.load(row + offset, count, fill: -.infinity), scale, shift))
            Chunk.store(value, row + offset, count)
            sum += value
        }
        let total = sum.sum()
        let share = 1 / total
        Chunk.forEach(visible) { offset, count in
            Chunk.store(Chunk.load(row + offset, count) * share, weights + offset, count)
        }
        (weights + visible).update(repeating: BFloat16(0), count: keys - visible)
        return maximum + log(total)
    }

    /// Writes the softmax of a row of Q Kᵀ, whose sum is known, and the gradient of the row, scaled:
    /// z (dz - sum(z dz)) / sqrt D. Both are 0 from key `visible` on.
    private func slope(
        _ row: UnsafeMutablePointer<Float>, _ visible: Int, logSum: Float, _ dz: UnsafePointer<Float>,
        weights: UnsafeMutablePointer<BFloat16>, into slopes: UnsafeMutablePointer<BFloat16>
    ) {
        let (factor, shift) = (Lanes(repeating: scale), Lanes(repeating: -logSum))
        var sum = Lanes.zero
        Chunk.forEach(visible) { offset, count in
            let z = VectorMath.exp(VectorMath.multiplyAdd(Chunk.load(row + offset, count), factor, shift))
            Chunk.store(z, row + offset, count)
            Chunk.store(z, weights + offset, count)
            // The padding of dz is zero, so what z holds past the end does not count.
            sum = VectorMath.multiplyAdd(z, Chunk.load(dz + offset, count), sum)
        }
        let total = sum.sum()
        Chunk.forEach(visible) { offset, count in
            let slope = Chunk.load(row + offset, count) * (Chunk.load(dz + offset, count) - total) * scale
            Chunk.store(slope, slopes + offset, count)
        }
        (weights + visible).update(repeating: BFloat16(0), count: keys - visible)
        (slopes + visible).update(repeating: BFloat16(0), count: keys - visible)
    }

    /// Copies one head of a sample's queries, keys and values to scratch memory, one after the other. Returns where each
    /// begins, and the memory behind them.
    private func gather<Element: VectorElement>(
        _ operands: ElementOperands<Element>, _ index: Int, into q: UnsafeMutablePointer<Element>
    ) -> (
        q: UnsafeMutablePointer<Element>, k: UnsafeMutablePointer<Element>, v: UnsafeMutablePointer<Element>,
        rest: UnsafeMutablePointer<Element>
    ) {
        let k = q + queryElements
        let v = k + keyElements
        gather(operands.queries, index, into: q, count: queries)
        gather(operands.keys, index, into: k, count: keys)
        gather(operands.values, index, into: v, count: keys)
        return (q, k, v, v + keyElements)
    }

    /// Copies one head of a sample, `count` rows, into contiguous memory.
    private func gather<Element: VectorElement>(
        _ rows: ElementRows<Element>, _ index: Int, into target: UnsafeMutablePointer<Element>, count: Int
    ) {
        copyRows(
            UnsafePointer(place(rows, index, 0, of: count)), stride: rows.stride, into: target, stride: headChannels,
            count: count)
    }

    /// Copies `part` rows of one head of a sample to their place, from row `first` on. By default, these are all
    /// `count` rows.
    private func scatter<Element: VectorElement>(
        _ source: UnsafePointer<Float>, to rows: ElementRows<Element>, _ index: Int, first: Int = 0, part: Int? = nil,
        count: Int
    ) {
        copyRows(
            source, stride: headChannels, into: place(rows, index, first, of: count), stride: rows.stride,
            count: part ?? count)
    }

    /// Calls `body` with the first query and the number of queries of each tile, or of those in one of `parts`.
    private func forTiles(part: Int = 0, of parts: Int = 1, _ body: (Int, Int) -> Void) {
        for tile in tileCount * part / parts..<tileCount * (part + 1) / parts {
            let first = tile * tileRowCount
            body(first, min(tileRowCount, queries - first))
        }
    }
}
