// Launches, hosts and time.

extension Coordinator {
    /// All processes of a launch have ended. Decides which host is to blame and what to do next.
    mutating func processesEnded(
        _ ended: Int, _ end: Supervisor.ProcessEnd, detail: String, culprit: Supervisor.Culprit, at now: Double
    ) -> [Effect] {
        guard ended == launchNumber else { return [] }
        var culprit = culprit
        if let rank = culprit.rank, let reason = culprit.reason, case .exited(let code) = end {
            // The last words of a rank count as its report, which may not have arrived.
            _ = workerFailed(rank: rank, exitCode: code, reason: reason, at: now)
        }
        let isStarting = supervisor.state == .launching && !membership.isComplete
        let unproven = unprovenHosts
        let host = culprit.rank.flatMap(placement.host(ofRank:))
        if let named = culprit.host, !placement.hosts.contains(where: { $0.name == named }) {
            // Open MPI 5 calls a machine as it calls itself.
            culprit.host =
                placement.hosts.first { $0.name.hasPrefix(named + ".") }?.name
                ?? membership.members.values.min { $0.heardAt < $1.heardAt }?.host ?? named
        }
        if let host = culprit.host {
            lose(host, at: now)
        } else if isStarting, culprit.reason != nil, let host, !provenHosts.contains(host), !isOwn(host) {
            // A rank that cannot even start there will not start there later.
            culprit.host = host
            lose(host, at: now)
        } else if isStarting, culprit == Supervisor.Culprit(), !unproven.isEmpty {
            // mpirun does not say which host it could not reach; those that worked before are not to blame.
            culprit.host = unproven.joined(separator: ", ")
            for host in unproven { lose(host, at: now) }
        } else if let host, supervisor.isRunningOrLaunching {
            hosts.blame(host, isLost: false, at: now)
        }
        let silentSeconds = membership.secondsSinceProgress(at: now)
        time.note(.processesEnded(silentSeconds: silentSeconds), at: now)
        progress.noteReached()
        let next = supervise(
            .processesEnded(launchNumber: ended, end, detail: detail, culprit: culprit), at: now)
        let cause =
            switch supervisor.state {
            // Giving up is a consequence of the launch's end, not its cause.
            case .ended(.gaveUp, let message): supervisor.lastCause ?? message
            case .ended(_, let message): message
            default: supervisor.lastCause ?? "ended"
            }
        // `launchNumber` may already be that of the next launch.
        let event = RunEvent.launchEnded(cause: cause, silentSeconds: silentSeconds, step: progress.step)
        return [.record(.event(launchNumber: ended, event)), .log("launch \(ended): \(cause)")] + next
    }

    /// A launch could not be made: the run ends, or tries again.
    mutating func launchImpossible(_ status: ExitStatus, _ reason: String, at now: Double) -> [Effect] {
        let next = supervise(.launchImpossible(status, reason: reason), at: now)
        guard case .backingOff = supervisor.state else { return next }
        time.note(.processesEnded(silentSeconds: 0), at: now)
        progress.noteReached()
        return [
            note(.launchEnded(cause: reason, step: progress.step)),
            .log("launch \(launchNumber): \(reason)"),
        ] + next
    }

    /// Looks for ranks that are silent or stand still, and for hosts that came or went.
    mutating func tick(at now: Double) -> [Effect] {
        guard supervisor.isRunningOrLaunching,
            let loss = membership.loss(at: now, isPublishing: publishing != nil)
        else {
            return resize(at: now) + supervise(.tick, at: now)
        }
        let host = loss.host ?? placement.host(ofRank: loss.rank)
        let isHost = loss.host != nil || host.map(unprovenHosts.contains) ?? false
        if let host { isHost ? lose(host, at: now) : hosts.blame(host, isLost: false, at: now) }
        time.note(.troubleKnown(silentSeconds: loss.silentSeconds), at: now)
        let event = RunEvent.rankLost(rank: loss.rank, reason: loss.reason, silentSeconds: loss.silentSeconds)
        return [note(event), .log(loss.reason)]
            + supervise(.rankLost(reason: loss.reason, isHost: isHost), at: now)
    }

    /// The hosts of this launch that never worked, if others did. If no host ever worked and the launch runs on this
    /// machine and one other host, it is that other host.
    private var unprovenHosts: [String] {
        let unproven = placement.hosts.map(\.name).filter { !provenHosts.contains($0) }
        guard unproven.count == placement.hosts.count else { return unproven }
        let others = unproven.filter { !isOwn($0) }
        return others.count == 1 && others.count < unproven.count ? others : []
    }

    /// True for a name of the coordinator's own machine, with or without its domain.
    private func isOwn(_ host: String) -> Bool {
        ownHosts.contains(host) || host.split(separator: ".").first.map { ownHosts.contains(String($0)) } ?? false
    }

    private mutating func lose(_ host: String, at now: Double) {
        provenHosts.remove(host)
        losses[host, default: 0] += 1
        hosts.blame(host, isLost: true, at: now)
    }

    /// Keeps the known hosts if the lookup fails. Reports the same reason once, not every second.
    mutating func hostsUnknown(_ reason: String) -> [Effect] {
        guard reason != hostsProblem else { return [] }
        hostsProblem = reason
        let line = "cannot update the host list, so the previous one stays in use: \(reason)"
        return [note(.hostsUnknown(reason: reason)), .log(line), .announce(line)]
    }

