import DMDFiles
import DMDKernels
package import DMDTensors
import Foundation
import Synchronization

/// Somebody's network from an ONNX file: `(noisy, time, conditions...)` to an array like `noisy`, on our kernels and our tape.
package final class ONNXNetwork: Sendable {
    /// What a call can return.
    package enum Result: Sendable { case feature, output }

    /// Comes before the user's names in ``layout``, so that none is taken for a weight of the discriminator or an average.
    package static let weightPrefix = "model."

    package let layout: ParameterLayout
    /// The numbers that a discriminator reads: see ``FeatureChoice``.
    package let featureWidth: Int
    /// For each condition, the rows of the table that it indexes; nil if it indexes none.
    package let classCounts: [Int?]
    package let indexCheck: IndexCheck
    let graph: Graph
    let repairs: [Int: [Node]]
    private let features: FeatureChoice
    /// A batch size that the graph takes. Batches that it does not take are cut into these.
    private let knownBatch: Int

    private struct Request: Hashable { let batch: Int, results: [Result], fuses: Bool }
    private let plans = Mutex<[Request: Plan?]>([:])

    package var noisy: GraphPort { graph.inputs[0] }
    package var time: GraphPort { graph.inputs[1] }
    package var conditions: [GraphPort] { Array(graph.inputs[2...]) }
    /// False if the file does not tell parameters from buffers.
    package var marksParameters: Bool { !graph.kinds.isEmpty }
    package var sha256: String { graph.sha256 }
    /// The network as a single file, without the exporter's stack traces.
    package var file: [UInt8] { graph.file() }

    /// `frozen` names parameters or modules that are not trained.
    package convenience init(path: String, frozen: [String] = []) throws(ONNXError) {
        do { try self.init(Graph(path: path), frozen: frozen) } catch {
            throw error as? ONNXError ?? .damaged("\(error)")
        }
    }

    init(_ read: Graph, frozen: [String] = []) throws {
        try read.checkExport()
        try read.checkOperators()
        try read.checkInputs()
        var (graph, layout) = (read, ParameterLayout())
        for array in try graph.parameters(frozen: frozen) {
            // Benchmarks start from these.
            let bound = 1 / Float(array.sizes.dropFirst().reduce(1, *)).squareRoot()
            _ = layout.add(Self.weightPrefix + array.name, array.sizes, .uniform(bound: bound))
        }
        // Few other axes have 7 elements. An exporter may fix the batch although it declares it free.
        let pass =
            try graph.fixedBatch.map { try Pass(graph, layout, batch: $0) } ?? (try? Pass(graph, layout, batch: 7))
            ?? Pass(graph, layout, batch: 2)
        // Later plans need the constants, when the mapped file may have been replaced.
        let trained = Set(layout.entries.map(\.name))
        for (index, array) in graph.initializers.enumerated() where !trained.contains(Self.weightPrefix + array.name) {
            graph.initializers[index].data = Data(Array(array.data))
        }
        (self.graph, self.layout, repairs, knownBatch) = (graph, layout, pass.builder.repairs, pass.builder.batch)
        let other =
            graph.fixedBatch != nil || pass.builder.batch == 2 ? nil : try? Pass(graph, layout, batch: 2)
        features = FeatureChoice(
            graph, pass, batchAxis: other.map { .following($0) } ?? .outermost)
        indexCheck = try IndexCheck(graph, pass)
        featureWidth = try features.vector(pass).sizes[1]
        classCounts = graph.inputs.dropFirst().map(\.width).consecutiveRanges.dropFirst().map { places in
            pass.builder.lookups.filter {
                $0.indices.buffer == pass.known.buffer && places.contains($0.indices.strides.offset)
            }.map(
                \.rows
            ).max()
        }
    }

    /// The numbers of ``GraphPort/unconditionalName``; nil if the file lacks them.
    package func storedUnconditional(of input: GraphPort) -> [Float]? {
        graph.initializers.first { $0.name == input.unconditionalName }?.numbers.map { Float($0) }
    }

    /// The batch size that the file prescribes.
    package var fixedBatch: Int? { graph.fixedBatch }

    /// A time in the type of its input. A step that is whole but for rounding becomes so, because networks cut the fraction off.
    package func input(forTime number: Float) -> Float {
        time.type.isWhole || number > 0.5 && abs(number - number.rounded()) < 2e-4 ? number.rounded() : number
    }

    /// Fills weights of ``layout`` with those of the file.
    package func read(into weights: NetworkWeights) {
        let tensors = Dictionary(uniqueKeysWithValues: weights.named)
        weights.update { _ in
            for array in graph.initializers {
                if let tensor = tensors[Self.weightPrefix + array.name] { _ = array.data.copyBytes(to: tensor.buffer) }
            }
        }
    }

    /// Shapes: `x` and the output `[N, noisy.width]`; `known` `[N, 1 + the conditions' widths]`, the time first; the feature
    /// `[N, featureWidth]`.
    package func callAsFunction(
        _ x: Variable, known: Variable, _ results: [Result], _ weights: BoundWeights, fuses: Bool = true
    ) -> [Variable] {
        let batch = x.shape[0]
        if let plan = plan(Request(batch: batch, results: results, fuses: fuses)) {
            return plan([x, known], weights).map { reshape($0, Shape(batch, $0.value.count / batch)) }
        }
        precondition(batch != knownBatch, "ONNXNetwork: no plan for the batch that was tried")
        func part(_ range: Range<Int>) -> [Variable] {
            self(x.samples(range), known: known.samples(range), results, weights, fuses: fuses)
        }
        if batch < knownBatch { return part(0..<knownBatch).map { $0.samples(0..<batch) } }
        let half = max(1, batch / knownBatch / 2) * knownBatch
        return zip(part(0..<half), part(half..<batch)).map(joinSamples)
    }

    private func plan(_ request: Request) -> Plan? {
        guard graph.fixedBatch ?? request.batch == request.batch else { return nil }
        return plans.withLock { plans in
            if let known = plans[request] { return known }
            let plan = try? { () throws -> Plan in
                let pass = try Pass(graph, layout, batch: request.batch)
                let results = try request.results.map { $0 == .output ? pass.output : try features.vector(pass) }
                return Plan(pass.builder, results: try results.map(pass.differentiable), fuses: request.fuses)
            }()
            plans[request] = .some(plan)
            return plan
        }
    }
}

