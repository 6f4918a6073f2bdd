import DMDCoordination
import Foundation
package import Yams

/// A type that a configuration key can have.
package protocol ConfigurationValue: Sendable, Equatable {
    /// The name of the expected value, which errors print after "is not": "a whole number".
    static var kind: String { get }

    /// The value of a YAML node, or nil if the node holds something else.
    init?(node: Node)

    /// What to do about such a node, if that is known better than by the key's example.
    static func cure(for node: Node) -> String?

    /// The value in YAML, on one line.
    var yaml: String { get }

    /// True if both have the same meaning. The path of a file can be written in several ways.
    func isSame(as other: Self) -> Bool

    /// The value with other paths, if it names files.
    func withPaths(_ place: (String) -> String) -> Self
}

extension ConfigurationValue {
    package static func cure(for node: Node) -> String? { nil }
    package func isSame(as other: Self) -> Bool { self == other }
    package func withPaths(_ place: (String) -> String) -> Self { self }
}

extension ConfigurationValue where Self: LosslessStringConvertible {
    // A quoted number is text: the writer meant a string. YAML has other words for true and false; one of each is enough.
    package init?(node: Node) {
        guard let scalar = node.scalar, scalar.isPlain, let value = Self(scalar.string),
            (value as? Double)?.isFinite ?? true
        else { return nil }
        self = value
    }

    package var yaml: String { description }
}

extension Int: ConfigurationListElement {
    package static var kind: String { "a whole number" }
    package static var plural: String { "whole numbers" }
}

extension UInt64: ConfigurationValue {
    package static var kind: String { "a whole number from 0" }
}

extension Double: ConfigurationListElement {
    package static var kind: String { "a number" }
    package static var plural: String { "numbers" }
}

extension Bool: ConfigurationValue {
    package static var kind: String { "true or false" }
}

extension String: ConfigurationListElement {
    package static var kind: String { "text" }
    package static var plural: String { "texts" }

    package init?(node: Node) {
        guard let scalar = node.scalar, !(scalar.isPlain && scalar.string.isEmpty) else { return nil }
        self = scalar.string
    }

    package var yaml: String {
        if isPlainWord(allowing: "_./-") && first != "-" { return self }
        let escaped = unicodeScalars.map { scalar -> String in
            switch scalar {
            case "\"", "\\": return "\\\(scalar)"
            case _ where scalar.value < 0x20: return String(format: "\\x%02x", scalar.value)
            default: return String(scalar)
            }
        }
        return "\"" + escaped.joined() + "\""
    }

    /// `pictures/`, `./pictures` and the absolute path are the same folder.
    package func isSame(as other: Self) -> Bool {
        func place(_ path: String) -> String { URL(filePath: path).resolvingSymlinksInPath().standardizedFileURL.path }
        return self == other || !isEmpty && !other.isEmpty && place(self) == place(other)
    }

    package func withPaths(_ place: (String) -> String) -> Self { place(self) }
}

/// A type that a configuration key can have a list of.
package protocol ConfigurationListElement: ConfigurationValue {
    /// The name for several elements: "whole numbers".
    static var plural: String { get }
}

extension Array: ConfigurationValue where Element: ConfigurationListElement {
    package static var kind: String { "a list of \(Element.plural)" }

    /// A single value is a list of one.
    package init?(node: Node) {
        let isSingle = node.scalar.map { !$0.string.isEmpty } ?? false
        guard let nodes = isSingle ? [node] : node.sequence.map({ $0.map { $0 } }) else { return nil }
        let values = nodes.compactMap { Element(node: $0) }
        guard values.count == nodes.count else { return nil }
        self = values
    }

    package var yaml: String { "[" + map(\.yaml).joined(separator: ", ") + "]" }

    package func isSame(as other: Self) -> Bool { elementsEqual(other) { $0.isSame(as: $1) } }

    package func withPaths(_ place: (String) -> String) -> Self { map { $0.withPaths(place) } }
}

extension Array: ConfigurationListElement where Element: ConfigurationListElement {
    package static var plural: String { "lists of \(Element.plural)" }
}

/// A value that is one of a few words.
extension ConfigurationValue where Self: RawRepresentable<String> {
    package init?(node: Node) {
        guard let scalar = node.scalar, let value = Self(rawValue: scalar.string) else { return nil }
        self = value
    }

    package var yaml: String { rawValue }
}

extension ReductionMode: ConfigurationValue {
    package static var kind: String { "stable or fast" }
}

extension Node.Scalar {
    fileprivate var isPlain: Bool { style == .plain || style == .any }
}
