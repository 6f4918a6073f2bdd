import DMDFiles
import Foundation

/// An input of a graph, or its output.
package struct GraphPort: Sendable, Equatable {
    package internal(set) var name: String
    package let type: NumberType
    /// Nil for a size that the caller chooses.
    let declaredSizes: [Int?]

    /// The sizes and the numbers of one example.
    package var sizes: [Int] { declaredSizes.dropFirst().compactMap(\.self) }
    package var width: Int { sizes.reduce(1, *) }
    /// The name of the initializer, which no node reads, in which a file can say what stands for no such condition.
    package var unconditionalName: String { "unconditional." + name }

    /// `sizes` follow the batch.
    package init(_ name: String, sizes: [Int], _ type: NumberType) {
        (self.name, self.type, declaredSizes) = (name, type, [nil] + sizes)
    }

    init(_ message: Message) throws {
        let tensor = try message.message(2).message(1)
        (name, type) = (message.text(1), try NumberType(code: tensor.integer(1)))
        declaredSizes = try tensor.message(2).messages(1).map { try $0.integer(1) }
        try Limit.count(of: declaredSizes.compactMap(\.self))
    }

    func message(batchName: String = "batch") -> Message {
        var (shape, tensor, kind, message) = (Message(), Message(), Message(), Message())
        for size in declaredSizes {
            var axis = Message()
            if let size { axis.add(1, size) } else { axis.add(2, batchName) }
            shape.add(1, axis)
        }
        tensor.add(1, type.rawValue)
        tensor.add(2, shape)
        kind.add(1, tensor)
        message.add(1, name)
        message.add(2, kind)
        return message
    }
}

