package import DMDFiles
package import DMDKernels
import DMDModels
package import DMDTensors
import Glibc

/// The autoencoder of Stable Diffusion (Rombach et al. 2022): diffusers' `AutoencoderKL`, with its weights' names.
package struct VariationalAutoencoder: Sendable {
    package let layout: ParameterLayout
    private let pixelsPerLatent: Int
    private let scalingFactor: Float, shiftFactor: Float
    private let encoder: Encoder
    private let outputMoments: ConvolutionLayer?
    private let inputLatents: ConvolutionLayer?
    private let decoder: Decoder

    package init(_ configuration: AutoencoderConfiguration) {
        pixelsPerLatent = configuration.pixelsPerLatent
        (scalingFactor, shiftFactor) = (Float(configuration.scalingFactor), Float(configuration.shiftFactor))
        let latents = configuration.latentChannels
        var layout = ParameterLayout()
        encoder = Encoder(&layout, configuration)
        func pointwise(_ name: String, _ channels: Int) -> ConvolutionLayer {
            ConvolutionLayer(&layout, name, inputs: channels, outputs: channels, kernel: 1, padding: 0)
        }
        outputMoments = configuration.hasQuantConvolution ? pointwise("quant_conv", 2 * latents) : nil
        inputLatents = configuration.hasPostQuantConvolution ? pointwise("post_quant_conv", latents) : nil
        decoder = Decoder(&layout, configuration)
        self.layout = layout
    }

    /// The latents of images in -1...1, drawn from their distribution with unit noise.
    ///
    /// Formula: f (mean + e^(v/2) noise - shift), f the scaling factor and v the logarithm of the variance, held in -30...20.
    /// `noise` makes unit noise of a shape. Shapes: images `[N, H, W, 3]`, noise and result `[N, h, w, C]`.
    package func encode(_ images: Tensor, noise: (Shape) -> Tensor, _ weights: NetworkWeights) -> Tensor {
        let moments = moments(Variable(images), .frozen(weights)).value
        let channels = moments.shape[3] / 2
        let noise = noise(Shape(moments.shape[0], moments.shape[1], moments.shape[2], channels))
        let values = noise.buffer.enumerated().map { index, noise in
            let place = index / channels * 2 * channels + index % channels
            let (mean, logVariance) = (moments.buffer[place], moments.buffer[place + channels])
            return scalingFactor * (mean + exp(min(max(logVariance, -30), 20) / 2) * noise - shiftFactor)
        }
        return Tensor(values, noise.shape)
    }

    /// Images `[N, H, W, 3]`, about in -1...1, of latents `[N, h, w, C]` as ``encode(_:noise:_:)`` gives them.
    package func decode(_ latents: Tensor, _ weights: NetworkWeights) -> Tensor {
        let unscaled = Tensor(latents.elements.map { $0 * (1 / scalingFactor) + shiftFactor }, latents.shape)
        return images(Variable(unscaled), .frozen(weights)).value
    }

    /// The means of the latents, and in the second half of the channels the logarithms of their variances; nothing is
    /// scaled.
    ///
    /// Shapes: images `[N, H, W, 3]`, result `[N, h, w, 2C]`. Traps: if a side is not a multiple of the pixels per
    /// latent.
    package func moments(_ images: Variable, _ weights: BoundWeights) -> Variable {
        precondition(
            images.shape[1].isMultiple(of: pixelsPerLatent) && images.shape[2].isMultiple(of: pixelsPerLatent),
            "VariationalAutoencoder: images \(images.shape), but sides must be multiples of \(pixelsPerLatent)")
        return weights.compute("encoder", [images]) { images, weights in
            let encoded = encoder(convert(images[0], to: weights.precision), weights)
            return [outputMoments?(encoded, weights, as: .float32) ?? convert(encoded, to: .float32)]
        }[0]
    }

    /// Images of latents that are not scaled. Shapes as in ``decode(_:_:)``.
    package func images(_ latents: Variable, _ weights: BoundWeights) -> Variable {
        weights.compute("decoder", [latents]) { latents, weights in
            let read = convert(latents[0], to: weights.precision)
            return [decoder(inputLatents?(read, weights) ?? read, weights)]
        }[0]
    }
}

extension VariationalAutoencoder {
    /// Reads the weights from files that diffusers wrote.
    ///
    /// Throws `mismatch` if they have other tensors than this autoencoder.
    package func loadWeights(
        _ files: [SafetensorsFile], precision: DMDKernels.ElementType = .float32
    ) throws(CheckpointError) -> NetworkWeights {
        try NetworkWeights(layout, precision: precision, files, storedName: AttentionLayer.Names.stored(in: files))
    }

