import DMDFiles
import DMDKernels
import DMDModels
package import DMDTensors
import Foundation

/// The vision transformer DINOv2 (Oquab et al. 2023), as transformers stores its `Dinov2Model`. It is not trained here.
///
/// The features of a picture are those of the Fréchet distance of Stein et al. 2023: it gets 8 bits and 224 x 224 pixels, and
/// is described by the class token after the last normalisation.
package struct DINOv2 {
    /// The features of a picture.
    package let featureCount: Int

    private static let side = 224
    /// ImageNet's red, green and blue, from 0 to 1.
    private static let means: [Float] = [0.485, 0.456, 0.406], deviations: [Float] = [0.229, 0.224, 0.225]

    private let classToken: Int, positionTable: Int
    /// Patches along a side of the table, and of a picture.
    private let tableSide: Int, patchSide: Int
    private let patches: ConvolutionLayer
    /// A block's vectors are weights: those of its normalisations, and the scales of its two branches.
    private let blocks: [(vectors: [Int], block: ModulatedBlock)]
    private let norm: LayerNormalizationLayer
    private let weights: NetworkWeights

    /// Opens a folder, or a model in Hugging Face's cache by its name. The first picture reads the weights.
    package init(_ place: String) throws(ModelFolderError) {
        let folder = try HuggingFaceCache().place(of: place)
        guard FileManager.default.fileExists(atPath: "\(folder)/config.json") else {
            throw .otherForm(
                path: place, cure: "is no folder with the config.json of a DINOv2; name one, or facebook/dinov2-small")
        }
        let file = try JSONFile("\(folder)/config.json")
        try file.require(["model_type": "dinov2"])
        try file.require(
            [
                "hidden_act": "gelu", "layer_norm_eps": 1e-6, "num_channels": 3, "qkv_bias": true,
                "use_swiglu_ffn": false,
            ],
            orAbsent: true)
        let (channels, patch) = (try file.count("hidden_size"), try file.divisor("patch_size", of: [Self.side]))
        let heads = try file.divisor("num_attention_heads", of: [channels])
        let mlpChannels = channels * (try file.count("mlp_ratio"))
        (featureCount, tableSide, patchSide) = (channels, try file.count("image_size") / patch, Self.side / patch)

        var layout = ParameterLayout()
        classToken = layout.add("embeddings.cls_token", [1, 1, channels], .zeros)
        positionTable = layout.add("embeddings.position_embeddings", [1, 1 + tableSide * tableSide, channels], .zeros)
        patches = ConvolutionLayer(
            &layout, "embeddings.patch_embeddings.projection", inputs: 3, outputs: channels, kernel: patch,
            stride: patch,
            padding: 0)
        let names = AttentionLayer.Names(
            queries: "attention.query", keys: "attention.key", values: "attention.value", result: "output.dense")
        blocks = (0..<(try file.count("num_hidden_layers"))).map { index in
            let name = "encoder.layer.\(index)"
            let vectors = [1, 2].flatMap { ["norm\($0).bias", "norm\($0).weight", "layer_scale\($0).lambda1"] }
                .map { layout.add("\(name).\($0)", [channels], .zeros) }
            let attention = AttentionLayer(
                &layout, name + ".attention", names, channels: channels, heads: heads, hasBias: true)
            let mlp = ModulatedMLP(
                hidden: LinearLayer(&layout, name + ".mlp.fc1", inputs: channels, outputs: mlpChannels),
                output: LinearLayer(&layout, name + ".mlp.fc2", inputs: mlpChannels, outputs: channels),
                activation: .exact, epsilon: ModulatedBlock.epsilon)
            return (vectors, ModulatedBlock(attention, mlp))
        }
        norm = LayerNormalizationLayer(&layout, "layernorm", channels: channels, epsilon: ModulatedBlock.epsilon)
        let paths = try WeightFiles(in: folder, stem: "model").paths
        weights = try SafetensorsFile.reading(paths) { [layout] files throws(CheckpointError) in
            try NetworkWeights(
                layout, precision: .float32, savesMemory: false, in: files, ignoring: ["embeddings.mask_token"])
        }
    }

    /// Shapes: pictures `[N, H, W, 1 or 3]` in -1...1, result `[N, featureCount]`. Each picture is computed alone, so its
    /// features do not depend on the batch.
    package func features(of pictures: Tensor) -> [Float] {
        let weights = BoundWeights.frozen(weights)
        let table = weights[positionTable].value.elements
        let resizing = BicubicResizing(from: (tableSide, tableSide), to: patchSide, .plain)
        let positions = Variable(
            Tensor(
                table[..<featureCount] + resizing(Array(table[featureCount...])),
                Shape(1, 1 + patchSide * patchSide, featureCount)))
        let modulations = blocks.map { block in
            block.vectors.enumerated().map { place, index in
                // A modulation's scale is the factor minus 1.
                Variable(
                    Tensor(weights[index].value.elements.map { place % 3 == 1 ? $0 - 1 : $0 }, Shape(1, featureCount)))
            }
        }
        return (0..<pictures.shape[0]).flatMap { number in
            let tokens = patches(Variable(Self.input(pictures.samples(number..<number + 1))), weights)
            var x = add(
                joinTokens(weights[classToken], reshape(tokens, Shape(1, patchSide * patchSide, featureCount))),
                positions)
            for ((_, block), vectors) in zip(blocks, modulations) { x = block(x, vectors, weights) }
            return norm(x, weights).value.elements.prefix(featureCount)
        }
    }

    /// Shapes: picture `[1, H, W, 1 or 3]`, result `[1, 224, 224, 3]`.
    private static func input(_ picture: Tensor) -> Tensor {
        let resizing = BicubicResizing(from: (picture.shape[1], picture.shape[2]), to: side, .antialiased)
        let resized = resizing(picture.elements.map { Float(UInt8(sampleOf: $0)) / 255 })
        let isGrey = picture.shape[3] == 1
        let values = (0..<side * side * 3).map { index -> Float in
            let (value, colour) = (resized[isGrey ? index / 3 : index], index % 3)
            return (value - means[colour]) / deviations[colour]
        }
        return Tensor(values, Shape(1, side, side, 3))
    }
}

