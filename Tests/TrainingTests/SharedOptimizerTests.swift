import DMDCommunication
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
            ($0.distil.emaFurtherDecays, $0.distil.maxGradientNorm, $0.teacher.maxGradientNorm) = ([0.5], 1e-4, 1e-4)
            ($0.distil.microbatches, $0.teacher.microbatches) = (8, 8)
            change(&$0)
        }
    }

    /// With runs so short that the tiny networks have several buckets.
    private static func owner(_ communicator: any Communicator) -> Owner {
        var owner = Owner(rank: communicator.rank, of: communicator.size)
        owner.runLength = 4096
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
                    CommunicatorLink(communicator, Machines(names: Array(machines))))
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
            { try Self.run { $0.distil.criticPull = 0.1 }.distillationStage(owner: $0) },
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
    let images = TrainingImages(
        LabelledImages(pixels: [0], labels: [0], height: 1, width: 1, channels: 1, classCount: 1), seed: 1)
    let networks: [TrainedNetwork]
    private let layers: [LinearLayer]

    init(_ owner: Owner?) {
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

    func updates(of kind: StepKind) -> [Int] { [0] }

    func accumulate(network: Int, step: Int, kind: StepKind, microbatch: Int, gradient: Tensor) -> [String: Float] {
        let tape = Tape()
        let weights = BoundWeights.tracked(networks[0].optimizer.weights, on: tape, gradient: gradient)
        let x = RandomStream(seed: 1, purpose: .teacherNoise).normal(Shape(1, 300), step: step, firstSample: microbatch)
        let y = layers.reduce(Variable(x)) { $1($0, weights) }
        tape.backward([(y, y.value)], isLast: true)
        return [:]
    }
}
