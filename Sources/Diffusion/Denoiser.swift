package import DMDFiles
import DMDKernels
package import DMDTensors

/// A backbone with its ``Preconditioning``: it returns the clean image of x0 + sigma eps.
package struct Denoiser: Sendable {
    package let backbone: any Backbone
    package private(set) var preconditioning: Preconditioning
    /// Shape of one image: height, width, channels.
    package let imageShape: (height: Int, width: Int, channels: Int)
    /// See ``Preconditioning/directScale``.
    package var hasDirectStudent = false
    package var baseline: Baseline?
    /// Each call of the student is clipped to it, in training too. Otherwise the losses would pull a black pixel to exactly black
    /// from both sides, and half of the student's error would stay visible.
    package var studentRange: ClosedRange<Float>?
    /// Along these, the student's first input has the mean and the variance of noisy data. White noise has them only at a far higher
    /// level, where the network has much more to learn.
    package var startPatterns: [Pattern] = []
    /// Nil unless the network's labels are clusters.
    package var clusters: ExampleClusters?
    package var guidance = Guidance()
    /// It reads the numbers of a condition. Nil if all entries are drawn.
    package var mask: EntryMask?
    /// Nil unless the examples are rows with classes.
    package var classEntries: ClassEntries?

    /// One of some orthonormal images, and the statistics of the data along it.
    package struct Pattern: Sendable {
        package let direction: [Float], mean: Float
        let deviation: Float

        package init(direction: [Float], mean: Float, deviation: Float) {
            (self.direction, self.mean, self.deviation) = (direction, mean, deviation)
        }

        /// What noise of this level lacks of the deviation of noisy data.
        func gain(at sigma: Float) -> Float { (deviation * deviation + sigma * sigma).squareRoot() - sigma }
    }

    /// A first guess of the images of a condition, and their deviation about it. Samples start there, so they can start at a lower
    /// noise level, and a direct student returns only the difference.
    package struct Baseline: Sendable {
        let deviation: Float
        let images: @Sendable (Condition) -> Tensor

        package init(deviation: Float, images: @escaping @Sendable (Condition) -> Tensor) {
            (self.deviation, self.images) = (deviation, images)
        }
    }

    /// The same network as its student calls it.
    package var ofStudent: Denoiser {
        var student = self
        if hasDirectStudent { student.preconditioning.directScale = baseline?.deviation ?? 1 }
        return student
    }

    /// The weights it reads.
    package var layout: ParameterLayout { backbone.layout }
    /// The noise levels it knows.
    package var schedule: NoiseSchedule { preconditioning.schedule }

    /// A denoiser over any backbone.
    package init(
        _ backbone: any Backbone, _ preconditioning: Preconditioning,
        imageShape: (height: Int, width: Int, channels: Int)
    ) {
        (self.backbone, self.preconditioning, self.imageShape) = (backbone, preconditioning, imageShape)
    }

    /// A denoiser over any backbone, under EDM's preconditioning.
    package init(
        _ backbone: any Backbone, sigmaData: Float, imageShape: (height: Int, width: Int, channels: Int)
    ) {
        self.init(backbone, Preconditioning(sigmaData: sigmaData), imageShape: imageShape)
    }

    package func shape(_ count: Int) -> Shape { Shape(count, imageShape.height, imageShape.width, imageShape.channels) }

    /// The nearest level at which the network can be called.
    package func known(_ sigma: Float) -> Float { backbone.knowsOnlySteps ? schedule.nearest(sigma) : sigma }

    /// The denoised images. Shapes: x and the result `[N, H, W, C]`; sigma `[N]`.
    package func callAsFunction(
        _ x: Variable, sigma: [Float], condition: Condition, _ weights: BoundWeights
    ) -> Variable {
        let output = compute("denoise", x, sigma, condition, weights) { x, embedding, weights in
            backbone(x, embedding, features: [], wantsOutput: true, weights)
        }
        let images = blend(x, sigma.map(preconditioning.skip), output[0], sigma.map(preconditioning.output))
        if let classEntries {
            return classEntries.denoised(
                images, noisy: x.value, output: output[0], sigma: sigma, outputScales: sigma.map(preconditioning.output)
            )
        }
        return completed(preconditioning.directScale == nil ? images : addingBaseline(to: images, condition), condition)
    }

    /// A student's examples as the losses see them.
    func decided(_ x: Variable) -> Variable { classEntries?.decided(x) ?? x }

    /// Gives the entries that are not drawn their values. No gradient passes there.
    package func completed(_ x: Variable, _ condition: Condition) -> Variable {
        guard let mask else { return x }
        let rows = Observation.ofSamples(x) { example, index in
            Observation(mask.completed(example, condition.numbers[index])) {
                mask.cleared($0, condition.numbers[index])
            }
        }
        return reshape(rows, x.shape)
    }

    /// For each image, the entries that are drawn; nil without a mask.
    package func drawnEntries(_ condition: Condition) -> [[Int]]? {
        mask.map { mask in
            condition.numbers.map { numbers in (0..<shape(1).count).filter { mask.isDrawn($0, numbers) } }
        }
    }

    /// A gradient at images, without the entries that are not drawn.
    func cleared(_ gradient: Tensor, _ condition: Condition) -> Tensor {
        guard let mask else { return gradient }
        let rows = condition.numbers.enumerated().flatMap { mask.cleared(gradient.samples($0..<$0 + 1).elements, $1) }
        return Tensor(rows, gradient.shape)
    }

    func addingBaseline(to x: Variable, _ condition: Condition, times factor: Float = 1) -> Variable {
        baseline.map { add(x, scale(Variable($0.images(condition)), by: factor)) } ?? x
    }

    /// Features of the backbone for the same input.
    package func features(
        _ wanted: [Feature], _ x: Variable, sigma: [Float], condition: Condition, _ weights: BoundWeights
    ) -> [Variable] {
        compute("features \(wanted.map(\.name))", x, sigma, condition, weights) { x, embedding, weights in
            backbone(x, embedding, features: wanted, wantsOutput: false, weights)
        }
    }

    /// The images from which sampling starts at these noise levels: unit noise, scaled. Shapes: noise and the result
    /// `[N, H, W, C]`, sigma `[N]`.
    package func start(_ noise: Tensor, sigma: [Float]) -> Variable {
        scale(Variable(noise), bySample: sigma.map(preconditioning.start))
    }

    /// Runs a part of the network on its scaled input: on the device of the weights, or else on the CPU.
    ///
    /// Traps: if the weights are on a device, and the network cannot run there.
    func compute(
        _ part: String, _ x: Variable, _ sigma: [Float], _ condition: Condition, _ weights: BoundWeights,
        _ network: (_ x: Variable, _ embedding: Embedding, _ weights: BoundWeights) -> [Variable]
    ) -> [Variable] {
        precondition(sigma.count == x.shape[0], "Denoiser: \(sigma.count) sigmas for \(x.shape[0]) images")
        precondition(
            backbone.isMadeOfKernels || weights.weights.device == nil,
            "Denoiser: a \(type(of: backbone)) is not made of kernels, so it cannot run on a device")
        let scales = sigma.map(preconditioning.input)
        let scaled = classEntries?.input(x, sigma: sigma, scales: scales) ?? scale(x, bySample: scales)
        let conditioning = sigma.map(preconditioning.conditioning)
        func embed(_ weights: BoundWeights) -> Embedding { backbone.embed(conditioning, condition, weights) }
        return weights.compute(part, [scaled], embed: { _ = embed($0) }) { inputs, weights in
            network(convert(inputs[0], to: weights.precision), embed(weights), weights)
        }
    }
}

/// x + sigma noise, one sigma per image.
package func noised(_ x: Variable, sigma: [Float], noise: Tensor) -> Variable {
    blend(x, sigma.map { _ in 1 }, Variable(noise), sigma)
}

extension Denoiser {
    /// The floating-point operations of one call for one example.
    package var operationsPerCall: Double {
        DryRun.calls {
            _ = self(
                Variable(Tensor(uninitialized: shape(1))), sigma: [1], condition: backbone.exampleCondition(count: 1),
                .frozen(NetworkWeights(layout)))
        }.reduce(0) { $0 + $1.key.operations * Double($1.value) }
    }
}
