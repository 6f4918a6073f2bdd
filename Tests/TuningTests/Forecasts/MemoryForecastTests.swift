import DMDConfiguration
import DMDDiffusion
import DMDForecasts
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining
import Testing

/// Bytes counted by hand. `StepWorkTests` counts those of a step.
struct MemoryForecastTests {
    private static let configuration: RunConfiguration = {
        var configuration = RunConfiguration(name: "by hand")
        configuration.network = NetworkConfiguration(
            resolution: 4, imageChannels: 1, classes: 2, channels: 64, channelMultipliers: [1],
            channelMultiplierEmbedding: 1, blocks: 1, attentionResolutions: [])
        configuration.distil.batch = 8
        configuration.distil.microbatches = 4
        configuration.teacher.batch = 8
        configuration.teacher.microbatches = 4
        configuration.evaluate.batch = 2
        return configuration
    }()

    private func forecast(ranks: Int) -> MemoryForecast {
        MemoryForecast(Self.configuration, StepWork(Self.configuration), ranks: ranks, dataBytes: DataBytes(kept: 1000))
    }

    @Test("The student has weights, two moments and an average, the critic no average, and the teacher only weights")
    func weights() {
        let critic = CriticNetwork(Denoiser(Self.configuration.network), headGroups: 8)
        let (network, withHead) = (4 * critic.denoiser.layout.elementCount, 4 * critic.layout.elementCount)
        // Parts end between two tensors, so they are only about equal.
        func largestPart(_ ranks: Int) -> Int {
            4 * (critic.denoiser.layout.shards(rankCount: ranks).map(\.elements.count).max() ?? 0)
        }
        #expect(largestPart(2) < network * 6 / 10)
        let counted = forecast(ranks: 1)
        #expect(counted.bytes("teacher", .weights) == network)
        #expect(counted.bytes("student", .weights) == 4 * network)
        #expect(counted.bytes("critic", .weights) == 3 * withHead)
        // What is saved is copied, each rank its share.
        #expect(forecast(ranks: 2).bytes("student", .checkpointCopy) == 4 * largestPart(2))
        #expect(counted.bytes("critic", .checkpointCopy) == 3 * withHead)
        // All ranks have the weights, and each its part of the rest.
        func owned(_ layout: ParameterLayout, _ ranks: Int) -> Int {
            4 * Ownership(layout, rankCount: ranks).largestCount
        }
        #expect(owned(critic.layout, 4) < withHead / 3)
        #expect(forecast(ranks: 4).bytes("student", .weights) == network + 3 * owned(critic.denoiser.layout, 4))
        // One rank adds up four microbatches on the way: at the last one three partial sums are there. Two ranks have two, and
        // their part of the other's one. Four have one, and their part of three others'. The student uses the critic's.
        #expect(counted.bytes("critic", .gradients) == 3 * withHead && counted.bytes("student", .gradients) == 0)
        #expect(forecast(ranks: 2).bytes("critic", .gradients) == 2 * withHead + owned(critic.layout, 2))
        #expect(forecast(ranks: 4).bytes("critic", .gradients) == withHead + 3 * owned(critic.layout, 4))
    }

    @Test("The total is the sum of all parts, and stages with the same shapes add nothing")
    func total() {
        let counted = forecast(ranks: 1)
        #expect(counted.networks == ["teacher", "student", "critic"])
        let parts = counted.networks.flatMap { network in
            MemoryForecast.Use.allCases.map { counted.bytes(network, $0) }
        }
        #expect(counted.otherStageBytes == 0)
        #expect(counted.total == parts.reduce(0, +) + counted.stepBytes + MemoryForecast.programBytes + 1000)
        // The encoder's two outputs, 1024 elements for each of 64 images, are less than half of what is under way.
        var other = Self.configuration
        other.evaluate.batch = 64
        #expect(StepWork(other).otherStageBytes > 64 * 4 * 2 * 2 * 1024)
    }

    @Test("The pairs that take turns in the imitation count", arguments: [(10, 4, 10), (1000, 4, 32), (9000, 16, 128)])
    func pairs(steps: Int, reuse: Int, batches: Int) {
        var configuration = Self.configuration
        (configuration.imitate.steps, configuration.imitate.reuse) = (steps, reuse)
        configuration.distil.regressionWeight = 0
        let counted = MemoryForecast(configuration, StepWork(configuration), ranks: 2, dataBytes: DataBytes())
        // A rank has four examples of each batch, as noise and as sample.
        #expect(counted.dataBytes == batches * 4 * 2 * 4 * Denoiser(configuration.network).shape(1).count)
    }

    @Test("With a GPU, the host needs memory for the plugin and its compiler, and none for activations")
    func device() {
        var configuration = Self.configuration
        configuration.launch.device = "cuda"
        let counted = MemoryForecast(configuration, StepWork(configuration), ranks: 1, dataBytes: DataBytes(kept: 1000))
        let without = forecast(ranks: 1)
        #expect(without.deviceBytes == 0 && counted.stepBytes == 0)
        let tensors = Denoiser(configuration.network).layout.entries.count
        #expect(counted.deviceBytes == (600 + 3 * tensors) << 19)
        #expect(counted.total == without.total - without.stepBytes + counted.deviceBytes)
    }

    @Test("A launch is refused with both numbers if it does not fit, and otherwise accepted")
    func shortage() throws {
        #expect(MemoryShortage(ranks: 2, rankBytes: 50, machineBytes: 100) == nil)
        let shortage = try #require(MemoryShortage(ranks: 2, rankBytes: 3 << 30, machineBytes: 5 << 30))
        #expect(
            shortage.description.hasPrefix("2 ranks of about 3072 MiB each need 6144 MiB, but the machine has 5120 MiB")
        )
        var small = Self.configuration
        small.launch.memoryGiB = 0.05
        #expect(throws: MemoryShortage.self) { try small.checkMemory(ranksHere: 1, dataBytes: DataBytes()) }
        small.launch.memoryGiB = 1
        try small.checkMemory(ranksHere: 1, dataBytes: DataBytes())
    }

    @Test("The machine's memory is the number that the kernel reports")
    func machine() {
        let text = "MemTotal:       24684036 kB\nMemFree: 1 kB\nMemAvailable: 3 kB\n"
        #expect(MachineMemory.bytes(of: "MemTotal", inMeminfo: text) == 24_684_036 * 1024)
        #expect(MachineMemory.bytes(of: "MemAvailable", inMeminfo: text) == 3072)
        #expect(MachineMemory.bytes(of: "MemTotal", inMeminfo: "MemFree: 1 kB\n") == nil)
        #expect(MachineMemory.byteCount ?? 0 > 1 << 28)
        #expect(MachineMemory.availableByteCount ?? .max <= MachineMemory.byteCount ?? 0)
    }
}
