import DMDDiffusion
import DMDKernels
import DMDTensors

/// diffusers' `UNet2DModel`, with its weights' names: the U-Net of Ho et al. 2020. It draws pictures without captions.
/// A noise level is a timestep.
struct UNet2D: UNet {
    let layout: ParameterLayout
    let features: [Feature]
    let embeddingChannels: Int
    private let configuration: UNet2DConfiguration
    private let timeEmbedding: EmbeddingLayers
    private let classTable: Int?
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
        classTable = configuration.classes.map { layout.add("class_embedding.weight", [$0, embedding], .zeros) }
        blocks = UNetBlocks(
            &layout, channels: channels, attends: configuration.attends, blocks: configuration.blocks,
            padsOnlyEnds: configuration.padsOnlyEnds
        ) { layout, place in
            let width = channels[place.level]
            let modulates = configuration.modulates == true
            // With scale_shift, diffusers leaves out the norm of the middle's attention.
            let attentionGroups = modulates && place.stage == "mid_block" ? nil : groups
            return Block(
                resnet: ResnetBlock(
                    &layout, "\(place.stage).resnets.\(place.index)", inputs: place.inputs, outputs: width,
                    embedding: embedding, groups: groups, epsilon: epsilon, modulates: modulates),
                attention: place.attends
                    ? PixelAttention(
                        &layout, "\(place.stage).attentions.\(place.index)", channels: width,
                        heads: width / (configuration.headChannels ?? width), groups: attentionGroups, epsilon: epsilon)
                    : nil)
        }
        outputLayers = OutputLayers(
            &layout, inputs: first, outputs: configuration.imageChannels, groups: groups, epsilon: epsilon)
        self.layout = layout
    }

    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let waves = positionalWaves(
            noiseLevels, channels: configuration.channels[0], shift: configuration.frequencyShift,
            order: configuration.cosinesFirst ? .cosineFirst : .sineFirst)
        let time = timeEmbedding(Variable(waves), weights)
        guard let classTable else { return Embedding(silu(time)) }
        let rows: [[Int]] = condition.labels.map { label in label.map { [$0] } ?? [] }
        return Embedding(silu(add(time, rowSums(weights[classTable], rows))))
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

/// A ``UNet2D`` of pictures that are not square. A discriminator reads only squares, so it gets the mean of the middle's pixels.
private struct OblongUNet2D: Backbone {
    let unet: UNet2D

    var layout: ParameterLayout { unet.layout }
    var features: [Feature] { unet.features.suffix(1).map { Feature(channels: $0.channels, resolution: 1) } }
    var embeddingChannels: Int { unet.embeddingChannels }

    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        unet.embed(noiseLevels, condition, weights)
    }

    func callAsFunction(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable] {
        let middles = wanted.flatMap { _ in unet.features.suffix(1) }
        let found = unet(x, embedding, features: middles, wantsOutput: wantsOutput, weights)
        let means = found.prefix(wanted.count).map { convert(meanOfPixels($0), to: $0.value.elementType) }
        return means + found.dropFirst(wanted.count)
    }
}

/// The U-Net of a folder that diffusers wrote for pictures without captions. The folder gives its shape, not the keys
/// of the configuration.
struct UNet2DFamily: NetworkFamily {
    let name = "unet2d"
    let isForeign = true, isReadFromFolder = true

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] {
        guard let unet = configuration.unet2D else { return [missingFolder] }
        // Many networks have one more row, for no class.
        if let rows = unet.classes, !(rows - 1...rows).contains(configuration.classes) {
            let problem = "the teacher has \(rows) classes, but the data \(configuration.classes)"
            return [NetworkFault("data.classes", "\(problem); give pictures with the classes of its training")]
        }
        return configuration.captionFaults
    }

    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone {
        guard let unet = configuration.unet2D else { preconditionFailure("UNet2DFamily: no folder was read") }
        if unet.width != nil { return OblongUNet2D(unet: UNet2D(unet)) }
        return UNet2D(unet)
    }
}
