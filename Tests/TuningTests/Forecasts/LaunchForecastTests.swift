import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDJobs
import DMDKernels
import DMDModels
import DMDRuns
import DMDTensors
import DMDTrainingTestSupport
import Foundation
import Testing

@testable import DMDForecasts
@testable import DMDTraining
@testable import DMDTuning

/// A distillation that trains one more network, at every step.
private final class WiderStage: TrainingStage {
    static let layout: ParameterLayout = {
        var layout = ParameterLayout()
        _ = layout.add("weight", [64, 100], .zeros)
        return layout
    }()

    private let stage: DistillationStage
    let networks: [TrainedNetwork]

    init(_ stage: DistillationStage) {
        self.stage = stage
        networks =
            stage.networks + [
                TrainedNetwork(
                    name: "another",
                    optimizer: NetworkOptimizer(NetworkWeights(Self.layout), AdamWConfiguration(), keepsAverage: false),
                    learningRate: stage.networks[0].learningRate, averageKeep: 0, metricNames: [])
            ]
    }

    var name: String { stage.name }
    var goal: StageDeclaration.Goal { stage.goal }
    var microbatches: Int { stage.microbatches }
    var batch: Int { stage.batch }
    var checkpointInterval: Int { stage.checkpointInterval }
    var data: TrainingExamples { stage.data }

    func updates(of kind: StepKind) -> [Int] { stage.updates(of: kind) + [2] }

    func accumulate(
        network: Int, step: Int, kind: StepKind, microbatch: Int, gradient: Tensor
    ) throws -> [String: Float] {
        guard network < 2 else { return [:] }
        return try stage.accumulate(
            network: network, step: step, kind: kind, microbatch: microbatch, gradient: gradient)
    }
}

struct LaunchForecastTests {
    /// Rates as `bench kernels --json` prints them: 100 GFLOP/s of everything that multiplies, and a memory that is never
    /// waited for.
    private static func rates(
        memory: Double = 1e9, others: Double = 100, place: String = "", without absent: String = "",
        passes: String = ""
    ) throws -> KernelBenchmark.Measurement {
        let arithmetic = [
            "convolution forward", "convolution backward data", "convolution backward weights",
            "attention forward", "attention backward", "matrix product",
        ]
        let traffic = [
            "packing forward", "packing backward", "norm, modulation, SiLU forward", "norm, modulation, SiLU backward",
            "add", "AdamW",
        ]
        func row(_ kernel: String, _ rate: Double, _ unit: String) -> String {
            """
            {"kernel": "\(kernel)", "shape": "", "precision": "float32", "milliseconds": 1, "rate": \(rate),
             "unit": "\(unit)", "share_of_peak": 1\(kernel.hasPrefix("convolution") ? place : "")}
            """
        }
        let rows =
            arithmetic.filter { $0 != absent }.map { row($0, $0.hasPrefix("convolution") ? 100 : others, "GFLOP/s") }
            + traffic.filter { $0 != absent }.map { row($0, memory, "GB/s") }
        let json = """
            {"threads": 1, "batch": 2, "kernels": [\(rows.joined(separator: ","))], \(passes)
             "peak": {"float32_gflops": 100, "bfloat16_source": "", "memory_gigabytes_per_second": \(memory)}}
            """
        return try JSONDecoder().decode(KernelBenchmark.Measurement.self, from: Data(json.utf8))
    }

    private func forecast(
        _ configuration: RunConfiguration, ranks: [Int], latency: Double = 0, memory: Double = 1e9,
        ranksPerNode: Int = 1, nodeCores: Int = 1, nodeBytes: Int? = nil, passes: String = "",
        data: DataForecast = DataForecast()
    ) throws -> LaunchForecast {
        try LaunchForecast(
            configuration, ranks: ranks, measured: try Self.rates(memory: memory, passes: passes),
            connection: Interconnect(
                ranksPerNode: ranksPerNode, linkBytesPerSecond: 1e18, latencySeconds: latency,
                memoryBytesPerSecond: 0),
            nodeCores: nodeCores, nodeBytes: nodeBytes, data: data)
    }

