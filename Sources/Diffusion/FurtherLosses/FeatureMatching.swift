import DMDKernels
package import DMDTensors

/// A network that describes examples, and that the run does not train.
package protocol FrozenFeatures {
    var layers: [FeatureLayer] { get }

    /// For each layer, the features `[N, ..., width]` of examples in the networks' numbers. `chances` has a random number for each
    /// example, by which the network may choose how it looks at it.
    func callAsFunction(_ examples: Variable, chances: [Int]) -> [Variable]
}

/// The features of examples as their owner knows them: without the run's transform, or as pictures in place of latents.
package struct DecodedFeatures: FrozenFeatures {
    private let features: any FrozenFeatures
    private let decode: (Variable) -> Variable

    package init(_ features: any FrozenFeatures, decode: @escaping (Variable) -> Variable) {
        (self.features, self.decode) = (features, decode)
    }

    package var layers: [FeatureLayer] { features.layers }

    package func callAsFunction(_ examples: Variable, chances: [Int]) -> [Variable] {
        features(decode(examples), chances: chances)
    }
}

/// One result of ``FrozenFeatures``: `width` numbers at each of some places of an example.
package struct FeatureLayer: Sendable {
    let places: Int, width: Int
    /// True if a feature that varies less than the others also matters less. False for quantities with units of their own.
    let hasOneUnit: Bool

    package init(places: Int, width: Int, hasOneUnit: Bool) {
        (self.places, self.width, self.hasOneUnit) = (places, width, hasOneUnit)
    }
}

extension FurtherLossKind {
    static let features = Self(
        name: StudentLoss("features"), key: "featureShare",
        meaning: "strength of a loss that compares samples and data in the features of a frozen network; "
            + "measured like distil.ganShare; 0 = none; 3 by default if distil.features is set"
    ) { inputs, _ in
        guard let network = inputs.features else { preconditionFailure("distil.featureShare: no network") }
        return FeatureMatching(
            network, inputs.configuration, classes: inputs.labelCount, numberCount: inputs.numberCount,
            seed: inputs.seed)
    }
}

