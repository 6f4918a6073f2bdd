// Messages from workers.

extension Coordinator {
    /// Handles a worker's message. Refuses it if its launch, its rank or its values are not valid.
    mutating func worker(_ envelope: WorkerEnvelope, at now: Double) -> [Effect] {
        guard envelope.launchNumber == launchNumber else {
            let reason = "launch \(envelope.launchNumber) is over, now launch \(launchNumber) runs"
            return [.reply(.superseded(reason: reason))]
        }
        guard (0..<placement.rankCount).contains(envelope.rank) else {
            return [
                .reply(
                    .refused(reason: "rank \(envelope.rank) does not exist, as there are \(placement.rankCount) ranks"))
            ]
        }
        if let problem = envelope.message.problem {
            return [.reply(.refused(reason: "a value is out of bounds: \(problem)"))]
        }
        switch envelope.message {
        case .hello(let host, let pid, let ranks):
            return hello(rank: envelope.rank, host: host, pid: pid, ranks: ranks, at: now)
        case .heartbeat(let heartbeat):
            return self.heartbeat(rank: envelope.rank, heartbeat, at: now)
        case .failed(let exitCode, let reason):
            return [.reply(.noted), note(.workerFailed(rank: envelope.rank, reason: reason, exitCode: exitCode))]
                + workerFailed(rank: envelope.rank, exitCode: exitCode, reason: reason, at: now)
        case .beginStage, .planRequest, .checkpointPrepared, .checkpointDropped, .notice, .stageFinished, .finished:
            guard envelope.rank == 0 else { return [.reply(.refused(reason: "only rank 0 may send this"))] }
            return rankZero(envelope.message, at: now)
        }
    }

    private mutating func hello(rank: Int, host: String, pid: Int32, ranks: Int, at now: Double) -> [Effect] {
        guard ranks == placement.rankCount else {
            return [.reply(.refused(reason: "MPI has \(ranks) ranks, but \(placement.rankCount) were launched"))]
        }
        let wasComplete = membership.isComplete
        membership.hello(rank: rank, host: placement.host(ofRank: rank) ?? host, pid: pid, at: now)
        guard membership.isComplete, !wasComplete else { return [.reply(.welcome)] }
        if launchedHere {
            slowestArrivalSeconds = max(slowestArrivalSeconds ?? 0, membership.secondsSinceLaunch(at: now))
        }
        time.note(.ranksComplete, at: now)
        provenHosts.formUnion(placement.hosts.map(\.name))
        return [.reply(.welcome), note(.ranksComplete)] + supervise(.ranksComplete, at: now)
    }

    private mutating func heartbeat(rank: Int, _ heartbeat: Heartbeat, at now: Double) -> [Effect] {
        guard membership.heartbeat(rank: rank, heartbeat, at: now) else { return [.reply(.helloWanted)] }
        var effects = records(progress.noteMemory(of: heartbeat, rank: rank))
        if let bytes = heartbeat.machineBytes, let host = placement.host(ofRank: rank) {
            hosts.note(bytes: bytes, of: host)
        }
        var number: Int?
        // A late heartbeat changes nothing. The answer does not confirm its metrics, so rank 0 sends them again.
        if rank == 0, heartbeat.progressCounter >= lastSeen.progressCounter {
            number = heartbeat.number
            lastSeen = heartbeat
            let hadCollapsed = progress.collapse != nil
            effects += records(progress.note(heartbeat.metrics, launchNumber: launchNumber))
            effects += records(progress.advance(stage: heartbeat.stage, to: heartbeat.step, launchNumber: launchNumber))
            effects += noteWork(at: now) + comparePaces(at: now)
            if heartbeat.phase == .training { hasTrained = true }
            if !hadCollapsed, let collapse = progress.collapse { effects += rollBack(collapse, at: now) }
            if let waitingRequest {
                effects += window(waitingRequest.stage, from: waitingRequest.firstStep) { .tellRankZero($0) }
            }
            // Stages that train may evaluate too, but they have a state to save.
            if heartbeat.phase == .evaluating, progress.scheduler?.trains == false {
                effects += supervise(.nothingToDrain, at: now)
            }
        }
        // A run that is to stop does not wait for a compiler. The next launch repeats the steps that are not saved.
        if heartbeat.isCompiling == true, publishing == nil, case .draining = supervisor.state {
            effects += supervise(.nothingToDrain, at: now)
        }
        // The answer comes last, so that the journal already has what it confirms.
        let isStopping: Bool? = if case .draining = supervisor.state { true } else { nil }
        return effects + [.reply(.heartbeatSeen(number: number, isStopping: isStopping))]
    }

    /// Looks for a slow rank, and announces its machine once, if there are others.
    private mutating func comparePaces(at now: Double) -> [Effect] {
        stragglers.note(microbatchSeconds: membership.members.compactMapValues(\.heartbeat.microbatchSeconds), at: now)
        guard placement.hosts.count > 1, let slowRank, slowHosts.insert(slowRank.host).inserted else { return [] }
        let line = "\(slowRank); look for other work on that machine"
        return [note(.notice(text: line)), .announce(line)]
    }

