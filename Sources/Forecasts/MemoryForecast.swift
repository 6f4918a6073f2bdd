import DMDCommunication
package import DMDConfiguration
package import DMDCoordination
import DMDDiffusion
import DMDModels
import DMDRuns
import DMDTensors
package import DMDTraining

/// Predicts the memory that one rank of a run will take.
///
/// It counts the floats that outlive a step, by ``StageNeeds``, the buffers for sums of gradients, and the tensors of the
/// steps themselves, by ``StepWork``. The pool of tensors never returns memory. So the needs of two stages add up if their
/// tensors have different shapes, but not if they have the same.
package struct MemoryForecast: Sendable {
    /// The needs of a network that do not depend on its layers.
    package enum Use: String, CaseIterable, Sendable {
        /// All weights, and the rank's part of the optimiser's moments and moving averages.
        case weights = "weights, optimiser"
        /// The copy of a rank's share of the state, which a checkpoint is written from.
        case checkpointCopy = "copy to save"
        /// The gradients of microbatches, until they are summed. The networks share these buffers, which count for the largest.
        case gradients
    }

    /// The networks of the distillation: the teacher, and those that it trains.
    package let networks: [String]

    /// The program, its libraries, the kernels that it compiles while it runs, and the memory that MPI maps. Measured
    /// on Debian 12.
    package static let programBytes = 96 << 20

    /// What XLA adds: its plugin with the libraries, and its compiler, which needs more for a network with more weight tensors.
    /// Fitted to mixture2d, which has 32 of them, digits, which has 145, and cifar10.
    private static func xlaBytes(weightTensors: Int, isOnHost: Bool) -> Int {
        isOnHost ? (128 + 7 * weightTensors) << 20 : (600 + 3 * weightTensors) << 19
    }

    private let bytes: [String: [Use: Int]]
    /// What a device's plugin and its compiler need on the host. Zero for our own kernels.
    package let deviceBytes: Int
    /// Activations and packed weights of the distillation.
    package let stepBytes: Int
    /// The bytes that the teacher's own training and the evaluation add, because they compute in other shapes.
    package let otherStageBytes: Int
    /// The images in memory, the transform of arrays, and the teacher's pairs.
    package let dataBytes: Int
    /// What the judges of the evaluation read.
    package let verdictBytes: Int
    private let preparingBytes: Int

    /// Bytes of a network's use.
    package func bytes(_ network: String, _ use: Use) -> Int { bytes[network]?[use] ?? 0 }

    /// Bytes of one rank.
    package var total: Int { Self.programBytes + deviceBytes + trainingBytes + preparationBytes }

    /// How much more the preparation of the data takes than the stages after it.
    package var preparationBytes: Int { max(0, preparingBytes - trainingBytes) }

    private var trainingBytes: Int {
        dataBytes + stepBytes + otherStageBytes + verdictBytes
            + bytes.values.reduce(0) { $0 + $1.values.reduce(0, +) }
    }

    /// The memory of a rank in a launch of `ranks`. No other rank needs more. `dataBytes` is the size of the data set in
    /// memory. `work` is that of the configuration. By default, all ranks are on one machine.
    package init(
        _ configuration: RunConfiguration, _ work: StepWork, ranks: Int, ranksPerNode: Int = .max, dataBytes: DataBytes
    ) {
        let settings = configuration.cut(forRanks: ranks).distil
        // If the run also saves on the disks of the machines, a rank needs a second copy of its share, and one of
        // another rank's.
        let copies = configuration.checkpoints.nodeFolder.isEmpty ? 1 : 3
        let trained = work.needs(of: .distil).networks
        var bytes: [String: [Use: Int]] = ["teacher": [.weights: work.teacherBytes]]
        let summed = trained.map { (ownership: Ownership($0.layout, rankCount: ranks), rounding: $0.rounding) }
        let machines = Machines(rankCount: ranks, ranksPerMachine: ranksPerNode)
        let tree = MicrobatchTree(microbatchCount: settings.microbatches, rankCount: ranks)
        let buffers = (0..<ranks).map {
            ReductionBuffers(configuration.launch.reduction, of: summed, rank: $0, machines, tree).byteCount
        }
        let largest = trained.max { $0.layout.elementCount < $1.layout.elementCount }?.name
        for (network, (ownership, rounding)) in zip(trained, summed) {
            let (count, parts) = (network.layout.elementCount, network.layout.shards(rankCount: ranks))
            let owned = configuration.sharesOptimizers ? ownership.largestCount : count
            bytes[network.name] = [
                // Rounded weights need their exact ones beside them.
                .weights: 4 * (count + owned * (network.vectorCount - (rounding == nil ? 1 : 0))),
                .checkpointCopy: copies * 4 * network.vectorCount * (parts.map(\.elements.count).max() ?? 0),
                .gradients: network.name == largest ? buffers.max() ?? 0 : 0,
            ]
        }
        (self.bytes, networks) = (bytes, ["teacher"] + trained.map(\.name))
        // The activations are where the networks are.
        let (device, denoiser) = (configuration.launch.deviceChoice, Denoiser(configuration.network))
        (stepBytes, otherStageBytes) = device.isOnHost ? (work.distillationBytes, work.otherStageBytes) : (0, 0)
        deviceBytes =
            device.isOwnKernels
            ? 0 : Self.xlaBytes(weightTensors: denoiser.layout.entries.count, isOnHost: device.isOnHost)
        // A rank holds the noise and the samples of its own microbatches, in float32.
        let imitated = min(configuration.imitate.steps, configuration.imitationSchedule.batchesInTurn)
        let pairs = 2 * max(imitated, configuration.regressionSchedule?.batchesInTurn ?? 0) * settings.batch / ranks
        preparingBytes = dataBytes.preparing
        verdictBytes = dataBytes.verdictCost?.bytes(images: configuration.evaluate.images, ranks: ranks) ?? 0
        self.dataBytes = dataBytes.kept + 4 * pairs * denoiser.shape(1).count
    }
}

