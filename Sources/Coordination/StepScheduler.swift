/// Grants the windows of one stage. A request takes effect at the first step that is not granted yet.
///
/// A worker holds the window it runs and the one after it, never more, so a request takes effect at most two
/// windows ahead. The kind of a step depends on the ratio's segments only, never on when a window was granted.
package struct StepScheduler: Equatable, Sendable {
    /// How long a window should last, seconds: the time within which a request takes effect is twice this.
    package static let windowSeconds = 2.0
    /// A window never has more steps than this, because its plan would not fit into a message.
    private static let maximumWindowSteps = 20_000

    /// The description that rank 0 sent when it entered the stage.
    package private(set) var declaration: StageDeclaration
    /// Which steps update the student; nil in a stage without one.
    package private(set) var ratios: RatioSchedule?
    /// The first step not granted in this launch.
    package private(set) var grantedEnd: Int
    /// The first step no launch was granted. Changes of ratio apply from here on, so a replay after a
    /// restart runs the same steps as before.
    package private(set) var everGrantedEnd: Int
    /// True once the run was asked to stop.
    package private(set) var isStopping = false

    /// Chooses the ratio if it is automatic, otherwise nil.
    private var control: RatioControl?
    private var lastWindow: PlanWindow?
    var spacing: SaveSpacing
    /// These stay here after they are granted, because a rank may die before it reaches them.
    private var savesAsked: Set<Int> = []

    /// Begins a stage. `ratios` are the segments of earlier launches; nil: the declared ratio.
    package init(_ declaration: StageDeclaration, ratios: RatioSchedule? = nil) {
        precondition(declaration.windowSteps >= 1, "StepScheduler: windows of \(declaration.windowSteps) steps")
        self.declaration = declaration
        switch declaration.goal {
        case .steps, .tasks: self.ratios = nil
        case .studentUpdates(_, let ratio, let warmup, let control):
            let start = declaration.startStep
            let declared = RatioSchedule(ratio: ratio, firstStudentStep: warmup)
            // A stage that begins again from the start may have other settings than the last time.
            let isSame = start > 0 || ratios?.segments.first == declared.segments.first
            var schedule = isSame ? ratios ?? declared : declared
            if let updates = declaration.startStudentUpdates, updates != schedule.studentUpdates(before: start) {
                // The journal with the ratios is lost. The checkpoint still knows how many updates are left.
                schedule = RatioSchedule(
                    ratio: schedule.ratio(at: start), fromStep: start, afterStudentUpdates: updates)
            }
            self.ratios = schedule
            self.control = control
        }
        spacing = SaveSpacing(declaration)
        grantedEnd = declaration.startStep
        everGrantedEnd = declaration.startStep
    }

    /// Goes on with a stage in the middle of a launch, from the windows that were granted to it in order.
    package init(
        _ declaration: StageDeclaration, ratios: RatioSchedule?, granted: [PlanWindow], everGrantedEnd: Int,
        savesAsked: Set<Int>
    ) {
        self.init(declaration, ratios: ratios)
        lastWindow = granted.last
        grantedEnd = granted.last?.endStep ?? declaration.startStep
        self.everGrantedEnd = max(everGrantedEnd, grantedEnd)
        self.savesAsked = savesAsked
        isStopping = granted.last?.stopsAtEnd ?? false
    }

    /// Begins the stage again, in a new launch that starts from a checkpoint. Requested saves at later
    /// steps are still made.
    package mutating func restart(_ declaration: StageDeclaration) {
        self.declaration = declaration
        spacing = SaveSpacing(declaration)
        grantedEnd = declaration.startStep
        lastWindow = nil
        isStopping = false
        savesAsked = savesAsked.filter { $0 > declaration.startStep }
    }

    /// Steps of the stage with the present ratio.
    package var totalSteps: Int {
        switch declaration.goal {
        case .steps(let count), .tasks(let count): count
        case .studentUpdates(let count, let ratio, let warmup, _):
            (ratios ?? RatioSchedule(ratio: ratio, firstStudentStep: warmup)).step(ofStudentUpdate: count)
        }
    }

    /// The first step whose ratio is not decided. Windows end before it. Nil if the ratio is not automatic.
    private var undecidedStep: Int? {
        guard let control, let ratios else { return nil }
        return control.undecidedStep(ratios)
    }

    /// True if the window from a step on has to wait for a decision about the ratio.
    package func isUndecided(from step: Int) -> Bool { step == grantedEnd && step < endStep && undecidedStep == step }

    /// Decides the ratio of the next period, and returns the decision with its segment. Nil if the ratio is not
    /// automatic, if the stage ends before, or if measurements are still to come.
    package mutating func decideRatio(
        _ history: StudentHistory
    ) -> (decision: RatioControl.Decision, segment: RatioSchedule.Segment)? {
        guard let control, var ratios, control.undecidedStep(ratios) < endStep,
            let decision = control.decision(ratios, history, startStep: declaration.startStep)
        else { return nil }
        let segment = ratios.setRatio(decision.to, fromStep: decision.firstStep)
        self.ratios = ratios
        return (decision, segment)
    }

    /// The step before which this run of the stage ends.
    package var endStep: Int { min(totalSteps, declaration.stopAfter ?? totalSteps) }

    package func kind(of step: Int) -> StepKind { ratios?.kind(of: step) ?? .single }

    /// A window and whether it was granted just now.
    package typealias Grant = (window: PlanWindow, isNew: Bool)

    /// Grants the window that begins at a step, or returns it again if it was the last one granted. Nil for any other
    /// step, while `isUndecided`, and in a stage of tasks. `stepsPerSecond` is the last reported speed, 0 if unknown.
    package mutating func window(from step: Int, stepsPerSecond: Double) -> Grant? {
        if let lastWindow, lastWindow.firstStep == step, step != grantedEnd || lastWindow.kinds.isEmpty {
            return (lastWindow, false)
        }
        guard trains, step == grantedEnd, !isUndecided(from: step) else { return nil }
        let window = isStopping ? stopWindow() : stepsWindow(count: windowLength(stepsPerSecond: stepsPerSecond))
        grantedEnd = window.endStep
        everGrantedEnd = max(everGrantedEnd, grantedEnd)
        lastWindow = window
        return (window, true)
    }

    /// Changes the ratio at the first step that no launch was granted. Throws the reason if this is not possible.
    package mutating func setRatio(_ ratio: Int) throws(StageRefusal) -> RatioSchedule.Segment {
        guard var ratios else { throw .noStudent }
        guard control == nil else { throw .automaticRatio }
        try checkStepsAreLeft()
        let segment = ratios.setRatio(ratio, fromStep: max(everGrantedEnd, ratios.lastSegment.firstStep))
        self.ratios = ratios
        return segment
    }

    /// If a run continues with another `distil.ratio` than the `earlier` goal had, that holds for the steps to come. Returns its segment.
    mutating func takeDeclaredRatio(after earlier: StageDeclaration.Goal) -> RatioSchedule.Segment? {
        guard declaration.startStep > 0, let last = ratios?.lastSegment,
            case .studentUpdates(_, let before, _, let controlBefore) = earlier,
            case .studentUpdates(_, let ratio, _, _) = declaration.goal,
            before != ratio || (controlBefore == nil) != (control == nil)
        else { return nil }
        return ratios?.setRatio(ratio, fromStep: max(declaration.startStep, last.firstStep))
    }

    /// Says which ratio holds, if somebody has changed it since the stage began.
    var noteOnRatio: String? {
        guard control == nil, let ratios,
            case .studentUpdates(_, let declared, _, _) = declaration.goal,
            case let last = ratios.lastSegment, ratios.segments.contains(where: { $0.ratio != last.ratio })
        else { return nil }
        return "\(declaration.name) has the ratio \(last.ratio) from step \(last.firstStep) on, and so \(endStep) steps"
            + (last.ratio == declared ? "" : "; dmd2 set has chosen it in place of distil.ratio \(declared)")
    }

    /// Saves state after the first step not yet granted, and returns that number of completed steps. Throws the reason
    /// if this is not possible.
    package mutating func saveSoon() throws(StageRefusal) -> Int {
        guard trains else { throw .nothingTrained }
        try checkStepsAreLeft()
        savesAsked.insert(grantedEnd + 1)
        return grantedEnd + 1
    }

    private func checkStepsAreLeft() throws(StageRefusal) {
        guard !isStopping else { throw .ending }
        guard grantedEnd < endStep else { throw .allGranted }
    }

    /// True if the stage has steps and state.
    package var trains: Bool { declaration.trains }

    /// Ends the run one step after those granted so far, and returns the number of steps completed then.
    @discardableResult
    package mutating func stop() -> Int {
        isStopping = true
        return min(grantedEnd + 1, endStep)
    }

    /// A window of one more step. After it the workers save and leave.
    private func stopWindow() -> PlanWindow {
        var window = stepsWindow(count: 1)
        window.stopsAtEnd = !window.finishesStage
        if window.stopsAtEnd { window.checkpointAfter = [window.endStep] }
        return window
    }

    private func stepsWindow(count: Int) -> PlanWindow {
        let end = max(grantedEnd, min(endStep, grantedEnd + count, undecidedStep ?? .max))
        let finishes = end >= endStep
        let saves = (grantedEnd..<end).map { $0 + 1 }.filter { completed in
            savesAsked.contains(completed) || finishes && completed == end || spacing.isDue(after: completed)
        }
        return PlanWindow(
            stage: declaration.name, firstStep: grantedEnd, kinds: (grantedEnd..<end).map(kind(of:)),
            checkpointAfter: saves, finishesStage: finishes)
    }

    /// Twice the length of the last window, within the limits for time and steps.
    private func windowLength(stepsPerSecond: Double) -> Int {
        let doubled = lastWindow.map { max(1, 2 * $0.kinds.count) } ?? 1
        let inTime = stepsPerSecond > 0 ? max(1, min(stepsPerSecond * Self.windowSeconds, 1e9)) : 1e9
        let longest = control == nil ? Self.maximumWindowSteps : RatioControl.longestWindow
        return min(declaration.windowSteps, longest, doubled, Int(inTime))
    }
}

