import Foundation

/// A checkpoint that did not pass its check.
package struct RejectedCheckpoint: Codable, Sendable, Equatable, CustomStringConvertible {
    /// Becomes part of the folder's name when the checkpoint is set aside.
    package enum Fault: String, Codable, Sendable {
        /// `COMMITTED` is missing, or it does not match the manifest.
        case commit
        /// The manifest cannot be read, or is that of another step.
        case manifest
        /// A file is missing.
        case missing
        /// A file has another length than recorded.
        case size
        /// A file has another hash than recorded.
        case hash
        /// The system refused to read a file.
        case unreadable
        /// It was written by a later version of the program.
        case version

        /// True if the checkpoint is damaged. One that this program cannot read now may still be good, so it stays in
        /// its place.
        package var isDamage: Bool { self != .unreadable && self != .version }
    }

    package var step: Int
    package var fault: Fault
    /// The file and what is wrong with it.
    package var detail: String
    /// Where it is now.
    package var folder: String

    package init(step: Int, fault: Fault, detail: String, folder: String) {
        (self.step, self.fault, self.detail, self.folder) = (step, fault, detail, folder)
    }

    package var description: String { "checkpoint \(folder) is not used: \(detail)" }
}

/// The outcome of a search for a checkpoint to resume from.
package struct CheckpointSearch: Sendable, Equatable {
    /// The newest checkpoint that verifies, or nil.
    package var found: Checkpoint?
    /// The newer ones that do not, newest first.
    package var rejected: [RejectedCheckpoint]
    /// The folders of damaged ones that were removed, because newer damaged ones are kept.
    package var removed: [String] = []
}

extension CheckpointStore {
    /// Finds the newest checkpoint whose commit mark, manifest, file lengths and hashes all agree. Throws `newer` if a
    /// later version of the program wrote a newer one: an older one would only lose what is there.
    ///
    /// With `settingAside`, this renames damaged checkpoints on the way to `step-N.bad-FAULT`. It keeps the two of them
    /// with the highest steps for inspection. Only one process may do this.
    package func newestVerified(settingAside: Bool) throws(CheckpointError) -> CheckpointSearch {
        try search(below: nil, hashingContent: true, settingAside: settingAside)
    }

    /// Finds the newest checkpoint before step `limit` whose commit mark, manifest and file lengths agree.
    ///
    /// `firstDefect` compares the hashes. `settingAside` means the same as in `newestVerified`.
    package func newestCommitted(below limit: Int?, settingAside: Bool) throws(CheckpointError) -> CheckpointSearch {
        try search(below: limit, hashingContent: false, settingAside: settingAside)
    }

    private func search(
        below limit: Int?, hashingContent: Bool, settingAside: Bool
    ) throws(CheckpointError) -> CheckpointSearch {
        if settingAside { try restoreInterruptedReplacements() }
        var search = CheckpointSearch(found: nil, rejected: [])
        for step in try publishedSteps() where search.found == nil && limit.map({ step < $0 }) ?? true {
            switch judge(step: step, hashingContent: hashingContent) {
            case .sound(let checkpoint):
                search.found = checkpoint
            case .rejected(let rejected) where rejected.fault == .version:
                throw .newer(path: rejected.folder)
            case .rejected(let rejected):
                search.rejected.append(settingAside ? try setAside(rejected) : rejected)
            }
        }
        if settingAside { search.removed = try removeOldDamaged() }
        return search
    }

    /// Compares the hashes of the files that `readers` gives to `rank`. Returns the first fault, or nil.
    package func firstDefect(
        of checkpoint: Checkpoint, readBy rank: Int, _ readers: [String: Int]
    ) -> RejectedCheckpoint? {
        for (name, expected) in checkpoint.manifest.files where readers[name] == rank {
            do {
                try Self.check(name, expected, in: checkpoint.folder, hashingContent: true)
            } catch {
                return RejectedCheckpoint(
                    step: checkpoint.manifest.step, fault: error.fault, detail: error.detail, folder: checkpoint.folder)
            }
        }
        return nil
    }

    /// Renames a damaged checkpoint to `step-N.bad-FAULT` and returns its new place. One that is not damaged stays.
    package func setAside(_ rejected: RejectedCheckpoint) throws(CheckpointError) -> RejectedCheckpoint {
        guard rejected.fault.isDamage else { return rejected }
        var moved = rejected
        moved.folder = path(Self.stepName(rejected.step)) + Self.damageMark + rejected.fault.rawValue
        try DurableFolder.remove(moved.folder)
        try DurableFolder.rename(path(Self.stepName(rejected.step)), to: moved.folder)
        return moved
    }

    static let damageMark = ".bad-"
    private static let keptDamagedCount = 2

    /// Removes all damaged checkpoints except those of the highest steps, and returns the removed folders.
    private func removeOldDamaged() throws(CheckpointError) -> [String] {
        let damaged = try DurableFolder.names(in: folder).compactMap { name in
            name.range(of: Self.damageMark).flatMap { mark in
                Self.step(ofName: name[..<mark.lowerBound]).map { (step: $0, name: name) }
            }
        }
        let outdated = damaged.sorted { ($0.step, $0.name) > ($1.step, $1.name) }.dropFirst(Self.keptDamagedCount)
        for (_, name) in outdated { try DurableFolder.remove(path(name)) }
        return outdated.map { path($0.name) }
    }