/// Brings images to a square of another size by cubic convolution (Keys 1981), as PyTorch's `interpolate` does.
private struct BicubicResizing {
    enum Kind {
        /// a = -0.75; beyond the border, its pixel is repeated.
        case plain
        /// a = -0.5, as in Pillow. The kernel widens if the image shrinks, and what lies inside the image sums to 1.
        case antialiased
    }

    private let height: Int, width: Int, side: Int
    /// `[side, height]` and `[side, width]`.
    private let rowWeights: [Float], columnWeights: [Float]

    init(from size: (height: Int, width: Int), to side: Int, _ kind: Kind) {
        (height, width, self.side) = (size.height, size.width, side)
        (rowWeights, columnWeights) = (Self.weights(height, side, kind), Self.weights(width, side, kind))
    }

    private static func weights(_ count: Int, _ side: Int, _ kind: Kind) -> [Float] {
        let step = Double(count) / Double(side)
        let (a, spread) = kind == .plain ? (-0.75, 1) : (-0.5, max(1, step))
        return (0..<side).flatMap { index in
            let centre = (Double(index) + 0.5) * step - 0.5
            var row = [Double](repeating: 0, count: count)
            for source in Int((centre - 2 * spread).rounded(.up))...Int(centre + 2 * spread)
            where kind == .plain || row.indices.contains(source) {
                let x = abs(Double(source) - centre) / spread
                row[min(max(source, 0), count - 1)] +=
                    x < 1 ? ((a + 2) * x - (a + 3)) * x * x + 1 : a * (x - 1) * (x - 2) * (x - 2)
            }
            let sum = row.reduce(0, +)
            return row.map { Float($0 / sum) }
        }
    }

    /// Shapes: image `[height, width, C]`, result `[side, side, C]`.
    func callAsFunction(_ image: [Float]) -> [Float] {
        let channels = image.count / (height * width)
        var rows = [Float](repeating: 0, count: side * width * channels)
        MatrixProduct.multiply(rowWeights, image, into: &rows, rows: side, inner: height, columns: width * channels)
        var result = [Float](repeating: 0, count: side * side * channels)
        for (place, weight) in columnWeights.enumerated() where weight != 0 {
            for row in 0..<side {
                let (source, target) = (
                    (row * width + place % width) * channels, (row * side + place / width) * channels
                )
                for channel in 0..<channels { result[target + channel] += weight * rows[source + channel] }
            }
        }
        return result
    }
}
