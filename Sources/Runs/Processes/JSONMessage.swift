import DMDFiles
import Foundation

/// A line of standard error for a program that has set `DMD2_MESSAGES=json`. `ExitCodes.md` describes the fields.
struct JSONMessage: Encodable, Equatable {
    enum Kind: String, Encodable { case progress, note, warning, failure, result }

    /// A stretch of the text. If it names an option or a key, the caller can put its own spelling in its place.
    struct Part: Encodable, Equatable {
        var text: String
        var option: String?, key: String?, value: String?
    }

    static let variable = "DMD2_MESSAGES"
    static let isWanted = ProcessInfo.processInfo.environment[variable] == "json"

    let kind: Kind
    let text: String
    private(set) var parts: [Part]?
    private(set) var step: Int?, steps: Int?

    init(progress title: String, step: Int, of steps: Int) {
        (kind, text, self.step, self.steps) = (.progress, title, step, steps)
    }

    init(_ kind: Kind, _ text: String) {
        let names =
            #/
            --set \s '? (?<setKey> [a-z]+\.\w+ ) (?: = (?<setValue> \[[^\]]*\] | [\w.\/-]*\w ) )? '?
            | --(?<option> [a-z][a-z-]* ) (?: \s (?<number> \d+ (?:\.\d+)? ) )?
            | (?<key> [a-z]+\.[a-z]\w+ )
            /#
        var (parts, rest) = ([Part](), text.startIndex)
        for name in text.matches(of: names) {
            // The name of a file can look like an option or a key.
            guard text[..<name.range.lowerBound].last.map({ $0.isWhitespace || $0 == "(" }) ?? true else { continue }
            parts.append(Part(text: String(text[rest..<name.range.lowerBound])))
            parts.append(
                Part(
                    text: String(name.0), option: name.setKey == nil ? name.option.map(String.init) : "set",
                    key: (name.setKey ?? name.key).map(String.init),
                    value: (name.setValue ?? name.number).map(String.init)))
            rest = name.range.upperBound
        }
        (self.kind, self.text) = (kind, text)
        self.parts = (parts + [Part(text: String(text[rest...]))]).filter { !$0.text.isEmpty }
    }

    func write() { StandardStream.error.write(JSONEncoder.sorted().text(of: self) + "\n") }
}
