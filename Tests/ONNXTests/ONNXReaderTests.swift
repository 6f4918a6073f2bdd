import DMDFiles
import DMDTensors
import Foundation
import Testing

@testable import DMDONNX

@Suite struct ONNXReaderTests {
    private func graph(_ name: String) throws -> Graph { try Graph(path: "\(ownFixtures)/onnx/\(name)/model.onnx") }

    private func refusal(of name: String, _ change: (inout Graph) -> Void) throws -> String {
        var graph = try graph(name)
        change(&graph)
        return try #require(throws: ONNXError.self) { try ONNXNetwork(graph) }.description
    }

    @Test("One message names all unknown operators with their modules")
    func unknownOperators() throws {
        let nodes = try [("Det", "spectral"), ("LSTM", "memory.0"), ("Det", "up.1")].map { operation, module in
            var message = Node(operation, ["x"], module).message
            message.add(9, entry: "pkg.torch.onnx.name_scopes", "['', 'net', 'net.\(module)', 'node_3']")
            return try Node(message) { _ in Data() }
        }
        #expect(
            try refusal(of: "tabular-mlp") { $0.nodes += nodes }.contains(
                "Det (in net.spectral, net.up.1), LSTM (in net.memory.0)"))
    }

    @Test("A wrong export gets the right call")
    func wrongExports() throws {
        let refusals = [
            "optimised": try refusal(of: "tabular-mlp") { $0.initializers[1].name = "val_3" },
            "folded": try refusal(of: "diffusion-policy") { $0.initializers[0].name = "onnx::MatMul_12" },
            "training mode": try refusal(of: "tabular-mlp") {
                $0.nodes.append(Node("BatchNormalization", ["x"], "y", ["training_mode": 1]))
            },
            "a time for each": try refusal(of: "tabular-mlp") { $0.inputs.swapAt(1, 3) },
        ]
        for (cause, text) in refusals { #expect(text.contains(cause) && text.contains("optimize=False")) }
    }

    @Test("Buffers, random frequencies and named modules are not trained")
    func frozenParameters() throws {
        let network = try ONNXNetwork(graph("tabular-mlp"), frozen: ["body", "exit.bias"])
        #expect(
            Set(network.layout.entries.map(\.nameInGraph)) == [
                "kind.weight", "known.weight", "entry.weight", "entry.bias", "twice.weight", "twice.bias",
                "exit.weight",
            ])
        #expect(
            network.classCounts == [network.layout.entries.first { $0.nameInGraph == "kind.weight" }?.shape[0], nil])
        #expect(throws: ONNXError.self) { try ONNXNetwork(graph("tabular-mlp"), frozen: ["bod"]) }
    }

    @Test("PyTorch's invalid pads and bias of a convolution are read, and repaired for the student")
    func invalidConvolution() throws {
        var test = try #require(OperatorCase.all().last { try $0.graph.nodes[0].integers("pads") == [1, 1, 1, 1] })
        let valid = test.graph.nodes[0]
        test.graph.nodes[0].set("pads", [1, 1])
        test.graph.nodes[0].inputs.append("bias")
        test.graph.initializers.append(StoredArray(name: "bias", sizes: [4, 2], type: .float32, data: Data(count: 32)))
        #expect(try difference(test.output().y.value.elements, test.expected.numbers.map { Float($0) }) < 1e-5)
        let builder = PlanBuilder(batch: 1)
        _ = try test.graph.lowered(by: builder, given: [:])
        #expect(builder.repairs[0]?.map(\.message.bytes) == [valid.message.bytes])
    }

    @Test(
        "External data must lie within the model's folder, and be whole",
        arguments: [
            ("../outside.data", "outside its folder"), ("/m/outside.data", "outside its folder"),
            ("linked-out.data", "outside its folder"), ("is-missing.data", "cannot read"),
            ("is-shorter.data", "do not have its sizes"),
        ])
    func externalData(location: String, cause: String) throws {
        let (files, root) = (FileManager.default, URL.temporaryDirectory.appending(path: UUID().uuidString))
        let folder = root.appending(path: "model")
        try files.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? files.removeItem(at: root) }
        let model = try Data(contentsOf: URL(filePath: "\(ownFixtures)/onnx/unet2d/model.onnx"))
        let data = try Data(contentsOf: URL(filePath: "\(ownFixtures)/onnx/unet2d/model.onnx.data"))
        try data.write(to: root.appending(path: "outside.data"))
        try data.dropLast().write(to: folder.appending(path: "is-shorter.data"))
        try files.createSymbolicLink(atPath: folder.path + "/linked-out.data", withDestinationPath: "../outside.data")
        try Data(Array(model).replacing("model.onnx.data".utf8, with: location.utf8)).write(
            to: folder.appending(path: "model.onnx"))
        let error = try #require(throws: ONNXError.self) { try ONNXNetwork(path: folder.path + "/model.onnx") }
        #expect(error.description.contains(cause))
    }

    @Test("Graphs beyond the limits are refused before they take memory")
    func limits() throws {
        let numbers = [Node(constant: StoredArray([1 << 29]), "huge"), Node(constant: StoredArray([1]), "one")]
        let range = try refusal(of: "tabular-mlp") {
            $0.nodes += numbers + [Node("Range", ["one", "huge", "one"], "y")]
        }
        let array = try refusal(of: "tabular-mlp") {
            $0.nodes += [Node(constant: StoredArray([1 << 29, 1, 1]), "sizes"), Node("Expand", ["x", "sizes"], "y")]
        }
        #expect(range.contains("more than 67,108,864") && array.contains("limit of 1,073,741,824"))
    }

    /// `DMD2_FUZZ_ROUNDS` makes it longer.
    @Test("A damaged ONNX file is refused or computed, and never traps")
    func fuzz() throws {
        let rounds = ProcessInfo.processInfo.environment["DMD2_FUZZ_ROUNDS"].flatMap { Int($0) } ?? 20
        var (draws, computed) = (0, 0)
        func random<Element>(_ elements: some RandomAccessCollection<Element>) -> Element {
            draws += 1
            let place = RandomStream(seed: 1, purpose: .checkNoise).integer(
                in: 0...elements.count - 1, step: draws, sample: 0)
            return elements[elements.index(elements.startIndex, offsetBy: place)]
        }
        let (names, integers) = (Operator.names.sorted(), [0, 0, 1, 1, 2, 3, 4, 7, -1, -2, -5, Int.max, Int.min])
        func damaged(_ whole: Graph) throws -> Graph {
            var graph = whole
            let (node, list) = (random(graph.nodes.indices), (0..<random(0...4)).map { _ in random(integers) })
            switch random(0..<5) {
            case 0:
                var message = graph.nodes[node].message
                message.add(4, random(names))
                graph.nodes[node] = try Node(message) { _ in Data() }
            case 1:
                graph.nodes[node].set(
                    random(try graph.nodes[node].message.messages(5).map { $0.text(1) } + ["axis"]), list)
            case 2 where !graph.initializers.isEmpty:
                let (index, sizes) = (random(graph.initializers.indices), list.map { $0 & 3 })
                graph.initializers[index] = random([
                    StoredArray(list),
                    StoredArray(sizes: sizes, type: .float32, data: Data(count: 4 * sizes.reduce(1, *))),
                ])
                graph.initializers[index].name = whole.initializers[index].name
            case 3: graph.nodes[node].inputs = list.map { _ in random(whole.nodes[node].inputs + [""]) }
            default:
                var bytes = graph.file()
                for _ in 0..<random(1...3) { bytes[random(bytes.indices)] = random(0...255) }
                return try Graph(Data(bytes.dropLast(random([0, 0, 0, random(bytes.indices)])))) { _ in Data() }
            }
            return random([true, false]) ? graph : try damaged(graph)
        }
        let (cases, networks) = (try OperatorCase.all(), try ["tabular-mlp", "cylinder-3d"].map(graph))
        for _ in 0..<rounds {
            for var test in cases where (try? test.graph = damaged(test.graph)) != nil {
                let tape = Tape()
                guard
                    let y = try? test.output(
                        random([[], test.tensors.map(tape.input)]), as: random([.noisy, .weights])
                    ).y
                else { continue }
                if y.slot != nil { tape.backward([(y, y.value)]) }
                computed += 1
            }
            for graph in networks + networks { _ = try? ONNXNetwork(damaged(graph)) }
        }
        #expect(computed > rounds * cases.count / 10 && computed < rounds * cases.count * 9 / 10)
    }
}
