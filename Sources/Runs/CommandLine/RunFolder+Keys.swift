import DMDFiles
import Foundation
import Yams

extension RunFolder {
    /// What `run.yaml` says, as one JSON object with `section.key` for names. Single values are texts. Nothing is checked, and a
    /// file that is missing or is no YAML has no keys.
    package var recordedKeysAsJSON: String {
        let root = try? Yams.compose(yaml: String(contentsOfFile: layout.configuration, encoding: .utf8))
        var keys: [String: Value] = [:]
        for (section, content) in root?.mapping ?? [:] {
            for (key, value) in content.mapping ?? [:] {
                keys["\(section.string ?? "").\(key.string ?? "")"] = Value(node: value)
            }
        }
        return JSONEncoder.sorted().text(of: keys)
    }

    private struct Value: Encodable {
        let node: Node

        func encode(to encoder: any Encoder) throws {
            guard let list = node.sequence else { return try (node.scalar?.string).encode(to: encoder) }
            try list.map(Self.init).encode(to: encoder)
        }
    }
}
