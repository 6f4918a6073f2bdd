import ArgumentParser
import DMDFiles
import DMDRuns

/// The command-line interface: starts runs, and shows and controls live ones.
@main
struct DMD2: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dmd2", abstract: "Distil diffusion models into one-step students, on CPUs.",
        discussion: """
            A first generator takes a minute:

              dmd2 example diamonds
              dmd2 run diamonds.csv --minutes 1
              dmd2 sample runs/diamonds --examples 1000 --output samples.csv
            """,
        version: "dmd2 \(Version.current)",
        subcommands: [
            RunCommand.self, ExampleCommand.self, ConfigCommand.self, ForwardedCommand<Doctor>.self,
            ForwardedCommand<Plan>.self, StatusCommand.self,
            SetCommand.self, CheckpointCommand.self, StopCommand.self, EventsCommand.self, ExplainCommand.self,
            ForwardedCommand<Sample>.self, ForwardedCommand<Serve>.self, DataCommand.self, KeysCommand.self,
            ForwardedCommand<Bench>.self,
        ])

    static func main() async {
        Niceness.keep()
        let words = CommandLine.arguments.dropFirst()
        let onlyReadsKeys = words.first == "config" && words.contains("--json")
        if ["run", "config", "doctor", "plan", "bench"].contains(words.first), !onlyReadsKeys,
            let warning = CoreBinding.warning()
        {
            StandardError.write(line: warning)
        }
        CoreBinding.switchOff()
        await CommandLineProgram(name: "dmd2", root: Self.self).run()
    }
}