    /// Throws the same errors as `loadWeights`, but reads no weights.
    func checkWeights(_ files: [SafetensorsFile]) throws(CheckpointError) {
        try NetworkWeights.places(of: layout, in: files, storedName: AttentionLayer.Names.stored(in: files))
    }
}

/// Levels with residual blocks, each at half the resolution of the one before.
private struct Encoder: Sendable {
    private let input: ConvolutionLayer
    private let levels: [(blocks: [ResnetBlock], halving: ConvolutionLayer?)]
    private let middle: MiddleBlocks
    private let output: OutputLayers

    init(_ layout: inout ParameterLayout, _ configuration: AutoencoderConfiguration) {
        var current = configuration.channels[0]
        input = ConvolutionLayer(&layout, "encoder.conv_in", inputs: 3, outputs: current, kernel: 3, padding: 1)
        var levels: [(blocks: [ResnetBlock], halving: ConvolutionLayer?)] = []
        for (index, channels) in configuration.channels.enumerated() {
            let name = "encoder.down_blocks.\(index)"
            let blocks = ResnetBlock.row(
                &layout, name, count: configuration.blocks, inputs: current, outputs: channels,
                groups: configuration.normGroups)
            current = channels
            let isLast = index == configuration.channels.count - 1
            let halving =
                isLast
                ? nil
                : ConvolutionLayer(
                    &layout, name + ".downsamplers.0.conv", inputs: channels, outputs: channels, kernel: 3, stride: 2,
                    padding: 0, endPadding: 1)
            levels.append((blocks, halving))
        }
        self.levels = levels
        middle = MiddleBlocks(&layout, "encoder", channels: current, groups: configuration.normGroups)
        output = OutputLayers(
            &layout, "encoder", inputs: current, outputs: 2 * configuration.latentChannels,
            groups: configuration.normGroups)
    }

    func callAsFunction(_ x: Variable, _ weights: BoundWeights) -> Variable {
        var x = input(x, weights)
        for (blocks, halving) in levels {
            for block in blocks { x = block(x, weights) }
            if let halving { x = halving(x, weights) }
        }
        return output(middle(x, weights), weights)
    }
}

/// The same in reverse order, with one more block in each level.
private struct Decoder: Sendable {
    private let input: ConvolutionLayer
    private let middle: MiddleBlocks
    private let levels: [(blocks: [ResnetBlock], afterDoubling: ConvolutionLayer?)]
    private let output: OutputLayers

    init(_ layout: inout ParameterLayout, _ configuration: AutoencoderConfiguration) {
        var current = configuration.channels[configuration.channels.count - 1]
        input = ConvolutionLayer(
            &layout, "decoder.conv_in", inputs: configuration.latentChannels, outputs: current, kernel: 3, padding: 1)
        middle = MiddleBlocks(&layout, "decoder", channels: current, groups: configuration.normGroups)
        var levels: [(blocks: [ResnetBlock], afterDoubling: ConvolutionLayer?)] = []
        for (index, channels) in configuration.channels.reversed().enumerated() {
            let name = "decoder.up_blocks.\(index)"
            let blocks = ResnetBlock.row(
                &layout, name, count: configuration.blocks + 1, inputs: current, outputs: channels,
                groups: configuration.normGroups)
            current = channels
            let isLast = index == configuration.channels.count - 1
            let convolution =
                isLast
                ? nil
                : ConvolutionLayer(
                    &layout, name + ".upsamplers.0.conv", inputs: channels, outputs: channels, kernel: 3, padding: 1)
            levels.append((blocks, convolution))
        }
        self.levels = levels
        output = OutputLayers(&layout, "decoder", inputs: current, outputs: 3, groups: configuration.normGroups)
    }

    func callAsFunction(_ x: Variable, _ weights: BoundWeights) -> Variable {
        var x = middle(input(x, weights), weights)
        for (blocks, afterDoubling) in levels {
            for block in blocks { x = block(x, weights) }
            if let afterDoubling { x = afterDoubling(resample(x, .up(.box)), weights) }
        }
        return output(x, weights, as: .float32)
    }
}

/// A residual block, attention of the pixels to each other, and another residual block.
private struct MiddleBlocks: Sendable {
    private let blocks: [ResnetBlock]
    private let attention: PixelAttention

