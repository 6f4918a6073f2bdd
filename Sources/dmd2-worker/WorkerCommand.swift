import ArgumentParser
import DMDApplications
import DMDCommunication
import DMDCoordination
import DMDFiles
import DMDForecasts
import DMDKernels
import DMDRuns
import DMDTensors
import DMDTraining
import Foundation
import Logging

/// `dmd2-worker`: one rank of a run, started by mpirun, with or without a coordinator.
struct WorkerCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dmd2-worker",
        abstract: "Train one rank of a run: mpirun -n 4 dmd2-worker --config digits",
        discussion: "Without mpirun it is the only rank.")

    @OptionGroup var options: StartedProgramOptions

    static func main() {
        // The coordinator alone decides when its ranks end. They must save first, also if a signal reaches all processes.
        if ControlEnvironment.hasCoordinator { TerminationSignals.ignore() }
        let command: WorkerCommand
        do {
            command = try parse()
        } catch {
            guard exitCode(for: error) == .validationFailure else {
                CommandLineProgram(name: "dmd2-worker", root: Self.self).end(with: error)
            }
            leave(.usage, message(for: error))
        }
        do {
            try command.run()
        } catch {
            let failure = RankFailure(error)
            leave(failure.status, failure.reason)
        }
        endProcess(ExitStatus.done.rawValue)
    }

    func run() throws {
        StandardStream.outliveReaders()
        if let problem = Failpoint.environmentProblem { throw RankFailure(status: .usage, reason: problem) }
        let given: RunConfiguration = try options.configuration(settings: launchedRankOverride)
        try StagePlan(given).checkContains(options.lastStage.until)
        // A coordinator has decided about the lengths already.
        let lengths = StageLengths(
            given, typed: options.run.overrides.assignments,
            fresh: ControlEnvironment.hasCoordinator || options.run.beginsAgain(given))
        var configuration = lengths.configuration
        ThreadPool.configure(threadCount: configuration.launch.threadsPerRank)
        try configuration.launch.deviceChoice.start(programs: RunFolderLayout(configuration.run.folder).programs)
        let communicator: any Communicator =
            MPICommunicator.isLaunched ? try MPICommunicator() : SelfCommunicator()
        let control: any ControlLink
        do {
            control = try connect(&configuration, lengths, communicator)
        } catch {
            // Without a coordinator, every rank learns of the failure and ends by itself. With one, the others do not know
            // of it and would wait here. They end because this rank ends without finishing.
            if !ControlEnvironment.hasCoordinator { try communicator.finish() }
            throw error
        }
        limitNewFiles(of: configuration)
        func fail(_ error: any Error) -> Never {
            let failure = RankFailure(error)
            control.failed(failure.status, reason: failure.reason)
            Self.say("rank \(communicator.rank): \(failure.reason)")
            communicator.abort(code: failure.status.rawValue)
        }
        NetworkDevice.endProcess = fail
        do {
            try KernelChoices.apply(configuration, communicator, control)
            let ending = try makeWorker(configuration, communicator, control).run()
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

    private func makeWorker(
        _ configuration: RunConfiguration, _ communicator: any Communicator, _ control: any ControlLink
    ) -> Worker {
        let logger = Logger(label: "rank \(communicator.rank)") { StreamLogHandler.standardError(label: $0) }
        return Worker(
            configuration.job, communicator: communicator, control: control,
            nodeName: ControlEnvironment.nodeName(ofRank: communicator.rank),
            printsWeightsHash: options.run.printWeightsHash, upTo: options.lastStage.until, logger: logger
        ) { line in
            StandardStream.output.write("\(line)\n")
        }
    }

    /// The relations between ranks and microbatches are checked with the number of ranks that mpirun started.
    private var launchedRankOverride: [String] {
        ProcessInfo.processInfo.environment["OMPI_COMM_WORLD_SIZE"].map { ["launch.ranks=\($0)"] } ?? []
    }

    /// The ranks that mpirun started on this machine.
    private var ranksHere: Int? {
        ProcessInfo.processInfo.environment["OMPI_COMM_WORLD_LOCAL_SIZE"].flatMap { Int($0) }
    }

    /// Connects to the scheduler of the run. Without a coordinator, this is rank 0. It then checks what the run needs,
    /// and tells the others the outcome and the hash of the teacher's file.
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
        // mpirun passes signals to all ranks. They must only be counted, because rank 0 alone decides to stop.
        TerminationSignals.startCounting()
        guard communicator.rank == 0 else {
            let launchNumber = try outcome(from: communicator)
            configuration.teacher.weightsSHA256 = try communicator.broadcast(value: "")
            return UnheardRank(launchNumber: launchNumber)
        }
        let control: InProcessControl
        do {
            configuration = try configuration.bindingTeacherFile()
            let fresh = options.run.beginsAgain(configuration)
            try OwnedRunFolder.checkAvailability(configuration: configuration, fresh: fresh)
            try configuration.checkMemory(
                ranksHere: ranksHere ?? communicator.size,
                dataBytes: configuration.kind.dataBytes(of: try configuration.kind.open()))
            try configuration.checkConvention(fresh: fresh).forEach(Self.say)
            let folder = try OwnedRunFolder(configuration: configuration, fresh: fresh, readers: configuration.readers)
            limitNewFiles(of: configuration)
            lengths.notices.forEach(Self.say)
            if let notice = try lengths.outgrown.flatMap(folder.makeRoom) { Self.say(notice) }
            control = try InProcessControl(owning: folder, rankCount: communicator.size)
        } catch {
            _ = try communicator.broadcast(value: -RankFailure(error).status.rawValue)
            throw error
        }
        _ = try communicator.broadcast(value: control.launchNumber)
        _ = try communicator.broadcast(value: configuration.teacher.weightsSHA256)
        return control
    }

    /// Returns the launch that rank 0 began. If it failed, it has reported that, and sends its exit status as a negative number.
    private func outcome(from communicator: any Communicator) throws -> Int {
        let value = try communicator.broadcast(value: Int32(0))
        guard value > 0 else {
            throw RankFailure(status: ExitStatus(rawValue: -value) ?? .unexpectedFailure, reason: "")
        }
        return Int(value)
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

/// Why a rank ends, and with which status.
struct RankFailure: Error {
    let status: ExitStatus
    let reason: String

    init(status: ExitStatus, reason: String) { (self.status, self.reason) = (status, reason) }

    init(_ error: any Error) {
        if let failure = error as? RankFailure {
            self = failure
        } else {
            self.init(status: ExitStatus(for: error) ?? .unexpectedFailure, reason: "\(error)")
        }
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
