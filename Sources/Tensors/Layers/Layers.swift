package import DMDKernels

/// A two-dimensional convolution with bias. There are zeros beyond the image, or its other end.
package struct ConvolutionLayer: Sendable {
    private let weight: Int
    private let bias: Int
    private let stride: Int
    private let padding: Int
    private let endPadding: Int?
    private let wrapsColumns: Bool
    private let order: ChannelOrder

    /// Adds `name.weight` `[outputs, inputs, kernel, kernel]` and `name.bias` `[outputs]` to the layout.
    ///
    /// Weight and bias start uniform in ±sqrt(1/fan-in), or at 0 with `startsAtZero`. `order` says how the weight's
    /// output channels become the result's. With `isMatrix`, the weight of a kernel of 1 is `[outputs, inputs]`.
    /// `padding` is half the kernel by default, and `endPadding` that below and to the right if it differs. With
    /// `wrapsColumns`, the last column of an image touches the first.
    package init(
        _ layout: inout ParameterLayout, _ name: String, inputs: Int, outputs: Int, kernel: Int, stride: Int = 1,
        padding: Int? = nil, endPadding: Int? = nil, wrapsColumns: Bool = false, order: ChannelOrder = .unchanged,
        startsAtZero: Bool = false, isMatrix: Bool = false
    ) {
        precondition(!isMatrix || kernel == 1, "ConvolutionLayer \(name): a matrix for a kernel of \(kernel)")
        let bound = (1 / Float(inputs * kernel * kernel)).squareRoot()
        let start: Initializer = startsAtZero ? .zeros : .uniform(bound: bound)
        weight = layout.add(name + ".weight", [outputs, inputs] + (isMatrix ? [] : [kernel, kernel]), start)
        bias = layout.add(name + ".bias", [outputs], start)
        (self.stride, self.padding, self.endPadding, self.order) = (stride, padding ?? kernel / 2, endPadding, order)
        self.wrapsColumns = wrapsColumns
    }

    /// Shapes: x `[N, H, W, inputs]`, addend and result `[N, OH, OW, outputs]`; types as in `Tensors.convolution`.
    package func callAsFunction(
        _ x: Variable, _ weights: BoundWeights, adding addend: consuming Variable? = nil, as type: ElementType? = nil
    ) -> Variable {
        let y = convolution(x, arguments(weights), adding: addend, as: type)
        guard let adapter = weights.adapter(of: weight) else { return y }
        let between = scale(convolution(x, arguments(adapter.down, .unchanged)), by: adapter.scale)
        let type = y.value.elementType
        return convolution(
            between,
            ConvolutionArguments(
                weight: adapter.up.value, bias: Self.noBias(of: adapter.up), stride: 1, padding: 0, order: order,
                packed: adapter.up.packed, version: adapter.up.version), adding: y, as: type)
    }

    /// The same after a normalisation and, if `resampling` is given, a change of resolution, all as one operation.
    package func callAsFunction(
        _ x: Variable, after normalization: NormalizationArguments, resampling: ResolutionChange? = nil,
        _ weights: BoundWeights, adding addend: consuming Variable? = nil, as type: ElementType? = nil
    ) -> Variable {
        guard weights.adapter(of: weight) == nil else {
            // Two convolutions read the normalised image.
            let normalized = groupNormalization(x, normalization)
            return self(resampling.map { resample(normalized, $0) } ?? normalized, weights, adding: addend, as: type)
        }
        return normalizedConvolution(
            x, normalization, resampling: resampling, arguments(weights), adding: addend, as: type)
    }

    private func arguments(_ weights: BoundWeights) -> ConvolutionArguments {
        var arguments = arguments(weights.layerWeight(weight), order, bias: weights[bias])
        arguments.isFrozen = weights.weights.areTransformedOnce
        return arguments
    }

    /// The arguments for a weight with this layer's kernel, stride and padding.
    private func arguments(
        _ weight: LayerWeight, _ order: ChannelOrder, bias: Variable? = nil
    ) -> ConvolutionArguments {
        ConvolutionArguments(
            weight: weight.value, bias: bias ?? Self.noBias(of: weight), stride: stride, padding: padding,
            endPadding: endPadding, wrapsColumns: wrapsColumns, order: order, packed: weight.packed,
            version: weight.version)
    }

    private static func noBias(of weight: LayerWeight) -> Variable {
        Variable(Tensor(repeating: 0, Shape(weight.value.shape[0])))
    }
}

