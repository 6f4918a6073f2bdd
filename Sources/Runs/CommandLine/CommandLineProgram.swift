package import ArgumentParser
import DMDCoordination
import Foundation

/// What the programs share: parsing the command line, and turning an error into a message and an exit status.
package struct CommandLineProgram {
    /// The name before each line of a failure.
    package let name: String
    /// The command with all others below it.
    package let root: any ParsableCommand.Type

    package init(name: String, root: any ParsableCommand.Type) { (self.name, self.root) = (name, root) }

    /// Runs the command that was typed, and ends the program.
    package func run() async -> Never {
        var words = CommandLine.arguments.dropFirst()
        // Only --help reaches the commands that dmd2-worker runs.
        if words.first == "help" && words.count > 1 { words = words.dropFirst() + ["--help"] }
        if let message = Self.unknownCommand(words, of: root, name: name) { fail(.usage, message) }
        do {
            var command = try root.parseAsRoot(Self.joiningNegativeNumbers(words))
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
        } catch {
            end(with: error)
        }
        endProcess(ExitStatus.done.rawValue)
    }

    /// Turns `--guidance -1` into `--guidance=-1`. The parser would take the number for an option, and miss the value.
    static func joiningNegativeNumbers(_ words: ArraySlice<String>) -> [String] {
        words.reduce(into: []) { joined, word in
            guard let last = joined.last, last.hasPrefix("--"), last != "--", !last.contains("="),
                word.prefixMatch(of: /-(\.?[0-9]|inf)/) != nil
            else { return joined.append(word) }
            joined[joined.count - 1] += "=" + word
        }
    }

    /// Explains that the first word is not a command. Returns nil if it is one. The parser itself would complain about
    /// the words after it.
    static func unknownCommand(
        _ words: ArraySlice<String>, of command: any ParsableCommand.Type, name: String
    ) -> String? {
        let commands = command.configuration.subcommands
        guard let word = words.first, !commands.isEmpty, command.configuration.defaultSubcommand == nil,
            !word.hasPrefix("-"), word != "help"
        else { return nil }
        let names = commands.map { $0.configuration }.filter(\.shouldDisplay).compactMap(\.commandName)
        guard
            let next = commands.first(where: {
                $0.configuration.commandName == word || $0.configuration.aliases.contains(word)
            })
        else {
            let cure =
                nearest(to: word, among: names).map { "did you mean \($0)?" }
                ?? "the commands are \(names.joined(separator: ", "))"
            return "unknown command \(word); \(cure) (see \(name) --help)"
        }
        return unknownCommand(words.dropFirst(), of: next, name: "\(name) \(word)")
    }

    /// Ends the program as `error` asks. Help goes to standard output. A failure goes to standard error, with the
    /// program's name before each line.
    package func end(with error: any Error) -> Never {
        if let code = error as? ExitCode { endProcess(code.rawValue) }
        if let status = ExitStatus(for: error) { fail(status, "\(error)") }
        switch root.exitCode(for: error) {
        case .success:
            print(root.fullMessage(for: error))
            endProcess(ExitStatus.done.rawValue)
        case .validationFailure:
            let message = root.message(for: error).split(whereSeparator: \.isNewline).joined(separator: " ")
            fail(.usage, message, hint: " (see \(helpCommand(for: error)))")
        default: fail(.unexpectedFailure, "\(error)")
        }
    }

    /// The help of the subcommand that was typed: the parser's usage ends with its name.
    private func helpCommand(for error: any Error) -> String {
        let usage = root.fullMessage(for: error)
        return usage.firstMatch(of: /See '(.+)' for more information/).map { String($0.output.1) } ?? "\(name) --help"
    }

    private func fail(_ status: ExitStatus, _ message: String, hint: String = "") -> Never {
        StandardError.write(failure: message, hint: hint, from: name)
        endProcess(status.rawValue)
    }
}

/// The name and purpose of a command that `dmd2` lists and `dmd2-worker` carries out.
package struct ToolDescription: Sendable {
    let name: String
    let abstract: String

    private init(_ name: String, _ abstract: String) { (self.name, self.abstract) = (name, abstract) }

    package static let doctor = Self("doctor", "Check data, teacher, memory and disk before a run.")
    package static let plan = Self("plan", "Predict the memory and time that a run needs.")
    package static let sample = Self("sample", "Generate images from prompts, or samples from the student of a run.")
    package static let serve = Self("serve", "Serve a web page that generates images from prompts.")
    package static let bench = Self("bench", "Run benchmarks.")
    package static let dataCheck = Self("check", "Report what a file or folder contains, and which images are damaged.")
    package static let dataDraw = Self("draw", "Let an ONNX teacher generate samples, to distil it without data.")
    package static let export = Self("export", "Export a network for PyTorch, ONNX, C or diffusers.")

    /// The command's configuration. `dmd2-worker` adds the discussion and the subcommands.
    package func configuration(
        discussion: String = "", subcommands: [any ParsableCommand.Type] = []
    ) -> CommandConfiguration {
        CommandConfiguration(commandName: name, abstract: abstract, discussion: discussion, subcommands: subcommands)
    }

    package var configuration: CommandConfiguration { configuration() }
}
