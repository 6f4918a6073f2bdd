import ArgumentParser
import DMDConfiguration
package import DMDCoordination
package import DMDLibrary
import DMDRuns
import DMDTraining

/// The commands of `dmd2` that compute. `dmd2` starts this program for them.
struct ToolsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dmd2",
        subcommands: [
            CheckCommand.self, ChooseCommand.self, DoctorCommand.self, PlanCommand.self,
            SampleCommand.self,
            ServeCommand.self,
            BenchCommand.self, Checkpoint.self, DataCommand.self, ManualCommand.self,
        ])

    struct DataCommand: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "data", subcommands: [DataCheckCommand.self, DataDrawCommand.self])
    }

    struct Checkpoint: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "checkpoint", subcommands: [CheckpointExportCommand.self])
    }

    /// True if `word` names one of them.
    static func has(_ word: String) -> Bool {
        configuration.subcommands.contains { $0.configuration.commandName == word }
    }
}

/// `dmd2-worker manual`: prints the manual's page about all configuration keys. `scripts/test` compares it with the
/// committed page.
struct ManualCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "manual", abstract: "Print the manual's page about all configuration keys.", shouldDisplay: false)

    func run() { print(RunConfiguration.manual, terminator: "") }
}

extension DMDError: ErrorWithExitStatus {
    package var exitStatus: ExitStatus {
        switch self {
        case .file: .badData
        case .argument: .usage
        case .processor: .unavailable
        }
    }
}
