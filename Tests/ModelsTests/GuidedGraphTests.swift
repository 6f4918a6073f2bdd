import DMDDiffusion
import DMDONNX
import DMDPipelines
import DMDTensors
import Testing

@testable import DMDModels
@testable import DMDPublished

/// One `UNet2DConditionModel`, as our own network and from the ONNX file of `scripts/compare/record-onnx-unet`.
struct GuidedGraphTests {
    private func normal(_ shape: Shape, _ step: Int) -> Tensor {
        RandomStream(seed: 1, purpose: .checkNoise).normal(shape, step: step, firstSample: 0)
    }

    /// The losses and the gradients of student and critic. The discriminators of the two read different states, and are left out.
    private func step(
        _ denoiser: Denoiser, _ teacher: NetworkWeights, _ condition: Condition, arrange: (Tensor) -> Tensor
    ) -> [[Float]] {
        let (critic, noises) = (
            CriticNetwork(denoiser, headGroups: 4), (0..<3).map { arrange(normal(Shape(2, 16, 16, 4), $0)) }
        )
        let step = DistillationStep(
            critic, studentSigmas: denoiser.schedule.sigmas([399]), teacherGuidance: 3, studentGANWeight: 0,
            criticGANWeight: 0)
        // The critic is still the teacher, so all of the student's gradient comes from the guidance.
        let networks = DistillationStep.Networks(
            teacher: teacher, student: teacher.copied(), critic: critic.weights(from: teacher, seed: 0))
        let draws = DistillationDraws(
            student: .rollout([noises[0]]), condition: condition, realExamples: noises[0], realCondition: condition,
            matching: NoiseDraw(indices: [150, 700], noise: noises[1]), studentGAN: nil,
            critic: NoiseDraw(indices: [600, 80], noise: noises[2]), realGAN: nil, fakeGAN: nil)
        let gradients = [denoiser.layout, critic.layout].map { NetworkWeights($0) }
        for gradient in gradients { gradient.values.buffer.update(repeating: 0) }
        let student = step.studentGradient(draws, networks, gradient: gradients[0].values)
        let denoising = step.criticGradient(draws, images: student.images, networks, gradient: gradients[1].values)
            .denoisingLoss
        return [[student.matching?.loss ?? 0], [denoising ?? 0]]
            + gradients.map {
                $0.named.filter { !$0.name.hasPrefix("head.") }.sorted { $0.name < $1.name }.flatMap(\.value.elements)
            }
    }

    @Test("A guided step through ONNX has the losses and gradients of our own Stable Diffusion network")
    func guidedStep() throws {
        let fixture = try PipelineFixture("tiny-sd15")
        let graph = try ONNXNetwork(path: fixture.folder + ".onnx")
        var foreign = NetworkConfiguration(
            resolution: 1, imageChannels: 1024, sigmaData: 1, prediction: .epsilon, noiseSchedule: .stableDiffusion)
        (foreign.arraySizes, foreign.unconditional) = ([1024], ["stored"])
        foreign.use(graph)
        let weights = NetworkWeights(graph.layout)
        graph.read(into: weights)
        let texts = [3, 4].map { normal(Shape(1, graph.conditions[0].width), $0).elements }
        let found = step(Denoiser(foreign), weights, Condition(labels: [0, 0], numbers: texts)) {
            reorderAxes(Variable($0), [2, 0, 1]).value.reshaped(Shape(2, 1, 1, 1024))
        }

        let own = StableDiffusionUNet(fixture.model.unet, recomputesBlocks: false)
        let empty = EncodedText.States(tokens: try #require(graph.storedUnconditional(of: graph.conditions[0])))
        let expected = step(
            Denoiser(own, foreign.preconditioning, imageShape: (16, 16, 4)),
            try NetworkWeights(own.layout, fixture.weights("unet/diffusion_pytorch_model")),
            Condition(texts: texts.map { EncodedText(.init(tokens: $0), nothing: empty) })
        ) { $0 }
        func norm(_ numbers: [Float]) -> Double { numbers.reduce(0) { $0 + Double($1 * $1) }.squareRoot() }
        let errors = zip(found, expected).map { norm(zip($0, $1).map(-)) / norm($1) }
        // Both add up in different orders.
        #expect(found.map(\.count) == expected.map(\.count) && errors.allSatisfy { $0 < 1e-4 }, "\(errors)")
    }
}
