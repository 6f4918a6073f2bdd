package import DMDTensors

/// A loss of the student beside the two of the paper: a gradient at its samples, and perhaps an update of its own.
///
/// ``GradientShares`` gives the gradient its size. All results must be functions of the ``Turn`` and the weights, so that
/// they are the same on any rank and after a restart.
package protocol FurtherLoss: AnyObject {
    /// The mean loss of the student's `samples`, and its gradient by them.
    func loss(of samples: Tensor, _ turn: Turn, critic: NetworkWeights) -> LossGradient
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
    package static let all: [Self] = [.features]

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
    /// The first is there for the discriminator or the best student, the second with a `featureShare`.
    package var observables: RealObservables?, features: (any FrozenFeatures)?
    /// What the ``Discriminator`` reads.
    package var views: [any DiscriminatorView] = []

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
