import DMDDiffusion
import DMDKernels
import DMDTensors

/// diffusers' `UNet2DModel`, with its weights' names: the U-Net of Ho et al. 2020. It draws pictures without labels or
/// captions. A noise level is a timestep, 0...999.
struct UNet2D: UNet {
    let layout: ParameterLayout
    let features: [Feature]
    let embeddingChannels: Int
    private let configuration: UNet2DConfiguration
    private let timeEmbedding: EmbeddingLayers
    private let inputConvolution: ConvolutionLayer
    private let blocks: UNetBlocks<Block>
    private let outputLayers: OutputLayers

    private struct Block: Sendable {
        let resnet: ResnetBlock
        let attention: PixelAttention?
    }

    init(_ configuration: UNet2DConfiguration) {
        self.configuration = configuration
        let channels = configuration.channels
        let first = channels[0]
        let (groups, epsilon) = (configuration.normGroups, configuration.normEpsilon)
        features = Self.features(resolution: configuration.resolution, channels: channels)
        let embedding = 4 * first
        embeddingChannels = embedding

        var layout = ParameterLayout()
        inputConvolution = ConvolutionLayer(
            &layout, "conv_in", inputs: configuration.imageChannels, outputs: first, kernel: 3)
        timeEmbedding = EmbeddingLayers(&layout, "time_embedding", inputs: first, outputs: embedding)
        blocks = UNetBlocks(
            &layout, channels: channels, attends: configuration.attends, blocks: configuration.blocks,
            padsOnlyEnds: configuration.padsOnlyEnds
        ) { layout, place in
            let width = channels[place.level]
            return Block(
                resnet: ResnetBlock(
                    &layout, "\(place.stage).resnets.\(place.index)", inputs: place.inputs, outputs: width,
                    embedding: embedding, groups: groups, epsilon: epsilon),
                attention: place.attends
                    ? PixelAttention(
                        &layout, "\(place.stage).attentions.\(place.index)", channels: width,
                        heads: width / (configuration.headChannels ?? width), groups: groups, epsilon: epsilon) : nil)
        }
        outputLayers = OutputLayers(
            &layout, inputs: first, outputs: configuration.imageChannels, groups: groups, epsilon: epsilon)
        self.layout = layout
    }

    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let waves = positionalWaves(
            noiseLevels, channels: configuration.channels[0], shift: configuration.frequencyShift,
            order: configuration.cosinesFirst ? .cosineFirst : .sineFirst)
        return Embedding(silu(timeEmbedding(Variable(waves), weights)))
    }

    func encode(_ x: Variable, _ embedding: Embedding, levels: Int, _ weights: BoundWeights) -> [Variable] {
        blocks.encode(inputConvolution(x, weights), levels: levels, weights) { output(of: $0, $1, embedding, weights) }
    }

    func decode(_ outputs: consuming [Variable], _ embedding: Embedding, _ weights: BoundWeights) -> Variable {
        for stage in blocks.decoderStages {
            blocks.decode(stage: stage, &outputs, weights) { output(of: $0, $1, embedding, weights) }
        }
        return outputLayers(outputs.removeLast(), weights, as: .float32)
    }

    private func output(
        of block: Block, _ x: Variable, _ embedding: Embedding, _ weights: BoundWeights
    ) -> Variable {
        let stream = block.resnet(x, embedding: embedding.vector, weights)
        return block.attention.map { $0(stream, weights) } ?? stream
    }
}

/// The U-Net of a folder that diffusers wrote for pictures without captions. The folder gives its shape, not the keys
/// of the configuration.
struct UNet2DFamily: NetworkFamily {
    let name = "unet2d"
    let isForeign = true, isReadFromFolder = true

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] {
        configuration.unet2D == nil ? [missingFolder] : configuration.captionFaults
    }

    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone {
        guard let unet = configuration.unet2D else { preconditionFailure("UNet2DFamily: no folder was read") }
        return UNet2D(unet)
    }
}