    @Test("Each rank of a machine adds its speed of the memory, up to the machine's")
    func sharedMemory() throws {
        let seconds = try [1e9, 2e9, 4e9, 8e9].map { most in
            try LaunchForecast(
                RunConfiguration(name: "digits"), ranks: [4], measured: Self.rates(memory: 1),
                connection: Interconnect(
                    ranksPerNode: 4, linkBytesPerSecond: 1, latencySeconds: 0, memoryBytesPerSecond: most),
                nodeCores: 4, nodeBytes: nil, data: DataForecast()
            ).launches[0].reduction_seconds
        }
        #expect(seconds.map { (100 * $0 / seconds[0]).rounded() } == [100, 50, 25, 25])
    }

    /// The operations of a cycle, by the count that has its own tests.
    private func operations(_ configuration: RunConfiguration) -> Double {
        StepWork(configuration).operationsPerCycle
    }

    @Test("If memory is not a limit, a cycle takes its operations divided by the kernels' speed")
    func arithmetic() throws {
        let configuration = RunConfiguration(name: "digits")
        let row = try forecast(configuration, ranks: [1]).launches[0]
        // At the memory's speed above, reading and writing take only about 1e-6 of the time.
        #expect(abs(row.cycle_seconds / (operations(configuration) / 1e11) - 1) < 1e-4)
        #expect(row.efficiency == 1 && row.microbatches == 4 && row.reduction_seconds == 0)
    }

