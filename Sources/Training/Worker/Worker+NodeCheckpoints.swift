import DMDCommunication
import DMDConfiguration
import DMDFiles
import DMDRuns
import Foundation
import Logging

extension Worker {
    /// Returns the place for a stage's saves on the disks of the machines, or nil if this launch makes none.
    /// Collective.
    func nodePlace(of stage: some TrainingStage, _ state: StageState) throws -> NodePlace? {
        guard let own = NodeFolder(configuration.checkpoints, machine: nodeName) else { return nil }
        return NodePlace(
            state, store: folder.nodeCheckpoints(of: stage.name),
            shards: own.shards(of: stage.name, runFolder: folder.path),
            machines: try machines(), communicator)
    }

    /// Removes a stage's saves on the disks of the machines, now that its last checkpoint is in the run folder. A
    /// launch without such saves still removes the manifests of earlier launches. It cannot know their files.
    func removeNodeCheckpoints(of stage: String, _ nodes: NodePlace?) {
        do throws(CheckpointError) {
            if communicator.rank == 0 { try folder.nodeCheckpoints(of: stage).removeAll() }
            try nodes?.removeFiles()
        } catch {
            logger.warning("cannot remove the extra checkpoints on \(nodeName): \(error)")
        }
    }

    /// Finds the newest checkpoint after a step whose files are all intact on the machines of this launch, and decides
    /// which rank reads which file. Returns nil if there is none. Collective; all ranks get the same answer.
    func completeOnNodes(
        _ stage: String, _ nodes: NodePlace, after step: Int
    ) throws -> ReadableCheckpoint? {
        var limit: Int?
        while let candidate = try agreedCandidate(stage, nodes.store, below: limit), candidate.manifest.step > step {
            if let readers = try agreedReaders(of: candidate, nodes) {
                return (candidate, nodes.shards.folder(of: candidate.manifest), readers)
            }
            limit = candidate.manifest.step
        }
        return nil
    }

    /// Decides which rank reads which file of a checkpoint. Each of these ranks has hashed its files before. Returns
    /// nil if no machine has an intact copy of a file; the checkpoint is then set aside.
    private func agreedReaders(of candidate: Checkpoint, _ nodes: NodePlace) throws -> [String: Int]? {
        var search = FileReaders(
            files: candidate.manifest.files.keys.sorted(),
            held: try communicator.gather(value: nodes.shards.files(of: candidate.manifest)), machines: nodes.machines)
        while true {
            switch try communicator.broadcast(value: search.proposal) {
            case .settled(let readers):
                return readers
            case .impossible(let file):
                if let lead {
                    let rejected = try nodes.store.setAside(
                        RejectedCheckpoint(
                            step: candidate.manifest.step, fault: .missing,
                            detail: "no machine of this launch has an intact copy of \(file)",
                            folder: candidate.folder))
                    try lead.notice("\(rejected)")
                }
                return nil
            case .check(let readers):
                let problems = readers.filter { $0.value == communicator.rank }.keys.sorted().compactMap { name in
                    nodes.shards.problem(with: name, of: candidate.manifest).map { (name, $0) }
                }
                let report = Dictionary(uniqueKeysWithValues: problems)
                for (rank, found) in try communicator.gather(value: report).enumerated() {
                    for (name, problem) in found.sorted(by: { $0.key < $1.key }) {
                        search.reject(name, onNodeOf: rank)
                        try lead?.notice("\(nodes.machines.names[rank]): cannot use a copy: \(problem)")
                    }
                }
                search.noteChecked(readers)
            }
        }
    }
}
