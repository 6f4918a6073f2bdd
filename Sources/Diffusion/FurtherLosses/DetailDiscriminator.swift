import DMDTensors
import Foundation

extension FurtherLossKind {
    static let detail = Self(
        name: StudentLoss("detail"), key: "detailShare",
        meaning: "strength of a discriminator that reads pictures and maps down to the differences between neighbours; "
            + "measured like distil.ganShare; 0 = none"
    ) { inputs, critic in DetailDiscriminator(inputs, &critic) }
}

/// Tells the student's pictures or maps from real ones by their ``DetailView``. It has a logit D at each of three depths.
///
/// Formula (adversarial flow models, arXiv 2511.22475), for a sample x and a real example r: it lowers softplus(D(x) - D(r)) +
/// g (D(y + p ε) - D(y))² / p², where y is x or r. The second term estimates |∇D|² without second derivatives, and keeps D smooth.
/// The student lowers softplus(D(r) - D(x)).
final class DetailDiscriminator: LossWithHead {
    private let view: DetailView
    private let first: ConvolutionLayer
    private let depths: [(down: ConvolutionLayer, logit: LinearLayer)]
    private let weight: Float, seed: UInt64, steps: Int

    private struct Real { let part: Selection, view: Variable }
    /// The student's view, for the head's own update.
    private struct Generated { let view: Tensor }

    private static let channels = [24, 48, 64, 64]
    /// Means over a picture vary little.
    private static let logitScale: Float = 4
    /// p, and g at the end of the stage. It falls to that from 1, as the student comes nearer.
    private static let probe: Float = 0.2, lastPenalty: Float = 0.1

    init(_ inputs: LossInputs, _ layout: inout ParameterLayout) {
        guard let view = inputs.detail else { preconditionFailure("distil.detailShare: no view") }
        (self.view, seed, steps) = (view, inputs.seed, inputs.configuration.steps)
        weight = Float(inputs.configuration.criticGanWeight)
        let channels = Self.channels
        first = ConvolutionLayer(&layout, "head.detail.0", inputs: view.channelCount, outputs: channels[0], kernel: 3)
        depths = (1..<channels.count).map { depth in
            let down = ConvolutionLayer(
                &layout, "head.detail.\(depth)", inputs: channels[depth - 1], outputs: channels[depth], kernel: 4,
                stride: 2, padding: 1)
            return (down, LinearLayer(&layout, "head.detail.logit.\(depth)", inputs: channels[depth], outputs: 1))
        }
    }

    func loss(of samples: Tensor, _ turn: Turn, critic: NetworkWeights) -> LossGradient {
        let real = real(turn)
        return deceptionLoss(of: samples, weight: 1) { samples in
            let seen = view(samples, real.part, noise: noise(turn, draw: 1))
            _ = turn.once { Generated(view: seen.value) }
            return add(logits(seen, .frozen(critic)), scale(logits(real.view, .frozen(critic)), by: -1))
        }
    }

    func trainHead(on samples: Tensor, _ turn: Turn, _ critic: BoundWeights, _ tape: Tape) -> Float {
        let real = real(turn)
        let generated = turn.once {
            Generated(view: view(Variable(samples), real.part, noise: noise(turn, draw: 1)).value)
        }
        let views = [real.view, Variable(generated.view)]
        let both = views.map { logits($0, critic) }
        let margins = add(both[0], scale(both[1], by: -1))
        let loss = adversarialLoss(margins.value, .real, weight: weight)
        // Real examples and samples take turns.
        let side = (turn.step + turn.firstSample / samples.shape[0]) % 2
        let probed = add(views[side], scale(noise(turn, draw: 2)(views[side].shape), by: Self.probe))
        let change = add(logits(probed, critic), scale(both[side], by: -1))
        let penalty = weight * pow(Self.lastPenalty, min(1, Float(turn.step) / Float(steps)))
        let slope = scale(
            Variable(change.value), by: 2 * penalty / (Self.probe * Self.probe * Float(change.value.count)))
        tape.backward([(margins, loss.gradient), (change, slope.value)])
        // The loss of other discriminators has a term for each side.
        return 2 * loss.loss
    }

    /// Result: `[N, depths]`.
    private func logits(_ view: Variable, _ weights: BoundWeights) -> Variable {
        weights.ofOwnLayers.compute("detail", [view]) { views, weights in
            let count = views[0].shape[0]
            var stream = relu(first(views[0], weights))
            let all = depths.map { down, logit in
                stream = relu(down(stream, weights))
                let mean = reshape(meanOfPixels(stream), Shape(count, stream.shape.channels))
                return reshape(logit(mean, weights), Shape(count, 1, 1, 1))
            }
            let joined = all.dropFirst().reduce(all[0], concatenate)
            return [scale(reshape(joined, Shape(count, depths.count)), by: Self.logitScale)]
        }[0]
    }

    private func real(_ turn: Turn) -> Real {
        turn.once {
            let part = view.part(turn, seed: seed)
            return Real(part: part, view: view(Variable(turn.draws.realExamples), part, noise: noise(turn, draw: 0)))
        }
    }

    private func noise(_ turn: Turn, draw: Int) -> (Shape) -> Variable {
        let stream = RandomStream(seed: seed, purpose: .detailNoise, draw: draw)
        return { Variable(stream.normal($0, step: turn.step, firstSample: turn.firstSample)) }
    }
}
