import DMDFiles
import Foundation

/// A JSON file of a model's folder, with a value for each key.
///
/// diffusers writes all keys that it knows. So a file lacks only keys that are newer than itself. For these its reader
/// has the same defaults as diffusers, and the other keys must be there.
package struct JSONFile {
    private let path: String
    private let values: [String: JSONValue]

    package init(_ path: String) throws(ModelFolderError) {
        self.path = path
        // transformers saves only the adapter of a network that has one.
        if !DurableFolder.isFile(path), DurableFolder.isFile(path.parentFolder + "/adapter_config.json") {
            throw .otherForm(
                path: path.parentFolder,
                cure: "has only a LoRA adapter, without its network; save the pipeline again after fuse_lora() and "
                    + "unload_lora_weights()")
        }
        values = try Self.decode(path)
    }

    /// Reads a whole JSON file as one type.
    package static func decode<Content: Decodable>(_ path: String) throws(ModelFolderError) -> Content {
        let bytes = try ModelFiles.contents(of: path)
        let decoder = JSONDecoder()
        decoder.allowsJSON5 = true  // Python writes -Infinity, which JSON does not know.
        do {
            return try decoder.decode(Content.self, from: bytes)
        } catch {
            throw .damaged(path: path, reason: "it does not have the expected JSON")
        }
    }

    package subscript(key: String) -> JSONValue? { values[key] }

    /// False if the key is absent or null.
    package func has(_ key: String) -> Bool { values[key] ?? .null != .null }

    /// The file as JSON, with other values for some keys.
    package func json(changing changes: [String: JSONValue]) -> String {
        JSONValue.file(values.merging(changes) { $1 })
    }

    /// The parts of a model that its index names: the keys whose value is a library and a class. They are names of
    /// folders. None can lead out of the model's folder.
    package var parts: [String] {
        values.filter { key, value in
            value.elements.count == 2 && !value.elements.contains(.null)
                && key.allSatisfy { $0.isLetter || $0.isNumber || $0 == "_" }
        }.keys.sorted()
    }

    /// The pipeline of a model's index that draws pictures of texts. Those that change a picture, or guide in another way,
    /// have the same parts.
    package var pipelineName: String {
        let name = values["_class_name"]?.string ?? ""
        return ["Img2Img", "Inpaint", "Legacy", "PAG"].reduce(name) { $0.replacing($1, with: "") }
    }

    /// Refuses the file unless each key has the given value, the only one that is implemented.
    package func require(_ supported: KeyValuePairs<String, JSONValue>, orAbsent: Bool = false) throws(ModelFolderError)
    {
        for (key, value) in supported where values[key] != value {
            guard orAbsent, values[key] == nil else { throw refusal(key, supported: "\(value)") }
        }
    }

    /// The error that the value of a key is not supported, or that the key is absent.
    package func refusal(_ key: String, supported: String) -> ModelFolderError {
        // Some lists are long.
        let value = values[key].map { String($0.description.prefix(80)) }
        return .unsupported(path: path, key: key, value: value, supported: supported)
    }

    package func flag(_ key: String, default standard: Bool) throws(ModelFolderError) -> Bool {
        switch values[key] {
        case nil: return standard
        case .flag(let flag): return flag
        default: throw refusal(key, supported: "true or false")
        }
    }

    /// Nil if the key is absent or null.
    package func number(_ key: String, in range: ClosedRange<Double>) throws(ModelFolderError) -> Double? {
        guard has(key) else { return nil }
        guard case .number(let number) = values[key], range.contains(number) else {
            throw refusal(key, supported: "a number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    /// A whole number above 0.
    package func count(_ key: String) throws(ModelFolderError) -> Int {
        guard let count = values[key]?.count else { throw refusal(key, supported: "a whole number above 0") }
        return count
    }

    /// The texts of an object, at least one, whatever their keys.
    package func texts(_ key: String) throws(ModelFolderError) -> [String] {
        guard case .object(let object) = values[key], !object.isEmpty, object.values.allSatisfy({ $0.string != nil })
        else { throw refusal(key, supported: "an object of texts") }
        return object.values.compactMap(\.string)
    }

    /// A whole number that divides all the given ones.
    package func divisor(_ key: String, of multiples: [Int]) throws(ModelFolderError) -> Int {
        let divisor = try count(key)
        guard multiples.allSatisfy({ $0.isMultiple(of: divisor) }) else {
            throw refusal(key, supported: "a divisor of \(multiples)")
        }
        return divisor
    }

    /// A list of whole numbers above 0, at least one.
    package func counts(_ key: String) throws(ModelFolderError) -> [Int] {
        let elements = values[key]?.elements ?? []
        let counts = elements.compactMap(\.count)
        guard !counts.isEmpty, counts.count == elements.count else {
            throw refusal(key, supported: "a list of whole numbers above 0")
        }
        return counts
    }

    /// A whole number above 0 for each of some levels; the file may have one for all.
    package func counts(_ key: String, levels: Int) throws(ModelFolderError) -> [Int] {
        if let count = values[key]?.count { return Array(repeating: count, count: levels) }
        let counts = try counts(key)
        guard counts.count == levels else { throw refusal(key, supported: "a number for each of \(levels) levels") }
        return counts
    }

    /// For each level of a U-Net, true if its blocks have the type `attending`, and false if they have no attention.
    package func attention(ofLevels levels: Int, attending: String) throws(ModelFolderError) -> [Bool] {
        let types = values["down_block_types"]?.elements ?? []
        guard types.count == levels, types.allSatisfy({ $0 == "DownBlock2D" || $0.string == attending }) else {
            throw refusal("down_block_types", supported: "\(levels) times DownBlock2D or \(attending)")
        }
        return types.map { $0.string == attending }
    }
}

package enum JSONValue: Sendable, Equatable {
    case null
    case flag(Bool)
    case number(Double)
    case text(String)
    case list([JSONValue])
    case object([String: JSONValue])

    /// A whole number above 0, and small enough for products of a few; nil for anything else.
    package var count: Int? {
        guard case .number(let number) = self, number > 0, number <= 1_048_576 else { return nil }
        return Int(exactly: number)
    }

    /// The content of a text; nil for anything else.
    package var string: String? { if case .text(let text) = self { text } else { nil } }

    /// The values of a list; none for anything else.
    package var elements: [JSONValue] {
        guard case .list(let elements) = self else { return [] }
        return elements
    }
}

extension JSONValue: Decodable {
    package init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        if value.decodeNil() {
            self = .null
        } else if let flag = try? value.decode(Bool.self) {
            self = .flag(flag)
        } else if let number = try? value.decode(Double.self) {
            self = .number(number)
        } else if let text = try? value.decode(String.self) {
            self = .text(text)
        } else if let list = try? value.decode([JSONValue].self) {
            self = .list(list)
        } else {
            self = .object(try value.decode([String: JSONValue].self))
        }
    }
}

extension JSONValue: CustomStringConvertible {
    /// The value as JSON, on one line.
    package var description: String {
        switch self {
        case .null: "null"
        case .flag(let flag): "\(flag)"
        case .number(let number): Int(exactly: number).map { "\($0)" } ?? "\(number)"
        case .text(let text): Self.quoted(text)
        case .list(let list): "[" + list.map(\.description).joined(separator: ", ") + "]"
        case .object(let object):
            "{" + object.sorted { $0.key < $1.key }.map { "\(Self.quoted($0)): \($1)" }.joined(separator: ", ") + "}"
        }
    }

    /// The content of a JSON file, with a line for each value.
    package static func file(_ values: [String: JSONValue]) -> String {
        let lines = values.sorted { $0.key < $1.key }.map { "  \(quoted($0)): \($1)" }
        return "{\n" + lines.joined(separator: ",\n") + "\n}\n"
    }

    private static func quoted(_ text: String) -> String {
        let characters = text.unicodeScalars.map { character in
            switch character {
            case "\"", "\\": "\\\(character)"
            case "\0"..<" ": "\\u00" + (character.value < 16 ? "0" : "") + String(character.value, radix: 16)
            default: String(character)
            }
        }
        return "\"" + characters.joined() + "\""
    }
}

extension JSONValue: ExpressibleByBooleanLiteral, ExpressibleByIntegerLiteral, ExpressibleByFloatLiteral,
    ExpressibleByStringLiteral, ExpressibleByArrayLiteral
{
    package init(booleanLiteral flag: Bool) { self = .flag(flag) }
    package init(integerLiteral number: Int) { self = .number(Double(number)) }
    package init(floatLiteral number: Double) { self = .number(number) }
    package init(stringLiteral text: String) { self = .text(text) }
    package init(arrayLiteral elements: JSONValue...) { self = .list(elements) }
}
