import DMDKernels

/// The states of an unknown network that its discriminator reads: the last residual sum of each resolution on the way down, up
/// to the middle of the coarsest. A network without such sums gives the input of its last product.
///
/// Only states in which one axis counts the examples are read. Attention along rows or in windows folds other axes into that one.
struct FeatureChoice: Sendable {
    private struct State {
        let name: String
        let batchAxis: Int, channelAxis: Int, positions: Int
    }

    private var states: [State] = []

    /// The vector is filled up to a multiple of this, so that the head can split it into groups.
    private static let granule = 32

    /// How the axis that counts the examples is told from others of the same size.
    enum BatchAxis {
        /// It follows the batch size, which differs in this pass.
        case following(Pass)
        /// For a graph with a fixed batch: no axis before it could have the batch folded in.
        case outermost

        fileprivate func find(in sizes: [Int], of name: String, batch: Int) -> Int? {
            sizes.indices.first { axis in
                guard sizes[axis] == batch else { return false }
                switch self {
                case .following(let other):
                    var expected = sizes
                    expected[axis] = other.builder.batch
                    return other.values[name]?.sizes == expected
                case .outermost: return batch == 1 || !sizes[..<axis].contains { $0.isMultiple(of: batch) }
                }
            }
        }
    }

    init(_ graph: Graph, _ pass: Pass, batchAxis: BatchAxis) {
        let builder = pass.builder
        func state(_ name: String?) -> State? {
            guard let name, let x = pass.values[name], x.count > 0,
                builder.dependence(x).isSuperset(of: [.noisy, .weights]),
                let batch = batchAxis.find(in: x.sizes, of: name, batch: builder.batch),
                // Kernels leave the channels last in memory.
                let channel = x.strides.order.last(where: { $0 != batch && x.sizes[$0] > 1 })
            else { return nil }
            return State(
                name: name, batchAxis: batch, channelAxis: channel,
                positions: x.count / builder.batch / x.sizes[channel])
        }
        let sums = graph.nodes.filter { node in
            node.operation == "Add"
                && node.inputs.allSatisfy {
                    state($0) != nil && pass.values[$0]?.sizes == pass.values[node.outputs[0]]?.sizes
                }
        }.compactMap { state($0.outputs.first) }
        guard let fewest = sums.map(\.positions).min() else {
            let products = graph.nodes.filter { ["Gemm", "MatMul", "Conv", "ConvTranspose"].contains($0.operation) }
            states = ([graph.output.name] + products.map(\.inputs.first)).compactMap(state).suffix(1)
            return
        }
        let coarsest = sums.indices.filter { sums[$0].positions == fewest }
        var seen = Set<Int>()
        states = sums[...coarsest[(coarsest.count - 1) / 2]].reversed().filter { seen.insert($0.positions).inserted }
    }

    /// The mean and the root mean square of each channel, `[N, width]`.
    func vector(_ pass: Pass) throws -> View {
        let b = pass.builder
        var parts = try states.flatMap { state in
            guard let x = pass.values[state.name], x.rank > max(state.batchAxis, state.channelAxis),
                x.sizes[state.batchAxis] == b.batch
            else { throw ONNXError.unsupported("\(state.name) has no batch") }
            let kept = [state.batchAxis, state.channelAxis]
            let others = x.sizes.indices.filter { !kept.contains($0) }
            let power = try b.map(.add, b.mean(x, times: x, over: others), 1e-6)
            return try [b.mean(x, over: others), b.map(.squareRoot, power)].map { $0.transposed(kept) }
        }
        if parts.isEmpty { parts = [try b.reshaped(pass.output, [b.batch, pass.output.count / b.batch])] }
        let missing = (Self.granule - parts.reduce(0) { $0 + $1.sizes[1] } % Self.granule) % Self.granule
        return try b.dense(b.joined(parts + [b.filled(0, [b.batch, missing])], axis: 1))
    }
}
