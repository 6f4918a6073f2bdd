import DMDCoordination
import DMDRuns
@preconcurrency import Dispatch  // sources may be used on any thread, but do not say so
import Foundation
import Subprocess
import Synchronization
import SystemPackage

/// Runs the coordinator of a run as a child process. If a signal kills it, a new one takes over the ranks, which
/// keep running.
struct CoordinatorProcess: Sendable {
    let folder: RunFolder
    let arguments: [String]
    let progress: ProgressDisplay

    /// After this many deaths in a row, without a step between them, no new coordinator is started.
    private static let deathsToGiveUp = 5

    /// Starts the coordinator, shows its progress and passes signals on until it ends.
    ///
    /// - Returns: its exit code.
    /// - Throws: a `CommandFailure` if it cannot be started, if a signal ends it once the run was asked to stop, or if
    ///   signals end it again and again.
    func run() async throws -> Int32 {
        StandardStream.outliveReaders()
        defer { StandardError.eraseLine() }
        let interrupts = Interrupts()
        var deaths = 0
        var steps = 0
        while true {
            let status = try await run(deaths == 0 ? arguments : arguments + ["--go-on"], interrupts)
            switch status {
            case .exited(let code):
                return code
            case .signaled(let signal):
                let completed = completedSteps
                deaths = completed > steps ? 1 : deaths + 1
                steps = completed
                if interrupts.haveArrived {
                    // A coordinator that has just been started ends at the signal that was passed on to it.
                    if [SIGTERM, SIGINT, SIGHUP].contains(signal) {
                        throw CommandFailure(.stoppedResumable, "stopped before the run began to work")
                    }
                    throw CommandFailure(
                        .stoppedResumable,
                        "signal \(signal) killed the coordinator while the run was stopping; dmd2 run continues from the "
                            + "last checkpoint")
                }
                guard deaths < Self.deathsToGiveUp else {
                    throw CommandFailure(
                        .gaveUp,
                        "gave up, because the coordinator died \(deaths) times in a row without a new step; last signal: "
                            + "\(signal)")
                }
                await progress.note("signal \(signal) killed the coordinator; a new one takes over its ranks")
                // The first new coordinator starts at once. Later ones wait 1, 2, 4 … seconds, because the cause may go
                // away by itself.
                if deaths > 1 { try await Task.sleep(for: .seconds(1 << (deaths - 2))) }
            }
        }
    }

    /// Steps of all stages in the journal; 0 while the journal does not exist.
    private var completedSteps: Int { ((try? folder.journal().completedSteps()) ?? [:]).values.reduce(0, +) }

    /// One coordinator, from its start to its end.
    private func run(_ arguments: [String], _ interrupts: Interrupts) async throws -> TerminationStatus {
        let program = FilePath(try Installation.program("dmd2-coordinator"))
        let started = AsyncStream.makeStream(of: pid_t.self)
        return try await withThrowingTaskGroup(of: TerminationStatus?.self) { group in
            group.addTask {
                defer { started.continuation.finish() }
                return try await launch(program, arguments, ignoring: interrupts.ignored, started: started.continuation)
            }
            group.addTask {
                await progress.follow()
                return nil
            }
            group.addTask {
                for await process in started.stream {
                    await progress.started(process)
                    async let isWatched: Void = watch(process)
                    await interrupts.forward(to: process, progress)
                    await isWatched
                }
                return nil
            }
            while let outcome = try await group.next() {
                guard let status = outcome else { continue }
                group.cancelAll()
                return status
            }
            preconditionFailure("the coordinator's task ended without an outcome")
        }
    }

    /// Wakes the coordinator if a signal has stopped it, which it cannot notice itself. Ends when the task is
    /// cancelled.
    private func watch(_ process: pid_t) async {
        guard let identity = ProcessIdentity(pid: process) else { return }
        var coordinator = WatchedProcess("the coordinator", identity)
        while !Task.isCancelled {
            if let seconds = coordinator.look(at: monotonicSeconds()) {
                await progress.note(
                    "the coordinator was stopped by a signal for \(Int(seconds.rounded())) s, and resumed")
            }
            try? await Task.sleep(for: .seconds(WatchedProcess.lookSeconds))
        }
    }

