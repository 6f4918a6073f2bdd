import ArgumentParser
import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation

struct CheckpointCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "checkpoint", abstract: "Save, list, verify, compare and export checkpoints.",
        subcommands: [Now.self, List.self, Verify.self, CheckpointDiffCommand.self, ForwardedCommand<Export>.self])

    struct Now: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "now",
            abstract: "Ask a live run for a checkpoint, and print its step.")

        @OptionGroup var argument: LiveRunArgument

        func run() throws { try argument.folder().order(.checkpointNow) }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "ls",
            abstract: "List the checkpoints of a run, oldest first.",
            discussion: "Only file sizes are checked; dmd2 checkpoint verify also checks the content. "
                + "Checkpoints on the machines' local disks come last.", aliases: ["list"])

        @OptionGroup var argument: RunArgument
        @OptionGroup var format: OutputFormat

        func run() throws {
            let folder = try argument.folder()
            let checkpoints = try folder.checkpoints(hashingContent: false) + folder.nodeCheckpoints()
            if checkpoints.isEmpty {
                try folder.checkHoldsRun()
                StandardError.write(line: "\(folder.path): no checkpoint yet")
            }
            try format.show(checkpoints, text: \.text)
        }
    }

    struct Verify: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "verify", abstract: "Verify the hashes of all checkpoints of a run.",
            discussion: "The exit code is 0 if all are intact, and 65 if one is damaged.")

        @OptionGroup var argument: RunArgument
        @OptionGroup var format: OutputFormat

        func run() throws {
            let folder = try argument.folder()
            let checkpoints = try folder.checkpoints(hashingContent: true)
            guard !checkpoints.isEmpty else { throw folder.noCheckpoint }
            try format.show(checkpoints, text: \.text)
            let damaged = checkpoints.count { !$0.sound }
            guard damaged > 0 else { return try folder.checkPartsOfStudent() }
            let sound = Set(checkpoints.filter(\.sound).map(\.stage))
            let lost = Set(checkpoints.map(\.stage)).subtracting(sound).sorted()
            let end =
                lost.isEmpty
                ? "a run continues from the newest intact one"
                : "a run begins \(lost.joined(separator: " and ")) again, because no intact one is left"
            throw CommandFailure(.badData, "\(damaged) of \(checkpoints.count) checkpoints damaged; \(end)")
        }
    }
}

struct CheckpointDiffCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "diff",
        abstract: "Compare two checkpoints, or two safetensors files, tensor by tensor.",
        discussion: "The exit code is 0 if all bits are equal, and otherwise 65.")

    @Argument(help: "A checkpoint's folder, such as runs/digits/checkpoints/distil/step-00000250, or a file.")
    var first: String

    @Argument(help: "The folder or file to compare it with.")
    var second: String

    @OptionGroup var format: OutputFormat

    func run() throws {
        let differences = try TensorDifference.all(between: Self.tensors(at: first), and: Self.tensors(at: second))
        let lines = differences.filter { format.json || $0.finding != .same }.map(DifferenceLine.init)
        try format.show(lines, text: \.text)
        let count = differences.count { $0.finding != .same }
        guard count == 0 else { throw CommandFailure(.badData, "\(count) of \(differences.count) tensors differ") }
        if !format.json { print("\(differences.count) tensors, every bit the same") }
    }

    private static func tensors(at path: String) throws -> TensorCollection {
        // If the step does not exist, the collection's error lists the steps that do.
        guard DurableFolder.isFile(path) || URL(fileURLWithPath: path).lastPathComponent.hasPrefix("step-") else {
            throw CommandFailure(.inputMissing, "\(path): neither a safetensors file nor a checkpoint's folder, step-N")
        }
        return try TensorCollection(path: path)
    }
}

/// A tensor as `diff` shows it.
private struct DifferenceLine: Encodable {
    let name: String
    let same: Bool
    var maxAbsolute: Double?
    var maxRelative: Double?
    var problem: String?

    init(_ difference: TensorDifference) {
        name = difference.name
        same = difference.finding == .same
        switch difference.finding {
        case .same: (maxAbsolute, maxRelative) = (0, 0)
        case .values(let absolute, let relative) where absolute.isFinite:
            (maxAbsolute, maxRelative) = (Double(absolute), Double(relative))
        case .values: problem = "values that are not finite"
        case .shapes(let first, let second): problem = "shape \(first), then \(second)"
        case .onlyInFirst: problem = "only in the first"
        case .onlyInSecond: problem = "only in the second"
        }
    }

    var text: String {
        guard let maxAbsolute, let maxRelative else { return "\(name): \(problem ?? "")" }
        let numbers = String(format: "%.3g, %.3g of the largest value", maxAbsolute, maxRelative)
        return "\(name): largest difference \(numbers)"
    }
}
