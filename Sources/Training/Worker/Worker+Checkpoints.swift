import DMDCommunication
import DMDConfiguration
package import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation
import Logging

extension Worker {
    /// The seconds for which a rank looks for the checkpoint that rank 0 has found.
    static let agreementSeconds = 60.0

    /// Loads the newest intact checkpoint, the same one on all ranks. One rank hashes and reads each file, and sends its
    /// content to those that hold it. A checkpoint on the disks of the machines is only used if it is newer than those in the run
    /// folder.
    ///
    /// `bindings` say what the state belongs to. A checkpoint that has another value for one of them is refused.
    /// Throws: if ranks disagree about what is on the disk, or the checkpoint does not fit the networks.
    func restore(
        _ stage: some TrainingStage, _ state: StageState, _ nodes: NodePlace?, bindings: [String: String]
    ) throws -> (step: Int, isComplete: Bool) {
        control.report(
            ProgressReport(stage: stage.name, step: 0, totalSteps: stage.plannedSteps, phase: .starting))
        let store = folder.checkpoints(of: stage.name)
        var limit: Int?
        var shared: ReadableCheckpoint?
        while let candidate = try agreedCandidate(stage.name, store, below: limit) {
            let readers = candidate.manifest.readers(rankCount: communicator.size)
            guard let defect = try agreedDefect(of: candidate, store, readers) else {
                shared = (candidate, candidate.folder, readers)
                break
            }
            // Damaged checkpoints have been set aside. But one that only cannot be read is still there, so the search
            // goes on below it.
            limit = defect.step
        }
        let sharedStep = shared?.checkpoint.manifest.step ?? 0
        let onNodes = try nodes.flatMap { try completeOnNodes(stage.name, $0, after: sharedStep) }
        guard let found = onNodes ?? shared else { return (0, false) }
        let manifest = found.checkpoint.manifest
        for (key, value) in bindings {
            guard let stored = manifest.metadata[key], stored != value else { continue }
            throw CheckpointError.mismatch(
                path: found.checkpoint.folder, reason: "its \(key) is \(stored), but this run has \(value)")
        }
        try state.load(found, communicator)
        if communicator.rank == 0 {
            let place = manifest.isOnNodes == true ? ", kept on the machines" : ""
            logger.info("\(stage.name): going on from step \(manifest.step)\(place)")
        }
        return (manifest.step, found.checkpoint.isComplete)
    }

    /// The newest committed checkpoint whose files have the right lengths. Rank 0 chooses it. The other ranks must find
    /// a manifest with the same hash.
    func agreedCandidate(_ stage: String, _ store: CheckpointStore, below limit: Int?) throws -> Checkpoint? {
        var found: Checkpoint?
        // Rank 0 sets damaged ones aside first, then the others look.
        if let lead {
            let search = try store.newestCommitted(below: limit, settingAside: true)
            for rejected in search.rejected { try lead.notice("\(rejected)") }
            for folder in search.removed { try lead.notice("removed the old damaged checkpoint \(folder)") }
            found = search.found
        }
        let choice = try communicator.broadcast(value: identity(of: found))
        if communicator.rank > 0 {
            // A file server may show another machine a change only after a while; NFS takes up to a minute.
            let deadline = monotonicSeconds() + Self.agreementSeconds
            while true {
                found = try store.newestCommitted(below: limit, settingAside: false).found
                if identity(of: found) == choice || monotonicSeconds() >= deadline { break }
                Thread.sleep(forTimeInterval: 1)
            }
            guard identity(of: found) == choice else {
                throw WorkerError.ranksDisagree(
                    stage: stage, rank: communicator.rank, own: identity(of: found), rankZero: choice)
            }
        }
        return found
    }

    /// Hashes the files that this rank reads. Returns the first fault that any rank found, on all ranks.
    private func agreedDefect(
        of candidate: Checkpoint, _ store: CheckpointStore, _ readers: [String: Int]
    ) throws -> RejectedCheckpoint? {
        let own = store.firstDefect(of: candidate, readBy: communicator.rank, readers)
        let rejected = try communicator.gather(value: own).compactMap(\.self).first.map(store.setAside)
        if let rejected { try lead?.notice("\(rejected)") }
        return try communicator.broadcast(value: rejected)
    }

    private func identity(of checkpoint: Checkpoint?) -> String {
        guard let checkpoint else { return "no checkpoint" }
        return "step \(checkpoint.manifest.step) with manifest \(checkpoint.manifestSHA256)"
    }

    /// Returns the object that saves the state of a stage.
    func makeSaver(_ stage: some TrainingStage) -> CheckpointSaver {
        CheckpointSaver(stage: stage.name, communicator: communicator, control: control) { [control] step, metrics in
            control.report(
                ProgressReport(
                    stage: stage.name, step: step, totalSteps: stage.plannedSteps, phase: .saving, metrics: metrics))
        }
    }

    /// Returns the metadata for the manifest: the number of updates, the inputs that the state belongs to, and its
    /// measured figures.
    func metadata(
        _ state: StageState, bindings: [String: String], figures: [(name: String, value: Double)], isComplete: Bool
    ) -> [String: String] {
        var metadata = state.metadata.merging(bindings) { _, binding in binding }
        metadata[StageState.completeKey] = isComplete ? "true" : "false"
        for (name, value) in figures { metadata[name] = String(value) }
        metadata[Version.metadataKey] = Version.current
        metadata["seed"] = String(configuration.run.seed)
        return metadata
    }
}

/// Why a worker cannot go on.
package enum WorkerError: ErrorWithExitStatus {
    /// Machines do not see what rank 0 writes in the run folder.
    case folderNotShared(String, by: String, writtenOn: String)
    /// Ranks see different checkpoints: the run folder is not shared between the hosts.
    case ranksDisagree(stage: String, rank: Int, own: String, rankZero: String)

    package var exitStatus: ExitStatus { .runFolderUnusable }

    package var description: String {
        switch self {
        case .folderNotShared(let folder, let machines, let writer):
            "\(machines) cannot see the run folder \(folder) of \(writer): copies of the project are not enough; put it on a "
                + "disk that all machines mount at the same path"
        case .ranksDisagree(let stage, let rank, let own, let rankZero):
            "\(stage): rank \(rank) finds \(own), but rank 0 finds \(rankZero): put run.folder on a disk that all hosts share"
        }
    }
}