/// A graph as steps for one batch size.
struct Pass {
    let builder: PlanBuilder
    let values: [String: View]
    /// Time and conditions side by side, `[N, 1 + the conditions' widths]`.
    let known: View
    let output: View
    /// The noisy input, and one of the weights.
    private let sources: [View]

    init(_ graph: Graph, _ layout: ParameterLayout, batch: Int) throws {
        let (builder, others) = (PlanBuilder(batch: batch), graph.inputs.dropFirst())
        let x = try builder.add([batch] + graph.inputs[0].sizes, .noisy)
        known = try builder.add([batch, others.reduce(0) { $0 + $1.width }], .conditions)
        var given = [graph.inputs[0].name: x]
        for (input, places) in zip(others, others.map(\.width).consecutiveRanges) {
            given[input.name] = try builder.split(known.sliced(1, places), axis: 1, into: input.sizes).typed(input.type)
        }
        for (index, entry) in layout.entries.enumerated() {
            given[entry.nameInGraph] = try builder.add(entry.shape, .weights, weightIndex: index)
        }
        sources = [x] + layout.entries.prefix(1).compactMap { given[$0.nameInGraph] }
        (self.builder, values) = (builder, try graph.lowered(by: builder, given: given))
        guard let y = values[graph.output.name], builder.dependence(y).isSuperset(of: [.noisy, .weights]) else {
            throw ONNXError.badExport("its first output does not follow from its first input and its parameters")
        }
        try require(
            y.sizes == x.sizes,
            "its first output has the sizes \(y.sizes) for a first input of \(x.sizes); wrap the module so that it returns only the "
                + "prediction, without a learned variance")
        output = try builder.dense(y)
    }

    /// A result that has a gradient by the noisy input and by the weights, if only one of 0.
    func differentiable(_ result: View) throws -> View { try sources.reduce(result, builder.connected) }
}

extension ParameterLayout.Entry {
    /// The user's name of a weight of an ``ONNXNetwork``.
    package var nameInGraph: String {
        String(decoding: name.utf8.dropFirst(ONNXNetwork.weightPrefix.utf8.count), as: UTF8.self)
    }
}

extension Graph {
    fileprivate var fixedBatch: Int? { inputs.lazy.compactMap { $0.declaredSizes[0] }.first }

    fileprivate func checkInputs() throws {
        let texts = inputs.map {
            "\($0.name) [\($0.declaredSizes.map { $0.map(String.init) ?? "any" }.joined(separator: ", "))]"
        }
        guard inputs.count > 1, inputs[0].type == .float32, inputs[1].width == 1,
            inputs.allSatisfy({ $0.declaredSizes.count == $0.sizes.count + 1 && !$0.declaredSizes.contains(0) }),
            Set(inputs.compactMap { $0.declaredSizes[0] }).count <= 1
        else {
            throw ONNXError.badExport(
                "its inputs are \(texts.listed()), but must be float32 examples, a time for each, and conditions, with fixed sizes after the batch"
            )
        }
    }
}
