import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDKernels
import DMDModels
import DMDRuns
import DMDTensors
import DMDTrainingTestSupport
import Foundation
import Testing

@testable import DMDTraining

/// Ranks that own parts of the optimisers get the bits of one that holds everything. A machine is a letter, one for each rank.
struct SharedOptimizerTests {
    private static let kinds: [StepKind] = [.criticAndStudent, .criticOnly, .criticAndStudent]

    /// Three calls, two averages, and a norm so small that every gradient is clipped.
    private static func run(_ change: (inout RunConfiguration) -> Void = { _ in }) -> TinyRun {
        TinyRun {
            $0.distil.studentSigmas = [2.5, 0.9, 0.3]
            ($0.evaluate.student, $0.distil.maxGradientNorm) = (.furtherAverage(decay: 0.5), 1e-4)
            ($0.distil.microbatches, $0.teacher.microbatches) = (8, 8)
            change(&$0)
        }
    }

    /// With parts so short that the tiny networks have several buckets.
    private static func owner(_ communicator: any Communicator) -> Owner {
        var owner = Owner(rank: communicator.rank, of: communicator.size)
        owner.partLength = 4096
        return owner
    }

    /// Takes some of the steps, and returns all metrics and the hash of the weights.
    private static func train(_ stage: any TrainingStage, _ range: Range<Int>, _ link: any Link) throws -> [String] {
        let steps = StageSteps(stage, RunConfiguration(name: "test"), link: link)
        let metrics = try range.flatMap {
            try steps.take($0, kinds[$0], next: $0 + 1 < range.upperBound ? kinds[$0 + 1] : nil)
        }
        #expect(metrics.allSatisfy { !$0.name.hasPrefix("gradient_norm") || $0.value > 1e-4 })
        return try metrics.map { "\($0)" } + [StageState(stage).weightsHash(steps)]
    }

    private static func train(
        on machines: String, _ makeStage: @escaping @Sendable (Owner) throws -> any TrainingStage
    ) throws -> Set<[String]> {
        Set(
            try InProcessCommunicator.run(rankCount: machines.count) { communicator in
                try train(
                    makeStage(owner(communicator)), kinds.indices,
                    CommunicatorLink(communicator, Machines(names: machines.map(String.init))))
            })
    }

    private static var alone: any Link { CommunicatorLink(SelfCommunicator()) }
    private static let distilled = Result { try train(run().distillationStage(), kinds.indices, alone) }

    @Test("A distillation has the same metrics and weights", arguments: ["a", "aa", "abc", "aabb", "aaabbbcd"])
    func distillation(machines: String) throws {
        #expect(try Self.train(on: machines) { try Self.run().distillationStage(owner: $0) } == [Self.distilled.get()])
    }

    @Test("So has a teacher's training, and a distillation whose critic follows the student")
    func otherStages() throws {
        let stages: [@Sendable (Owner?) throws -> any TrainingStage] = [
            { try Self.run().teacherStage(owner: $0) },
            {
                try Self.run {
                    ($0.network.prediction, $0.network.noiseSchedule) = (.flow, Prediction.flow.usualSchedule)
                }.distillationStage(owner: $0)
            },
        ]
        for stage in stages {
            #expect(try Self.train(on: "abb", stage) == [Self.train(stage(nil), Self.kinds.indices, Self.alone)])
        }
    }

    private static func inBFloat16(_ owner: Owner?) -> any TrainingStage { LinearStage(owner) }

    @Test("Weights that travel in bfloat16 give the same bits at any number of ranks")
    func rounded() throws {
        let results = try ["a", "aa", "abc", "aabb"].flatMap { try Self.train(on: $0, Self.inBFloat16) }
        #expect(Set(results).count == 1)
        #expect(try results[0] != Self.train(Self.inBFloat16(nil), Self.kinds.indices, Self.alone))
    }

    /// Weights away from their start, at which a network's output is zero.
    private static func trained(_ layout: ParameterLayout, _ precision: ElementType) -> NetworkWeights {
        let noise = RandomStream(seed: 1, purpose: .checkNoise).normal(
            Shape(1, layout.elementCount), step: 0, firstSample: 0)
        let weights = NetworkWeights(layout, precision: precision, seed: 1)
        weights.update { for index in $0.buffer.indices { $0.buffer[index] += 0.05 * noise.buffer[index] } }
        return weights
    }

    /// With activations in float32, any processor takes the same path.
    @Test(
        "With rounded weights the critic starts as the teacher, and a distillation has the same bits on several machines",
        arguments: Processor.hasBFloat16 ? [ElementType.float32, .bfloat16] : [.float32])
    func distillationInBFloat16(activations: ElementType) throws {
        let results = try ["a", "abb"].flatMap { machines in
            try Self.train(on: machines) { owner in
                var owner = owner
                owner.roundedPrecision = activations
                let run = Self.run { ($0.precision.student, $0.precision.critic) = (activations, activations) }
                return DistillationStage(
                    run.configuration.distil, denoiser: run.denoiser,
                    trained: Self.trained(run.denoiser.layout, activations),
                    precision: run.configuration.precision, classes: 10, data: try run.images(), seed: 1, owner: owner
                )
            }
        }
        #expect(Set(results).count == 1)
        #expect(results[0].filter { $0.contains("loss.matching") }.map { $0.hasSuffix(" 0.0)") } == [true, false])
    }

