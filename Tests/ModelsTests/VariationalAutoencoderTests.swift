import DMDKernels
import DMDPipelines
import DMDTensors
import Glibc
import Testing

@testable import DMDModels
@testable import DMDPublished

@Suite struct VariationalAutoencoderTests {
    /// The autoencoder of a pipeline.
    private struct Subject {
        let fixture: PipelineFixture
        let network: VariationalAutoencoder
        let weights: NetworkWeights

        init(_ name: String, precision: DMDKernels.ElementType = .float32) throws {
            fixture = try PipelineFixture(name)
            network = VariationalAutoencoder(
                try #require(try ModelFolder(path: fixture.folder).pipeline as? any VariationalPipeline).vae)
            weights = try network.loadWeights(
                fixture.weights("vae/diffusion_pytorch_model"), precision: precision)
        }

        /// The first or the second half of the channels.
        func half(_ index: Int, of moments: Tensor) -> Tensor {
            let (shape, channels) = (moments.shape, moments.shape[3] / 2)
            let values = moments.elements.enumerated().filter { $0.offset / channels % 2 == index }.map(\.element)
            return Tensor(values, Shape(shape[0], shape[1], shape[2], channels))
        }
    }

    @Test(
        "Latents of images, and images of latents, equal those of diffusers",
        arguments: PipelineFixture.names + PipelineFixture.transformerNames)
    func output(name: String) throws {
        let subject = try Subject(name)
        let (fixture, network, tolerance) = (subject.fixture, subject.network, PipelineFixture.Tolerance.images)
        let moments = network.moments(Variable(try fixture.tensor("vae.image")), .frozen(subject.weights)).value
        try fixture.expect(subject.half(0, of: moments), equals: "vae.mean", within: tolerance)
        try fixture.expect(subject.half(1, of: moments), equals: "vae.logvar", within: tolerance)
        let latents = try fixture.tensor("vae.latents")
        let images = network.images(Variable(latents), .frozen(subject.weights)).value
        try fixture.expect(images, equals: "vae.decoded", within: tolerance)
    }

    @Test(
        "Gradients by weights, images and latents equal those of PyTorch",
        arguments: PipelineFixture.names + PipelineFixture.transformerNames)
    func gradients(name: String) throws {
        let subject = try Subject(name)
        let (fixture, network, layout) = (subject.fixture, subject.network, subject.network.layout)
        let tape = Tape()
        let gradient = Tensor(repeating: 0, Shape(layout.elementCount))
        let weights = BoundWeights.tracked(subject.weights, on: tape, gradient: gradient)
        let (images, latents) = (
            tape.input(try fixture.tensor("vae.image")), tape.input(try fixture.tensor("vae.latents"))
        )
        let (moments, decoded) = (network.moments(images, weights), network.images(latents, weights))
        // The loss is the sum of the mean squares of mean, log-variance and images.
        func slope(_ output: Variable, count: Int) -> Tensor {
            Tensor(output.value.elements.map { 2 * $0 / Float(count) }, output.shape)
        }
        tape.backward([
            (moments, slope(moments, count: moments.value.count / 2)),
            (decoded, slope(decoded, count: decoded.value.count)),
        ])

        let tolerance = PipelineFixture.Tolerance.gradients
        try fixture.expect(#require(images.slot?.gradient), equals: "vae.grad_image", within: tolerance)
        try fixture.expect(#require(latents.slot?.gradient), equals: "vae.grad_latents", within: tolerance)
        try fixture.expect(gradient, of: layout, equalsGradientsOf: "vae", within: tolerance)
    }

    @Test("Latents are drawn around their mean and scaled, and decoding removes the scale")
    func scaling() throws {
        let subject = try Subject("tiny-sd15")
        let (fixture, network, weights) = (subject.fixture, subject.network, subject.weights)
        let images = try fixture.tensor("vae.image")
        let (mean, logVariance) = (try fixture.tensor("vae.mean"), try fixture.tensor("vae.logvar"))
        let latents = network.encode(images, noise: { Tensor(repeating: 2, $0) }, weights)
        // The file lacks the factor; 0.18215 is diffusers' default.
        for (latent, (mean, logVariance)) in zip(latents.elements, zip(mean.elements, logVariance.elements)) {
            let expected = 0.18215 * (mean + 2 * exp(logVariance / 2))
            #expect(abs(latent - expected) < 1e-5 * max(1, abs(expected)), "rounding of some float32 operations")
        }
        let scaled = Tensor(try fixture.tensor("vae.latents").elements.map { $0 * 0.18215 }, mean.shape)
        try fixture.expect(
            network.decode(scaled, weights), equals: "vae.decoded", within: PipelineFixture.Tolerance.images)
    }

    @Test("SD 3 shifts its latents before it scales them")
    func shift() throws {
        let subject = try Subject("transformers/tiny-sd3")
        let images = try subject.fixture.tensor("vae.image")
        let latents = subject.network.encode(images, noise: { Tensor(repeating: 0, $0) }, subject.weights)
        let means = Tensor(latents.elements.map { $0 / 1.5305 + 0.0609 }, latents.shape)
        try subject.fixture.expect(means, equals: "vae.mean", within: PipelineFixture.Tolerance.images)
    }

    @Test("The logarithm of a variance is limited to -30...20")
    func extremeVariance() throws {
        let subject = try Subject("tiny-sd15")
        let images = try subject.fixture.tensor("vae.image")
        let bias = try #require(subject.weights.named.first { $0.name == "quant_conv.bias" }).value
        func latents(logVariance: Float, noise: Float) -> [Float] {
            // The second half of the channels.
            subject.weights.update { _ in for channel in 4..<8 { bias.buffer[channel] = logVariance } }
            return subject.network.encode(images, noise: { Tensor(repeating: noise, $0) }, subject.weights).elements
        }
        let means = latents(logVariance: 0, noise: 0)
        let (narrow, wide) = (latents(logVariance: -1000, noise: 1e6), latents(logVariance: 1000, noise: 1))
        for index in means.indices {
            // e^-15 and e^10. The mean, which is added, costs some digits.
            #expect(abs((narrow[index] - means[index]) / (0.18215 * 1e6 * exp(-15)) - 1) < 1e-3)
            #expect(abs((wide[index] - means[index]) / (0.18215 * exp(10)) - 1) < 1e-3)
        }
    }

    @Test("With the published configuration, the autoencoder has as many tensors and weights as the published one")
    func publishedSize() {
        let layout = VariationalAutoencoder(
            AutoencoderConfiguration(
                latentChannels: 4, channels: [128, 256, 512, 512], blocks: 2, normGroups: 32, scalingFactor: 0.18215)
        ).layout
        #expect(layout.entries.count == 248 && layout.parameterCount == 83_653_863)
    }

    @Test("In bfloat16, the images stay close to float32", .enabled(if: Processor.hasBFloat16, "needs AVX512-BF16"))
    func bfloat16() throws {
        let subject = try Subject("tiny-sdxl", precision: .bfloat16)
        let latents = Variable(try subject.fixture.tensor("vae.latents"))
        // Eight bits of precision, 4e-3 a rounding, through some dozens of operations.
        try subject.fixture.expect(
            subject.network.images(latents, .frozen(subject.weights)).value, equals: "vae.decoded", within: 5e-2)
    }
}
