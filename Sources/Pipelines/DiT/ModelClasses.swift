package import DMDDiffusion
package import DMDKernels
package import DMDPublished
import Foundation

/// Finds the class that a prompt names. The empty prompt has none.
package struct ModelClasses: TextEncoders {
    private let path: String
    package let count: Int
    /// The classes of each name, in lower case.
    private var classes: [String: Set<Int>] = [:]

    package let folders: [String] = []
    package let tokenStateCount = 0
    package let pooledStateCount = 1
    package let zerosForNoPrompt = false
    package let readableLength = "class"

    /// `labels` has entries such as `"0": "tench, Tinca tinca"`.
    init(path: String, count: Int, labels: JSONValue?) {
        (self.path, self.count) = (path, count)
        guard case .object(let labels) = labels else { return }
        for case (let key, .text(let label)) in labels {
            guard let number = Int(key), (0..<count).contains(number) else { continue }
            for name in [label] + label.components(separatedBy: ",") {
                classes[Self.plain(name), default: []].insert(number)
            }
        }
    }

    /// Names of folders often have `_` for a space.
    private static func plain(_ name: String) -> String {
        name.trimmingCharacters(in: .whitespacesAndNewlines).lowercased().replacing("_", with: " ")
    }

    /// `count` for the empty prompt.
    package func number(of prompt: String) throws(ModelFolderError) -> Int {
        let name = Self.plain(prompt)
        if name.isEmpty { return count }
        if let number = Int(name), (0..<count).contains(number) { return number }
        let found = classes[name, default: []].sorted()
        if found.count == 1 { return found[0] }
        let cure =
            found.isEmpty
            ? "a number from 0 to \(count - 1)"
                + (classes.isEmpty ? "" : ", or a name from id2label in its model_index.json")
            : "one of the numbers \(found), which all have this name"
        throw .noClass(path: path, prompt: String(prompt.prefix(60)), cure: cure)
    }

    package func states(of prompts: [String], precision: ElementType) throws(ModelFolderError) -> [EncodedText.States] {
        try prompts.map { prompt throws(ModelFolderError) in
            EncodedText.States(tokens: [], pooled: [Float(try number(of: prompt))])
        }
    }

    package func tooLong(_ prompts: [String]) throws(ModelFolderError) -> [String] {
        _ = try states(of: prompts, precision: .float32)
        return []
    }

    package func check() {}
}
