import DMDTensors
import Foundation

extension FurtherLossKind {
    /// The GAN loss with `distil.discriminator: data`. It has that loss's keys.
    static let discriminator = Self(name: StudentLoss("discriminator"), key: "ganShare", meaning: "") {
        Discriminator($0, &$1)
    }
}

/// Tells a sample from the real example that has its condition. It has a network for each ``DiscriminatorView``, and a logit D for each
/// of their layers but the first.
///
/// Formula (adversarial flow models, arXiv 2511.22475), for a sample x and a real example r: it lowers softplus(D(x) - D(r)) +
/// g (D(y + p ε) - D(y))² / p², where y is x or r. The second term estimates |∇D|² without second derivatives, and keeps D smooth.
/// The student lowers softplus(D(r) - D(x)).
final class Discriminator: LossWithHead {
    private let views: [any DiscriminatorView], networks: [ViewNetwork]
    private let weight: Float, studentWeight: Float, seed: UInt64, steps: Int

    private struct Real { let views: [Variable] }
    /// The student's views, for the discriminator's own update.
    private struct Generated { let views: [Variable] }

    /// p, and g at the end of the stage. It falls to that from 1, as the student comes nearer.
    private static let probe: Float = 0.2, lastPenalty: Float = 0.1

    init(_ inputs: LossInputs, _ layout: inout ParameterLayout) {
        precondition(!inputs.views.isEmpty, "Discriminator: no view")
        (views, seed, steps) = (inputs.views, inputs.seed, inputs.configuration.steps)
        weight = Float(inputs.configuration.criticGanWeight)
        studentWeight = Float(inputs.configuration.ganWeight.number ?? 1)
        networks = views.enumerated().map { ViewNetwork(&layout, "head.view\($0)", $1) }
    }

    func loss(of samples: Tensor, _ turn: Turn, critic: NetworkWeights) -> LossGradient {
        deceptionLoss(of: samples, weight: studentWeight) { samples in
            let seen = seen(samples, turn, draw: 1)
            _ = turn.once { Generated(views: seen.map(\.detached)) }
            return difference(logits(seen, .frozen(critic)), logits(real(turn), .frozen(critic)))
        }
    }

    func trainHead(on samples: Tensor, _ turn: Turn, _ critic: BoundWeights, _ tape: Tape) -> Float {
        let sides = [real(turn), turn.once { Generated(views: seen(Variable(samples), turn, draw: 1)) }.views]
        let both = sides.map { logits($0, critic) }
        let margins = difference(both[0], both[1])
        let loss = adversarialLoss(margins.value, .real, weight: weight)
        // Real examples and samples take turns.
        let side = (turn.step + turn.firstSample / samples.shape[0]) % 2
        let probed = sides[side].enumerated().map { add($1, scale(noise(turn, 2, view: $0)($1.shape), by: Self.probe)) }
        let change = difference(logits(probed, critic), both[side])
        let penalty = weight * pow(Self.lastPenalty, min(1, Float(turn.step) / Float(steps)))
        let slope = scale(change.detached, by: 2 * penalty / (Self.probe * Self.probe * Float(change.value.count)))
        tape.backward([(margins, loss.gradient), (change, slope.value)])
        // The loss of the critic's own head has a term for each side.
        return 2 * loss.loss
    }

    private func difference(_ a: Variable, _ b: Variable) -> Variable { add(a, scale(b, by: -1)) }

    /// Result: `[N, logits]`.
    private func logits(_ views: [Variable], _ weights: BoundWeights) -> Variable {
        weights.ofOwnLayers.compute("discriminator", views) { views, weights in
            let all = zip(networks, views).flatMap { $0($1, weights) }
            return [reshape(all.dropFirst().reduce(all[0], concatenate), Shape(views[0].shape[0], all.count))]
        }[0]
    }

    private func real(_ turn: Turn) -> [Variable] {
        turn.once { Real(views: seen(Variable(turn.draws.realExamples), turn, draw: 0)) }.views
    }

    private func seen(_ examples: Variable, _ turn: Turn, draw: Int) -> [Variable] {
        func choose(_ range: ClosedRange<Int>, draw: Int) -> Int {
            RandomStream(seed: seed, purpose: .viewPart, draw: draw)
                .integer(in: range, step: turn.step, sample: turn.firstSample)
        }
        return views.enumerated().map {
            $1(examples, turn.draws.condition, choose: choose, noise: noise(turn, draw, view: $0))
        }
    }

    private func noise(_ turn: Turn, _ draw: Int, view: Int) -> (Shape) -> Variable {
        let stream = RandomStream(seed: seed, purpose: .viewNoise, draw: 3 * view + draw)
        return { Variable(stream.normal($0, step: turn.step, firstSample: turn.firstSample)) }
    }
}