    private static func steps(_ stage: any TrainingStage) -> StageSteps {
        let slow = Interconnect(ranksPerNode: 1, linkBytesPerSecond: 1, latencySeconds: 1, memoryBytesPerSecond: 1)
        return StageSteps(
            stage, RunConfiguration(name: "test"), link: SimulatedLink(rank: 0, of: 2, slow, clock: VirtualClock()))
    }

    @Test("A breach of a rule of overlap traps")
    func rulesOfOverlap() async {
        await #expect(processExitsWith: .failure, "another step than the one that was named") {
            let steps = Self.steps(try Self.run().distillationStage(owner: Owner(rank: 0, of: 2)))
            _ = try? steps.take(0, .criticOnly, next: .criticOnly)
            _ = try? steps.take(2, .criticOnly)
        }
        await #expect(processExitsWith: .failure, "a network is read while it travels") {
            _ = try? Self.steps(LinearStage(Owner(rank: 0, of: 2), updated: [0, 0])).take(0, .single)
        }
        await #expect(processExitsWith: .failure, "whole weights outlive a step") {
            let steps = Self.steps(LinearStage(Owner(rank: 0, of: 2)))
            withExtendedLifetime(try? steps.result()) { _ = try? steps.take(0, .single) }
        }
    }

    @Test(
        "What three ranks have saved, others read, each only its own files, and go on with the same bits",
        arguments: [1, 2, 5], [false, true])
    func checkpoint(readers rankCount: Int, isRounded: Bool) throws {
        let temporary = TemporaryRun()
        let (folder, store) = (temporary.folder, temporary.layout.checkpoints(of: "distil"))
        @Sendable func stage(_ communicator: any Communicator) throws -> any TrainingStage {
            try isRounded
                ? Self.inBFloat16(Self.owner(communicator))
                : Self.run().distillationStage(owner: Self.owner(communicator))
        }
        let expected = try InProcessCommunicator.run(rankCount: 3) { communicator in
            let (stage, link) = (try stage(communicator), CommunicatorLink(communicator))
            _ = try Self.train(stage, 0..<2, link)
            let control: any ControlLink =
                communicator.rank == 0 ? ScriptedControl(runFolder: folder) : UnheardRank(launchNumber: 1)
            let state = StageState(stage)
            try CheckpointSaver(stage: stage.name, communicator: communicator, control: control) { _, _ in }
                .saveAtEnd(
                    step: 2, metadata: state.metadata, in: SharedPlace(state, store: store, communicator),
                    retry: SaveRetry(seconds: 0, attempts: 1))
            return try Self.train(stage, 2..<3, link)
        }
        let checkpoint = try #require(try store.newestVerified(settingAside: false).found)
        let readers = checkpoint.manifest.readers(rankCount: rankCount)
        let found = try InProcessCommunicator.run(rankCount: rankCount) { communicator in
            let own = "\(folder)/rank-\(communicator.rank)"
            try FileManager.default.createDirectory(atPath: own, withIntermediateDirectories: true)
            for (name, reader) in readers where reader == communicator.rank {
                try FileManager.default.copyItem(atPath: "\(checkpoint.folder)/\(name)", toPath: "\(own)/\(name)")
            }
            let stage = try stage(communicator)
            try StageState(stage).load((checkpoint, own, readers), communicator)
            return try Self.train(stage, 2..<3, CommunicatorLink(communicator))
        }
        #expect(Set(found + expected).count == 1)
    }
}

/// A network in bfloat16 that any processor can train: linear layers of features compute in float32, with the weights as they are.
private final class LinearStage: TrainingStage {
    let (name, goal) = ("distil", StageDeclaration.Goal.steps(count: 3))
    let (microbatches, batch, checkpointInterval) = (8, 8, 0)
    let data = TrainingExamples(
        LabelledExamples(pixels: [0], labels: [0], shape: ExampleShape(arraySizes: [1])), seed: 1)
    let networks: [TrainedNetwork]
    private let layers: [LinearLayer]
    private let updated: [Int]

    init(_ owner: Owner?, updated: [Int] = [0]) {
        self.updated = updated
        var layout = ParameterLayout()
        // The ranks cut the matrices.
        layers = (0..<3).map { LinearLayer(&layout, "layer\($0)", inputs: 300, outputs: 300) }
        let optimizer = NetworkOptimizer(
            NetworkWeights(layout, precision: .bfloat16, seed: 1), AdamWConfiguration(), keepsAverage: true,
            owner: owner)
        let rate = LearningRateSchedule(peak: 1e-3, warmupUpdates: 0, totalUpdates: 3, decayFraction: 0)
        networks = [
            TrainedNetwork(name: "net", optimizer: optimizer, learningRate: rate, averageKeep: 0.5, metricNames: [])
        ]
    }

    func updates(of kind: StepKind) -> [Int] { updated }

    func accumulate(network: Int, step: Int, kind: StepKind, microbatch: Int, gradient: Tensor) -> [String: Float] {
        let tape = Tape()
        let weights = BoundWeights.tracked(networks[0].optimizer.weights, on: tape, gradient: gradient)
        let x = RandomStream(seed: 1, purpose: .teacherNoise).normal(Shape(1, 300), step: step, firstSample: microbatch)
        let y = layers.reduce(Variable(x)) { $1($0, weights) }
        tape.backward([(y, y.value)], laterWeights: RangeSet())
        return [:]
    }
}
