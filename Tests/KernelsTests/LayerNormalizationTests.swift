import DMDKernels
import Testing

/// The sizes of a layer normalisation, with random arguments.
private struct LayerNormalizationCase: Sendable, CustomTestStringConvertible {
    let rows: Int, channels: Int
    var centres = true
    let epsilon: Float = 1e-5

    var x: [Float] { numbers(rows * channels, seed: 1).map { $0 * 2 + 0.5 } }
    var gamma: [Float] { numbers(channels, seed: 2) }
    var beta: [Float] { numbers(channels, seed: 3) }
    var outputGradient: [Float] { numbers(rows * channels, seed: 4) }
    var testDescription: String { "\(rows) rows of \(channels)" }
}

/// Layer normalisation and its gradients by their definition, in double precision.
private struct PlainLayerNormalization {
    private(set) var output: [Double] = []
    private(set) var gradient: [Double] = []
    private(set) var gammaGradient: [Double]
    private(set) var betaGradient: [Double]

    init(_ s: LayerNormalizationCase) {
        let (x, dy, gamma, beta) = (s.x, s.outputGradient, s.gamma.map(Double.init), s.beta.map(Double.init))
        (gammaGradient, betaGradient) = (gamma.map { _ in 0 }, gamma.map { _ in 0 })
        let size = Double(s.channels)
        for row in 0..<s.rows {
            let range = row * s.channels..<(row + 1) * s.channels
            let (values, slopes) = (x[range].map(Double.init), dy[range].map(Double.init))
            let mean = s.centres ? values.reduce(0, +) / size : 0
            let variance = values.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / size
            let rstd = 1 / (variance + Double(s.epsilon)).squareRoot()
            let normalized = values.map { ($0 - mean) * rstd }
            let g = zip(slopes, gamma).map { $0 * $1 }
            let meanG = s.centres ? g.reduce(0, +) / size : 0
            let meanProduct = zip(g, normalized).reduce(0) { $0 + $1.0 * $1.1 } / size
            for c in 0..<s.channels {
                output.append(normalized[c] * gamma[c] + beta[c])
                gradient.append(rstd * (g[c] - meanG - normalized[c] * meanProduct))
                gammaGradient[c] += slopes[c] * normalized[c]
                betaGradient[c] += slopes[c]
            }
        }
    }
}

/// The kernel's results. The gradients of gamma and beta start at 1, because the kernel adds to them.
private struct LayerNormalizationResults {
    let output: [Float], gradient: [Float]
    private(set) var gammaGradient: [Float]
    private(set) var betaGradient: [Float]

    init(_ s: LayerNormalizationCase, as type: ElementType = .float32) {
        let kernel = LayerNormalization(rows: s.rows, channels: s.channels, epsilon: s.epsilon, centres: s.centres)
        let (x, dy) = (Activations(s.x, as: type), Activations(s.outputGradient, as: type))
        let (y, dx) = (Activations(unwritten: s.x.count, as: type), Activations(unwritten: s.x.count, as: type))
        (gammaGradient, betaGradient) = (s.gamma.map { _ in 1 }, s.beta.map { _ in 1 })
        kernel.forward(x.pointer, gamma: s.gamma, beta: s.beta, into: y.pointer)
        kernel.backward(
            x.pointer, gamma: s.gamma, gradient: dy.pointer, into: dx.pointer, gammaGradient: &gammaGradient,
            betaGradient: &betaGradient)
        (output, gradient) = (y.values, dx.values)
    }
}

@Test(
    "Layer normalisation and its gradients equal the definition, whatever the type",
    arguments: [
        LayerNormalizationCase(rows: 1, channels: 7), LayerNormalizationCase(rows: 5, channels: 16),
        LayerNormalizationCase(rows: 3, channels: 65), LayerNormalizationCase(rows: 3, channels: 65, centres: false),
        LayerNormalizationCase(rows: 1100, channels: 64),  // several pieces of work, the last one smaller
    ], ElementType.allCases)
private func layerNormalizationEqualsDefinition(sample: LayerNormalizationCase, type: ElementType) {
    let expected = PlainLayerNormalization(sample)
    let actual = LayerNormalizationResults(sample, as: type)
    // A handful of roundings of 6e-8 on values up to 3. In bfloat16 the arguments and results have 8 bits: 4e-3 of them.
    let tolerance = type == .float32 ? 5e-6 : 3e-2
    #expect(largestError(actual.output, expected.output) < tolerance)
    #expect(largestError(actual.gradient, expected.gradient) < tolerance)
    #expect(largestError(actual.gammaGradient, expected.gammaGradient.map { $0 + 1 }) < tolerance)
    #expect(largestError(actual.betaGradient, expected.betaGradient.map { $0 + 1 }) < tolerance)
}