/// Distribution matching in frozen features. In each layer, normal fits to the real and the generated features take the places of
/// teacher and critic.
///
/// Formula of the gradient at features f: (Σᵣ + λ)⁻¹ (f − μᵣ) − (Σ + λ)⁻¹ (f − μ), the difference of the two scores. It is that of the
/// KL divergence between the fits. Each layer's is divided by its numbers, so all layers count alike.
///
/// μ and Σ are running means, so a batch may be far smaller than a layer is wide. The real ones stop changing once they have seen
/// `distil.featureExamples`. Each trained call of the student has its own.
///
/// A layer that describes a whole example gets its class and its numbers as further features. So the student also learns how the
/// others depend on these.
package final class FeatureMatching {
    /// The features of a microbatch: `[examples · places, width]` for each layer.
    package typealias Rows = [Tensor]

    /// All means and covariances.
    package let moments: NetworkWeights

    private let network: any FrozenFeatures
    private let configuration: DistillationConfiguration
    private let seed: UInt64
    /// The further features that a condition makes.
    private let classes: Int, numberCount: Int
    /// A fit for each layer; and the same for each trained call.
    private let real: [NormalFit], generated: [[NormalFit]]
    /// What follows from the moments of a step, by the call.
    private var known: (step: Int, real: [[Double]?], pulls: [Int: [Pull]]) = (-1, [], [:])

    /// The gradient at the rows f of a layer is f · matrix + offset.
    private typealias Pull = (matrix: Tensor, offset: Tensor, divergence: Double)

    /// λ, as a fraction of the real variance. Weaker patterns than this count less.
    private static let ridge = 0.03
    /// The part of a running mean that a batch replaces. One that lags behind the student makes its brightness swing.
    private static let mostRate: Float = 0.8
    /// A covariance spans at least so many independent rows for each feature.
    private static let rowsPerFeature: Float = 2
    /// More classes or numbers than this are left out.
    package static let mostConditions = 100

    package init(
        _ network: any FrozenFeatures, _ configuration: DistillationConfiguration, classes: Int = 0,
        numberCount: Int = 0, seed: UInt64
    ) {
        self.classes = 2...Self.mostConditions ~= classes ? classes : 0
        self.numberCount = numberCount <= Self.mostConditions ? numberCount : 0
        var layout = ParameterLayout()
        let further = self.classes + self.numberCount
        func fits(_ name: String) -> [NormalFit] {
            network.layers.enumerated().map {
                NormalFit(&layout, "\(name).\($0)", width: $1.width + ($1.places == 1 ? further : 0))
            }
        }
        (real, generated) = (fits("real"), configuration.trainedCallRange.map { fits("call\($0)") })
        (self.network, self.configuration, self.seed) = (network, configuration, seed)
        moments = NetworkWeights(layout)
        moments.device = nil
    }

    // MARK: - The student's loss

    /// The features of the student's images, the gradient at these images, and the symmetric KL divergence for each feature.
    package func match(_ images: Tensor, _ condition: Condition, call: Int, step: Int, firstSample: Int) -> (
        rows: Rows, slope: Tensor, divergence: Float
    ) {
        let (tape, pulls) = (Tape(), pulls(call: call, step: step))
        let copy = tape.input(images)
        let features = features(of: copy, condition, step: step, firstSample: firstSample)
        tape.backward(
            features.indices.map { index in
                let (rows, pull) = (features[index], pulls[index])
                let slope = linear(rows.detached, weight: Variable(pull.matrix), bias: Variable(pull.offset))
                return (rows, scale(slope, by: 1 / Float(rows.shape[0] * network.layers[index].width)).value)
            })
        guard let slope = copy.slot?.gradient else {
            preconditionFailure("FeatureMatching: features without a gradient")
        }
        return (features.map(\.value), slope, Float(pulls.map(\.divergence).reduce(0, +)) / Float(pulls.count))
    }

    package func rows(of images: Tensor, _ condition: Condition, step: Int, firstSample: Int) -> Rows {
        features(of: Variable(images), condition, step: step, firstSample: firstSample).map(\.value)
    }

    private func features(of images: Variable, _ condition: Condition, step: Int, firstSample: Int) -> [Variable] {
        let stream = RandomStream(seed: seed, purpose: .featureView)
        let chances = (0..<images.shape[0]).map {
            stream.integer(in: 0...1 << 24, step: step, sample: firstSample + $0)
        }
        let further = zip(condition.labels, condition.numbers).flatMap { label, numbers in
            (0..<classes).map { Float($0 == label ? 1 : 0) } + numbers.prefix(numberCount)
        }
        return zip(network(images, chances: chances), network.layers).map { features, layer in
            let count = chances.count * layer.places
            var rows = reshape(features, Shape(count, 1, 1, layer.width))
            if layer.places == 1, !further.isEmpty {
                rows = concatenate(rows, Variable(Tensor(further, Shape(count, 1, 1, classes + numberCount))))
            }
            return reshape(rows, Shape(count, rows.shape.channels))
        }
    }

    private func fits(ofCall call: Int) -> [NormalFit] { generated[call - configuration.trainedCallRange.lowerBound] }

    private func pulls(call: Int, step: Int) -> [Pull] {
        if known.step != step {
            let areFinal = min(step, known.step) >= configuration.realFeatureSteps
            known = (step, areFinal ? known.real : real.indices.map { precision(of: real[$0], layer: $0) }, [:])
        }
        let pulls = known.pulls[call] ?? fits(ofCall: call).enumerated().map { pull(of: $1, layer: $0) }
        known.pulls[call] = pulls
        return pulls
    }

    /// (Σ + λ)⁻¹. Nil as long as no real feature has varied.
    private func precision(of fit: NormalFit, layer: Int) -> [Double]? {
        let (variances, width) = (real[layer].variances(in: moments), network.layers[layer].width)
        let mean = variances.prefix(width).reduce(0, +) / Double(width)
        guard mean > 0, !KernelCall.areTraced else { return nil }
        let hasOneUnit = network.layers[layer].hasOneUnit
        var covariance = fit.covariance(in: moments)
        for (index, variance) in variances.enumerated() {
            covariance[index * (fit.width + 1)] +=
                Self.ridge * (hasOneUnit && index < width || variance == 0 ? mean : variance)
        }
        return symmetricInverse(covariance, order: fit.width)
    }

    private func pull(of fit: NormalFit, layer: Int) -> Pull {
        let width = fit.width
        let (matrix, offset) = (Tensor(repeating: 0, Shape(width, width)), Tensor(repeating: 0, Shape(width)))
        guard let target = known.real[layer] else { return (matrix, offset, 0) }
        // Rounding can spoil a covariance that is far too large. Its inverse is then nearly 0.
        let own = precision(of: fit, layer: layer) ?? target.map { _ in 0 }
        let (mean, realMean) = (fit.mean(in: moments), real[layer].mean(in: moments))
        let (slopes, shift) = (matrix.pointer, zip(mean, realMean).map(-))
        var divergence = 0.0
        for row in 0..<width {
            var (constant, square) = (0.0, 0.0)
            for column in 0..<width {
                let (a, b) = (target[row * width + column], own[row * width + column])
                slopes[row * width + column] = Float(a - b)
                constant += b * mean[column] - a * realMean[column]
                square += (a + b) * shift[column]
            }
            offset.pointer[row] = Float(constant)
            divergence += square * shift[row]
        }
        divergence += fit.trace(times: matrix, in: moments) - real[layer].trace(times: matrix, in: moments)
        return (matrix, offset, divergence / Double(2 * width))
    }

    // MARK: - The moments

    /// Writes to `change`, which has zeros, how this microbatch would move the moments. They move by the mean of this over the batch.
    package func propose(
        _ change: Tensor, generated rows: Rows, call: Int, realExamples: Tensor, _ condition: Condition, step: Int,
        firstSample: Int
    ) {
        // All steps count alike at first. The covariances begin at the second, because they need a mean.
        let even = (mean: 1 / Float(step + 1), covariance: step > 0 ? 1 / Float(step) : 0)
        if step < configuration.realFeatureSteps {
            for (fit, rows) in zip(real, self.rows(of: realExamples, condition, step: step, firstSample: firstSample)) {
                fit.propose(change, of: moments, towards: rows, rates: even)
            }
        }
        // Only some microbatches speak for a call.
        let (parts, calls) = (configuration.microbatches, generated.count)
        let boost = Float(parts) / Float((parts + calls - 1) / calls)
        for (index, (layer, fit)) in zip(network.layers, fits(ofCall: call)).enumerated() {
            // Neighbouring places tell much the same.
            let independent = Float(configuration.batch) / boost * Float(layer.places).squareRoot()
            let rate = min(Self.mostRate, independent / (Self.rowsPerFeature * Float(fit.width)))
            fit.propose(
                change, of: moments, towards: rows[index],
                rates: (boost * max(even.mean, Self.mostRate), step > 0 ? boost * max(even.covariance, rate) : 0))
        }
    }
}

