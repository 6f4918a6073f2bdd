package import DMDCoordination
package import DMDRuns
import Foundation

/// The control link of rank 0 in a run without a coordinator. It runs the coordinator's state machine in its own
/// process. SIGTERM, SIGINT and SIGUSR1 stop the run after the window in progress, if `TerminationSignals` counts them.
/// Nothing restarts such a run.
package final class InProcessControl: ControlLink, RunControl {
    package let launchNumber: Int
    package var lead: (any RunControl)? { self }
    private var coordinator: RunCoordinator
    private var ledger = ProgressLedger()
    private var isStopping = false
    private var isPublishing = false
    /// The outcome of the checkpoint that another thread publishes; nil until it is known.
    private let publication: WaitableLock<Coordinator.Event?>

    /// Takes over the scheduling of the run in a folder that this process owns.
    package init(owning folder: OwnedRunFolder, rankCount: Int) throws(ControlError) {
        let publication = WaitableLock<Coordinator.Event?>(nil)
        self.publication = publication
        let show: @Sendable (Note) -> Void = { StandardStream.error.write("dmd2-worker: \($0.text)\n") }
        let (name, pid) = (ThisMachine.name, getpid())
        do {
            let journal = try Journal.writing(path: folder.layout.journal)
            let state = Coordinator(
                runName: folder.layout.path, pid: pid, hosts: HostPool(ranksHere: rankCount), restartBudget: nil,
                history: try journal.history(after: folder.layout.lastLoggedLaunch))
            coordinator = RunCoordinator(state, owning: folder, journal: journal, log: { _ in }, tell: show) { event in
                publication.withLock { $0 = event }
            }
            _ = try coordinator.handle(.started, at: monotonicSeconds())
            launchNumber = coordinator.state.launchNumber
            // MPI has already started all ranks, and only this one sends messages. So it says hello for all.
            for rank in 0..<rankCount {
                try say(.hello(host: name, pid: pid, ranks: rankCount), as: rank)
            }
        } catch {
            throw .journal("\(error)")
        }
    }

    package func beginStage(_ stage: StageDeclaration) throws(ControlError) { try ask(.beginStage(stage: stage)) }

    package func tell(_ message: WorkerMessage) throws(ControlError) { try ask(message) }

    package func window(stage: String, from step: Int) throws(ControlError) -> PlanWindow {
        if TerminationSignals.count > 0, !isStopping {
            isStopping = true
            try handle(.stopSignal)
        }
        // The coordinator has all measurements by now, so it answers at once.
        guard case .plan(let window)? = try ask(.planRequest(stage: stage, firstStep: step)) else {
            throw .refused(reason: "no window of '\(stage)' begins at step \(step)")
        }
        return window
    }

    package func report(_ report: ProgressReport) { ledger.add(report, at: monotonicSeconds()) }

    package func beginPublishing(_ checkpoint: PreparedCheckpoint) throws(ControlError) {
        precondition(!isPublishing, "a second checkpoint is prepared before the first is published")
        // If the checkpoint is published already, the answer comes at once.
        isPublishing = try ask(.checkpointPrepared(checkpoint: checkpoint)) == nil
    }

    package func hasPublished() throws(ControlError) -> Bool {
        guard isPublishing else { return true }
        guard let event = publication.withLock({ $0.take() }) else { return false }
        isPublishing = false
        guard case .checkpointFailed(let stage, let step, let reason)? = try handle(event) else { return true }
        throw .checkpointFailed(stage: stage, step: step, reason: reason)
    }

    package func awaitPublication() throws(ControlError) {
        while try !hasPublished() { _ = publication.wait(seconds: 1) { $0 } }
    }

    package var isStopAsked: Bool { TerminationSignals.count > 0 }

    package func leave(_ ending: WorkerEnding) throws(ControlError) {
        switch ending {
        case .finished: try ask(.finished)
        case .stopped: try tellProgress()
        }
        coordinator.finish()
        try end(.done)
    }

    package func failed(_ status: ExitStatus, reason: String) {
        // The caller reports the failure. An error of the journal would only hide it.
        if status != .collapsed { _ = try? say(.failed(exitCode: status.rawValue, reason: WorkerMessage.cut(reason))) }
        try? end(status)
    }

    /// Ends this launch, and with it the run.
    private func end(_ status: ExitStatus) throws(ControlError) {
        try handle(.processesEnded(launchNumber: launchNumber, .exited(code: status.rawValue), detail: ""))
    }

    /// Sends all measurements and then a message to the coordinator. Returns its answer. Throws if training has
    /// collapsed.
    @discardableResult
    private func ask(_ message: WorkerMessage) throws(ControlError) -> CoordinatorMessage? {
        try tellProgress()
        if let collapse = coordinator.state.collapse {
            // A checkpoint that is being published now must be withdrawn too.
            try? awaitPublication()
            throw .collapsed(collapse.description)
        }
        let answer = try say(message)
        if case .refused(let reason)? = answer { throw .refused(reason: reason) }
        return answer
    }

    private func tellProgress() throws(ControlError) {
        repeat {
            var heartbeat = ledger.takeHeartbeat()
            heartbeat.memory = ProcessMemory.now
            try say(.heartbeat(heartbeat: heartbeat))
        } while ledger.hasMetrics
    }

    @discardableResult
    private func say(_ message: WorkerMessage, as rank: Int = 0) throws(ControlError) -> CoordinatorMessage? {
        try handle(.worker(WorkerEnvelope(launchNumber: launchNumber, rank: rank, message: message)))
    }

    /// Passes an event to the coordinator, and returns its answer to this rank.
    @discardableResult
    private func handle(_ event: Coordinator.Event) throws(ControlError) -> CoordinatorMessage? {
        do {
            return try coordinator.handle(event, at: monotonicSeconds()).lazy.compactMap { effect in
                switch effect {
                case .reply(let message), .tellRankZero(let message): message
                // The other effects start processes, end them or answer commands. Nothing of this exists here.
                default: nil
                }
            }.first
        } catch {
            throw .journal("\(error)")
        }
    }
}
