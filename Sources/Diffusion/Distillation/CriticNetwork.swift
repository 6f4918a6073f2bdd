package import DMDKernels
package import DMDTensors

/// The critic: a denoiser that follows the student's images, and the discriminator head on its features.
///
/// All weights are in one set. The denoiser's come first and in the teacher's order, so a teacher's weights fit as they
/// are. If there are adapters, their weights take the place of the denoiser's.
package struct CriticNetwork: Sendable {
    package let denoiser: Denoiser
    /// The adapters that student and critic train instead of the denoiser's weights; nil if they train all of these.
    package let adapters: LowRankAdapters?
    private let head: DiscriminatorHead?
    /// A learned vector for each of the student's `calls`, `[channels, calls]`, at first zero. Nil if it does not tell them apart.
    private let callVectors: LinearLayer?, calls: Int
    /// The weights of denoiser and head that are trained. Further losses may append their own.
    package var layout: ParameterLayout
    /// The student's trained weights.
    package var studentLayout: ParameterLayout { adapters?.layout ?? denoiser.layout }

    /// The head reads the feature that the network proposes, if any: in a U-Net the end of the encoder, as in the paper. `headGroups` is
    /// the number of groups in its normalisations, 32 in the paper; nil for no head. `calls` is the number of the student's calls that the critic tells apart.
    package init(
        _ denoiser: Denoiser, adapters: LowRankAdapters? = nil, headGroups: Int? = 32,
        calls: Int = 1
    ) {
        (self.denoiser, self.adapters, self.calls) = (denoiser, adapters, calls)
        let network = denoiser.backbone
        var layout = adapters?.layout ?? denoiser.layout
        head = headGroups.flatMap { groups in
            network.headFeature.map { DiscriminatorHead(&layout, of: $0, groups: groups) }
        }
        callVectors =
            calls > 1 && network.embeddingChannels > 0
            ? LinearLayer(
                &layout, "call", inputs: calls, outputs: network.embeddingChannels, hasBias: false, initializer: .zeros)
            : nil
        self.layout = layout
    }

    package init(_ denoiser: Denoiser, _ configuration: DistillationConfiguration) {
        let adapters =
            configuration.loraRank == 0
            ? nil
            : LowRankAdapters(
                of: denoiser.layout, rank: configuration.loraRank, alpha: configuration.loraAlpha,
                where: denoiser.backbone.isAdaptable)
        self.init(
            denoiser, adapters: adapters, headGroups: configuration.usesHead ? configuration.headGroups : nil,
            calls: configuration.hasPaperCritic ? 1 : configuration.studentSigmas.count)
    }

    /// The student's starting weights: the teacher's, or adapters that change nothing yet.
    ///
    /// Traps: if the teacher is another network.
    package func studentWeights(
        from teacher: NetworkWeights, precision: ElementType? = nil, seed: UInt64
    ) -> NetworkWeights {
        precondition(teacher.layout == denoiser.layout, "CriticNetwork: the teacher is another network")
        guard let adapters else { return teacher.copied(precision: precision) }
        return NetworkWeights(adapting: teacher, by: adapters, adapters.layout, seed: seed)
    }

    /// Starting weights, computed in `precision`: the teacher's for the denoiser, random ones for the head. Adapters
    /// compute as the teacher does.
    ///
    /// Traps: if the teacher is another network.
    package func weights(
        from teacher: NetworkWeights, precision: ElementType = .float32, seed: UInt64
    ) -> NetworkWeights {
        precondition(teacher.layout == denoiser.layout, "CriticNetwork: the teacher is another network")
        if let adapters { return NetworkWeights(adapting: teacher, by: adapters, layout, seed: seed) }
        let weights = NetworkWeights(layout, precision: precision, seed: seed)
        weights.savesMemory = teacher.savesMemory
        weights.update { teacher.copy(into: $0) }
        return weights
    }

    /// The denoiser for images from call `call` of the student, and for images that are compared with them.
    package func denoiser(ofCall call: Int) -> Denoiser {
        guard let callVectors else { return denoiser }
        let oneHot = (0..<calls).map { Float($0 == call ? 1 : 0) }
        let network = CallAwareNetwork(network: denoiser.backbone, vectors: callVectors, call: oneHot)
        var own = Denoiser(network, denoiser.preconditioning, imageShape: denoiser.imageShape)
        (own.mask, own.classEntries) = (denoiser.mask, denoiser.classEntries)
        return own
    }

    /// A logit for each image. It is above 0 if the head takes the image for real. Real images are judged like
    /// images of the call that they are compared with. Shapes: x `[N, H, W, C]`, result `[N, 1]`. Traps: without a head.
    package func logits(
        _ x: Variable, sigma: [Float], condition: Condition, call: Int = 0, _ weights: BoundWeights
    ) -> Variable {
        guard let head else { preconditionFailure("CriticNetwork: no head") }
        let denoiser = denoiser(ofCall: call)
        return denoiser.compute("logits", x, sigma, condition, weights) { x, embedding, weights in
            let feature = denoiser.backbone(x, embedding, features: [head.feature], wantsOutput: false, weights)[0]
            // The head is small, and the paper's is float32 too.
            return [reshape(head(convert(feature, to: .float32), weights.ofOwnLayers), Shape(x.shape[0], 1))]
        }[0]
    }
}

