import CDMDVector
import Glibc

/// Attention in float32. Scores have a row for each key and a column for each query. So a vector holds 16 queries, no sum goes
/// across its lanes, and all products are ``PanelProduct``s.
extension Attention {
    /// Queries that are computed together. What has a column for each of them is stored as ``Panels``.
    private struct Tile {
        static let mostQueries = 64

        /// The head, counted through all samples.
        let head: Int
        let first: Int, count: Int
        /// The keys that they see.
        let keys: Int
        var columns: Int { (count + 15) / 16 * 16 }
    }

    private typealias Floats = UnsafeMutablePointer<Float>

    /// These keys stay in a near cache while all panels of a tile read them.
    private static let keysPerBlock = 128

    private var paddedChannels: Int { (headChannels + 15) / 16 * 16 }
    private var paddedKeys: Int { (keys + 7) / 8 * 8 }
    private var tiles: Int { (queries + Tile.mostQueries - 1) / Tile.mostQueries }

    private func tile(_ number: Int, of head: Int, _ operands: ElementOperands<Float>) -> Tile {
        let first = number * Tile.mostQueries
        return Tile(
            head: head, first: first, count: min(Tile.mostQueries, queries - first), keys: keyCount(operands, of: head))
    }

    /// Calls `body` with each block of keys and each panel of the tile.
    @inline(always)
    private func forBlocks(_ tile: Tile, _ body: (Range<Int>, _ column: Int, _ width: Int) -> Void) {
        Chunk.forBlocks(tile.keys, of: Self.keysPerBlock) { first, count in
            Chunk.forBlocks(tile.columns, of: PanelProduct.width) { body(first..<first + count, $0, $1) }
        }
    }

    /// The softmax is made block by block: when a greater score turns up, the sums so far shrink (Milakov and Gimelshein 2018).
    func forwardFloat32(
        _ operands: ElementOperands<Float>, _ result: ElementRows<Float>, _ logSums: UnsafeMutablePointer<Float>
    ) {
        let (padded, parts) = (paddedChannels, forwardParts(tiles: tiles))
        let (keyCount, tileCount) = (paddedKeys * padded, Tile.mostQueries * padded)
        let scratchCount = 2 * keyCount + 3 * tileCount + (Self.keysPerBlock + 2) * Tile.mostQueries
        ThreadPool.forEach(samples * heads * parts, serial: isSmall, scratchCount: scratchCount) { piece, k in
            let (head, part, v) = (piece / parts, piece % parts, k + keyCount)
            let (q, qTurned, yTurned) = (v + keyCount, v + keyCount + tileCount, v + keyCount + 2 * tileCount)
            let (greatest, sums) = (yTurned + tileCount, yTurned + tileCount + Tile.mostQueries)
            let z = sums + Tile.mostQueries
            load(keys: operands.keys, head, into: k)
            load(keys: operands.values, head, into: v)
            for number in tiles * part / parts..<tiles * (part + 1) / parts {
                let tile = tile(number, of: head, operands)
                load(tile, of: operands.queries, times: scale, into: q, turned: qTurned)
                greatest.update(repeating: -.infinity, count: tile.columns)
                sums.update(repeating: 0, count: tile.columns)
                forBlocks(tile) { block, column, width in
                    let y = yTurned + column * padded
                    multiply(k, block, by: qTurned + column * padded, width: width, into: z)
                    for lane in stride(from: 0, to: width, by: 16) {
                        let (z, place) = (z + lane, column + lane)
                        hideLaterKeys(z, block, width: width, firstQuery: tile.first + place)
                        let shrinking = exponentiate(z, block.count, width: width, greatest + place, sums + place)
                        for row in 0..<(block.lowerBound > 0 ? headChannels : 0) {
                            y.store(y.lanes(row * width + lane) * shrinking, row * width + lane)
                        }
                    }
                    addProduct(ofTurned: v, block, by: z, width: width, to: y)
                }
                for query in 0..<tile.count {
                    logSums[head * queries + tile.first + query] = greatest[query] + log(sums[query])
                }
                store(tile, turned: yTurned, in: result) { 1 / sums.lanes($0) }
            }
        }
    }