extension SaveSpacing {
    fileprivate init(_ declaration: StageDeclaration) {
        self.init(interval: declaration.checkpointInterval, maximumStallShare: declaration.maximumStallShare)
    }
}

/// Why a stage refuses a command.
package enum StageRefusal: Error, Equatable, Sendable {
    /// It trains no student, so it has no ratio.
    case noStudent
    /// The run sets the ratio itself.
    case automaticRatio
    /// The stage trains nothing, so it has no state to save.
    case nothingTrained
    /// The launch ends after the steps it was granted.
    case ending
    /// All its steps are granted.
    case allGranted
}

/// The checkpoint interval. If saves stall training for too long, it grows to a multiple of the declared interval, so
/// that the last stall is at most the allowed share of the time.
///
/// A save changes no bit of the training. So this decision may depend on clocks, unlike that of the ratio.
package struct SaveSpacing: Equatable, Sendable {
    /// Saves are at most this many intervals apart, because a lost rank costs all steps since the last save.
    static let largestMultiple = 100

    /// How far apart saves are from now on, and why.
    package struct Decision: Equatable, Sendable {
        /// Steps between two saves, now and before this decision.
        package var interval: Int, before: Int
        /// For how long the last save stalled training, and the speed of training.
        package var stallSeconds: Double, stepsPerSecond: Double
    }

    private let declaredInterval: Int
    private let maximumStallShare: Double
    private var multiple = 1
    /// The seconds of the last save, until a decision has used them.
    private var stallSeconds: Double?

    /// State is saved at multiples of `interval` steps; 0 means never. A share of 0 means that saves may take any time.
    init(interval: Int, maximumStallShare: Double) {
        (declaredInterval, self.maximumStallShare) = (interval, maximumStallShare)
    }

    /// Steps between two saves; 0 without saves.
    var interval: Int { declaredInterval * multiple }

    /// True if state is saved after `completedSteps` steps of the stage.
    func isDue(after completedSteps: Int) -> Bool { interval > 0 && completedSteps.isMultiple(of: interval) }

    /// Notes for how many seconds a save stalled training.
    mutating func note(stallSeconds: Double) { self.stallSeconds = stallSeconds }

    /// Decides how far apart saves are, once for each measured save. Returns nil if nothing changes.
    mutating func decide(stepsPerSecond: Double) -> Decision? {
        guard interval > 0, maximumStallShare > 0, let stallSeconds, stallSeconds.isFinite, stepsPerSecond > 0 else {
            return nil
        }
        self.stallSeconds = nil
        let before = interval
        let needed = stallSeconds / maximumStallShare * stepsPerSecond / Double(declaredInterval)
        multiple = Int(min(max(1, needed.rounded(.up)), Double(Self.largestMultiple)))
        guard interval != before else { return nil }
        return Decision(interval: interval, before: before, stallSeconds: stallSeconds, stepsPerSecond: stepsPerSecond)
    }
}

extension StageDeclaration {
    package var trains: Bool { if case .tasks = goal { false } else { true } }
}
