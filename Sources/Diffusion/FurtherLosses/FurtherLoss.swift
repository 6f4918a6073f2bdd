package import DMDTensors

/// A loss of the student beside the two of the paper: a gradient at its samples, perhaps an update of its own, and a state.
///
/// ``GradientShares`` gives the gradient its size. All results must be functions of the ``Turn``, the weights and the state, so that
/// they are the same on any rank and after a restart.
package protocol FurtherLoss: AnyObject {
    /// The mean loss of the student's `samples`, and its gradient by them.
    func loss(of samples: Tensor, _ turn: Turn, critic: NetworkWeights) -> LossGradient

    /// The part of its share that it has earned so far. By default it is 1.
    var strength: Float { get }

    /// Numbers by name that outlive a step. Checkpoints have them. The setter gets those of the whole stage. By default there
    /// are none.
    var state: [String: Double] { get set }

    /// Follows each network's update, with the means over the whole batch of that network's metrics. So its own, `loss.NAME`, is in
    /// only one of a step's calls. Only this may change its ``state``.
    func didUpdate(metrics: [String: Double])
}

extension FurtherLoss {
    package var strength: Float { 1 }

    package var state: [String: Double] {
        get { [:] }
        set {}
    }

    package func didUpdate(metrics: [String: Double]) {}
}

/// A further loss with layers of its own, which are trained and saved with the critic. Their loss is its metric.
package protocol LossWithHead: FurtherLoss {
    /// Leads the gradient of the layers' loss back along the tape, and returns that loss.
    func trainHead(on samples: Tensor, _ turn: Turn, _ critic: BoundWeights, _ tape: Tape) -> Float
}

/// A further loss with running statistics, which each step updates. They have the form of weights, so a run sums, shares and saves
/// them as it does a network's.
package protocol LossWithStatistics: FurtherLoss {
    var statistics: NetworkWeights { get }

    /// Writes to `change`, which has zeros, how this microbatch would move them. They move by the mean of this over the batch.
    func propose(_ change: Tensor, samples: Tensor, _ turn: Turn) -> SpoiltStatistics?
}

/// Why real examples must not enter a loss's statistics.
package struct SpoiltStatistics {
    package let found: String, wanted: String, cure: String
}

/// A further loss as a configuration knows it.
package struct FurtherLossKind: Sendable {
    /// Their gradients are added in this order.
    package static let all: [Self] = [.observables, .coverage, .features, .detail]

    package let name: StudentLoss
    /// The key of its share in the section `distil`, and the text of that key.
    package let key: String, meaning: String
    /// It may add layers to the critic's layout.
    package let make: @Sendable (LossInputs, _ critic: inout ParameterLayout) -> any FurtherLoss
}

/// What further losses are made of.
package struct LossInputs {
    package let configuration: DistillationConfiguration
    package let seed: UInt64
    /// The classes and the numbers of a condition.
    package var labelCount = 0, numberCount = 0
    /// The first is there if the configuration `usesObservables`, the second with a `featureShare`.
    package var observables: RealObservables?, features: (any FrozenFeatures)?
    /// It is there with a `detailShare`.
    package var detail: DetailView?

    package init(_ configuration: DistillationConfiguration, seed: UInt64) {
        (self.configuration, self.seed) = (configuration, seed)
    }
}

/// One microbatch in one step.
package final class Turn {
    package let step: Int, firstSample: Int
    package var draws: DistillationDraws
    private var remembered: [ObjectIdentifier: Any] = [:]

    package init(step: Int, firstSample: Int, draws: DistillationDraws) {
        (self.step, self.firstSample, self.draws) = (step, firstSample, draws)
    }

    /// The turn's one value of this type, which is made at its first use. So losses and updates share their work.
    package func once<Value>(_ make: () -> Value) -> Value {
        let value = remembered[ObjectIdentifier(Value.self)] as? Value ?? make()
        remembered[ObjectIdentifier(Value.self)] = value
        return value
    }
}
