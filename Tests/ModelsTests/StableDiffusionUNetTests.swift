import DMDDiffusion
import DMDKernels
import DMDTensors
import Testing

@testable import DMDModels
@testable import DMDPipelines
@testable import DMDPublished

@Suite struct StableDiffusionUNetTests {
    /// The U-Net of a pipeline, and the input that the fixture has results for.
    private struct Subject {
        let fixture: PipelineFixture
        let network: StableDiffusionUNet
        let weights: NetworkWeights
        let latents: Tensor
        let timesteps: [Float]
        let condition: Condition
        /// `[N, 1, 1, K]`; nil without a second encoder.
        let pooledTexts: Tensor?
        private let sizes: [Float]

        init(_ name: String, precision: DMDKernels.ElementType = .float32) throws {
            fixture = try PipelineFixture(name)
            network = StableDiffusionUNet(fixture.model.unet)
            weights = try NetworkWeights(
                network.layout, precision: precision, fixture.weights("unet/diffusion_pytorch_model"))
            latents = try fixture.tensor("unet.sample")
            timesteps = try fixture.integers("unet.timesteps").map(Float.init)

            let isXL = fixture.model.unet.addedCondition != nil
            let tokens = try fixture.tensor("text.hidden")
            let pooled = isXL ? try fixture.tensor("text.pooled") : nil
            let sizes = isXL ? try fixture.tensor("unet.time_ids") : nil
            let count = timesteps.count
            pooledTexts = pooled.map { $0.samples(0..<count).reshaped(Shape(count, 1, 1, $0.shape.channels)) }
            self.sizes = sizes?.elements ?? []
            let texts = timesteps.indices.map { index in
                EncodedText.States(
                    tokens: tokens.samples(index..<index + 1).elements,
                    pooled: pooled?.samples(index..<index + 1).elements ?? [])
            }
            // The first prompt is empty.
            let nothing =
                fixture.model.zerosForNoPrompt
                ? EncodedText.States(tokens: texts[0].tokens.map { _ in 0 }, pooled: texts[0].pooled.map { _ in 0 })
                : texts[0]
            condition = Condition(
                texts: texts.enumerated().map { index, text in
                    EncodedText(text, nothing: nothing, sizes: sizes?.samples(index..<index + 1).elements ?? [])
                })
        }

        func embeddings(pooledTexts: Variable?, _ weights: BoundWeights) -> [Variable] {
            network.embeddings(timesteps, pooledTexts: pooledTexts, sizes: sizes, weights)
        }

        func output(_ condition: Condition) -> Tensor {
            let x = convert(Variable(latents), to: weights.precision)
            return network(x, conditioning: timesteps, condition: condition, .frozen(weights)).value
        }
    }

    @Test("The output equals that of diffusers, with a prompt and without", arguments: PipelineFixture.names)
    func output(name: String) throws {
        let subject = try Subject(name)
        let tolerance = PipelineFixture.Tolerance.images
        try subject.fixture.expect(subject.output(subject.condition), equals: "unet.conditional", within: tolerance)
        try subject.fixture.expect(
            subject.output(subject.condition.nothing), equals: "unet.unconditional", within: tolerance)
    }

    @Test("The last feature is the output of the middle block", arguments: PipelineFixture.names)
    func lastFeature(name: String) throws {
        let subject = try Subject(name)
        let (network, x) = (subject.network, Variable(subject.latents))
        let weights = BoundWeights.frozen(subject.weights)
        let embedding = network.embed(subject.timesteps, subject.condition, weights)
        let found = network(x, embedding, features: network.features.suffix(1), wantsOutput: false, weights)
        try subject.fixture.expect(found[0].value, equals: "unet.mid", within: PipelineFixture.Tolerance.images)
        #expect(found[0].shape.channels == network.headFeature?.channels)
    }

