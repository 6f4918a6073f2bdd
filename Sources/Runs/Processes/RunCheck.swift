package import DMDCoordination
import Foundation

/// The result of the worker's check of a configuration before a launch. Only the worker knows networks and data.
package struct RunCheck: Codable, Sendable {
    /// The whole configuration in YAML, as `run.yaml` records it.
    package var configuration: String
    /// The launches that make sense, up to that of `launch.ranks`.
    package var sizes: [LaunchSize]
    /// What the worker's library of MPI calls itself.
    package var mpiLibrary: String
    /// Further overrides for the workers, each as `section.key=value`.
    package var workerSettings: [String]
    /// What the user should know before the start: a line each.
    package var notices: [String]
    /// The steps of the teacher, if it trains longer now: see ``OwnedRunFolder/makeRoom(forTeacherAfter:)``.
    package var outgrownTeacherSteps: Int?

    package init(
        configuration: String, sizes: [LaunchSize], mpiLibrary: String, workerSettings: [String], notices: [String],
        outgrownTeacherSteps: Int?
    ) {
        (self.configuration, self.sizes, self.mpiLibrary, self.workerSettings) = (
            configuration, sizes, mpiLibrary, workerSettings
        )
        (self.notices, self.outgrownTeacherSteps) = (notices, outgrownTeacherSteps)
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
    /// The configuration: its text, or its path if it was to be stored.
    package var configuration: String
    /// Overrides for a run that continues, each as `section.key=value`.
    package var overrides: [String]
    /// What was found and chosen: a line each.
    package var notes: [String]
    /// Nil if the run has not recorded it.
    package var expected: PaceWatch.Expectation?

    package init(configuration: String, overrides: [String] = [], notes: [String], expected: PaceWatch.Expectation?) {
        (self.configuration, self.overrides, self.notes, self.expected) = (configuration, overrides, notes, expected)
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
            let status = worker.terminationReason == .exit ? ExitStatus(rawValue: worker.terminationStatus) : nil
            throw CommandFailure(
                status ?? .unexpectedFailure, "dmd2-worker cannot \(arguments[0]) the configuration here")
        }
        switch answer {
        case .sound(let content): return content
        case .refused(let status, let reason): throw CommandFailure(status, reason)
        }
    }
}
