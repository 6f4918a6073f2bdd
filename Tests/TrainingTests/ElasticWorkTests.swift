import DMDCommunication
import DMDCoordination
import DMDDatasets
import DMDFiles
import DMDRuns
import DMDTensors
import DMDTrainingTestSupport
import Foundation
import Testing

@testable import DMDTraining

/// How the work follows the machines.
struct ElasticWorkTests {
    /// The median time of the last steps with a rank on each machine, the microbatches of each, and the weights.
    private static func train(waits: [Double], microbatches: Int) throws -> (
        seconds: Double, counts: [Int], weights: [Float]
    ) {
        let outcomes = try InProcessCommunicator.run(rankCount: waits.count) { communicator in
            let stage = WaitingStage(microbatches: microbatches, seconds: waits[communicator.rank])
            let link = CommunicatorLink(communicator, Machines(rankCount: waits.count, ranksPerMachine: 1))
            let steps = StageSteps(stage, RunConfiguration(name: ""), link: link)
            let times = try (0..<9).map { step in
                try steps.balance()
                return try ContinuousClock().measure { _ = try steps.take(step, .single) } / .seconds(1)
            }
            let weights = stage.networks[0].optimizer.weights.values.elements
            return (times.suffix(5).sorted()[2], steps.reduction.ownMicrobatches.count, weights)
        }
        return (outcomes[0].0, outcomes.map(\.1), outcomes[0].2)
    }

    @Test("A slow machine gets fewer microbatches, and the weights stay the same")
    func slowMachine() throws {
        let uneven = try Self.train(waits: [0.002, 0.05, 0.002], microbatches: 12)
        #expect(uneven.counts[1] < 4 && uneven.counts.reduce(0, +) == 12)
        #expect(try uneven.weights == Self.train(waits: [0], microbatches: 12).weights)
    }

    @Test(
        "By the clock, a lost, a slow and two more machines count for their shares",
        .enabled(
            if: ProcessInfo.processInfo.environment["DMD2_TIMED_TESTS"] != nil, "needs DMD2_TIMED_TESTS and idle cores")
    )
    func byTheClock() throws {
        func seconds(_ machines: Int, slow: Int = 0) throws -> Double {
            try Self.train(waits: (0..<machines).map { $0 < slow ? 0.1 : 0.05 }, microbatches: 56).seconds
        }
        let usual = try seconds(8)
        let ratios = try [seconds(7) / usual, seconds(8, slow: 1) / usual, usual / seconds(10)]
        #expect(ratios[0] <= 1.2 && ratios[1] <= 1.15 && ratios[2] >= 1.15, "\(ratios)")
        print("a step on 7 machines, and with a slow one; examples a second on 10: \(ratios)")
    }

    @Test("More ranks than microbatches cut the batch anew, and enlarge it only for parts of four examples")
    func cuts() {
        let cut = BatchCut(batch: 64, microbatches: 4)
        #expect([3, 8, 12, 32].map { cut.fitted(toRanks: $0).batch } == [64, 64, 72, 128])
        #expect([3, 8, 12, 32].map { cut.fitted(toRanks: $0).microbatches } == [4, 8, 12, 32])
        let ofCluster = BatchCut(batch: 512, microbatches: 128)
        #expect([64, 112, 128, 160].map { ofCluster.fitted(toRanks: $0, evenly: true).batch } == [512, 560, 512, 640])
    }

    @Test("A new cut is said once, and stays when the ranks become fewer")
    func recordedCut() throws {
        func weights(ranks: [Int]) throws -> [String] {
            let temporary = TemporaryRun()
            var (configuration, lines) = (TinyRun(folder: temporary.folder).configuration, [String]())
            for (turn, count) in ranks.enumerated() {
                configuration.teacher.steps = 3 * (turn + 1)
                lines = try runAllStages(configuration, ranks: count, upTo: .teacher)
            }
            let events = try Journal.reading(path: temporary.layout.journal).runEvents()
            let said = events.count {
                if case .notice(let text) = $0.event { text.contains("in 8 microbatches") } else { false }
            }
            #expect(said == (ranks.contains(8) ? 1 : 0))
            return lines
        }
        let expected = try weights(ranks: [1, 8, 8])
        #expect(try weights(ranks: [1, 8, 3]) == expected && weights(ranks: [1, 1, 1]) != expected)
    }
}

/// Its work is a timed wait, and its gradients are such that the order of their sum shows.
private final class WaitingStage: TrainingStage {
    let (name, goal, checkpointInterval) = ("teacher", StageDeclaration.Goal.steps(count: 9), 0)
    let microbatches: Int, batch: Int
    let images = TrainingImages(LabelledImages(pixels: [0], labels: [0], shape: ExampleShape(arraySizes: [1])), seed: 1)
    let networks: [TrainedNetwork]
    private let seconds: Double

    init(microbatches: Int, seconds: Double) {
        (self.microbatches, batch, self.seconds) = (microbatches, microbatches, seconds)
        var layout = ParameterLayout()
        _ = LinearLayer(&layout, "layer", inputs: 16, outputs: 16)
        let optimizer = NetworkOptimizer(NetworkWeights(layout, seed: 1), AdamWConfiguration(), keepsAverage: false)
        let rate = LearningRateSchedule(peak: 1e-3, warmupUpdates: 0, totalUpdates: 9, decayFraction: 0)
        networks = [
            TrainedNetwork(name: "net", optimizer: optimizer, learningRate: rate, averageKeep: 0, metricNames: [])
        ]
    }

    func accumulate(network: Int, step: Int, kind: StepKind, microbatch: Int, gradient: Tensor) -> [String: Float] {
        Thread.sleep(forTimeInterval: seconds)
        let noise = RandomStream(seed: 1, purpose: .teacherNoise).normal(
            Shape(1, gradient.count), step: step, firstSample: microbatch)
        _ = gradient.buffer.update(fromContentsOf: noise.elements)
        return [:]
    }
}
