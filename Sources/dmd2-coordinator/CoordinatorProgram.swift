import DMDCoordination
import DMDFiles
import DMDPages
import DMDRuns
import Foundation
import Logging

/// Supervises a run: connects its coordinator with the socket and the processes. The caller's thread owns them all.
/// Processes and checkpoints report to it through the inbox.
struct CoordinatorProgram: ~Copyable {
    private let folder: OwnedRunFolder
    private let logger: Logger
    private let socket: RouterSocket
    private let endpoint: String
    private let keys: String?
    private let server: StatusServer?
    private let processes: WorkerProcesses
    private let hosts: HostDiscovery?
    private let lostHosts: LostHosts
    private let firstEvent: Coordinator.Event
    private let inbox: Inbox
    private var coordinator: RunCoordinator
    private var rankZero: RouterSocket.Peer?
    private var outcome: (ExitStatus, String)?
    private var rateLimitedLog = RateLimitedLog()
    private var clock: WorkingClock
    private var observedAt = -Double.infinity
    private var shownStatus: (frames: [[UInt8]], atSeconds: Double)?

    /// A status is reused for this long, while only routine events come. Writing its JSON is the slowest part of an answer, and
    /// training needs the cores.
    private static let statusLifeSeconds = 0.1

    /// The loop waits at most this long for a message or an event. It looks for ended processes and signals between
    /// waits.
    private static let idleMilliseconds = 100

    /// Seconds between two observations of the run for the HTTP pages.
    private static let observationSeconds = 0.5

    /// Opens the journal. Takes over, or ends, the launch that a killed coordinator may have left running. It takes
    /// over a launch that was asked to stop only if this coordinator replaces the killed one (`finishesStop`). With
    /// `ratioIsTyped`, the configuration's ratio replaces one from `dmd2 set`.
    init(
        configuration: RunSettings, hosts: HostDiscovery?, folder: OwnedRunFolder, launch: LaunchPlan,
        socket: consuming RouterSocket, server: StatusServer?, finishesStop: Bool, ratioIsTyped: Bool
    ) throws {
        let journal = try Journal.writing(path: folder.layout.journal)
        let inbox = try Inbox()
        let endpoint = configuration.coordinator.reached(bound: socket.endpoint).description
        let processes = WorkerProcesses(plan: launch, endpoint: endpoint, layout: folder.layout, inbox: inbox)
        let earlier = try EarlierLaunch.adoptable(
            in: folder.layout, reachedAt: endpoint, plan: launch, journal: journal, finishesStop: finishesStop)
        var history = try journal.history(after: folder.layout.lastLoggedLaunch)
        if ratioIsTyped { history.yieldToDeclaredRatio() }
        let state = try Self.coordinator(
            configuration, hosts: try hosts?.find(), launch: launch, history: history,
            resuming: try earlier.map { try journal.liveLaunch($0.order.launchNumber, on: $0.order.placement) })
        if let earlier { processes.adopt(earlier) }
        let logger = try FileLog.logger(path: folder.layout.coordinatorLog)
        coordinator = RunCoordinator(
            state, owning: folder, journal: journal, log: { logger.info("\($0)") },
            tell: { note in
                logger.notice("\(note.text)")
                tell(note)
            }, post: inbox.post)
        lostHosts = LostHosts(mpirun: launch.mpirun)
        hosts?.watch(inbox, leavingOut: lostHosts)
        firstEvent = earlier == nil ? .started : .resumed
        // Commands may be given in another folder, so the path must be absolute.
        keys = configuration.coordinator.keyFolder.map { URL(fileURLWithPath: $0.path).path }
        (self.folder, self.hosts, self.processes, self.inbox) = (folder, hosts, processes, inbox)
        (self.logger, self.endpoint, self.server) = (logger, endpoint, server)
        self.socket = socket
        clock = WorkingClock(startingAt: monotonicSeconds())
    }

