package import DMDCoordination
import DMDFiles
import DMDRuns
package import DMDTraining

/// Grants windows of a fixed length, stops after a given step of a stage, and keeps what it is told.
package final class ScriptedControl: ControlLink, RunControl {
    package let launchNumber: Int
    package var lead: (any RunControl)? { self }
    package private(set) var begun: [StageDeclaration] = []
    package private(set) var finishedStages: [String] = []
    package private(set) var reports: [ProgressReport] = []
    package private(set) var notices: [String] = []
    package private(set) var dropped: [(stage: String, step: Int, reason: String)] = []
    package private(set) var isFinished = false
    package var isStopAsked = false
    /// Called when a stage begins.
    package var onBegin: (_ stage: String) -> Void = { _ in }
    /// Called when a window is asked for; what it throws ends the rank.
    package var onWindow: (_ stage: String, _ step: Int) throws(ControlError) -> Void = { _, _ throws(ControlError) in }
    /// Called when a checkpoint is given up.
    package var onDrop: (_ stage: String, _ step: Int) -> Void = { _, _ in }

    private let stop: (stage: String, step: Int)?
    private let layout: RunFolderLayout
    private var scheduler: StepScheduler?
    private var publication = Result<Void, ControlError>.success(())

    package init(runFolder: String, launchNumber: Int = 1, stop: (stage: String, step: Int)? = nil) {
        self.launchNumber = launchNumber
        self.stop = stop
        layout = RunFolderLayout(runFolder)
    }

    package func beginStage(_ stage: StageDeclaration) throws(ControlError) {
        begun.append(stage)
        onBegin(stage.name)
        scheduler = StepScheduler(stage)
    }

    package func window(stage: String, from step: Int) throws(ControlError) -> PlanWindow {
        try onWindow(stage, step)
        if let stop, stop.stage == stage, step >= stop.step { scheduler?.stop() }
        guard let grant = scheduler?.window(from: step, stepsPerSecond: 0) else {
            throw .refused(reason: "no window of \(stage) begins at step \(step)")
        }
        return grant.window
    }

    package func report(_ report: ProgressReport) { reports.append(report) }

    package func beginPublishing(_ checkpoint: PreparedCheckpoint) throws(ControlError) {
        let store =
            checkpoint.isOnNodes
            ? layout.nodeCheckpoints(of: checkpoint.stage) : layout.checkpoints(of: checkpoint.stage)
        let result = Result { () throws(CheckpointError) in
            _ = try store.publish(step: checkpoint.step, launchNumber: launchNumber)
            try store.removeOutdated(after: checkpoint.step, launchNumber: launchNumber)
        }
        publication = result.mapError {
            .checkpointFailed(stage: checkpoint.stage, step: checkpoint.step, reason: "\($0)")
        }
    }

    package func hasPublished() throws(ControlError) -> Bool {
        defer { publication = .success(()) }
        try publication.get()
        return true
    }

    package func awaitPublication() throws(ControlError) { _ = try hasPublished() }

    package func tell(_ message: WorkerMessage) throws(ControlError) {
        switch message {
        case .checkpointDropped(let stage, let step, let reason):
            dropped.append((stage, step, reason))
            onDrop(stage, step)
        case .notice(let text, _): notices.append(text)
        case .stageFinished(let stage, _): finishedStages.append(stage)
        default: break
        }
    }

    package func leave(_ ending: WorkerEnding) throws(ControlError) { isFinished = ending == .finished }
    package func failed(_ status: ExitStatus, reason: String) {}
}
