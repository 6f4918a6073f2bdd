package import ArgumentParser
import Foundation

extension ParsableArguments {
    /// Throws a `ValidationError` if an option is given, and is less than 1 or more than `most`.
    package func checkCount(_ option: String, _ count: Int?, most: Int? = nil) throws {
        guard let count, count < 1 || count > most ?? .max else { return }
        let fault = most.map { "outside 1 to \($0)" } ?? "less than 1"
        throw ValidationError("\(option) \(count) is \(fault)")
    }
}

/// The options for starting a run. The first program passes them on to the programs that it starts.
package struct RunOptions: ParsableArguments {
    @OptionGroup package var overrides: ConfigurationOverrides

    @Flag(help: "Start over. The old run moves to 'previous' in the run folder.")
    package var fresh = false

    @Option(
        help: ArgumentHelp(
            "Test run: end each training stage after this many steps. It uses FOLDER-stop-N, unless you set run.folder.",
            valueName: "steps"))
    package var stopAfter: Int?

    @Flag(help: "Print the SHA-256 of each stage's final weights.")
    package var printWeightsHash = false

    package init() {}

    /// Throws a `ValidationError` if a value is impossible.
    package func validate() throws { try checkCount("--stop-after", stopAfter) }

    /// The configuration in a file with these options. `settings` are further overrides, which win.
    package func configuration<Configuration: RunnableConfiguration>(
        path: String, settings: [String] = []
    ) throws(ConfigurationError) -> Configuration {
        try Configuration.load(
            path: path, overrides: overrides.assignments + settings, stopAfter: stopAfter, fresh: fresh)
    }

    /// True if the run starts over, as `--fresh` asks and a test run always does. A job that is started again does not.
    package func beginsAgain(_ configuration: some RunnableConfiguration) -> Bool {
        (fresh || RunSettings.isProbe(overrides: overrides.assignments, stopAfter))
            && BatchJob()?.hasBegun(RunFolderLayout(configuration.run.folder)) != true
    }

    /// The arguments that pass these options on to the next program, for the configuration at `path`. The run ends
    /// after the stage `last`; nil means its last stage.
    package func arguments(path: String, upTo last: RunStage?) -> [String] {
        var arguments = ["--config", path] + overrides.arguments
        if fresh { arguments.append("--fresh") }
        if let stopAfter { arguments += ["--stop-after", String(stopAfter)] }
        if let last { arguments += ["--until", last.rawValue] }
        if printWeightsHash { arguments.append("--print-weights-hash") }
        return arguments
    }
}

/// `--set`: values for keys of the configuration, which replace those in the file.
package struct ConfigurationOverrides: ParsableArguments {
    /// `section.key=value` each, the last of a key wins.
    @Option(
        name: .customLong("set"),
        help: ArgumentHelp(
            "Override a configuration key. Can be repeated.", valueName: "section.key=value"))
    package var assignments: [String] = []

    package init() {}

    /// The arguments that pass them on to the next program.
    package var arguments: [String] { assignments.flatMap { ["--set", $0] } }
}

/// `--minutes`: the argument names data, and the settings are chosen for them.
package struct BudgetOptions: ParsableArguments {
    @Option(help: "Treat the argument as data, and choose the settings for a run of this many minutes.")
    package var minutes: Double?

    @Option(help: "With --minutes: the student's sampling steps, of one network call each. Default: 1.")
    package var calls: Int?

    package init() {}

    /// Throws a `ValidationError` if a value is impossible.
    package func validate() throws {
        if let minutes, !(0.1...1e6).contains(minutes) {
            throw ValidationError("--minutes \(minutes) is outside 0.1 to 1000000")
        }
        try checkCount("--calls", calls, most: 8)
        if calls != nil, minutes == nil {
            throw ValidationError(
                "--calls needs --minutes; in a configuration, distil.studentSigmas has a level for each call")
        }
    }

    /// The arguments that pass them on to the next program.
    package var arguments: [String] {
        (minutes.map { ["--minutes", String($0)] } ?? []) + (calls.map { ["--calls", String($0)] } ?? [])
    }
}

/// `--until`: where a run ends before its last stage.
package struct LastStageOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "End the run after this stage. Without --until, the same command continues it.", valueName: "stage"))
    package var until: RunStage?

    package init() {}
}

extension RunStage: ExpressibleByArgument {}

/// The options of a program that another one starts: the configuration is an option there, not the argument.
package struct StartedProgramOptions: ParsableArguments {
    @Option(help: "A configuration file, a name that dmd2 config lists, or a run folder.")
    package var config: String

    @OptionGroup package var run: RunOptions

    @OptionGroup package var lastStage: LastStageOption

    package init() {}

    /// The configuration with these options. `settings` are further overrides, which win.
    package func configuration<Configuration: RunnableConfiguration>(
        settings: [String] = []
    ) throws(ConfigurationError) -> Configuration {
        try run.configuration(path: config, settings: settings)
    }

    /// The arguments of `dmd2` for the same run.
    package var runCommand: [String] { ["run"] + run.arguments(path: config, upTo: lastStage.until).dropFirst() }
}

/// The run that a command looks at, live or over.
package struct RunArgument: ParsableArguments {
    @Argument(
        help: """
            A run folder or a configuration file. Default: the only live run under runs/, or else the latest run.
            """)
    package var run: String?

    package init() {}

    package func folder() throws -> RunFolder { try RunFolder(argumentOrLatest: run) }
}

/// The live run that a command changes.
package struct LiveRunArgument: ParsableArguments {
    @Argument(help: "A run folder or a configuration file. Default: the only live run under runs/.")
    package var run: String?

    package init() {}

    package func folder() throws -> RunFolder { try RunFolder(argument: run) }
}

/// The output format of a command: text, or a line of JSON for each item.
package struct OutputFormat: ParsableArguments {
    @Flag(help: "Print JSON, one object per line.")
    package var json = false

    package init() {}

    package func show<Item: Encodable>(_ items: [Item], text: (Item) -> String) throws {
        for item in items { print(json ? String(decoding: try WireFormat.encode(item), as: UTF8.self) : text(item)) }
    }
}
