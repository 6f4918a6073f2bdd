import Testing

@testable import DMDCoordination

@Suite final class CoordinatorTests {
    private var coordinator = Coordinator(
        runName: "digits", pid: 7, rankCount: 2, restartBudget: 3, lastLaunchNumber: 4)

    init() { _ = coordinator.handle(.started, at: 0) }

    private func tell(
        _ message: WorkerMessage, rank: Int = 0, launchNumber: Int = 5, at now: Double = 1
    ) -> [Coordinator.Effect] {
        coordinator.handle(.worker(.init(launchNumber: launchNumber, rank: rank, message: message)), at: now)
    }

    private func begin(launchNumber: Int = 5, at startStep: Int = 0) {
        for rank in 0..<2 {
            _ = tell(.hello(host: "a", pid: Int32(rank + 1), ranks: 2), rank: rank, launchNumber: launchNumber)
        }
        let stage = StageDeclaration(
            name: "distil", index: 0, count: 1, goal: .studentUpdates(count: 4, ratio: 5), startStep: startStep,
            checkpointInterval: 10, windowSteps: 8)
        _ = tell(.beginStage(stage: stage), launchNumber: launchNumber)
    }

    private func replies(_ effects: [Coordinator.Effect]) -> [CoordinatorMessage] {
        effects.compactMap { if case .program(.reply(let message)) = $0 { message } else { nil } }
    }

    @Test("A message of an older or a later launch is refused and changes nothing", arguments: [4, 6])
    func fencing(launchNumber: Int) {
        begin()
        let effects = tell(.planRequest(stage: "distil", firstStep: 0), launchNumber: launchNumber)
        guard effects.count == 1, case .program(.reply(.superseded)) = effects[0] else {
            Issue.record("\(effects)")
            return
        }
        #expect(coordinator.status(at: 1).launchNumber == 5)
    }

    @Test(
        "If the first launch reaches no rank, the only other machine is left out, and no restart is counted",
        arguments: [
            (["here", "there"], ["here"]), (["there", "here"], ["here"]),
            // Nobody can tell which of the others it was.
            (["here", "there", "elsewhere"], ["here", "there", "elsewhere"]), (["there"], ["there"]),
        ])
    func unreachable(names: [String], left: [String]) {
        let pool = HostPool(
            names.map { HostSlots(name: $0, slots: 1) }, policy: .init(minRanks: 1, maxRanks: 4, growAfterSeconds: 60))
        var coordinator = Coordinator(
            runName: "digits", pid: 7, hosts: pool, ownHosts: ["here"], restartBudget: 3)
        _ = coordinator.handle(.started, at: 0)
        _ = coordinator.handle(.processesEnded(launchNumber: 1, .exited(code: 255), detail: ""), at: 1)
        #expect(coordinator.launchNumber == 2)
        #expect(coordinator.placement.hosts.map(\.name) == left)
        #expect(coordinator.status(at: 1).restarts.used == (left == names ? 1 : 0))
    }

    /// A coordinator on k1 whose first launch has two ranks, one on each machine.
    private func twoMachines() -> (Coordinator, [Coordinator.Effect]) {
        let pool = HostPool(
            ["k1.cluster", "k2.cluster"].map { HostSlots(name: $0, slots: 1) },
            policy: .init(minRanks: 1, maxRanks: 2, growAfterSeconds: 60))
        var coordinator = Coordinator(runName: "digits", pid: 7, hosts: pool, ownHosts: ["k1"], restartBudget: 3)
        let effects = coordinator.handle(.started, at: 0)
        return (coordinator, effects)
    }

    private func announcements(_ effects: [Coordinator.Effect]) -> [String] {
        effects.compactMap { if case .announce(let line, _) = $0 { line } else { nil } }
    }

    @Test("A person learns which machine cannot be used, and why, also if no launch has ever worked")
    func unusableMachine() {
        for culprit in [
            Supervisor.Culprit(host: "k2.cluster"), .init(host: "k2"), .init(rank: 1, reason: "no libX.so"), .init(),
        ] {
            var (coordinator, first) = twoMachines()
            #expect(announcements(first) == [])
            let ended = Coordinator.Event.processesEnded(
                launchNumber: 1, .exited(code: 127), detail: "no libX.so", culprit: culprit)
            let lines = announcements(coordinator.handle(ended, at: 1))
            #expect(lines.count == 1)
            #expect(lines.first?.contains("no libX.so") == true, "\(lines)")
            #expect(lines.first?.hasSuffix("; continuing without k2.cluster, on k1.cluster") == true, "\(lines)")
            #expect(coordinator.status(at: 1).restarts.used == 0)
        }
    }

