import DMDCommunication
import DMDCoordination
import DMDFiles
import DMDTensors
import Foundation

/// Saves the state of a stage while training goes on. Training waits only for a copy of its rank's shard. Other threads
/// write, hash and publish it. There is one save at a time, and the next one waits for it.
///
/// The training thread begins and finishes a save with collective calls, between steps. A save that
/// fails is given up, and the journal says so. Earlier checkpoints stay as they are.
final class CheckpointSaver {
    /// What is being saved.
    private struct Save {
        let place: any CheckpointPlace
        let target: CheckpointSave
        let metadata: [String: String]
        /// For how long training has waited for it.
        let stallSeconds: Double
    }

    private let stage: String
    private let communicator: any Communicator
    private let control: any ControlLink
    private let report: (_ step: Int, _ metrics: [(name: String, value: Double)]) -> Void
    /// The steps that are done.
    private var step = 0
    /// The save whose files are being written: the same on all ranks.
    private var writing: Save?

    /// Creates the saver of a stage. `report` gets signs of progress, and on rank 0 also the time that a save took.
    init(
        stage: String, communicator: any Communicator, control: any ControlLink,
        report: @escaping (_ step: Int, _ metrics: [(name: String, value: Double)]) -> Void
    ) {
        (self.stage, self.communicator, self.control) = (stage, communicator, control)
        self.report = report
    }

    /// True while files are being written: the same on all ranks.
    var isWriting: Bool { writing != nil }

    /// Begins to save the present state. Collective. Returns false if the save was given up at once, for example
    /// because the disk is full.
    @discardableResult
    func begin(step: Int, metadata: [String: String], in place: any CheckpointPlace) throws -> Bool {
        self.step = step
        report(step, [])
        // This save waits for the one before it. That time is part of its cost.
        let begun = ContinuousClock.now
        try finish()
        guard let target = try open(step: step, in: place) else { return false }
        try place.writer.begin(target)
        let stall = (ContinuousClock.now - begun) / .seconds(1)
        writing = Save(place: place, target: target, metadata: metadata, stallSeconds: stall)
        return true
    }

    /// Makes room for a save. Collective. Returns nil on all ranks if one of them could not.
    private func open(step: Int, in place: any CheckpointPlace) throws -> CheckpointSave? {
        var target: CheckpointSave?
        var refusal = ""
        do {
            target = try place.open(step: step, launchNumber: control.launchNumber)
        } catch let error as CheckpointError {
            if case .superseded = error { throw error }
            refusal = error.description
        }
        refusal = try communicator.allGather(value: refusal).first { !$0.isEmpty } ?? ""
        if refusal.isEmpty { return target }
        if let target { place.abandon(target) }
        try control.lead?.checkpointDropped(stage, step: step, reason: refusal)
        return nil
    }

    /// Hands over the save in progress if all ranks have written their part. `step` is the number of completed steps.
    /// Collective while a save is being written. Otherwise it does nothing.
    func advance(at step: Int) throws {
        self.step = step
        guard let writing else { return }
        var done: [Float] = [writing.place.writer.isDone ? 1 : 0]
        try done.withUnsafeMutableBufferPointer { try communicator.allReduceSum($0) }
        if Int(done[0]) == communicator.size { _ = try handOver() }
    }

    /// Checks whether a publication has ended, and reports a failure. Not collective. Does nothing if none is under
    /// way.
    func notice() throws {
        do throws(ControlError) {
            _ = try control.lead?.hasPublished()
        } catch {
            try tell(error)
        }
    }

    /// Waits until the save in progress is published or given up. Collective. Rank 0 returns true if it was published,
    /// or if there was none. The other ranks always return true.
    @discardableResult
    func finish() throws -> Bool {
        if writing != nil, try !handOver() { return false }
        do throws(ControlError) {
            try control.lead?.awaitPublication()
            return true
        } catch {
            try tell(error)
            return false
        }
    }

    /// Saves the state and waits until it is published. If that fails, it tries again. Collective.
    ///
    /// This is for the end of a stage, whose result would be lost without a checkpoint. Throws `checkpointFailed` on
    /// all ranks after the last try. If somebody stops the run, only one more follows.
    func saveAtEnd(
        step: Int, metadata: [String: String], in place: any CheckpointPlace, retry: SaveRetry
    ) throws {
        var attempts = 0
        while true {
            let isLast = try isStopAsked() || attempts + 1 >= retry.attempts
            let isSaved = try begin(step: step, metadata: metadata, in: place) && finish()
            attempts += 1
            if try communicator.broadcast(value: isSaved) { return }
            if isLast { break }
            try pause(seconds: retry.seconds)
        }
        throw ControlError.checkpointFailed(
            stage: stage, step: step, reason: "\(counted(attempts, "attempt")) failed; the checkpoint before it stays")
    }

    /// Waits for so long, or until somebody stops the run. Collective.
    private func pause(seconds: Double) throws {
        var left = seconds
        while left > 0, try !isStopAsked() {
            Thread.sleep(forTimeInterval: min(left, 1))
            left -= 1
        }
    }

    /// True on all ranks if somebody has asked the run to stop. Collective.
    private func isStopAsked() throws -> Bool { try communicator.broadcast(value: control.lead?.isStopAsked ?? false) }

    /// Gathers the reports of all ranks and begins to publish the save. Rank 0 returns false if the save failed. The
    /// other ranks always return true.
    private func handOver() throws -> Bool {
        guard let save = writing else { return true }
        let begun = ContinuousClock.now
        writing = nil
        // This returns the memory of names, headers and messages of hundreds of tensors to the system.
        defer { SystemHeap.trim() }
        let outcomes = try communicator.gather(value: save.place.writer.finish())
        guard let lead = control.lead else { return true }
        let written: WrittenShards
        do {
            written = try WrittenShards(outcomes)
            try save.place.store.describe(
                Manifest(
                    stage: stage, step: save.target.step, launchNumber: save.target.launchNumber,
                    shares: save.place.split.tensors, files: written.files, metadata: save.metadata,
                    isOnNodes: save.place.isOnNodes))
        } catch {
            save.place.abandon(save.target)
            try lead.checkpointDropped(stage, step: save.target.step, reason: "\(error)")
            return false
        }
        let seconds = written.seconds
        let stall = save.stallSeconds + (ContinuousClock.now - begun) / .seconds(1)
        report(
            step,
            [
                (save.place.stallMetric, stall), ("checkpoint.write_seconds", seconds.total),
                ("checkpoint.hash_seconds", seconds.hashing),
                ("checkpoint.hash_wait_seconds", seconds.waitingForHash),
            ])
        try lead.beginPublishing(
            PreparedCheckpoint(stage: stage, step: save.target.step, isOnNodes: save.place.isOnNodes))
        return true
    }

    /// Reports a checkpoint that could not be published. Any other error ends the rank.
    private func tell(_ error: ControlError) throws {
        guard case .checkpointFailed = error else { throw error }
        try control.lead?.notice("\(error); training goes on")
    }
}

/// How often, and after how many seconds, the save at the end of a stage is tried again.
package struct SaveRetry: Sendable {
    /// The pause between two attempts.
    let seconds: Double
    /// The number of attempts, including the first. By default, they take half an hour.
    let attempts: Int

    package init(seconds: Double = 10, attempts: Int = 180) {
        (self.seconds, self.attempts) = (seconds, attempts)
    }
}
