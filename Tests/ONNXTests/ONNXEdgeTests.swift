import DMDTensors
import Foundation
import Testing

@testable import DMDONNX

/// Graphs of a few nodes, whose right results follow from the specification or from what PyTorch does.
struct ONNXEdgeTests {
    private func floats(_ numbers: [Float], _ sizes: [Int]? = nil) -> StoredArray {
        StoredArray(numbers, .float32, sizes: sizes)
    }

    /// From `x` of `width` numbers, the time `t` and a `label`, to `y`.
    private func graph(_ nodes: [Node], _ arrays: KeyValuePairs<String, StoredArray>, width: Int = 2) -> Graph {
        let inputs = [
            GraphPort("x", sizes: [width], .float32), GraphPort("t", sizes: [1], .int64),
            GraphPort("label", sizes: [1], .int64),
        ]
        var graph = Graph(
            producer: "pytorch", inputs: inputs, nodes: nodes,
            initializers: arrays.map { StoredArray(name: $0, sizes: $1.sizes, type: $1.type, data: $1.data) },
            output: GraphPort("y", sizes: [width], .float32))
        graph.kinds = ["w": "PARAMETER"]
        return graph
    }

    private func single(_ node: Node, _ arrays: KeyValuePairs<String, StoredArray>) -> OperatorCase {
        OperatorCase(graph: graph([node], arrays), expected: floats([]))
    }

    private func weights(of network: ONNXNetwork) -> NetworkWeights {
        let weights = NetworkWeights(network.layout)
        network.read(into: weights)
        return weights
    }

    @Test(
        "A query whose keys are all masked gives zeros, and a finite gradient", arguments: [false, true], [false, true])
    func maskedQuery(isBoolean: Bool, isCausal: Bool) throws {
        // The first query has no key, and the second both.
        let open: [UInt8] = [0, isCausal ? 1 : 0, 1, 1]
        let mask =
            isBoolean
            ? StoredArray(open, .bool, sizes: [2, 2]) : floats(open.map { $0 == 1 ? 0 : -.infinity }, [2, 2])
        let test = single(
            Node("Attention", ["xq", "xq", "xv", "xm"], "y", ["is_causal": isCausal ? 1 : 0]),
            ["xq": floats([1, 1], [1, 1, 2, 1]), "xv": floats([2, 4], [1, 1, 2, 1]), "xm": mask])
        for liveCount in 2...3 {
            let tape = Tape()
            let inputs = test.tensors.prefix(liveCount).map(tape.input)
            let y = try test.output(inputs).y
            #expect(y.value.elements == [0, 3])
            tape.backward([(y, Tensor(repeating: 1, y.shape))])
            #expect(inputs.prefix(2).map { $0.slot?.gradient?.elements } == [[-0.5, 0.5], [0.5, 0.5]])
        }
    }

    @Test("A negative pad cuts before the rest is wrapped")
    func negativeWrap() throws {
        var node = try #require(OperatorCase.all().flatMap(\.graph.nodes).first { $0.text("mode", or: "") == "wrap" })
        (node.inputs, node.outputs) = (["x", "pads"], ["y"])
        let results = try [[-1, 2], [2, -1]].map {
            try single(node, ["x": floats([1, 2, 3, 4]), "pads": StoredArray($0)]).output().y.value.elements
        }
        #expect(results == [[2, 3, 4, 2, 3], [2, 3, 1, 2, 3]])
    }

    @Test("A remainder has the sign of its divisor, also of an infinite one")
    func remainder() throws {
        let test = single(
            Node("Mod", ["xa", "xb"], "y"),
            ["xa": floats([3, -3, 0, -3]), "xb": floats([.infinity, .infinity, .infinity, 2])])
        #expect(try test.output(test.tensors.map { Variable($0) }).y.value.elements == [3, .infinity, 0, 1])
    }

    @Test("Random numbers and frozen parameters are named as the cause, without advice to export again")
    func causes() throws {
        let arrays: KeyValuePairs = [
            "w": floats([1, 2]), "ratio": StoredArray(0.1), "on": StoredArray([UInt8(1)], .bool),
        ]
        for (node, frozen, cause) in [
            (Node("Dropout", ["x", "ratio", "on"], "h"), [], "training=self.training"),
            (Node("RandomUniformLike", ["x"], "h"), [], "draws random numbers"),
            (Node("Dropout", ["x"], "h"), ["w"], "requires_grad"),
        ] {
            let error = try #require(throws: ONNXError.self) {
                try ONNXNetwork(graph([node, Node("Mul", ["h", "w"], "y")], arrays), frozen: frozen)
            }
            #expect(error.description.contains(cause) && !error.description.contains("torch.onnx.export"))
        }
    }

    @Test(
        "A network without a slope in its input has the gradient 0", arguments: [ONNXNetwork.Result.output, .feature])
    func noSlope(result: ONNXNetwork.Result) throws {
        let network = try ONNXNetwork(
            graph([Node("Floor", ["x"], "h"), Node("Mul", ["h", "w"], "y")], ["w": floats([1, 2])]))
        let tape = Tape()
        let x = tape.input(Tensor([1.5, 2.5], Shape(1, 2)))
        let y = network(x, known: Variable(Tensor([0, 0], Shape(1, 2))), [result], .frozen(weights(of: network)))[0]
        try #require(y.slot != nil && y.value.elements.prefix(2) == [1, 4])
        tape.backward([(y, Tensor(repeating: 1, y.shape))])
        #expect(x.slot?.gradient?.elements == [0, 0])
    }

    @Test("An example has the same features in any batch, if rows of 7 are folded into the batch")
    func foldedBatch() throws {
        let nodes = [
            Node("Reshape", ["x", "folded"], "rows"), Node("Mul", ["rows", "w"], "a"), Node("Tanh", ["a"], "b"),
            Node("Add", ["a", "b"], "sum"), Node("Reshape", ["sum", "flat"], "y"),
        ]
        let network = try ONNXNetwork(
            graph(
                nodes, ["w": floats([1, 2]), "folded": StoredArray([-1, 7, 2]), "flat": StoredArray([-1, 42])],
                width: 42))
        let features = [1, 3, 7].map { batch in
            let x = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(batch, 42), step: 0, firstSample: 0)
            return network(
                Variable(x), known: Variable(Tensor(repeating: 0, Shape(batch, 2))), [.feature],
                .frozen(weights(of: network)))[0]
                .value.samples(0..<1).elements
        }
        #expect(Set(features).count == 1)
    }

    @Test("Times and labels outside their tables are found, also after arithmetic")
    func indices() throws {
        let nodes = [
            Node("Sub", ["label", "one"], "class"), Node("Gather", ["w", "class"], "gain"),
            Node("Gather", ["table", "t"], "shift"),
            Node("Sum", ["x", "gain", "shift"], "y"),
        ]
        let check = try ONNXNetwork(
            graph(nodes, ["w": floats([1, 2, 3]), "table": floats([1, 2, 3, 4]), "one": StoredArray([1])])
        ).indexCheck
        #expect(
            check.fault(conditions: [[1], [2], [3]]) == nil && check.fault(times: [0, 3, -1], conditions: [1]) == nil)
        #expect(check.fault(conditions: [[1], [4]])?.hasPrefix("with label = 4, the network reads row 3") == true)
        #expect(check.fault(conditions: [[0]]) != nil && check.fault(conditions: [[1.5]]) != nil)
        #expect(check.fault(times: [-4, -3, -2, -1, 0, 1, 2, 3, 4], conditions: [1])?.hasPrefix("with t = 4,") == true)
    }
}