    @Test("A rank that stays slow is named once, and one that stumbles is not", arguments: [10, 60])
    func slowRank(slowSeconds: Int) {
        var (coordinator, lines) = (twoMachines().0, [String]())
        for second in 0..<60 {
            for rank in 0..<2 {
                var heartbeat = Heartbeat(phase: .training, progressCounter: second)
                heartbeat.microbatchSeconds = rank == 1 && second < slowSeconds ? 0.2 : 0.1
                let message: WorkerMessage =
                    second == 0 ? .hello(host: "", pid: 1, ranks: 2) : .heartbeat(heartbeat: heartbeat)
                lines += announcements(
                    coordinator.handle(
                        .worker(.init(launchNumber: 1, rank: rank, message: message)), at: Double(second)))
            }
        }
        let (status, stays) = (coordinator.status(at: 60), slowSeconds == 60)
        #expect(lines.map { $0.hasPrefix("rank 1 on k2.cluster needs 2.0 times") } == (stays ? [true] : []))
        #expect(status.slowRank?.host == (stays ? "k2.cluster" : nil))
        #expect(status.ranks.map(\.slowdown) == (stays ? [0.5, 2] : [1, 1]))
    }

    @Test("A run saves and goes on without a machine that holds it up, and says that its ranks take turns")
    func slowMachine() {
        var policy = HostPool.Policy(minRanks: 1, maxRanks: 12, growAfterSeconds: 60)
        policy.microbatches = 12
        let pool = HostPool((1...4).map { HostSlots(name: "k\($0)", slots: 3) }, policy: policy)
        var coordinator = Coordinator(runName: "digits", pid: 7, hosts: pool, restartBudget: 3)
        func tell(_ message: WorkerMessage, rank: Int, at second: Int) {
            _ = coordinator.handle(.worker(.init(launchNumber: 1, rank: rank, message: message)), at: Double(second))
        }
        _ = coordinator.handle(.started, at: 0)
        for rank in 0..<12 { tell(.hello(host: "", pid: 1, ranks: 12), rank: rank, at: 0) }
        let stage = StageDeclaration(
            name: "teacher", index: 0, count: 1, goal: .steps(count: 1000), startStep: 0, checkpointInterval: 10,
            windowSteps: 8)
        tell(.beginStage(stage: stage), rank: 0, at: 0)
        for second in 1..<20 {
            for rank in 0..<12 {
                var heartbeat = Heartbeat(phase: .training, progressCounter: second)
                heartbeat.microbatchSeconds = rank / 3 == 1 ? 0.2 : 0.1
                tell(.heartbeat(heartbeat: heartbeat), rank: rank, at: second)
            }
            _ = coordinator.handle(.tick, at: Double(second))
        }
        #expect(coordinator.supervisor.state == .resizing(reason: "k2 is so slow that the run is faster without it"))
        let lines = announcements(
            coordinator.handle(.processesEnded(launchNumber: 1, .exited(code: 0), detail: ""), at: 20))
        #expect(coordinator.placement.description == "k1:4,k3:4,k4:4")
        #expect(lines.last?.hasPrefix("launch 2: 12 ranks take turns on 9 slots") == true, "\(lines)")
    }

    @Test("The reason of a rank that refuses to start is the run's, with the name of its machine")
    func remoteRefusal() {
        var (coordinator, _) = twoMachines()
        let ended = Coordinator.Event.processesEnded(
            launchNumber: 1, .exited(code: 66), detail: "", culprit: .init(rank: 1, reason: "cannot read events.h5"))
        let message = "rank 1 on k2.cluster: cannot read events.h5"
        #expect(coordinator.handle(ended, at: 1).contains(.supervise(.end(.inputMissing, message: message))))
    }

