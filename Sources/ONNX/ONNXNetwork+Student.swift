package import DMDDiffusion
import DMDFiles
package import DMDKernels
package import DMDTensors
import Foundation

extension ONNXNetwork {
    /// The inputs of a student's model: `noise`, then `noise1` and so on for further calls, then the conditions, and `further` ones
    /// that only its mask reads.
    package func studentInputs(callCount: Int, further: [GraphPort] = []) -> [GraphPort] {
        let names = (0..<callCount).map { $0 == 0 ? "noise" : "noise\($0)" }
        return names.map(noisy.renamed)
            + (conditions + further).map {
                (names + ["examples"]).contains($0.name) ? $0.renamed($0.name + ".given") : $0
            }
    }

    /// The network with other weights inside its sampler, as an ONNX model whose output is `examples`. `baseline` reads the
    /// numbers of all conditions. `holeFlags` has a place among these for each known value of the mask, which counts as 0 where that
    /// flag is set. Examples are NaN in the `missing` entries, and where the mask is neither 0 nor 1.
    package func studentFile(
        _ weights: NetworkWeights, _ form: StudentForm, baseline: SparseMap?, further: [GraphPort] = [],
        holeFlags: [Int]? = nil, missing: [Int] = [], about: String, metadata: [String: String] = [:]
    )
        -> [UInt8]
    {
        let (calls, patterns) = (form.calls, form.patterns)
        var student = graph
        student.producer = "swift-dmd2"
        (student.nodes, student.kinds, student.listedParameters) = ([], [:], [])
        (student.inputs, student.output) = (
            studentInputs(callCount: calls.count, further: further), noisy.renamed("examples")
        )
        var shared = Dictionary(zip(conditions.map(\.name), student.inputs.dropFirst(calls.count).map(\.name))) { $1 }
        let trained = Dictionary(uniqueKeysWithValues: weights.named)
        for (index, array) in graph.initializers.enumerated() {
            let name = Self.weightPrefix + array.name
            (shared[array.name], student.initializers[index].name) = (name, name)
            if let tensor = trained[name] { student.initializers[index].data = Data(buffer: tensor.buffer) }
        }
        student.initializers.removeAll { array in
            conditions.contains { array.name == Self.weightPrefix + $0.unconditionalName }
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
        let timeSizes = add(
            "Concat", [add("Shape", ["noise"], ["end": 1]), constant(StoredArray(time.sizes))], ["axis": 0])
        let ports = Array(student.inputs.dropFirst(calls.count))
        var given = ports.map(\.name)
        func joinedConditions() -> String {
            let flat = given.map { add("Cast", [add("Flatten", [$0])], ["to": NumberType.float32.rawValue]) }
            return add("Concat", flat, ["axis": 1])
        }
        func numbers(at places: [Int], sizes: [Int]) -> String {
            add("Gather", [joinedConditions(), constant(StoredArray(places, .int64, sizes: sizes))], ["axis": 1])
        }
        func equal(_ numbers: String, _ number: Float) -> String {
            add("Equal", [numbers, constant(StoredArray(number))])
        }
        if let holeFlags,
            let port = ports.map(\.width).consecutiveRanges.firstIndex(where: { $0 == form.mask?.known?.places })
        {
            let zero = add("Cast", [constant(StoredArray(0))], ["to": ports[port].type.rawValue])
            given[port] = add("Where", [equal(numbers(at: holeFlags, sizes: ports[port].sizes), 1), zero, given[port]])
            if port < conditions.count { shared[conditions[port].name] = given[port] }
        }
        func entries(_ source: EntryMask.Source) -> String {
            numbers(at: (0..<noisy.width).map(source.place), sizes: noisy.sizes)
        }
        let mask = form.mask.map {
            let (flags, known) = (entries($0.flags), $0.known.map(entries) ?? constant(StoredArray(0)))
            return (
                isDrawn: equal(flags, 1),
                known: add("Where", [equal(flags, 0), known, constant(StoredArray(Float.nan))])
            )
        }
        let guess = baseline.map { map in
            let known = joinedConditions()
            let terms = map.terms.map { places, weights in
                let read = add("Gather", [known, constant(StoredArray(places))], ["axis": 1])
                return add("Mul", [read, constant(StoredArray(weights, .float32))])
            }
            return add(
                "Reshape",
                [add("Sum", terms + [constant(StoredArray(map.offsets, .float32))]), add("Shape", ["noise"])])
        }
        var start = guess
        if !patterns.isEmpty {
            let directions = constant(
                StoredArray(patterns.flatMap(\.direction), .float32, sizes: [patterns.count, noisy.width]))
            let along = add("Gemm", [add("Flatten", ["noise"]), directions], ["transB": 1])
            let scaled = add("Mul", [along, constant(StoredArray(patterns.map(\.gain), .float32))])
            let amounts = add("Add", [scaled, constant(StoredArray(patterns.map(\.mean), .float32))])
            let coloured = add("Reshape", [add("MatMul", [amounts, directions]), add("Shape", ["noise"])])
            start = guess.map { add("Add", [$0, coloured]) } ?? coloured
        }
        func network(_ number: Int, _ input: String) -> String {
            func own(_ name: String) -> String {
                name.isEmpty ? "" : name == noisy.name ? input : shared[name] ?? "call\(number)/\(name)"
            }
            let times = add("Expand", [constant(StoredArray(calls[number].time)), timeSizes])
            add("Cast", [times], ["to": time.type.rawValue], as: own(time.name))
            for var node in graph.nodes.enumerated().flatMap({ repairs[$0] ?? [$1] }) {
                (node.inputs, node.outputs) = (node.inputs.map(own), node.outputs.map(own))
                student.nodes.append(node)
            }
            return own(graph.output.name)
        }
        func clipped(_ number: Int, _ y: String) -> String {
            let ends = [calls[number].least, calls[number].most].map { constant(StoredArray($0)) }
            let name = number + 1 == calls.count && missing.isEmpty ? "examples" : nil
            guard let mask else { return add("Clip", [y] + ends, as: name) }
            return add("Where", [mask.isDrawn, add("Clip", [y] + ends), mask.known], as: name)
        }
        let made = form.written(
            start: start, baseline: guess, times: { add("Mul", [$1, constant(StoredArray($0))]) },
            plus: { add("Add", [$0, $1]) }, noise: { student.inputs[$0].name }, network: network, clipped: clipped)
        if let made, !missing.isEmpty {
            var gaps = [Float](repeating: 0, count: noisy.width)
            for entry in missing { gaps[entry] = .nan }
            add("Add", [made, constant(StoredArray(gaps, .float32, sizes: noisy.sizes))], as: "examples")
        }
        return student.file(about: about, metadata: metadata)
    }
}

extension GraphPort {
    fileprivate func renamed(_ name: String) -> Self {
        var port = self
        port.name = name
        return port
    }
}
