import DMDTensors

/// The steps that compute some values of a graph for one batch size.
struct Plan: Sendable {
    private let steps: [Step]
    private let results: [Int]
    /// For each step, the buffers that nothing reads afterwards.
    private let released: [[Int]]
    private var constants: [Int: Tensor] = [:], weightIndices: [Int: Int] = [:]

    /// The `results` are whole buffers.
    init(_ builder: PlanBuilder, results: [View], fuses: Bool = true) {
        steps = fuses ? builder.fused(keeping: results) : builder.steps.needed(for: results)
        self.results = results.map(\.buffer)
        var read = Set(self.results)
        released = steps.reversed().map { $0.operands.map(\.buffer).filter { read.insert($0).inserted } }.reversed()
        // A plan outlives the pool of a dry run.
        let storage = Storage(unpooled: read.reduce(0) { $0 + (builder.buffers[$1].numbers?.count ?? 0) })
        var offset = 0
        for buffer in read.sorted() {
            weightIndices[buffer] = builder.buffers[buffer].weightIndex
            guard let numbers = builder.buffers[buffer].numbers else { continue }
            constants[buffer] = Tensor(storage, offset: offset, shape: Shape(numbers.count))
            _ = constants[buffer]?.buffer.update(fromContentsOf: numbers.map { Float($0) })
            offset += numbers.count
        }
    }

    /// `inputs` are the builder's first buffers. A weight is asked for just before its use, so that its gradient leaves early.
    func callAsFunction(_ inputs: [Variable], _ weights: BoundWeights) -> [Variable] {
        var live = Dictionary(uniqueKeysWithValues: zip(0..., inputs))
        func variable(_ buffer: Int) -> Variable {
            if let index = weightIndices[buffer] { return weights[index] }
            guard let found = live[buffer] ?? constants[buffer].map({ Variable($0) }) else {
                preconditionFailure("Plan: nothing has computed buffer \(buffer)")
            }
            return found
        }
        for (step, released) in zip(steps, released) {
            var operands = step.operands.map { variable($0.buffer) }
            for buffer in released { live[buffer] = nil }
            live[step.result.buffer] = step(&operands, weights.weights)
        }
        return results.map(variable)
    }
}
