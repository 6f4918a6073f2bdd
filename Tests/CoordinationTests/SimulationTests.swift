import DMDCoordination
import DMDTestSupport
import Testing

/// A run with a virtual clock: workers that step, save, die and freeze, and messages that are lost, doubled or late.
private struct Simulation {
    var random: SplitMix
    var coordinator = Coordinator(runName: "simulated", pid: 1, rankCount: 3, restartBudget: 3)
    var now = 0.0
    var launchNumber = 0
    var launchEndsAt: Double?
    var step = 0
    var savedStep = 0
    var window: PlanWindow?
    var isFrozen = false
    var faults: Int
    var end: DMDCoordination.ExitStatus?
    /// The networks that each step updated when it was last run.
    var updated: [Int: StepKind] = [:]
    var launches: [Int] = []

    static let updates = 30
    /// The loop that sets the ratio; nil: it stays at 5.
    let control: RatioControl?
    /// Steps that did something else when they were done again.
    private(set) var changedSteps = 0
    /// Metrics that no heartbeat has carried yet.
    private var unsent: [MetricRow] = []

    init(seed: UInt64, faults: Int, control: RatioControl? = nil) {
        random = SplitMix(seed: seed)
        self.faults = faults
        self.control = control
    }

    mutating func run() {
        deliver(.started)
        while end == nil, now < 100_000 {
            now += 0.5
            deliver(.tick)
            if let launchEndsAt {
                if now >= launchEndsAt { endLaunch(code: 137) }
                continue
            }
            if launchNumber > 0, !isFrozen { work() }
        }
    }

    /// Half a second of the workers' life.
    private mutating func work() {
        if faults > 0, random.chance(0.05) {
            faults -= 1
            if random.chance(0.5) { isFrozen = true } else { launchEndsAt = now + 1.1 }
            return
        }
        for rank in 0..<3 { send(.hello(host: "a", pid: Int32(rank + 1), ranks: 3), rank: rank) }
        send(.beginStage(stage: stage))
        if window == nil { send(.planRequest(stage: "distil", firstStep: step)) }
        if let window {
            if step < window.endStep {
                let kind = window.kinds[step - window.firstStep]
                if let before = updated[step], before != kind { changedSteps += 1 }
                updated[step] = kind
                if kind == .criticAndStudent, control != nil { unsent += Self.rows(step: step) }
                step += 1
                if window.checkpointAfter.contains(step) {
                    // A worker sends what it has measured before it asks anything.
                    if !unsent.isEmpty { sendMetrics() }
                    send(.checkpointPrepared(checkpoint: .init(stage: "distil", step: step)))
                }
            }
            if step >= window.endStep {
                self.window = nil
                if window.finishesStage {
                    deliver(.worker(.init(launchNumber: launchNumber, rank: 0, message: .finished)))
                    endLaunch(code: 0)
                    return
                }
            }
        }
        for rank in 0..<3 {
            let heartbeat = Heartbeat(stage: "distil", step: step, phase: .training, progressCounter: step)
            if rank > 0 || unsent.isEmpty {
                send(.heartbeat(heartbeat: heartbeat), rank: rank)
            } else if random.chance(0.3) {
                sendMetrics()
            }
        }
    }

    /// Metrics travel in order over a stream, and are lost only with the process.
    private mutating func sendMetrics() {
        let heartbeat = Heartbeat(
            stage: "distil", step: step, phase: .training, progressCounter: step, metrics: unsent)
        for message in [WorkerMessage.hello(host: "a", pid: 1, ranks: 3), .heartbeat(heartbeat: heartbeat)] {
            deliver(.worker(.init(launchNumber: launchNumber, rank: 0, message: message)))
        }
        unsent = []
    }

    /// Returns a student update's measurements. They depend only on the step: the critic lags at some steps.
    static func rows(step: Int) -> [MetricRow] { studentRows(step: step, lag: step / 40 % 3 == 0 ? 0.2 : -0.2) }

    private var stage: StageDeclaration {
        StageDeclaration(
            name: "distil", index: 0, count: 1,
            goal: .studentUpdates(
                count: control == nil ? Self.updates : 150, ratio: control == nil ? 5 : 1, control: control),
            startStep: savedStep, checkpointInterval: 10, windowSteps: 8)
    }

