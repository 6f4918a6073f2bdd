import DMDTensors

/// The losses of the student that have a gradient at its images.
package enum StudentLoss: String, Sendable, CaseIterable {
    case matching, gan
    /// The discriminator on observables, and the energy distance between them.
    case observables, coverage
    /// ``FeatureMatching``.
    case features
}

/// Weighs losses by the size of their gradients instead of by fixed numbers, which depend on the data and change during a run.
///
/// Formula: a loss gets the weight share · |matching gradient| / |its gradient|, with running means of the norms at an image
/// (as Esser et al. 2021 weigh the GAN of VQGAN). Without matching, the numerator is 1.
///
/// The gradient of a discriminator that only guesses is noise. So that on observables has a sixth of its share then, and all of it
/// once its loss is 0.2 below that of guessing.
///
/// ``PartObservables`` can be blind to some changes of an example, such as a common factor in a part. Only matching
/// holds the student there, and it could never prevail if the others grew with it. So with these, the numerator has a bound.
package struct GradientShares: Sendable {
    private let shares: [StudentLoss: Float]
    private var mostMatchingNorm = Float.infinity
    /// The running means of the norms, without the weights that follow from them. They are the same on all ranks.
    package var norms: [StudentLoss: Double] = [:]
    /// The running mean of the loss of the discriminator on observables.
    package var observableLoss = guessingLoss

    /// 2 ln 2.
    private static let guessingLoss = 1.386
    /// The bound, as the root mean square of the matching direction. Healthy runs stay near 0.04.
    private static let mostDirection = 0.06

    package init(_ configuration: DistillationConfiguration, observables: RealObservables? = nil) {
        let all: [StudentLoss: Double] = [
            .gan: configuration.ganWeight == .byShare ? configuration.ganShare : 0,
            .observables: configuration.observableShare, .coverage: configuration.coverageShare,
            .features: configuration.featureShare,
        ]
        shares = all.filter { $0.value > 0 }.mapValues { Float($0) }
        if let parts = observables?.parts {
            mostMatchingNorm = Float(
                configuration.matchingWeight * Self.mostDirection / Double(parts.valueCount).squareRoot())
        }
    }

    /// All losses keep their weights.
    package init() { shares = [:] }

    /// The losses whose norms it needs.
    package var losses: [StudentLoss] {
        shares.isEmpty ? [] : StudentLoss.allCases.filter { $0 == .matching || shares[$0] != nil }
    }

    /// Notes the mean norm of a loss's gradient in a whole batch.
    package mutating func note(_ norm: Double, of loss: StudentLoss) {
        if norm > 0 { norms[loss] = Self.runningMean(norms[loss] ?? norm, with: norm) }
    }

    package mutating func note(observableLoss loss: Double) {
        observableLoss = Self.runningMean(observableLoss, with: loss)
    }

    /// A mean over about 50 updates.
    private static func runningMean(_ mean: Double, with value: Double) -> Double { 0.98 * mean + (1 - 0.98) * value }

    /// The factor for the gradient of a loss in a microbatch with these norms; nil if its weight is fixed.
    package func weight(of loss: StudentLoss, among own: [StudentLoss: Float]) -> Float? {
        guard var share = shares[loss], let norm = own[loss] else { return nil }
        if loss == .observables { share *= Float(min(1, max(1 / 6, (Self.guessingLoss - observableLoss) / 0.2))) }
        // A gradient that leaps up must not wait for its mean.
        let usual = max(norms[loss].map { Float($0) } ?? norm, norm / 2)
        let matching = (norms[.matching].map { Float($0) } ?? own[.matching]).map { min($0, mostMatchingNorm) }
        return usual > 0 ? share * (matching ?? 1) / usual : 0
    }
}
