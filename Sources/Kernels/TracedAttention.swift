import DMDDevices

// Both passes of attention, for programs.

extension Attention {
    private typealias Value = TracedMemory.Value

    /// The scores that a program makes at a time, unless 64 queries have more.
    private static let scoreLimit = 1 << 24

    /// The queries that a program looks at together. A power of two is good for a GPU's matrix units.
    private var tracedRowCount: Int {
        let limit = Self.scoreLimit / (samples * heads * keys)
        let power = 1 << (Int.bitWidth - 1 - max(limit, 64).leadingZeroBitCount)
        return queries <= limit ? queries : min(queries, power)
    }

    func traceForward(
        _ memory: TracedMemory, _ operands: Operands, _ result: ActivationPointer,
        _ logSums: UnsafeMutablePointer<Float>
    ) {
        let (q, k, v) = traced(memory, operands)
        let keyCounts = operands.keyCounts.map { memory.read($0, [samples]) }
        let sumsType = ArrayType([samples, heads, queries])
        let values = traceTiles(memory.module, [q], rows: [q.type, sumsType], sums: []) { first, tile in
            let scores = tracedScores(tile[0], k, first, keyCounts)
            let largest = scores.reduce(.maximum, over: [3])
            let sums = (scores - largest.spread(scores.shape, over: [3])).exponential().reduce(.add, over: [3])
            let logSum = largest + sums.log()
            let z = (scores - logSum.spread(scores.shape, over: [3])).exponential().convert(v.type.element)
            return [tracedProduct(z, v, over: 3).convert(v.type.element), logSum]
        }
        memory.write(values[0].transpose([0, 2, 1, 3]), to: result)
        memory.write(values[1], to: logSums)
    }

    func traceBackward(
        _ memory: TracedMemory, _ operands: Operands, _ logSums: UnsafePointer<Float>, _ gradient: ActivationPointer,
        _ result: Operands
    ) {
        let (q, k, v) = traced(memory, operands)
        let keyCounts = operands.keyCounts.map { memory.read($0, [samples]) }
        let type = v.type.element
        let dy = memory.read(gradient, [samples, queries, heads, headChannels]).transpose([0, 2, 1, 3])
        let logSum = memory.read(logSums, [samples, heads, queries])
        let sumType = ArrayType(k.shape)
        let gradients = traceTiles(memory.module, [q, dy, logSum], rows: [q.type], sums: [sumType, sumType]) {
            first, tile in
            let (q, dy, logSum) = (tile[0], tile[1], tile[2])
            let scores = tracedScores(q, k, first, keyCounts)
            let z = (scores - logSum.spread(scores.shape, over: [3])).exponential()
            let dz = dy.dotGeneral(v, contracting: ([3], [3]), batching: ([0, 1], [0, 1]), result: .float32)
            let mean = (dz * z).reduce(.add, over: [3]).spread(scores.shape, over: [3])
            let ds = ((dz - mean) * z * scale).convert(type)
            return [
                tracedProduct(ds, k, over: 3).convert(type), tracedProduct(ds, q, over: 2),
                tracedProduct(z.convert(type), dy, over: 2),
            ]
        }
        memory.writeRows(
            zip([result.queries, result.keys, result.values], gradients).map { rows, value in
                let value = value.transpose([0, 2, 1, 3]).convert(type)
                return (rows.start, rows.stride, value.reshape([value.shape[0] * value.shape[1], channels]))
            })
    }

    /// Queries, keys and values, `[samples, heads, queries or keys, headChannels]` each.
    private func traced(_ memory: TracedMemory, _ operands: Operands) -> (q: Value, k: Value, v: Value) {
        func read(_ rows: Rows, _ count: Int) -> Value {
            memory.readRows(rows.start, rows: samples * count, columns: channels, stride: rows.stride)
                .reshape([samples, count, heads, headChannels]).transpose([0, 2, 1, 3])
        }
        return (read(operands.queries, queries), read(operands.keys, keys), read(operands.values, keys))
    }

    /// Q Kᵀ / √D for the queries from `first` on, `[samples, heads, queries, keys]`, and -∞ for keys that a query does not see.
    private func tracedScores(_ q: Value, _ k: Value, _ first: Value, _ keyCounts: Value?) -> Value {
        var scores = q.dotGeneral(k, contracting: ([3], [3]), batching: ([0, 1], [0, 1]), result: .float32) * scale
        let places = ArrayType(scores.shape, .int32)
        func hideKeys(after last: Value) {
            let isVisible = q.module.iota(places, axis: 3).compare(.lessOrEqual, last)
            scores = isVisible.select(scores, q.module.constant(-.infinity, scores.type))
        }
        if let keyCounts { hideKeys(after: (keyCounts + -1).convert(.int32).broadcastInDim(places.shape, axes: [0])) }
        if isCausal { hideKeys(after: q.module.iota(places, axis: 2) + first.broadcastInDim(places.shape, axes: [])) }
        return scores
    }

    /// The sum over keys (axis 3) or queries (axis 2) of weights times rows, in float32.
    private func tracedProduct(_ weights: Value, _ rows: Value, over axis: Int) -> Value {
        weights.dotGeneral(rows, contracting: ([axis], [2]), batching: ([0, 1], [0, 1]), result: .float32)
    }

    /// Calls `body` with the first query of a tile, and with the tile's part of `inputs`. It returns the tile's part of results of
    /// the types `rows`, then what the tile adds to results of the types `sums`. Queries are axis 2 of inputs and `rows`.
    ///
    /// Several tiles are a loop. XLA would compute tiles that are written down one after the other at the same time: with 4096
    /// queries and keys and 8 heads, its compiler for CPUs then needs 1031 MiB instead of 145.
    private func traceTiles(
        _ module: StableHLOModule, _ inputs: [Value], rows: [ArrayType], sums: [ArrayType],
        _ body: (Value, [Value]) -> [Value]
    ) -> [Value] {
        let tile = tracedRowCount
        if tile == queries { return body(module.constant(0, ArrayType([], .int32)), inputs) }
        let count = (queries + tile - 1) / tile
        /// Zeros in place of missing queries add nothing to the sums.
        func padded(_ value: Value) -> Value {
            count * tile == queries ? value : value.padded(2, low: 0, high: count * tile - queries)
        }
        let inputs = inputs.map(padded)
        let start = rows.map { padded(module.constant(0, $0)) } + sums.map { module.constant(0, $0) }
        let results = module.loop(count, start) { index, state in
            let first = index * Float(tile)
            let parts = body(first, inputs.map { $0.dynamicSlice(from: first, count: tile, axis: 2) })
            return state.indices.map {
                $0 < rows.count ? state[$0].dynamicUpdateSlice(parts[$0], from: first, axis: 2) : state[$0] + parts[$0]
            }
        }
        return zip(results, 0...).map { $1 < rows.count ? $0.slice(0..<queries, axis: 2) : $0 }
    }
}
