import DMDDevices
import DMDKernels
import DMDTensors
import DMDTestSupport
import Testing

@testable import DMDONNX

/// A graph with a narrow layer at each end, and between them a norm, a wide convolution with a residual, and attention.
struct ONNXPrecisionTests {
    private let network: ONNXNetwork

    init() throws {
        var wide = Node("Conv", ["normed", "wide"], "convolved")
        wide.set("pads", [1, 1, 1, 1])
        let nodes = [
            Node("Conv", ["x", "first"], "h"),
            Node("GroupNormalization", ["h", "gamma", "beta"], "normed", ["num_groups": 8]), wide,
            Node("Add", ["h", "convolved"], "sum"), Node(constant: StoredArray([-1, 64, 64]), "ofTokens"),
            Node("Reshape", ["sum", "ofTokens"], "tokens"),
            Node("Attention", ["tokens", "tokens", "tokens"], "mixed", ["q_num_heads": 2, "kv_num_heads": 2]),
            Node(constant: StoredArray([-1, 64, 8, 8]), "ofImage"), Node("Reshape", ["mixed", "ofImage"], "image"),
            Node("Conv", ["image", "last"], "y"),
        ]
        let weights: KeyValuePairs = [
            "first": [64, 3, 1, 1], "gamma": [64], "beta": [64], "wide": [64, 64, 3, 3], "last": [3, 64, 1, 1],
        ]
        var graph = Graph(
            producer: "pytorch",
            inputs: [GraphPort("x", sizes: [3, 8, 8], .float32), GraphPort("t", sizes: [1], .float32)],
            nodes: nodes,
            initializers: weights.map {
                let zeros = StoredArray([Float](repeating: 0, count: $1.reduce(1, *)), .float32, sizes: $1)
                return StoredArray(name: $0, sizes: $1, type: .float32, data: zeros.data)
            }, output: GraphPort("y", sizes: [3, 8, 8], .float32))
        for (name, _) in weights { graph.kinds[name] = "PARAMETER" }
        network = try ONNXNetwork(graph)
    }

    /// The output, and the gradients of input and weights.
    private func pass(_ precision: ElementType, on device: NetworkDevice? = nil) -> [Tensor] {
        let (weights, sums) = (
            NetworkWeights(network.layout, precision: precision, seed: 1), NetworkWeights(network.layout)
        )
        weights.device = device
        let (tape, stream) = (Tape(), RandomStream(seed: 1, purpose: .checkNoise))
        let x = tape.input(stream.normal(Shape(4, 192), step: 0, firstSample: 0))
        let y = BoundWeights.tracked(weights, on: tape, gradient: sums.values)
            .compute("all", [x, Variable(Tensor(repeating: 0, Shape(4, 1)))]) { [network] in
                network($0[0], known: $0[1], [.output], $1)
            }[0]
        tape.backward([(y, stream.normal(y.shape, step: 1, firstSample: 0))])
        return [y.value, x.slot?.gradient, sums.values].compactMap(\.self)
    }

    @Test("In bfloat16, only the wide convolutions and the attention of a graph leave float32")
    func layers() {
        var types: [String: Set<ElementType>] = [:]
        for call in DryRun.calls({ _ = pass(.bfloat16) }).keys {
            if case .convolution(_, let shape, let type) = call {
                types["kernel \(shape.kernel)", default: []].insert(type)
            }
            if case .attention(_, _, let type) = call { types["attention", default: []].insert(type) }
        }
        #expect(types == ["kernel 1": [.float32], "kernel 3": [.bfloat16], "attention": [.bfloat16]])
    }

    @Test(
        "Output and gradients stay close to float32", .enabled(if: Processor.hasBFloat16, "needs AVX512-BF16"))
    func rounding() { compare(pass(.bfloat16)) }

    @Test(
        "They do so on XLA's plugin for CPUs too",
        .enabled(if: InstalledPlugin.cpu.isInstalled, "needs the plugin of scripts/install-device cpu"))
    func roundingOnDevice() throws {
        compare(pass(.bfloat16, on: NetworkDevice(try Device(plugin: InstalledPlugin.cpu.path))))
    }

    private func compare(_ rounded: [Tensor]) {
        let errors = zip(rounded, pass(.float32)).map { difference($0.elements, $1.elements) }
        // bfloat16 has 8 bits.
        #expect(errors.count == 3 && errors.allSatisfy { (1e-4..<0.03).contains($0) }, "\(errors)")
    }
}
