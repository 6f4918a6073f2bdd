import DMDFiles
import Foundation

/// A `NodeProto`: one operator with its values, by name. An input that is left out has an empty name.
package struct Node: Sendable {
    let operation: String
    var inputs: [String], outputs: [String]
    /// The part of the user's network that it came from.
    private(set) var module = ""
    private var attributes: [String: Message] = [:]

    package init(_ operation: String, _ inputs: [String], _ output: String, _ integers: [String: Int] = [:]) {
        (self.operation, self.inputs, outputs) = (operation, inputs, [output])
        for (name, value) in integers { set(name, type: 2) { $0.add(3, value) } }
    }

    init(constant: StoredArray, _ output: String) {
        self.init("Constant", [], output)
        set("value", type: 4) { $0.add(5, constant.message) }
    }

    /// It keeps nothing of the mapped file, which its owner may replace.
    init(_ message: Message, external: (String) throws -> Data) throws {
        let domain = message.text(7)
        operation = (["", "ai.onnx"].contains(domain) ? "" : domain + ".") + message.text(4)
        (inputs, outputs) = (message.texts(1), message.texts(2))
        // A Python list that ends with the module and the node. The old exporter has both in the node's name.
        let scopes = try message.entries(9)["pkg.torch.onnx.name_scopes"]?.split { "[]', ".contains($0) }
        module =
            scopes.map { String($0.dropLast().last ?? "forward") } ?? message.text(3)
        if module.isEmpty { module = outputs.first ?? "" }
        for attribute in try message.messages(5) {
            if attribute.data(5).isEmpty {
                attributes[attribute.text(1)] = try Message(Data(attribute.bytes))
            } else {
                let array = try StoredArray(attribute.message(5), external: external)
                set(attribute.text(1), type: 4) { $0.add(5, array.message) }
            }
        }
    }

    /// Without names and metadata, which hold the user's paths.
    var message: Message {
        var message = Message()
        for input in inputs { message.add(1, input) }
        for output in outputs { message.add(2, output) }
        message.add(4, operation)
        for (_, attribute) in attributes.sorted(by: { $0.key < $1.key }) { message.add(5, attribute) }
        return message
    }

    // MARK: - Attributes

    /// The numbers of an attribute of any numeric type.
    func numbers(_ name: String) throws -> [Double]? {
        guard let attribute = attributes[name] else { return nil }
        let floats = StoredArray(
            sizes: [], type: .float32, data: Data((attribute.data(2) + attribute.data(7)).joined()))
        let numbers = try floats.numbers + (attribute.integers(3) + attribute.integers(8)).map(Double.init)
        // Some writers leave out a single number that is 0.
        return try numbers.isEmpty && [1, 2].contains(attribute.integer(20)) ? [0] : numbers
    }

    func number(_ name: String, or usual: Double) throws -> Double { try numbers(name)?.first ?? usual }
    func integers(_ name: String) throws -> [Int]? { try numbers(name)?.map(\.asIndex) }
    func integer(_ name: String, or usual: Int = 0) throws -> Int { try integers(name)?.first ?? usual }
    func text(_ name: String, or usual: String) -> String { attributes[name]?.text(4) ?? usual }

    func array(_ name: String) throws -> StoredArray? {
        try attributes[name].map { try StoredArray($0.message(5)) { _ in Data() } }
    }

    package mutating func set(_ name: String, _ integers: [Int]) {
        set(name, type: 7) { for integer in integers { $0.add(8, integer) } }
    }

    private mutating func set(_ name: String, type: Int, _ addValue: (inout Message) -> Void) {
        var attribute = Message()
        attribute.add(1, name)
        addValue(&attribute)
        attribute.add(20, type)
        attributes[name] = attribute
    }
}

extension Double {
    /// As a size or an index. Larger numbers stay beyond every axis.
    var asIndex: Int {
        Int(Double.minimum(Double.maximum(self, -Double(Limit.elements + 1)), Double(Limit.elements + 1)))
    }
}
