import DMDDiffusion
package import DMDFiles
import DMDModels
package import DMDTensors
import Glibc

/// A small pretrained autoencoder: images become latents with an eighth of the side, and back. It is not trained here.
///
/// This is TAESD by Ollin Boer Bohan (https://github.com/madebyollin/taesd), and its variant TAEF2.
/// `scripts/convert-taesd` makes a file for it. The files of diffusers' `AutoencoderTiny` also work.
///
/// A call needs about 4 MiB for each image of 64x64, so use batches of some dozens.
package struct TinyAutoencoder {
    /// Pixels for each latent, along a side.
    package static let scale = 8

    /// The values of one latent.
    package let latentChannels: Int
    private let weights: NetworkWeights
    private let encoder: Coder
    private let decoder: Coder
    /// Mean and deviation of each channel, as the network gives it; nil if the file does not have them.
    private let statistics: (mean: [Float], deviation: [Float])?

    /// Reads `encoder.*`, `decoder.*` and, if the file has them, `latents.mean` and `latents.deviation` `[C]`.
    ///
    /// The file says how many blocks and latent channels there are. Throws `mismatch` if it holds something else.
    package init(_ file: SafetensorsFile) throws(CheckpointError) {
        let isFromDiffusers = file.entries.keys.contains { $0.hasPrefix("decoder.layers.") }
        let (suffix, first) = isFromDiffusers ? (".layers", "decoder.layers.0.weight") : ("", "decoder.1.weight")
        guard let shape = file.entries[first]?.shape, shape.count == 4, shape[0] > 0, shape[1] > 0 else {
            throw .mismatch(path: file.path, reason: "it has no weights \(first) of a convolution")
        }
        let (width, channels) = (shape[0], shape[1])
        var layout = ParameterLayout()
        encoder = try Coder(
            "encoder" + suffix, in: file, &layout, inputs: 3, width: width, outputs: channels, doubles: false)
        decoder = try Coder(
            "decoder" + suffix, in: file, &layout, inputs: channels, width: width, outputs: 3, doubles: true)
        latentChannels = channels

        let hasStatistics = file.entries.keys.contains { $0.hasPrefix("latents.") }
        // Some convolutions have no bias. Theirs stays zero.
        let stored = layout.entries.filter { !$0.name.hasSuffix(".bias") || file.entries[$0.name] != nil }
        try file.checkHolds(
            exactly: stored.map { ($0.name, $0.shape) }
                + (hasStatistics ? [("latents.mean", [channels]), ("latents.deviation", [channels])] : []))
        weights = NetworkWeights(layout)
        for (name, value) in weights.named where file.entries[name] != nil {
            try file.read(TensorDestination(name, value))
        }
        statistics = hasStatistics ? (try file.values("latents.mean"), try file.values("latents.deviation")) : nil
        guard statistics?.deviation.allSatisfy({ $0 > 0 }) ?? true else {
            throw .mismatch(path: file.path, reason: "a value of latents.deviation is not above 0")
        }
    }

    /// Latents `[N, H/8, W/8, C]` of images `[N, H, W, 3]` in -1...1.
    ///
    /// With statistics in the file, each channel of the network's latents z becomes (z - mean) / deviation / 2.
    /// Traps: if a side is not a multiple of 8.
    package func encode(_ images: Tensor) -> Tensor {
        precondition(
            images.shape.rank == 4 && images.shape[1].isMultiple(of: Self.scale)
                && images.shape[2].isMultiple(of: Self.scale), "TinyAutoencoder.encode: images \(images.shape)")
        let pixels = Tensor(images.elements.map { ($0 + 1) / 2 }, images.shape)
        let latents = apply("encoder", encoder, to: Variable(pixels)).value
        guard let (mean, deviation) = statistics else { return latents }
        let values = latents.elements.enumerated().map { index, z in
            (z - mean[index % latentChannels]) / deviation[index % latentChannels] / 2
        }
        return Tensor(values, latents.shape)
    }

    /// Images `[N, 8H, 8W, 3]` in -1...1 of latents `[N, H, W, C]` as `encode` gives them.
    package func decode(_ latents: Tensor) -> Tensor { pictures(of: Variable(latents)).value }

    /// The same with a gradient.
    package func pictures(of latents: Variable) -> Variable {
        precondition(
            latents.shape.rank == 4 && latents.shape[3] == latentChannels,
            "TinyAutoencoder.decode: latents \(latents.shape) for \(latentChannels) channels")
        let bounded = Observation.ofSamples(latents) { example, _ in boundedLatents(example) }
        let images = apply("decoder", decoder, to: reshape(bounded, latents.shape))
        let pixels = Observation.ofSamples(images) { values, _ in
            Observation(values.map { min(max($0, 0), 1) * 2 - 1 }) { zip($0, values).map { 0...1 ~= $1 ? 2 * $0 : 0 } }
        }
        return reshape(pixels, images.shape)
    }

    /// The decoder knows only latents between -3 and 3.
    private func boundedLatents(_ example: [Float]) -> Observation {
        let factors = example.indices.map { 2 * (statistics?.deviation[$0 % latentChannels] ?? 0.5) }
        let units = example.indices.map {
            tanh((example[$0] * factors[$0] + (statistics?.mean[$0 % latentChannels] ?? 0)) / 3)
        }
        return Observation(units.map { 3 * $0 }) { slopes in
            slopes.indices.map { slopes[$0] * factors[$0] * (1 - units[$0] * units[$0]) }
        }
    }

    private func apply(_ part: String, _ coder: Coder, to x: Variable) -> Variable {
        BoundWeights.frozen(weights).compute(part, [x]) { [coder($0[0], $1)] }[0]
    }
}

