package import DMDTensors

/// The name of a loss that has a gradient at the student's images.
package struct StudentLoss: Hashable, Sendable {
    package static let matching = Self("matching"), gan = Self("gan")

    package let name: String

    init(_ name: String) { self.name = name }

    /// The metric of its value.
    package var metric: String { "loss.\(name)" }
    /// The name of its gradient's norm before a share weighs it, as a metric and in a checkpoint.
    package var normName: String { "unweighted_gradient.\(name)" }
}

/// Weighs losses by the size of their gradients instead of by fixed numbers, which depend on the data and change during a run.
///
/// Formula: a loss gets the weight share · |matching gradient| / |its gradient|, with running means of the norms at an image
/// (as Esser et al. 2021 weigh the GAN of VQGAN). Without matching, the numerator is 1.
///
/// ``PartObservables`` can be blind to some changes of an example, such as a common factor in a part. Only matching
/// holds the student there, and it could never prevail if the others grew with it. So with these, the numerator has a bound.
package struct GradientShares: Sendable {
    private var shares: [StudentLoss: Float] = [:]
    private var mostMatchingNorm = Float.infinity
    /// The running means of the norms, without the weights that follow from them. They are the same on all ranks.
    package var norms: [StudentLoss: Double] = [:]

    /// The bound, as the root mean square of the matching direction. Healthy runs stay near 0.04.
    private static let mostDirection = 0.06

    package init(_ configuration: DistillationConfiguration, observables: RealObservables? = nil) {
        for kind in FurtherLossKind.all where configuration[share: kind.name] > 0 {
            shares[kind.name] = Float(configuration[share: kind.name])
        }
        if configuration.ganWeight == .byShare {
            shares[configuration.usesHead ? .gan : FurtherLossKind.discriminator.name] = Float(configuration.ganShare)
        }
        if let parts = observables?.parts {
            mostMatchingNorm = Float(
                configuration.matchingWeight * Self.mostDirection / Double(parts.valueCount).squareRoot())
        }
    }

    /// All losses keep their weights.
    package init() {}

    /// The losses whose norms it needs.
    package var losses: [StudentLoss] { shares.isEmpty ? [] : [.matching] + shares.keys.sorted { $0.name < $1.name } }

    /// Notes the mean norm of a loss's gradient in a whole batch. The running mean spans about 50 updates.
    package mutating func note(_ norm: Double, of loss: StudentLoss) {
        if norm > 0 { norms[loss] = 0.98 * (norms[loss] ?? norm) + (1 - 0.98) * norm }
    }

    /// The factor for the gradient of a loss in a microbatch with these norms; nil if its weight is fixed.
    package func weight(of loss: StudentLoss, among own: [StudentLoss: Float]) -> Float? {
        guard let share = shares[loss], let norm = own[loss] else { return nil }
        // A gradient that leaps up must not wait for its mean.
        let usual = max(norms[loss].map { Float($0) } ?? norm, norm / 2)
        let matching = (norms[.matching].map { Float($0) } ?? own[.matching]).map { min($0, mostMatchingNorm) }
        return usual > 0 ? share * (matching ?? 1) / usual : 0
    }

    /// The weighted sum, and the `gradientNorm` of each before its weight. Traps: without any.
    func sum(of slopes: [Slope]) -> (gradient: Tensor, norms: [StudentLoss: Float]) {
        let norms = Dictionary(uniqueKeysWithValues: slopes.map { ($0.loss, gradientNorm($0.gradient)) })
        let weighted = slopes.map { slope in
            let own = Variable(slope.gradient)
            return weight(of: slope.loss, among: norms).map { scale(own, by: $0) } ?? own
        }
        guard let first = weighted.first else { preconditionFailure("GradientShares: the student has no loss") }
        return (weighted.dropFirst().reduce(first) { add($0, $1) }.value, norms)
    }
}

/// The gradient of one loss at the student's images.
package struct Slope {
    let loss: StudentLoss
    var gradient: Tensor
}

extension Slope {
    /// That of a ``FurtherLoss``. The gradients of single images are shortened to ten times the median, since that of a logarithm has
    /// no bound.
    package init(further loss: StudentLoss, _ gradient: Tensor) {
        let norms = squaredNorms(gradient).map { Float($0.squareRoot()) }
        let most = 10 * norms.sorted()[norms.count / 2]
        let shortened = scale(Variable(gradient), bySample: norms.map { $0 > most ? most / $0 : 1 }).value
        self.init(loss: loss, gradient: shortened)
    }
}
