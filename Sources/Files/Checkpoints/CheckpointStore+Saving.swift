import Foundation

/// A temporary folder in which the ranks of one launch write one checkpoint.
package struct CheckpointSave: Codable, Sendable, Equatable {
    /// The number of training steps behind the state.
    package var step: Int
    package var launchNumber: Int
    package var folder: String
}

extension CheckpointStore {
    private static let temporaryMark = ".gen-"

    /// Creates the temporary folder `.step-00000500.gen-3` and removes what earlier launches left behind.
    ///
    /// One rank calls this, before any rank writes. Throws `superseded` if a later launch is saving, `noSpace` if the
    /// state's `byteCount` bytes would not leave enough free.
    package func beginSave(step: Int, launchNumber: Int, byteCount: Int = 0) throws(CheckpointError) -> CheckpointSave {
        precondition(step >= 0 && launchNumber >= 0, "checkpoint: step \(step) of launch \(launchNumber)")
        try reach(.begin, step: step, launchNumber: launchNumber)
        try DurableFolder.create(folder)
        try removeLeftovers(upTo: launchNumber)
        try restoreInterruptedReplacements()
        try FreeSpace.check(for: byteCount, at: folder)
        let save = saveInProgress(step: step, launchNumber: launchNumber)
        try DurableFolder.create(save.folder)
        try reach(.folder, step: step, launchNumber: launchNumber)
        return save
    }

    /// Gives up a save and removes what it has written.
    package func abandon(_ save: CheckpointSave) throws(CheckpointError) {
        try DurableFolder.remove(save.folder)
    }

    /// Names the save that another rank has begun.
    package func saveInProgress(step: Int, launchNumber: Int) -> CheckpointSave {
        let name = "." + Self.stepName(step) + Self.temporaryMark + String(launchNumber)
        return CheckpointSave(step: step, launchNumber: launchNumber, folder: path(name))
    }

    private func removeLeftovers(upTo launchNumber: Int) throws(CheckpointError) {
        for name in try DurableFolder.names(in: folder) where name.hasPrefix(".step-") {
            guard let mark = name.range(of: Self.temporaryMark), let owner = Int(name[mark.upperBound...]) else {
                continue
            }
            guard owner <= launchNumber else { throw .superseded(path: path(name), launchNumber: owner) }
            try DurableFolder.remove(path(name))
        }
    }

    /// Writes the share of a rank, and returns how long this took. The file is on the disk when this returns.
    package func writeShard(
        rank: Int, of rankCount: Int, share own: [TensorView], in save: CheckpointSave
    ) throws(CheckpointError) -> (FileFingerprint, WritingSeconds) {
        try SafetensorsFile.write(own, to: save.folder + "/" + Self.shardName(rank: rank, of: rankCount)) {
            progress throws(CheckpointError) in
            let place: Failpoint.Place = progress == .halfWritten ? .shard : .shardFlush
            try reach(place, step: save.step, launchNumber: save.launchNumber)
        }
    }

    /// The name of the file with a rank's share.
    static func shardName(rank: Int, of rankCount: Int) -> String {
        String(format: "shard-%05ld-of-%05ld.safetensors", rank, rankCount)
    }

    /// Writes the manifest of a save. `publish` reads it, perhaps in another process.
    ///
    /// One rank calls this, when every rank has written its file. It does not wait for the disk: `publish` does.
    package func describe(_ manifest: Manifest) throws(CheckpointError) {
        let save = saveInProgress(step: manifest.step, launchNumber: manifest.launchNumber)
        var file = try OutputFile(path: save.folder + "/" + Self.manifestName)
        try file.write(manifest.encoded())
    }

