import DMDTensors

extension FurtherLossKind {
    static let coverage = Self(
        name: StudentLoss("coverage"), key: "coverageShare",
        meaning: "strength of a loss that preserves rare kinds of examples, the energy distance between the "
            + "observables of samples and data; measured like distil.ganShare; 0 = none"
    ) { inputs, _ in Coverage(inputs) }
}

/// The ``energyDistance(_:to:)`` between the observables of the student's samples and those of real examples.
final class Coverage: FurtherLoss {
    private let real: RealObservables
    private let seed: UInt64

    init(_ inputs: LossInputs) {
        guard let real = inputs.observables else { preconditionFailure("distil.coverageShare: no observables") }
        (self.real, seed) = (real, inputs.seed)
    }

    func loss(of samples: Tensor, _ turn: Turn, critic: NetworkWeights) -> LossGradient {
        let observed = turn.once { real.observe(samples, turn.draws.condition) }
        let distance = energyDistance(observed.rows, to: turn.once { ObservableDraws(real, turn, seed: seed) }.real)
        return LossGradient(loss: distance.loss, gradient: observed.gradient(distance.gradient))
    }
}
