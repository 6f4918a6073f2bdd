/// The restart policy, as a state machine: waiting for hosts → launching → running → draining or resizing → reaping →
/// backing off → ended. The program carries out the effects and reports what happened. Times are seconds on a monotonic
/// clock.
package struct Supervisor: Sendable {
    /// The origin of a request to stop the run. It decides how the program exits.
    package enum StopCause: String, Codable, Sendable {
        /// `dmd2 stop`: the run counts as done.
        case command
        /// A signal, which batch systems send before they reclaim the machine. The run should be continued later.
        case signal
    }

    /// How a launch ended, according to mpirun's exit.
    package enum ProcessEnd: Codable, Equatable, Sendable {
        /// mpirun exited with this code.
        case exited(code: Int32)
        /// A signal killed mpirun.
        case signalled(number: Int32)
        /// The launch monitor died first, so nobody saw mpirun's exit.
        case unseen
    }

    /// The rank or host that ended a launch, according to mpirun.
    package struct Culprit: Codable, Equatable, Sendable {
        /// The rank that ended first.
        package var rank: Int?
        /// The host it lost.
        package var host: String?
        /// What the rank said before it ended.
        package var reason: String?

        package init(rank: Int? = nil, host: String? = nil, reason: String? = nil) {
            (self.rank, self.host, self.reason) = (rank, host, reason)
        }
    }

    package enum Event: Equatable, Sendable {
        /// The program is ready to launch.
        case started
        case ranksComplete
        /// A checkpoint was published or a stage was finished. The count of restarts begins again.
        case progressed
        /// Rank 0 says that all stages are complete.
        case finished
        /// A rank says why it leaves.
        case workerFailed(rank: Int, host: String? = nil, exitCode: Int32, reason: String)
        /// A rank is dead or hung. `isHost` means that all ranks of a host are; then the restart does not count.
        case rankLost(reason: String, isHost: Bool = false)
        /// The run should go on with other ranks: the granted steps are completed and saved first.
        case resizeWanted(reason: String)
        /// Training has collapsed, so further steps are useless.
        case collapsed(reason: String)
        /// Training has collapsed, and another launch goes on from an earlier state. This restart does not count.
        case setback(reason: String)
        /// The workers could not be launched at all.
        case launchImpossible(ExitStatus, reason: String)
        /// All processes of this launch have ended.
        case processesEnded(launchNumber: Int, ProcessEnd, detail: String, culprit: Culprit = Culprit())
        case stopAsked(StopCause)
        /// The run should end at once, without saving.
        case killAsked
        /// While draining or resizing: the workers have nothing to save, or cannot save for minutes. So waiting is pointless.
        case nothingToDrain
        case tick
    }

    package enum Effect: Equatable, Sendable {
        /// Start the ranks, as a launch with this number.
        case launch(launchNumber: Int)
        /// End the processes of the launch. They have nothing left to save.
        case kill(launchNumber: Int)
        case end(ExitStatus, message: String)
    }

    /// Where the supervisor is. Deadlines are times.
    package enum State: Equatable, Sendable {
        case idle
        /// A launch is due, but there are too few slots.
        case waitingForHosts(deadline: Double)
        /// The ranks have not all said hello.
        case launching
        /// All ranks have said hello.
        case running
        /// The run is to stop. The granted steps are completed and saved first.
        case draining(StopCause)
        /// The next launch is to have other ranks. The granted steps are completed and saved first.
        case resizing(reason: String)
        /// The processes are being killed for `reason`, and again at the deadline. `isHost`: a host was lost.
        case reaping(reason: String, deadline: Double, isHost: Bool = false)
        /// Waiting for the time of the next launch.
        case backingOff(until: Double)
        case ended(ExitStatus, message: String)
    }

    /// Time between two attempts to kill processes, seconds.
    package static let reapSeconds = 1.0
    /// How long a launch may wait for hosts, seconds.
    package static let hostWaitSeconds = 600.0
    /// After a launch has been complete, later ones may be impossible for this long, for example because a disk is
    /// full. The second number is the time between two attempts. Both are seconds.
    package static let impossibleSeconds = 600.0
    package static let impossibleRetrySeconds = 5.0
    /// How long mpirun may outlive its finished ranks, seconds.
    package static let finishSeconds = 30.0

    package private(set) var state = State.idle
    /// Number of the current launch; strictly increasing, also over runs of the program.
    package private(set) var launchNumber: Int
    /// Restarts since the last progress.
    package private(set) var restartsUsed = 0
    /// How many of those are allowed; nil: the end of a launch is the end of the run.
    package let restartBudget: Int?
    /// True if the run was asked to stop and ended without saving its newest state.
    package private(set) var hasLostState = false
    /// Why the last failed launch ended.
    package private(set) var lastCause: String?
    /// Whether there are enough slots for a launch. `Coordinator` sets it before each event.
    package var hostsSuffice = true
    /// Why the newest state was not saved, or nil if it was. `Coordinator` sets it before each event.
    package var saveProblem: String?

    private var reportedFailure: (exitCode: Int32, reason: String)?
    private var finishedAt: Double?
    private var collapse: String?
    private var setback: String?
    private var stopCause: StopCause?
    private var hasNothingToSave = false
    private var hasBeenComplete = false
    private var impossibleSince: Double?
    /// When each host was lost for the first time.
    private var firstLosses: [String: Double] = [:]

    /// True while the ranks of a launch are expected to work.
    package var isRunningOrLaunching: Bool {
        switch state {
        case .launching, .running, .draining, .resizing: true
        case .idle, .waitingForHosts, .reaping, .backingOff, .ended: false
        }
    }

    /// A supervisor whose first launch gets the number after `lastLaunchNumber`.
    package init(lastLaunchNumber: Int, restartBudget: Int?) {
        launchNumber = lastLaunchNumber
        self.restartBudget = restartBudget
    }

    /// A supervisor of a launch that runs already.
    package init(resuming launch: OrphanedLaunch, restartBudget: Int?, at now: Double) {
        launchNumber = launch.launchNumber
        self.restartBudget = restartBudget
        restartsUsed = launch.restartsUsed
        lastCause = launch.lastCause
        reportedFailure = launch.failure.map { ($0.exitCode, $0.reason) }
        finishedAt = launch.isFinished ? now : nil
        stopCause = launch.stopCause
        hasBeenComplete = launch.isComplete
        if let stopCause {
            state = .draining(stopCause)
        } else if let reason = launch.resizeReason {
            state = .resizing(reason: reason)
        } else {
            state = launch.isComplete ? .running : .launching
        }
    }

    /// Takes in one event and says what to do. Events may be late, lost or doubled.
    package mutating func handle(_ event: Event, at now: Double) -> [Effect] {
        if case .ended = state { return [] }
        switch event {
        case .started: return state == .idle ? launch(at: now) : []
        case .ranksComplete:
            hasBeenComplete = true
            impossibleSince = nil
            if state == .launching { state = .running }
        case .progressed:
            restartsUsed = 0
        case .finished:
            finishedAt = finishedAt ?? now
        case .workerFailed(let rank, let host, let exitCode, let reason):
            // The first report names the cause; the others follow from it.
            let place = host.map { " on \($0)" } ?? ""
            if reportedFailure == nil { reportedFailure = (exitCode, "rank \(rank)\(place): \(reason)") }
        case .rankLost(let reason, let isHost): return reap(reason: reason, isHost: isHost, at: now)
        case .resizeWanted(let reason):
            if state == .running { state = .resizing(reason: reason) }
        case .collapsed(let reason):
            collapse = collapse ?? reason
            return reap(reason: reason, at: now)
        case .setback(let reason):
            setback = reason
            return reap(reason: reason, at: now)
        case .launchImpossible(let status, let reason): return launchImpossible(status, reason, at: now)
        case .processesEnded(let ended, let processEnd, let detail, let culprit):
            return ended == launchNumber ? processesEnded(processEnd, detail: detail, culprit: culprit, at: now) : []
        case .stopAsked(let cause): return stop(cause, at: now)
        case .killAsked:
            let end = stop(.signal, at: now)
            return end.isEmpty ? reap(reason: "stopped without saving", at: now) : end
        case .nothingToDrain:
            // An evaluation cannot change its ranks half-way. It finishes with those it has.
            if case .resizing = state { state = .running }
            // A launcher would take a killed rank for a failure.
            guard case .draining = state, restartBudget != nil else { return [] }
            hasNothingToSave = true
            return reap(reason: "stopped", at: now)
        case .tick: return tick(at: now)
        }
        return []
    }

    private mutating func launch(at now: Double) -> [Effect] {
        if restartBudget == nil, let lastCause {
            return end(.stoppedResumable, "\(lastCause); the same command continues the run")
        }
        guard hostsSuffice else {
            if case .waitingForHosts = state { return [] }
            state = .waitingForHosts(deadline: now + Self.hostWaitSeconds)
            return []
        }
        launchNumber += 1
        state = .launching
        reportedFailure = nil
        return [.launch(launchNumber: launchNumber)]
    }

    /// Ends the run if a launch cannot start. But if an earlier launch was complete, it waits and tries again for a
    /// while. Something that the first launch lacks is missing for good. Later, the missing thing may come back, such
    /// as space on a disk.
    private mutating func launchImpossible(_ status: ExitStatus, _ reason: String, at now: Double) -> [Effect] {
        let since = impossibleSince ?? now
        guard hasBeenComplete, stopCause == nil, now - since < Self.impossibleSeconds else {
            return end(status, reason)
        }
        impossibleSince = since
        lastCause = reason
        state = .backingOff(until: now + Self.impossibleRetrySeconds)
        return []
    }

    private mutating func end(_ status: ExitStatus, _ message: String) -> [Effect] {
        state = .ended(status, message: message)
        return [.end(status, message: message)]
    }

    private mutating func stop(_ cause: StopCause, at now: Double) -> [Effect] {
        stopCause = stopCause ?? cause
        switch state {
        case .idle, .backingOff, .waitingForHosts: return end(cause == .command ? .done : .stoppedResumable, "stopped")
        case .launching, .running, .resizing:
            state = .draining(cause)
            return []
        case .draining, .reaping, .ended: return []
        }
    }

    private mutating func reap(reason: String, isHost: Bool = false, at now: Double) -> [Effect] {
        guard isRunningOrLaunching else { return [] }
        state = .reaping(reason: reason, deadline: now + Self.reapSeconds, isHost: isHost)
        return [.kill(launchNumber: launchNumber)]
    }

    private mutating func tick(at now: Double) -> [Effect] {
        switch state {
        case .reaping(let reason, let deadline, let isHost) where now >= deadline:
            // A rank may have started since, or mpirun may not have been known yet.
            state = .reaping(reason: reason, deadline: now + Self.reapSeconds, isHost: isHost)
            return [.kill(launchNumber: launchNumber)]
        case .backingOff(let until) where now >= until: return launch(at: now)
        case .waitingForHosts where hostsSuffice: return launch(at: now)
        case .waitingForHosts(let deadline) where now >= deadline:
            return end(.stoppedResumable, "not enough hosts for a launch within \(Int(Self.hostWaitSeconds)) s")
        case .launching, .running, .draining, .resizing:
            guard let finishedAt, now >= finishedAt + Self.finishSeconds else { return [] }
            return reap(reason: "mpirun did not exit within \(Int(Self.finishSeconds)) s of its ranks", at: now)
        default: return []
        }
    }

    private mutating func processesEnded(
        _ processEnd: ProcessEnd, detail: String, culprit: Culprit, at now: Double
    ) -> [Effect] {
        if let collapse { return end(.collapsed, collapse) }
        if let reason = setback.take() {
            if let stopCause { return end(stopCause == .command ? .done : .stoppedResumable, reason) }
            (lastCause, finishedAt, state) = (reason, nil, .backingOff(until: now))
            return launch(at: now)
        }
        if finishedAt != nil, processEnd == .exited(code: 0) { return end(.done, "finished") }
        let cause = describe(processEnd, detail: detail, culprit: culprit)
        switch state {
        case .idle, .backingOff, .waitingForHosts, .ended: return []
        case .draining(let stopCause):
            let isOrderly = isOrderlyStop(processEnd)
            let status = isOrderly && stopCause == .command ? ExitStatus.done : .stoppedResumable
            guard let problem = isOrderly ? saveProblem : cause else { return end(status, "stopped, state is saved") }
            hasLostState = true
            return end(
                isOrderly ? status : permanentStatus(processEnd) ?? status,
                "stopped, but the last save failed: \(problem)")
        case .resizing(let reason):
            guard isOrderlyStop(processEnd) else { return failed(processEnd, cause: cause, culprit: culprit, at: now) }
            lastCause = reason
            return launch(at: now)
        case .reaping(let reason, _, let isHost):
            if finishedAt != nil { return end(.done, "finished; \(reason)") }
            if let stopCause {
                return end(hasNothingToSave && stopCause == .command ? .done : .stoppedResumable, reason)
            }
            return restart(cause: reason, lostHost: isHost ? culprit.host ?? reason : nil, at: now)
        case .launching, .running: return failed(processEnd, cause: cause, culprit: culprit, at: now)
        }
    }

    private mutating func failed(
        _ processEnd: ProcessEnd, cause: String, culprit: Culprit, at now: Double
    ) -> [Effect] {
        if let status = permanentStatus(processEnd) { return end(status, cause) }
        let lostHost = culprit.host ?? (processEnd == Self.hostLost ? cause : nil)
        return restart(cause: cause, lostHost: lostHost, at: now)
    }

    private mutating func restart(cause: String, lostHost: String?, at now: Double) -> [Effect] {
        lastCause = cause
        guard let restartBudget else { return launch(at: now) }
        // The loss of a host says nothing about whether the run can make progress on the others.
        if let lostHost {
            let firstLoss = firstLosses[lostHost] ?? now
            firstLosses[lostHost] = firstLoss
            if !hasBeenComplete, now - firstLoss >= Self.hostWaitSeconds {
                return end(.stoppedResumable, "no launch could reach all of its hosts; last cause: \(cause)")
            }
            return launch(at: now)
        }
        guard restartsUsed < restartBudget else {
            return end(
                .gaveUp,
                "gave up after \(counted(restartsUsed, "restart")) without a new checkpoint; last cause: \(cause)")
        }
        restartsUsed += 1
        // The first restart is immediate. Then 1, 2, 4 … seconds pass, in case the problem goes away by itself.
        let delay = restartsUsed == 1 ? 0 : Double(1 << min(restartsUsed - 2, 5))
        state = .backingOff(until: now + delay)
        return tick(at: now)
    }

    /// True if the workers left because they were told to, and with their state saved.
    private func isOrderlyStop(_ processEnd: ProcessEnd) -> Bool {
        reportedFailure == nil
            && [ExitStatus.done, .stoppedResumable].contains { processEnd == .exited(code: $0.rawValue) }
    }

    /// Returns a worker's exit status if a restart would end the same way, or if no restart will follow.
    private func permanentStatus(_ processEnd: ProcessEnd) -> ExitStatus? {
        let codes =
            switch processEnd {
            case .exited(let code): [reportedFailure?.exitCode, code]
            case .signalled, .unseen: [reportedFailure?.exitCode]
            }
        return codes.compactMap { $0.flatMap(ExitStatus.init(rawValue:)) }.first {
            $0.isPermanent || restartBudget == nil
        }
    }

    /// The first cause in one clause. A rank that was killed by a signal could not report, and the reports of the
    /// others are only consequences.
    private func describe(_ processEnd: ProcessEnd, detail: String, culprit: Culprit) -> String {
        if processEnd.rankSignal == nil, let reportedFailure { return reportedFailure.reason }
        let what =
            switch processEnd {
            case Self.hostLost: "mpirun lost the connection to \(culprit.host.map { "host \($0)" } ?? "a host")"
            case .exited(let code):
                if let signal = processEnd.rankSignal {
                    "\(culprit.rank.map { "rank \($0)" } ?? "a rank") was killed by signal \(signal)"
                } else if let host = culprit.host {
                    "cannot reach host \(host)" + (detail.isEmpty ? ": mpirun exited with code \(code)" : "")
                } else {
                    "the workers exited with code \(code)"
                }
            case .signalled(let number): "mpirun was killed by signal \(number)"
            case .unseen: "the launch monitor died"
            }
        return detail.isEmpty ? what : "\(what) (\(detail))"
    }

    /// How mpirun exits when it loses its daemon on another host.
    private static let hostLost = ProcessEnd.exited(code: 205)
}

extension Supervisor.ProcessEnd {
    /// The signal that killed a rank, from mpirun's exit code.
    fileprivate var rankSignal: Int32? {
        guard case .exited(let code) = self, code > 128, code < 160 else { return nil }
        return code - 128
    }
}