    /// Checks the commit mark, the manifest and the files of one step. Hashes the files only with `hashingContent`.
    ///
    /// A missing checkpoint is rejected too.
    package func judge(step: Int, hashingContent: Bool) -> CheckpointInspection {
        let folder = path(Self.stepName(step))
        do throws(Defect) {
            let (manifest, hash) = try committedManifest(in: folder)
            guard manifest.step == step else {
                throw Defect(fault: .manifest, detail: "its manifest belongs to step \(manifest.step)")
            }
            // Files that are on other machines can only be judged there.
            for (name, fingerprint) in manifest.files.sorted(by: { $0.key < $1.key }) where manifest.isOnNodes != true {
                try Self.check(name, fingerprint, in: folder, hashingContent: hashingContent)
            }
            return .sound(Checkpoint(manifest: manifest, folder: folder, manifestSHA256: hash))
        } catch {
            return .rejected(RejectedCheckpoint(step: step, fault: error.fault, detail: error.detail, folder: folder))
        }
    }

    /// What an inspection found.
    struct Defect: Error {
        var fault: RejectedCheckpoint.Fault
        var detail: String
    }

    private func committedManifest(in folder: String) throws(Defect) -> (Manifest, sha256: String) {
        func content(of name: String, ifMissing fault: RejectedCheckpoint.Fault) throws(Defect) -> [UInt8] {
            try Self.withFile(name, in: folder, ifMissing: fault) { try $0.bytes(at: 0, count: $0.byteCount) }
        }
        let commit = try content(of: Self.commitName, ifMissing: .commit)
        let bytes = try content(of: Self.manifestName, ifMissing: .manifest)
        let hash = bytes.withUnsafeBytes { SHA256Hasher.hash(of: $0) }
        guard commit == Array("\(hash)\n".utf8) else {
            throw Defect(fault: .commit, detail: "\(Self.commitName) does not have the hash of \(Self.manifestName)")
        }
        // The hash matches, so this is not damage: another version of this program wrote it.
        guard let manifest = Manifest.decoded(bytes), manifest.formatVersion == Manifest.currentFormatVersion else {
            throw Defect(fault: .version, detail: "another version of dmd2 wrote \(Self.manifestName)")
        }
        return (manifest, hash)
    }

    /// Opens a file of a checkpoint. Errors that are no defects themselves mean that it is `unreadable`.
    private static func withFile<Value>(
        _ name: String, in folder: String, ifMissing fault: RejectedCheckpoint.Fault,
        _ read: (borrowing InputFile) throws -> Value
    ) throws(Defect) -> Value {
        let path = folder + "/" + name
        if DurableFolder.isAbsent(path) { throw Defect(fault: fault, detail: "\(name) is missing") }
        do {
            return try read(InputFile(path: path))
        } catch {
            throw error as? Defect ?? Defect(fault: .unreadable, detail: "\(error)")
        }
    }

    /// Compares a file's length with the recorded one and, with `hashingContent`, also its hash.
    static func check(
        _ name: String, _ expected: FileFingerprint, in folder: String, hashingContent: Bool
    ) throws(Defect) {
        try withFile(name, in: folder, ifMissing: .missing) { (file: borrowing InputFile) throws -> Void in
            guard file.byteCount == expected.byteCount else {
                throw Defect(fault: .size, detail: "\(name) has \(file.byteCount) bytes, not \(expected.byteCount)")
            }
            if hashingContent, try file.hash() != expected.sha256 {
                throw Defect(fault: .hash, detail: "\(name) does not have the hash in \(manifestName)")
            }
        }
    }
}

/// The result of checking a published checkpoint.
package enum CheckpointInspection: Sendable, Equatable {
    /// Commit mark, manifest and files agree.
    case sound(Checkpoint)
    /// They do not agree.
    case rejected(RejectedCheckpoint)
}

extension CheckpointStore {
    /// Throws `newer` if another version of the program wrote the newest checkpoint. Reads only its manifest.
    package func checkVersion() throws(CheckpointError) {
        guard let newest = try publishedSteps().first,
            case .rejected(let found) = judge(step: newest, hashingContent: false), found.fault == .version
        else { return }
        throw .newer(path: found.folder)
    }

    /// Judges every published checkpoint, newest first, and changes nothing.
    ///
    /// Without `hashingContent` this compares the files' lengths but not their hashes, which is quick.
    package func inspectAll(hashingContent: Bool) throws(CheckpointError) -> [CheckpointInspection] {
        try publishedSteps().map { judge(step: $0, hashingContent: hashingContent) }
    }

    /// Judges the checkpoint of a step that the user names, and compares every hash.
    ///
    /// Throws: `unknownStep` if the step has no checkpoint.
    package func judge(namedStep step: Int) throws(CheckpointError) -> CheckpointInspection {
        let present = try publishedSteps()
        guard present.contains(step) else {
            throw .unknownStep(folder: folder, step: step, present: present.reversed())
        }
        return judge(step: step, hashingContent: true)
    }
}
