import DMDDiffusion
import DMDTensors

/// A U-Net for arrays such as maps of a planet or images of a detector.
///
/// The rest of the program treats an array as one pixel with many channels. The U-Net sees rows, columns and channels.
struct ArrayUNet: Backbone {
    /// The mean over the pixels of what a discriminator reads of the U-Net. So the sides need not be powers of 2.
    let features: [Feature]
    private let network: any Backbone
    /// The sizes of an example: channels, height and width.
    private let sizes: [Int]
    /// The dimensions that the U-Net sees as rows, columns and channels.
    private let order: [Int]

    init(_ configuration: NetworkConfiguration) {
        (sizes, order) = (configuration.arrayImage.sizes, configuration.arrayImage.order)
        let images = configuration.ofArrayImages
        network = images.backbone.family.makeBackbone(images)
        features = [network.headFeature].compactMap(\.self).map { Feature(channels: $0.channels, resolution: 1) }
    }

    var layout: ParameterLayout { network.layout }
    var embeddingChannels: Int { network.embeddingChannels }
    var isMadeOfKernels: Bool { network.isMadeOfKernels }

    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        network.embed(noiseLevels, condition, weights)
    }

    func callAsFunction(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable] {
        let image = reorderAxes(reshape(x, Shape([x.shape[0]] + sizes)), order)
        let results = network(
            image, embedding, features: wanted.compactMap { _ in network.headFeature }, wantsOutput: wantsOutput,
            weights)
        return results.enumerated().map { place, result in
            if place < wanted.count { return meanOfPixels(result) }
            let array = reorderAxes(result, inverseOfAxisOrder(order))
            return reshape(array, Shape(x.shape[0], 1, 1, x.shape.countPerSample))
        }
    }
}

extension NetworkConfiguration {
    /// The sizes of an array as channels, height and width, and which of them are the image's rows, columns and
    /// channels. The columns are the periodic dimension if there is one.
    fileprivate var arrayImage: (sizes: [Int], order: [Int]) {
        let sizes = [Int](repeating: 1, count: 3 - arraySizes.count) + arraySizes
        return (sizes, periodicAxis == arraySizes.count - 1 ? [2, 1, 0] : [1, 2, 0])
    }

    /// The configuration of the U-Net for the images.
    fileprivate var ofArrayImages: NetworkConfiguration {
        let (sizes, order) = arrayImage
        var images = self
        (images.resolution, images.imageChannels, images.arraySizes) = (min(sizes[1], sizes[2]), sizes[order[2]], [])
        return images
    }

    /// Why a U-Net cannot read the arrays.
    var arrayFaults: [NetworkFault] {
        let name = backbone.rawValue
        guard (2...3).contains(arraySizes.count) else {
            return [
                NetworkFault(
                    "network.type",
                    "\(name) is for examples with two or three dimensions, and these have \(arraySizes.count); use mlp or dit"
                )
            ]
        }
        guard textChannels == 0 else { return [NetworkFault("network.textChannels", "arrays have no captions; use 0")] }
        guard periodicAxis == 0 || (arraySizes.count - 1...arraySizes.count).contains(periodicAxis) else {
            return [
                NetworkFault(
                    "data.periodicAxis",
                    "\(periodicAxis) is not one of the last two dimensions, \(arraySizes.count - 1) and \(arraySizes.count)"
                )
            ]
        }
        if periodicAxis > 0, backbone == .ncsnpp {
            return [NetworkFault("network.type", "ncsnpp cannot read a periodic axis; use ddpmpp or adm")]
        }
        let sides = arraySizes.suffix(2)
        let halvings = channelMultipliers.count - 1
        guard halvings < 16, sides.allSatisfy({ $0.isMultiple(of: 1 << halvings) }) else {
            return [
                NetworkFault(
                    "network.channelMultipliers",
                    "with \(channelMultipliers.count) levels, both sides must be multiples of \(1 << min(halvings, 16)), but the arrays have "
                        + "\(sides.map(String.init).joined(separator: "x")) values; use fewer levels, or pad the arrays"
                )
            ]
        }
        return backbone.family.faults(in: ofArrayImages)
    }
}
