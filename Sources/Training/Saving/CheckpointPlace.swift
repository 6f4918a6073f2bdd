import DMDCommunication
import DMDCoordination
import DMDFiles
import Foundation

/// The place of a checkpoint's files. Each rank has its own object. All ranks use the same places in the same order.
protocol CheckpointPlace: AnyObject {
    /// The tensors that each rank saves, the same on all ranks.
    var split: StateSplit { get }
    /// The store that publishes the checkpoint.
    var store: CheckpointStore { get }
    /// Writes this rank's part of the checkpoint.
    var writer: ShardWriter { get }
    /// True if the files stay on the machines of the ranks.
    var isOnNodes: Bool { get }
    /// The name of the metric for the seconds that training waited for a save.
    var stallMetric: String { get }

    /// Makes room for a save, before any rank writes. Collective: a rank that throws has still taken part in all its
    /// collective calls.
    func open(step: Int, launchNumber: Int) throws -> CheckpointSave
    /// Gives up an opened save. Removes the files that this rank is responsible for.
    func abandon(_ save: CheckpointSave)
}

/// The run folder, which all machines see. Every rank writes its shard there, so the checkpoint survives the loss of
/// any machine.
final class SharedPlace: CheckpointPlace {
    let split: StateSplit
    let store: CheckpointStore
    let writer: ShardWriter
    let isOnNodes = false
    let stallMetric = MetricRow.stallSeconds
    private let rank: Int
    private let byteCount: Int

    /// A place for a stage's state in a store.
    init(_ state: StageState, store: CheckpointStore, _ communicator: any Communicator) {
        (rank, self.store) = (communicator.rank, store)
        let size = communicator.size
        split = StateSplit(state, rankCount: size)
        byteCount = (0..<size).map(split.byteCount).reduce(0, +)
        writer = ShardWriter(split, communicator) {
            [$0]
        } write: { owner, shard, save throws(CheckpointError) in
            try store.writeShard(rank: owner, of: size, share: shard, in: save)
        }
    }

    func open(step: Int, launchNumber: Int) throws -> CheckpointSave {
        if rank == 0 { _ = try store.beginSave(step: step, launchNumber: launchNumber, byteCount: byteCount) }
        return store.saveInProgress(step: step, launchNumber: launchNumber)
    }

    func abandon(_ save: CheckpointSave) {
        // The next save removes files that cannot be removed now.
        if rank == 0 { try? store.abandon(save) }
    }
}

/// The disks of the machines. Every rank writes its own shard there, and copies of others. The run folder only gets the
/// manifest. Such saves do not burden the shared file system, so there can be many.
final class NodePlace: CheckpointPlace {
    private(set) lazy var writer = makeWriter()
    let isOnNodes = true
    let stallMetric = "node_checkpoint.stall_seconds"
    /// The manifests.
    let store: CheckpointStore
    /// This machine's files.
    let shards: NodeShards
    let machines: Machines
    private let keepers: [Int]
    let split: StateSplit
    private let communicator: any Communicator

    /// A place for a stage's state: manifests in `store`, files in `shards`.
    init(
        _ state: StageState, store: CheckpointStore, shards: NodeShards, machines: Machines,
        _ communicator: any Communicator
    ) {
        (self.store, self.shards, self.machines, keepers) = (store, shards, machines, machines.keepersOfCopies)
        (split, self.communicator) = (StateSplit(state, rankCount: communicator.size), communicator)
    }

    private var isLeader: Bool { machines.leader(of: communicator.rank) == communicator.rank }

    /// A rank's own shard, and those that it copies. A copy takes the weights from the memory of its own machine, so equal hashes
    /// show that both machines agree.
    private func written(by rank: Int) -> [Int] { [rank] + keepers.indices.filter { keepers[$0] == rank } }

    private func makeWriter() -> ShardWriter {
        let (store, shards, size) = (store, shards, communicator.size)
        return ShardWriter(split, communicator, written: written(by:)) {
            owner, shard, save throws(CheckpointError) in
            let written = try store.writeShard(rank: owner, of: size, share: shard, in: save)
            try shards.flush(save)
            return written
        }
    }

    /// The bytes that this machine writes for one checkpoint.
    private lazy var byteCount = machines.names.indices.filter {
        machines.names[$0] == machines.names[communicator.rank]
    }
    .flatMap(written(by:)).map(split.byteCount).reduce(0, +)

    func open(step: Int, launchNumber: Int) throws -> CheckpointSave {
        let begun = Result { communicator.rank == 0 ? try beginManifest(step: step, launchNumber: launchNumber) : [] }
        // No machine may remove anything before rank 0 has said which files must stay.
        let kept = try communicator.broadcast(value: try? begun.get())
        let save = shards.save(step: step, launchNumber: launchNumber)
        _ = try begun.get()
        if let kept, isLeader { try shards.begin(save, keeping: Set(kept), byteCount: byteCount) }
        return save
    }

    /// Begins the manifest's folder, and names the saves whose files are still wanted.
    private func beginManifest(step: Int, launchNumber: Int) throws(CheckpointError) -> [String] {
        _ = try store.beginSave(step: step, launchNumber: launchNumber)
        return try store.inspectAll(hashingContent: false).compactMap { inspection in
            guard case .sound(let checkpoint) = inspection else { return nil }
            return NodeShards.name(step: checkpoint.manifest.step, launchNumber: checkpoint.manifest.launchNumber)
        }
    }

    func abandon(_ save: CheckpointSave) {
        // The next save removes files that cannot be removed now.
        if communicator.rank == 0 {
            try? store.abandon(store.saveInProgress(step: save.step, launchNumber: save.launchNumber))
        }
        if isLeader { try? store.abandon(save) }
    }

    /// Removes the files that this machine keeps, if this rank looks after them.
    func removeFiles() throws(CheckpointError) {
        if isLeader { try shards.removeAll() }
    }
}