/// What an ONNX file has for its first output. The numbers of the fields are those of `onnx.proto`.
package struct Graph: Sendable {
    let operatorSet: Int
    var producer: String
    var inputs: [GraphPort], output: GraphPort
    /// The outputs after the first, if they were asked for.
    var furtherOutputs: [GraphPort] = []
    var nodes: [Node]
    /// In the order of their first use.
    var initializers: [StoredArray]
    /// What PyTorch says of each initializer, such as `PARAMETER` or `BUFFER`. Other exporters say nothing.
    var kinds: [String: String] = [:]
    /// The parameters that PyTorch's module had, used or not.
    var listedParameters: [String]

    private static let kindKey = "pkg.torch.export.graph_signature.InputSpec.kind"
    private static let signatureKey = "pkg.torch.export.ExportedProgram.graph_signature"

    package init(producer: String, inputs: [GraphPort], nodes: [Node], initializers: [StoredArray], output: GraphPort) {
        (operatorSet, listedParameters, self.producer) = (17, [], producer)
        (self.inputs, self.nodes, self.initializers, self.output) = (inputs, nodes, initializers, output)
    }

    init(path: String, readsAllOutputs: Bool = false) throws {
        let folder = URL(filePath: path).deletingLastPathComponent()
        // A link to a model, as in Hugging Face's cache, may have links to its data beside it.
        let homes = [
            folder.resolvingSymlinksInPath(), URL(filePath: path).resolvingSymlinksInPath().deletingLastPathComponent(),
        ]
        var files: [String: Data] = [:]
        try self.init(Self.content(of: path), readsAllOutputs: readsAllOutputs) { location in
            if let known = files[location] { return known }
            let place = folder.appending(path: location).resolvingSymlinksInPath()
            try require(
                !location.hasPrefix("/") && !location.split(separator: "/").contains("..")
                    && homes.contains { place.pathComponents.starts(with: $0.pathComponents) },
                "its data \(location) lie outside its folder; save the model with its data beside it")
            let content = try Self.content(of: place.path)
            files[location] = content
            return content
        }
    }

    private static func content(of path: String) throws -> Data {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            let data = try? Data(contentsOf: URL(filePath: path), options: .alwaysMapped)
        else { throw ONNXError.missing(path: path) }
        try require(!LFSPointer.begins(data), "\(CheckpointError.notDownloaded(path: path))")
        return data
    }

    init(_ file: Data, readsAllOutputs: Bool = false, external: (String) throws -> Data) throws {
        if file.starts(with: "PK".utf8) { throw ONNXError.badExport("it is a zip file, as torch.save writes it") }
        let model = try Message(file)
        let graph = try model.message(7)
        guard let result = graph.data(12).first,
            let set = try model.messages(8).first(where: { ["", "ai.onnx"].contains($0.text(1)) })?.integer(2)
        else { throw ONNXError.damaged("it has no output, or no operator set") }
        guard (17...23).contains(set) else {
            throw ONNXError.badExport("its operator set is \(set), not one of 17 to 23")
        }
        try require(
            [1, 5, 11].allSatisfy { graph.data($0).count <= Limit.nodes },
            "it is beyond the limit of \(NumberText.count(Limit.nodes)) nodes")
        (operatorSet, producer, output) = (set, model.text(2), try GraphPort(Message(result)))
        if readsAllOutputs { furtherOutputs = try graph.messages(12).dropFirst().map(GraphPort.init) }

        var (needed, used, constantCount) = (Set(([output] + furtherOutputs).map(\.name)), [Node](), 0)
        for data in graph.data(1).reversed() {
            let node = try Message(data)
            guard node.texts(2).contains(where: needed.contains) else { continue }
            needed.formUnion(node.texts(1).filter { !$0.isEmpty })
            for attribute in try node.messages(5) {
                constantCount += try Limit.count(of: attribute.message(5).integers(1))
            }
            try require(constantCount <= Limit.constantNumbers, Limit.ofConstants)
            used.append(try Node(node, external: external))
        }
        nodes = used.reversed()
        var stored = Dictionary(try graph.messages(5).map { ($0.text(8), $0) }) { $1 }
        inputs = try graph.messages(11).filter { stored[$0.text(1)] == nil }.map(GraphPort.init)
        for value in try graph.messages(11) + graph.messages(13) where stored[value.text(1)] != nil {
            if let kind = try value.entries(4)[Self.kindKey] { kinds[value.text(1)] = kind }
        }
        initializers = try (nodes.flatMap(\.inputs) + inputs.map(\.unconditionalName)).compactMap {
            stored.removeValue(forKey: $0)
        }.map {
            try StoredArray($0, external: external)
        }
        let signature = try graph.entries(16)[Self.signatureKey] ?? ""
        listedParameters = signature.components(separatedBy: "PARAMETER target='").dropFirst().map {
            String($0.prefix { $0 != "'" })
        }
    }

    /// A file that needs no other.
    package func file(
        about: String = "", metadata: [String: String] = [:], furtherOutputs: [GraphPort] = [],
        batchName: String = "batch"
    ) -> [UInt8] {
        var (graph, operators, model) = (Message(), Message(), Message())
        for node in nodes { graph.add(1, node.message) }
        graph.add(2, "network")
        for array in initializers { graph.add(5, array.message) }
        for input in inputs { graph.add(11, input.message(batchName: batchName)) }
        for output in [output] + furtherOutputs { graph.add(12, output.message(batchName: batchName)) }
        for (name, kind) in kinds.sorted(by: <) {
            var value = Message()
            value.add(1, name)
            value.add(4, entry: Self.kindKey, kind)
            graph.add(13, value)
        }
        if !listedParameters.isEmpty {
            graph.add(16, entry: Self.signatureKey, listedParameters.map { "PARAMETER target='\($0)'\n" }.joined())
        }
        operators.add(2, operatorSet)
        model.add(1, operatorSet > 18 ? 10 : 8)
        model.add(2, producer)
        model.add(6, about)
        model.add(7, graph)
        model.add(8, operators)
        for (key, value) in metadata.sorted(by: <) { model.add(14, entry: key, value) }
        return model.bytes
    }

    /// The hash of nodes and weights. It is the same with or without external data and metadata.
    var sha256: String {
        var hasher = SHA256Hasher()
        for message in inputs.map({ $0.message() }) + nodes.map(\.message) {
            message.bytes.withUnsafeBytes { hasher.update($0) }
        }
        for array in initializers { array.message.bytes.withUnsafeBytes { hasher.update($0) } }
        return hasher.finish()
    }
}
