import DMDTensors

/// The discriminator on observables for ``PartObservables``. It compares each sample with the real example that has its condition.
final class PartDiscriminator: EarningDiscriminator {
    var record = DiscriminatorRecord()
    private let parts: StandardParts
    private let head: PartHead
    private let weight: Float, seed: UInt64

    /// The student's rows, for the head's own update.
    private struct Generated { let rows: Tensor }

    init(_ parts: StandardParts, _ inputs: LossInputs, _ critic: inout ParameterLayout) {
        (self.parts, head) = (parts, PartHead(&critic, parts))
        (weight, seed) = (Float(inputs.configuration.criticGanWeight), inputs.seed)
    }

    func loss(of samples: Tensor, _ turn: Turn, critic: NetworkWeights) -> LossGradient {
        let (observed, tape) = (parts.observe(samples, turn.draws.condition), Tape())
        let rows = tape.input(turn.once { Generated(rows: observed.rows) }.rows)
        let (loss, seeds) = PartHead.loss(head.margins(of: rows, draws(turn), .frozen(critic)), .generated, weight: 1)
        tape.backward(seeds)
        guard let slope = rows.slot?.gradient else { preconditionFailure("PartDiscriminator: rows without a gradient") }
        return LossGradient(loss: loss, gradient: observed.gradient(slope))
    }

    func trainHead(on samples: Tensor, _ turn: Turn, _ critic: BoundWeights, _ tape: Tape) -> Float {
        let generated = turn.once { Generated(rows: parts.observe(samples, turn.draws.condition).rows) }
        let margins = head.margins(of: Variable(generated.rows), draws(turn), critic)
        let (loss, seeds) = PartHead.loss(margins, .real, weight: weight)
        tape.backward(seeds)
        // The loss of other discriminators has a term for each side.
        return 2 * loss
    }

    private func draws(_ turn: Turn) -> PartDraws {
        turn.once {
            PartDraws(
                parts, real: turn.draws.realExamples, turn.draws.realCondition, seed: seed, step: turn.step,
                firstSample: turn.firstSample)
        }
    }
}

/// What the discriminator of parts needs for one microbatch, besides the student's examples.
struct PartDraws {
    /// The rows of the real examples whose conditions the student gets, with noise; and the noise for the student's.
    let real: Tensor, generatedNoise: Tensor

    /// It blurs counts, whose steps the student's gradient cannot follow.
    private static let noiseDeviation: Float = 0.1

    init(
        _ parts: StandardParts, real examples: Tensor, _ condition: Condition, seed: UInt64, step: Int, firstSample: Int
    ) {
        let rows = parts.observe(examples, condition).rows
        func noise(draw: Int) -> Variable {
            let stream = RandomStream(seed: seed, purpose: .observableNoise, draw: draw)
            return scale(
                Variable(stream.normal(rows.shape, step: step, firstSample: firstSample)), by: Self.noiseDeviation)
        }
        (real, generatedNoise) = (add(Variable(rows), noise(draw: 2)).value, noise(draw: 3).value)
    }
}

/// A discriminator that reads the rows of parts. It has a logit for each part, which sees four parts on either side, and one
/// for the whole example.
struct PartHead: Sendable {
    private let near: Selection, far: Selection
    private let first: LinearLayer, second: LinearLayer, third: LinearLayer, output: LinearLayer
    private let wholeHidden: LinearLayer, wholeOutput: LinearLayer

    private static let channels = 96, lastChannels = 64
    /// Means over the parts vary less than the parts do, and an example has only one of them to teach with.
    private static let meanScale: Float = 3, wholeWeight: Float = 0.3

    /// Adds `head.parts.0.weight` and so on to the layout.
    init(_ layout: inout ParameterLayout, _ parts: StandardParts) {
        let (count, channels, last) = (parts.partCount, Self.channels, Self.lastChannels)
        func neighbours(distance: Int) -> Selection {
            let places = (0..<count).flatMap { [$0 - distance, $0, $0 + distance] }
            return Selection(places.map { (0..<count).contains($0) ? $0 : nil }, of: count, width: channels)
        }
        (near, far) = (neighbours(distance: 1), neighbours(distance: 3))
        first = LinearLayer(&layout, "head.parts.0", inputs: parts.width, outputs: channels)
        second = LinearLayer(&layout, "head.parts.2", inputs: 3 * channels, outputs: channels)
        third = LinearLayer(&layout, "head.parts.4", inputs: 3 * channels, outputs: last)
        output = LinearLayer(&layout, "head.parts.6", inputs: last, outputs: 1)
        wholeHidden = LinearLayer(&layout, "head.whole.0", inputs: channels + last, outputs: 2 * last)
        wholeOutput = LinearLayer(&layout, "head.whole.2", inputs: 2 * last, outputs: 1)
    }

    /// By how much it prefers the real rows to the generated ones, part by part and as wholes (Jolicoeur-Martineau 2019, "The
    /// relativistic discriminator").
    func margins(of generated: Variable, _ draws: PartDraws, _ weights: BoundWeights) -> [Variable] {
        let rows = [Variable(draws.real), add(generated, Variable(draws.generatedNoise))]
        return weights.ofOwnLayers.compute("parts", rows) { rows, weights in
            zip(logits(rows[0], weights), logits(rows[1], weights)).map { add($0, scale($1, by: -1)) }
        }
    }

    /// Shapes: rows `[N, parts, 1, width]`, results `[N parts, 1]` and `[N, 1]`.
    private func logits(_ rows: Variable, _ weights: BoundWeights) -> [Variable] {
        let (count, parts) = (rows.shape[0], rows.shape[1])
        let threes = Shape(count, parts, 1, 3 * Self.channels)
        let own = silu(first(rows, weights))
        let last = silu(third(reshape(far(silu(second(reshape(near(own), threes), weights))), threes), weights))
        let means = reshape(
            concatenate(meanOfPixels(own), meanOfPixels(last)), Shape(count, Self.channels + Self.lastChannels))
        return [
            output(reshape(last, Shape(count * parts, Self.lastChannels)), weights),
            wholeOutput(silu(wholeHidden(scale(means, by: Self.meanScale), weights)), weights),
        ]
    }

    /// The mean of the losses for parts and wholes, and the seeds of the gradient. The discriminator's `target` is `real`, and
    /// the student's `generated`.
    static func loss(_ margins: [Variable], _ target: AdversarialTarget, weight: Float) -> (
        loss: Float, seeds: [(Variable, Tensor)]
    ) {
        let losses = zip(margins, [1, wholeWeight]).map { adversarialLoss($0.value, target, weight: weight * $1) }
        return (losses.reduce(0) { $0 + $1.loss } / Float(losses.count), Array(zip(margins, losses.map(\.gradient))))
    }
}
