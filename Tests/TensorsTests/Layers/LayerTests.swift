import DMDTensors
import Testing

@Suite struct LayerTests {
    @Test("Weights and biases start within ±sqrt(1/fan-in), or at zero if the layer must not contribute")
    func initialisers() {
        var layout = ParameterLayout()
        _ = ConvolutionLayer(&layout, "conv", inputs: 4, outputs: 8, kernel: 3)
        _ = ConvolutionLayer(&layout, "last", inputs: 4, outputs: 8, kernel: 3, startsAtZero: true)
        _ = LinearLayer(&layout, "map", inputs: 25, outputs: 3)
        _ = NormalizationLayer(&layout, "norm", channels: 8)
        let bound = Float(1.0 / 6)
        #expect(
            layout.entries.map(\.initializer) == [
                .uniform(bound: bound), .uniform(bound: bound), .zeros, .zeros, .uniform(bound: 0.2),
                .uniform(bound: 0.2), .ones, .zeros,
            ])
    }

    @Test(
        "Groups have at least four channels, and there are at most 32 groups",
        arguments: [(8, 2), (16, 4), (128, 32), (256, 32)])
    func groupCount(channels: Int, groups: Int) {
        #expect(NormalizationLayer.groupCount(channels: channels) == groups)
    }

    @Test("Stride, kernel and padding give the output's size")
    func convolutionShapes() {
        var layout = ParameterLayout()
        let halving = ConvolutionLayer(&layout, "a", inputs: 2, outputs: 3, kernel: 4, stride: 2, padding: 1)
        let closing = ConvolutionLayer(&layout, "b", inputs: 3, outputs: 5, kernel: 4, stride: 4, padding: 0)
        let weights = BoundWeights.frozen(NetworkWeights(layout, seed: 1))
        let h = halving(Variable(Tensor(repeating: 1, Shape(2, 8, 8, 2))), weights)
        #expect(h.shape == Shape(2, 4, 4, 3))
        #expect(closing(h, weights).shape == Shape(2, 1, 1, 5))
    }

    @Test("A linear layer treats each token as it treats features", arguments: [true, false])
    func linearOverTokens(hasBias: Bool) {
        var layout = ParameterLayout()
        let layer = LinearLayer(&layout, "map", inputs: 20, outputs: 33, hasBias: hasBias)
        let weights = BoundWeights.frozen(NetworkWeights(layout, seed: 1))
        let x = RandomStream(seed: 1, purpose: .teacherNoise).normal(Shape(2, 3, 20), step: 0, firstSample: 0)
        let tokens = layer(Variable(x), weights)
        let features = layer(Variable(x.reshaped(Shape(6, 20))), weights)
        #expect(tokens.shape == Shape(2, 3, 33))
        // Sums of 20 products in another order, roundings of 6e-8 on values up to 3.
        for (a, b) in zip(tokens.value.elements, features.value.elements) { #expect(abs(a - b) < 2e-6) }
    }

    @Test("A new layer normalisation gives each token mean 0 and variance 1")
    func layerNormalization() {
        var layout = ParameterLayout()
        let layer = LayerNormalizationLayer(&layout, "norm", channels: 48)
        #expect(layout.entries.map(\.name) == ["norm.weight", "norm.bias"])
        let x = RandomStream(seed: 1, purpose: .teacherNoise).normal(Shape(2, 3, 48), step: 0, firstSample: 0)
        let y = layer(Variable(x), .frozen(NetworkWeights(layout, seed: 1))).value
        for token in 0..<6 {
            let values = y.buffer[token * 48..<(token + 1) * 48].map(Double.init)
            // Float rounding, and epsilon 1e-5 beside a variance near 1.
            #expect(abs(values.reduce(0, +) / 48) < 1e-6)
            #expect(abs(values.reduce(0) { $0 + $1 * $1 } / 48 - 1) < 1e-4)
        }
    }

    @Test("A new normalisation layer gives each group mean 0 and variance 1")
    func normalization() {
        var layout = ParameterLayout()
        let layer = NormalizationLayer(&layout, "norm", channels: 8, groups: 2)
        let weights = BoundWeights.frozen(NetworkWeights(layout, seed: 1))
        let x = RandomStream(seed: 1, purpose: .teacherNoise).normal(Shape(1, 4, 4, 8), step: 0, firstSample: 0)
        let y = layer(Variable(x), weights, activates: false).value
        for group in 0..<2 {
            let values = y.buffer.indices.filter { $0 % 8 / 4 == group }.map { Double(y.buffer[$0]) }
            let mean = values.reduce(0, +) / 64
            let variance = values.reduce(0) { $0 + $1 * $1 } / 64
            // Float rounding, and epsilon 1e-5 beside a variance near 1.
            #expect(abs(mean) < 1e-6)
            #expect(abs(variance - 1) < 1e-4)
        }
    }
}
