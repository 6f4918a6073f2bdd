package import DMDFiles
import DMDKernels
import DMDModels
package import DMDTensors

/// The first three stages of a ResNet-18 (He et al. 2016) that has learnt ImageNet. They come with the programs, and are not trained
/// here. `scripts/compare/record-resnet` has folded each batch normalisation into its convolution.
package struct ResNet18 {
    static let widths = [64, 128, 256]

    /// The numbers that describe a picture.
    package static let featureCount = 2 * (widths[0] + widths.reduce(0, +))

    private typealias Block = (first: ConvolutionLayer, second: ConvolutionLayer, shortcut: ConvolutionLayer?)

    private let stem: ConvolutionLayer
    private let stages: [[Block]]
    private let weights: NetworkWeights

    /// One that `isInLoss` takes about 50 MB more, and is faster.
    ///
    /// Throws: if the programs were installed without the weights. A dry run does not read them.
    package init(isInLoss: Bool = false) throws(CheckpointError) {
        var layout = ParameterLayout()
        func layer(_ name: String, _ inputs: Int, _ outputs: Int, kernel: Int = 3, stride: Int = 1) -> ConvolutionLayer
        {
            ConvolutionLayer(&layout, name, inputs: inputs, outputs: outputs, kernel: kernel, stride: stride)
        }
        stem = layer("conv1", 3, Self.widths[0], kernel: 7, stride: 2)
        stages = Self.widths.enumerated().map { stage, width in
            (0..<2).map { block -> Block in
                let (name, stride) = ("layer\(stage + 1).\(block)", stage > 0 && block == 0 ? 2 : 1)
                return (
                    layer(name + ".conv1", width / stride, width, stride: stride), layer(name + ".conv2", width, width),
                    stride == 1 ? nil : layer(name + ".downsample.0", width / stride, width, kernel: 1, stride: stride)
                )
            }
        }
        weights =
            KernelCall.areTraced
            ? NetworkWeights(layout) : try NetworkWeights(layout, [SafetensorsFile(path: ShippedWeights.resnet18.path)])
        (weights.device, weights.areTransformedOnce) = (nil, isInLoss)
    }

    /// After the stem and after each stage: the roots of each channel's mean over all places, and then those of its standard
    /// deviation. The roots shorten their tails.
    ///
    /// Shapes: pictures `[N, H, W, 3]` of about unit variance, result `[N, featureCount]`.
    package func features(of pictures: Tensor) -> [Float] {
        let start = start(of: Variable(pictures))
        let outputs = ([start] + stages(after: start)).map(\.value)
        return (0..<pictures.shape[0]).flatMap { n in outputs.flatMap { Self.moments(of: $0.samples(n..<n + 1)) } }
    }

    /// The result of the stem, with a quarter of the pictures' sides.
    func start(of pictures: Variable) -> Variable { maxPooled(stem(pictures, .frozen(weights))) }

    /// The stem's convolution: `[64, 3, 7, 7]`, with a stride of 2.
    var stemWeights: (weight: [Float], bias: Tensor) { (weights[0].elements, weights[1]) }

    /// The result of each stage, given that of the stem. The first has the same sides, and each later one half as much.
    func stages(after stem: Variable) -> [Variable] {
        var (x, weights) = (stem, BoundWeights.frozen(weights))
        return stages.map { stage in
            for block in stage {
                x = relu(block.second(relu(block.first(x, weights)), weights, adding: block.shortcut?(x, weights) ?? x))
            }
            return x
        }
    }

    private static func moments(of picture: Tensor) -> [Float] {
        let (values, channels) = (picture.elements, picture.shape.channels)
        let share = Float(channels) / Float(values.count)
        var means = [Float](repeating: 0, count: channels)
        var variances = means
        for start in stride(from: 0, to: values.count, by: channels) {
            for channel in 0..<channels { means[channel] += share * values[start + channel] }
        }
        for start in stride(from: 0, to: values.count, by: channels) {
            for channel in 0..<channels {
                let difference = values[start + channel] - means[channel]
                variances[channel] += share * difference * difference
            }
        }
        return (means + variances.map { $0.squareRoot() }).map { $0.squareRoot() }
    }
}
