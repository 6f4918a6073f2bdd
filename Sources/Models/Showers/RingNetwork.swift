import DMDDiffusion
import DMDKernels
import DMDTensors

/// A network for showers in round layers: `network.type: rings`. It makes the cells, given the energy of each layer.
///
/// A shower is an image of layers and angles, with the rings as channels. The last angle touches the first, so a turned input
/// gives the turned output.
///
///     x, hit, excess, x at the opposite angle → linear → blocks → offset + gain x
///     block: h + linear(SiLU(modulated norm(convolution(h)))), normalised and modulated layer by layer
///
/// After the first block, each angle gets its mean over all layers, because a shower leans to one side as a whole. The layers
/// share all weights. With a table of positions, each layer would have a small fixed fault of its own, which a classifier finds.
struct RingNetwork: Backbone {
    let layout: ParameterLayout
    /// One: the mean and the mean square of each channel after the first block.
    let features: [Feature]
    var embeddingChannels: Int { map.channels }

    private let layers: Int, angles: Int, rings: Int, channels: Int
    /// The rings, filled up to a multiple of 16, which the fastest kernels need.
    private let lanes: Int
    private let timeScale: Float
    private let padded: Selection, opposite: Selection, limits: Selection, cells: Selection
    private let map: EmbeddingMap
    private let layerInput: LinearLayer, layerHidden: LinearLayer, input: LinearLayer
    private let blocks: [Block]
    private let depthMean: LinearLayer
    private let anglePositions: Int?
    private let offset: LinearLayer, gain: LinearLayer

    private struct Block {
        private let mix: ConvolutionLayer, modulation: LinearLayer, norm: NormalizationLayer, output: ConvolutionLayer

        init(_ layout: inout ParameterLayout, _ name: String, channels: Int, embedding: Int) {
            mix = ConvolutionLayer(
                &layout, name + ".mix", inputs: channels, outputs: channels, kernel: 3, wrapsColumns: true)
            modulation = LinearLayer(
                &layout, name + ".affine", inputs: embedding + channels, outputs: 2 * channels, initializer: .zeros)
            norm = NormalizationLayer(&layout, name + ".norm", channels: channels, groups: 1)
            output = ConvolutionLayer(
                &layout, name + ".output", inputs: channels, outputs: channels, kernel: 1, startsAtZero: true,
                isMatrix: true)
        }

        /// Shapes: x `[N, layers, angles, C]`, embedding `[N layers, 1, 1, E]`.
        func callAsFunction(_ x: Variable, _ embedding: Variable, _ weights: BoundWeights) -> Variable {
            let byLayer = Shape(embedding.shape[0], 1, x.shape[2], x.shape[3])
            let (mixed, own) = (reshape(mix(x, weights), byLayer), reshape(x, byLayer))
            let factors = reshape(
                modulation(concatenate(embedding, meanOfPixels(own)), weights), Shape(byLayer[0], 2 * x.shape[3]))
            let normalization = norm.arguments(weights, modulation: factors, activates: true)
            return reshape(output(mixed, after: normalization, weights, adding: own), x.shape)
        }
    }

    init(_ configuration: NetworkConfiguration) {
        var layout = ParameterLayout()
        let (layers, angles, rings) = (
            configuration.arraySizes[0], configuration.arraySizes[1], configuration.arraySizes[2]
        )
        let (channels, lanes) = (configuration.channels, rings + (-rings & 15))
        (self.layers, self.angles, self.rings, self.channels, self.lanes) = (layers, angles, rings, channels, lanes)
        timeScale = configuration.slowWaveScale
        features = [Feature(channels: 2 * channels, resolution: 1)]
        func ringPlaces(rows: Int, of width: Int) -> [Int?] {
            (0..<rows * lanes).map { $0 % lanes < rings ? $0 / lanes * width + $0 % lanes : nil }
        }
        let (pixels, known) = (layers * angles, LayerNumbers.count(rings: rings) + LayerNumbers.depthCount)
        padded = Selection(ringPlaces(rows: pixels, of: rings), of: pixels * rings)
        limits = Selection(ringPlaces(rows: layers, of: known), of: layers * known)
        cells = Selection((0..<pixels * rings).map { $0 / rings * lanes + $0 % rings }, of: pixels * lanes)
        opposite = Selection(
            (0..<pixels).map { $0 / angles * angles + ($0 + angles / 2) % angles }, of: pixels, width: lanes)

        // The weights are added in the order in which a pass reads them.
        var whole = configuration
        whole.numberCount -= LayerNumbers.count(in: configuration.arraySizes)
        map = EmbeddingMap(&layout, whole)
        let embedding = map.channels
        layerInput = LinearLayer(&layout, "model.layers.input", inputs: known, outputs: embedding)
        layerHidden = LinearLayer(&layout, "model.layers.hidden", inputs: embedding, outputs: embedding)
        input = LinearLayer(&layout, "model.input", inputs: 4 * lanes, outputs: channels)
        let first = Block(&layout, "model.block0", channels: channels, embedding: embedding)
        depthMean = LinearLayer(&layout, "model.depth_mean", inputs: channels, outputs: channels, hasBias: false)
        anglePositions = configuration.knowsAngles ? layout.add("model.angles", [angles * channels], .zeros) : nil
        blocks =
            [first]
            + (1..<configuration.blocks).map {
                Block(&layout, "model.block\($0)", channels: channels, embedding: embedding)
            }
        offset = LinearLayer(&layout, "model.offset", inputs: channels, outputs: lanes, initializer: .zeros)
        gain = LinearLayer(&layout, "model.gain", inputs: channels, outputs: lanes, initializer: .zeros)
        self.layout = layout
    }

