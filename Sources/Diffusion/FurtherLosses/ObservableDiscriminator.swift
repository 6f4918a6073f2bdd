import DMDTensors

extension FurtherLossKind {
    static let observables = Self(
        name: StudentLoss("observables"), key: "observableShare",
        meaning: "strength of a second discriminator, which reads summary statistics (observables) of the samples; "
            + "measured like distil.ganShare; 0 = none"
    ) { inputs, critic in
        guard let real = inputs.observables else { preconditionFailure("distil.observableShare: no observables") }
        guard let parts = real.parts else { return ObservableDiscriminator(real, inputs, &critic) }
        return PartDiscriminator(parts, inputs, &critic)
    }
}

/// How well a discriminator on observables has done lately. The gradient of one that only guesses is noise. So it has a sixth of its share
/// then, and all of it once its loss is 0.2 below that of guessing.
struct DiscriminatorRecord {
    private var loss = guessingLoss

    private static let metric = FurtherLossKind.observables.name.metric
    /// 2 ln 2.
    private static let guessingLoss = 1.386

    var strength: Float { Float(min(1, max(1 / 6, (Self.guessingLoss - loss) / 0.2))) }

    var state: [String: Double] {
        get { [Self.metric: loss] }
        set { loss = newValue[Self.metric] ?? loss }
    }

    mutating func note(_ metrics: [String: Double]) {
        if let new = metrics[Self.metric] { loss = runningMean(loss, with: new) }
    }
}

/// A discriminator whose strength follows its record.
protocol EarningDiscriminator: LossWithHead {
    var record: DiscriminatorRecord { get set }
}

extension EarningDiscriminator {
    var strength: Float { record.strength }

    var state: [String: Double] {
        get { record.state }
        set { record.state = newValue }
    }

    func didUpdate(metrics: [String: Double]) { record.note(metrics) }
}

/// Tells the rows of the student's observables from real ones.
final class ObservableDiscriminator: EarningDiscriminator {
    var record = DiscriminatorRecord()
    private let real: RealObservables
    private let head: ObservableHead
    private let weight: Float, seed: UInt64

    /// The student's rows, for the head's own update.
    private struct Generated { let rows: Tensor }

    init(_ real: RealObservables, _ inputs: LossInputs, _ critic: inout ParameterLayout) {
        (self.real, head) = (real, ObservableHead(&critic, width: real.width))
        (weight, seed) = (Float(inputs.configuration.criticGanWeight), inputs.seed)
    }

    func loss(of samples: Tensor, _ turn: Turn, critic: NetworkWeights) -> LossGradient {
        let observed = turn.once { real.observe(samples, turn.draws.condition) }
        let noise = turn.once { ObservableDraws(real, turn, seed: seed) }.generatedNoise
        let loss = deceptionLoss(of: turn.once { Generated(rows: observed.rows) }.rows, weight: 1) {
            head(real.decorrelated($0), noise: noise, .frozen(critic))
        }
        return LossGradient(loss: loss.loss, gradient: observed.gradient(loss.gradient))
    }

    func trainHead(on samples: Tensor, _ turn: Turn, _ critic: BoundWeights, _ tape: Tape) -> Float {
        func judge(_ rows: Tensor, _ noise: Tensor, _ target: AdversarialTarget) -> Float {
            let logits = head(real.decorrelated(Variable(rows)), noise: noise, critic)
            let loss = adversarialLoss(logits.value, target, weight: weight)
            tape.backward([(logits, loss.gradient)])
            return loss.loss
        }
        let draws = turn.once { ObservableDraws(real, turn, seed: seed) }
        let generated = turn.once { Generated(rows: real.rows(of: samples, turn.draws.condition)) }
        return judge(draws.real, draws.realNoise, .real) + judge(generated.rows, draws.generatedNoise, .generated)
    }
}

/// What is random in the losses on observables, for one microbatch.
struct ObservableDraws {
    /// Rows of real examples.
    let real: Tensor
    /// What the discriminator sees added to these rows once they are decorrelated, and to the student's.
    let realNoise: Tensor, generatedNoise: Tensor

    /// Real rows cost little, and more of them make both losses less noisy.
    private static let fewestReal = 64

    /// The more numbers a row has, the sooner the discriminator finds one that tells all, or learns the real rows by heart.
    private static func noiseDeviation(width: Int) -> Float { min(0.8, 0.02 * Float(width)) }

    init(_ observables: RealObservables, _ turn: Turn, seed: UInt64) {
        let (count, step, firstSample) = (turn.draws.condition.count, turn.step, turn.firstSample)
        let (realCount, width, all) = (max(count, Self.fewestReal), observables.width, observables.rows)
        real = Tensor(uninitialized: Shape(realCount, width))
        let places = RandomStream(seed: seed, purpose: .observableIndex, draw: firstSample)
        for n in 0..<realCount {
            let row = places.integer(in: 0...all.shape[0] - 1, step: step, sample: n)
            (real.pointer + n * width).update(from: all.pointer + row * width, count: width)
        }
        func noise(_ count: Int, draw: Int) -> Tensor {
            let unit = RandomStream(seed: seed, purpose: .observableNoise, draw: draw)
                .normal(Shape(1, count * width), step: step, firstSample: firstSample)
            return scale(Variable(unit.reshaped(Shape(count, width))), by: Self.noiseDeviation(width: width)).value
        }
        (realNoise, generatedNoise) = (noise(realCount, draw: 0), noise(count, draw: 1))
    }
}

/// A discriminator that reads decorrelated rows of observables: two hidden layers.
private struct ObservableHead: Sendable {
    private let first: LinearLayer, second: LinearLayer, output: LinearLayer

    private static let channels = 128

    /// Adds `head.observables.0.weight` and so on to the layout.
    init(_ layout: inout ParameterLayout, width: Int) {
        first = LinearLayer(&layout, "head.observables.0", inputs: width, outputs: Self.channels)
        second = LinearLayer(&layout, "head.observables.2", inputs: Self.channels, outputs: Self.channels)
        output = LinearLayer(&layout, "head.observables.4", inputs: Self.channels, outputs: 1)
    }

    /// Shapes: rows and noise `[N, width]`, result `[N, 1]`.
    func callAsFunction(_ rows: Variable, noise: Tensor, _ weights: BoundWeights) -> Variable {
        weights.ofOwnLayers.compute("observables", [add(rows, Variable(noise))]) { rows, weights in
            [output(silu(second(silu(first(rows[0], weights)), weights)), weights)]
        }[0]
    }
}
