import DMDDiffusion
import DMDKernels
import DMDTensors

/// The encoder and the decoder of EDM's U-Nets, under their published names.
struct EDMBlocks: Sendable {
    private struct EncoderBlock {
        let block: ResidualBlock
        /// The pyramid's step to this level. Its result is added to the block's.
        var pyramid: ConvolutionLayer?
    }

    private struct DecoderBlock {
        let block: ResidualBlock
        /// True if the block also reads the last output of the encoder that no block has read before.
        var joinsSkip = false
    }

    private let filter: ResamplingFilter
    private let input: ConvolutionLayer
    /// The blocks of each level.
    private var encoder: [[EncoderBlock]] = []
    /// From the coarsest level to the finest.
    private var decoder: [DecoderBlock] = []
    private let output: OutputLayers

    init(
        _ layout: inout ParameterLayout, _ configuration: NetworkConfiguration, _ style: ResidualBlock.Style,
        filter: ResamplingFilter = .box, hasPyramid: Bool = false
    ) {
        self.filter = filter
        let levels = Array(zip(configuration.resolutions, configuration.levelChannels))
        var current = style == .adm ? configuration.levelChannels[0] : configuration.channels
        func block(
            _ name: String, skip: Int = 0, outputs: Int, attends: Bool = false, resampling: ResolutionChange? = nil
        ) -> ResidualBlock {
            defer { current = outputs }
            return ResidualBlock(
                &layout, name, configuration, style, inputs: current + skip, outputs: outputs, attends: attends,
                resampling: resampling)
        }

        let size = "\(configuration.resolution)x\(configuration.resolution)"
        input = ConvolutionLayer(
            &layout, "model.enc.\(size)_conv", inputs: configuration.imageChannels, outputs: current, kernel: 3,
            wrapsColumns: configuration.wrapsColumns)
        var skips = [current]
        var pyramidChannels = configuration.imageChannels
        for (resolution, channels) in levels {
            let name = "model.enc.\(resolution)x\(resolution)"
            var level: [EncoderBlock] = []
            if !encoder.isEmpty {
                level.append(EncoderBlock(block: block(name + "_down", outputs: current, resampling: .down(filter))))
                skips.append(current)
                if hasPyramid {
                    // Computed with a margin, for the filter that follows.
                    level[0].pyramid = ConvolutionLayer(
                        &layout, name + "_aux_residual", inputs: pyramidChannels, outputs: current, kernel: 3,
                        padding: 1 + filter.reach)
                    pyramidChannels = current
                }
            }
            let attends = configuration.attentionResolutions.contains(resolution)
            for index in 0..<configuration.blocks {
                level.append(EncoderBlock(block: block("\(name)_block\(index)", outputs: channels, attends: attends)))
                skips.append(current)
            }
            encoder.append(level)
        }

        for (resolution, channels) in levels.reversed() {
            let name = "model.dec.\(resolution)x\(resolution)"
            if decoder.isEmpty {
                decoder.append(DecoderBlock(block: block(name + "_in0", outputs: current, attends: true)))
                decoder.append(DecoderBlock(block: block(name + "_in1", outputs: current)))
            } else {
                decoder.append(DecoderBlock(block: block(name + "_up", outputs: current, resampling: .up(filter))))
            }
            for index in 0...configuration.blocks {
                // In Song's decoder, only the last block of a level has attention.
                let mayAttend = style == .adm || index == configuration.blocks
                let attends = mayAttend && configuration.attentionResolutions.contains(resolution)
                let made = block("\(name)_block\(index)", skip: skips.removeLast(), outputs: channels, attends: attends)
                decoder.append(DecoderBlock(block: made, joinsSkip: true))
            }
        }
        let prefix = style == .adm ? "model.out" : "model.dec.\(size)_aux"
        output = OutputLayers(
            norm: NormalizationLayer(&layout, prefix + "_norm", channels: current, epsilon: style.epsilon),
            convolution: ConvolutionLayer(
                &layout, prefix + "_conv", inputs: current, outputs: configuration.imageChannels, kernel: 3,
                wrapsColumns: configuration.wrapsColumns, startsAtZero: true))
    }

    func encode(_ x: Variable, _ embedding: Embedding, levels: Int, _ weights: BoundWeights) -> [Variable] {
        var stream = input(x, weights)
        var pyramid = x
        var outputs = [stream]
        for entry in encoder.prefix(levels).joined() {
            stream = entry.block(stream, embedding, weights)
            if let convolution = entry.pyramid {
                let level = downsampleWithMargin(convolution(pyramid, weights), filter)
                stream = scale(add(stream, level), by: ResidualBlock.halfPower)
                pyramid = stream
            }
            outputs.append(stream)
        }
        return outputs
    }

    /// Shapes: outputs, finest first, each `[N, h, w, channels]`, embedding `[N, E]`; result `[N, H, W, C]`, float32.
    func decode(_ outputs: consuming [Variable], _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
        guard var stream = outputs.last else { preconditionFailure("EDMBlocks: no output of an encoder") }
        for entry in decoder {
            if entry.joinsSkip { stream = concatenate(stream, outputs.removeLast()) }
            stream = entry.block(stream, embedding, weights)
        }
        return output(stream, weights, as: .float32)
    }
}
