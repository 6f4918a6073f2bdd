import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDFiles
import DMDKernels
import DMDRuns
import DMDTensors
import DMDTrainingTestSupport
import Foundation
import Testing

@testable import DMDTraining

/// How the work follows the machines.
struct ElasticWorkTests {
    /// The microbatches of each rank after some steps with a rank on each machine, and the weights.
    private static func train(waits: [Double], microbatches: Int) throws -> (counts: [Int], weights: [Float]) {
        let outcomes = try InProcessCommunicator.run(rankCount: waits.count) { communicator in
            let seconds = waits[communicator.rank]
            let stage = WaitingStage(microbatches: microbatches) { Thread.sleep(forTimeInterval: seconds) }
            let link = CommunicatorLink(communicator, Machines(rankCount: waits.count, ranksPerMachine: 1))
            let steps = StageSteps(stage, RunConfiguration(name: ""), link: link)
            for step in 0..<9 {
                try steps.balance()
                _ = try steps.take(step, .single)
            }
            return (steps.reduction.ownMicrobatches.count, stage.networks[0].optimizer.weights.values.elements)
        }
        return (outcomes.map(\.0), outcomes[0].1)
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
        let nodes = (1...10).map { HostSlots(name: "n\($0)", slots: 16) }
        let chosen = LaunchSize.ranks(toChooseFor: Array(nodes.prefix(8)))
        var policy = HostPool.Policy(minRanks: 1, maxRanks: chosen, growAfterSeconds: 0)
        (policy.growsBeyond, policy.microbatches) = (true, chosen)
        let whole = try #require(HostPool(Array(nodes.prefix(8)), policy: policy).placement(at: 0))
        func examplesPerSecond(machines: Int, slow: String? = nil) throws -> Double {
            var pool = HostPool(Array(nodes.prefix(machines)), policy: policy)
            if let slow { try #require(pool.leaveOut(slow, slowdown: 2, of: whole, at: 0) as Bool) }
            let placement = try #require(pool.placement(at: 0))
            let cut = BatchCut(batch: 4 * chosen, microbatches: chosen).fitted(toRanks: placement.rankCount)
            try #require(cut.microbatches == placement.rankCount)
            return try Double(cut.batch) / Self.stepSeconds(onBusiestMachineOf: placement)
        }
        let usual = try examplesPerSecond(machines: 8)
        let ratios = try [
            usual / examplesPerSecond(machines: 7), usual / examplesPerSecond(machines: 8, slow: "n3"),
            examplesPerSecond(machines: 10) / usual,
        ]
        #expect(ratios[0] <= 1.2 && ratios[1] <= 1.15 && ratios[2] >= 1.15, "\(ratios)")
        print("a step on 7 machines, and with a slow one; examples a second on 10: \(ratios)")
    }

    /// A microbatch is 1,000 waits of half a millisecond, each on one of 16 cores.
    private static func stepSeconds(onBusiestMachineOf placement: RankPlacement) throws -> Double {
        let (ranks, cores) = (placement.hosts.map(\.slots).max() ?? 1, DispatchSemaphore(value: 16))
        return try InProcessCommunicator.run(rankCount: ranks) { communicator in
            let turns = CoreTurns(rank: communicator.rank, of: ranks, crowding: placement.crowding)
            let stage = WaitingStage(microbatches: ranks) {
                for _ in 0..<1000 {
                    turns.wait()
                    cores.wait()
                    Thread.sleep(forTimeInterval: 0.0005)
                    cores.signal()
                }
            }
            let steps = StageSteps(stage, RunConfiguration(name: ""), communicator)
            let times = try (0..<5).map { step in try ContinuousClock().measure { _ = try steps.take(step, .single) } }
            return times.sorted()[2] / .seconds(1)
        }[0]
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
    let data = TrainingExamples(
        LabelledExamples(pixels: [0], labels: [0], shape: ExampleShape(arraySizes: [1])), seed: 1)
    let networks: [TrainedNetwork]
    private let wait: () -> Void

    init(microbatches: Int, wait: @escaping () -> Void) {
        (self.microbatches, batch, self.wait) = (microbatches, microbatches, wait)
        var layout = ParameterLayout()
        _ = LinearLayer(&layout, "layer", inputs: 16, outputs: 16)
        let optimizer = NetworkOptimizer(NetworkWeights(layout, seed: 1), AdamWConfiguration(), keepsAverage: false)
        let rate = LearningRateSchedule(peak: 1e-3, warmupUpdates: 0, totalUpdates: 9, decayFraction: 0)
        networks = [
            TrainedNetwork(name: "net", optimizer: optimizer, learningRate: rate, averageKeep: 0, metricNames: [])
        ]
    }

    func accumulate(network: Int, step: Int, kind: StepKind, microbatch: Int, gradient: Tensor) -> [String: Float] {
        wait()
        let noise = RandomStream(seed: 1, purpose: .teacherNoise).normal(
            Shape(1, gradient.count), step: step, firstSample: microbatch)
        _ = gradient.buffer.update(fromContentsOf: noise.elements)
        return [:]
    }
}