    /// With Z the softmax: dV = Zᵀ dY, dZ = dY Vᵀ, dS = Z (dZ - sum(Z dZ) / sum(Z)), dQ = dS K / sqrt D, dK = dSᵀ Q / sqrt D.
    ///
    /// In exact arithmetic sum(Z) is 1. Dividing by its rounded value makes a query's dS sum to zero as nearly as it can. The
    /// gradient of a bias of the keys is then almost zero, as it should be. Otherwise it is noise, and Adam's first steps turn
    /// noise into weights.
    func backwardFloat32(
        _ operands: ElementOperands<Float>, _ logSums: UnsafePointer<Float>, _ gradient: ElementRows<Float>,
        _ result: ElementOperands<Float>
    ) {
        let (padded, paddedKeys) = (paddedChannels, paddedKeys)
        let (keyCount, tileCount) = (paddedKeys * padded, Tile.mostQueries * padded)
        let scratchCount = 4 * keyCount + 5 * tileCount + (2 * paddedKeys + 2) * Tile.mostQueries
        ThreadPool.forEach(samples * heads, serial: isSmall, scratchCount: scratchCount) { head, k in
            let (v, dk, dv, q) = (k + keyCount, k + 2 * keyCount, k + 3 * keyCount, k + 4 * keyCount)
            let (dy, qTurned, dyTurned) = (q + tileCount, q + 2 * tileCount, q + 3 * tileCount)
            let (dqTurned, sums) = (q + 4 * tileCount, q + 5 * tileCount)
            let (products, z) = (sums + Tile.mostQueries, sums + 2 * Tile.mostQueries)
            let dz = z + paddedKeys * Tile.mostQueries
            load(keys: operands.keys, head, into: k)
            load(keys: operands.values, head, into: v)
            for number in 0..<tiles {
                let tile = tile(number, of: head, operands)
                load(tile, of: operands.queries, times: scale, into: q, turned: qTurned)
                load(tile, of: gradient, times: 1, into: dy, turned: dyTurned)
                sums.update(repeating: 0, count: 2 * Tile.mostQueries)
                forBlocks(tile) { block, column, width in
                    let start = column * paddedKeys + block.lowerBound * width
                    multiply(k, block, by: qTurned + column * padded, width: width, into: z + start)
                    multiply(v, block, by: dyTurned + column * padded, width: width, into: dz + start)
                    for lane in stride(from: 0, to: width, by: 16) {
                        let (z, dz, place) = (z + start + lane, dz + start + lane, column + lane)
                        hideLaterKeys(z, block, width: width, firstQuery: tile.first + place)
                        let logSum = Chunk.load(logSums + head * queries + tile.first + place, tile.count - place)
                        var (sum, product) = (sums.lanes(place), products.lanes(place))
                        for key in 0..<block.count {
                            let weight = Self.weight(z.lanes(key &* width) - logSum)
                            z.store(weight, key &* width)
                            sum += weight
                            product = VectorMath.multiplyAdd(weight, dz.lanes(key &* width), product)
                        }
                        sums.store(sum, place)
                        products.store(product, place)
                    }
                }
                forBlocks(tile) { block, column, width in
                    let start = column * paddedKeys + block.lowerBound * width
                    for lane in stride(from: 0, to: width, by: 16) {
                        let mean = products.lanes(column + lane) / sums.lanes(column + lane)
                        for key in 0..<block.count {
                            let place = start &+ key &* width &+ lane
                            dz.store(z.lanes(place) * (dz.lanes(place) - mean), place)
                        }
                    }
                    addProduct(ofTurned: k, block, by: dz + start, width: width, to: dqTurned + column * padded)
                    addProduct(of: z + start, block, column..<column + width, of: tile, by: dy, to: dv)
                    addProduct(of: dz + start, block, column..<column + width, of: tile, by: q, to: dk)
                }
                store(tile, turned: dqTurned, in: result.queries) { _ in Lanes(repeating: scale) }
            }
            let seen = self.keyCount(operands, of: head)
            for (gradient, rows) in [(dk, result.keys), (dv, result.values)] {
                (gradient + seen * padded).update(repeating: 0, count: (keys - seen) * padded)
                copyRows(
                    UnsafePointer(gradient), stride: padded, into: place(rows, head, 0, of: keys), stride: rows.stride,
                    count: keys)
            }
        }
    }

    // MARK: Softmax

    /// e^x, and exactly 0 for a hidden key.
    @inline(always)
    private static func weight(_ x: Lanes) -> Lanes {
        x.ifBelow(Lanes(repeating: -87), .zero, otherwise: VectorMath.exp(x))
    }

    private func hideLaterKeys(_ scores: Floats, _ block: Range<Int>, width: Int, firstQuery: Int) {
        guard isCausal else { return }
        for key in block where key > firstQuery {
            (scores + (key - block.lowerBound) * width).update(repeating: -.infinity, count: min(16, key - firstQuery))
        }
    }

    /// Replaces the scores of 16 queries by e^(score - greatest), and updates their greatest scores and sums. Returns the
    /// factor by which what was summed before must shrink.
    @inline(always)
    private func exponentiate(_ z: Floats, _ count: Int, width: Int, _ greatest: Floats, _ sums: Floats) -> Lanes {
        var most = greatest.lanes(0)
        for key in 0..<count {
            let score = z.lanes(key &* width)
            most = most.ifBelow(score, score, otherwise: most)
        }
        var sum = Lanes.zero
        for key in 0..<count {
            let weight = Self.weight(z.lanes(key &* width) - most)
            z.store(weight, key &* width)
            sum += weight
        }
        let shrinking = Self.weight(greatest.lanes(0) - most)
        greatest.store(most, 0)
        sums.store(VectorMath.multiplyAdd(sums.lanes(0), shrinking, sum), 0)
        return shrinking
    }

