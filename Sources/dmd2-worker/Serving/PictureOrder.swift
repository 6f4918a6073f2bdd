import DMDPages
import DMDRuns

/// The picture that a client of `dmd2 serve` wants. Equal orders make equal pictures.
struct PictureOrder: Hashable, Sendable {
    var prompt: String
    var seed: UInt64
}

extension PictureOrder {
    /// Reads `prompt` and `seed`. Without a seed it is 0, and -1 stands for a new one each time.
    ///
    /// Throws: the answer to a client that made a mistake. Its sentences are those of the command line.
    init(_ request: HTTPRequest) throws(HTTPAnswer) {
        let known = ["prompt", "seed"]
        var values: [String: String] = [:]
        for field in try request.fields() {
            let name = Self.quoted(field.name)
            guard known.contains(field.name) else {
                let cure = nearest(to: field.name, among: known).map { "did you mean \($0)?" } ?? "use prompt and seed"
                throw .text(400, "there is no '\(name)'; \(cure)")
            }
            guard values.updateValue(field.value, forKey: field.name) == nil else {
                throw .text(400, "'\(name)' is there twice")
            }
        }
        guard let prompt = values["prompt"], !prompt.allSatisfy(\.isWhitespace) else {
            throw .text(400, PromptOptions.emptyPrompt)
        }
        let seed = values["seed"] ?? "0"
        if seed == "-1" {
            // Few digits, so that people can type them and JavaScript can count so far.
            self.init(prompt: prompt, seed: UInt64(UInt32.random(in: 0...UInt32.max)))
        } else if let seed = UInt64(seed) {
            self.init(prompt: prompt, seed: seed)
        } else {
            throw .text(
                400,
                "The value '\(Self.quoted(seed))' is invalid for '--seed <seed>'; use a whole number, or -1 for a new "
                    + "picture each time")
        }
    }

    /// The beginning of a text that somebody typed, on one line.
    private static func quoted(_ text: String) -> String {
        let line = text.prefix(60).map { $0.isNewline ? " " : $0 }
        return String(line) + (text.count > 60 ? "…" : "")
    }
}
