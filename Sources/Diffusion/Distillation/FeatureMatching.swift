import DMDKernels
package import DMDTensors

/// A network that describes examples, and that the run does not train.
package protocol FrozenFeatures {
    var layers: [FeatureLayer] { get }

    /// For each layer, the features `[N, ..., width]` of examples in the networks' numbers. `chances` has a random number for each
    /// example, by which the network may choose how it looks at it.
    func callAsFunction(_ examples: Variable, chances: [Int]) -> [Variable]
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

/// Distribution matching in frozen features. In each layer, normal fits to the real and the generated features take the places of
/// teacher and critic.
///
/// Formula of the gradient at features f: (Σᵣ + λ)⁻¹ (f − μᵣ) − (Σ + λ)⁻¹ (f − μ), the difference of the two scores. It is that of the
/// KL divergence between the fits. Each layer's is divided by its numbers, so all layers count alike.
///
/// μ and Σ are running means, so a batch may be far smaller than a layer is wide. The real ones stop changing once they have seen
/// `distil.featureExamples`. Each call of the student has its own.
package final class FeatureMatching {
    /// The features of a microbatch: `[examples · places, width]` for each layer.
    package typealias Rows = [Tensor]

    /// All means and covariances. They have the form of weights, so a run sums, shares and saves them as it does a network's.
    package let moments: NetworkWeights

    private let network: any FrozenFeatures
    private let configuration: DistillationConfiguration
    private let seed: UInt64
    /// A fit for each layer; and the same for each call.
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

    package init(_ network: any FrozenFeatures, _ configuration: DistillationConfiguration, seed: UInt64) {
        var layout = ParameterLayout()
        func fits(_ name: String) -> [NormalFit] {
            network.layers.enumerated().map { NormalFit(&layout, "\(name).\($0)", width: $1.width) }
        }
        (real, generated) = (fits("real"), configuration.studentSigmas.indices.map { fits("call\($0)") })
        (self.network, self.configuration, self.seed) = (network, configuration, seed)
        moments = NetworkWeights(layout)
        moments.device = nil
    }

    // MARK: - The student's loss

    /// The features of the student's images, the gradient at these images, and the symmetric KL divergence for each feature.
    package func match(_ images: Tensor, call: Int, step: Int, firstSample: Int) -> (
        rows: Rows, slope: Tensor, divergence: Float
    ) {
        let (tape, pulls) = (Tape(), pulls(call: call, step: step))
        let copy = tape.input(images)
        let features = features(of: copy, step: step, firstSample: firstSample)
        tape.backward(
            zip(features, pulls).map { rows, pull in
                let slope = linear(rows.detached, weight: Variable(pull.matrix), bias: Variable(pull.offset))
                return (rows, scale(slope, by: 1 / Float(rows.value.count)).value)
            })
        guard let slope = copy.slot?.gradient else {
            preconditionFailure("FeatureMatching: features without a gradient")
        }
        return (features.map(\.value), slope, Float(pulls.map(\.divergence).reduce(0, +)) / Float(pulls.count))
    }

    package func rows(of images: Tensor, step: Int, firstSample: Int) -> Rows {
        features(of: Variable(images), step: step, firstSample: firstSample).map(\.value)
    }

    private func features(of images: Variable, step: Int, firstSample: Int) -> [Variable] {
        let stream = RandomStream(seed: seed, purpose: .featureView)
        let chances = (0..<images.shape[0]).map {
            stream.integer(in: 0...1 << 24, step: step, sample: firstSample + $0)
        }
        return zip(network(images, chances: chances), network.layers).map {
            reshape($0, Shape(chances.count * $1.places, $1.width))
        }
    }

    private func pulls(call: Int, step: Int) -> [Pull] {
        if known.step != step {
            let areFinal = min(step, known.step) >= configuration.realFeatureSteps
            known = (step, areFinal ? known.real : real.indices.map { precision(of: real[$0], layer: $0) }, [:])
        }
        let pulls = known.pulls[call] ?? generated[call].enumerated().map { pull(of: $1, layer: $0) }
        known.pulls[call] = pulls
        return pulls
    }

    /// (Σ + λ)⁻¹. Nil as long as no real feature has varied.
    private func precision(of fit: NormalFit, layer: Int) -> [Double]? {
        let variances = real[layer].variances(in: moments)
        let mean = variances.reduce(0, +) / Double(fit.width)
        guard mean > 0, !KernelCall.areTraced else { return nil }
        let hasOneUnit = network.layers[layer].hasOneUnit
        var covariance = fit.covariance(in: moments)
        for (index, variance) in variances.enumerated() {
            covariance[index * (fit.width + 1)] +=
                Self.ridge * (hasOneUnit || variance == 0 ? mean : variance)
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
        _ change: Tensor, generated rows: Rows, call: Int, realImages: Tensor, step: Int, firstSample: Int
    ) {
        // All steps count alike at first. The covariances begin at the second, because they need a mean.
        let even = (mean: 1 / Float(step + 1), covariance: step > 0 ? 1 / Float(step) : 0)
        if step < configuration.realFeatureSteps {
            for (fit, rows) in zip(real, self.rows(of: realImages, step: step, firstSample: firstSample)) {
                fit.propose(change, of: moments, towards: rows, rates: even)
            }
        }
        // Only some microbatches speak for a call.
        let (parts, calls) = (configuration.microbatches, generated.count)
        let boost = Float(parts) / Float((parts + calls - 1) / calls)
        for (index, layer) in network.layers.enumerated() {
            // Neighbouring places tell much the same.
            let independent = Float(configuration.batch) / boost * Float(layer.places).squareRoot()
            let rate = min(Self.mostRate, independent / (Self.rowsPerFeature * Float(layer.width)))
            generated[call][index].propose(
                change, of: moments, towards: rows[index],
                rates: (boost * max(even.mean, Self.mostRate), step > 0 ? boost * max(even.covariance, rate) : 0))
        }
    }
}

extension DistillationConfiguration {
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
