import DMDCommunication
import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDKernels
import DMDModels
import DMDRuns
import DMDTensors
package import DMDTraining

extension Pace {
    /// Starting the programs, and the statistics and the report at the end.
    private static let startAndEndSeconds = 6.0
    /// What an update takes besides its arithmetic: metrics, reports, and meeting the other ranks.
    private static let updateSeconds = 8e-4
    /// Reading a batch.
    private static let secondsPerExample = 8e-6, secondsPerNumber = 4e-9
    /// Ranks share caches and memory, and each step waits for the slowest.
    private static let crowding = 1.1

    /// Times the stages of a run as rank 0 takes them, on random data, for about a third of a second each.
    ///
    /// Sums between ranks are not measured but forecast, for a link of 10 Gbit/s.
    package init(measuring run: RunConfiguration) throws {
        self.init()
        ThreadPool.configure(threadCount: run.launch.threadsPerRank)
        let (ranks, plan, benchmark) = (run.launch.ranks, StagePlan(run), CycleBenchmark(run, cycles: 1))
        let (factory, images) = (StageFactory(run, of: ranks), benchmark.images)
        let connection = Interconnect(
            ranksPerNode: max(1, ThisMachine.coreCount / run.launch.threadsPerRank), linkBytesPerSecond: 1.25e9,
            latencySeconds: 2e-5, memoryBytesPerSecond: 2e10)
        let slowdown =
            (ranks > 1 ? Self.crowding : 1)
            * (run.launch.findsHosts()
                ? 1 : max(1, Double(run.launch.threadsOfAllRanks) / Double(ThisMachine.coreCount)))
        func seconds(of stage: some TrainingStage, _ kind: StepKind) throws -> Double {
            let own = (stage.microbatches + ranks - 1) / ranks
            let updated = stage.updates(of: kind)
            let gradients = stage.networks.map { Tensor(repeating: 0, Shape($0.optimizer.weights.layout.elementCount)) }
            let computing = try Self.usualSeconds {
                for index in updated {
                    for microbatch in 0..<own {
                        _ = try stage.accumulate(
                            network: index, step: 0, kind: kind, microbatch: microbatch, gradient: gradients[index])
                    }
                    _ = stage.networks[index].optimizer.update(
                        gradient: ParameterValues(gradients[index]), sumOfSquares: 1, scale: 1, learningRate: 1e-4,
                        averageKeep: 0.5)
                }
                stage.endStep()
            }
            let reading =
                Double(own * stage.batch / stage.microbatches)
                * (Self.secondsPerExample + Self.secondsPerNumber * Double(images.source.elementCount))
            return updated.reduce(slowdown * (computing + reading)) { sum, index in
                sum + Self.updateSeconds
                    + ReductionForecast(
                        run.launch.reduction, of: stage.networks[index].optimizer.weights.layout,
                        microbatches: stage.microbatches, ranks: ranks, connection
                    ).seconds
            }
        }
        let trained = try benchmark.teacherWeights(factory.denoiser)
        let (examples, condition) = try images.batch(first: 0, count: run.evaluate.batch)
        func perExample(_ body: () -> Void) -> Double {
            Self.usualSeconds(body) * slowdown / Double(condition.count * ranks)
        }
        call = perExample {
            _ = factory.denoiser(
                Variable(examples), sigma: condition.labels.map { _ in 1 }, condition: condition, .frozen(trained))
        }
        if plan.contains(.teacher) { teacher = try seconds(of: factory.teacher(images.source), .single) }
        if plan.contains(.classifier) {
            let stage = factory.classifier(images)
            classifier = try seconds(of: stage, .single)
            judgement = perExample { _ = stage.classifier.describe(examples, stage.networks[0].optimizer.weights) }
        }
        if plan.contains(.imitate) {
            // Only the first of the timed steps makes pairs, and the others use them again.
            var reusing = run
            reusing.imitate.reuse = 2
            imitate =
                try seconds(of: StageFactory(reusing, of: ranks).imitation(of: trained, images.source), .single)
                + call * Double(run.distil.batch * run.imitationSampler.networkCalls) / Double(run.imitate.reuse)
        }
        let distillation = try benchmark.makeStage(trained, factory)
        distil = try seconds(of: distillation, .criticAndStudent)
        if run.distil.ratio.typical > 1 {
            distil += Double(run.distil.ratio.typical - 1) * (try seconds(of: distillation, .criticOnly))
        }
        let data = try DataForecast(run)
        let pairs = plan.contains(.pairs) ? run.distil.pairs * run.pairSampler.networkCalls : 0
        fixed =
            Self.startAndEndSeconds + data.preparationSeconds / Double(ranks) + data.comparisonSeconds
            + Double(pairs) * call + Double(run.distil.criticWarmupUpdates) * distil
    }

    /// The median time of a computation, after one that makes its kernels.
    private static func usualSeconds(_ body: () throws -> Void) rethrows -> Double {
        try body()
        var times: [Double] = []
        repeat {
            let start = monotonicSeconds()
            try body()
            times.append(monotonicSeconds() - start)
        } while times.reduce(0, +) < 0.3 || times.count < 3 && times.reduce(0, +) < 3
        return times.sorted()[times.count / 2]
    }
}
