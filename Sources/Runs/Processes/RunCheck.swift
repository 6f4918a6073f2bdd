package import DMDCoordination
import Foundation

/// The result of the worker's check of a configuration before a launch. Only the worker knows networks and data.
package struct RunCheck: Codable, Sendable {
    /// The whole configuration in YAML, as `run.yaml` records it.
    package var configuration: String
    /// The launches that make sense, up to that of `launch.ranks`.
    package var sizes: [LaunchSize]
    /// See ``HostPool/Policy/microbatches``.
    package var microbatches: Int?
    /// What the worker's library of MPI calls itself.
    package var mpiLibrary: String
    /// Further overrides for the workers, each as `section.key=value`.
    package var workerSettings: [String]
    /// What the user should know before the start: a line each.
    package var notices: [Note]
    /// See ``OwnedRunFolder/makeRoom(after:)``.
    package var outgrown: Outgrown?
    /// Who may read the run's files.
    package var readers: Readers
    /// The ``RunFolderLayout/revision`` before the check.
    package var folderRevision: String

    package init(
        configuration: String, sizes: [LaunchSize], mpiLibrary: String, workerSettings: [String], notices: [Note],
        outgrown: Outgrown?, readers: Readers, folderRevision: String
    ) {
        (self.configuration, self.sizes, self.mpiLibrary, self.workerSettings) = (
            configuration, sizes, mpiLibrary, workerSettings
        )
        (self.notices, self.outgrown, self.readers, self.folderRevision) = (notices, outgrown, readers, folderRevision)
    }

    /// Asks `dmd2-worker check`. `arguments` are those that the run is started with.
    ///
    /// Throws a `CommandFailure` with the worker's words if the run cannot begin.
    package init(asking arguments: [String]) throws {
        self = try WorkerAnswer.asking(["check"] + arguments, "checking the data and the settings")
    }
}

/// The settings that the worker has chosen for some data and minutes.
package struct ChosenRun: Codable, Sendable {
    package enum Start: Codable, Sendable {
        case new(RunChoices)
        /// The run in a folder goes on, with overrides as `section.key=value`.
        case continued(folder: String, overrides: [String])
    }

    package var start: Start
    /// What was found and chosen: a line each.
    package var notes: [Note]
    /// Nil if the run has not recorded it.
    package var expected: PaceWatch.Expectation?

    package init(_ start: Start, notes: [Note], expected: PaceWatch.Expectation?) {
        (self.start, self.notes, self.expected) = (start, notes, expected)
    }

    /// Asks `dmd2-worker choose`. Throws a `CommandFailure` with the worker's words if it cannot.
    package init(asking arguments: [String]) throws {
        self = try WorkerAnswer.asking(["choose"] + arguments, "reading the data and timing the networks")
    }
}

/// What a command of the worker prints for another program, as one line of JSON.
package enum WorkerAnswer<Content: Codable & Sendable>: Codable, Sendable {
    case sound(Content)
    case refused(status: ExitStatus, reason: String)

    fileprivate static func asking(_ arguments: [String], _ activity: String) throws -> Content {
        let worker = Process()
        let output = Pipe()
        worker.executableURL = URL(fileURLWithPath: try Installation.program("dmd2-worker"))
        worker.arguments = arguments
        worker.standardInput = FileHandle.nullDevice
        worker.standardOutput = output
        try worker.run()
        let bytes = StandardError.showing(activity, while: output.fileHandleForReading.readDataToEndOfFile)
        worker.waitUntilExit()
        guard let answer = try? JSONDecoder().decode(Self.self, from: bytes) else {
            guard worker.terminationReason == .exit else {
                throw CommandFailure(workerKilledBy: worker.terminationStatus, while: activity)
            }
            throw CommandFailure(
                ExitStatus(rawValue: worker.terminationStatus).flatMap { $0 == .done ? nil : $0 } ?? .unexpectedFailure,
                "dmd2-worker ended with exit code \(worker.terminationStatus) while \(activity); if no line above says why, "
                    + "install dmd2 again")
        }
        switch answer {
        case .sound(let content): return content
        case .refused(let status, let reason): throw CommandFailure(status, reason)
        }
    }
}

extension CommandFailure {
    /// Names the signal, and what usually sends it. A failed allocation ends a program as a crash does.
    init(workerKilledBy signal: Int32, while activity: String) {
        let memory = "free some, raise its limit, or use fewer or smaller examples"
        let (status, cause): (ExitStatus, String) =
            switch signal {
            case SIGKILL:
                (
                    .unavailable,
                    "probably the memory ran out: \(memory); a limit of processor time (ulimit -t) does the same"
                )
            case SIGXCPU: (.unavailable, "raise the limit of processor time (ulimit -t)")
            case _ where TerminationSignals.numbers.contains(signal): (.stoppedResumable, "repeat the command")
            default: (.unexpectedFailure, "the memory may have run out: \(memory)")
            }
        self.init(
            status,
            "dmd2-worker was killed by signal \(signal) (\(String(cString: strsignal(signal)))) while \(activity); \(cause)"
        )
    }
}