/// A launch that would not fit into the machine.
package struct MemoryShortage: ErrorWithExitStatus, Equatable {
    /// The ranks of one machine, and what each needs, bytes.
    package let ranks: Int, rankBytes: Int
    /// The memory of the machine, in bytes.
    package let machineBytes: Int

    package var exitStatus: ExitStatus { .unavailable }

    /// Returns nil if the ranks fit.
    package init?(ranks: Int, rankBytes: Int, machineBytes: Int) {
        guard ranks * rankBytes > machineBytes else { return nil }
        (self.ranks, self.rankBytes, self.machineBytes) = (ranks, rankBytes, machineBytes)
    }

    package var description: String {
        "\(ranks) ranks of about \(rankBytes >> 20) MiB each need \(ranks * rankBytes >> 20) MiB, but the machine has "
            + "\(machineBytes >> 20) MiB: use fewer ranks on it, more machines, smaller microbatches (a smaller batch or more microbatches) or bfloat16; "
            + "if the machine has more, set launch.memoryGiB"
    }
}

extension RunConfiguration {
    /// The bytes that a rank of this configuration's launch will need on this processor.
    package func rankBytes(ranksPerNode: Int = .max, dataBytes: DataBytes) -> Int {
        let configuration = onThisProcessor
        return MemoryForecast(
            configuration, StepWork(configuration), ranks: launch.ranks, ranksPerNode: ranksPerNode,
            dataBytes: dataBytes
        ).total
    }

    /// The launches that this configuration may have. On one machine, that is only the one of `launch.ranks`.
    ///
    /// Throws: if none fits. With hosts, only `launch.memoryGiB` can tell that before the start.
    package func launchSizes(dataBytes: DataBytes) throws(MemoryShortage) -> [LaunchSize] {
        guard launch.findsHosts() else {
            return [
                LaunchSize(
                    ranks: launch.ranks, rankBytes: try checkMemory(ranksHere: launch.ranks, dataBytes: dataBytes))
            ]
        }
        let configuration = onThisProcessor
        let work = StepWork(configuration)
        let counts = [distil.microbatches, teacher.isGiven ? 1 : teacher.microbatches].flatMap {
            LaunchSize.evenCounts(in: launch.minRanks...launch.ranks, microbatches: launch.recuts ? 1 : $0)
        }
        let sizes = Set(counts).sorted().map {
            LaunchSize(
                ranks: $0,
                rankBytes: MemoryForecast(configuration, work, ranks: $0, ranksPerNode: 1, dataBytes: dataBytes).total)
        }
        if launch.memoryGiB > 0, let limit = launch.memoryBytes, let least = sizes.map(\.rankBytes).min(),
            let shortage = MemoryShortage(ranks: 1, rankBytes: least, machineBytes: limit)
        {
            throw shortage
        }
        return sizes
    }

    /// Returns the bytes that a rank is predicted to need: see `MemoryForecast`. Throws a `MemoryShortage` if `ranks`
    /// ranks together need more than this machine has. `dataBytes` is the size of the data set in memory. Networks in
    /// bfloat16 count as float32 if this processor has no instructions for it.
    @discardableResult
    package func checkMemory(ranksHere ranks: Int, dataBytes: DataBytes) throws(MemoryShortage) -> Int {
        let rankBytes = rankBytes(ranksPerNode: max(ranks, 1), dataBytes: dataBytes)
        if let machineBytes = launch.memoryBytes,
            let shortage = MemoryShortage(ranks: ranks, rankBytes: rankBytes, machineBytes: machineBytes)
        {
            throw shortage
        }
        return rankBytes
    }
}
