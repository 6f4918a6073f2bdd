import DMDDevices
import DMDFiles
import DMDTensors
import DMDTestSupport
import Foundation
import Testing

@testable import DMDONNX

/// A graph of a few nodes without inputs, and its output in ONNX Runtime.
struct OperatorCase {
    var graph: Graph
    let expected: StoredArray

    static func all() throws -> [Self] {
        let parts = try Message(Data(contentsOf: URL(filePath: ownFixtures + "/operators.bin"))).data(6)
        return try stride(from: 0, to: parts.count, by: 2).map {
            Self(
                graph: try Graph(parts[$0]) { _ in Data() },
                expected: try StoredArray(Message(parts[$0 + 1])) { _ in Data() })
        }
    }

    var data: [StoredArray] { graph.initializers.filter { $0.name.hasPrefix("x") } }
    var tensors: [Tensor] { data.map { Tensor($0.numbers.map { Float($0) }, Shape($0.sizes)) } }

    /// Without `inputs` the data are constants.
    func output(_ inputs: [Variable] = [], as dependence: PlanBuilder.Dependence = .noisy) throws -> (
        sizes: [Int], y: Variable
    ) {
        let (sizes, plan) = try plan(inputCount: inputs.count, as: dependence)
        return (sizes, plan(inputs, .frozen(NetworkWeights(ParameterLayout())))[0])
    }

    func plan(inputCount: Int, as dependence: PlanBuilder.Dependence = .noisy) throws -> (sizes: [Int], plan: Plan) {
        let builder = PlanBuilder(batch: 1)
        let given = try data.prefix(inputCount).map { array in
            (array.name, try builder.add(array.sizes, dependence).typed(array.type))
        }
        guard let view = try graph.lowered(by: builder, given: Dictionary(given) { $1 })[graph.output.name],
            builder.buffers.allSatisfy({ $0.count < 100_000 }), view.count < 100_000
        else { throw ONNXError.unsupported("no small output") }
        return (view.sizes, Plan(builder, results: [try builder.dense(view)]))
    }
}

@Suite struct ONNXOperatorTests {
    @Test("Every operator gives ONNX Runtime's numbers, for constants, data and weights")
    func values() throws {
        let cases = try OperatorCase.all()
        #expect(Operator.names.subtracting(cases.flatMap { $0.graph.nodes.map(\.operation) }) == [])
        for (number, test) in cases.enumerated() {
            let inputs = test.tensors.map { Variable($0) }
            for (sizes, y) in [try test.output(), try test.output(inputs), try test.output(inputs, as: .weights)] {
                let error = difference(y.value.elements, test.expected.numbers.map { Float($0) })
                #expect(
                    sizes == test.expected.sizes && error < 1e-5, "case \(number): \(test.graph.nodes.map(\.operation))"
                )
            }
        }
    }

    @Test(
        "Every ONNX operator has the same values and gradients on XLA's plugin for CPUs",
        .enabled(if: InstalledPlugin.cpu.isInstalled, "needs the plugin of scripts/install-device cpu"),
        .enabled(if: comparesAllFixturesOnDevice, "compiles for minutes; DMD2_DEVICE_FIXTURES=all runs it"))
    func onDevice() throws {
        let device = NetworkDevice(try Device(plugin: InstalledPlugin.cpu.path))
        var layout = ParameterLayout()
        _ = layout.add("unused", [1], .uniform(bound: 1))
        for (number, test) in try OperatorCase.all().enumerated() where !test.data.isEmpty {
            let results = try [nil, device].map { device in
                let (tape, weights) = (Tape(), NetworkWeights(layout))
                weights.device = device
                let inputs = zip(test.data, test.tensors).map { $0.type.isWhole ? Variable($1) : tape.input($1) }
                let plan = try test.plan(inputCount: inputs.count).plan
                let y = BoundWeights.frozen(weights).compute("case", inputs, plan.callAsFunction)[0]
                let values = y.value.elements
                if y.slot != nil { tape.backward([(y, Tensor(values.indices.map { sin(Float($0 + 1)) }, y.shape))]) }
                return values + inputs.flatMap { ($0.slot?.gradient ?? Tensor(repeating: 0, $0.shape)).elements }
            }
            #expect(difference(results[1], results[0]) < 1e-5, "case \(number): \(test.graph.nodes.map(\.operation))")
        }
    }

    @Test("The gradient of every ONNX operator is its finite difference", arguments: [false, true])
    func gradients(areWeights: Bool) throws {
        for (number, test) in try OperatorCase.all().enumerated() {
            let (tape, stream) = (Tape(), RandomStream(seed: 2, purpose: .checkNoise))
            func random(like x: Variable, _ step: Int) -> Tensor {
                stream.normal(Shape(1, x.value.count), step: step, firstSample: number).reshaped(x.shape)
            }
            let inputs = zip(test.data, test.tensors).map { $0.type.isWhole ? Variable($1) : tape.input($1) }
            let y = try test.output(inputs, as: areWeights ? .weights : .noisy).y
            guard y.slot != nil else { continue }
            tape.backward([(y, random(like: y, 0))])
            for (index, input) in inputs.enumerated() where input.slot != nil {
                let direction = random(like: input, 1)
                let ends = try [Float(4e-4), -4e-4].map { step in
                    var moved = inputs.map(\.detached)
                    moved[index] = add(moved[index], scale(Variable(direction), by: step))
                    return try test.output(moved).y.value.elements
                }
                let terms = zip(zip(ends[0], ends[1]).map(-), random(like: y, 0).elements).map { $0 * $1 / 8e-4 }
                let found = zip(input.slot?.gradient?.elements ?? [], direction.elements).map(*).reduce(0, +)
                #expect(
                    abs(found - terms.reduce(0, +)) <= 0.02 * terms.reduce(0.01, hypot),
                    "case \(number), input \(index): \(test.graph.nodes.map(\.operation))")
            }
        }
    }
}
