import DMDKernels
import DMDTensors
import Testing

/// Convolution, normalisation and attention: their gradients by inputs and weights.
@Suite struct NetworkOperationTests {
    struct ConvolutionCase: Sendable {
        let kernel: Int, stride: Int, padding: Int, size: Int, inputs: Int, outputs: Int
        var order = ChannelOrder.unchanged
        var wrapsColumns = false

        func arguments(_ w: [Variable]) -> ConvolutionArguments {
            ConvolutionArguments(
                weight: ConvolutionWeight(w[0]), bias: w[1], stride: stride, padding: padding,
                wrapsColumns: wrapsColumns, order: order, packed: PackedWeights(), version: 0)
        }
    }

    @Test(
        "The gradients of a convolution equal its slope",
        arguments: [
            ConvolutionCase(kernel: 3, stride: 1, padding: 1, size: 3, inputs: 2, outputs: 3),
            ConvolutionCase(kernel: 1, stride: 1, padding: 0, size: 2, inputs: 5, outputs: 4),
            ConvolutionCase(kernel: 4, stride: 2, padding: 1, size: 4, inputs: 2, outputs: 2),
            ConvolutionCase(kernel: 4, stride: 4, padding: 0, size: 4, inputs: 3, outputs: 2),
            ConvolutionCase(
                kernel: 1, stride: 1, padding: 0, size: 2, inputs: 4, outputs: 6, order: .separated(kinds: 3)),
            ConvolutionCase(kernel: 3, stride: 1, padding: 1, size: 3, inputs: 2, outputs: 3, wrapsColumns: true),
        ])
    func convolutionGradients(sample: ConvolutionCase) throws {
        try expectGradients(
            inputs: [normal(Shape(2, sample.size, sample.size, sample.inputs), sample: 1)],
            weights: [
                normal(Shape(sample.outputs, sample.inputs, sample.kernel, sample.kernel), sample: 2),
                normal(Shape(sample.outputs), sample: 3),
            ]
        ) { x, w in
            convolution(x[0], sample.arguments(w))
        }
    }

    /// Winograd's algorithm computes the wider image, and oneDNN the other. The tolerance allows for their rounding.
    @Test("If columns wrap, a convolution sees the other end of the image beyond its edge", arguments: [2, 16])
    func wrappedColumns(channels: Int) {
        let x = normal(Shape(2, 4, 5, channels), sample: 1)
        let weights = [
            Variable(normal(Shape(channels, channels, 3, 3), sample: 2)), Variable(normal(Shape(channels), sample: 3)),
        ]
        func columns(_ row: Int, _ range: Range<Int>, of image: Tensor) -> ArraySlice<Float> {
            let start = row * image.shape[2]
            return image.elements[(start + range.lowerBound) * channels..<(start + range.upperBound) * channels]
        }
        let rows = 0..<8
        let wide = rows.flatMap { columns($0, 4..<5, of: x) + columns($0, 0..<5, of: x) + columns($0, 0..<1, of: x) }
        let expected = convolution(Variable(Tensor(wide, Shape(2, 4, 7, channels))), arguments(weights, padding: 1))
        let wrapped = ConvolutionCase(
            kernel: 3, stride: 1, padding: 1, size: 0, inputs: channels, outputs: channels, wrapsColumns: true)
        let result = convolution(Variable(x), wrapped.arguments(weights))
        #expect(result.shape == x.shape)
        let inner = rows.flatMap { columns($0, 1..<6, of: expected.value) }
        #expect(zip(result.value.elements, inner).allSatisfy { abs($0 - $1) < 1e-4 })
    }

    @Test("If a convolution is added to another image, the gradient of both is right")
    func addingConvolution() throws {
        try expectGradients(
            inputs: [normal(Shape(2, 3, 3, 2), sample: 1), normal(Shape(2, 3, 3, 4), sample: 2)],
            weights: [normal(Shape(4, 2, 3, 3), sample: 3), normal(Shape(4), sample: 4)]
        ) { x, w in
            convolution(x[0], arguments(w, padding: 1), adding: x[1])
        }
    }

    @Test("An image added to a convolution of itself keeps its values")
    func addendIsNotOverwritten() {
        let x = Variable(normal(Shape(1, 2, 2, 2), sample: 1))
        let before = x.value.elements
        let weights = [Variable(normal(Shape(2, 2, 1, 1), sample: 2)), Variable(Tensor(repeating: 0, Shape(2)))]
        let sum = convolution(x, arguments(weights), adding: x)
        let alone = convolution(x, arguments(weights))
        #expect(x.value.elements == before)
        #expect(sum.value.elements == zip(alone.value.elements, before).map { $0 + $1 })
    }

