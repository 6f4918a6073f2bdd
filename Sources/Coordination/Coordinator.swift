/// The coordinator as a pure state machine: `handle(event, at:)` takes an event and returns the effects to carry out.
/// It has no clock, socket, file or process of its own, so a test can simulate years in a second.
package struct Coordinator: Sendable {
    package enum Event: Sendable {
        /// The program is ready to launch the workers.
        case started
        /// The program has taken over a running launch from a coordinator that died.
        case resumed
        case worker(WorkerEnvelope)
        case control(ControlRequest)
        /// The workers could not be launched at all.
        case launchImpossible(ExitStatus, reason: String)
        /// All processes of a launch have ended.
        case processesEnded(
            launchNumber: Int, Supervisor.ProcessEnd, detail: String, culprit: Supervisor.Culprit = Supervisor.Culprit()
        )
        /// Open MPI has complained about a connection between the ranks of a launch.
        case connectionFailed(launchNumber: Int, reason: String)
        /// The hosts were looked up again.
        case hostsFound([HostSlots])
        /// They could not be looked up.
        case hostsUnknown(reason: String)
        case published(PreparedCheckpoint, launchNumber: Int, path: String, manifestSHA256: String)
        case publishFailed(PreparedCheckpoint, launchNumber: Int, reason: String)
        /// A process that the launch depends on was stopped by a signal for `stoppedSeconds`, and has been resumed.
        case woken(_ process: String, stoppedSeconds: Double)
        /// The coordinator's process, or its machine, was suspended for `seconds`.
        case stoodStill(seconds: Double)
        /// A signal asks the run to save and end.
        case stopSignal
        /// A second Ctrl-C asks it to end at once.
        case killSignal
        case tick
    }

    /// What to do. Most cases concern the run folder, where `RunCoordinator` carries them out.
    package enum Effect: Equatable, Sendable {
        /// Verify and publish a checkpoint, then report with `published` or `publishFailed`.
        case publish(PreparedCheckpoint, launchNumber: Int)
        /// Remove what was written for a checkpoint that must not be published, then report with `publishFailed`.
        case giveUp(PreparedCheckpoint, launchNumber: Int, reason: String)
        /// Remove the checkpoints that are outdated now that this one is published.
        case removeOutdated(PreparedCheckpoint, launchNumber: Int)
        /// Set aside the checkpoints of a stage after this step, and report each.
        case withdraw(stage: String, after: Int)
        /// Write to the journal, before any effect that follows.
        case record(JournalEntry)
        case log(String)
        /// Show a line to the user who started the run.
        case announce(String, isRoutine: Bool = false)
        case program(ProgramEffect)

        package static func reply(_ message: CoordinatorMessage) -> Self { .program(.reply(message)) }
        package static func answer(_ reply: ControlReply) -> Self { .program(.answer(reply)) }
        package static func tellRankZero(_ message: CoordinatorMessage) -> Self { .program(.tellRankZero(message)) }
        package static func supervise(_ effect: Supervisor.Effect) -> Self { .program(.supervise(effect)) }
    }

    /// What only the program can do, which has the socket and the processes.
    package enum ProgramEffect: Equatable, Sendable {
        /// Answer the worker whose message is being handled.
        case reply(CoordinatorMessage)
        /// Answer the command whose request is being handled.
        case answer(ControlReply)
        /// Tell rank 0 of the current launch.
        case tellRankZero(CoordinatorMessage)
        /// Start, signal or end processes.
        case supervise(Supervisor.Effect)
    }

    let runName: String
    let pid: Int32
    let limits: Membership.Limits
    /// How often a stage may go on after a collapse.
    let setbackBudget: Int
    var supervisor: Supervisor
    var progress: RunProgress
    var membership: Membership
    /// The longest time until a launch was complete, in seconds; nil before the first.
    var slowestArrivalSeconds: Double?
    /// False if this coordinator took over the current launch from an earlier one.
    var launchedHere = true
    var hosts: HostPool
    var time: TimeLedger
    var isRedoing = false
    var hasWorked = false
    /// True once a launch of this coordinator has trained. It has then compared the prepared data with the originals.
    package internal(set) var hasTrained = false
    var stragglers = Stragglers()
    /// The hosts that were announced as slow during this launch.
    var slowHosts: Set<String> = []
    /// How often each host was lost.
    package internal(set) var losses: [String: Int] = [:]
    /// True if a wait for hosts was announced since a launch last worked.
    var hasAnnouncedWait = false
    /// Hosts from which ranks have been heard, and that have not been lost since.
    var provenHosts: Set<String> = []
    /// The names of the coordinator's own machine, which no launch has to reach.
    let ownHosts: Set<String>
    /// The cause of the last restart that was announced; nil once a launch has worked after it.
    var announcedCause: String?
    /// Why the hosts could not be looked up the last time; nil if they could.
    var hostsProblem: String?
    /// The hosts on which the ranks of the current launch run.
    package internal(set) var placement: RankPlacement
    var publishing: PreparedCheckpoint?
    var published: PreparedCheckpoint?
    var checkpoints: PublishedCheckpoints
    var checkpointProblem: String?
    var lastSeen = Heartbeat()
    /// The last heartbeat of rank 0, if it came from the current stage. Other stages have other speeds.
    var lastSeenInStage: Heartbeat? { lastSeen.stage == progress.scheduler?.declaration.name ? lastSeen : nil }
    /// A request for a window that waits for a decision about the ratio.
    var waitingRequest: (stage: String, firstStep: Int)?

    /// A coordinator for a run on the hosts of a pool. If `launch` is given, it takes over this launch, whose
    /// coordinator died.
    package init(
        runName: String, pid: Int32, hosts: HostPool, ownHosts: Set<String> = [], restartBudget: Int?,
        setbackBudget: Int = 0,
        history: History = History(), resuming launch: OrphanedLaunch? = nil,
        limits: Membership.Limits = Membership.Limits(), at now: Double = 0
    ) {
        self.runName = runName
        self.pid = pid
        self.hosts = hosts
        self.ownHosts = ownHosts
        self.limits = limits
        self.setbackBudget = setbackBudget
        time = history.time
        checkpoints = history.checkpoints
        progress = RunProgress(ratios: history.ratios, reached: history.reached, histories: history.updates)
        (progress.setbacks, progress.goals) = (history.setbacks, history.goals)
        guard let launch else {
            supervisor = Supervisor(lastLaunchNumber: history.lastLaunchNumber, restartBudget: restartBudget)
            placement = RankPlacement(ranksHere: 0)
            membership = Membership(size: 0, launchedAt: 0, limits: limits)
            return
        }
        supervisor = Supervisor(resuming: launch, restartBudget: restartBudget, at: now)
        progress.resume(launch)
        launchedHere = false
        placement = launch.placement
        (hasWorked, isRedoing) = (launch.hasWorked, launch.isRedoing)
        if launch.isComplete { provenHosts = Set(placement.hosts.map(\.name)) }
        var limits = limits
        // The ranks run already. They only have to report again.
        if launch.isComplete { limits.arrival = limits.death + limits.suspicion }
        membership = Membership(size: placement.rankCount, launchedAt: now, limits: limits)
    }

    /// A coordinator of a run of `rankCount` ranks on this machine.
    package init(runName: String, pid: Int32, rankCount: Int, restartBudget: Int?, lastLaunchNumber: Int = 0) {
        self.init(
            runName: runName, pid: pid, hosts: HostPool(ranksHere: rankCount), restartBudget: restartBudget,
            history: History(lastLaunchNumber: lastLaunchNumber))
    }

    package var launchNumber: Int { supervisor.launchNumber }

    /// The collapse that ended the current stage before its goal, or nil.
    package var collapse: Collapse? { progress.collapse }

    /// Handles one event and returns what to do, in order. `now` is in seconds on a monotonic clock.
    package mutating func handle(_ event: Event, at now: Double) -> [Effect] {
        switch event {
        case .started: return supervise(.started, at: now)
        case .resumed: return [note(.coordinatorResumed), .log("launch \(launchNumber): a new coordinator takes over")]
        case .worker(let envelope): return worker(envelope, at: now)
        case .control(let request): return control(request, at: now)
        case .launchImpossible(let status, let reason): return launchImpossible(status, reason, at: now)
        case .processesEnded(let launchNumber, let end, let detail, let culprit):
            return processesEnded(launchNumber, end, detail: detail, culprit: culprit, at: now)
        case .connectionFailed(let ended, let reason):
            if ended == launchNumber { membership.networkProblem = reason }
            return [.log("launch \(ended): \(reason)")]
        case .hostsFound(let found):
            hosts.found(found)
            hostsProblem = nil
            return []
        case .hostsUnknown(let reason): return hostsUnknown(reason)
        case .published(let checkpoint, let launchNumber, let path, let sha256):
            return published(checkpoint, in: launchNumber, path: path, sha256: sha256, at: now)
        case .publishFailed(let checkpoint, let launchNumber, let reason):
            return publishFailed(checkpoint, launchNumber, reason: reason)
        case .woken(let process, let seconds):
            return survived(
                .processWoken(process: process, seconds: seconds),
                "\(process) was stopped by a signal for \(Int(seconds.rounded())) s, and resumed")
        case .stoodStill(let seconds):
            return survived(
                .stoodStill(process: "the coordinator", seconds: seconds),
                "the coordinator was frozen for \(Int(seconds.rounded())) s")
        case .stopSignal: return stop(.signal, at: now).effects
        case .killSignal: return supervise(.killAsked, at: now)
        case .tick: return tick(at: now)
        }
    }

    /// Records an event of the current launch in the journal.
    func note(_ event: RunEvent) -> Effect { .record(.event(launchNumber: launchNumber, event)) }

    func records(_ entries: [JournalEntry]) -> [Effect] { entries.map(Effect.record) }
}
