package import DMDCommunication
package import DMDCoordination
import DMDFiles
import DMDKernels
package import DMDRuns
import Foundation

/// Connects a rank to the coordinator. It has its own thread, so heartbeats go on while the rank computes, waits in a
/// collective call or writes a file.
///
/// If the coordinator is lost, the rank first completes the steps that it was granted. Then it waits a minute for a
/// coordinator at the same endpoint. A request that has waited that long throws `coordinatorLost`.
package final class CoordinatorLink: ControlLink, RunControl {
    /// Who this process is.
    package struct Identity: Sendable {
        /// The launch it belongs to.
        package var launchNumber: Int
        /// Its MPI rank.
        package var rank: Int
        /// How many ranks there are.
        package var rankCount: Int
    }

    /// How long a request waits for a coordinator that does not answer, seconds.
    package static let patienceSeconds = 60.0

    package let launchNumber: Int
    package var lead: (any RunControl)? { isLead ? self : nil }
    private let isLead: Bool
    private let endpoint: Endpoint
    private let conversation: WaitableLock<Conversation>
    /// Signalled when there is something new to send.
    private let wakeup: WakeupEvent
    private let patienceSeconds: Double
    private var publishing: PreparedCheckpoint?

    /// Connects to a coordinator. It needs `keys` if the coordinator asks for them. Heartbeats say how many
    /// `collectives` the rank has entered.
    ///
    /// The link's thread calls `onSupersession` when a later launch has begun. The function should end the process,
    /// because the rank may be stuck in a collective call.
    package init(
        connectingTo endpoint: String, keys: ClientKeys? = nil, as identity: Identity,
        counting collectives: CollectiveCounter = CollectiveCounter(),
        patienceSeconds: Double = patienceSeconds,
        onSupersession: @escaping @Sendable (String) -> Void
    ) throws(MessagingError) {
        self.endpoint = try Endpoint(endpoint)
        self.patienceSeconds = patienceSeconds
        launchNumber = identity.launchNumber
        isLead = identity.rank == 0
        let hello = WorkerMessage.hello(
            host: ProcessInfo.processInfo.hostName, pid: ProcessInfo.processInfo.processIdentifier,
            ranks: identity.rankCount)
        conversation = WaitableLock(Conversation(hello: hello, startingAt: monotonicSeconds()))
        wakeup = try WakeupEvent()
        let speaker = LinkThread(
            endpoint: self.endpoint, keys: keys, identity: identity, conversation: conversation, wakeup: wakeup,
            collectives: collectives, onSupersession: onSupersession)
        Thread.detachNewThread { speaker.run() }
    }

    deinit { close() }

    package func beginStage(_ stage: StageDeclaration) throws(ControlError) {
        try tell(.beginStage(stage: stage))
        ask(.planRequest(stage: stage.name, firstStep: stage.startStep))
    }

    package func window(stage: String, from step: Int) throws(ControlError) -> PlanWindow {
        let question = WorkerMessage.planRequest(stage: stage, firstStep: step)
        guard case .window(let window) = try answer(to: question) else {
            throw .refused(reason: "no window begins at step \(step) of \(stage)")
        }
        if !window.stopsAtEnd, !window.finishesStage {
            ask(.planRequest(stage: stage, firstStep: window.endStep))
        }
        return window
    }

    package func report(_ report: ProgressReport) {
        let isUrgent = conversation.withLock { conversation in
            conversation.ledger.add(report, at: monotonicSeconds())
            return conversation.ledger.isUrgent
        }
        if isUrgent { wakeup.signal() }
    }

    package func beginPublishing(_ checkpoint: PreparedCheckpoint) throws(ControlError) {
        precondition(publishing == nil, "a second checkpoint is prepared before the first is published")
        publishing = checkpoint
        ask(.checkpointPrepared(checkpoint: checkpoint))
    }

    package func hasPublished() throws(ControlError) -> Bool {
        guard let publishing else { return true }
        let answer = conversation.withLock { $0.takeAnswer(to: .checkpointPrepared(checkpoint: publishing)) }
        guard let answer else { return false }
        self.publishing = nil
        guard case .failed(let reason) = answer else { return true }
        throw .checkpointFailed(stage: publishing.stage, step: publishing.step, reason: reason)
    }

    package func awaitPublication() throws(ControlError) {
        guard let publishing else { return }
        do {
            _ = try answer(to: .checkpointPrepared(checkpoint: publishing))
            self.publishing = nil
        } catch .refused(let reason) {
            self.publishing = nil
            throw .checkpointFailed(stage: publishing.stage, step: publishing.step, reason: reason)
        }
    }

    package func tell(_ message: WorkerMessage) throws(ControlError) {
        ask(message)
        _ = try answer(to: message)
    }

    package var isStopAsked: Bool { conversation.withLock(\.isStopAsked) }

    package func leave(_ ending: WorkerEnding) throws(ControlError) {
        // The coordinator asked for the stop, so it needs no message.
        guard ending == .finished else { return }
        try tell(.finished)
        close()
    }

    package func failed(_ status: ExitStatus, reason: String) {
        let message = WorkerMessage.failed(exitCode: status.rawValue, reason: WorkerMessage.cut(reason))
        ask(message)
        // If the coordinator does not get this message, it still learns the exit code of mpirun.
        _ = conversation.wait(seconds: 1) { $0.takeAnswer(to: message) }
        close()
    }

    private func ask(_ message: WorkerMessage) {
        conversation.withLock { $0.ask(message) }
        wakeup.signal()
    }

    private func close() {
        conversation.withLock { $0.close() }
        wakeup.signal()
    }

    private func answer(to message: WorkerMessage) throws(ControlError) -> Conversation.Answer {
        let waitingSince = monotonicSeconds()
        while true {
            let outcome = conversation.wait(seconds: 1) { conversation -> Result<Conversation.Answer, ControlError>? in
                if let reason = conversation.supersession { return .failure(.superseded(reason: reason)) }
                return conversation.takeAnswer(to: message).map { .success($0) }
            }
            if let outcome {
                guard case .failed(let reason) = try outcome.get() else { return try outcome.get() }
                throw .refused(reason: reason)
            }
            let heardAt = conversation.withLock(\.heardAt)
            let silence = monotonicSeconds() - max(heardAt, waitingSince)
            if silence > patienceSeconds {
                throw .coordinatorLost(endpoint: endpoint.description, seconds: Int(silence))
            }
        }
    }
}

