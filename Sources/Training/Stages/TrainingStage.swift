package import DMDCoordination
package import DMDDiffusion
package import DMDTensors
import Glibc

/// A network that a stage trains: its weights and optimiser, its learning rate, and what its updates measure.
package struct TrainedNetwork {
    /// The role, which names its tensors in checkpoints: `teacher`, `student`, `critic`, `classifier`.
    package let name: String
    package let optimizer: NetworkOptimizer
    package let learningRate: LearningRateSchedule
    /// The optimiser whose updates set the decay of the learning rate. Nil means the network's own. Another one is
    /// needed if the number of the network's updates is not known in advance.
    package var decayPace: NetworkOptimizer?
    /// The share of the moving average kept at an update; 1 for the ramp of ``nextAverageKeep``.
    package let averageKeep: Float
    /// A set of its weights that the stage has chosen to keep. Checkpoints have it.
    var best: OwnedValues?
    /// Another network that moves a share of the way to this one after each update.
    var follower: (weights: NetworkWeights, share: Float)?
    /// The names of the metrics that each microbatch measures, in the order of their sums.
    package let metricNames: [String]

    /// The learning rate of the next update.
    var nextLearningRate: Float {
        learningRate.rate(update: optimizer.updateCount, decayUpdate: (decayPace ?? optimizer).updateCount)
    }

    /// The share of the moving average that the next update keeps.
    ///
    /// Formula of the ramp at update t: (1 - 1/t)^18, the power function whose width is 5% of the updates (Karras et al. 2024).
    var nextAverageKeep: Float {
        averageKeep == 1 ? Float(pow(1 - 1 / Double(optimizer.updateCount + 1), 18)) : averageKeep
    }

    /// The values of a microbatch's metrics in the order of their names.
    ///
    /// Traps: if it has measured others.
    func inOrder(_ metrics: [String: Float]) -> [Float] {
        precondition(
            metrics.count == metricNames.count, "\(name) measures \(metricNames), not \(metrics.keys.sorted())")
        return metricNames.map { metric in
            guard let value = metrics[metric] else { preconditionFailure("\(name) has not measured \(metric)") }
            return value
        }
    }
}

extension TrainedNetwork {
    /// Running statistics. In place of a gradient, each microbatch writes how they should change.
    init(name: String, statistics: NetworkWeights) {
        var rule = AdamWConfiguration()
        rule.addsGradient = true
        self.init(
            name: name, optimizer: NetworkOptimizer(statistics, rule, keepsAverage: false),
            learningRate: LearningRateSchedule(peak: 1, warmupUpdates: 0, totalUpdates: 0, decayFraction: 0),
            averageKeep: 0, metricNames: [])
    }
}

/// A part of the run that trains networks step by step. Its results depend only on (step, microbatch).
package protocol TrainingStage: AnyObject {
    /// The stage's name in configuration, journal and checkpoints.
    var name: String { get }
    /// When it is complete.
    var goal: StageDeclaration.Goal { get }
    /// Logical microbatches of a batch, and images of a batch.
    var microbatches: Int { get }
    var batch: Int { get }
    /// The steps between two checkpoints. 0: only one at the end.
    var checkpointInterval: Int { get }
    /// What it trains.
    var networks: [TrainedNetwork] { get }
    /// What it learns from.
    var data: TrainingExamples { get }

    /// The networks, by index, that a step of this kind updates, in order. A gradient must not read a network that the step
    /// has updated before, unless it is that network's follower: the update may still be under way.
    /// By default, a step updates the first network.
    func updates(of kind: StepKind) -> [Int]

    /// Computes one microbatch of one update.
    ///
    /// `gradient` is zero on entry and receives the gradient of the microbatch's mean loss, flat. Returns the microbatch's
    /// means, one for each of the network's `metricNames`. Throws if the data can no longer be read.
    func accumulate(
        network: Int, step: Int, kind: StepKind, microbatch: Int, gradient: Tensor
    ) throws -> [String: Float]

    /// Numbers by name that outlive a step. Checkpoints have them. They must be the same on all ranks, so `accumulate` never
    /// changes them. By default there are none.
    var state: [String: Double] { get set }

    /// Tells the stage the means of a network's metrics over the whole batch. It may change its ``state``, which only later steps
    /// may read.
    func didUpdate(network: Int, metrics: [String: Double])

    /// True if step `n` reads the samples from `n * batch` on, which can then be read ahead. This is the default.
    var readsEachBatch: Bool { get }

    /// Tells the stage that a step is over, so that it can free what it kept for the step.
    func endStep()

    /// Begins with a microbatch of the next step, while the last update of this one is under way. It must neither read that
    /// network nor change any result. By default it does nothing.
    func workAhead(step: Int, kind: StepKind, microbatch: Int) throws

    /// The weights of its first network to use in the end. By default they are the moving average, if it keeps one.
    var result: OwnedValues { get }

    /// What draws images that show the progress of the stage. Nil if it trains no network that draws.
    var progress: (sampler: StudentSampler, weights: OwnedValues)? { get }
}

extension TrainingStage {
    /// The images of one microbatch.
    var microbatchSize: Int { batch / microbatches }

    /// The images of a microbatch of a step, and what is known about them.
    func examples(step: Int, microbatch: Int) throws -> (examples: Tensor, condition: Condition) {
        try data.batch(first: step * batch + microbatch * microbatchSize, count: microbatchSize)
    }

    /// Begins to read the images of some microbatches of the next step.
    func readAhead(step: Int, microbatches: some Sequence<Int>) {
        guard readsEachBatch else { return }
        data.readAhead(
            microbatches.map { microbatch in
                let first = step * batch + microbatch * microbatchSize
                return first..<first + microbatchSize
            })
    }

    /// The planned number of steps, for progress reports. The real number differs if the ratio changes during training.
    package var plannedSteps: Int {
        switch goal {
        case .steps(let count), .tasks(let count): count
        case .studentUpdates(let count, let ratio, let warmup, _): warmup + count * ratio
        }
    }

    /// True if the stage has trained for as long as it should. `step` is the number of its steps so far, and `stopAfter` ends
    /// each stage of a test run.
    func isFinished(at step: Int, stopAfter: Int) -> Bool {
        if stopAfter > 0 && step >= stopAfter { return true }
        return switch goal {
        case .steps(let count), .tasks(let count): step >= count
        // Its first network is the student.
        case .studentUpdates(let count, _, _, _): networks[0].optimizer.updateCount >= count
        }
    }

    package var state: [String: Double] {
        get { [:] }
        set {}
    }

    package func updates(of kind: StepKind) -> [Int] { [0] }

    package func didUpdate(network: Int, metrics: [String: Double]) {}

    package var readsEachBatch: Bool { true }

    package func endStep() {}

    package func workAhead(step: Int, kind: StepKind, microbatch: Int) {}

    package var result: OwnedValues { networks[0].optimizer.average ?? networks[0].optimizer.master }

    package var progress: (sampler: StudentSampler, weights: OwnedValues)? { nil }
}
