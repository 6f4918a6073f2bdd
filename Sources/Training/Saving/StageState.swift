import DMDCommunication
package import DMDConfiguration
package import DMDFiles
import DMDTensors
import Foundation

/// A checkpoint that all ranks have found, the folder of its files, and the rank that reads each file. The folder may
/// differ between machines.
typealias ReadableCheckpoint = (checkpoint: Checkpoint, folder: String, readers: [String: Int])

/// The content of a stage's checkpoint: weights, moving average, both moments and the number of updates of each
/// network, and the stage's named numbers.
///
/// Tensors are named ROLE.NAME, ROLE.average.NAME, ROLE.moment1.NAME and ROLE.moment2.NAME, and ROLE.best.NAME. Those of a further average
/// are named ROLE.average-DECAY.NAME. Nothing depends on the number of ranks.
package struct StageState {
    private let stage: any TrainingStage
    var networks: [TrainedNetwork] { stage.networks }

    init(_ stage: any TrainingStage) { self.stage = stage }

    /// The entry of the manifest that says whether the stage was complete.
    static let completeKey = "complete"

    /// The parts of a network that are saved. In the names of the tensors, the raw value follows the role.
    enum Part: String, CaseIterable {
        case weights = ""
        case average = "average."
        case best = "best."
        case moment1 = "moment1."
        case moment2 = "moment2."
    }

    /// One of the flat vectors that outlive a step.
    struct Vector {
        /// The beginning of its tensors' names.
        let prefix: String
        let optimizer: NetworkOptimizer
        let values: OwnedValues

        var layout: ParameterLayout { optimizer.weights.layout }

        /// Some of its tensors, each with its place in the layout.
        func tensors(_ indices: Range<Int>) -> [NamedTensor<Range<Int>>] {
            layout.entries[indices].map { NamedTensor(name: prefix + $0.name, shape: $0.shape, elements: $0.elements) }
        }

        /// The memory of some elements that this rank holds.
        func memory(_ elements: Range<Int>) -> UnsafeMutableBufferPointer<Float> { values[elements].onHost.buffer }
    }

    /// What is saved.
    var vectors: [Vector] { networks.flatMap { $0.vectors(weights: $0.optimizer.master) } }

    /// The tensors of one set of a network's weights in a checkpoint: their names there and in the network, in
    /// alphabetical order.
    package static func names(
        in manifest: Manifest, role: String, _ values: ExportedValues
    ) -> [(stored: String, name: String)] {
        let part =
            switch values {
            case .raw: Part.weights.rawValue
            case .average: Part.average.rawValue
            case .best: Part.best.rawValue
            case .furtherAverage(let decay): prefix(furtherDecay: decay)
            }
        let prefix = "\(role).\(part)"
        return manifest.tensors.keys.sorted().compactMap { stored in
            guard stored.hasPrefix(prefix) else { return nil }
            let name = String(stored.dropFirst(prefix.count))
            let others = Part.allCases.filter { $0 != .weights }.map(\.rawValue) + [furtherAveragePrefix]
            let isOfOtherPart = values == .raw && others.contains { name.hasPrefix($0) }
            return isOfOtherPart ? nil : (stored, name)
        }
    }

    private static let furtherAveragePrefix = "average-"
    fileprivate static func prefix(furtherDecay decay: Double) -> String { furtherAveragePrefix + "\(decay)." }

    /// The updates of each network and the stage's numbers, for the manifest. The text of a number gives its bits back.
    var metadata: [String: String] {
        Dictionary(
            uniqueKeysWithValues: networks.map { ("updates.\($0.name)", String($0.optimizer.updateCount)) }
                + stage.state.map { (Self.statePrefix + $0, String($1)) })
    }

    private static let statePrefix = "state."

    /// Replaces the state by that of a checkpoint. All ranks read their files at the same time, and send each tensor to those
    /// that hold it. Collective.
    ///
    /// Throws: `CheckpointError` if the checkpoint belongs to another network.
    func load(_ found: ReadableCheckpoint, _ communicator: any Communicator) throws {
        let (checkpoint, folder, readers) = found
        let vectors = networks.flatMap { $0.vectors(weights: $0.optimizer.computed) }
        var tensors = vectors.flatMap { vector in vector.tensors(vector.layout.entries.indices).map { ($0, vector) } }
        func isStored(_ tensor: NamedTensor<Range<Int>>) -> Bool {
            checkpoint.manifest.tensors[tensor.name]?.shape == tensor.shape
        }
        // No sample depends on what the critic has beside its denoiser, and it learns quickly. So layers that have changed begin anew.
        let added = Part.allCases.flatMap { part in ["head.", "call."].map { "critic." + part.rawValue + $0 } }
        tensors.removeAll { !isStored($0.0) && added.contains(where: $0.0.name.hasPrefix) }
        let chosen = [Part.best.rawValue, Self.furtherAveragePrefix].map { "student." + $0 }
        if tensors.contains(where: { !isStored($0.0) && chosen.contains(where: $0.0.name.hasPrefix) }) {
            throw CheckpointError.mismatch(
                path: folder,
                reason: "the distillation has not kept the student that evaluate.student names")
        }
        try checkpoint.checkFits(tensors.map(\.0)) { (added + chosen).contains(where: $0.hasPrefix) }
        var files: [String: SafetensorsFile] = [:]
        for (name, reader) in readers where reader == communicator.rank {
            files[name] = try SafetensorsFile(path: folder + "/" + name)
        }
        var whole: [(memory: UnsafeMutableBufferPointer<Float>, reader: Int)] = []
        var shared = [[Delivery]](repeating: [], count: communicator.size)
        for (tensor, vector) in tensors {
            guard let name = checkpoint.manifest.tensors[tensor.name]?.file, let reader = readers[name] else {
                throw CheckpointError.mismatch(path: folder, reason: "no file has the tensor \(tensor.name)")
            }
            guard vector.values.whole != nil else {
                shared[reader].append((tensor, vector, files[name]))
                continue
            }
            let memory = vector.memory(tensor.elements)
            try files[name]?.read(TensorDestination(name: tensor.name, shape: tensor.shape, elements: memory))
            whole.append((memory, reader))
        }
        for (memory, reader) in whole { try communicator.broadcast(memory, from: reader) }
        try deliver(shared, communicator)
        for vector in vectors { vector.values.hasChangedOnHost() }
        try takeOverUpdates(of: checkpoint)
    }

    /// A tensor of a shared vector. Only the rank that reads it has the file.
    private typealias Delivery = (tensor: NamedTensor<Range<Int>>, vector: Vector, file: SafetensorsFile?)

    /// In each round, every rank reads one of its tensors, and sends the parts to their owners.
    private func deliver(_ deliveries: [[Delivery]], _ communicator: any Communicator) throws {
        let rank = communicator.rank
        let room = Storage(unpooled: deliveries[rank].map(\.tensor.elements.count).max() ?? 0)
        for round in 0..<(deliveries.map(\.count).max() ?? 0) {
            var moves: [Move] = []
            for (reader, own) in deliveries.enumerated() where round < own.count {
                let (tensor, vector, file) = own[round]
                func read(_ elements: Range<Int>) -> UnsafeMutableBufferPointer<Float> {
                    .init(
                        start: room.pointer + (elements.lowerBound - tensor.elements.lowerBound), count: elements.count)
                }
                try file?.read(
                    TensorDestination(name: tensor.name, shape: tensor.shape, elements: read(tensor.elements)))
                for (owner, elements) in vector.optimizer.ownership.owners(of: tensor.elements) {
                    moves.append((reader, { read(elements) }, owner, { vector.memory(elements) }))
                }
            }
            try communicator.move(moves)
        }
        withExtendedLifetime(room) {}
    }

    private func takeOverUpdates(of checkpoint: Checkpoint) throws(CheckpointError) {
        for network in networks {
            guard let updates = checkpoint.manifest.metadata["updates.\(network.name)"].flatMap(Int.init) else {
                throw CheckpointError.mismatch(
                    path: checkpoint.folder, reason: "it does not say how often \(network.name) was updated")
            }
            network.optimizer.updateCount = updates
            network.optimizer.takeOverWeights()
        }
        stage.state = checkpoint.manifest.metadata.reduce(into: [:]) { state, entry in
            guard entry.key.hasPrefix(Self.statePrefix) else { return }
            state[String(entry.key.dropFirst(Self.statePrefix.count))] = Double(entry.value)
        }
    }

    /// SHA-256 over the names and values of all weights and moving averages, lower-case hexadecimal. Collective.
    func weightsHash(_ steps: StageSteps) throws -> String {
        var hasher = SHA256Hasher()
        for (index, network) in networks.enumerated() {
            let moments = [network.optimizer.firstMoment, network.optimizer.secondMoment]
            for vector in network.vectors(weights: network.optimizer.master)
            where !moments.contains(where: { $0 === vector.values }) {
                for (name, value) in try steps.whole(vector.values, of: index).named {
                    Array((vector.prefix + name).utf8).withUnsafeBytes { hasher.update($0) }
                    hasher.update(UnsafeRawBufferPointer(value.buffer))
                }
            }
        }
        return hasher.finish()
    }
}