    @Test("Weights are packed again if their version changes, and only then")
    func packedWeights() {
        let x = Variable(Tensor([2], Shape(1, 1, 1, 1)))
        let weight = Variable(Tensor([3], Shape(1, 1, 1, 1)))
        let bias = Variable(Tensor([0], Shape(1)))
        let packed = PackedWeights()
        func y(version: Int) -> Float {
            convolution(
                x,
                ConvolutionArguments(
                    weight: ConvolutionWeight(weight), bias: bias, stride: 1, padding: 0, packed: packed,
                    version: version)
            ).value.elements[0]
        }
        #expect(y(version: 0) == 6)
        weight.value.buffer[0] = 5
        #expect(y(version: 0) == 6)
        #expect(y(version: 1) == 10)
    }

    @Test("A normalisation has the right gradients", arguments: [(false, false), (false, true), (true, true)])
    func normalization(isModulated: Bool, activates: Bool) throws {
        let modulation = isModulated ? [normal(Shape(2, 16), sample: 4)] : []
        try expectGradients(
            inputs: [normal(Shape(2, 3, 1, 8), sample: 1)] + modulation,
            weights: [normal(Shape(8), sample: 2), normal(Shape(8), sample: 3)]
        ) { x, w in
            groupNormalization(
                x[0], norm(w[0], w[1], modulation: isModulated ? x[1] : nil, groups: 2, activates: activates))
        }
    }

    @Test(
        "Normalisation and convolution in one operation have the right gradients, also with a change of resolution",
        arguments: [nil, ResolutionChange.up(.box), .down(.box), .up(.binomial), .down(.binomial)])
    func normalizedConvolutionGradients(resampling: ResolutionChange?) throws {
        let side = resampling == .down(.box) || resampling == .down(.binomial) ? 2 : 1
        try expectGradients(
            inputs: [normal(Shape(2, 2 * side, 2 * side, 4), sample: 1), normal(Shape(2, 8), sample: 2)],
            weights: [
                normal(Shape(4), sample: 3), normal(Shape(4), sample: 4), normal(Shape(3, 4, 3, 3), sample: 5),
                normal(Shape(3), sample: 6),
            ]
        ) { x, w in
            normalizedConvolution(
                x[0], norm(w[0], w[1], modulation: x[1], groups: 2, activates: true), resampling: resampling,
                arguments([w[2], w[3]], padding: 1))
        }
    }

    @Test("If the normalised image is also added to the convolution, its gradient is right")
    func residualGradients() throws {
        try expectGradients(
            inputs: [normal(Shape(2, 2, 2, 4), sample: 1)],
            weights: [
                normal(Shape(4), sample: 3), normal(Shape(4), sample: 4), normal(Shape(4, 4, 3, 3), sample: 5),
                normal(Shape(4), sample: 6),
            ]
        ) { x, w in
            normalizedConvolution(
                x[0], norm(w[0], w[1], groups: 2, activates: true), arguments([w[2], w[3]], padding: 1), adding: x[0])
        }
    }

    @Test(
        "In bfloat16, an operation's result and gradients stay close to float32",
        .enabled(if: Processor.hasBFloat16, "needs AVX512-BF16"),
        arguments: [nil, ResolutionChange.up(.box), .down(.binomial)])
    func bfloat16(resampling: ResolutionChange?) throws {
        func run(_ type: ElementType) -> (result: [Float], gradients: [[Float]]) {
            let tape = Tape()
            let image = tape.input(normal(Shape(2, 4, 4, 16), sample: 1))
            let gradients = [Shape(16), Shape(16), Shape(48, 16, 3, 3), Shape(48)].map { Tensor(repeating: 0, $0) }
            let w = gradients.enumerated().map { index, gradient in
                // As large as an initialiser makes them: attention's scores stay of size 1.
                let values = normal(gradient.shape, sample: 2 + index).elements.map { $0 * (index == 2 ? 1 / 12 : 1) }
                return tape.weight(Tensor(values, gradient.shape), gradient: gradient)
            }
            let y = normalizedConvolution(
                convert(image, to: type), norm(w[0], w[1], groups: 4, activates: true), resampling: resampling,
                arguments([w[2], w[3]], padding: 1))
            let result = convert(selfAttention(y, heads: 1), to: .float32)
            tape.backward([(result, normal(result.shape, sample: 9))])
            return (
                result.value.elements, gradients.map(\.elements) + [image.slot?.gradient?.elements ?? []]
            )
        }
        let (exact, rounded) = (run(.float32), run(.bfloat16))
        // Eight bits of precision, 4e-3 a rounding, through five operations and their gradients.
        #expect(relativeDistance(rounded.result, exact.result) < 2e-2)
        for (rounded, exact) in zip(rounded.gradients, exact.gradients) {
            #expect(relativeDistance(rounded, exact) < 4e-2)
        }
    }