/// One half of the autoencoder: layers one after the other. Some have numbers, and the names of their weights begin
/// with them.
private struct Coder {
    private enum Layer {
        case convolution(ConvolutionLayer)
        case block(Block)
        case relu
        /// Twice the resolution.
        case doubling
    }
    private var layers: [Layer] = []

    /// Three of the convolutions change the resolution. Those of an encoder halve it by their stride. Those of a
    /// decoder follow a layer that doubles it.
    init(
        _ name: String, in file: SafetensorsFile, _ layout: inout ParameterLayout, inputs: Int, width: Int,
        outputs: Int, doubles: Bool
    ) throws(CheckpointError) {
        let numbers = Set(
            file.entries.keys.compactMap { key in
                key.hasPrefix(name + ".")
                    ? key.dropFirst(name.count + 1).split(separator: ".").first.flatMap { Int($0) } : nil
            }
        ).sorted()
        let convolutions = numbers.filter { file.entries["\(name).\($0).weight"] != nil }
        guard convolutions.count == 5 else {
            throw .mismatch(
                path: file.path, reason: "its \(name) has \(convolutions.count) convolutions outside of blocks, not 5")
        }
        for number in numbers {
            guard let index = convolutions.firstIndex(of: number) else {
                layers.append(.block(Block(&layout, "\(name).\(number)", width: width, in: file)))
                continue
            }
            let changesResolution = (1...3).contains(index)
            if changesResolution && doubles { layers.append(.doubling) }
            layers.append(
                .convolution(
                    ConvolutionLayer(
                        &layout, "\(name).\(number)", inputs: index == 0 ? inputs : width,
                        outputs: index == 4 ? outputs : width, kernel: 3, stride: changesResolution && !doubles ? 2 : 1,
                        padding: 1)))
            if index == 0 && doubles { layers.append(.relu) }
        }
    }

    func callAsFunction(_ x: consuming Variable, _ weights: BoundWeights) -> Variable {
        for layer in layers {
            switch layer {
            case .convolution(let convolution): x = convolution(x, weights)
            case .block(let block): x = block(x, weights)
            case .relu: x = relu(x)
            case .doubling: x = resample(x, .up(.box))
            }
        }
        return x
    }
}

/// relu(x + c(relu(b(relu(a(x)))))) with convolutions a, b and c. TAEF2 first adds a branch to x: a convolution to four
/// times the channels, group normalisation, ReLU, and a convolution back.
private struct Block {
    private struct Branch {
        let widening: ConvolutionLayer
        let normalization: NormalizationLayer
        let narrowing: ConvolutionLayer
    }
    private let branch: Branch?
    private let convolutions: [ConvolutionLayer]

    init(_ layout: inout ParameterLayout, _ name: String, width: Int, in file: SafetensorsFile) {
        if file.entries[name + ".pool.0.weight"] != nil {
            branch = Branch(
                widening: ConvolutionLayer(&layout, name + ".pool.0", inputs: width, outputs: 4 * width, kernel: 1),
                normalization: NormalizationLayer(&layout, name + ".pool.1", channels: 4 * width, groups: 4),
                narrowing: ConvolutionLayer(&layout, name + ".pool.3", inputs: 4 * width, outputs: width, kernel: 1))
        } else {
            branch = nil
        }
        convolutions = [0, 2, 4].map {
            ConvolutionLayer(&layout, "\(name).conv.\($0)", inputs: width, outputs: width, kernel: 3)
        }
    }

    func callAsFunction(_ x: consuming Variable, _ weights: BoundWeights) -> Variable {
        if let branch {
            let activated = relu(branch.normalization(branch.widening(x, weights), weights, activates: false))
            x = branch.narrowing(activated, weights, adding: x)
        }
        let y = relu(convolutions[1](relu(convolutions[0](x, weights)), weights))
        return relu(convolutions[2](y, weights, adding: x))
    }
}
