import ArgumentParser
import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDForecasts
import DMDJobs
import DMDMigrations
import DMDRuns
import DMDTraining
import Foundation

/// `dmd2-worker check` tells the coordinator whether a run can begin. People do not call it. See ``RunCheck``.
struct CheckCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Say whether a run can begin, in JSON.", shouldDisplay: false)

    @OptionGroup var options: StartedProgramOptions

    @Flag(help: "Continue the run in the run folder, even if these options would begin it again.")
    var goOn = false

    func run() throws { try WorkerAnswer.print(check) }

    private func check() throws -> RunCheck {
        let given = try (options.configuration() as RunConfiguration).bindingTeacherFile()
        let revision = RunFolderLayout(given.run.folder).revision
        try StagePlan(given).checkContains(options.lastStage.until)
        let fresh = !goOn && options.run.beginsAgain(given)
        let lengths = StageLengths(given, typed: options.run.overrides.assignments, fresh: fresh)
        let configuration = lengths.configuration
        // This writes nothing, because the next checks may still fail.
        try OwnedRunFolder.checkAvailability(configuration: configuration, fresh: fresh)
        let kind = configuration.kind
        let examples = try kind.open()
        let sizes = try configuration.launchSizes(dataBytes: configuration.kind.dataBytes(of: examples))
        // A run does not read its pictures again if it has encoded them.
        let latents = RunFolderLayout(configuration.run.folder).latents
        if !FileManager.default.fileExists(atPath: latents) { try kind.tryExamples(examples) }
        let teacher = configuration.teacher
        var check = RunCheck(
            configuration: configuration.recordedYAML, sizes: sizes, mpiLibrary: MPICommunicator.libraryVersion,
            workerSettings: ["run.defaults=\(configuration.run.defaults)"]
                + (teacher.isGiven ? ["teacher.weightsSHA256=\(teacher.weightsSHA256)"] : []) + lengths.overrides,
            notices: lengths.notices + (try configuration.checkConvention(fresh: fresh)),
            outgrown: lengths.outgrown, readers: configuration.readers, folderRevision: revision)
        // A rank on a device has that for itself, and recut batches leave no rank waiting.
        if configuration.launch.usesOwnKernels, !configuration.launch.recuts {
            var recorded = configuration
            if !fresh { _ = try BatchCuts(&recorded, SelfCommunicator()) }
            check.microbatches = recorded[cutOf: .distil].microbatches
        }
        return check
    }
}

extension WorkerAnswer {
    /// Prints what `compute` returns, or why it has failed. That can take minutes, so the process ends as soon as
    /// nobody reads its output.
    static func print(_ compute: () throws -> Content) throws {
        Thread.detachNewThread {
            var output = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
            while poll(&output, 1, -1) < 0 {}
            _exit(DMDCoordination.ExitStatus.unexpectedFailure.rawValue)
        }
        let answer: Self
        do {
            answer = .sound(try compute())
        } catch {
            answer = .refused(status: ExitStatus(for: error) ?? .unexpectedFailure, reason: "\(error)")
        }
        Swift.print(String(decoding: try JSONEncoder().encode(answer), as: UTF8.self))
    }
}