    /// The text has a row for each layer: its ``LayerNumbers``, then its depth.
    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let count = LayerNumbers.count(rings: rings)
        let depths = (0..<layers).map { LayerNumbers.depth($0, of: layers) }
        var rows: [Float] = []
        for numbers in condition.numbers {
            let own =
                numbers.isEmpty ? [Float](repeating: 0, count: layers * count)[...] : numbers.suffix(layers * count)
            for layer in 0..<layers {
                rows += own.dropFirst(layer * count).prefix(count)
                rows += depths[layer]
            }
        }
        let whole = Condition(
            labels: condition.labels, numbers: condition.numbers.map { Array($0.dropLast(layers * count)) })
        return Embedding(
            map(slowWaves(noiseLevels.map { $0 * timeScale }, channels: channels), whole, weights),
            text: Variable(Tensor(rows, Shape(condition.count, layers, 1, count + LayerNumbers.depthCount))))
    }

    func callAsFunction(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable] {
        guard let known = embedding.text else { preconditionFailure("RingNetwork: an embedding without layers") }
        let (count, image) = (x.shape[0], Shape(x.shape[0], layers, angles, lanes))
        let hidden = layerHidden(silu(addToPixels(layerInput(known, weights), embedding.vector)), weights)
        let vectors = reshape(silu(hidden), Shape(count * layers, 1, 1, map.channels))

        let values = reshape(padded(convert(x, to: .float32)), image)
        let shifts = scale(reshape(limits(known), Shape(count * layers, lanes)), by: -LayerNumbers.limitUnit)
        let margins = reshape(addToPixels(reshape(values, Shape(count * layers, 1, angles, lanes)), shifts), image)
        let hits = concatenate(
            scale(logistic(scale(margins, by: 6)), by: 2), scale(silu(scale(margins, by: 3)), by: 0.5))
        let inputs = concatenate(concatenate(values, reshape(opposite(values), image)), hits)
        var stream = blocks[0](input(convert(inputs, to: weights.precision), weights), vectors, weights)
        let found = wanted.map { _ in moments(of: [stream]) }
        guard wantsOutput else { return found }

        stream = withDepthMeans(stream, weights)
        for block in blocks.dropFirst() { stream = block(stream, vectors, weights) }
        func written(_ layer: LinearLayer) -> Variable { convert(layer(stream, weights), to: .float32) }
        return found + [reshape(cells(add(written(offset), multiply(written(gain), values))), x.shape)]
    }

    private func withDepthMeans(_ x: Variable, _ weights: BoundWeights) -> Variable {
        let count = x.shape[0]
        let byAngle = reshape(x, Shape(count, layers, 1, angles * channels))
        let means = scale(reshape(meanOfPixels(byAngle), Shape(count, angles, channels)), by: 3)
        let shifts = reshape(depthMean(means, weights), Shape(count, angles * channels))
        let own = anglePositions.map { add(shifts, eachSample(weights[$0], count: count)) } ?? shifts
        return reshape(addToPixels(byAngle, own), x.shape)
    }
}

struct RingFamily: NetworkFamily {
    let name = "rings"
    let readsArrays = true, readsPatches = true

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] {
        let sizes = configuration.arraySizes
        guard sizes.count == 3, configuration.numberCount > LayerNumbers.count(in: sizes) else {
            return [
                NetworkFault(
                    "network.type",
                    "rings is for showers with data.transform quantiles, in a data.calorimeter whose layers all have the "
                        + "same angles and rings; use mlp or dit, or let --minutes choose")
            ]
        }
        var faults = configuration.attentionFaults(because: "rings has no attention")
        faults += configuration.multiplierFaults("rings has one level; write [1]")
        if ![[], [1, sizes[1], sizes[2]]].contains(configuration.patch) {
            faults.append(NetworkFault("network.patch", "rings reads whole layers; leave it out"))
        }
        if ![0, 2].contains(configuration.periodicAxis) {
            faults.append(NetworkFault("data.periodicAxis", "that of rings is the angle; leave it out"))
        }
        if configuration.textChannels > 0 {
            faults.append(NetworkFault("network.textChannels", "rings reads no captions; write 0"))
        }
        return faults
    }

    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone { RingNetwork(configuration) }
}

extension NetworkConfiguration.NetworkType {
    /// Convolutions over the layers and angles of a shower.
    package static let rings = Self(family: RingFamily())
}
