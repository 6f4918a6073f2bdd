// The answers to commands, and the status.

extension Coordinator {
    mutating func control(_ request: ControlRequest, at now: Double) -> [Effect] {
        switch request {
        case .status: return [.answer(.status(run: status(at: now)))]
        case .stop:
            let (reply, effects) = stop(.command, at: now)
            return [.answer(reply)] + effects
        case .setRatio, .checkpointNow:
            let (reply, entries) = progress.request(request)
            return records(entries) + [.answer(reply)]
        }
    }

    /// Begins to save the state and end the run.
    mutating func stop(_ cause: Supervisor.StopCause, at now: Double) -> (reply: ControlReply, effects: [Effect]) {
        let (reply, entries) = progress.request(.stop)
        let effects = records(entries) + [note(.stopAsked(by: cause))]
        let next = effects + supervise(.stopAsked(cause), at: now)
        // Before its first stage, a launch has nothing to save.
        return (reply, progress.hasBegun(in: launchNumber) ? next : next + supervise(.nothingToDrain, at: now))
    }

    /// The run as `dmd2 status` shows it.
    package func status(at now: Double) -> RunStatus {
        var status = RunStatus(
            run: runName, state: shownState, launchNumber: launchNumber, pid: pid,
            restarts: .init(
                used: supervisor.restartsUsed, budget: supervisor.restartBudget ?? 0, lastCause: supervisor.lastCause),
            ranks: ranks(at: now), imagesPerSecond: lastSeenInStage?.imagesPerSecond ?? 0, message: message(at: now))
        status.goodput = Goodput(time, at: now)
        progress.describe(in: &status)
        if let speed = lastSeenInStage?.stepsPerSecond, speed > 0 {
            status.etaSeconds = Double(max(0, status.totalSteps - status.step)) / speed
        }
        status.checkpoint = checkpoints.newest(at: now)
        status.checkpointProblem = checkpointProblem
        status.slowRank = slowRank
        let transports = Set(membership.members.values.compactMap(\.heartbeat.transport)).sorted()
        if placement.hosts.count > 1, !transports.isEmpty { status.transport = transports.joined(separator: " and ") }
        return status
    }

    var slowRank: RunStatus.SlowRank? {
        guard let rank = stragglers.slowest, let member = membership.members[rank] else { return nil }
        return .init(rank: rank, host: member.host, slowdown: stragglers.slowdowns[rank, default: 1])
    }

    func waitingMessage(at now: Double) -> String {
        "waiting up to \(Int(Supervisor.hostWaitSeconds)) s for \(hosts.lack(at: now))"
    }

    private func ranks(at now: Double) -> [RunStatus.Rank] {
        membership.members.sorted { $0.key < $1.key }.map { rank, member in
            let age = now - member.heardAt
            return RunStatus.Rank(
                rank: rank, host: member.host, pid: member.pid,
                step: member.heartbeat.stage == progress.scheduler?.declaration.name ? member.heartbeat.step : 0,
                phase: member.heartbeat.phase, heartbeatAgeSeconds: age, suspected: age > limits.suspicion,
                memory: member.heartbeat.memory, slowdown: stragglers.slowdowns[rank])
        }
    }

    private var shownState: RunStatus.State {
        switch supervisor.state {
        case .idle, .launching: .launching
        case .running: .running
        case .waitingForHosts: .waitingForHosts
        case .draining: .draining
        case .resizing: .resizing
        case .reaping: .reaping
        case .backingOff: .backingOff
        case .ended(.done, _): .done
        case .ended: .failed
        }
    }

    private func message(at now: Double) -> String {
        switch supervisor.state {
        case .idle: "starting"
        case .launching: "waiting for \(placement.rankCount - membership.members.count) of \(placement.rankCount) ranks"
        case .waitingForHosts: waitingMessage(at: now)
        case .resizing(let reason): "finishing the granted steps and saving (\(reason))"
        case .running where hosts.growthDelaySeconds != nil: "there are more slots; the run grows if they stay"
        case .running: supervisor.lastCause.map { "restarted after: \($0)" } ?? "running"
        case .draining: "finishing the granted steps and saving, then stopping"
        case .reaping(let reason, _, _): "ending launch \(launchNumber): \(reason)"
        case .backingOff: "restarting after: \(supervisor.lastCause ?? "a failure")"
        case .ended(_, let message): message
        }
    }
}
