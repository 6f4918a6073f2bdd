import DMDCommunication
package import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDJobs
import DMDKernels
import DMDModels
import DMDRuns
import DMDTensors
package import DMDTraining

extension Pace {
    /// Starting and ending the programs.
    private static let startAndEndSeconds = 5.0
    /// Reading a batch from files, and from memory.
    private static let secondsPerExample = 5e-6, secondsPerNumber = 4e-9, secondsPerKeptExample = 1e-6

    /// Times the stages of a run on random data, for about `secondsEach`. The distillation is most of a run, so it is timed six times
    /// as long.
    ///
    /// A thread stands for each rank of this machine, as far as memory allows: cores share caches, hyper-threads also arithmetic,
    /// and each step waits for the slowest. Sums between ranks are not measured but forecast, for a link of 10 Gbit/s.
    package init(measuring run: RunConfiguration, _ sample: DataSample, secondsEach: Double) throws {
        ThreadPool.configure(threadCount: run.launch.threadsPerRank)
        let ranksPerNode = max(1, ThisMachine.coreCount / run.launch.threadsPerRank)
        let bytes = run.rankBytes(ranksPerNode: ranksPerNode, dataBytes: DataBytes())
        let threads = max(1, min(run.launch.ranks, ranksPerNode, (MachineMemory.availableByteCount ?? 0) / (2 * bytes)))
        let size = run.network.imageShape.count
        let isKept = sample.preparation?.parts.first?.files.stayInMemory(elementCount: size) == true
        let reading = isKept ? Self.secondsPerKeptExample : Self.secondsPerExample
        self = try InProcessCommunicator.run(rankCount: threads) { [observables = sample.observables] in
            try Pace(
                run, observables, ranksPerNode: ranksPerNode, secondsPerExample: reading,
                Stopwatch(ranks: $0, seconds: secondsEach))
        }[0]
        (data, startSeconds) = (try DataForecast(run, preparation: sample.preparation), Self.startAndEndSeconds)
    }

    /// The steps and calls, with the work of rank 0.
    private init(
        _ run: RunConfiguration, _ observables: any ExampleObservables, ranksPerNode: Int, secondsPerExample: Double,
        _ stopwatch: Stopwatch
    ) throws {
        self.init()
        let (ranks, plan, benchmark) = (run.launch.ranks, StagePlan(run), CycleBenchmark(run, cycles: 1))
        let images = benchmark.data
        var factory = StageFactory(run, of: ranks)
        factory.observables = observables
        let connection = Interconnect(
            ranksPerNode: ranksPerNode, linkBytesPerSecond: 1.25e9, latencySeconds: 2e-5,
            memoryBytesPerSecond: min(Interconnect.serverMemoryBytesPerSecond, 1e10 * Double(ThisMachine.coreCount)))
        let slowdown = run.launch.findsHosts() ? 1 : max(1, Double(ranks) / Double(ranksPerNode))
        func seconds(
            of stage: some TrainingStage, _ kind: StepKind, steps: some Sequence<Int> = [0], longer: Double = 1
        ) throws -> Double {
            let own = (stage.microbatches + ranks - 1) / ranks
            let updated = stage.updates(of: kind)
            let gradients = stage.networks.map { Tensor(repeating: 0, Shape($0.optimizer.weights.layout.elementCount)) }
            var (step, later) = (0, steps.makeIterator())
            let computing = try stopwatch.meanSeconds(longer: longer) {
                step = later.next() ?? step
                for index in updated {
                    for microbatch in 0..<own {
                        _ = try stage.accumulate(
                            network: index, step: step, kind: kind, microbatch: microbatch, gradient: gradients[index])
                    }
                    _ = stage.networks[index].optimizer.update(
                        gradient: ParameterValues(gradients[index]), sumOfSquares: 1, scale: 1, learningRate: 1e-4,
                        averageKeep: 0.5)
                }
                stage.endStep()
            }
            let reading =
                Double(stage.readsEachBatch ? own * stage.batch / stage.microbatches : 0)
                * (secondsPerExample + Self.secondsPerNumber * Double(images.source.elementCount))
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
        func perExample(_ body: () -> Void) throws -> Double {
            try stopwatch.meanSeconds(body) * slowdown / Double(condition.count * ranks)
        }
        call = try perExample {
            _ = factory.denoiser(
                Variable(examples), sigma: condition.labels.map { _ in 1 }, condition: condition, .frozen(trained))
        }
        (self.ranks, crowding, studentCall) = (ranks, slowdown, call)
        if plan.contains(.teacher) { teacher = try seconds(of: factory.teacher(images.source), .single) }
        if plan.contains(.classifier) {
            let stage = factory.classifier(images)
            classifier = try seconds(of: stage, .single)
            judgement = try perExample { _ = stage.classifier.describe(examples, stage.networks[0].optimizer.weights) }
        }
        if plan.contains(.imitate) {
            // Only the first of the timed steps makes pairs, and the others use them again.
            var reusing = run
            reusing.imitate.reuse = 2
            imitate = try seconds(of: StageFactory(reusing, of: ranks).imitation(of: trained, images.source), .single)
        }
        let distillation = try benchmark.makeStage(trained, factory)
        let late = run.distil.realFeatureSteps
        let early = late > 0 ? try seconds(of: distillation, .criticAndStudent, steps: 0..<late, longer: 2) : 0
        distil = try seconds(of: distillation, .criticAndStudent, steps: late..., longer: 6)
        realFeatures = max(0, early - distil)
        // The few steps of a warm-up are not worth a timing. They update one network of two.
        criticStep =
            run.distil.ratio.typical > 1 ? try seconds(of: distillation, .criticOnly, steps: late...) : distil / 2
        distil += Double(run.distil.ratio.typical - 1) * criticStep
    }
}

/// Times what all ranks do at once.
private struct Stopwatch {
    let ranks: any Communicator
    let seconds: Double

    /// The mean time of the slowest rank, after a round that makes the kernels. Collective.
    func meanSeconds(longer: Double = 1, _ body: () throws -> Void) throws -> Double {
        try body()
        try ranks.barrier()
        var (total, rounds) = (0.0, 0.0)
        repeat {
            var times = [Float](repeating: 0, count: ranks.size)
            times[ranks.rank] = Float(try elapsedSeconds(body))
            try times.withUnsafeMutableBufferPointer { try ranks.allReduceSum($0) }
            (total, rounds) = (total + Double(times.max() ?? 0), rounds + 1)
        } while total < longer * seconds
        return total / rounds
    }
}