    @Test("The gradient of self-attention equals its slope, with one head and with two", arguments: [1, 2])
    func selfAttentionGradients(heads: Int) throws {
        try expectGradients(inputs: [normal(Shape(2, 2, 3, 12 * heads), sample: 1)]) { x, _ in
            selfAttention(x[0], heads: heads)
        }
    }

    @Test("Attention to a text, and of a text to its earlier words, has the right gradients", arguments: [1, 2])
    func attentionToOthers(heads: Int) throws {
        let channels = 4 * heads
        try expectGradients(
            inputs: [normal(Shape(2, 2, 3, channels), sample: 1), normal(Shape(2, 5, 2 * channels), sample: 2)]
        ) { x, _ in attention(x[0], x[1], heads: heads) }
        try expectGradients(
            inputs: [normal(Shape(2, 5, channels), sample: 1), normal(Shape(2, 5, 2 * channels), sample: 2)]
        ) { x, _ in attention(x[0], x[1], heads: heads, isCausal: true) }
    }

    @Test("Separate keys and values give the same result as joined ones")
    func separateKeysAndValues() throws {
        let (queries, keys, values) = (
            normal(Shape(2, 5, 8), sample: 1), normal(Shape(2, 3, 2, 8), sample: 2),
            normal(Shape(2, 3, 2, 8), sample: 3)
        )
        let joined = concatenate(Variable(keys), Variable(values)).value.reshaped(Shape(2, 6, 16))
        #expect(
            attention(Variable(queries), keys: Variable(keys), values: Variable(values), heads: 2).value.elements
                == attention(Variable(queries), Variable(joined), heads: 2).value.elements)
        try expectGradients(inputs: [queries, keys, values]) { x, _ in
            attention(x[0], keys: x[1], values: x[2], heads: 2)
        }
        // One tensor in all three places gathers all three gradients.
        try expectGradients(inputs: [queries]) { x, _ in
            attention(x[0], keys: x[0], values: x[0], heads: 2, isCausal: true)
        }
    }

    @Test("A wide square layer keeps its packed weights apart from their transpose")
    func wideSquareLayer() throws {
        let weight = ConvolutionWeight(Variable(normal(Shape(512, 512), sample: 1)))
        let (tape, dy) = (Tape(), normal(Shape(1, 3, 512), sample: 2))
        let x = tape.input(normal(dy.shape, sample: 3))
        let y = linear(x, weight: weight, bias: nil, packed: PackedWeights(), version: 0)
        tape.backward([(y, dy)])
        // dy · (W x) = (Wᵀ dy) · x. Both are sums of about 900 in size, with errors of 1e-3.
        #expect(try abs(dot(dy, y.value) - dot(#require(x.slot?.gradient), x.value)) < 0.02)
    }

    @Test("If one side of an attention is constant, the other still has its gradient")
    func attentionToConstant() throws {
        let (queries, keys) = (normal(Shape(2, 3, 4), sample: 1), normal(Shape(2, 5, 8), sample: 2))
        try expectGradients(inputs: [queries]) { x, _ in attention(x[0], Variable(keys), heads: 1) }
        try expectGradients(inputs: [keys]) { x, _ in attention(Variable(queries), x[0], heads: 1) }
    }

    @Test("The gradients of a layer normalisation of tokens equal its slope")
    func layerNormalizationGradients() throws {
        try expectGradients(
            inputs: [normal(Shape(2, 3, 8), sample: 1)],
            weights: [normal(Shape(8), sample: 2), normal(Shape(8), sample: 3)]
        ) { x, w in layerNormalization(x[0], gamma: w[0], beta: w[1], epsilon: 1e-5) }
    }

    @Test("The gradients of a transformer's modulation, gate and patches equal their slopes", arguments: [1, 2])
    func modulationGradients(samples: Int) throws {
        let (x, change) = (normal(Shape(samples, 3, 8), sample: 1), normal(Shape(samples, 3, 8), sample: 2))
        let (a, b) = (normal(Shape(samples, 8), sample: 3), normal(Shape(samples, 8), sample: 4))
        try expectGradients(inputs: [x, a, b]) { x, _ in
            modulatedNormalization(x[0], shift: x[1], scale: x[2], epsilon: 1e-6)
        }
        try expectGradients(inputs: [x, change, a]) { x, _ in add(x[0], x[1], gate: x[2]) }
        try expectGradients(inputs: [x]) { x, _ in Selection([23, nil, 4, 4, 0], of: 24)(x[0]) }
    }

    @Test("The gradients of a linear layer over tokens equal its slope, with and without bias")
    func tokenLinearGradients() throws {
        let (x, weight) = (normal(Shape(2, 3, 5), sample: 1), normal(Shape(7, 5), sample: 2))
        try expectGradients(inputs: [x], weights: [weight, normal(Shape(7), sample: 3)]) { x, w in
            linear(x[0], weight: ConvolutionWeight(w[0]), bias: w[1], packed: PackedWeights(), version: 0)
        }
        try expectGradients(inputs: [x], weights: [weight]) { x, w in
            linear(x[0], weight: ConvolutionWeight(w[0]), bias: nil, packed: PackedWeights(), version: 0)
        }
        try expectGradients(inputs: [x, normal(Shape(2, 3, 7), sample: 4)], weights: [weight]) { x, w in
            linear(x[0], weight: ConvolutionWeight(w[0]), bias: nil, packed: PackedWeights(), version: 0, adding: x[1])
        }
    }

    @Test("The gradients of GELU and of its gated form equal their slopes")
    func gelu() throws {
        let x = normal(Shape(2, 3, 10), sample: 1)
        for form in GELU.allCases { try expectGradients(inputs: [x]) { x, _ in DMDTensors.gelu(x[0], form) } }
        try expectGradients(inputs: [x]) { x, _ in gatedGELU(x[0]) }
    }

    @Test(
        "In bfloat16, a linear layer over tokens stays close to float32",
        .enabled(if: Processor.hasBFloat16, "needs AVX512-BF16"))
    func bfloat16TokenLinear() {
        func run(_ type: ElementType) -> [[Float]] {
            let tape = Tape()
            let x = tape.input(normal(Shape(2, 5, 48), sample: 1))
            let gradients = [Tensor(repeating: 0, Shape(40, 48)), Tensor(repeating: 0, Shape(40))]
            let w = gradients.enumerated().map { tape.weight(normal($1.shape, sample: 2 + $0), gradient: $1) }
            let y = linear(
                convert(x, to: type), weight: ConvolutionWeight(w[0]), bias: w[1], packed: PackedWeights(), version: 0)
            tape.backward([(y, normal(y.shape, sample: 9).converted(to: type))])
            return [y.value.converted(to: .float32).elements, x.slot?.gradient?.elements ?? []]
                + gradients.map(\.elements)
        }
        // Operands and result have 8 bits: 4e-3 for each rounding.
        for (rounded, exact) in zip(run(.bfloat16), run(.float32)) {
            #expect(relativeDistance(rounded, exact) < 1e-2)
        }
    }

    @Test("The input has its gradient even if the weights are frozen")
    func frozenWeights() throws {
        let (weight, bias) = (Variable(normal(Shape(3, 4, 3, 3), sample: 2)), Variable(normal(Shape(3), sample: 3)))
        let (gamma, beta) = (Variable(normal(Shape(4), sample: 4)), Variable(normal(Shape(4), sample: 5)))
        try expectGradients(inputs: [normal(Shape(1, 3, 3, 4), sample: 1)]) { x, _ in
            let h = groupNormalization(x[0], norm(gamma, beta, groups: 2, activates: true))
            return normalizedConvolution(
                h, norm(gamma, beta, groups: 1, activates: false), arguments([weight, bias], padding: 1))
        }
    }

    @Test("The weights have their gradients even if the input is constant")
    func constantInput() throws {
        let x = Variable(normal(Shape(2, 2, 2, 4), sample: 1))
        try expectGradients(
            inputs: [],
            weights: [
                normal(Shape(4), sample: 2), normal(Shape(4), sample: 3), normal(Shape(2, 4, 1, 1), sample: 4),
                normal(Shape(2), sample: 5),
            ]
        ) { _, w in
            normalizedConvolution(x, norm(w[0], w[1], groups: 1, activates: false), arguments([w[2], w[3]]))
        }
    }

    private func arguments(_ w: [Variable], padding: Int = 0) -> ConvolutionArguments {
        ConvolutionArguments(
            weight: ConvolutionWeight(w[0]), bias: w[1], stride: 1, padding: padding, packed: PackedWeights(),
            version: 0)
    }

    private func norm(
        _ gamma: Variable, _ beta: Variable, modulation: Variable? = nil, groups: Int, activates: Bool
    ) -> NormalizationArguments {
        NormalizationArguments(
            gamma: gamma, beta: beta, modulation: modulation, groups: groups, epsilon: 1e-5, activates: activates)
    }

    private func relativeDistance(_ a: [Float], _ b: [Float]) -> Float {
        let difference = zip(a, b).reduce(Float(0)) { $0 + ($1.0 - $1.1) * ($1.0 - $1.1) }
        return (difference / b.reduce(0) { $0 + $1 * $1 }).squareRoot()
    }
}
