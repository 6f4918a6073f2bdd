package import DMDCoordination
import DMDFiles
import Foundation

extension RunFolder {
    /// The failure of a command that needs a coordinator and finds none.
    package var noCoordinator: CommandFailure {
        let problem =
            layout.holdsRun
            ? "the run is not live; continue it with dmd2 run \(path.pathForShell)"
            : "there is no run; start one with dmd2 run CONFIG"
        return CommandFailure(.unavailable, "\(path): \(problem)")
    }

    /// Sends a request to the run's coordinator and returns its answer. One that changes the run is written to the
    /// journal first, which takes seconds on a busy machine.
    ///
    /// Throws: a `CommandFailure` if no coordinator lives or it refuses, a `MessagingError` if it does not answer.
    package func ask(_ request: ControlRequest, timeoutMilliseconds: Int = 10_000) throws -> ControlReply {
        guard let coordinator = liveCoordinator else { throw noCoordinator }
        try checkIsReachable(coordinator)
        let client = try ControlClient(connectingTo: coordinator.endpoint, keys: coordinator.keys(for: request))
        let answer = try client.request(
            ClientMessage.control(request: request), expecting: ServerMessage.self,
            timeoutMilliseconds: timeoutMilliseconds)
        switch answer {
        case .control(.refused(let reason)): throw CommandFailure(.refused, "\(path): refused: \(reason)")
        case .control(let reply): return reply
        case .unreadable(let reason): throw MessagingError.unreadable(reason: reason)
        case .worker: throw MessagingError.unreadable(reason: "an answer meant for a worker")
        }
    }

    /// From here, another machine's loopback address leads to nobody or to another run's coordinator.
    private func checkIsReachable(_ coordinator: CoordinatorAddress) throws {
        guard let host = coordinator.host, !coordinator.isOnThisMachine,
            try Endpoint(coordinator.endpoint).isLoopback
        else { return }
        throw CommandFailure(
            .unavailable,
            "\(path): its coordinator accepts commands only on its own machine, \(host); type the command there, or start "
                + "the run with coordinator.keys and coordinator.endpoint tcp://0.0.0.0:*")
    }

    /// The state of the run, from its coordinator. Throws the same errors as `ask`.
    package func status(timeoutMilliseconds: Int = 2000) throws -> RunStatus {
        guard case .status(let run) = try ask(.status, timeoutMilliseconds: timeoutMilliseconds) else {
            throw MessagingError.unreadable(reason: "no status in the answer")
        }
        return run
    }

    /// Asks for a change and prints what the coordinator says about it.
    package func order(_ request: ControlRequest) throws {
        guard case .accepted(_, let message) = try ask(request) else {
            throw MessagingError.unreadable(reason: "neither accepted nor refused")
        }
        print(message)
    }
}

extension CoordinatorAddress {
    /// The keys for a request, with no more rights than it needs. They are in the folder that `DMD2_KEYS` or the
    /// coordinator names. Nil if the coordinator needs no keys.
    package func keys(for request: ControlRequest) throws -> ClientKeys? {
        guard let keys else { return nil }
        let folder = KeyFolder(ProcessInfo.processInfo.environment[ControlEnvironment.keys] ?? keys)
        if folder.holdsSecret(of: .status) {
            if request == .status { return try folder.clientKeys(.status) }
            guard folder.holdsSecret(of: .control) else {
                throw CommandFailure(
                    .refused,
                    "\(folder.path) has only status.secret, which can show the run but not change it; set "
                        + "\(ControlEnvironment.keys) to a folder with control.secret")
            }
        }
        return try folder.clientKeys(.control)
    }
}

extension RunFolder {
    /// The last known state of a run that has no coordinator, from the journal; nil if it was never launched.
    ///
    /// No restart counts as used: the next start has the whole budget.
    package func recordedStatus() throws -> RunStatus? {
        guard FileManager.default.fileExists(atPath: layout.journal) else { return nil }
        let journal = try journal()
        guard let launch = try journal.launches().last else { return nil }
        let events = try journal.runEvents()
        let isFinished = events.endComplete
        // A run whose settings cannot be read any more still has a history.
        let configuration = try? RunSettings.load(path: layout.configuration)
        var status = RunStatus(
            run: configuration?.run.name ?? URL(fileURLWithPath: path).lastPathComponent,
            state: isFinished ? .done : .interrupted, launchNumber: launch.launchNumber, pid: 0,
            restarts: .init(
                used: 0, budget: configuration?.coordinator.maxRestartsWithoutProgress ?? 0,
                lastCause: isFinished ? nil : launch.cause),
            message: Self.message(launch))
        try describeStage(in: &status, journal, events)
        if let end = events.last?.time { status.goodput = Goodput(TimeLedger(events), at: end) }
        status.checkpointProblem = Self.checkpointProblem(events)
        status.checkpoint = PublishedCheckpoints(events).newest(at: Date.now.timeIntervalSince1970)
        return status
    }

    /// True if the training of the last launch has collapsed.
    package var hasCollapsed: Bool {
        get throws {
            for event in try journal().runEvents().reversed() {
                if case .runEnded(let status, _, _) = event.event { return status == .collapsed }
            }
            return false
        }
    }

    /// Returns why the last save failed, or nil if it did not fail.
    private static func checkpointProblem(_ events: [RecordedEvent]) -> String? {
        for event in events.reversed() {
            switch event.event {
            case .checkpointCommitted: return nil
            case .checkpointFailed(let stage, let step, let reason):
                return Coordinator.checkpointProblem(stage: stage, step: step, reason: reason)
            default: break
            }
        }
        return nil
    }

    private static func message(_ launch: LaunchEntry) -> String {
        guard let ended = launch.endedUTC else {
            return "not running; launch \(launch.launchNumber) began \(launch.startedUTC), its end was not recorded"
        }
        return "not running; launch \(launch.launchNumber) ended \(ended)" + (launch.cause.map { ": \($0)" } ?? "")
    }

    private func describeStage(in status: inout RunStatus, _ journal: Journal, _ events: [RecordedEvent]) throws {
        for event in events {
            switch event.event {
            case .stageBegun(let stage, _, let steps, let index, let count, _):
                (status.stage, status.totalSteps) = (stage, steps)
                (status.stageIndex, status.stageCount) = (index, count)
            case .ratioSet(_, _, let steps, _), .ratioDecided(_, _, let steps, _, _, _, _, _, _, _, _):
                status.totalSteps = steps
            default: break
            }
        }
        guard let stage = status.stage else { return }
        status.step = try journal.completedSteps(stage: stage)
        status.totalSteps = max(status.totalSteps, status.step)
        // The memory of each rank is shown beside the rank, as long as there is one.
        status.losses = try journal.latestMetrics(stage: stage).filter { !$0.key.hasPrefix("memory.") }
        // At most one stage of a run has a student.
        guard let (distillation, ratios) = try journal.ratioSchedules().first else { return }
        status.describeDistillation(
            ratios, step: try journal.completedSteps(stage: distillation),
            health: try journal.studentHistories()[distillation].flatMap(StudentHealth.of))
    }
}
