/// How far a run has come: its current stage with the scheduler, the completed steps, metrics and health.
///
/// Without a coordinator, rank 0 uses the same code. So both keep the same journal.
package struct RunProgress: Sendable {
    /// The largest accepted ratio. A larger one must be a typo, and step counts could overflow.
    package static let maximumRatio = 1_000_000

    /// The scheduler of the current stage; nil before the first.
    package private(set) var scheduler: StepScheduler?
    /// Completed steps of the current stage.
    package private(set) var step = 0
    /// The latest value of every metric of the stage.
    package private(set) var latestMetrics: [String: Double] = [:]

    /// The health of the stage's student; nil before its first update.
    package private(set) var health: StudentHealth?
    /// The collapse that ended the stage before its goal, or nil.
    package private(set) var collapse: Collapse?

    /// How often each stage has gone on after a collapse.
    var setbacks: [String: Int] = [:]
    /// The goal with which each stage last began.
    var goals: [String: StageDeclaration.Goal] = [:]
    /// Each setback divides the learning rates by this.
    static let setbackDivisor = 3

    /// The progress of the stage with a student when it was left. The status shows it in the stages after it.
    private struct Distillation {
        var ratios: RatioSchedule
        var step: Int
        var health: StudentHealth?
    }

    private var distillation: Distillation?
    private var parked: [String: StepScheduler] = [:]
    private var storedRatios: [String: RatioSchedule]
    private var histories: [String: StudentHistory]
    private var isStopping = false
    private var drainedLaunch: Int?
    private var begunIn = 0
    /// The most memory that a rank had in the current stage, as far as the journal knows, bytes.
    private var journalledResidentBytes: [String: Int] = [:]
    /// The most steps of each stage that an earlier launch completed.
    private var reached: [String: Int]

    /// Creates a tracker. The arguments come from the journal of earlier launches, by stage name: the schedules, the
    /// completed steps, and the measurements of the student updates.
    package init(
        ratios: [String: RatioSchedule] = [:], reached: [String: Int] = [:], histories: [String: StudentHistory] = [:]
    ) {
        storedRatios = ratios
        self.reached = reached
        self.histories = histories
        // At most one stage of a run has a student.
        distillation = ratios.first.map { stage, ratios in
            Distillation(ratios: ratios, step: reached[stage] ?? 0, health: histories[stage].flatMap(StudentHealth.of))
        }
    }

    /// Goes on in the middle of a launch.
    package mutating func resume(_ launch: OrphanedLaunch) {
        begunIn = launch.launchNumber
        step = launch.step
        if let stage = launch.stage {
            scheduler = StepScheduler(
                stage, ratios: storedRatios[stage.name], granted: launch.windows, everGrantedEnd: launch.everGrantedEnd,
                savesAsked: launch.savesAsked)
            // The journal may still have later updates of an earlier launch.
            histories[stage.name]?.forget(from: launch.step)
            health = histories[stage.name].flatMap(StudentHealth.of)
        }
        if launch.stopCause != nil { _ = request(.stop) }
        if launch.resizeReason != nil { drain(launchNumber: launch.launchNumber) }
    }

    /// True once a launch has entered a stage.
    package func hasBegun(in launchNumber: Int) -> Bool { begunIn == launchNumber }

    /// True once a launch has completed a step of its current stage.
    package func hasStepped(in launchNumber: Int) -> Bool {
        begunIn == launchNumber && scheduler.map { step > $0.declaration.startStep } ?? false
    }

    /// True while the launch repeats steps that an earlier one had completed.
    package var isBehind: Bool { scheduler.map { step < reached[$0.declaration.name] ?? 0 } ?? false }

    /// Ends a launch one step after what it was granted, with its state saved. The next one goes on.
    package mutating func drain(launchNumber: Int) {
        drainedLaunch = launchNumber
        scheduler?.stop()
    }

    /// Remembers the last completed step of a launch that has ended. The next one repeats the steps that were not
    /// saved.
    package mutating func noteReached() {
        guard let name = scheduler?.declaration.name else { return }
        reached[name] = max(reached[name] ?? 0, step)
    }

    /// Rank 0 enters a stage, for the first time or again after a restart. Doing so twice in one launch
    /// changes nothing.
    package mutating func begin(_ declaration: StageDeclaration, launchNumber: Int) -> [JournalEntry] {
        if let scheduler, scheduler.declaration == declaration, begunIn == launchNumber { return [] }
        begunIn = launchNumber
        if let scheduler { parked[scheduler.declaration.name] = scheduler }
        if let ratios = scheduler?.ratios { distillation = Distillation(ratios: ratios, step: step, health: health) }
        var entries: [JournalEntry] = []
        if var earlier = parked[declaration.name] {
            earlier.restart(declaration)
            scheduler = earlier
        } else {
            let stored = storedRatios[declaration.name]
            var begun = StepScheduler(declaration, ratios: stored)
            let earlier = goals.updateValue(declaration.goal, forKey: declaration.name)
            let changed = earlier.flatMap { begun.takeDeclaredRatio(after: $0) }
            if begun.ratios != stored {
                entries += (begun.ratios?.segments ?? []).map { .ratioChanged(stage: declaration.name, segment: $0) }
            }
            if let changed {
                let event = RunEvent.ratioSet(
                    stage: declaration.name, step: changed.firstStep, steps: begun.endStep, ratio: changed.ratio)
                entries.append(.event(launchNumber: launchNumber, event))
            }
            scheduler = begun
        }
        if isStopping || drainedLaunch == launchNumber { scheduler?.stop() }
        step = declaration.startStep
        latestMetrics = [:]
        journalledResidentBytes = [:]
        histories[declaration.name]?.forget(from: declaration.startStep)
        health = histories[declaration.name].flatMap(StudentHealth.of)
        collapse = nil
        let begun = RunEvent.stageBegun(declaration, totalSteps: scheduler?.endStep ?? 0)
        return entries + [.event(launchNumber: launchNumber, begun)]
    }

    /// The answer to a request for a window.
    package enum WindowOutcome: Equatable, Sendable {
        /// The window, and what is new about it.
        case granted(PlanWindow, [JournalEntry])
        /// The ratio of its steps will be decided once the metrics are here.
        case undecided
        /// No window begins there.
        case refused
    }

    /// Grants the window that begins at a step, deciding the ratio of its steps if that is due.
    package mutating func window(
        stage: String, from step: Int, stepsPerSecond: Double, launchNumber: Int
    ) -> WindowOutcome {
        guard scheduler?.declaration.name == stage else { return .refused }
        var decided = decideRatio(launchNumber: launchNumber)
        if scheduler?.isUndecided(from: step) == false,
            let decision = scheduler?.spacing.decide(stepsPerSecond: stepsPerSecond)
        {
            let event = RunEvent.savesSpaced(
                stage: stage, interval: decision.interval, before: decision.before, stallSeconds: decision.stallSeconds,
                stepsPerSecond: decision.stepsPerSecond)
            decided.append(.event(launchNumber: launchNumber, event))
        }
        guard let grant = scheduler?.window(from: step, stepsPerSecond: stepsPerSecond) else {
            return scheduler?.isUndecided(from: step) == true ? .undecided : .refused
        }
        let planned: [JournalEntry] =
            grant.isNew ? [.planGranted(launchNumber: launchNumber, window: grant.window)] : []
        var window = grant.window
        window.rateFactor = setbacks[stage] == nil ? nil : 1 / Double(rateDivisor(of: stage))
        return .granted(window, decided + planned)
    }

    /// What the learning rates of a stage are divided by.
    func rateDivisor(of stage: String) -> Int {
        (0..<setbacks[stage, default: 0]).reduce(1) { divisor, _ in divisor * Self.setbackDivisor }
    }

    private mutating func decideRatio(launchNumber: Int) -> [JournalEntry] {
        guard let stage = scheduler?.declaration.name,
            let (decision, segment) = scheduler?.decideRatio(histories[stage] ?? StudentHistory())
        else { return [] }
        return [
            .ratioChanged(stage: stage, segment: segment),
            .event(launchNumber: launchNumber, decision.event(of: stage, totalSteps: scheduler?.endStep ?? 0)),
        ]
    }

    /// Steps were completed, up to this count. Older news changes nothing.
    package mutating func advance(stage: String, to completed: Int, launchNumber: Int) -> [JournalEntry] {
        guard let scheduler, scheduler.declaration.name == stage, completed > step,
            completed <= max(scheduler.everGrantedEnd, scheduler.endStep)
        else { return [] }
        let kinds = (step..<completed).map(scheduler.kind(of:))
        defer { step = completed }
        return [.stepsCompleted(launchNumber: launchNumber, stage: stage, firstStep: step, kinds: kinds)]
    }

    /// Notes how much memory a rank uses, in bytes. Each time its `memory.resident.RANK` has grown by a tenth, the
    /// journal gets it together with `memory.pool.RANK`. The names without a rank do the same for the largest rank.
    /// Nothing is noted before a stage's first step.
    package mutating func noteMemory(of heartbeat: Heartbeat, rank: Int) -> [JournalEntry] {
        guard let memory = heartbeat.memory, heartbeat.step > 0, heartbeat.stage == scheduler?.declaration.name else {
            return []
        }
        let grown = ["", ".\(rank)"].filter {
            Double(memory.residentBytes) > 1.1 * Double(journalledResidentBytes[$0, default: 0])
        }
        let rows = grown.flatMap { ending in
            journalledResidentBytes[ending] = memory.residentBytes
            return [("resident", memory.residentBytes), ("pool", memory.poolBytes)].map { name, bytes in
                MetricRow(
                    stage: heartbeat.stage, step: heartbeat.step - 1, name: "memory.\(name)\(ending)",
                    value: Double(bytes))
            }
        }
        return rows.isEmpty ? [] : [.metrics(rows: rows)]
    }

    package mutating func note(_ metrics: [MetricRow], launchNumber: Int) -> [JournalEntry] {
        guard !metrics.isEmpty else { return [] }
        let stage = scheduler?.declaration.name
        for row in metrics {
            if row.stage == stage { latestMetrics[row.name] = row.value }
            if row.stage == stage, row.name == MetricRow.stallSeconds {
                scheduler?.spacing.note(stallSeconds: row.value)
            }
            histories[row.stage, default: StudentHistory()].add(row)
        }
        let entries = [JournalEntry.metrics(rows: metrics)]
        guard let stage, collapse == nil else { return entries }
        let before = health?.grade
        if let history = histories[stage] { health = StudentHealth.of(history) }
        if let row = metrics.first(where: { $0.stage == stage && $0.isBroken }) {
            note(collapse: "\(row.name) is \(row.value)", at: row.step)
        } else if health?.grade == .collapsed, let cause = health?.cause {
            note(collapse: cause, at: metrics.last { $0.stage == stage }?.step ?? step)
        }
        if let collapse {
            let event = RunEvent.collapsed(
                stage: stage, step: collapse.step, cause: collapse.cause, lastSoundStep: collapse.lastSoundStep,
                studentUpdates: collapse.studentUpdates)
            return entries + [.event(launchNumber: launchNumber, event)]
        }
        guard let health, (health.grade == .unhealthy) != (before == .unhealthy) else { return entries }
        return entries + [
            .event(
                launchNumber: launchNumber,
                .health(stage: stage, step: metrics.last?.step ?? 0, grade: health.grade, verdict: health.line))
        ]
    }

    private mutating func note(collapse cause: String, at step: Int) {
        guard let scheduler else { return }
        let stage = scheduler.declaration.name
        let isUnsound = health?.grade == .unhealthy || health?.grade == .collapsed
        let sound = isUnsound ? histories[stage].flatMap(StudentHealth.lastSoundStep) : step - 1
        collapse = Collapse(
            stage: stage, step: step, studentUpdates: scheduler.ratios?.studentUpdates(before: step + 1), cause: cause,
            lastSoundStep: sound ?? scheduler.declaration.startStep)
    }

    /// The reason not to publish the state after `step` steps, or nil.
    package func reasonNotToPublish(stage: String, step: Int) -> String? {
        guard let scheduler, scheduler.declaration.name == stage else { return nil }
        if let collapse { return collapse.description }
        // An unhealthy state is published only at the end of the stage, because no later one follows.
        guard let health, health.grade == .unhealthy, step < scheduler.endStep else { return nil }
        return "the student is unhealthy: \(health.cause ?? "")"
    }

    /// Carries out a command on the current stage, other than `status`.
    package mutating func request(_ request: ControlRequest) -> (reply: ControlReply, entries: [JournalEntry]) {
        do throws(StageRefusal) {
            return try carryOut(request)
        } catch {
            return (.refused(reason: reason(error)), [])
        }
    }

    private mutating func carryOut(
        _ request: ControlRequest
    ) throws(StageRefusal) -> (reply: ControlReply, entries: [JournalEntry]) {
        let name = scheduler?.declaration.name ?? ""
        switch request {
        case .setRatio(let ratio):
            guard (1...Self.maximumRatio).contains(ratio) else {
                return (.refused(reason: "ratio \(ratio): it must be 1 to \(Self.maximumRatio)"), [])
            }
            guard let segment = try scheduler?.setRatio(ratio) else { throw .noStudent }
            let (first, steps) = (segment.firstStep, scheduler?.endStep ?? 0)
            let event = RunEvent.ratioSet(stage: name, step: first, steps: steps, ratio: ratio)
            return (
                .accepted(step: first, message: "ratio \(ratio) from step \(first) on; \(name) now has \(steps) steps"),
                [.ratioChanged(stage: name, segment: segment), .event(launchNumber: begunIn, event)]
            )
        case .checkpointNow:
            guard let step = try scheduler?.saveSoon() else { throw .nothingTrained }
            return (
                .accepted(
                    step: step, message: "'\(name)' will be saved at step \(step); it is at step \(self.step) now"),
                [.event(launchNumber: begunIn, .saveAsked(stage: name, step: step))]
            )
        case .stop:
            isStopping = true
            guard let step = scheduler?.stop() else { return (.accepted(step: nil, message: "stopping"), []) }
            guard scheduler?.trains == true else {
                return (.accepted(step: nil, message: "stopping; the next start continues with '\(name)'"), [])
            }
            return (.accepted(step: step, message: "stopping after step \(step) of '\(name)'"), [])
        case .status: return (.refused(reason: "a stage does not answer status"), [])
        }
    }

    /// Why a request is refused, and what to do.
    private func reason(_ refusal: StageRefusal) -> String {
        guard let name = scheduler?.declaration.name else { return "no stage has begun yet; try again later" }
        return switch refusal {
        case .noStudent where distillation == nil:
            "stage '\(name)' does not train a student; try again when the distillation has begun"
        case .noStudent: "the distillation is over; set distil.ratio in a new run"
        case .automaticRatio:
            "distil.ratio is auto in this run; to set the ratio yourself, start a new run with a number"
        case .nothingTrained: "stage '\(name)' trains nothing, so it has no checkpoint to save"
        case .ending: "this launch is about to stop; try again when the next one trains"
        case .allGranted: "'\(name)' is at its last steps, and its final state is saved anyway"
        }
    }

    /// Fills in what status says about the stage.
    package func describe(in status: inout RunStatus) {
        guard let scheduler else { return }
        status.stage = scheduler.declaration.name
        status.noun = scheduler.declaration.noun
        status.stageIndex = scheduler.declaration.index
        status.stageCount = scheduler.declaration.count
        status.step = step
        status.totalSteps = scheduler.endStep
        status.losses = latestMetrics
        if let ratios = scheduler.ratios {
            status.describeDistillation(ratios, step: step, health: health)
        } else if let distillation {
            status.describeDistillation(distillation.ratios, step: distillation.step, health: distillation.health)
        }
    }
}

extension MetricRow {
    /// True for a loss or a gradient's norm that is not finite: the weights are, or will be, of no use.
    fileprivate var isBroken: Bool { !value.isFinite && (name.hasPrefix("loss") || name.hasPrefix("gradient_norm.")) }
}

extension RatioControl.Decision {
    /// The decision and its evidence.
    fileprivate func event(of stage: String, totalSteps: Int) -> RunEvent {
        .ratioDecided(
            stage: stage, step: firstStep, steps: totalSteps, from: from, ratio: to, reason: reason,
            studentUpdates: evidence.updates, measuredSteps: "\(evidence.firstStep)-\(evidence.lastStep)",
            criticLag: evidence.lag, brightnessSwing: evidence.swing, earlierBrightnessSwing: evidence.earlierSwing)
    }
}