    @Test("A convolution takes the time that was measured for its shape, with or without zeros at its edges")
    func edges() throws {
        func seconds(_ place: String) throws -> Double {
            // Everything but convolutions takes no time.
            let measured = try Self.rates(others: 1e9, place: place)
            return try LaunchForecast(
                RunConfiguration(name: "digits"), ranks: [1], measured: measured,
                connection: Interconnect(
                    ranksPerNode: 1, linkBytesPerSecond: 1e18, latencySeconds: 0, memoryBytesPerSecond: 0),
                nodeCores: 1, nodeBytes: nil, data: DataForecast()
            ).launches[0].cycle_seconds
        }
        // At 8x8 a 3x3 kernel covers 22 pixels along a side and counts as 24: the same rate says that it was faster.
        let ratio = try seconds(#", "kernel_side": 3, "side": 8"#) / seconds("")
        #expect(abs(ratio / (22.0 * 22 / (24 * 24)) - 1) < 1e-4)
    }

    @Test("A network of linear layers needs no rates of attention")
    func pointsPlan() throws {
        var configuration = RunConfiguration(name: "points")
        configuration.data.source = .mixture2d
        configuration.network = NetworkConfiguration(
            resolution: 1, imageChannels: 2, classes: 1, channels: 64, channelMultipliers: [1],
            channelMultiplierEmbedding: 4, blocks: 1, attentionResolutions: [])
        configuration.network.backbone = .mlp
        let measured = try Self.rates(without: "attention forward")
        let rows = try LaunchForecast(
            configuration, ranks: [1], measured: measured,
            connection: Interconnect(
                ranksPerNode: 1, linkBytesPerSecond: 1e18, latencySeconds: 0, memoryBytesPerSecond: 0),
            nodeCores: 1, nodeBytes: nil, data: DataForecast()
        ).launches
        #expect(rows[0].cycle_seconds > 0)
    }

    @Test("Ranks share the microbatches, and wait for the sums that no pass hides")
    func ranks() throws {
        let configuration = RunConfiguration(name: "digits")
        let rows = try forecast(configuration, ranks: [1, 2, 3, 4], latency: 1e-4).launches
        // Of four microbatches three ranks have one, one and two.
        #expect(rows.map(\.microbatches) == [4, 2, 2, 1])
        let passes = operations(configuration) / 1e11
        // An update has three exchanges of two latencies. Passes hide all but the critic's before a step of the student.
        #expect(abs(rows[1].cycle_seconds - (passes / 2 + 6 * 1e-4)) < 1e-4 * passes)
        #expect(abs(rows[3].passes_seconds - passes / 4) < 1e-4 * passes)
        #expect(abs(rows[1].efficiency - passes / (2 * rows[1].cycle_seconds)) < 1e-3)
    }

    @Test("An update reads and writes each weight's numbers once")
    func updates() throws {
        var configuration = RunConfiguration(name: "digits")
        configuration.distil.microbatches = 1
        let row = try forecast(configuration, ranks: [1], memory: 1).launches[0]
        let critic = CriticNetwork(Denoiser(configuration.network), headGroups: 8)
        // 1 GB/s. A gradient is zeroed; eight numbers of a weight pass by, and two more of the student's average.
        let student = Double(4 * (1 + 10) * critic.denoiser.layout.elementCount) / 1e9
        let updates = student + 5 * Double(4 * (1 + 8) * critic.layout.elementCount) / 1e9
        // The norm leaves out the gaps between tensors.
        #expect(abs(row.update_seconds / updates - 1) < 1e-3)
    }

    @Test("A network or an average more is in the forecasts of memory, disk and time, and nobody enters it anywhere")
    func anotherNetwork() throws {
        let tiny = TinyRun()
        let work = StepWork(tiny.configuration)
        let stage = try tiny.distillationStage()
        var wider = work
        _ = DryRun.calls { wider.stages[wider.stages.count - 1] = StageNeeds(WiderStage(stage)) }
        func figures(_ work: StepWork, _ configuration: RunConfiguration) throws -> (
            memory: Int, disk: Int, time: Double
        ) {
            let times = try RunTimes(
                configuration, work, Self.rates(memory: 1),
                Interconnect(
                    ranksPerNode: 1, linkBytesPerSecond: 1e18, latencySeconds: 0, memoryBytesPerSecond: 0), nodeCores: 1
            )
            return (
                MemoryForecast(configuration, work, ranks: 1, dataBytes: DataBytes()).total,
                CheckpointForecast(configuration, work).stages.last?.bytes ?? 0,
                times.distillation(studentUpdates: 1, criticUpdates: 1, ranks: 1).updates * 1e9
            )
        }
        let (before, after) = (try figures(work, tiny.configuration), try figures(wider, tiny.configuration))
        let layout = WiderStage.layout
        // Weights and two moments, and their copy for a save. Its gradients fit into the critic's buffers.
        #expect(after.memory - before.memory == 4 * (3 + 3) * layout.elementCount)
        #expect(after.disk - before.disk == 4 * 3 * layout.parameterCount)
        // Four gradients are zeroed and added up, which are 4 + 3 * 3 numbers. AdamW and the norm see eight.
        #expect(abs(after.time - before.time - Double(4 * (13 + 8) * layout.elementCount)) < 1)

        var averaged = tiny.configuration
        averaged.evaluate.student = .furtherAverage(decay: 0.5)
        let more = try figures(StepWork(averaged), averaged)
        let student = tiny.denoiser.layout
        #expect(more.memory - before.memory == 4 * 2 * student.elementCount)
        #expect(more.disk - before.disk == 4 * student.parameterCount)
        #expect(abs(more.time - before.time - Double(4 * 3 * student.elementCount)) < 1)
    }

    @Test("A launch fits if the machine has the memory for its ranks")
    func fits() throws {
        let configuration = RunConfiguration(name: "digits")
        let needed = MemoryForecast(configuration, StepWork(configuration), ranks: 1, dataBytes: DataBytes()).total
        #expect(try forecast(configuration, ranks: [1], nodeBytes: needed).launches[0].fits)
        #expect(try !forecast(configuration, ranks: [1], nodeBytes: needed - 1).launches[0].fits)
        #expect(try forecast(configuration, ranks: [1]).launches[0].fits)
    }

    @Test("A run takes the sum of its stages, and each of them the time of its network calls")
    func stages() throws {
        var configuration = RunConfiguration(name: "digits")
        (configuration.distil.regressionWeight, configuration.distil.pairs, configuration.distil.batch) = (1, 1024, 128)
        var data = DataForecast(evaluated: 500)
        data.preparationSeconds = 7
        let row = try forecast(configuration, ranks: [2], data: data).launches[0]
        #expect(row.stages.map(\.stage) == StagePlan(configuration).names)
        #expect(row.run_seconds == row.stages.reduce(0) { $0 + $1.seconds })
        let seconds = Dictionary(uniqueKeysWithValues: row.stages.map { ($0.stage, $0.seconds) })
        // 0.8 ms of each update is for other things, and a second of the evaluation.
        let steps = Double(configuration.teacher.steps)
        #expect(abs((seconds["teacher"] ?? 0) - steps * (row.teacher_step_seconds + 8e-4)) < 1e-6)
        #expect(seconds["distil"] == row.distil_hours * 3600)

        // 100 GFLOP/s. The ranks share 1,024 images of 35 calls, or half as many. For the evaluation they share 500 of these,
        // and 500 of one call.
        let work = StepWork(configuration).passes
        func image(_ pass: Pass) -> Double { work[pass, default: [:]].sum(\.operations) / 125 / 1e11 }
        var fewer = configuration
        fewer.distil.pairs = 512
        let saved = try (row.distil_hours - forecast(fewer, ranks: [2], data: data).launches[0].distil_hours) * 3600
        #expect(abs(saved / (256 * 35 * image(.teacherCall)) - 1) < 1e-4)
        let evaluation = 1 + 250 * (36 * image(.teacherCall) + 2 * image(.judgement))
        #expect(abs((seconds["evaluate"] ?? 0) / evaluation - 1) < 1e-4)
    }

    @Test("A pass that was measured as a whole takes this time, and not that of its kernels")
    func measuredPasses() throws {
        var configuration = RunConfiguration(name: "digits")
        func step(_ precision: String) throws -> Double {
            let operations = StepWork(configuration).passes[.teacherUpdate, default: [:]].sum(\.operations)
            // The measured network had half the work.
            let row = """
                {"pass": "teacher update", "precision": "\(precision)", "images": 16, "milliseconds": 1000,
                 "gigaflop": \(operations / 2e9)}
                """
            return try forecast(configuration, ranks: [4], passes: "\"passes\": [\(row)],").launches[0]
                .teacher_step_seconds
        }
        #expect(abs(try step("float32") - 2) < 1e-4)
        // That processor has no bfloat16, so it would compute in float32.
        configuration.precision = PrecisionConfiguration(all: .bfloat16)
        #expect(abs(try step("float32") - 2) < 1e-4)
    }

    @Test("More threads than cores do not make a run faster")
    func crowding() throws {
        let rows = try forecast(RunConfiguration(name: "digits"), ranks: [2, 4], ranksPerNode: 4, nodeCores: 2).launches
        #expect(abs(rows[1].passes_seconds / rows[0].passes_seconds - 1) < 1e-3)
    }

    @Test("A launch fits the cores if the ranks of a machine have no more threads than cores")
    func cores() throws {
        let rows = try forecast(RunConfiguration(name: "digits"), ranks: [1, 2, 4], ranksPerNode: 4, nodeCores: 2)
            .launches
        #expect(rows.map(\.fits_cores) == [true, true, false])
    }

    @Test("Rates that lack a kernel are refused, and the error names it")
    func incompleteRates() throws {
        #expect(throws: CommandFailure(.badData, "the rates lack AdamW: measure them with dmd2 bench kernels --json")) {
            try LaunchForecast(
                RunConfiguration(name: "digits"), ranks: [1], measured: try Self.rates(without: "AdamW"),
                connection: Interconnect(
                    ranksPerNode: 1, linkBytesPerSecond: 1, latencySeconds: 0, memoryBytesPerSecond: 0),
                nodeCores: 1, nodeBytes: nil, data: DataForecast())
        }
    }
}