    private static func coordinator(
        _ configuration: RunSettings, hosts: [HostSlots]?, launch plan: LaunchPlan, history: Coordinator.History,
        resuming: OrphanedLaunch?
    ) throws -> Coordinator {
        let launch = configuration.launch
        var policy = HostPool.Policy(sizes: plan.sizes, growAfterSeconds: launch.growAfterSeconds)
        policy.growsBeyond = launch.grows
        policy.microbatches = plan.microbatches
        if launch.memoryGiB > 0 { policy.givenBytes = launch.memoryBytes }
        // A login node says nothing about the others.
        if hosts?.contains(where: { ThisMachine.answers(to: $0.name) }) == true {
            policy.assumedBytes = launch.memoryBytes
        }
        let pool = hosts.map { HostPool($0, policy: policy) } ?? HostPool(ranksHere: launch.ranks)
        return Coordinator(
            runName: configuration.run.name, pid: getpid(), hosts: pool, ownHosts: ThisMachine.names,
            restartBudget: plan.mpirun == nil ? nil : configuration.coordinator.maxRestartsWithoutProgress,
            setbackBudget: configuration.coordinator.setbacks, history: history, resuming: resuming,
            at: monotonicSeconds())
    }

    /// Runs until the run is over, and says how it went.
    consuming func run() throws -> (ExitStatus, String) {
        TerminationSignals.startCounting()
        var signals = StopSignals()
        var (signalsSeen, interruptsSeen) = (0, 0)
        try handle(firstEvent, from: nil)
        // Commands also reach a run that waits for hosts.
        announceAddress()
        while true {
            if processes.look(at: monotonicSeconds()) { announceAddress() }
            for event in inbox.take() { try handle(event, from: nil) }
            while signalsSeen < TerminationSignals.count {
                signalsSeen += 1
                let isInterrupt = interruptsSeen < TerminationSignals.interruptCount
                if isInterrupt { interruptsSeen += 1 }
                let wish = signals.wish(isInterrupt: isInterrupt, at: monotonicSeconds())
                if let wish { try handle(wish == .stop ? .stopSignal : .killSignal, from: nil) }
            }
            try handle(.tick, from: nil)
            lostHosts.note(coordinator.state.losses)
            observe()
            if let outcome {
                try? FileManager.default.removeItem(atPath: folder.layout.coordinatorAddress)
                hosts?.stop()
                announceWeights()
                coordinator.finish()
                return outcome
            }
            try receive()
        }
    }

    /// Waits a moment for a message and handles all that are there.
    private mutating func receive() throws {
        var timeoutMilliseconds = Self.idleMilliseconds
        while let delivery = try socket.receive(
            ClientMessage.self, orUntil: inbox.wakeup, timeoutMilliseconds: timeoutMilliseconds)
        {
            timeoutMilliseconds = 0
            switch delivery.message {
            case .success(let message) where !message.isAllowed(to: delivery.role):
                coordinator.counters.note(.forbidden)
                try refuse(message, from: delivery)
            case .success(.control(let request)):
                coordinator.counters.note(.command)
                try handle(.control(request), from: delivery.peer)
            case .success(.worker(let envelope)):
                coordinator.counters.note(.worker)
                if envelope.rank == 0, envelope.launchNumber == coordinator.state.launchNumber {
                    rankZero = delivery.peer
                }
                try handle(.worker(envelope), from: delivery.peer)
            case .failure(let error):
                coordinator.counters.note(.unreadable)
                warn("\(error)")
                try socket.send(ServerMessage.unreadable(reason: error.description), to: delivery.peer)
            }
        }
    }

    /// Gives a new observation to the server of the pages, if there is one. This happens often enough for the run to
    /// count as alive.
    private mutating func observe() {
        let now = monotonicSeconds()
        guard let server, now - observedAt >= Self.observationSeconds else { return }
        observedAt = now
        let attributes = try? FileManager.default.attributesOfItem(atPath: folder.layout.journal)
        server.show(
            RunObservation(
                status: coordinator.state.status(at: now - clock.stoodStill), counters: coordinator.counters,
                journalBytes: attributes?[.size] as? Int ?? 0, takenAt: now))
    }

