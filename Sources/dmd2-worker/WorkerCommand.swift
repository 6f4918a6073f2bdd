import ArgumentParser
import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDFiles
import DMDForecasts
import DMDJobs
import DMDKernels
import DMDRuns
import DMDTensors
import DMDTraining
import Foundation
import Logging

/// `dmd2-worker`: one rank of a run. Started by somebody's launcher, it does what `dmd2 run` does there.
struct WorkerCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dmd2-worker",
        abstract: "Train one rank of a run: mpirun -n 4 dmd2-worker --config digits",
        discussion: "Without a launcher, it is the only rank, and has no coordinator. That suits a debugger.")

    @OptionGroup var options: StartedProgramOptions

    static func main() {
        // The coordinator alone decides when its ranks end. They must save first, also if a signal reaches all processes.
        if ControlEnvironment.hasCoordinator { TerminationSignals.ignore() }
        do {
            let lent = ControlEnvironment.hasCoordinator || CommandLine.arguments.count == 1 ? try LentRanks() : nil
            let command = parsed(lent?.arguments)
            if !ControlEnvironment.hasCoordinator, Launcher() != nil {
                try Installation.become("dmd2", arguments: command.options.runCommand)
            }
            try command.run(lent: lent?.communicator)
        } catch {
            leave(ExitStatus(for: error) ?? .unexpectedFailure, "\(error)")
        }
        endProcess(ExitStatus.done.rawValue)
    }

    private static func parsed(_ arguments: [String]?) -> Self {
        do {
            return try parse(arguments)
        } catch {
            guard exitCode(for: error) == .validationFailure else {
                CommandLineProgram(name: "dmd2-worker", root: Self.self).end(with: error)
            }
            leave(.usage, message(for: error))
        }
    }

    private func run(lent: MPICommunicator?) throws {
        StandardStream.outliveReaders()
        if let problem = Failpoint.environmentProblem { throw CommandFailure(.usage, problem) }
        let given: RunConfiguration = try options.configuration(settings: launchedRankOverride)
        try StagePlan(given).checkContains(options.lastStage.until)
        // A coordinator has decided about the lengths already.
        let lengths = StageLengths(
            given, typed: options.run.overrides.assignments,
            fresh: ControlEnvironment.hasCoordinator || options.run.beginsAgain(given))
        var configuration = lengths.configuration
        ThreadPool.configure(threadCount: configuration.launch.threadsPerRank)
        CoreTurns.ofProcess = turns
        try configuration.launch.deviceChoice.start(programs: RunFolderLayout(configuration.run.folder).programs)
        let isOfMany = ControlEnvironment.hasCoordinator && MPICommunicator.isLaunched
        let communicator: any Communicator = isOfMany ? try lent ?? MPICommunicator() : SelfCommunicator()
        let control = try connect(&configuration, lengths, communicator)
        limitNewFiles(of: configuration)
        func fail(_ error: any Error) -> Never {
            let status = ExitStatus(for: error) ?? .unexpectedFailure
            control.failed(status, reason: "\(error)")
            Self.say("rank \(communicator.rank): \(error)")
            communicator.abort(code: status.rawValue)
        }
        NetworkDevice.endProcess = fail
        do {
            let cuts = try BatchCuts(&configuration, communicator)
            let ending = try makeWorker(configuration, cuts, communicator, control, isQuiet: lent?.rank ?? 0 > 0).run()
            try communicator.finish()
            // A coordinator asked for the stop itself. It would take any exit code but 0 for a failure.
            if ending == .stopped && !ControlEnvironment.hasCoordinator {
                endProcess(ExitStatus.stoppedResumable.rawValue)
            }
        } catch {
            fail(error)
        }
    }

    /// A rank writes files that are as private as the run. Call this once the run has its folder.
    private func limitNewFiles(of configuration: RunConfiguration) {
        RunFolderLayout(configuration.run.folder).readers(at: configuration.run.folder).limitNewFiles()
    }

    /// `isQuiet` is for ranks that write to somebody's terminal.
    private func makeWorker(
        _ configuration: RunConfiguration, _ cuts: BatchCuts, _ communicator: any Communicator,
        _ control: any ControlLink, isQuiet: Bool
    ) -> Worker {
        var logger = Logger(label: "rank \(communicator.rank)") { StreamLogHandler.standardError(label: $0) }
        if isQuiet { logger.logLevel = .warning }
        return Worker(
            configuration.job, cuts: cuts, communicator: communicator, control: control,
            nodeName: ControlEnvironment.nodeName(ofRank: communicator.rank),
            printsWeightsHash: options.run.printWeightsHash, upTo: options.lastStage.until, logger: logger
        ) { line in
            StandardStream.output.write("\(line)\n")
        }
    }

    /// A launch may have another number of ranks than the configuration.
    private var launchedRankOverride: [String] {
        ProcessInfo.processInfo.environment["OMPI_COMM_WORLD_SIZE"].map { ["launch.ranks=\($0)"] } ?? []
    }

    /// Nil if each rank has a slot of its own.
    private var turns: CoreTurns? {
        func number(_ name: String) -> Double? { ProcessInfo.processInfo.environment[name].flatMap(Double.init) }
        guard let crowding = number(ControlEnvironment.crowding), crowding > 1,
            let rank = number("OMPI_COMM_WORLD_LOCAL_RANK"), let count = number("OMPI_COMM_WORLD_LOCAL_SIZE")
        else { return nil }
        return CoreTurns(rank: Int(rank), of: Int(count), crowding: crowding)
    }

    /// Connects to the coordinator. Without one, this process checks what the run needs, and schedules it.
    private func connect(
        _ configuration: inout RunConfiguration, _ lengths: StageLengths, _ communicator: any Communicator
    ) throws -> any ControlLink {
        let folder = RunFolderLayout(configuration.run.folder)
        if configuration.coordinator.keys == folder.ownKeys, !Worker.sees(folder.ownKeys) {
            throw WorkerError.folderNotShared(
                folder.path, by: ControlEnvironment.nodeName(ofRank: communicator.rank), writtenOn: "the coordinator")
        }
        let link = try ControlEnvironment.coordinatorLink(
            of: communicator, keys: configuration.coordinator.keyFolder)
        if let link { return link }
        TerminationSignals.startCounting()
        configuration = try configuration.bindingTeacherFile()
        let fresh = options.run.beginsAgain(configuration)
        try OwnedRunFolder.checkAvailability(configuration: configuration, fresh: fresh)
        try configuration.checkMemory(
            ranksHere: 1, dataBytes: configuration.kind.dataBytes(of: try configuration.kind.open()))
        try configuration.checkConvention(fresh: fresh).map(\.text).forEach(Self.say)
        let owned = try OwnedRunFolder(configuration: configuration, fresh: fresh, readers: configuration.readers)
        limitNewFiles(of: configuration)
        lengths.notices.map(\.text).forEach(Self.say)
        if let notice = try lengths.outgrown.flatMap(owned.makeRoom) { Self.say(notice.text) }
        return try InProcessControl(owning: owned, rankCount: 1)
    }

    /// Ends the process after a line on standard error.
    ///
    /// mpirun ends all ranks as soon as one has failed. So if all fail for the same reason, only the first one says it,
    /// because the others wait. If they are still there after that, the reason is theirs alone.
    static func leave(_ status: ExitStatus, _ reason: String) -> Never {
        let isFirst = (ProcessInfo.processInfo.environment["OMPI_COMM_WORLD_RANK"] ?? "0") == "0"
        if !reason.isEmpty {
            // On a busy machine, mpirun needs a while. The coordinator only takes the first reason, so it need not wait.
            if !isFirst { usleep(ControlEnvironment.hasCoordinator ? 300_000 : 2_000_000) }
            say(reason)
            // mpirun may lose what a rank on another machine writes just before its end.
            if !isFirst { usleep(200_000) }
        }
        endProcess(status.rawValue)
    }

    /// Lines on standard error, each with the program's name.
    private static func say(_ text: String) {
        let lines = text.split(whereSeparator: \.isNewline).map { "dmd2-worker: \($0)\n" }
        StandardStream.error.write(lines.joined())
    }
}

/// `dmd2-worker`: one rank of a run, or a command of `dmd2` that computes.
@main
enum WorkerProgram {
    static func main() async {
        Niceness.takeFromLauncher()
        CrowdWatch.start()
        guard Processor.missingInstructionSets.isEmpty else {
            WorkerCommand.leave(.processorUnsupported, Processor.missingInstructionsMessage)
        }
        if CommandLine.arguments.count > 1, ToolsCommand.has(CommandLine.arguments[1]) {
            await CommandLineProgram(name: "dmd2", root: ToolsCommand.self).run()
        } else {
            WorkerCommand.main()
        }
    }
}