extension TrainedNetwork {
    /// All that outlives a step.
    fileprivate func vectors(weights: OwnedValues) -> [StageState.Vector] {
        let parts: [(StageState.Part, OwnedValues?)] = [
            (.weights, weights), (.moment1, optimizer.firstMoment), (.moment2, optimizer.secondMoment),
            (.average, optimizer.average), (.best, best),
        ]
        let named =
            parts.prefix(optimizer.configuration.addsGradient ? 1 : .max).compactMap { part, values in
                values.map { (part.rawValue, $0) }
            }
            + [optimizer.furtherAverage].compactMap(\.self).map {
                (StageState.prefix(furtherDecay: $0.decay), $0.values)
            }
        return named.map { StageState.Vector(prefix: "\(name).\($0)", optimizer: optimizer, values: $1) }
    }

    /// How many flat vectors it saves: weights, moments and averages.
    package var vectorCount: Int { vectors(weights: optimizer.master).count }
}

/// The files of a stage's checkpoint, one for each rank. Each has consecutive whole tensors of every vector.
struct StateSplit {
    let vectors: [StageState.Vector]
    /// For each vector, the shard of each rank.
    let shards: [[ParameterLayout.Shard]]
    private let rankCount: Int

    init(_ state: StageState, rankCount: Int) {
        (vectors, self.rankCount) = (state.vectors, rankCount)
        shards = vectors.map { $0.layout.shards(rankCount: rankCount) }
    }