/// The thread that owns a rank's socket. It sleeps until there is something to send or receive, so that training can
/// use the cores.
private struct LinkThread: Sendable {
    /// The thread waits this long for a connection before it checks whether the link was closed.
    private static let connectionMilliseconds = 100
    private static let machineBytes = MachineMemory.byteCount

    let endpoint: Endpoint
    let keys: ClientKeys?
    let identity: CoordinatorLink.Identity
    let conversation: WaitableLock<Conversation>
    let wakeup: WakeupEvent
    let collectives: CollectiveCounter
    let onSupersession: @Sendable (String) -> Void

    func run() {
        do {
            let socket = try DealerSocket(Context(), connectingTo: endpoint, keys: keys)
            while try turn(socket) {}
        } catch {
            // Nothing can be sent without a socket. The next request then throws `coordinatorLost`.
            StandardStream.error.write("control link of rank \(identity.rank): \(error)\n")
        }
    }

    /// Sends the messages that are due and takes in one that has arrived. Returns false once the link is closed.
    private func turn(_ socket: borrowing DealerSocket) throws(MessagingError) -> Bool {
        if conversation.withLock(\.isClosed) { return false }
        guard try socket.isConnected(timeoutMilliseconds: Self.connectionMilliseconds) else { return true }
        for message in conversation.withLock({ $0.messagesToSend(at: monotonicSeconds()) }) {
            try socket.send(
                ClientMessage.worker(
                    envelope: .init(
                        launchNumber: identity.launchNumber, rank: identity.rank, message: measured(message))))
        }
        do {
            let idleSeconds = conversation.withLock(\.nextDue) - monotonicSeconds()
            guard
                case .worker(let launchNumber, let message)? = try socket.receive(
                    ServerMessage.self, orUntil: wakeup,
                    timeoutMilliseconds: Int((max(0, idleSeconds) * 1000).rounded(.up))),
                launchNumber == identity.launchNumber || message.isSupersession
            else { return true }
            let supersession = conversation.withLock { conversation in
                conversation.receive(message, at: monotonicSeconds())
                return conversation.supersession
            }
            if let supersession { onSupersession(supersession) }
        } catch .unreadable {
            // A peer that uses another protocol counts as silent.
        }
        return true
    }

    /// Adds the present memory use and progress to a heartbeat. Returns any other message unchanged.
    private func measured(_ message: WorkerMessage) -> WorkerMessage {
        guard case .heartbeat(var heartbeat) = message else { return message }
        heartbeat.memory = ProcessMemory.now
        (heartbeat.machineBytes, heartbeat.transport) = (Self.machineBytes, Transport.ofProcess?.name)
        heartbeat.collectives = collectives.count
        heartbeat.isCompiling = ProgressDuringCompilation.isActive ? true : nil
        // A step of a large model takes minutes, and so do its files. So operations and pieces of files count as progress.
        heartbeat.progressCounter += OperationProfile.begunCount + FileProgress.count
        return .heartbeat(heartbeat: heartbeat)
    }
}

extension CoordinatorMessage {
    /// True for the only message that a coordinator sends to workers of another launch.
    fileprivate var isSupersession: Bool { if case .superseded = self { true } else { false } }
}