    @Test("Each block returns the same as in diffusers", arguments: PipelineFixture.names)
    func blocks(name: String) throws {
        let subject = try Subject(name)
        let (network, weights) = (subject.network, BoundWeights.frozen(subject.weights))
        let (levels, blocks) = (subject.fixture.model.unet.levels.count, subject.fixture.model.unet.blocks)
        let vectors = subject.embeddings(pooledTexts: subject.pooledTexts.map { Variable($0) }, weights)
        var found = zip(["time_embedding", "add_embedding"], vectors).map { ($0, $1.value) }

        let embedding = network.embed(subject.timesteps, subject.condition, weights)
        var outputs = network.encode(Variable(subject.latents), embedding, levels: levels, weights)
        func append(_ name: String, _ output: Variable) {
            found.append((name, PipelineFixture.channelsFirst(output.value)))
        }
        append("conv_in", outputs[0])
        // A level ends with the convolution that halves its images; the last has none.
        for level in 0..<levels {
            append("down_blocks.\(level)", outputs[min((level + 1) * (blocks + 1), outputs.count - 2)])
        }
        append("mid_block", outputs[outputs.count - 1])
        for stage in 0..<levels {
            network.decode(stage: stage, &outputs, embedding, weights)
            append("up_blocks.\(stage)", outputs[outputs.count - 1])
        }
        try subject.fixture.expect(
            found, equalTable: "unet.blocks", names: #require(subject.fixture.description.names["blocks"]),
            within: PipelineFixture.Tolerance.images)
    }

    @Test("Gradients by weights, latents and text equal those of PyTorch", arguments: PipelineFixture.names)
    func gradients(name: String) throws {
        let subject = try Subject(name)
        let (fixture, network, layout) = (subject.fixture, subject.network, subject.network.layout)
        let tape = Tape()
        let gradient = Tensor(repeating: 0, Shape(layout.elementCount))
        let weights = BoundWeights.tracked(subject.weights, on: tape, gradient: gradient)
        let latents = tape.input(subject.latents)
        let text = tape.input(try fixture.tensor("text.hidden"))
        let pooled = subject.pooledTexts.map(tape.input)
        let vectors = subject.embeddings(pooledTexts: pooled, weights)
        let embedding = Embedding(silu(vectors.dropFirst().reduce(vectors[0]) { add($0, $1) }), text: text)
        let output = network(latents, embedding, features: [], wantsOutput: true, weights)[0]
        // The loss is the mean square of the output.
        let slope = Tensor(output.value.elements.map { 2 * $0 / Float(output.value.count) }, output.shape)
        tape.backward([(output, slope)])

        let tolerance = PipelineFixture.Tolerance.gradients
        try fixture.expect(#require(latents.slot?.gradient), equals: "unet.grad_sample", within: tolerance)
        try fixture.expect(#require(text.slot?.gradient), equals: "unet.grad_hidden", within: tolerance)
        if let pooled {
            let found = try #require(pooled.slot?.gradient)
            try fixture.expect(
                found.reshaped(Shape(found.shape[0], found.shape.channels)), equals: "unet.grad_pooled",
                within: tolerance)
        }
        try fixture.expect(gradient, of: layout, equalsGradientsOf: "unet", within: tolerance)
    }

    @Test("With the published configurations, the networks have as many tensors and weights as the published ones")
    func publishedSizes() {
        let (version1, versionXL) = (
            StableDiffusionUNet(.version1).layout, StableDiffusionUNet(.versionXL).layout
        )
        #expect(version1.entries.count == 686 && version1.parameterCount == 859_520_964)
        #expect(versionXL.entries.count == 1680 && versionXL.parameterCount == 2_567_463_684)
    }

    @Test("In bfloat16, the output stays close to float32", .enabled(if: Processor.hasBFloat16, "needs AVX512-BF16"))
    func bfloat16() throws {
        let subject = try Subject("tiny-sdxl", precision: .bfloat16)
        // Eight bits of precision, 4e-3 a rounding, through some hundred operations.
        try subject.fixture.expect(subject.output(subject.condition), equals: "unet.conditional", within: 5e-2)
    }
}
