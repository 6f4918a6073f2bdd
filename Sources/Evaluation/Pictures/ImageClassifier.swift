package import DMDTensors
import Glibc

/// A small convolutional network that names the class of an image. The Fréchet distance compares its features, and class
/// agreement counts its predictions. It is made for digits, but also reads other small images.
///
/// Convolutions with stride 2 reduce the image to at most 4x4 pixels. One linear layer computes the features, another
/// the classes:
///
///     conv 3x3 → (norm, SiLU → conv 3x3, stride 2) until 4x4 → norm, SiLU → conv 3x3 → norm, SiLU
///     → flatten → linear, SiLU: 64 features → linear: logits
package struct ImageClassifier: Sendable {
    package static let featureCount = 64

    package let layout: ParameterLayout
    package let classes: Int

    private let input: ConvolutionLayer
    private let blocks: [(norm: NormalizationLayer, convolution: ConvolutionLayer)]
    private let outputNorm: NormalizationLayer
    private let featureLayer: LinearLayer
    private let logitLayer: LinearLayer

    /// The network for images that are `resolution` pixels high. Without a `width`, they are square.
    ///
    /// Traps: if a size is not positive.
    package init(resolution: Int, width: Int? = nil, imageChannels: Int, classes: Int) {
        precondition(
            resolution > 0 && imageChannels > 0 && classes > 0,
            "a classifier of \(resolution) pixels a side, \(imageChannels) image channels, \(classes) classes")
        let (narrow, wide) = (32, 64)
        var layout = ParameterLayout()
        input = ConvolutionLayer(&layout, "input", inputs: imageChannels, outputs: narrow, kernel: 3)
        var blocks: [(norm: NormalizationLayer, convolution: ConvolutionLayer)] = []
        var (sides, channels) = ([resolution, width ?? resolution], narrow)
        func addBlock(stride: Int) {
            let name = "blocks.\(blocks.count)"
            let norm = NormalizationLayer(&layout, name + ".norm", channels: channels)
            let convolution = ConvolutionLayer(
                &layout, name + ".conv", inputs: channels, outputs: wide, kernel: 3, stride: stride)
            blocks.append((norm, convolution))
            (sides, channels) = (sides.map { ($0 - 1) / stride + 1 }, wide)
        }
        while sides.contains(where: { $0 > 4 }) { addBlock(stride: 2) }
        addBlock(stride: 1)
        outputNorm = NormalizationLayer(&layout, "output_norm", channels: channels)
        featureLayer = LinearLayer(
            &layout, "features", inputs: sides.reduce(channels, *), outputs: Self.featureCount)
        logitLayer = LinearLayer(&layout, "logits", inputs: Self.featureCount, outputs: classes)
        (self.blocks, self.layout, self.classes) = (blocks, layout, classes)
    }

    /// The features of images, after their activation: what the last layer sees.
    ///
    /// Shapes: images `[N, H, W, imageChannels]`, values in -1...1; result `[N, 64]`.
    private func features(_ images: Variable, in weights: BoundWeights) -> Variable {
        var x = input(images, weights)
        for block in blocks { x = block.convolution(block.norm(x, weights, activates: true), weights) }
        x = outputNorm(x, weights, activates: true)
        return silu(featureLayer(reshape(x, Shape(x.shape[0], x.shape.countPerSample)), weights))
    }

    /// The logits of images, for training.
    ///
    /// Shapes: images `[N, H, W, imageChannels]`, result `[N, classes]`.
    package func logits(_ images: Variable, _ weights: BoundWeights) -> Variable {
        weights.compute("logits", [images]) { [logitLayer(features($0[0], in: $1), $1)] }[0]
    }

    /// The numbers by which ``describe(_:_:)`` describes an image.
    package var descriptionWidth: Int { Self.featureCount + classes }

    /// A row for each image, with its features and then its logits. Nothing is recorded.
    package func describe(_ images: Tensor, _ weights: NetworkWeights) -> [[Float]] {
        let results = BoundWeights.frozen(weights).compute("description", [Variable(images)]) { images, weights in
            let features = features(images[0], in: weights)
            return [features, logitLayer(features, weights)]
        }
        return zip(results[0].value.rows, results[1].value.rows).map(+)
    }
}

/// The cross-entropy of a batch, and its derivative, from which the backward pass starts.
package struct CrossEntropy {
    /// -log softmax(logits)[label], the mean over the batch, in nats.
    package let loss: Float
    /// The loss's derivative by the logits, `[N, classes]`: (softmax - one-hot) / N.
    package let gradient: Tensor
    /// How many of the batch's images have their largest logit at their label.
    package let correctCount: Int

    /// The loss of logits `[N, classes]` for the classes `labels` `[N]`.
    ///
    /// Traps: if the counts differ, the batch is empty, or a label is not a class.
    package init(_ logits: Tensor, labels: [Int]) {
        let (samples, classes) = (logits.shape[0], logits.shape[1])
        precondition(samples == labels.count && samples > 0, "\(samples) rows of logits for \(labels.count) labels")
        let gradient = Tensor(uninitialized: logits.shape)
        let (source, target) = (logits.buffer, gradient.buffer)
        var total = 0.0
        var correctCount = 0
        for (sample, label) in labels.enumerated() {
            precondition((0..<classes).contains(label), "label \(label) of \(classes) classes")
            let row = sample * classes..<(sample + 1) * classes
            // The largest logit is subtracted first, so that no exponential overflows.
            let largest = source[row].max() ?? 0
            let logSum = largest + log(source[row].reduce(0) { $0 + exp($1 - largest) })
            for index in row { target[index] = exp(source[index] - logSum) / Float(samples) }
            target[row.lowerBound + label] -= 1 / Float(samples)
            total += Double(logSum - source[row.lowerBound + label])
            correctCount += source[row.lowerBound + label] == largest ? 1 : 0
        }
        loss = Float(total / Double(samples))
        self.gradient = gradient
        self.correctCount = correctCount
    }
}