    /// Makes a checkpoint visible, now that its files and its manifest are written. Replaces a published one of that
    /// step.
    ///
    /// Throws `incomplete` if a file does not have the length in the manifest. Files on other machines are not checked.
    /// After an error the caller can abandon the save. The next save undoes a replacement that stopped half-way.
    package func publish(step: Int, launchNumber: Int) throws(CheckpointError) -> Checkpoint {
        let save = saveInProgress(step: step, launchNumber: launchNumber)
        func reach(_ place: Failpoint.Place) throws(CheckpointError) {
            try self.reach(place, step: step, launchNumber: launchNumber)
        }
        // A repeated request: the process that published the checkpoint died before it could say so.
        if !DurableFolder.exists(save.folder),
            case .sound(let published) = judge(step: step, hashingContent: false),
            published.manifest.launchNumber == launchNumber
        {
            return published
        }
        let description = try InputFile(path: save.folder + "/" + Self.manifestName)
        let bytes = try description.bytes(at: 0, count: description.byteCount)
        guard let manifest = Manifest.decoded(bytes), manifest.step == step, manifest.launchNumber == launchNumber
        else {
            throw .incomplete(path: save.folder, reason: "\(Self.manifestName) is damaged or of another checkpoint")
        }
        if manifest.isOnNodes != true { try checkFiles(of: manifest, in: save) }
        try reach(.manifest)
        try description.flush()
        try reach(.commit)
        let hash = bytes.withUnsafeBytes { SHA256Hasher.hash(of: $0) }
        try writeDurably(Array("\(hash)\n".utf8), to: save.folder + "/" + Self.commitName)
        try reach(.folderFlush)
        try DurableFolder.flush(save.folder)
        try install(save)
        return Checkpoint(manifest: manifest, folder: path(Self.stepName(step)), manifestSHA256: hash)
    }

    /// Publishes a save. If that fails, gives it up and throws the reason.
    package func publishOrAbandon(step: Int, launchNumber: Int) throws(CheckpointError) -> Checkpoint {
        do {
            return try publish(step: step, launchNumber: launchNumber)
        } catch {
            // If this fails too, the next save removes the folder.
            try? abandon(saveInProgress(step: step, launchNumber: launchNumber))
            throw error
        }
    }

    /// Removes the checkpoints that the policy does not keep. The best one always stays.
    ///
    /// Call this after the checkpoint of `step` is published and in the journal, and from one thread at a time.
    ///
    /// First it reads the newest checkpoints and compares every hash, until as many are good as the policy keeps. It
    /// returns the damaged ones, newest first. Disks can lose data without an error, and this check finds it.
    @discardableResult
    package func removeOutdated(after step: Int, launchNumber: Int) throws(CheckpointError) -> [RejectedCheckpoint] {
        try reach(.retention, step: step, launchNumber: launchNumber)
        try completeInterruptedRemovals()
        let best = try best()?.manifest.step
        let steps = try publishedSteps().filter { $0 != best }
        guard steps.count > retention.keepLast else { return [] }
        var rejected: [RejectedCheckpoint] = []
        let outdated = try retention.outdated(steps) { step in
            guard case .rejected(let found) = judge(step: step, hashingContent: true) else { return true }
            rejected.append(found)
            return false
        }
        for old in outdated {
            // Another version of the program can still use its own checkpoints.
            if case .rejected(let found) = judge(step: old, hashingContent: false), found.fault == .version { continue }
            // With this name it does not count as a checkpoint, even if the removal stops half-way.
            let leaving = path(Self.outdatedPrefix + Self.stepName(old))
            try DurableFolder.move(path(Self.stepName(old)), to: leaving)
            try reach(.removal, step: step, launchNumber: launchNumber)
            try DurableFolder.remove(leaving)
        }
        return rejected
    }

    /// Removes what is left of outdated checkpoints after a process died in ``removeOutdated(after:launchNumber:)``.
    package func completeInterruptedRemovals() throws(CheckpointError) {
        for name in try DurableFolder.names(in: folder) where name.hasPrefix(Self.outdatedPrefix) {
            try DurableFolder.remove(path(name))
        }
    }

    private func checkFiles(of manifest: Manifest, in save: CheckpointSave) throws(CheckpointError) {
        for (name, expected) in manifest.files.sorted(by: { $0.key < $1.key }) {
            let byteCount = try InputFile(path: save.folder + "/" + name).byteCount
            guard byteCount == expected.byteCount else {
                throw .incomplete(
                    path: save.folder, reason: "\(name) has \(byteCount) bytes, but \(expected.byteCount) were written")
            }
        }
    }

    private func install(_ save: CheckpointSave) throws(CheckpointError) {
        func reach(_ place: Failpoint.Place) throws(CheckpointError) {
            try self.reach(place, step: save.step, launchNumber: save.launchNumber)
        }
        let published = path(Self.stepName(save.step))
        let replaced = path(Self.replacedPrefix + Self.stepName(save.step))
        if DurableFolder.exists(published) {
            try DurableFolder.rename(published, to: replaced)
            try reach(.replace)
        }
        try reach(.rename)
        try DurableFolder.move(save.folder, to: published)
        try reach(.parentFlush)
        try DurableFolder.flush(folder)
        try DurableFolder.remove(replaced)
    }
}