    // MARK: Products

    /// `[block, width]` = `[block, D]` of the keys times a panel `[D, width]`.
    private func multiply(_ keys: Floats, _ block: Range<Int>, by panel: Floats, width: Int, into result: Floats) {
        PanelProduct.multiply(
            .init(pointer: keys + block.lowerBound * paddedChannels, rowStride: paddedChannels, step: 1),
            rows: block.count, panel, columns: width, count: headChannels,
            into: .init(pointer: result, rowStride: width, adds: false))
    }

    /// A panel `[D, width]` += `[block, D]`ᵀ of the keys times `[block, width]`. The first block overwrites it.
    private func addProduct(ofTurned keys: Floats, _ block: Range<Int>, by scores: Floats, width: Int, to sum: Floats) {
        PanelProduct.multiply(
            .init(pointer: keys + block.lowerBound * paddedChannels, rowStride: 1, step: paddedChannels),
            rows: headChannels, scores, columns: width, count: block.count,
            into: .init(pointer: sum, rowStride: width, adds: block.lowerBound > 0))
    }

    /// `[block, D]` of the keys += `[block, columns]` times `[columns, D]` of the tile. The first query overwrites it.
    private func addProduct(
        of scores: Floats, _ block: Range<Int>, _ columns: Range<Int>, of tile: Tile, by rows: Floats, to sum: Floats
    ) {
        Chunk.forBlocks(paddedChannels, of: PanelProduct.width) { channel, width in
            PanelProduct.multiply(
                .init(pointer: scores, rowStride: columns.count, step: 1), rows: block.count,
                rows + channel * tile.columns + columns.lowerBound * width, columns: width, count: columns.count,
                into: .init(
                    pointer: sum + block.lowerBound * paddedChannels + channel, rowStride: paddedChannels,
                    adds: tile.first + columns.lowerBound > 0))
        }
    }

    // MARK: Copies

    /// One head of keys or values as `[paddedKeys, paddedChannels]`, filled up with zeros.
    private func load(keys rows: ElementRows<Float>, _ head: Int, into target: Floats) {
        let (source, padded) = (place(rows, head, 0, of: keys), paddedChannels)
        for key in 0..<keys {
            Chunk.forEach(headChannels) { channel, count in
                target.store(Chunk.load(source + key &* rows.stride + channel, count), key &* padded &+ channel)
            }
        }
        (target + keys * padded).update(repeating: 0, count: (paddedKeys - keys) * padded)
    }

    /// A tile's rows, filled up with zeros, as panels of `[columns, paddedChannels]` and of its transpose.
    private func load(
        _ tile: Tile, of rows: ElementRows<Float>, times factor: Float, into plain: Floats, turned: Floats
    ) {
        let source = place(rows, tile.head, tile.first, of: queries)
        let byChannel = Panels(channels: paddedChannels, width: PanelProduct.width, rows: tile.columns)
        let byQuery = Panels(channels: tile.columns, width: PanelProduct.width, rows: paddedChannels)
        Chunk.forEach(headChannels) { channel, count in
            let (offset, step) = byChannel.group(channel)
            for query in 0..<tile.columns {
                let value = query < tile.count ? Chunk.load(source + query &* rows.stride + channel, count) : .zero
                plain.store(value * factor, offset &+ query &* step)
            }
            for query in stride(from: 0, to: tile.columns, by: 16) {
                let (start, width) = byQuery.group(query)
                shim_transpose(plain + offset + query * step, step, turned + start + channel * width, width)
            }
        }
    }

    /// Writes a tile's rows from panels of their transpose. `factors` has those of the 16 queries from a column on.
    @inline(always)
    private func store(_ tile: Tile, turned: Floats, in rows: ElementRows<Float>, factors: (Int) -> Lanes) {
        let target = place(rows, tile.head, tile.first, of: queries)
        let byQuery = Panels(channels: tile.columns, width: PanelProduct.width, rows: paddedChannels)
        Chunk.forEach(tile.count) { first, queries in
            let ((start, width), factors) = (byQuery.group(first), factors(first))
            Chunk.forEach(headChannels) { channel, count in
                let block = turned + start + channel * width
                for row in 0..<count { block.store(block.lanes(row &* width) * factors, row &* width) }
                shim_transpose(block, width, block, width)
                for query in 0..<queries {
                    Chunk.store(block.lanes(query &* width), target + (first &+ query) &* rows.stride + channel, count)
                }
            }
        }
    }
}
