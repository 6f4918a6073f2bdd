package import DMDDiffusion
import DMDFiles
package import DMDTensors

/// Somebody's frozen network or observables from an ONNX file. It takes examples, and each of its outputs is a layer of features:
/// `[N]`, `[N, features]`, or `[N, features, places...]`.
package final class FeatureGraph: FrozenFeatures {
    package private(set) var layers: [FeatureLayer] = []
    private let graph: Graph
    /// A plan, and the holder of its packed constants, by the size of the batch. Nil if the graph does not take it.
    private var plans: [Int: (plan: Plan, packed: NetworkWeights)?] = [:]

    /// A covariance is inverted at each step, in a time that grows with the third power of its features.
    private static let mostFeatures = 2048
    private static let exportCall =
        #"export it with torch.onnx.export(model.float().eval(), (examples,), "features.onnx", dynamo=True, dynamic_shapes=[{0: "batch"}])"#

    /// The sizes of the example that it takes.
    package var sizes: [Int] { graph.inputs[0].sizes }
    package var sha256: String { graph.sha256 }
    /// The graph as a single file.
    package var file: [UInt8] { graph.file(furtherOutputs: graph.furtherOutputs) }

    package convenience init(path: String) throws(ONNXError) {
        do { try self.init(Graph(path: path, readsAllOutputs: true)) } catch ONNXError.badExport(let reason) {
            throw .unsupported("\(reason); \(Self.exportCall)")
        } catch {
            throw error as? ONNXError ?? .damaged("\(error)")
        }
    }

    init(_ graph: Graph) throws {
        try graph.checkOperators()
        guard let input = graph.inputs.first, graph.inputs.count == 1, input.type == .float32,
            input.declaredSizes == [nil] + input.sizes
        else {
            throw ONNXError.badExport(
                "it must have one float32 input, whose batch size is free and whose other sizes are fixed")
        }
        self.graph = graph
        // A single example stands in for batches that are beyond a limit. Few other axes have 7 elements.
        _ = try results(PlanBuilder(batch: 7))
        layers = try results(PlanBuilder(batch: 1)).map {
            FeatureLayer(places: $0.sizes[1], width: $0.sizes[2], hasOneUnit: $0.sizes[1] > 1)
        }
    }

    /// Each output as `[N, places, features]`.
    private func results(_ builder: PlanBuilder) throws -> [View] {
        let x = try builder.add([builder.batch] + sizes, .noisy)
        let values = try graph.lowered(by: builder, given: [graph.inputs[0].name: x])
        return try ([graph.output] + graph.furtherOutputs).map { port in
            guard let y = values[port.name], y.sizes.first == builder.batch, y.count > 0, !port.type.isWhole,
                builder.dependence(y).contains(.noisy)
            else {
                throw ONNXError.unsupported(
                    "its output \(port.name) has the shape \(values[port.name]?.sizes ?? []) for \(builder.batch) examples; it must be "
                        + "[\(builder.batch)] or [\(builder.batch), features], with floating-point numbers that depend on the examples"
                )
            }
            let width = y.rank > 1 ? y.sizes[1] : 1
            try require(
                width <= Self.mostFeatures,
                "its output \(port.name) has \(width) features, and the limit is \(Self.mostFeatures); split it into several outputs"
            )
            let maps = try builder.reshaped(y, [builder.batch, width, y.count / builder.batch / width])
            return try builder.connected(builder.dense(maps.transposed([0, 2, 1])), to: x)
        }
    }

    package func callAsFunction(_ examples: Variable, chances: [Int] = []) -> [Variable] {
        let batch = examples.shape[0]
        if plans[batch] == nil {
            let builder = PlanBuilder(batch: batch)
            plans[batch] = .some(try? (Plan(builder, results: results(builder)), NetworkWeights(ParameterLayout())))
        }
        if case (let plan, let packed)?? = plans[batch] { return plan([examples], .frozen(packed)) }
        precondition(batch > 1, "FeatureGraph: no plan for the batch that was tried")
        return zip(self(examples.samples(0..<batch / 2)), self(examples.samples(batch / 2..<batch))).map(joinSamples)
    }

    /// What an output would do to a student.
    package enum Effect: Sendable { case guides, noGradient, notFinite }

    /// For each output, judged at these examples.
    package func effects(on examples: Tensor) -> [Effect] {
        layers.indices.map { layer in
            let tape = Tape()
            let input = tape.input(examples)
            let output = self(input)[layer]
            // Equal weights would miss features that have a constant sum.
            let weights = RandomStream(seed: 1, purpose: .checkNoise).normal(output.shape, step: 0, firstSample: 0)
            tape.backward([(output, weights)])
            let slopes = input.slot?.gradient?.elements ?? []
            guard (output.value.elements + slopes).allSatisfy(\.isFinite) else { return .notFinite }
            return slopes.contains { $0 != 0 } ? .guides : .noGradient
        }
    }
}