    @Test("A person learns that the hosts have fewer slots than the run has ranks, and why a launch was repeated")
    func news() {
        let pool = HostPool(
            [HostSlots(name: "k1", slots: 3)], policy: .init(minRanks: 1, maxRanks: 4, growAfterSeconds: 60))
        var coordinator = Coordinator(runName: "digits", pid: 7, hosts: pool, restartBudget: 3)
        #expect(
            announcements(coordinator.handle(.started, at: 0)) == [
                "launch 1: only 3 of 4 ranks, because the hosts have no more slots"
            ])
        let ended = Coordinator.Event.processesEnded(
            launchNumber: 1, .exited(code: 137), detail: "on k1", culprit: .init(rank: 2))
        #expect(
            announcements(coordinator.handle(ended, at: 1)) == [
                "launch 2: restarted after: rank 2 was killed by signal 9 (on k1)"
            ])
    }

    @Test("A stop before the first stage ends the launch at once, because there is nothing to save")
    func stopWhileStarting() {
        let atOnce = Coordinator.Effect.supervise(.kill(launchNumber: 5))
        #expect(coordinator.handle(.control(.stop), at: 1).contains(atOnce))
    }

    @Test("A stop does not wait for the compiler of a device, but for a checkpoint that is being published")
    func stopWhileCompiling() {
        begin()
        let working = WorkerMessage.heartbeat(heartbeat: Heartbeat(stage: "distil", phase: .training))
        let compiling = WorkerMessage.heartbeat(
            heartbeat: Heartbeat(stage: "distil", phase: .training, isCompiling: true))
        let end = Coordinator.Effect.supervise(.kill(launchNumber: 5))
        #expect(!tell(compiling).contains(end))
        _ = coordinator.handle(.stopSignal, at: 1)
        #expect(!tell(working).contains(end))
        let checkpoint = PreparedCheckpoint(stage: "distil", step: 0)
        _ = tell(.checkpointPrepared(checkpoint: checkpoint))
        #expect(!tell(compiling).contains(end))
        _ = coordinator.handle(.published(checkpoint, launchNumber: 5, path: "", manifestSHA256: ""), at: 1)
        #expect(tell(compiling, rank: 1).contains(end))
        let effects = coordinator.handle(.processesEnded(launchNumber: 5, .signalled(number: 9), detail: ""), at: 2)
        #expect(effects.contains(.supervise(.end(.stoppedResumable, message: "stopped"))))
    }

    @Test("Ranks learn from the answers to their heartbeats that the run is to stop")
    func stopReachesRanks() {
        begin()
        _ = coordinator.handle(.control(.stop), at: 1)
        #expect(
            replies(tell(.heartbeat(heartbeat: Heartbeat()))) == [.heartbeatSeen(number: nil, isStopping: true)])
    }

    @Test("A rank that never reports is given up after two minutes, and later after a time that earlier launches set")
    func neverComes() {
        /// The second after the launch at which a rank that has not come is given up.
        func givenUp(_ coordinator: inout Coordinator, launchedAt start: Double) -> Double? {
            (1...200).map(Double.init).first {
                coordinator.handle(.tick, at: start + $0).contains {
                    if case .program(.supervise(.kill)) = $0 { true } else { false }
                }
            }
        }
        var first = coordinator
        #expect(givenUp(&first, launchedAt: 0) == 121)
        for (seconds, limit) in [(1.0, 31.0), (5, 51), (50, 121)] {
            var later = coordinator
            for rank in 0..<2 {
                let hello = WorkerMessage.hello(host: "a", pid: Int32(rank + 1), ranks: 2)
                _ = later.handle(.worker(.init(launchNumber: 5, rank: rank, message: hello)), at: seconds)
            }
            _ = later.handle(.processesEnded(launchNumber: 5, .exited(code: 137), detail: ""), at: seconds + 1)
            #expect(later.launchNumber == 6)
            #expect(givenUp(&later, launchedAt: seconds + 1) == limit)
        }
    }

    @Test("A failed look-up of hosts is reported once, and again if the reason changes")
    func hostsUnknown() {
        #expect(coordinator.handle(.hostsUnknown(reason: "a"), at: 1).count == 3)
        #expect(coordinator.handle(.hostsUnknown(reason: "a"), at: 2).isEmpty)
        #expect(coordinator.handle(.hostsUnknown(reason: "b"), at: 3).count == 3)
        _ = coordinator.handle(.hostsFound([]), at: 4)
        #expect(coordinator.handle(.hostsUnknown(reason: "b"), at: 5).count == 3)
    }

    @Test("A rank the coordinator does not know is asked to say hello, then welcomed")
    func helloAgain() {
        #expect(replies(tell(.heartbeat(heartbeat: Heartbeat()))) == [.helloWanted])
        #expect(replies(tell(.hello(host: "a", pid: 1, ranks: 2))) == [.welcome])
        #expect(replies(tell(.heartbeat(heartbeat: Heartbeat()))) == [.heartbeatSeen(number: nil)])
    }

    @Test("Only rank 0 may plan, and only ranks of this run may speak")
    func strangers() {
        begin()
        for (rank, message) in [(1, WorkerMessage.planRequest(stage: "distil", firstStep: 0)), (2, .finished)] {
            guard case .refused? = replies(tell(message, rank: rank)).first else {
                Issue.record("rank \(rank) was heard")
                continue
            }
        }
        guard case .refused? = replies(tell(.hello(host: "a", pid: 1, ranks: 3))).first else {
            Issue.record("a world of another size was welcomed")
            return
        }
    }

    @Test("A plan is written to the journal once, before it is sent")
    func planIsJournalled() {
        begin()
        let first = tell(.planRequest(stage: "distil", firstStep: 0))
        let window = PlanWindow(stage: "distil", firstStep: 0, kinds: [.criticAndStudent])
        #expect(first == [.record(.planGranted(launchNumber: 5, window: window)), .reply(.plan(window: window))])
        #expect(tell(.planRequest(stage: "distil", firstStep: 0)) == [.reply(.plan(window: window))])
    }

    @Test("Completed steps are written to the journal once, with the networks that they updated")
    func stepsAreJournalled() {
        begin()
        for step in [0, 1, 3] { _ = tell(.planRequest(stage: "distil", firstStep: step)) }
        let heartbeat = WorkerMessage.heartbeat(heartbeat: Heartbeat(stage: "distil", step: 6, phase: .training))
        let kinds: [StepKind] = [.criticAndStudent] + Array(repeating: .criticOnly, count: 4) + [.criticAndStudent]
        #expect(
            tell(heartbeat).contains(
                .record(.stepsCompleted(launchNumber: 5, stage: "distil", firstStep: 0, kinds: kinds))))
        #expect(tell(heartbeat) == [.reply(.heartbeatSeen(number: nil))])
        let status = coordinator.status(at: 2)
        #expect(status.step == 6)
        #expect(status.studentUpdates == 2)
        #expect(status.criticUpdates == 6)
        #expect(status.totalSteps == 20)
    }

    private static let evaluation = StageDeclaration(
        name: "evaluate", index: 1, count: 2, goal: .tasks(count: 8), checkpointInterval: 0, windowSteps: 8)

    @Test("A new stage does not inherit speed and steps, but the distillation's updates stay known")
    func nextStage() {
        begin()
        let heartbeat = Heartbeat(
            stage: "distil", step: 20, phase: .training, stepsPerSecond: 10, imagesPerSecond: 640)
        for rank in 0..<2 { _ = tell(.heartbeat(heartbeat: heartbeat), rank: rank) }
        #expect(coordinator.status(at: 1).imagesPerSecond == 640)

        _ = tell(.beginStage(stage: Self.evaluation))
        let status = coordinator.status(at: 2)
        #expect(status.stage == "evaluate" && status.step == 0 && status.totalSteps == 8)
        #expect(status.imagesPerSecond == 0 && status.etaSeconds == nil)
        #expect(status.ranks.map(\.step) == [0, 0])
        #expect(status.studentUpdates == 4 && status.criticUpdates == 20 && status.ratio == 5)
    }

    @Test("If only the evaluation is left, the distillation's updates come from the journal")
    func updatesOfEarlierStart() {
        var stages = RunProgress(ratios: ["distil": RatioSchedule(ratio: 5)], reached: ["distil": 20])
        _ = stages.begin(Self.evaluation, launchNumber: 6)
        var status = coordinator.status(at: 1)
        #expect(status.ratio == nil)
        stages.describe(in: &status)
        #expect(status.studentUpdates == 4 && status.criticUpdates == 20 && status.ratio == 5)
    }

    @Test("Status shows the memory of every rank; the journal keeps the largest, and only when it has grown")
    func memoryIsJournalled() {
        begin()
        let memory = MemoryUse(residentBytes: 300, poolBytes: 200)
        let heartbeat = Heartbeat(stage: "distil", step: 1, phase: .training, memory: memory)
        let rows = ["", ".1"].flatMap { ending in
            [("resident", 300.0), ("pool", 200)].map {
                MetricRow(stage: "distil", step: 0, name: "memory.\($0)\(ending)", value: $1)
            }
        }
        #expect(tell(.heartbeat(heartbeat: heartbeat), rank: 1).contains(.record(.metrics(rows: rows))))
        let status = coordinator.status(at: 2)
        #expect(status.ranks.map(\.memory) == [nil, memory])
        #expect(status.losses.isEmpty)
        let smaller = Heartbeat(stage: "distil", step: 1, memory: MemoryUse(residentBytes: 200, poolBytes: 100))
        let smallerRows = [("resident", 200.0), ("pool", 100)].map {
            MetricRow(stage: "distil", step: 0, name: "memory.\($0).0", value: $1)
        }
        #expect(tell(.heartbeat(heartbeat: smaller), rank: 0).contains(.record(.metrics(rows: smallerRows))))
        // A little more, and what there was before the first step.
        for (rank, step, bytes) in [(0, 1, 210), (1, 2, 310), (1, 0, 900)] {
            let unnoted = Heartbeat(
                stage: "distil", step: step, progressCounter: rank,
                memory: MemoryUse(residentBytes: bytes, poolBytes: 200))
            let effects = tell(.heartbeat(heartbeat: unnoted), rank: rank)
            #expect(!effects.contains { if case .record(.metrics) = $0 { true } else { false } })
        }
        let grown = Heartbeat(stage: "distil", step: 9, memory: MemoryUse(residentBytes: 400, poolBytes: 200))
        let row = MetricRow(stage: "distil", step: 8, name: "memory.resident", value: 400)
        #expect(
            tell(.heartbeat(heartbeat: grown), rank: 1).contains {
                if case .record(.metrics(let rows)) = $0 { rows.contains(row) } else { false }
            })
    }

    @Test("A checkpoint is published once, even if messages are repeated, and then confirmed")
    func checkpoint() {
        begin()
        let checkpoint = PreparedCheckpoint(stage: "distil", step: 1)
        _ = tell(.planRequest(stage: "distil", firstStep: 0))
        let prepared = WorkerMessage.checkpointPrepared(checkpoint: checkpoint)
        #expect(tell(prepared).contains(.publish(checkpoint, launchNumber: 5)))
        #expect(tell(prepared) == [])
        let effects = coordinator.handle(
            .published(checkpoint, launchNumber: 5, path: "p", manifestSHA256: "s"), at: 2)
        #expect(effects.contains(.tellRankZero(.checkpointCommitted(stage: "distil", step: 1))))
        #expect(
            effects.contains(
                .record(.checkpointCommitted(stage: "distil", step: 1, path: "p", manifestSHA256: "s"))))
        #expect(tell(prepared) == [.reply(.checkpointCommitted(stage: "distil", step: 1))])
        #expect(coordinator.status(at: 5).checkpoint?.step == 1)
        #expect(coordinator.status(at: 5).checkpoint?.ageSeconds == 3)
    }

    @Test("The status never names a checkpoint that the next launch found damaged")
    func checkpointFoundDamaged() {
        begin()
        func publish(_ step: Int, at time: Double) {
            let checkpoint = PreparedCheckpoint(stage: "distil", step: step)
            _ = coordinator.handle(.published(checkpoint, launchNumber: 5, path: "p", manifestSHA256: "s"), at: time)
        }
        publish(2, at: 2)
        publish(4, at: 3)
        // The message that the stage begins arrives again.
        begin()
        #expect(coordinator.status(at: 5).checkpoint == .init(stage: "distil", step: 4, ageSeconds: 2))
        begin(at: 2)
        #expect(coordinator.status(at: 5).checkpoint == .init(stage: "distil", step: 2, ageSeconds: 3))
        begin(at: 0)
        #expect(coordinator.status(at: 5).checkpoint == nil)
    }

    @Test("Older checkpoints are removed only after the journal knows of the new one")
    func retention() throws {
        begin()
        let checkpoint = PreparedCheckpoint(stage: "distil", step: 1)
        _ = tell(.checkpointPrepared(checkpoint: checkpoint))
        let effects = coordinator.handle(
            .published(checkpoint, launchNumber: 5, path: "p", manifestSHA256: "s"), at: 2)
        let recorded = try #require(
            effects.firstIndex(
                of: .record(.checkpointCommitted(stage: "distil", step: 1, path: "p", manifestSHA256: "s"))))
        let removed = try #require(effects.firstIndex(of: .removeOutdated(checkpoint, launchNumber: 5)))
        #expect(recorded < removed)
    }

    @Test("A save that is given up is journalled, announced and in the status, until one is published")
    func dropped() {
        begin()
        let effects = tell(.checkpointDropped(stage: "distil", step: 1, reason: "no room"))
        #expect(effects.first == .reply(.noted))
        #expect(
            effects.contains(
                .record(
                    .event(launchNumber: 5, .checkpointFailed(stage: "distil", step: 1, reason: "no room")))))
        #expect(effects.contains(.announce("the checkpoint of distil after step 1 was not saved: no room")))
        #expect(
            tell(.checkpointDropped(stage: "distil", step: 1, reason: "no room")) == [.reply(.noted)],
            "a message that arrives twice is told once")
        #expect(coordinator.status(at: 2).checkpointProblem == "distil step 1 was not saved: no room")
        let checkpoint = PreparedCheckpoint(stage: "distil", step: 2)
        _ = tell(.checkpointPrepared(checkpoint: checkpoint))
        _ = coordinator.handle(.published(checkpoint, launchNumber: 5, path: "p", manifestSHA256: "s"), at: 3)
        #expect(coordinator.status(at: 4).checkpointProblem == nil)
    }

    @Test("A checkpoint that fails leaves the run going, and the same step may be tried again")
    func checkpointFails() {
        begin()
        let checkpoint = PreparedCheckpoint(stage: "distil", step: 0)
        _ = tell(.checkpointPrepared(checkpoint: checkpoint))
        let effects = coordinator.handle(.publishFailed(checkpoint, launchNumber: 5, reason: "disk full"), at: 2)
        #expect(effects.contains(.tellRankZero(.checkpointFailed(stage: "distil", step: 0, reason: "disk full"))))
        #expect(tell(.checkpointPrepared(checkpoint: checkpoint)).contains(.publish(checkpoint, launchNumber: 5)))
    }

    @Test("A ratio set by a person is journalled, answered with its step, and shown as pending")
    func ratio() {
        begin()
        _ = tell(.planRequest(stage: "distil", firstStep: 0))
        let effects = coordinator.handle(.control(.setRatio(ratio: 10)), at: 2)
        let segment = RatioSchedule.Segment(firstStep: 1, ratio: 10, anchorStep: 10)
        #expect(
            effects == [
                .record(.ratioChanged(stage: "distil", segment: segment)),
                .record(.event(launchNumber: 5, .ratioSet(stage: "distil", step: 1, steps: 40, ratio: 10))),
                .answer(.accepted(step: 1, message: "ratio 10 from step 1 on; distil now has 40 steps")),
            ])
        #expect(coordinator.status(at: 2).ratio == 5)
        #expect(coordinator.status(at: 2).pendingRatio?.ratio == 10)
        #expect(coordinator.status(at: 2).pendingRatio?.step == 1)
        guard case .program(.answer(.refused))? = coordinator.handle(.control(.setRatio(ratio: 0)), at: 2).last else {
            Issue.record("ratio 0 was accepted")
            return
        }
    }

    /// The one line that answers a command.
    private func answer(_ request: ControlRequest) -> String? {
        switch coordinator.handle(.control(request), at: 2).last {
        case .program(.answer(.accepted(_, let message))): message
        case .program(.answer(.refused(let reason))): reason
        default: nil
        }
    }

    @Test("A command that the stage cannot follow is refused with one reason and advice")
    func refusals() {
        #expect(answer(.setRatio(ratio: 7)) == "no stage has begun yet; try again later")
        for rank in 0..<2 { _ = tell(.hello(host: "a", pid: Int32(rank + 1), ranks: 2), rank: rank) }
        let teacher = StageDeclaration(
            name: "teacher", index: 0, count: 3, goal: .steps(count: 30), checkpointInterval: 10, windowSteps: 8)
        _ = tell(.beginStage(stage: teacher))
        #expect(
            answer(.setRatio(ratio: 7))
                == "stage 'teacher' does not train a student; try again when the distillation has begun")
        begin()
        #expect(answer(.setRatio(ratio: 7))?.hasPrefix("ratio 7 from step 0 on; distil now has") == true)
        _ = tell(.beginStage(stage: Self.evaluation))
        #expect(answer(.setRatio(ratio: 7)) == "the distillation is over; set distil.ratio in a new run")
        #expect(answer(.checkpointNow) == "stage 'evaluate' trains nothing, so it has no checkpoint to save")
    }

    @Test("The answer to a request for a save names its step and the present step of the stage")
    func checkpointNow() {
        begin()
        for step in [0, 1, 3] { _ = tell(.planRequest(stage: "distil", firstStep: step)) }
        _ = tell(.heartbeat(heartbeat: Heartbeat(stage: "distil", step: 2, phase: .training)))
        #expect(answer(.checkpointNow) == "'distil' will be saved at step 8; it is at step 2 now")
    }

    @Test("After a stop, the workers save one step later, and the run ends with 0")
    func stop() {
        begin()
        _ = tell(.planRequest(stage: "distil", firstStep: 0))
        _ = coordinator.handle(.control(.stop), at: 2)
        #expect(coordinator.status(at: 2).state == .draining)
        let window = replies(tell(.planRequest(stage: "distil", firstStep: 1)))
        guard case .plan(let last)? = window.first else {
            Issue.record("\(window)")
            return
        }
        #expect(last.stopsAtEnd)
        #expect(last.checkpointAfter == [2])
        let effects = coordinator.handle(.processesEnded(launchNumber: 5, .exited(code: 0), detail: ""), at: 3)
        #expect(effects.contains(.supervise(.end(.done, message: "stopped, state is saved"))))
    }

    @Test("A stop waits for the save of a stage that is evaluated during training; an evaluation has nothing to save")
    func stopWhileMeasuring() {
        func effects(of goal: StageDeclaration.Goal) -> [Coordinator.Effect] {
            var coordinator = coordinator
            func say(_ message: WorkerMessage, rank: Int = 0) -> [Coordinator.Effect] {
                coordinator.handle(.worker(.init(launchNumber: 5, rank: rank, message: message)), at: 1)
            }
            for rank in 0..<2 { _ = say(.hello(host: "a", pid: Int32(rank + 1), ranks: 2), rank: rank) }
            let stage = StageDeclaration(
                name: "x", index: 0, count: 1, goal: goal, startStep: 0, checkpointInterval: 10, windowSteps: 8)
            _ = say(.beginStage(stage: stage))
            _ = coordinator.handle(.control(.stop), at: 1)
            return say(.heartbeat(heartbeat: Heartbeat(stage: "x", step: 0, phase: .evaluating, progressCounter: 1)))
        }
        let end = Coordinator.Effect.supervise(.kill(launchNumber: 5))
        #expect(!effects(of: .studentUpdates(count: 4, ratio: 5)).contains(end))
        #expect(effects(of: .tasks(count: 4)).contains(end))
    }

    @Test("A new coordinator does not judge the student by updates of an earlier launch that come later")
    func healthOfAnother() {
        let steps = (0..<20).map { studentRows(step: $0) } + (20..<40).map { studentRows(step: $0, contrast: 3) }
        var launch = OrphanedLaunch(launchNumber: 5, placement: RankPlacement(ranksHere: 1))
        launch.stage = StageDeclaration(
            name: "distil", index: 1, count: 3, goal: .studentUpdates(count: 100, ratio: 1), startStep: 10,
            checkpointInterval: 10, windowSteps: 8)
        launch.step = 20
        var stages = RunProgress(histories: ["distil": StudentHistory(steps.flatMap { $0 })])
        #expect(stages.health == nil)
        stages.resume(launch)
        #expect(stages.health?.grade == .healthy)
    }

    @Test("A new coordinator does not count the ranks' second hello as a fast launch")
    func arrivalOfAnother() {
        var launch = OrphanedLaunch(launchNumber: 5, placement: RankPlacement(ranksHere: 1))
        launch.isComplete = true
        var coordinator = Coordinator(
            runName: "digits", pid: 7, hosts: HostPool(ranksHere: 1), restartBudget: 3,
            history: .init(lastLaunchNumber: 5), resuming: launch, at: 0)
        let hello = WorkerMessage.hello(host: "a", pid: 1, ranks: 1)
        _ = coordinator.handle(.worker(.init(launchNumber: 5, rank: 0, message: hello)), at: 1)
        _ = coordinator.handle(.processesEnded(launchNumber: 5, .exited(code: 137), detail: ""), at: 2)
        #expect(coordinator.launchNumber == 6)
        let givenUp = (3...200).first { !coordinator.handle(.tick, at: Double($0)).isEmpty }
        // Two minutes, as for any launch of which nothing is known.
        #expect(givenUp == 123)
    }

    @Test("A launch that is impossible for a while is in the journal with its cause, and another one follows")
    func impossible() {
        begin()
        _ = coordinator.handle(.processesEnded(launchNumber: 5, .exited(code: 137), detail: ""), at: 3)
        let effects = coordinator.handle(.launchImpossible(.runFolderUnusable, reason: "disk full"), at: 3)
        let told = effects.contains {
            if case .record(.event(6, .launchEnded("disk full", _, _))) = $0 { true } else { false }
        }
        #expect(told && coordinator.launchNumber == 6)
        #expect(coordinator.handle(.tick, at: 8).contains(.supervise(.launch(launchNumber: 7))))
    }

    @Test("If a rank dies before a requested save, the plan of the next launch contains the save")
    func saveIsCarriedOver() {
        begin()
        _ = tell(.planRequest(stage: "distil", firstStep: 0))
        _ = coordinator.handle(.control(.checkpointNow), at: 2)
        let save = PlanWindow(
            stage: "distil", firstStep: 1, kinds: [.criticOnly, .criticOnly], checkpointAfter: [2])
        #expect(replies(tell(.planRequest(stage: "distil", firstStep: 1))) == [.plan(window: save)])
        _ = coordinator.handle(.processesEnded(launchNumber: 5, .exited(code: 137), detail: ""), at: 3)
        begin(launchNumber: 6)
        _ = tell(.planRequest(stage: "distil", firstStep: 0), launchNumber: 6)
        #expect(replies(tell(.planRequest(stage: "distil", firstStep: 1), launchNumber: 6)) == [.plan(window: save)])
    }

    @Test("A silent rank is reported, ended and replaced")
    func silentRank() {
        begin()
        let effects = coordinator.handle(.tick, at: 20)
        #expect(effects.contains(.supervise(.kill(launchNumber: 5))))
        let next = coordinator.handle(.processesEnded(launchNumber: 5, .exited(code: 1), detail: ""), at: 21)
        #expect(next.contains(.supervise(.launch(launchNumber: 6))))
        #expect(coordinator.status(at: 21).restarts.lastCause?.contains("silent") == true)
        #expect(coordinator.status(at: 21).ranks.isEmpty)
    }

    @Test("A standstill that has ended is reported and written to the journal, and changes nothing else")
    func standstills() {
        begin()
        let cases: [(Coordinator.Event, RunEvent, process: String)] = [
            (.woken("mpirun", stoppedSeconds: 3), .processWoken(process: "mpirun", seconds: 3), "mpirun"),
            (
                .stoodStill(seconds: 3), .stoodStill(process: "the coordinator", seconds: 3), "the coordinator"
            ),
        ]
        for (event, recorded, process) in cases {
            let effects = coordinator.handle(event, at: 2)
            #expect(effects.first == .record(.event(launchNumber: 5, recorded)))
            #expect(effects.contains { if case .announce(let line, _) = $0 { line.hasPrefix(process) } else { false } })
            #expect(!effects.contains { if case .program(.supervise) = $0 { true } else { false } })
        }
        #expect(coordinator.status(at: 2).state == .running)
    }

    @Test("Metrics are confirmed once the journal has them, but not those of an overtaken heartbeat")
    func acknowledgement() {
        begin()
        func heartbeat(progress: Int, number: Int) -> WorkerMessage {
            .heartbeat(
                heartbeat: Heartbeat(
                    stage: "distil", step: 1, phase: .training, progressCounter: progress,
                    metrics: [MetricRow(stage: "distil", step: 0, name: "loss", value: Double(number))],
                    number: number))
        }
        let taken = tell(heartbeat(progress: 5, number: 2))
        #expect(taken.contains { if case .record(.metrics) = $0 { true } else { false } })
        #expect(taken.last == .reply(.heartbeatSeen(number: 2)))
        #expect(tell(heartbeat(progress: 4, number: 1)) == [.reply(.heartbeatSeen(number: nil))])
    }

    /// A heartbeat of rank 0 with the rows of student updates at these steps.
    private func measured(_ steps: Range<Int>, contrast: Double = 0.7, lag: Double = 0) -> WorkerMessage {
        .heartbeat(
            heartbeat: Heartbeat(
                stage: "distil", step: steps.upperBound, phase: .training,
                metrics: steps.flatMap { studentRows(step: $0, lag: lag, contrast: contrast) }))
    }

    private func beginAtRatioOne(control: RatioControl? = nil) {
        for rank in 0..<2 { _ = tell(.hello(host: "a", pid: Int32(rank + 1), ranks: 2), rank: rank) }
        let stage = StageDeclaration(
            name: "distil", index: 0, count: 1, goal: .studentUpdates(count: 400, ratio: 1, control: control),
            checkpointInterval: 10, windowSteps: 32)
        _ = tell(.beginStage(stage: stage))
    }

    @Test("A collapse ends the run with its own status, and the checkpoints since the last sound update are set aside")
    func collapse() {
        beginAtRatioOne()
        _ = tell(measured(0..<10))
        #expect(coordinator.status(at: 1).health?.grade == .healthy)
        let unhealthy = tell(measured(10..<11, contrast: 0))
        #expect(unhealthy.contains { if case .record(.event(_, .health)) = $0 { true } else { false } })
        let prepared = PreparedCheckpoint(stage: "distil", step: 11)
        let answer = tell(.checkpointPrepared(checkpoint: prepared))
        guard case .giveUp(prepared, launchNumber: 5, let reason)? = answer.last else {
            Issue.record("\(answer)")
            return
        }
        #expect(reason.hasPrefix("the student is unhealthy: the images are constant"))
        #expect(tell(.checkpointPrepared(checkpoint: prepared)) == [], "it is being removed")
        let removed = coordinator.handle(.publishFailed(prepared, launchNumber: 5, reason: reason), at: 1)
        #expect(removed.contains(.tellRankZero(.checkpointFailed(stage: "distil", step: 11, reason: reason))))
        #expect(coordinator.status(at: 1).checkpoint == nil)

        let effects = tell(measured(11..<18, contrast: 0))
        #expect(effects.contains(.withdraw(stage: "distil", after: 9)))
        #expect(effects.contains(.supervise(.kill(launchNumber: 5))))
        #expect(tell(measured(18..<19, contrast: 0)).contains(.withdraw(stage: "distil", after: 9)) == false)
        let end = coordinator.handle(.processesEnded(launchNumber: 5, .exited(code: 143), detail: ""), at: 3)
        guard case .program(.supervise(.end(.collapsed, let message)))? = end.last else {
            Issue.record("\(end)")
            return
        }
        #expect(message.hasPrefix("distil collapsed at step 17 (student update 18): the images are constant"))
    }

    @Test("With setbacks left, a collapse leads to a new launch with lower rates, and does not count as a restart")
    func setbacks() {
        coordinator = Coordinator(
            runName: "digits", pid: 7, hosts: HostPool(ranksHere: 2), restartBudget: 0, setbackBudget: 2)
        _ = coordinator.handle(.started, at: 0)
        let stage = StageDeclaration(
            name: "teacher", index: 0, count: 1, goal: .steps(count: 100), checkpointInterval: 10, windowSteps: 8)
        let broken = Heartbeat(
            stage: "teacher", step: 8, phase: .training,
            metrics: [MetricRow(stage: "teacher", step: 7, name: "loss", value: .nan)])
        var (factors, last) = ([Double?](), nil as Coordinator.Effect?)
        for launch in 1...3 {
            for rank in 0..<2 {
                _ = tell(.hello(host: "a", pid: Int32(rank + 1), ranks: 2), rank: rank, launchNumber: launch)
            }
            _ = tell(.beginStage(stage: stage), launchNumber: launch)
            for case .plan(let window) in replies(
                tell(.planRequest(stage: "teacher", firstStep: 0), launchNumber: launch))
            {
                factors.append(window.rateFactor)
            }
            #expect(
                tell(.heartbeat(heartbeat: broken), launchNumber: launch).contains(
                    .withdraw(stage: "teacher", after: 6)))
            last = coordinator.handle(.processesEnded(launchNumber: launch, .exited(code: 143), detail: ""), at: 3).last
        }
        #expect(factors == [nil, 1.0 / 3, 1.0 / 9])
        #expect(last == .supervise(.end(.collapsed, message: "teacher collapsed at step 7: loss is nan")))
    }

    @Test("If a checkpoint is being published when a collapse is noticed, it is set aside too")
    func lateCheckpoint() {
        beginAtRatioOne()
        _ = tell(measured(0..<10))
        let prepared = PreparedCheckpoint(stage: "distil", step: 10)
        #expect(tell(.checkpointPrepared(checkpoint: prepared)).contains(.publish(prepared, launchNumber: 5)))
        _ = tell(measured(10..<18, contrast: 0))
        let effects = coordinator.handle(
            .published(prepared, launchNumber: 5, path: "p", manifestSHA256: "s"), at: 2)
        #expect(effects.last == .withdraw(stage: "distil", after: 9))
    }

    @Test("A loss that is not a number is a collapse at once, in any stage", arguments: ["loss", "gradient_norm.a"])
    func notANumber(name: String) {
        let stage = StageDeclaration(
            name: "teacher", index: 0, count: 1, goal: .steps(count: 100), checkpointInterval: 10, windowSteps: 8)
        for rank in 0..<2 { _ = tell(.hello(host: "a", pid: Int32(rank + 1), ranks: 2), rank: rank) }
        _ = tell(.beginStage(stage: stage))
        let rows = [MetricRow(stage: "teacher", step: 7, name: name, value: .nan)]
        let effects = tell(.heartbeat(heartbeat: Heartbeat(stage: "teacher", step: 8, phase: .training, metrics: rows)))
        #expect(effects.contains(.withdraw(stage: "teacher", after: 6)))
    }

    @Test("A window whose ratio waits for metrics is granted when they arrive, without being asked for again")
    func waitingWindow() {
        beginAtRatioOne(control: RatioControl(batch: 64))
        var step = 0
        while case .plan(let window)? = replies(tell(.planRequest(stage: "distil", firstStep: step))).first {
            step = window.endStep
        }
        #expect(step == 48)
        #expect(tell(.planRequest(stage: "distil", firstStep: 48)) == [])
        #expect(
            !tell(measured(0..<20, lag: 0.2)).contains { if case .program(.tellRankZero) = $0 { true } else { false } })
        let effects = tell(measured(20..<32, lag: 0.2))
        let segment = RatioSchedule.Segment(firstStep: 48, ratio: 2, anchorStep: 49)
        #expect(effects.contains(.record(.ratioChanged(stage: "distil", segment: segment))))
        #expect(
            effects.contains {
                if case .program(.tellRankZero(.plan(let window))) = $0 { window.firstStep == 48 } else { false }
            })
        guard case .program(.answer(.refused))? = coordinator.handle(.control(.setRatio(ratio: 4)), at: 2).last else {
            Issue.record("a person may set a ratio that the run sets")
            return
        }
    }
}
