package import DMDKernels
package import DMDTensors
import Foundation

/// One call of a student, in the terms of the user's network. With the baseline b or else 0, and y = b before the first:
///
///     x = y + noise · (standard normal numbers);  y = baseline · b + skip · x + output · network(input · x, time, conditions...)
///
/// Then y is clipped to `least...most`.
package struct StudentCall: Sendable, Codable {
    package let noise: Float, input: Float, time: Float, skip: Float, output: Float
    package var baseline: Float = 0
    package var least: Float = -3e38, most: Float = 3e38

    package init(noise: Float, input: Float, time: Float, skip: Float, output: Float) {
        (self.noise, self.input, self.time, self.skip, self.output) = (noise, input, time, skip, output)
    }
}

extension ONNXNetwork {
    /// The inputs of a student's model: `noise`, then `noise1` and so on for further calls, then the conditions.
    package func studentInputs(callCount: Int) -> [GraphPort] {
        let names = (0..<callCount).map { $0 == 0 ? "noise" : "noise\($0)" }
        return names.map(noisy.renamed)
            + conditions.map { (names + ["examples"]).contains($0.name) ? $0.renamed($0.name + ".given") : $0 }
    }

    /// The network with other weights inside its sampler, as an ONNX model whose output is `examples`. `baseline` reads the
    /// numbers of all conditions. Each of `patterns` adds (mean + gain direction·noise) direction to the first input.
    package func studentFile(
        _ weights: NetworkWeights, calls: [StudentCall], baseline: SparseMap? = nil,
        patterns: [(direction: [Float], mean: Float, gain: Float)] = [], about: String
    ) -> [UInt8] {
        var student = graph
        student.producer = "swift-dmd2"
        (student.nodes, student.kinds, student.listedParameters) = ([], [:], [])
        (student.inputs, student.output) = (studentInputs(callCount: calls.count), noisy.renamed("examples"))
        var shared = Dictionary(zip(conditions.map(\.name), student.inputs.dropFirst(calls.count).map(\.name))) { $1 }
        let trained = Dictionary(uniqueKeysWithValues: weights.named)
        for (index, array) in graph.initializers.enumerated() {
            let name = Self.weightPrefix + array.name
            (shared[array.name], student.initializers[index].name) = (name, name)
            if let tensor = trained[name] { student.initializers[index].data = Data(buffer: tensor.buffer) }
        }
        @discardableResult
        func add(_ operation: String, _ inputs: [String], _ integers: [String: Int] = [:], as name: String? = nil)
            -> String
        {
            let name = name ?? "sampler/\(student.nodes.count)"
            student.nodes.append(Node(operation, inputs, name, integers))
            return name
        }
        func constant(_ array: StoredArray) -> String {
            let name = "sampler/\(student.nodes.count)"
            student.nodes.append(Node(constant: array, name))
            return name
        }
        func times(_ factor: Float, _ x: String, as name: String? = nil) -> String {
            add("Mul", [x, constant(StoredArray(factor))], as: name)
        }
        let timeSizes = add(
            "Concat", [add("Shape", ["noise"], ["end": 1]), constant(StoredArray(time.sizes))], ["axis": 0])
        let guess = baseline.map { map in
            let flat = student.inputs.dropFirst(calls.count).map {
                add("Cast", [add("Flatten", [$0.name])], ["to": NumberType.float32.rawValue])
            }
            let known = add("Concat", flat, ["axis": 1])
            let terms = map.terms.map { places, weights in
                let read = add("Gather", [known, constant(StoredArray(places))], ["axis": 1])
                return add("Mul", [read, constant(StoredArray(weights, .float32))])
            }
            return add(
                "Reshape",
                [add("Sum", terms + [constant(StoredArray(map.offsets, .float32))]), add("Shape", ["noise"])])
        }
        var examples = guess
        if !patterns.isEmpty {
            let directions = constant(
                StoredArray(patterns.flatMap(\.direction), .float32, sizes: [patterns.count, noisy.width]))
            let along = add("Gemm", [add("Flatten", ["noise"]), directions], ["transB": 1])
            let scaled = add("Mul", [along, constant(StoredArray(patterns.map(\.gain), .float32))])
            let amounts = add("Add", [scaled, constant(StoredArray(patterns.map(\.mean), .float32))])
            let coloured = add("Reshape", [add("MatMul", [amounts, directions]), add("Shape", ["noise"])])
            examples = guess.map { add("Add", [$0, coloured]) } ?? coloured
        }
        for (number, call) in calls.enumerated() {
            func own(_ name: String) -> String { name.isEmpty ? "" : shared[name] ?? "call\(number)/\(name)" }
            let noise = times(call.noise, student.inputs[number].name)
            let x = examples.map { add("Add", [$0, noise]) } ?? noise
            _ = times(call.input, x, as: own(noisy.name))
            add(
                "Cast", [add("Expand", [constant(StoredArray(call.time)), timeSizes])], ["to": time.type.rawValue],
                as: own(time.name))
            for var node in graph.nodes.enumerated().flatMap({ repairs[$0] ?? [$1] }) {
                (node.inputs, node.outputs) = (node.inputs.map(own), node.outputs.map(own))
                student.nodes.append(node)
            }
            var y = add("Add", [times(call.skip, x), times(call.output, own(graph.output.name))])
            if let guess { y = add("Add", [y, times(call.baseline, guess)]) }
            examples = add(
                "Clip", [y, constant(StoredArray(call.least)), constant(StoredArray(call.most))],
                as: number + 1 == calls.count ? "examples" : nil)
        }
        return student.file(about: about)
    }
}

extension GraphPort {
    fileprivate func renamed(_ name: String) -> Self {
        var port = self
        port.name = name
        return port
    }
}