extension FeatureMatching: LossWithStatistics {
    /// The student's features, for the update of the moments.
    private struct Generated { let rows: Rows }

    package var statistics: NetworkWeights { moments }

    package func loss(of samples: Tensor, _ turn: Turn, critic: NetworkWeights) -> LossGradient {
        let (rows, slope, divergence) = match(
            samples, turn.draws.condition, call: turn.draws.student.call, step: turn.step, firstSample: turn.firstSample
        )
        _ = turn.once { Generated(rows: rows) }
        return LossGradient(loss: divergence, gradient: slope)
    }

    package func propose(_ change: Tensor, samples: Tensor, _ turn: Turn) -> SpoiltStatistics? {
        let (draws, step, first) = (turn.draws, turn.step, turn.firstSample)
        let generated = turn.once {
            Generated(rows: rows(of: samples, draws.condition, step: step, firstSample: first))
        }.rows
        propose(
            change, generated: generated, call: draws.student.call, realExamples: draws.realExamples,
            draws.realCondition,
            step: step, firstSample: first)
        func isFinite(_ x: Tensor) -> Bool { x.buffer.allSatisfy(\.isFinite) }
        // One such example would spoil the real moments for good. A student that is not finite is left to the checks of health.
        guard !configuration.features.isEmpty, step < configuration.realFeatureSteps, !isFinite(change),
            generated.allSatisfy(isFinite)
        else { return nil }
        return SpoiltStatistics(
            found: "examples whose features are not finite", wanted: "finite ones from distil.features",
            cure: "guard its logarithms, roots and divisions, and add --fresh")
    }
}