    /// Refuses a message that its key does not allow. The log notes it, and a command gets the reason as an answer.
    private mutating func refuse(_ message: ClientMessage, from delivery: RouterSocket.Delivery<ClientMessage>) throws {
        let role = delivery.role?.rawValue ?? ""
        warn("refused: a message that the \(role) key does not allow")
        guard case .control = message else { return }
        let reason = "the \(role) key may not do this; use a folder with control.secret"
        try socket.send(ServerMessage.control(reply: .refused(reason: reason)), to: delivery.peer)
    }

    private mutating func warn(_ text: String) {
        if let line = rateLimitedLog.line(text, at: monotonicSeconds()) { logger.warning("\(line)") }
    }

    private mutating func handle(_ event: Coordinator.Event, from peer: RouterSocket.Peer?) throws {
        if !event.isRoutine { shownStatus = nil }
        let (now, standstill) = clock.read(monotonicSeconds())
        if let standstill {
            let effects = try coordinator.handle(.stoodStill(seconds: standstill), at: now)
            for effect in effects { try perform(effect, for: nil) }
        }
        for effect in try coordinator.handle(event, at: now) { try perform(effect, for: peer) }
    }

    private mutating func perform(_ effect: Coordinator.ProgramEffect, for peer: RouterSocket.Peer?) throws {
        switch effect {
        case .reply(let message): if let peer { try send(message, to: peer) }
        case .answer(let reply): if let peer { try answer(reply, to: peer) }
        case .tellRankZero(let message): if let rankZero { try send(message, to: rankZero) }
        case .supervise(.launch(let launchNumber)):
            rankZero = nil
            processes.launch(
                launchNumber: launchNumber, on: coordinator.state.placement, isRestart: coordinator.state.hasTrained)
            announceAddress()
        case .supervise(.kill(let launchNumber)): processes.kill(launchNumber: launchNumber)
        case .supervise(.end(let status, let message)):
            logger.info("ended with status \(status.rawValue): \(message)")
            outcome = (status, message)
        }
    }

    private mutating func answer(_ reply: ControlReply, to peer: RouterSocket.Peer) throws {
        guard case .status = reply else {
            try socket.send(ServerMessage.control(reply: reply), to: peer)
            return
        }
        let now = monotonicSeconds()
        if let shownStatus, now - shownStatus.atSeconds < Self.statusLifeSeconds {
            try socket.send(frames: shownStatus.frames, to: peer)
        } else {
            do {
                let frames = try WireFormat.frames(of: ServerMessage.control(reply: reply))
                shownStatus = (frames, now)
                try socket.send(frames: frames, to: peer)
            } catch .tooLarge(let bytes) {
                // Workers may have reported more than fits. That must not end the run.
                let refusal = ControlReply.refused(
                    reason: "the status has \(bytes) bytes, more than a message may have")
                try socket.send(ServerMessage.control(reply: refusal), to: peer)
            }
        }
    }

    private func send(_ message: CoordinatorMessage, to peer: RouterSocket.Peer) throws {
        try socket.send(ServerMessage.worker(launchNumber: coordinator.state.launchNumber, message: message), to: peer)
    }

    /// Writes `coordinator.json`: at the start, when a launch is ordered, and again when it has a process group.
    private func announceAddress() {
        let address = CoordinatorAddress(
            endpoint: endpoint, pid: getpid(), launchNumber: coordinator.state.launchNumber,
            processGroup: processes.processGroup, host: ThisMachine.name, keys: keys, http: server?.address,
            folderInode: folder.layout.inode)
        do {
            try RecordFile.write(address, to: folder.layout.coordinatorAddress)
        } catch {
            // The run does not need the file, but commands will not find the run.
            logger.error("\(error)")
        }
    }

    /// Prints the hashes of the weights. The last launch names those of all stages.
    private func announceWeights() {
        for line in RankOutput.weightsLines(inLogs: folder.layout.logs(ofLaunch: coordinator.state.launchNumber)) {
            StandardStream.output.write("\(line)\n")
        }
    }
}

extension Coordinator.Event {
    fileprivate var isRoutine: Bool {
        switch self {
        case .tick, .control(.status): true
        case .worker(let envelope): if case .heartbeat = envelope.message { true } else { false }
        default: false
        }
    }
}