    /// The network loses one message in ten and doubles another; now and then an old one arrives.
    private mutating func send(_ message: WorkerMessage, rank: Int = 0) {
        if case .beginStage = message, window != nil || step > savedStep { return }
        if random.chance(0.1) { return }
        for _ in 0..<(random.chance(0.1) ? 2 : 1) {
            deliver(.worker(.init(launchNumber: launchNumber, rank: rank, message: message)))
        }
        if random.chance(0.02), launchNumber > 1 {
            deliver(.worker(.init(launchNumber: launchNumber - 1, rank: rank, message: message)))
        }
    }

    private mutating func deliver(_ event: Coordinator.Event) {
        for effect in coordinator.handle(event, at: now) {
            switch effect {
            case .program(.reply(.plan(let window))) where window.firstStep == step,
                .program(.tellRankZero(.plan(let window))) where window.firstStep == step:
                self.window = window
            case .publish(let checkpoint, let launchNumber):
                savedStep = max(savedStep, checkpoint.step)
                deliver(.published(checkpoint, launchNumber: launchNumber, path: "", manifestSHA256: ""))
            case .giveUp(let checkpoint, let launchNumber, let reason):
                deliver(.publishFailed(checkpoint, launchNumber: launchNumber, reason: reason))
            case .program(.supervise(.launch(let launchNumber))):
                launches.append(launchNumber)
                self.launchNumber = launchNumber
                step = savedStep
                window = nil
                unsent = []
                isFrozen = false
            case .program(.supervise(.kill)): launchEndsAt = now
            case .program(.supervise(.end(let status, _))): end = status
            default: break
            }
        }
    }

    private mutating func endLaunch(code: Int32) {
        launchEndsAt = nil
        let ended = launchNumber
        launchNumber = 0
        deliver(.processesEnded(launchNumber: ended, .exited(code: code), detail: ""))
    }
}

@Suite struct SimulationTests {
    @Test("The run is completed or gives up, whatever is lost, doubled, killed or frozen")
    func randomFaults() {
        let schedule = RatioSchedule(ratio: 5)
        var completed = 0
        for seed in 0..<150 as Range<UInt64> {
            var simulation = Simulation(seed: seed, faults: 8)
            simulation.run()
            #expect(simulation.launches == Array(1...simulation.launches.count), "seed \(seed)")
            #expect(simulation.end == .done || simulation.end == .gaveUp, "seed \(seed)")
            #expect(simulation.updated.allSatisfy { schedule.kind(of: $0.key) == $0.value }, "seed \(seed)")
            if simulation.end == .done {
                completed += 1
                #expect(simulation.updated.count == 5 * Simulation.updates, "seed \(seed)")
            }
        }
        // With eight faults, about a quarter of the runs use up their restarts.
        #expect(completed >= 100)
    }

    @Test("Kills do not use up the restarts if checkpoints are made between them")
    func mostRunsComplete() {
        let ends = (0..<50 as Range<UInt64>).map { seed in
            var simulation = Simulation(seed: seed, faults: 4)
            simulation.run()
            return simulation.end
        }
        // Each run meets four faults and may restart three times without progress.
        #expect(ends.count { $0 == .done } >= 45)
    }

    private static let control = RatioControl(batch: 64)

    /// The kinds of all steps without faults.
    private static let undisturbed = {
        var simulation = Simulation(seed: 1, faults: 0, control: control)
        simulation.run()
        #expect(simulation.end == .done)
        return simulation.updated
    }()

    @Test("With an automatic ratio, faults do not change the kind of any step")
    func automaticRatio() {
        var completed = 0
        for seed in 0..<50 as Range<UInt64> {
            var simulation = Simulation(seed: seed, faults: 8, control: Self.control)
            simulation.run()
            #expect(simulation.updated.allSatisfy { Self.undisturbed[$0.key] == $0.value }, "seed \(seed)")
            #expect(simulation.changedSteps == 0, "seed \(seed)")
            if simulation.end == .done {
                completed += 1
                #expect(simulation.updated.count == Self.undisturbed.count, "seed \(seed)")
            }
        }
        // As many give up as with a fixed ratio.
        #expect(completed >= 33)
    }

    @Test("Without faults, one launch is enough")
    func noFaults() {
        var simulation = Simulation(seed: 1, faults: 0)
        simulation.run()
        #expect(simulation.end == .done)
        #expect(simulation.launches == [1])
    }
}
