package import DMDCommunication
package import DMDConfiguration
package import DMDCoordination
import DMDKernels
import DMDRuns
package import DMDTensors

/// Takes the steps of a stage, together with the other ranks. Keeps the buffers in which gradients are summed.
///
/// Between machines, an update travels while the rank computes:
///
///     computes   | student's gradient | critic's gradient           | next step's images    |
///     link                            | student: sum, weights |  | critic: sum, weights |
///
/// Within one machine, to send is to copy, which takes the same cores. There one follows the other.
package final class StageSteps {
    package typealias Metrics = [(name: String, value: Double)]

    private let stage: any TrainingStage
    package let reduction: GradientReduction
    private var agenda: Agenda { reduction.agenda }
    private let overlaps: Bool
    private let link: any Link
    private var clock: any LinkClock { link.clock }
    private let mayBalance: Bool
    /// ``microbatchSeconds`` of the steps since the last ``balance()``.
    private var recentSeconds: [Double] = []
    /// The time in which this rank computed a microbatch of the last step, without waiting for others.
    package private(set) var microbatchSeconds = 0.0
    /// What all learning rates are multiplied by.
    package var rateFactor: Float = 1
    /// The metrics of each update of this step that is complete.
    private var completed: [Metrics] = []
    /// The networks whose new weights have not arrived yet.
    private var travelling: Set<Int> = []
    /// The result of ``whole(_:of:)``, as long as somebody holds it.
    private weak var lent: NetworkWeights?

    package init(_ stage: any TrainingStage, _ run: RunConfiguration, link: any Link) {
        let networks = stage.networks.map {
            SummedNetwork($0.optimizer, rankCount: link.machines.rankCount, metricCount: $0.metricNames.count)
        }
        (self.stage, self.link) = (stage, link)
        mayBalance =
            link.machines.ranks.count > 1 && stage.microbatches > link.machines.rankCount
            && run.launch.reduction == .stable
        reduction = GradientReduction(
            run.launch.reduction, of: networks, microbatchCount: stage.microbatches, link: link)
        // A device computes a pass in one piece.
        overlaps = link.machines.ranks.count > 1 && stage.networks.allSatisfy { $0.optimizer.weights.device == nil }
        for (index, network) in stage.networks.enumerated() where overlaps {
            network.optimizer.weights.observer = { [weak self] open in
                guard let self else { return }
                precondition(!travelling.contains(index), "StageSteps: a network is read while its update travels")
                if let open { reduction.gradientIsComplete(of: index, except: open) }
                agenda.advance()
            }
        }
    }

    /// For ranks on one machine.
    package convenience init(_ stage: any TrainingStage, _ run: RunConfiguration, _ communicator: any Communicator) {
        self.init(stage, run, link: CommunicatorLink(communicator))
    }

    /// Takes one step. For each network that it updates, it computes the gradients of this rank's microbatches, sums
    /// those of all ranks, and changes the weights. Collective. Returns the mean metrics, the same on all ranks. Then nothing
    /// is under way any more.
    ///
    /// If the caller names the `next` step's kind, it must take that step next.
    package func take(_ step: Int, _ kind: StepKind, next: StepKind? = nil) throws -> Metrics {
        let (start, spent) = (clock.seconds, agenda.seconds)
        defer {
            microbatchSeconds =
                max(0, clock.seconds - start - (agenda.seconds - spent)) / Double(reduction.ownMicrobatches.count)
            if mayBalance { recentSeconds.append(microbatchSeconds) }
        }
        return try Subnormals.flushed { try compute(step, kind, next: next) }
    }

    /// Gives slower machines fewer microbatches, if that saves a twentieth of the time. Collective, and only after a step that has named no
    /// next one. The median of a few steps ignores a pause, and the mean over a machine's ranks a call of the student that costs more.
    package func balance() throws {
        guard recentSeconds.count >= 4 else { return }
        var measured = [Float](repeating: 0, count: link.machines.rankCount)
        measured[link.rank] = Float(max(1e-9, recentSeconds.sorted()[recentSeconds.count / 2]))
        recentSeconds = []
        try measured.withUnsafeMutableBufferPointer { try link.perform(.allReduceSum($0)) }
        let seconds = link.machines.ranks.flatMap { ranks in
            repeatElement(Double(measured[ranks].reduce(0, +)) / Double(ranks.count), count: ranks.count)
        }
        let other = reduction.tree.balanced(seconds)
        if other.busiestSeconds(seconds) < 0.95 * reduction.tree.busiestSeconds(seconds) { reduction.reassign(other) }
    }

    private func compute(_ step: Int, _ kind: StepKind, next: StepKind?) throws -> Metrics {
        precondition(lent == nil, "StageSteps: a step would overwrite whole weights that are still in use")
        defer { agenda.abandon() }
        (completed, travelling) = ([], [])
        stage.readAhead(step: step + 1, microbatches: reduction.ownMicrobatches)
        let updates = stage.updates(of: kind)
        for index in updates {
            try update(index, step, kind)
            if overlaps, stage.networks[index].follower == nil { agenda.advance() } else { try agenda.finish() }
        }
        stage.endStep()
        if let next {
            try agenda.finish { completed.count >= updates.count - 1 }
            agenda.advance()
            for microbatch in reduction.ownMicrobatches where !agenda.isEmpty {
                try stage.workAhead(step: step + 1, kind: next, microbatch: microbatch)
            }
        }
        try agenda.finish()
        return Array(completed.joined())
    }

    /// Computes this rank's gradients of a network, and puts the rest of the update on the agenda.
    private func update(_ index: Int, _ step: Int, _ kind: StepKind) throws {
        let network = stage.networks[index]
        let optimizer = network.optimizer
        // Turns a sum over microbatches into their mean.
        let scale = 1 / Float(stage.microbatches)
        var metrics = Metrics()
        try reduction.sum(index) { microbatch, gradient in
            network.inOrder(
                try stage.accumulate(network: index, step: step, kind: kind, microbatch: microbatch, gradient: gradient)
            )
        } then: { sum in
            let rate = network.nextLearningRate * self.rateFactor
            let norm = optimizer.update(
                gradient: sum.gradient, sumOfSquares: sum.sumOfSquares, scale: scale, learningRate: rate,
                averageKeep: network.nextAverageKeep)
            metrics = zip(network.metricNames, sum.metrics).map { ($0, Double($1 * scale)) }
            self.stage.didUpdate(network: index, metrics: Dictionary(uniqueKeysWithValues: metrics))
            if optimizer.configuration.addsGradient { return }
            metrics.append(("gradient_norm.\(network.name)", Double(norm)))
            metrics.append(("learning_rate.\(network.name)", Double(rate)))
        }
        travelling.insert(index)
        // The next network can use their memory.
        optimizer.weights.removePackedForms()
        if optimizer.isShared {
            reduction.gather(ParameterValues(optimizer.weights.values), of: index, rounding: optimizer.rounding)
        }
        agenda.append {
            if let follower = network.follower {
                follower.weights.move(towards: optimizer.weights, share: follower.share)
            }
            self.travelling.remove(index)
            self.completed.append(metrics)
        }
    }

    /// A whole set of a network's weights. Let go of it before the next step or the next call. Collective.
    package func whole(_ values: OwnedValues, of network: Int) throws -> NetworkWeights {
        if let whole = values.whole { return whole }
        precondition(lent == nil, "StageSteps: whole weights would overwrite others that are still in use")
        let whole = try stage.networks[network].optimizer.weights.replacingValues(
            by: reduction.whole(values, of: network))
        lent = whole
        return whole
    }

    /// The whole of the stage's result: see ``whole(_:of:)``.
    package func result() throws -> NetworkWeights { try whole(stage.result, of: 0) }
}

extension RunConfiguration {
    /// True if each rank holds and updates only a part of each optimiser. Otherwise all get the whole gradient: an all-reduce
    /// delivers it anyway, and a device holds whole vectors.
    package var sharesOptimizers: Bool { launch.reduction == .stable && launch.usesOwnKernels }

    /// What a rank is to its optimisers.
    package func owner(rank: Int, of rankCount: Int) -> Owner? {
        sharesOptimizers ? Owner(rank: rank, of: rankCount) : nil
    }
}
