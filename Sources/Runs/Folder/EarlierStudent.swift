package import DMDCoordination
import DMDFiles
import Foundation

/// The finished work that a run goes beyond when it continues with longer stages.
package enum Outgrown: Codable, Sendable, Equatable {
    case teacher(steps: Int)
    case student(updates: Int)
}

extension OwnedRunFolder {
    /// Keeps the student before the run trains on, and removes what was made with a teacher that will change.
    ///
    /// The run as it was stays in the folder `teacher-STEP` or `student-UPDATES` inside this one, which commands take like any run
    /// folder. Returns what to tell the user; nil if there was no student. Call this before the journal is opened.
    package func makeRoom(after outgrown: Outgrown) throws -> Note? {
        switch outgrown {
        case .student(let updates):
            let kept = try layout.keep(as: "student-\(updates)")
            return .routine("the finished student and its report are kept as the run \(kept.path)")
        case .teacher(let steps):
            let kept = layout.hasSaved(.distil) ? try layout.keep(as: "teacher-\(steps)") : nil
            if kept != nil, FileManager.default.fileExists(atPath: layout.journal) {
                try Journal.writing(path: layout.journal).forget(stage: RunStage.distil.rawValue)
            }
            let results = [
                layout.samples, layout.evaluation, layout.evaluationTable, layout.report,
                layout.realExamples,
            ]
            try layout.remove(layout.ownEntries.filter { layout.isEntry($0, among: results) })
            for store in [RunStage.imitate, .distil].flatMap(layout.stores(of:)) { try store.removeAll() }
            return kept.map { "the student of this teacher is kept as the run \($0.path); a new one follows" }
        }
    }
}

extension RunFolderLayout {
    /// Copies the run to a folder inside its own, unless a kept run has its student already.
    fileprivate func keep(as name: String) throws(CheckpointError) -> RunFolderLayout {
        if let student = newestStudent, let kept = keptRuns.first(where: { $0.newestStudent == student }) {
            return kept
        }
        var (target, number) = ("\(path)/\(name)", 1)
        while FileManager.default.fileExists(atPath: target) {
            number += 1
            target = "\(path)/\(name)-\(number)"
        }
        let ofLaunches = [logs, cache, programs, ownKeys, job, coordinatorAddress, nodeCheckpoints, tensorBoard]
        let entries = ownEntries.filter { !$0.hasPrefix(".") && !isEntry($0, among: ofLaunches) }
        try AtomicFile.replace(target) { folder throws(CheckpointError) in
            for entry in entries {
                // Checkpoints and prepared data are only ever replaced. People edit files such as run.yaml.
                let isShared = isEntry(entry, among: [checkpoints, latents, texts])
                try Self.duplicate("\(path)/\(entry)", to: "\(folder)/\(entry)", linking: isShared)
            }
        }
        return RunFolderLayout(target)
    }

    /// The hash that identifies the newest checkpoint of the distillation.
    private var newestStudent: String? { try? newestCheckpoint(of: .distil)?.manifestSHA256 }

    fileprivate func isEntry(_ entry: String, among paths: [String]) -> Bool {
        paths.contains { "\(path)/\(entry)/".hasPrefix($0 + "/") }
    }

    /// With `linking`, files get a second name if the file system has hard links.
    private static func duplicate(_ source: String, to target: String, linking: Bool) throws(CheckpointError) {
        try DurableFolder.create(target.parentFolder)
        if linking, let names = try? FileManager.default.contentsOfDirectory(atPath: source) {
            for name in names { try duplicate("\(source)/\(name)", to: "\(target)/\(name)", linking: true) }
        } else if !linking || link(source, target) != 0 {
            try AtomicFile.copy(source, to: target)
        }
    }
}
