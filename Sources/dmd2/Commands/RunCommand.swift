import ArgumentParser
import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation

struct RunCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Start a run, or continue it where it stopped.",
        discussion: """
            With --minutes, it takes a table, a file of arrays or a folder of pictures, and chooses all settings so that the \
            run ends after about that time. The same command continues it, and more minutes train the student longer:

              dmd2 run events.csv --minutes 10

            Ctrl-C saves a checkpoint and stops the run with exit code 75. A second Ctrl-C kills the run. In \
            another terminal, dmd2 status, events and explain show the run, and dmd2 set, checkpoint and stop change it.

            Under mpirun or srun, the run has a rank for each of their tasks. At Ctrl-C, mpirun leaves little time to save, so \
            use dmd2 stop:

              mpirun -n 128 dmd2 run maps.nc --minutes 60
            """)

    @Argument(help: "A configuration file, a name that dmd2 config lists, the folder of a run to continue, or data.")
    var config: String

    @Option(
        help: ArgumentHelp(
            "Run on the machines that a file lists as NAME slots=N, with one rank (worker process) per slot.",
            valueName: "file"))
    var hosts: String?

    @OptionGroup var budget: BudgetOptions
    @OptionGroup var options: RunOptions
    @OptionGroup var lastStage: LastStageOption

    func validate() throws {
        if hosts != nil, let launcher = Launcher(), launcher.kind != .other {
            throw ValidationError("the launcher has chosen the machines already; leave out --hosts, or the launcher")
        }
    }

    func run() async throws {
        TerminationSignals.endResumably()
        throw ExitCode(try await Launcher.inFirstTask(run(with:)))
    }

    /// A run that has all tasks of its job chooses its ranks as it does for a host file, so that a lost node costs only its share.
    static func settings(forSlurmJob nodes: [HostSlots], after given: [String]) -> [String] {
        let tasks = nodes.reduce(0) { $0 + $1.slots }
        guard nodes.count > 1, given.last(where: { $0.hasPrefix("launch.ranks=") }) == "launch.ranks=\(tasks)",
            !given.contains(where: {
                $0.hasPrefix("launch.grows=") || $0.hasPrefix("launch.hostFile=")
                    || $0.hasPrefix("launch.discoveryScript=")
            })
        else { return [] }
        return ["launch.ranks=\(LaunchSize.ranks(toChooseFor: nodes))", "launch.grows=true"]
    }

    private func run(with settings: [String]) async throws -> Int32 {
        var options = options
        options.overrides.assignments += settings
        if let hosts {
            let listed = try HostFile(hosts).hosts()
            let ranks =
                budget.minutes == nil ? listed.reduce(0) { $0 + $1.slots } : LaunchSize.ranks(toChooseFor: listed)
            let grows = !options.overrides.assignments.contains { $0.hasPrefix("launch.ranks=") }
            options.overrides.assignments.insert(
                contentsOf: [
                    "launch.hostFile=\(hosts.yaml)", "launch.ranks=\(max(1, ranks))", "launch.grows=\(grows)",
                ], at: 0)
        }
        if hosts == nil, budget.minutes != nil, Launcher()?.lendsRanks != true {
            options.overrides.assignments += Self.settings(
                forSlurmJob: try BatchJob.slurmHosts(), after: options.overrides.assignments)
        }
        var run = SupervisedRun(path: config, options: options, last: lastStage.until)
        guard budget.minutes != nil else { return try await run.run() }
        let choice = try ChosenRun(
            asking: [config, "--for-run"] + budget.arguments + options.overrides.arguments
                + (options.fresh ? ["--fresh"] : []))
        for note in choice.notes { StandardError.write(note) }
        run.pace = choice.expected.map(PaceWatch.init)
        switch choice.start {
        case .continued(let folder, let overrides):
            run.path = folder
            run.options.overrides.assignments.insert(contentsOf: overrides, at: 0)
            return try await run.run()
        case .new(let choices):
            // They wait here until the coordinator holds the lock of the run folder.
            let draft = RunFolderLayout(NSTemporaryDirectory() + "/dmd2-choices-\(UUID().uuidString)")
            try DurableFolder.create(draft.path, mode: 0o700)
            defer { try? AtomicFile.remove(draft.path) }
            try choices.write(to: draft)
            (run.path, run.isChosen) = (draft.choices, true)
            return try await run.run()
        }
    }
}