extension DistillationConfiguration {
    /// From this `featureShare` on, the student is meant to leave its teacher behind.
    package static let leastLeadingFeatureShare = 10.0

    package var featuresLead: Bool { featureShare >= Self.leastLeadingFeatureShare }
    package var readsResNet: Bool { featureShare > 0 && features.isEmpty }

    /// The first steps of the stage, in which real examples pass the ``FrozenFeatures`` too.
    package var realFeatureSteps: Int { featureShare > 0 ? 2 + (featureExamples - 1) / batch : 0 }
}

/// The places of a mean and a covariance among the moments. The covariance is stored as its lower triangle, row by row.
private struct NormalFit {
    let width: Int
    private let means: Range<Int>, triangle: Range<Int>

    init(_ layout: inout ParameterLayout, _ name: String, width: Int) {
        let mean = layout.add(name + ".mean", [width], .zeros)
        let covariance = layout.add(name + ".covariance", [width * (width + 1) / 2], .zeros)
        (self.width, means, triangle) = (width, layout.entries[mean].elements, layout.entries[covariance].elements)
    }

    private func row(_ index: Int, in values: Tensor) -> UnsafeMutablePointer<Float> {
        values.pointer + triangle.lowerBound + index * (index + 1) / 2
    }

    func mean(in moments: NetworkWeights) -> [Double] { moments.values.buffer[means].map(Double.init) }

    func variances(in moments: NetworkWeights) -> [Double] {
        (0..<width).map { Double(row($0, in: moments.values)[$0]) }
    }

    /// `[width, width]`, with zeros above the diagonal.
    func covariance(in moments: NetworkWeights) -> [Double] {
        var matrix = [Double](repeating: 0, count: width * width)
        for index in 0..<width {
            let stored = row(index, in: moments.values)
            for column in 0..<index + 1 { matrix[index * width + column] = Double(stored[column]) }
        }
        return matrix
    }

    /// tr(Σ A) for a symmetric A.
    func trace(times matrix: Tensor, in moments: NetworkWeights) -> Double {
        (0..<width).reduce(0) { sum, index in
            let (own, other) = (row(index, in: moments.values), matrix.pointer + index * width)
            return (0..<index).reduce(sum + Double(own[index] * other[index])) { $0 + 2 * Double(own[$1] * other[$1]) }
        }
    }

    /// Writes the step that takes both a part of the way to those of `rows`. Their scatter is taken around the old mean, which all microbatches know.
    func propose(
        _ change: Tensor, of moments: NetworkWeights, towards rows: Tensor, rates: (mean: Float, covariance: Float)
    ) {
        let (count, values) = (rows.shape[0], moments.values)
        let centred = addToPixels(
            Variable(rows.reshaped(Shape(1, 1, count, width))),
            Variable(Tensor(values.buffer[means].map(-), Shape(1, width))))
        let (shift, scatter) = (meanOfPixels(centred).value.elements, Tensor(uninitialized: Shape(width, width)))
        withExtendedLifetime((centred, scatter)) {
            MatrixProduct.multiply(
                centred.value.pointer, transposedA: true, centred.value.pointer, into: scatter.pointer, rows: width,
                inner: count, columns: width, alpha: 1 / Float(count), isSymmetric: true)
            for index in 0..<width {
                let (step, stored, new) = (
                    row(index, in: change), row(index, in: values), scatter.pointer + index * width
                )
                for column in 0..<index + 1 { step[column] = rates.covariance * (new[column] - stored[column]) }
                change.pointer[means.lowerBound + index] = rates.mean * shift[index]
            }
        }
    }
}