    private func launch(
        _ program: FilePath, _ arguments: [String], ignoring signals: [Int32], started: AsyncStream<pid_t>.Continuation
    ) async throws -> TerminationStatus {
        var options = PlatformOptions()
        // The coordinator has its own process group. So Ctrl-C only reaches this program, which asks the coordinator to
        // drain.
        options.processGroupID = 0
        let command = TerminationSignals.command([program.string] + arguments, ignoring: signals)
        let result = try await Subprocess.run(
            .path(FilePath(command[0])), arguments: Arguments(Array(command.dropFirst())), platformOptions: options,
            input: .none,
            output: .currentStandardOutput, error: .currentStandardError
        ) { started.yield($0.processIdentifier.value) }
        return result.terminationStatus
    }
}

/// Takes the signals that ask this program to end, instead of ending it.
struct Interrupts: Sendable {
    /// The signals that this program was started to ignore. Its children should ignore them too.
    let ignored: [Int32]
    private let arrivals = Arrivals()
    private let sources: [any DispatchSourceSignal]

    /// From here on the signals no longer end the program by themselves.
    init() {
        let (arrivals, ignored) = (self.arrivals, TerminationSignals.ignored)
        self.ignored = ignored
        sources = TerminationSignals.numbers.filter { !ignored.contains($0) }.map { number in
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number)
            source.setEventHandler { arrivals.add(number) }
            source.resume()
            return source
        }
    }

    /// True once a signal has arrived.
    var haveArrived: Bool { arrivals.haveBegun }

    /// Passes the wishes behind the signals on until the task is cancelled: asks the process to drain and save, or
    /// kills it and its process group. A process that starts later also gets the earlier wishes.
    func forward(to process: pid_t, _ progress: ProgressDisplay) async {
        for await arrival in arrivals.stream() {
            switch arrival.wish {
            case .stop:
                let insist = arrival.number == SIGINT ? "; Ctrl-C again kills" : ""
                let isCutShort = arrival.number == SIGTERM && Launcher()?.lendsRanks == true
                await progress.note(
                    isCutShort
                        ? "mpirun ends the run, because a rank has failed or at a signal, and may leave no time to save (dmd2 stop does); "
                            + "the same command continues from the last checkpoint"
                        : "stopping: finishing the granted steps and saving\(insist)")
                // This program does not ignore the signal that it got, so the process does not either.
                kill(process, ignored.contains(SIGTERM) ? arrival.number : SIGTERM)
            case .kill:
                await progress.killed()
                kill(-process, SIGKILL)
            }
        }
    }

    private struct Arrival: Sendable {
        let number: Int32
        let wish: StopSignals.Wish
    }

    private final class Arrivals: Sendable {
        private struct State {
            var signals = StopSignals()
            var arrivals: [Arrival] = []
            var listener: AsyncStream<Arrival>.Continuation?
        }
        private let state = Mutex(State())

        var haveBegun: Bool { state.withLock { !$0.arrivals.isEmpty } }

        func add(_ number: Int32) {
            state.withLock { state in
                guard let wish = state.signals.wish(isInterrupt: number == SIGINT, at: monotonicSeconds()) else {
                    return
                }
                let arrival = Arrival(number: number, wish: wish)
                state.arrivals.append(arrival)
                state.listener?.yield(arrival)
            }
        }

        /// All that have arrived, and those that will. Only the latest listener gets them.
        func stream() -> AsyncStream<Arrival> {
            let (stream, continuation) = AsyncStream.makeStream(of: Arrival.self)
            state.withLock { state in
                for arrival in state.arrivals { continuation.yield(arrival) }
                state.listener = continuation
            }
            return stream
        }
    }
}
