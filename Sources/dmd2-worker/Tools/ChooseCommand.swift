import ArgumentParser
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDFiles
import DMDForecasts
import DMDRules
import DMDRuns
import DMDTraining
import DMDTuning
import Foundation

/// `dmd2-worker choose` gives `dmd2` the settings for some data and minutes. People do not call it. See ``ChosenRun``.
///
/// They depend on a clock, so they are chosen once: a run that has begun goes on with its own.
struct ChooseCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "choose", abstract: "Choose the settings of a run, in JSON.", shouldDisplay: false)

    @Argument(help: "The data, or the folder of a run.")
    var source: String

    @OptionGroup var budget: BudgetOptions
    @OptionGroup var overrides: ConfigurationOverrides

    @Flag(help: "They are for a run: continue the one in the run folder, if it has begun.")
    var forRun = false

    @Flag(help: "Choose again even then.")
    var fresh = false

    /// The content of `choices.json`.
    private struct Record: Codable {
        let minutes: Double
        let studentUpdates: Int
        let secondsPerStudentUpdate: Double
        /// The keys that the user has set, and the times.
        let givenKeys: [String]?, expected: PaceWatch.Expectation?
    }

    /// The record with the fingerprint, which is there for people. No run reads it, so its fields may change.
    private struct FullRecord: Encodable {
        let record: Record, fingerprint: Fingerprint?

        func encode(to encoder: any Encoder) throws {
            try record.encode(to: encoder)
            try ["fingerprint": fingerprint].encode(to: encoder)
        }
    }

    private var givenKeys: Set<String> { Tuning.keys(of: overrides.assignments) }

    func run() throws { try WorkerAnswer.print(choose) }

    private func choose() throws -> ChosenRun {
        let minutes = budget.minutes ?? 10
        if RunFolderLayout(source).holdsRun {
            guard forRun, !fresh else {
                throw CommandFailure(.usage, "\(source) is a run; to choose again, name its data")
            }
            return try continuation(of: RunFolderLayout(source), minutes: minutes, overrides: [])
        }
        // The other keys may be those of an earlier release, which only its run can read.
        let naming = overrides.assignments.filter { $0.hasPrefix("run.") }
        let layout = RunFolderLayout(try Tuning.draft(source: source, overrides: naming).run.folder)
        if forRun, !fresh || BatchJob()?.hasBegun(layout) == true, layout.holdsRun {
            // The run refuses other data.
            return try continuation(of: layout, minutes: minutes, overrides: ["data.source=\(source.yaml)"])
        }
        if forRun { try OwnedRunFolder.checkIsFree(layout, fresh: fresh) }
        if StandardError.isTerminal {
            StandardError.write(line: "timing the networks; a large one takes minutes")
        }
        let tuning = try Tuning(
            source: source, minutes: minutes, calls: budget.calls ?? 1, overrides: overrides.assignments)
        let record = Record(
            minutes: minutes, studentUpdates: tuning.run.distil.studentUpdates,
            secondsPerStudentUpdate: tuning.pace.distil, givenKeys: givenKeys.sorted(), expected: tuning.expected)
        let json = try JSONEncoder().encode(FullRecord(record: record, fingerprint: tuning.fingerprint))
        let choices = RunChoices(configuration: tuning.yaml, budget: String(decoding: json, as: UTF8.self))
        return ChosenRun(.new(choices), notes: tuning.notes, expected: record.expected)
    }

    /// The run in a folder goes on. Minutes beyond those of its first start go to the student.
    private func continuation(of layout: RunFolderLayout, minutes: Double, overrides: [String]) throws -> ChosenRun {
        let cure = "set another run.folder, or start over with --fresh"
        guard let json = FileManager.default.contents(atPath: layout.budget),
            let record = try? JSONDecoder().decode(Record.self, from: json)
        else {
            throw CommandFailure(
                .runFolderUnusable,
                "the run in \(layout.path) began without --minutes: \(cure), or continue it with dmd2 run \(layout.path.pathForShell)"
            )
        }
        let recorded = try RunConfiguration.loadRecorded(inRunFolder: layout.path)
        if let calls = budget.calls, calls != recorded.distil.studentSigmas.count {
            throw CommandFailure(
                .runFolderUnusable,
                "the student in \(layout.path) has \(counted(recorded.distil.studentSigmas.count, "call")), not \(calls): \(cure)"
            )
        }
        // Who names the run's folder asks for its keys. Who names the data may have left one out on purpose.
        let omitted = Set(record.givenKeys ?? []).subtracting(givenKeys).subtracting(["run.stopAfter"]).sorted()
        let kept: [Note] =
            overrides.isEmpty || omitted.isEmpty
            ? [] : ["the run in \(layout.path) keeps its earlier \(omitted.listed()); --fresh starts over without them"]
        guard minutes > record.minutes else {
            let note: Note =
                "the run in \(layout.path) goes on as it began, with \(NumberText.figure(record.minutes)) minutes"
            return ChosenRun(
                .continued(folder: layout.path, overrides: overrides),
                notes: kept + (minutes < record.minutes ? [note] : []), expected: record.expected)
        }
        let updates =
            record.studentUpdates
            + Sizes.steps(in: 60 * (minutes - record.minutes)) { Double($0) * record.secondsPerStudentUpdate }
        let longer = ["distil.studentUpdates=\(updates)"]
        return ChosenRun(
            .continued(folder: layout.path, overrides: overrides + longer), notes: kept, expected: record.expected)
    }
}