    /// Gives hosts back at once, leaves out a slow one, and takes more once they have been there for long enough.
    private mutating func resize(at now: Double) -> [Effect] {
        guard supervisor.state == .running, lastSeen.phase != .evaluating, progress.scheduler != nil else { return [] }
        if let slowRank, let host = placement.host(ofRank: slowRank.rank),
            hosts.leaveOut(host, slowdown: slowRank.slowdown, of: placement, at: now)
        {
            return resize(because: "\(host) is so slow that the run is faster without it", at: now)
        }
        let (wasWaiting, slots) = (hosts.growthDelaySeconds != nil, placement.slotCount)
        switch hosts.change(from: placement, at: now) {
        case .shrink(let new):
            return resize(because: "fewer hosts: shrinking from \(slots) to \(counted(new, "slot"))", at: now)
        case .grow(let new):
            return resize(because: "more hosts: growing from \(slots) to \(counted(new, "slot"))", at: now)
        case nil:
            guard !wasWaiting, let seconds = hosts.growthDelaySeconds else { return [] }
            return [
                .announce(
                    "there are more slots; the run grows if they stay for \(Int(min(seconds, 1e9))) s (launch.growAfterSeconds)"
                )
            ]
        }
    }

    private mutating func resize(because reason: String, at now: Double) -> [Effect] {
        progress.drain(launchNumber: launchNumber)
        return [note(.resize(reason: reason)), .log(reason)] + supervise(.resizeWanted(reason: reason), at: now)
    }

    /// Asks the supervisor what to do. Adds what it does not know: the hosts and the journal.
    mutating func supervise(_ event: Supervisor.Event, at now: Double) -> [Effect] {
        let next = hosts.placement(at: now)
        supervisor.hostsSuffice = next != nil
        supervisor.saveProblem = checkpointProblem
        let effects = supervisor.handle(event, at: now)
        return announceWait(at: now)
            + effects.flatMap { effect -> [Effect] in
                switch effect {
                case .launch(let launchNumber):
                    return launch(launchNumber, on: next ?? placement, at: now) + [.supervise(effect)]
                case .end(let status, let message):
                    time.note(.runEnded, at: now)
                    let lostState = supervisor.hasLostState ? true : nil
                    return [
                        note(.runEnded(status: status, message: message, lostState: lostState)), .supervise(effect),
                    ]
                case .kill:
                    return [.supervise(effect)]
                }
            }
    }

    private mutating func announceWait(at now: Double) -> [Effect] {
        guard case .waitingForHosts = supervisor.state, !hasAnnouncedWait else { return [] }
        hasAnnouncedWait = true
        let line = (supervisor.lastCause.map { "\($0); " } ?? "") + waitingMessage(at: now)
        return [note(.notice(text: line)), .announce(line)]
    }

    private mutating func launch(_ launchNumber: Int, on placement: RankPlacement, at now: Double) -> [Effect] {
        let news = [news(of: placement, replacing: self.placement, at: now), placement.noteOnTurns].compactMap(\.self)
        self.placement = placement
        hosts.launched()
        launchedHere = true
        let limits = slowestArrivalSeconds.map(limits.knowing) ?? limits
        membership = Membership(size: placement.rankCount, launchedAt: now, limits: limits)
        publishing = nil
        published = nil
        waitingRequest = nil
        (lastSeen, stragglers, slowHosts) = (Heartbeat(), Stragglers(), [])
        (hasWorked, isRedoing) = (false, false)
        time.note(.launched, at: now)
        let place = placement.hosts.isEmpty ? "" : " on \(placement.description)"
        return [
            note(
                .launchStarted(
                    ranks: placement.rankCount, hosts: placement.description, restartsUsed: supervisor.restartsUsed)),
            .log("launch \(launchNumber): launching \(counted(placement.rankCount, "rank"))\(place)"),
        ] + news.map { .announce("launch \(launchNumber): \($0)") }
    }

    /// What to announce about a launch: why there is another one, and which hosts are left out. Nil if nothing is new.
    private mutating func news(of placement: RankPlacement, replacing previous: RankPlacement, at now: Double)
        -> String?
    {
        let spare = hosts.reasonForSpareSlots(beside: placement, at: now)
        guard let cause = supervisor.lastCause else {
            guard placement.rankCount < hosts.maxRanks, placement.sharedSlots == nil else { return nil }
            let ranks = "\(placement.rankCount) of \(counted(hosts.maxRanks, "rank"))"
            return "only \(ranks), because \(spare ?? "the hosts have no more slots")"
        }
        guard cause != announcedCause else { return nil }
        announcedCause = cause
        let used = placement.hosts.map(\.name)
        let missing = previous.hosts.map(\.name).filter { !used.contains($0) }
        guard !missing.isEmpty else { return "restarted after: \(cause)" }
        return "\(cause); continuing without \(missing.joined(separator: ", ")), on \(used.joined(separator: ", "))"
            + (spare.map { ", because \($0)" } ?? "")
    }

    /// Reports a suspended process that did not end the launch.
    func survived(_ event: RunEvent, _ line: String) -> [Effect] {
        [note(event), .log("launch \(launchNumber): \(line)"), .announce(line)]
    }
}
