// Decisions about checkpoints.

extension Coordinator {
    /// A checkpoint was published. A restart may use it, and the launch has made progress.
    mutating func published(
        _ checkpoint: PreparedCheckpoint, in publishedIn: Int, path: String, sha256: String, at now: Double
    ) -> [Effect] {
        checkpoints.published(stage: checkpoint.stage, step: checkpoint.step, at: now)
        checkpointProblem = nil
        var effects: [Effect] = [
            .record(
                .checkpointCommitted(
                    stage: checkpoint.stage, step: checkpoint.step, path: path, manifestSHA256: sha256)),
            note(
                .checkpointCommitted(
                    stage: checkpoint.stage, step: checkpoint.step, place: checkpoint.isOnNodes ? "nodes" : "run folder"
                )),
            .log("checkpoint \(checkpoint.stage) step \(checkpoint.step) published"),
            .removeOutdated(checkpoint, launchNumber: publishedIn),
        ]
        if publishedIn == launchNumber {
            publishing = nil
            published = checkpoint
            effects.append(.tellRankZero(.checkpointCommitted(stage: checkpoint.stage, step: checkpoint.step)))
        }
        hosts.succeeded(placement)
        // This checkpoint was still being written when the collapse was noticed.
        if let collapse = progress.collapse, collapse.stage == checkpoint.stage,
            checkpoint.step > collapse.lastSoundStep
        {
            return effects + [withdraw(collapse)]
        }
        return effects + supervise(.progressed, at: now)
    }

    /// Withdraws the checkpoints that were published after the last sound step.
    mutating func withdraw(_ collapse: Collapse) -> Effect {
        checkpoints.discard(stage: collapse.stage, after: collapse.lastSoundStep)
        return .withdraw(stage: collapse.stage, after: collapse.lastSoundStep)
    }

    /// A checkpoint could not be published. Training goes on.
    mutating func publishFailed(_ checkpoint: PreparedCheckpoint, _ failed: Int, reason: String) -> [Effect] {
        let effects = checkpointFailed(stage: checkpoint.stage, step: checkpoint.step, reason: reason)
        guard failed == launchNumber else { return effects }
        publishing = nil
        let answer = CoordinatorMessage.checkpointFailed(stage: checkpoint.stage, step: checkpoint.step, reason: reason)
        return effects + [.tellRankZero(answer)]
    }

    /// The status's text about a failed save.
    package static func checkpointProblem(stage: String, step: Int, reason: String) -> String {
        "\(stage) step \(step) was not saved: \(reason)"
    }

    /// Notes a failed save. The status shows it until a checkpoint is published. A repeated report changes nothing.
    mutating func checkpointFailed(stage: String, step: Int, reason: String) -> [Effect] {
        let problem = Self.checkpointProblem(stage: stage, step: step, reason: reason)
        guard checkpointProblem != problem else { return [] }
        checkpointProblem = problem
        return [
            note(.checkpointFailed(stage: stage, step: step, reason: reason)),
            .log("checkpoint \(stage) step \(step) failed: \(reason)"),
        ]
    }
}

/// The published checkpoints that the run can continue from.
///
/// The coordinator reports each change here, and after a restart repeats the changes from the journal. Times are
/// seconds on one clock.
package struct PublishedCheckpoints: Equatable, Sendable {
    private struct Checkpoint: Equatable {
        let stage: String
        /// Completed steps of the stage.
        let step: Int
        var time: Double
    }

    private var checkpoints: [Checkpoint] = []

    package init() {}

    /// The newest checkpoint of the last stage that has one, as the status shows it at a time; nil without one.
    package func newest(at now: Double) -> RunStatus.Checkpoint? {
        checkpoints.filter { $0.stage == checkpoints.last?.stage }.max { $0.step < $1.step }
            .map { .init(stage: $0.stage, step: $0.step, ageSeconds: now - $0.time) }
    }

    /// Notes that a checkpoint was published. The same step may be published again.
    package mutating func published(stage: String, step: Int, at time: Double) {
        checkpoints.removeAll { $0.stage == stage && $0.step == step }
        checkpoints.append(Checkpoint(stage: stage, step: step, time: time))
    }

    /// Forgets the checkpoints of a stage after `step`. They were withdrawn, or a launch that went on from `step` found
    /// them damaged or missing. Returns the newest step that it forgot, or nil.
    @discardableResult
    package mutating func discard(stage: String, after step: Int) -> Int? {
        let discarded = checkpoints.filter { $0.stage == stage && $0.step > step }
        checkpoints.removeAll(where: discarded.contains)
        return discarded.map(\.step).max()
    }
}