/// A run from this terminal: the coordinator's process, its progress, and what is printed at the end.
struct SupervisedRun {
    var path: String
    var options: RunOptions
    /// The stage that the run ends with. Nil means its last.
    let last: RunStage?
    var pace: PaceWatch?
    /// True if `path` names new choices of `--minutes`.
    var isChosen = false

    /// Runs to the end and returns the coordinator's exit code.
    func run() async throws -> Int32 {
        let arguments = options.arguments(path: path, upTo: last)
        let settings = try settings(arguments)
        let folder = RunFolder(path: settings.run.folder)
        let progress = ProgressDisplay(folder: folder, pace: pace)

        let code = try await CoordinatorProcess(
            folder: folder, arguments: arguments + (isChosen ? ["--chosen"] : []), progress: progress
        ).run()

        if code == ExitStatus.done.rawValue {
            let judges = options.stopAfter == nil && last.map { $0 == .evaluate } ?? true
            try RunEnding(folder: folder).show(includingEvaluation: judges)
        }
        return code
    }

    private func settings(_ arguments: [String]) throws -> RunSettings {
        do throws(ConfigurationError) {
            return try options.configuration(path: path)
        } catch {
            // The worker knows all keys, so it names all faults at once.
            _ = try RunCheck(asking: arguments)
            throw error
        }
    }
}

/// The text that is printed after a run has ended well.
struct RunEnding {
    let folder: RunFolder

    /// Prints the evaluation's table if it is wanted and exists, the wall time of each stage, and the run's files.
    func show(includingEvaluation: Bool) throws {
        var (paragraphs, warnings) = ([String](), [String]())
        let journal = try Journal.reading(path: folder.layout.journal)
        let events = try journal.runEvents()
        if !events.endComplete {
            // A run that became longer may still have the table of its former end.
            warnings.append("stopped before the end; the same command continues from the last checkpoint")
        } else if includingEvaluation,
            let table = try? String(contentsOfFile: folder.layout.evaluationTable, encoding: .utf8)
        {
            paragraphs.append(table.trimmingCharacters(in: .newlines))
        }
        if let verdict = unhealthyVerdict(events) {
            warnings.append("the student is \(verdict); the manual page Health says what to change")
        }
        paragraphs += warnings
        let stages = StageTimes.seconds(events)
        if !stages.isEmpty {
            paragraphs.append(Rows.text(stages.map { ($0.stage, shortDuration(seconds: $0.seconds)) }))
        }
        paragraphs.append(Rows.text(files(isComplete: events.endComplete).map { ("wrote", $0) }))
        print(result: paragraphs.joined(separator: "\n\n"), warnings: warnings)
    }

    /// The last verdict on the student's health if it was `unhealthy`, or nil.
    private func unhealthyVerdict(_ events: [RecordedEvent]) -> String? {
        for event in events.reversed() {
            guard case .health(_, _, let grade, let verdict) = event.event else { continue }
            return grade == .unhealthy ? verdict : nil
        }
        return nil
    }

    /// The evaluation of a run that was stopped is that of an earlier end.
    private func files(isComplete: Bool) -> [String] {
        let layout = folder.layout
        let samples = DurableFolder.sortedNames(in: layout.samples)
        let images = samples.filter { $0.hasSuffix(".png") }.map { "\(layout.samples)/\($0)" }
        let results = isComplete ? [layout.evaluation, layout.report, layout.realExamples] : [layout.report]
        return (results + images + [layout.journal])
            .filter(FileManager.default.fileExists(atPath:))
    }
}