    init(_ layout: inout ParameterLayout, _ coder: String, channels: Int, groups: Int) {
        let name = coder + ".mid_block"
        blocks = ResnetBlock.row(&layout, name, count: 2, inputs: channels, outputs: channels, groups: groups)
        attention = PixelAttention(
            &layout, name + ".attentions.0", channels: channels, heads: 1, groups: groups, epsilon: normEpsilon)
    }

    /// Shapes: x and the result `[N, H, W, channels]`.
    func callAsFunction(_ x: Variable, _ weights: BoundWeights) -> Variable {
        blocks[1](attention(blocks[0](x, weights), weights), weights)
    }
}

/// Group normalisation, SiLU and a convolution.
private struct OutputLayers: Sendable {
    private let norm: NormalizationLayer
    private let convolution: ConvolutionLayer

    init(_ layout: inout ParameterLayout, _ coder: String, inputs: Int, outputs: Int, groups: Int) {
        norm = NormalizationLayer(
            &layout, coder + ".conv_norm_out", channels: inputs, groups: groups, epsilon: normEpsilon)
        convolution = ConvolutionLayer(
            &layout, coder + ".conv_out", inputs: inputs, outputs: outputs, kernel: 3, padding: 1)
    }

    /// Shapes: x `[N, H, W, inputs]`, result `[N, H, W, outputs]`, by default of the type of x.
    func callAsFunction(_ x: Variable, _ weights: BoundWeights, as type: DMDKernels.ElementType? = nil) -> Variable {
        convolution(x, after: norm.arguments(weights, activates: true), weights, as: type)
    }
}

/// The epsilon of all norms here; most in the U-Net have 1e-5.
private let normEpsilon: Float = 1e-6

extension ResnetBlock {
    /// Blocks without embedding, one after the other.
    fileprivate static func row(
        _ layout: inout ParameterLayout, _ name: String, count: Int, inputs: Int, outputs: Int, groups: Int
    ) -> [ResnetBlock] {
        (0..<count).map {
            ResnetBlock(
                &layout, "\(name).resnets.\($0)", inputs: $0 == 0 ? inputs : outputs, outputs: outputs, embedding: nil,
                groups: groups, epsilon: normEpsilon)
        }
    }
}

/// The shape of Stable Diffusion's autoencoder, as `vae/config.json` has it.
package struct AutoencoderConfiguration: Sendable, Equatable {
    package let latentChannels: Int
    /// Channels at each resolution, finest first; each halves the resolution of the one before.
    package let channels: [Int]
    /// Residual blocks at each resolution of the encoder; the decoder has one more.
    package let blocks: Int
    package let normGroups: Int
    /// Latents are the encoder's output times this, which gives them about unit variance.
    package let scalingFactor: Double
    /// This is subtracted before.
    package var shiftFactor = 0.0
    /// The 1x1 convolutions after the encoder and before the decoder.
    package var hasQuantConvolution = true, hasPostQuantConvolution = true
    /// How many pixels a latent has along a side.
    package var pixelsPerLatent: Int { 1 << (channels.count - 1) }
}

extension AutoencoderConfiguration {
    /// `isShifted` says whether diffusers' pipeline applies `shift_factor`.
    init(_ file: JSONFile, isShifted: Bool = false) throws(ModelFolderError) {
        channels = try file.counts("block_out_channels")
        try file.require([
            "down_block_types": .list(channels.map { _ in "DownEncoderBlock2D" }),
            "up_block_types": .list(channels.map { _ in "UpDecoderBlock2D" }),
        ])
        try file.require(
            [
                "act_fn": "silu", "in_channels": 3, "latents_mean": .null, "latents_std": .null,
                "mid_block_add_attention": true, "out_channels": 3,
            ], orAbsent: true)
        if !isShifted { try file.require(["shift_factor": .null], orAbsent: true) }
        shiftFactor = try file.number("shift_factor", in: -100...100) ?? 0
        hasQuantConvolution = try file.flag("use_quant_conv", default: true)
        hasPostQuantConvolution = try file.flag("use_post_quant_conv", default: true)
        latentChannels = try file.count("latent_channels")
        blocks = try file.count("layers_per_block")
        normGroups = try file.divisor("norm_num_groups", of: channels)
        switch file["scaling_factor"] {
        case nil: scalingFactor = 0.18215
        case .number(let factor) where factor > 0: scalingFactor = factor
        default: throw file.refusal("scaling_factor", supported: "a number above 0")
        }
    }
}
