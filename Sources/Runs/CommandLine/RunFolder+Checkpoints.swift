import DMDCoordination
package import DMDFiles
import Foundation

extension RunFolder {
    /// Every published checkpoint with the result of its check, in the order of the run's stages and steps. Without
    /// `hashingContent`, the check compares only the lengths of the files.
    package func checkpoints(hashingContent: Bool) throws -> [CheckpointLine] {
        try RunStage.inOrder(DurableFolder.sortedNames(in: layout.checkpoints)).flatMap { stage in
            let store = layout.checkpoints(of: stage)
            let best = try store.best()?.manifest.step
            return try store.inspectRemaining(hashingContent: hashingContent)
                .map { CheckpointLine(stage: stage, $0, best: best, hashed: hashingContent) }
        }
    }

    /// The failure of a command that needs a checkpoint and finds none.
    package var noCheckpoint: CommandFailure { CommandFailure(.inputMissing, "\(path) has no checkpoint") }

    /// Throws `noCheckpoint` unless a run has begun here, which may not have saved anything yet.
    package func checkHoldsRun() throws(CommandFailure) {
        guard layout.holdsRun else { throw noCheckpoint }
    }

    /// The checkpoints on the machines of the ranks, in the same order. Their manifests are in the run folder until the
    /// stage ends. Only the ranks can check the files.
    package func nodeCheckpoints() throws -> [CheckpointLine] {
        try RunStage.inOrder(DurableFolder.sortedNames(in: layout.nodeCheckpoints)).flatMap { stage in
            try layout.nodeCheckpoints(of: stage).inspectRemaining(hashingContent: false)
                .map { CheckpointLine(stage: stage, $0, best: nil, hashed: false) }
        }
    }
}

extension CheckpointStore {
    /// Judges the checkpoints, oldest first. Leaves out those that a live run removes meanwhile, and starts again if that is all.
    fileprivate func inspectRemaining(hashingContent: Bool) throws(CheckpointError) -> [CheckpointInspection] {
        let all = try inspectAll(hashingContent: hashingContent)
        let published = try publishedSteps()
        let remaining = all.reversed().filter {
            if case .rejected(let rejected) = $0 { published.contains(rejected.step) } else { true }
        }
        return remaining.isEmpty && !all.isEmpty ? try inspectRemaining(hashingContent: hashingContent) : remaining
    }
}

/// A published checkpoint as `dmd2 checkpoint` shows it.
package struct CheckpointLine: Encodable {
    package let stage: String
    package let step: Int
    package let folder: String
    /// False if this check has found a fault.
    package let sound: Bool
    /// True if every file was read and its hash compared, not only its length.
    package let hashed: Bool
    /// True if its files are on the machines of the ranks.
    package let onNodes: Bool
    /// The launch that wrote it, and the length of its files; nil for a damaged checkpoint.
    package var launchNumber: Int?
    package var bytes: Int?
    /// The Fréchet distance that was measured for it. `best` is true for the lowest one of the stage, which is kept.
    package var frechetDistance: Double?
    package let best: Bool
    /// The fault of a damaged checkpoint.
    package var problem: String?

    private enum CodingKeys: String, CodingKey {
        case stage, step, folder, sound, hashed, bytes, best, problem
        case launchNumber = "generation"
        case frechetDistance = "frechet_distance"
        case onNodes = "on_nodes"
    }

    /// `best` is the step of the stage's best checkpoint.
    package init(stage: String, _ inspection: CheckpointInspection, best: Int?, hashed: Bool) {
        self.stage = stage
        self.hashed = hashed
        switch inspection {
        case .sound(let checkpoint):
            sound = true
            step = checkpoint.manifest.step
            folder = checkpoint.folder
            launchNumber = checkpoint.manifest.launchNumber
            onNodes = checkpoint.manifest.isOnNodes == true
            frechetDistance = checkpoint.distance
            self.best = step == best
            bytes = checkpoint.manifest.files.values.map(\.byteCount).reduce(0, +)
        case .rejected(let rejected):
            sound = false
            step = rejected.step
            folder = rejected.folder
            problem = rejected.detail
            onNodes = false
            self.best = false
        }
    }

    package var text: String {
        let size = bytes.map { String(format: ", %.1f MB", Double($0) / 1e6) } ?? ""
        let verdict = onNodes ? "on the machines" : hashed ? "verified" : "published"
        let distance = frechetDistance.map { ", distance \(NumberText.figure($0))\(best ? " (best)" : "")" } ?? ""
        return "\(stage) step \(step): \(problem.map { "DAMAGED: \($0)" } ?? verdict + size + distance), \(folder)"
    }
}
