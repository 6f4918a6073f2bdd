/// The checkpoints of one stage of a run, in one folder.
///
///     step-00000500/            published: complete, and its hashes match
///         shard-00000-of-00002.safetensors ...
///         manifest.json
///         COMMITTED             the SHA-256 of manifest.json
///     step-00000400.bad-hash/   set aside by a search
///     .step-00000600.gen-3/     being written by launch 3
///
/// A checkpoint exists when its manifest verifies. One rename publishes it, and readers cannot see it before. A crash
/// at any moment leaves the older checkpoints unchanged. The coordinator publishes checkpoints. All ranks search for
/// them, and only rank 0 sets damaged ones aside.
package struct CheckpointStore: Sendable {
    /// The folder, such as `runs/digits/checkpoints/distil`. Created by the first save.
    package let folder: String
    /// Which published checkpoints are kept.
    package let retention: RetentionPolicy
    private let failpoint: Failpoint?

    /// Describes a store; `failpoint` is for tests.
    package init(folder: String, retention: RetentionPolicy = RetentionPolicy(), failpoint: Failpoint? = nil) {
        (self.folder, self.retention, self.failpoint) = (folder, retention, failpoint)
    }

    static let manifestName = "manifest.json"
    static let commitName = "COMMITTED"
    static let replacedPrefix = ".replaced-"
    static let outdatedPrefix = ".outdated-"

    /// Returns a name such as `step-00000500`, for the folder of a checkpoint and for other files of that step.
    package static func stepName(_ step: Int) -> String {
        let digits = String(step)
        return "step-" + String(repeating: "0", count: max(0, 8 - digits.count)) + digits
    }

    static func step(ofName name: some StringProtocol) -> Int? {
        guard name.hasPrefix("step-") else { return nil }
        let digits = name.dropFirst("step-".count)
        return digits.allSatisfy { ("0"..."9").contains($0) } ? Int(digits) : nil
    }

    /// Lets a test kill the process here, or make the operation fail.
    package func reach(_ place: Failpoint.Place, step: Int, launchNumber: Int) throws(CheckpointError) {
        if let failpoint { try failpoint.reach(place, step: step, launchNumber: launchNumber) }
    }

    func path(_ name: String) -> String { folder + "/" + name }

    /// The steps with a published folder, newest first, damaged or not.
    package func publishedSteps() throws(CheckpointError) -> [Int] {
        try DurableFolder.names(in: folder).compactMap { Self.step(ofName: $0) }.sorted(by: >)
    }

    /// Removes the folder with all that is in it.
    package func removeAll() throws(CheckpointError) {
        try DurableFolder.remove(folder)
    }

    /// Puts back a checkpoint whose replacement was interrupted between its two renames.
    func restoreInterruptedReplacements() throws(CheckpointError) {
        for name in try DurableFolder.names(in: folder) where name.hasPrefix(Self.replacedPrefix) {
            let original = path(String(name.dropFirst(Self.replacedPrefix.count)))
            if DurableFolder.exists(original) {
                try DurableFolder.remove(path(name))
            } else {
                try DurableFolder.rename(path(name), to: original)
            }
        }
    }
}

extension CheckpointStore {
    /// The key in a manifest's metadata for the distance that decides which checkpoint is best. Lower is better.
    package static let distanceKey = "frechet_distance"

    /// The published checkpoint with the lowest distance, or nil if no distance was measured. Of equal ones, the
    /// newest.
    ///
    /// This checks the files' lengths and the manifest's hash. Loading checks the files' hashes.
    package func best() throws(CheckpointError) -> Checkpoint? {
        var best: (checkpoint: Checkpoint, distance: Double)?
        for step in try publishedSteps() {
            guard case .sound(let checkpoint) = judge(step: step, hashingContent: false),
                let distance = checkpoint.distance, distance < best?.distance ?? .infinity
            else { continue }
            best = (checkpoint, distance)
        }
        return best?.checkpoint
    }

    private static let withdrawalMark = damageMark + "unsound"

    /// Renames the checkpoints after `step` to `step-N.bad-unsound`, and returns their steps, newest first. Their files
    /// are intact, but the training that made them had gone wrong.
    ///
    /// Only the process that publishes checkpoints may call this.
    package func withdraw(after step: Int) throws(CheckpointError) -> [Int] {
        let withdrawn = try publishedSteps().filter { $0 > step }
        for step in withdrawn {
            let folder = path(Self.stepName(step))
            let aside = folder + Self.withdrawalMark
            try DurableFolder.remove(aside)
            try DurableFolder.rename(folder, to: aside)
        }
        return withdrawn
    }
}

/// Which checkpoints of a stage stay when a new one has been published.
package struct RetentionPolicy: Sendable, Equatable {
    /// How many of the newest intact checkpoints are kept.
    package let keepLast: Int
    /// Checkpoints whose step is a multiple of this are kept forever. 0 means none.
    package let keepEvery: Int

    /// Makes a policy. Traps if `keepLast` is below 2, because the newest checkpoint may be damaged.
    package init(keepLast: Int = 3, keepEvery: Int = 0) {
        precondition(keepLast >= 2, "checkpoints: \(keepLast) to keep, at least 2 are needed")
        precondition(keepEvery >= 0, "checkpoints: every \(keepEvery)th step to keep")
        (self.keepLast, self.keepEvery) = (keepLast, keepEvery)
    }

    /// Returns the steps to remove. `steps` are the published ones, newest first.
    ///
    /// `isSound` judges one checkpoint after the other, newest first, until `keepLast` are sound. All older ones are
    /// removed, except for the multiples of `keepEvery`. If fewer are sound, nothing is removed.
    package func outdated(
        _ steps: [Int], isSound: (Int) throws(CheckpointError) -> Bool
    ) throws(CheckpointError) -> [Int] {
        var soundCount = 0
        var outdated: [Int] = []
        for step in steps {
            if soundCount < keepLast {
                if try isSound(step) { soundCount += 1 }
            } else if keepEvery == 0 || !step.isMultiple(of: keepEvery) {
                outdated.append(step)
            }
        }
        return outdated
    }
}