/// y = x Wᵀ + b, for features or for each token of a sequence.
package struct LinearLayer: Sendable {
    private let weight: Int
    private let bias: Int?

    /// Adds `name.weight` `[outputs, inputs]` and, with `hasBias`, `name.bias` `[outputs]` to the layout.
    package init(
        _ layout: inout ParameterLayout, _ name: String, inputs: Int, outputs: Int, hasBias: Bool = true,
        initializer: Initializer? = nil
    ) {
        let start = initializer ?? .uniform(bound: (1 / Float(inputs)).squareRoot())
        weight = layout.add(name + ".weight", [outputs, inputs], start)
        bias = hasBias ? layout.add(name + ".bias", [outputs], start) : nil
    }

    /// Shapes: x `[N, ..., inputs]`, result `[N, ..., outputs]`, of one type. Features `[N, inputs]` are float32.
    package func callAsFunction(_ x: Variable, _ weights: BoundWeights) -> Variable {
        x.shape.rank == 2 ? self(features: x, weights, adding: nil) : self(x, weights, adding: nil)
    }

    /// The same for features, plus `addend` if there is one: `[N, outputs]`, or one row for all. Only a layer with a bias takes one.
    package func callAsFunction(features x: Variable, _ weights: BoundWeights, adding addend: Variable?) -> Variable {
        var (bias, addend) = (bias.map { weights[$0] }, addend)
        if let own = bias, let row = addend, row.shape[0] < x.shape[0] {
            (bias, addend) = (add(own, reshape(row, own.shape)), nil)
        }
        let y = linear(x, weight: weights[weight], bias: bias, plus: addend)
        guard let adapter = weights.adapter(of: weight) else { return y }
        let features = reshape(x, Shape(x.shape[0], 1, x.shape[1]))
        let between = scale(Self.apply(adapter.down, to: features), by: adapter.scale)
        return add(y, reshape(Self.apply(adapter.up, to: between), y.shape))
    }

    /// The same for tokens `[N, ..., inputs]`, plus `addend` `[N, ..., outputs]` if there is one.
    package func callAsFunction(
        _ x: Variable, _ weights: BoundWeights, adding addend: consuming Variable?
    ) -> Variable {
        let y = Self.apply(weights.layerWeight(weight), to: x, bias: bias.map { weights[$0] }, adding: addend)
        guard let adapter = weights.adapter(of: weight) else { return y }
        let between = scale(Self.apply(adapter.down, to: x), by: adapter.scale)
        return Self.apply(adapter.up, to: between, adding: y)
    }

    private static func apply(
        _ weight: LayerWeight, to x: Variable, bias: Variable? = nil, adding addend: consuming Variable? = nil
    ) -> Variable {
        linear(
            x, weight: weight.value, bias: bias, packed: weight.packed, version: weight.version, adding: addend)
    }
}

/// Layer normalisation of each token.
package struct LayerNormalizationLayer: Sendable {
    private let weight: Int
    private let bias: Int
    private let epsilon: Float

    /// Adds `name.weight` (ones) and `name.bias` (zeros), `[channels]` each, to the layout.
    package init(_ layout: inout ParameterLayout, _ name: String, channels: Int, epsilon: Float = 1e-5) {
        weight = layout.add(name + ".weight", [channels], .ones)
        bias = layout.add(name + ".bias", [channels], .zeros)
        self.epsilon = epsilon
    }

    /// Shapes: x and result `[N, ..., channels]`, of one type.
    package func callAsFunction(_ x: Variable, _ weights: BoundWeights) -> Variable {
        layerNormalization(x, gamma: weights[weight], beta: weights[bias], epsilon: epsilon)
    }
}

/// Divides by the root of the mean square over the last axis, and multiplies by a weight (Zhang and Sennrich 2019).
package struct RMSNormalizationLayer: Sendable {
    private let weight: Int
    private let channels: Int
    private let epsilon: Float

    /// Adds `name.weight` `[channels]` (ones) to the layout.
    package init(_ layout: inout ParameterLayout, _ name: String, channels: Int, epsilon: Float) {
        weight = layout.add(name + ".weight", [channels], .ones)
        (self.channels, self.epsilon) = (channels, epsilon)
    }

    /// Shapes: x and result `[N, ..., K channels]`, of one type. Each of the K runs, such as a head, is normalised by itself.
    package func callAsFunction(_ x: Variable, _ weights: BoundWeights) -> Variable {
        let normalized = layerNormalization(
            reshape(x, Shape(x.value.count / channels, channels)), gamma: weights[weight],
            beta: Variable(Tensor(repeating: 0, Shape(channels))), epsilon: epsilon, centres: false)
        return reshape(normalized, x.shape)
    }
}

/// Group normalisation, with optional modulation and SiLU in the same pass.
package struct NormalizationLayer: Sendable {
    private let weight: Int
    private let bias: Int
    private let groups: Int
    private let epsilon: Float

    /// The usual number of groups for these networks: at most 32, with at least four channels in each.
    package static func groupCount(channels: Int) -> Int { min(32, channels / 4) }

    /// Adds `name.weight` (ones) and `name.bias` (zeros), `[channels]` each, to the layout.
    package init(
        _ layout: inout ParameterLayout, _ name: String, channels: Int, groups: Int? = nil, epsilon: Float = 1e-5
    ) {
        weight = layout.add(name + ".weight", [channels], .ones)
        bias = layout.add(name + ".bias", [channels], .zeros)
        self.groups = groups ?? Self.groupCount(channels: channels)
        self.epsilon = epsilon
    }

    /// Shapes: x and result `[N, H, W, channels]`.
    package func callAsFunction(_ x: Variable, _ weights: BoundWeights, activates: Bool) -> Variable {
        groupNormalization(x, arguments(weights, activates: activates))
    }

    /// The arguments for an operation that includes the normalisation and what follows it. Shape: modulation `[N, 2
    /// channels]`.
    package func arguments(
        _ weights: BoundWeights, modulation: Variable? = nil, activates: Bool
    ) -> NormalizationArguments {
        NormalizationArguments(
            gamma: weights[weight], beta: weights[bias], modulation: modulation, groups: groups, epsilon: epsilon,
            activates: activates)
    }
}
