import ArgumentParser
import DMDRuns

/// A command that computes. `dmd2-worker` replaces this process to run it, so `dmd2` needs no numerics.
struct ForwardedCommand<Tool: ForwardedTool>: ParsableCommand {
    static var configuration: CommandConfiguration { Tool.description.configuration }

    /// Everything after the command's name.
    @Argument(parsing: .captureForPassthrough) var arguments: [String] = []

    func run() throws {
        try Installation.become(
            "dmd2-worker", arguments: Tool.parents + [Self.configuration.commandName ?? ""] + arguments)
    }
}

protocol ForwardedTool {
    static var description: ToolDescription { get }
    /// The commands above this one, such as `data` for `dmd2 data check`.
    static var parents: [String] { get }
}

extension ForwardedTool {
    static var parents: [String] { [] }
}

enum Doctor: ForwardedTool { static let description = ToolDescription.doctor }
enum Plan: ForwardedTool { static let description = ToolDescription.plan }
enum Sample: ForwardedTool { static let description = ToolDescription.sample }
enum Serve: ForwardedTool { static let description = ToolDescription.serve }
enum Bench: ForwardedTool { static let description = ToolDescription.bench }
enum CheckData: ForwardedTool { static let (description, parents) = (ToolDescription.dataCheck, ["data"]) }
enum DrawData: ForwardedTool { static let (description, parents) = (ToolDescription.dataDraw, ["data"]) }
enum Export: ForwardedTool { static let (description, parents) = (ToolDescription.export, ["checkpoint"]) }