/// Convolutions that turn a feature of the network into one logit. Those with stride 2 lead down to 4x4, one of 4x4 leads
/// to 1x1, and a last one of 1x1 returns the logit. Group normalisation and SiLU follow each but the last (Yin et al.
/// 2024, appendix F).
///
/// Other sizes lead to 3x3, 2x2 or 1x1 instead of 4x4, and get a convolution of that size. Halving an odd side rounds down,
/// but the kernel of 4 still reads every pixel.
package struct DiscriminatorHead: Sendable {
    private let stages: [(convolution: ConvolutionLayer, norm: NormalizationLayer)]
    private let output: ConvolutionLayer
    /// What it reads.
    let feature: Feature

    /// Adds its weights, `head.0.weight` and so on, to the layout.
    ///
    /// Traps: if the feature is not square.
    init(_ layout: inout ParameterLayout, of feature: Feature, groups: Int) {
        precondition(feature.height == feature.width, "DiscriminatorHead: \(feature) is not square")
        self.feature = feature
        let channels = feature.channels
        var size = feature.height
        var windows: [(kernel: Int, stride: Int, padding: Int)] = []
        while size > 4 {
            windows.append((4, 2, 1))
            size /= 2
        }
        windows.append((size, size, 0))
        // The indices in the names count convolution, normalisation and activation, as in a PyTorch Sequential.
        stages = windows.enumerated().map { number, window in
            let convolution = ConvolutionLayer(
                &layout, "head.\(3 * number)", inputs: channels, outputs: channels, kernel: window.kernel,
                stride: window.stride, padding: window.padding)
            let norm = NormalizationLayer(&layout, "head.\(3 * number + 1)", channels: channels, groups: groups)
            return (convolution, norm)
        }
        output = ConvolutionLayer(&layout, "head.\(3 * windows.count)", inputs: channels, outputs: 1, kernel: 1)
    }

    /// Shapes: x `[N, h, w, channels]`, result `[N, 1, 1, 1]`.
    func callAsFunction(_ x: Variable, _ weights: BoundWeights) -> Variable {
        var stream = x
        for stage in stages {
            stream = stage.norm(stage.convolution(stream, weights), weights, activates: true)
        }
        return output(stream, weights)
    }
}

/// A critic's network, conditioned on the student's call that made its images: the call's vector is added to the
/// embedding.
///
/// The calls of a student draw different images: the first ones are coarser. A critic that cannot tell them apart
/// learns their mixture, and then corrects the last call for the faults of the first.
struct CallAwareNetwork: Backbone {
    let network: any Backbone
    let vectors: LinearLayer
    /// One-hot.
    let call: [Float]

    var layout: ParameterLayout { network.layout }
    var features: [Feature] { network.features }
    var embeddingChannels: Int { network.embeddingChannels }
    var isMadeOfKernels: Bool { network.isMadeOfKernels }

    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        var embedding = network.embed(noiseLevels, condition, weights)
        let calls = [[Float]](repeating: call, count: embedding.vector.shape[0]).matrix
        embedding.vector = add(embedding.vector, vectors(Variable(calls), weights.ofOwnLayers))
        return embedding
    }

    func callAsFunction(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable] {
        network(x, embedding, features: wanted, wantsOutput: wantsOutput, weights)
    }
}
