import ArgumentParser
import DMDCoordination
import DMDDatasets
import DMDLibrary
import DMDRuns

/// The options of a command that draws pictures of captions.
struct PromptOptions: ParsableArguments {
    @Option(name: .customLong("prompt"), help: "What the picture shows, such as \"green heart\". May be repeated.")
    var texts: [String] = []

    @Option(name: .customLong("prompts"), help: "A file with a prompt in each line.")
    var file: String?

    @Flag(help: "Sample from the teacher, which needs many network calls per sample.")
    var teacher = false

    @Option(
        help:
            "How strictly the picture follows the prompt; 1 = without guidance. Default: 2, or a published model's own value."
    )
    var guidance: Float?

    /// What is wrong with a prompt without words.
    static let emptyPrompt = "--prompt is empty; say what the picture shows"

    var areGiven: Bool { !texts.isEmpty || file != nil }

    /// The prompts of the command line, and those of the file.
    func captions() throws -> [String] {
        if texts.contains(where: { $0.allSatisfy(\.isWhitespace) }) {
            throw CommandFailure(.usage, Self.emptyPrompt)
        }
        return texts + (try file.map { try PromptList.captions(path: $0) } ?? [])
    }

    /// Says that a model leaves out the end of some prompts. Nil if there are none; `words` says how many it reads.
    static func notice(tooLong prompts: [String], words: String) -> String? {
        guard let first = prompts.first else { return nil }
        let count = Set(prompts).count
        let which = count == 1 ? "of" : "of \(count) prompts, such as"
        let start = first.count > 60 ? first.prefix(60) + "…" : first[...]
        return "the model reads only the first \(words) \(which): \(start)"
    }
}

/// The options that only a published model has.
struct StableDiffusionOptions: ParsableArguments {
    @Option(help: "Sampling steps per picture. Default: 20, and at most 4 for a student.")
    var steps: Int?

    @Option(help: "Size of a picture in pixels, such as 512 or 768x512. Default: the size used in training.")
    var size: PictureSize?

    @Option(
        help:
            "A file or folder with TAESD, a small decoder that is faster than the model's own but gives less detail."
    )
    var decoder: String?

    var areGiven: Bool { steps != nil || size != nil || decoder != nil }

    /// Draws a picture for each prompt, and shows the progress.
    func draw(
        _ model: StableDiffusion, _ prompts: [String], seed: UInt64, guidance: Float?
    ) throws(DMDError) -> Images {
        if let notice = PromptOptions.notice(tooLong: try model.tooLong(prompts), words: model.readableLength) {
            StandardError.write(line: notice)
        }
        var display = StepsDisplay()
        defer { display.finish() }
        return try model.images(
            prompts: prompts, seed: seed, steps: steps, guidance: guidance, height: size?.height, width: size?.width,
            decoder: decoder
        ) { display.show($0, step: $1, of: $2) }
    }
}

/// A size as a person writes it: `512`, or width and height as `768x512`.
struct PictureSize: ExpressibleByArgument {
    let width: Int, height: Int

    init?(argument: String) {
        let sides = argument.split(separator: "x", omittingEmptySubsequences: false).map { Int($0) }
        guard (1...2).contains(sides.count), let width = sides[0], let height = sides[sides.count - 1] else {
            return nil
        }
        (self.width, self.height) = (width, height)
    }
}
