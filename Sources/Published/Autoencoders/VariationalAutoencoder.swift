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
    private let encoder: Coder
    private let outputMoments: ConvolutionLayer?
    private let inputLatents: ConvolutionLayer?
    private let decoder: Coder

    package init(_ configuration: AutoencoderConfiguration) {
        pixelsPerLatent = configuration.pixelsPerLatent
        (scalingFactor, shiftFactor) = (Float(configuration.scalingFactor), Float(configuration.shiftFactor))
        let latents = configuration.latentChannels
        var layout = ParameterLayout()
        encoder = Coder(&layout, configuration, encodes: true)
        func pointwise(_ name: String, _ channels: Int) -> ConvolutionLayer {
            ConvolutionLayer(&layout, name, inputs: channels, outputs: channels, kernel: 1)
        }
        outputMoments = configuration.hasQuantConvolution ? pointwise("quant_conv", 2 * latents) : nil
        inputLatents = configuration.hasPostQuantConvolution ? pointwise("post_quant_conv", latents) : nil
        decoder = Coder(&layout, configuration, encodes: false)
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
            return [decoder(inputLatents?(read, weights) ?? read, weights, as: .float32)]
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
    package func checkWeights(_ files: [SafetensorsFile]) throws(CheckpointError) {
        try NetworkWeights.places(of: layout, in: files, storedName: AttentionLayer.Names.stored(in: files))
    }
}

/// One half of the autoencoder. The encoder has levels with residual blocks, each at half the resolution of the one before, and
/// then a middle. The decoder has the same in reverse order, with one more block in each level.
private struct Coder: Sendable {
    private enum Layer {
        case convolution(ConvolutionLayer)
        case block(ResnetBlock)
        case attention(PixelAttention)
        /// Twice the resolution.
        case doubling
    }

    private let layers: [Layer]
    private let output: OutputLayers

    init(_ layout: inout ParameterLayout, _ configuration: AutoencoderConfiguration, encodes: Bool) {
        // The epsilon of all norms here; most in the U-Net have 1e-5.
        let epsilon: Float = 1e-6
        let (latents, groups) = (configuration.latentChannels, configuration.normGroups)
        let (prefix, inputs, outputs) = encodes ? ("encoder.", 3, 2 * latents) : ("decoder.", latents, 3)
        let levels = encodes ? configuration.channels : Array(configuration.channels.reversed())
        var current = levels[0]
        var layers: [Layer] = []
        func addConvolution(_ name: String, inputs: Int, halves: Bool = false) {
            let convolution = ConvolutionLayer(
                &layout, prefix + name, inputs: inputs, outputs: current, kernel: 3, stride: halves ? 2 : 1,
                padding: halves ? 0 : nil, endPadding: halves ? 1 : nil)
            layers.append(.convolution(convolution))
        }
        func addBlocks(_ name: String, count: Int, channels: Int) {
            for index in 0..<count {
                let block = ResnetBlock(
                    &layout, "\(prefix)\(name).resnets.\(index)", inputs: current, outputs: channels, embedding: nil,
                    groups: groups, epsilon: epsilon)
                layers.append(.block(block))
                current = channels
            }
        }
        /// A residual block, attention of the pixels to each other, and another residual block.
        func addMiddle() {
            addBlocks("mid_block", count: 2, channels: current)
            let attention = PixelAttention(
                &layout, prefix + "mid_block.attentions.0", channels: current, heads: 1, groups: groups,
                epsilon: epsilon)
            layers.insert(.attention(attention), at: layers.count - 1)
        }

        addConvolution("conv_in", inputs: inputs)
        if encodes {
            for (index, channels) in levels.enumerated() {
                addBlocks("down_blocks.\(index)", count: configuration.blocks, channels: channels)
                if index == levels.count - 1 { break }
                addConvolution("down_blocks.\(index).downsamplers.0.conv", inputs: channels, halves: true)
            }
            addMiddle()
        } else {
            addMiddle()
            for (index, channels) in levels.enumerated() {
                addBlocks("up_blocks.\(index)", count: configuration.blocks + 1, channels: channels)
                if index == levels.count - 1 { break }
                layers.append(.doubling)
                addConvolution("up_blocks.\(index).upsamplers.0.conv", inputs: channels)
            }
        }
        self.layers = layers
        output = OutputLayers(
            &layout, prefix: prefix, inputs: current, outputs: outputs, groups: groups, epsilon: epsilon)
    }

    func callAsFunction(_ x: Variable, _ weights: BoundWeights, as type: DMDKernels.ElementType? = nil) -> Variable {
        var x = x
        for layer in layers {
            switch layer {
            case .convolution(let convolution): x = convolution(x, weights)
            case .block(let block): x = block(x, weights)
            case .attention(let attention): x = attention(x, weights)
            case .doubling: x = resample(x, .up(.box))
            }
        }
        return output(x, weights, as: type)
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
    package init(_ file: JSONFile, isShifted: Bool = false) throws(ModelFolderError) {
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
