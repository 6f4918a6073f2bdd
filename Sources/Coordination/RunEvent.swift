/// An event of a run, for `dmd2 events` and for the next coordinator.
///
/// The journal keeps the name of a case in the column `kind` and its values in `detail`, so they stay as they are.
package enum RunEvent: Codable, Equatable, Sendable {
    /// A launch begins, after `restartsUsed` restarts without progress. The hosts read `a:2,b:2`; empty on one machine.
    case launchStarted(ranks: Int, hosts: String = "", restartsUsed: Int = 0)
    /// All ranks have said hello.
    case ranksComplete
    /// The launch has completed its first step. `redone`: an earlier launch had already completed it.
    case firstStep(stage: String, step: Int, redone: Bool)
    /// The launch has repeated all steps that the one before it had completed.
    case caughtUp(stage: String, step: Int)
    /// A rank is found dead or hung, after `silentSeconds` without a sign of progress.
    case rankLost(rank: Int, reason: String, silentSeconds: Double)
    /// A rank said why it leaves.
    case workerFailed(rank: Int, reason: String, exitCode: Int32)
    /// The launch has ended, and none of its processes is left. It had completed `step` steps of its stage.
    case launchEnded(cause: String, silentSeconds: Double = 0, step: Int = 0)
    /// The launch gives way to one on other hosts.
    case resize(reason: String)
    /// The hosts could not be looked up.
    case hostsUnknown(reason: String)
    /// A coordinator goes on with a launch whose coordinator died.
    case coordinatorResumed
    /// A process that the launch depends on was stopped by a signal, and has been resumed.
    case processWoken(process: String, seconds: Double)
    /// The coordinator's process was suspended.
    case stoodStill(process: String, seconds: Double)

    /// A stage begins, or goes on in a new launch, at `step` of `steps`. It is number `index` of `count`.
    case stageBegun(stage: String, step: Int, steps: Int, index: Int, count: Int, declaration: StageDeclaration?)
    /// A stage is complete.
    case stageFinished(stage: String, step: Int)
    /// Every stage is complete.
    case finished
    /// The run is over, or stopped until somebody continues it. `lostState` is true if it should have saved and could
    /// not.
    case runEnded(status: ExitStatus, message: String, lostState: Bool? = nil)

    /// A checkpoint is published, in the `run folder` or on the `nodes`.
    case checkpointCommitted(stage: String, step: Int, place: String)
    /// A checkpoint could not be saved. Training goes on.
    case checkpointFailed(stage: String, step: Int, reason: String)
    /// The interval between saves changes, because of what they cost.
    case savesSpaced(stage: String, interval: Int, before: Int, stallSeconds: Double, stepsPerSecond: Double)

    /// Training has collapsed.
    case collapsed(stage: String, step: Int, cause: String, lastSoundStep: Int, studentUpdates: Int?)
    /// The newest checkpoint is now that of `toStep`. `withdrawn` lists the steps of those that were set aside.
    case rolledBack(stage: String, toStep: Int, withdrawn: String)
    /// The stage goes on from there with lower learning rates, for the `setbacks`th time. 0: it begins anew, at the configured ones.
    case ratesLowered(stage: String, setbacks: Int)
    /// The student has become unhealthy, or is no longer unhealthy.
    case health(stage: String, step: Int, grade: StudentHealth.Grade, verdict: String)
    /// The run has decided its ratio itself. With this ratio the stage has `steps` steps.
    case ratioDecided(
        stage: String, step: Int, steps: Int, from: Int, ratio: Int, reason: String, studentUpdates: Int,
        measuredSteps: String, criticLag: Double?, brightnessSwing: Double?, earlierBrightnessSwing: Double?)

    /// `dmd2 set` changed the ratio.
    case ratioSet(stage: String, step: Int, steps: Int, ratio: Int)
    /// `dmd2 checkpoint now` asked for a checkpoint.
    case saveAsked(stage: String, step: Int)
    /// `dmd2 stop` or a signal asked the run to stop.
    case stopAsked(by: Supervisor.StopCause)
    /// A message from a rank to the user.
    case notice(text: String)
}

extension RunEvent {
    /// A stage begins, or goes on in a new launch.
    package static func stageBegun(_ stage: StageDeclaration, totalSteps: Int) -> RunEvent {
        .stageBegun(
            stage: stage.name, step: stage.startStep, steps: totalSteps, index: stage.index, count: stage.count,
            declaration: stage)
    }
}

/// A fact for the run's journal. The journal gets the facts in the order in which they happened.
package enum JournalEntry: Equatable, Sendable {
    /// Something happened in a launch.
    case event(launchNumber: Int, RunEvent)
    /// A window was granted.
    case planGranted(launchNumber: Int, window: PlanWindow)
    /// Steps were completed: the first one's number and what each updated.
    case stepsCompleted(launchNumber: Int, stage: String, firstStep: Int, kinds: [StepKind])
    case metrics(rows: [MetricRow])
    case checkpointCommitted(stage: String, step: Int, path: String, manifestSHA256: String)
    case ratioChanged(stage: String, segment: RatioSchedule.Segment)
}