    /// Notes when the launch does its first work, and when it has caught up with the launch before it.
    private mutating func noteWork(at now: Double) -> [Effect] {
        let isWorking = progress.hasStepped(in: launchNumber) || lastSeen.phase == .evaluating
        let stage = progress.scheduler?.declaration.name ?? ""
        if isWorking, !hasWorked {
            hasWorked = true
            (announcedCause, hasAnnouncedWait) = (nil, false)
            isRedoing = progress.isBehind
            time.note(.worked(isRedone: isRedoing), at: now)
            return [note(.firstStep(stage: stage, step: progress.step, redone: isRedoing))]
        }
        guard isRedoing, !progress.isBehind else { return [] }
        isRedoing = false
        time.note(.caughtUp, at: now)
        return [note(.caughtUp(stage: stage, step: progress.step))]
    }

    /// A rank has said why it ends.
    mutating func workerFailed(rank: Int, exitCode: Int32, reason: String, at now: Double) -> [Effect] {
        let host = placement.host(ofRank: rank)
        return supervise(.workerFailed(rank: rank, host: host, exitCode: exitCode, reason: reason), at: now)
    }

    private mutating func rankZero(_ message: WorkerMessage, at now: Double) -> [Effect] {
        switch message {
        case .beginStage(let declaration):
            let entries = progress.begin(declaration, launchNumber: launchNumber)
            hosts.trains(on: placement)
            var begun = [Effect.reply(.stageBegun(stage: declaration.name))] + records(entries)
            if !entries.isEmpty, !hasTrained, let line = progress.scheduler?.noteOnRatio {
                begun.append(.announce(line))
            }
            // A repeated message begins nothing.
            guard !entries.isEmpty,
                let newest = checkpoints.discard(stage: declaration.name, after: declaration.startStep)
            else { return begun }
            let line =
                "\(declaration.name) continues from step \(declaration.startStep): the checkpoint of step \(newest) is "
                + "missing or damaged"
            return begun + [.log(line), .announce(line)]
        case .planRequest(let stage, let firstStep): return window(stage, from: firstStep) { .reply($0) }
        case .checkpointPrepared(let checkpoint):
            // The answer comes once the checkpoint is published; a doubled message must not publish it twice.
            guard publishing != checkpoint else { return [] }
            guard published != checkpoint else {
                return [.reply(.checkpointCommitted(stage: checkpoint.stage, step: checkpoint.step))]
            }
            publishing = checkpoint
            if let reason = progress.reasonNotToPublish(stage: checkpoint.stage, step: checkpoint.step) {
                return [.giveUp(checkpoint, launchNumber: launchNumber, reason: reason)]
            }
            return noteWork(at: now)
                + records(progress.advance(stage: checkpoint.stage, to: checkpoint.step, launchNumber: launchNumber))
                + [.publish(checkpoint, launchNumber: launchNumber)]
        case .checkpointDropped(let stage, let step, let reason):
            let effects = checkpointFailed(stage: stage, step: step, reason: reason)
            guard !effects.isEmpty else { return [.reply(.noted)] }
            return [.reply(.noted)] + effects
                + [.announce("the checkpoint of \(stage) after step \(step) was not saved: \(reason)")]
        case .stageFinished(let stage, let step):
            return [.reply(.noted)]
                + records(progress.advance(stage: stage, to: step, launchNumber: launchNumber))
                + [note(.stageFinished(stage: stage, step: step))]
                + supervise(.progressed, at: now)
        case .notice(let text, let isRoutine):
            return [.reply(.noted), note(.notice(text: text)), .announce(text, isRoutine: isRoutine)]
        case .finished:
            time.note(.finished, at: now)
            return [.reply(.noted), note(.finished)] + supervise(.finished, at: now)
        case .hello, .heartbeat, .failed: return []
        }
    }
}

extension Coordinator {
    /// Answers a request for a window. If the ratio is not decided yet, the answer waits for the metrics.
    private mutating func window(
        _ stage: String, from firstStep: Int, answer: (CoordinatorMessage) -> Effect
    ) -> [Effect] {
        waitingRequest = nil
        let outcome = progress.window(
            stage: stage, from: firstStep, stepsPerSecond: lastSeenInStage?.stepsPerSecond ?? 0,
            launchNumber: launchNumber)
        switch outcome {
        case .granted(let window, let entries): return records(entries) + [answer(.plan(window: window))]
        case .undecided:
            waitingRequest = (stage, firstStep)
            return []
        case .refused: return [answer(.refused(reason: "no window of '\(stage)' begins at step \(firstStep)"))]
        }
    }

    /// Goes back to the newest checkpoint that was made before things went wrong. From there the stage goes on with lower
    /// learning rates, as often as it may. Then the run ends.
    private mutating func rollBack(_ collapse: Collapse, at now: Double) -> [Effect] {
        let (effects, setbacks) = (
            [withdraw(collapse), .log(collapse.description)], progress.setbacks[collapse.stage, default: 0] + 1
        )
        guard setbacks <= setbackBudget else {
            return effects + supervise(.collapsed(reason: collapse.description), at: now)
        }
        progress.setbacks[collapse.stage] = setbacks
        let reason =
            "\(collapse.description); its learning rates are now 1/\(progress.rateDivisor(of: collapse.stage)) of the configured ones "
            + "(setback \(setbacks) of at most \(setbackBudget))"
        return effects + [note(.ratesLowered(stage: collapse.stage, setbacks: setbacks))]
            + supervise(.setback(reason: reason), at: now)
    }
}
