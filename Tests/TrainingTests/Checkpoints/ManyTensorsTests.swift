import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDFiles
import DMDJobs
import DMDRuns
import DMDTensors
import DMDTrainingTestSupport
import Foundation
import Logging
import Testing

@testable import DMDTraining

/// A stage whose state has any number of small tensors with long names.
private final class ManyTensors: TrainingStage {
    let name = "teacher"
    let goal = StageDeclaration.Goal.steps(count: 1)
    let (microbatches, batch, checkpointInterval) = (8, 8, 1)
    let data = TrainingExamples(
        LabelledExamples(pixels: [0], labels: [0], shape: ExampleShape(arraySizes: [1])), seed: 1)
    let networks: [TrainedNetwork]

    init(_ tensorCount: Int, seed: UInt64, owner: Owner? = nil) {
        var layout = ParameterLayout()
        // Weights, average and two moments: four tensors for each.
        for index in 0..<tensorCount / 4 {
            _ = layout.add(
                "model.diffusion_model.input_blocks.\(index).1.transformer_blocks.0.attn1.to_out.0.weight", [3],
                .normal(deviation: 1))
        }
        let optimizer = NetworkOptimizer(
            NetworkWeights(layout, seed: seed), AdamWConfiguration(), keepsAverage: true, owner: owner)
        networks = [
            TrainedNetwork(
                name: name, optimizer: optimizer,
                learningRate: LearningRateSchedule(peak: 0, warmupUpdates: 0, totalUpdates: 1, decayFraction: 0),
                averageKeep: 0, metricNames: [])
        ]
    }

    /// Collective.
    func weightsHash(_ communicator: any Communicator) throws -> String {
        try StageState(self).weightsHash(StageSteps(self, RunConfiguration(name: "test"), communicator))
    }

    func updates(of kind: StepKind) -> [Int] { [] }
    func accumulate(
        network: Int, step: Int, kind: StepKind, microbatch: Int, gradient: Tensor
    ) -> [String: Float] { [:] }
}

struct ManyTensorsTests {
    /// About as many as the state of Stable Diffusion XL has.
    private static let tensorCount = 12_000

    @Test("A checkpoint whose table of contents exceeds a message of the control protocol is published and loaded")
    func manyTensors() throws {
        let run = TemporaryRun()
        let store = run.layout.checkpoints(of: "teacher")
        let coordinator = StandInCoordinator(rankCount: 2) {
            let published = try store.publishOrAbandon(step: $0.step, launchNumber: 1)
            return (published.folder, published.manifestSHA256)
        }
        defer { coordinator.end() }
        let (address, configuration) = (try coordinator.address(), run.configuration())
        let hashes = try InProcessCommunicator.run(rankCount: 2) { communicator in
            let identity = CoordinatorLink.Identity(launchNumber: 1, rank: communicator.rank, rankCount: 2)
            let link = try CoordinatorLink(connectingTo: address, as: identity) { _ in }
            let owner = Owner(rank: communicator.rank, of: 2)
            let first = ManyTensors(Self.tensorCount, seed: 1, owner: owner)
            let saved = StageState(first)
            let saver = CheckpointSaver(stage: "teacher", communicator: communicator, control: link) {
                _, _ in
            }
            try saver.saveAtEnd(
                step: 1, metadata: saved.metadata, in: SharedPlace(saved, store: store, communicator),
                retry: SaveRetry(seconds: 0, attempts: 1))

            let stage = ManyTensors(Self.tensorCount, seed: 2, owner: owner)
            let loaded = StageState(stage)
            #expect(try stage.weightsHash(communicator) != first.weightsHash(communicator))
            let worker = Worker(
                configuration.job, communicator: communicator, control: link, printsWeightsHash: false,
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
            ) { _ in }
            #expect(try worker.restore(stage, loaded, nil, bindings: [:]).step == 1)
            return try [first, stage].map { try $0.weightsHash(communicator) }
        }
        #expect(Set(hashes.joined()).count == 1)

        let found = try #require(try store.newestVerified(settingAside: false).found)
        #expect(found.manifest.tensors.count == Self.tensorCount)
        #expect(found.manifest.tensors.keys.reduce(0) { $0 + $1.utf8.count } > WireFormat.maximumBytes)
    }
}