    /// The tensors of each file.
    var tensors: [[NamedTensor<Range<Int>>]] {
        (0..<rankCount).map { shard in zip(vectors, shards).flatMap { $0.tensors($1[shard].tensors) } }
    }

    /// The bytes of the values in a file.
    func byteCount(of shard: Int) -> Int {
        4 * zip(vectors, shards).flatMap { $0.layout.entries[$1[shard].tensors].map(\.count) }.reduce(0, +)
    }
}

/// Finds a machine with an intact copy of each file of a checkpoint. Rank 0 decides for all.
struct FileReaders {
    /// The next task of all ranks.
    enum Proposal: Codable, Equatable {
        /// These ranks hash these files.
        case check([String: Int])
        /// Every file has a rank that reads it and has checked its hash.
        case settled([String: Int])
        /// No machine has an intact copy of this file.
        case impossible(file: String)
    }

    private let files: [String]
    private let machines: Machines
    /// For each file the ranks that can read it.
    private var holders: [String: [Int]]
    private var checked: [String: Int] = [:]

    /// Begins a search. `held` lists the files on the machine of each rank. It is empty on ranks other than 0.
    init(files: [String], held: [[String]], machines: Machines) {
        (self.files, self.machines) = (files, machines)
        holders = [:]
        for (rank, names) in held.enumerated() { for name in names { holders[name, default: []].append(rank) } }
    }

    /// What to do next. Files are spread over the ranks that have them.
    var proposal: Proposal {
        if checked.count == files.count { return .settled(checked) }
        var readers: [String: Int] = [:]
        for (index, file) in files.enumerated() where checked[file] == nil {
            guard let ranks = holders[file], !ranks.isEmpty else { return .impossible(file: file) }
            readers[file] = ranks[index % ranks.count]
        }
        return .check(readers)
    }

    /// Notes that the copy of a file on the machine of this rank is damaged.
    mutating func reject(_ file: String, onNodeOf rank: Int) {
        holders[file]?.removeAll { machines.names[$0] == machines.names[rank] }
        rejected.insert(file)
    }

    /// Notes that these readers have hashed their files. Files that were rejected meanwhile still need another machine.
    mutating func noteChecked(_ readers: [String: Int]) {
        checked.merge(readers.filter { !rejected.contains($0.key) }) { first, _ in first }
        rejected = []
    }

    private var rejected: Set<String> = []
}

extension Checkpoint {
    /// True if it is from the end of its stage.
    var isComplete: Bool { manifest.metadata[StageState.completeKey] == "true" }
    /// True if its stage went on after it was saved, or has yet to.
    package var isIntermediate: Bool { manifest.metadata[StageState.completeKey] == "false" }
}
