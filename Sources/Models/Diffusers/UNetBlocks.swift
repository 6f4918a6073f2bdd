package import DMDTensors

/// The blocks of a U-Net in the order and with the names of diffusers: an encoder, a middle, and a decoder that also
/// reads the outputs of the encoder.
package struct UNetBlocks<Block: Sendable>: Sendable {
    /// Where a block stands.
    package struct Place {
        /// The beginning of its name, such as `down_blocks.0`, and its number there.
        package let stage: String
        package let index: Int
        /// The channels that it reads.
        package let inputs: Int
        /// Its level; 0 is the finest. The middle belongs to the coarsest.
        package let level: Int
        package let attends: Bool
    }

    /// Blocks of one resolution, and the convolution on the way to the next.
    private struct Stage {
        let blocks: [Block]
        let resampling: ConvolutionLayer?
    }

    private let encoder: [Stage]
    private let middle: [Block]
    private let decoder: [Stage]

    /// `channels` and `attends` describe the levels, finest first. Each has `blocks` blocks in the encoder, and one
    /// more in the decoder. The first block of the middle always attends. With `padsOnlyEnds`, the convolutions that
    /// halve images pad them below and to the right alone.
    package init(
        _ layout: inout ParameterLayout, channels: [Int], attends: [Bool], blocks: Int, padsOnlyEnds: Bool = false,
        makeBlock: (inout ParameterLayout, Place) -> Block
    ) {
        let last = channels.count - 1
        var current = channels[0]
        func block(
            _ layout: inout ParameterLayout, _ stage: String, _ index: Int, skip: Int = 0, level: Int, attends: Bool
        ) -> Block {
            let place = Place(stage: stage, index: index, inputs: current + skip, level: level, attends: attends)
            current = channels[level]
            return makeBlock(&layout, place)
        }
        var skips = [current]
        var encoder: [Stage] = []
        for level in channels.indices {
            let name = "down_blocks.\(level)"
            let made = (0..<blocks).map { block(&layout, name, $0, level: level, attends: attends[level]) }
            let halving =
                level == last
                ? nil
                : ConvolutionLayer(
                    &layout, name + ".downsamplers.0.conv", inputs: current, outputs: current, kernel: 3, stride: 2,
                    padding: padsOnlyEnds ? 0 : 1, endPadding: padsOnlyEnds ? 1 : nil)
            skips += Array(repeating: current, count: blocks + (level == last ? 0 : 1))
            encoder.append(Stage(blocks: made, resampling: halving))
        }
        middle = [true, false].enumerated().map { block(&layout, "mid_block", $0, level: last, attends: $1) }
        var decoder: [Stage] = []
        for (stage, level) in channels.indices.reversed().enumerated() {
            let name = "up_blocks.\(stage)"
            let made = (0...blocks).map {
                block(&layout, name, $0, skip: skips.removeLast(), level: level, attends: attends[level])
            }
            let afterDoubling =
                level == 0
                ? nil
                : ConvolutionLayer(&layout, name + ".upsamplers.0.conv", inputs: current, outputs: current, kernel: 3)
            decoder.append(Stage(blocks: made, resampling: afterDoubling))
        }
        (self.encoder, self.decoder) = (encoder, decoder)
    }

    /// The outputs of the encoder's first levels for the decoder. The last one of all is that of the middle. `compute`
    /// applies a block.
    package func encode(
        _ x: Variable, levels: Int, _ weights: BoundWeights, _ compute: (Block, Variable) -> Variable
    ) -> [Variable] {
        var stream = x
        var outputs = [x]
        for (level, stage) in encoder.prefix(levels).enumerated() {
            for block in stage.blocks {
                stream = compute(block, stream)
                outputs.append(stream)
            }
            if let halving = stage.resampling, level + 1 < levels {
                stream = halving(stream, weights)
                outputs.append(stream)
            }
        }
        guard levels == encoder.count else { return outputs }
        for block in middle { stream = compute(block, stream) }
        return outputs + [stream]
    }

    /// The stages of the decoder; 0 is the coarsest.
    package var decoderStages: Range<Int> { decoder.indices }

    /// Computes a stage of the decoder. Its output takes the place of those that it reads.
    package func decode(
        stage: Int, _ outputs: inout [Variable], _ weights: BoundWeights, _ compute: (Block, Variable) -> Variable
    ) {
        var stream = outputs.removeLast()
        for block in decoder[stage].blocks {
            stream = compute(block, concatenate(stream, outputs.removeLast()))
        }
        if let afterDoubling = decoder[stage].resampling {
            stream = afterDoubling(resample(stream, .up(.box)), weights)
        }
        outputs.append(stream)
    }
}

/// diffusers' `TimestepEmbedding`: two linear layers with SiLU between them.
package struct EmbeddingLayers: Sendable {
    private let linear1: LinearLayer
    private let linear2: LinearLayer

    package init(_ layout: inout ParameterLayout, _ name: String, inputs: Int, outputs: Int) {
        linear1 = LinearLayer(&layout, name + ".linear_1", inputs: inputs, outputs: outputs)
        linear2 = LinearLayer(&layout, name + ".linear_2", inputs: outputs, outputs: outputs)
    }

    /// Shapes: x `[N, inputs]`, result `[N, outputs]`.
    package func callAsFunction(_ x: Variable, _ weights: BoundWeights) -> Variable {
        linear2(silu(linear1(x, weights)), weights)
    }
}
