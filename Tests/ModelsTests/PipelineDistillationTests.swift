import DMDDevices
import DMDDiffusion
import DMDPipelines
import DMDTensors
import DMDTestSupport
import Foundation
import Testing

@testable import DMDModels
@testable import DMDPublished

/// One iteration of DMD2 on a Stable Diffusion U-Net, beside the same iteration in PyTorch.
@Suite struct PipelineDistillationTests {
    private struct Subject {
        let fixture: PipelineFixture
        let options: PipelineFixture.Distillation
        let step: DistillationStep
        let networks: DistillationStep.Networks

        init(_ name: String, recomputesBlocks: Bool, on device: NetworkDevice?) throws {
            fixture = try PipelineFixture(name)
            options = fixture.description.dmd2
            let network = StableDiffusionUNet(fixture.model.unet, recomputesBlocks: recomputesBlocks)
            let side = fixture.model.unet.resolution
            let denoiser = Denoiser(
                network,
                Preconditioning(
                    prediction: fixture.model.scheduler.prediction, schedule: .stableDiffusion, sigmaData: 1),
                imageShape: (side, side, fixture.model.unet.latentChannels))
            let critic = CriticNetwork(denoiser, headGroups: options.head_groups)
            step = DistillationStep(
                critic, studentSigmas: denoiser.schedule.sigmas(options.steps.map { Int($0) }),
                teacherGuidance: options.guidance,
                studentGANWeight: options.student_gan_weight ?? 0, criticGANWeight: options.critic_gan_weight ?? 0)
            let teacher = try NetworkWeights(network.layout, fixture.weights("unet/diffusion_pytorch_model"))
            networks = DistillationStep.Networks(
                teacher: teacher, student: teacher.copied(), critic: critic.weights(from: teacher, seed: 0))
            for weights in [networks.teacher, networks.student, networks.critic] { weights.device = device }
            for (role, weights) in [("student", networks.student), ("critic", networks.critic)] {
                for (name, value) in weights.named {
                    let isHead = name.hasPrefix("head.")
                    let uniform = NamedUniform(isHead ? name : "\(role).\(name)", seed: fixture.description.seed)
                    let fanIn = Double(value.count / value.shape[0])
                    for (index, weight) in value.buffer.enumerated() {
                        let u = uniform[index]
                        value.buffer[index] = Float(
                            !isHead
                                ? Double(weight) * (1 + 0.1 * u)
                                : value.shape.rank > 1 ? u * (3 / fanIn).squareRoot() : 0.1 * u)
                    }
                }
            }
        }

        func condition(_ prompts: String) throws -> Condition {
            let texts = try ModelFolder(path: fixture.folder)
                .encode(fixture.description.prompts, height: 64, width: 64)
            let sizes = fixture.model.unet.addedCondition == nil ? [] : try fixture.tensor("dmd2.time_ids").elements
            return Condition(
                texts: try fixture.integers(prompts).map {
                    EncodedText(texts[$0].known, nothing: texts[$0].nothing, sizes: sizes)
                })
        }

        func draw(_ name: String) throws -> NoiseDraw {
            NoiseDraw(
                indices: try fixture.integers("dmd2.\(name)_index"), noise: try fixture.tensor("dmd2.\(name)_noise"))
        }

        func draws() throws -> DistillationDraws {
            let noise = try fixture.tensors("dmd2.student_noise")
            return DistillationDraws(
                student: .rollout(noise), condition: try condition("dmd2.prompts"),
                realExamples: try fixture.tensor("dmd2.real_latents"),
                realCondition: try condition("dmd2.real_prompts"),
                matching: try draw("dm"), studentGAN: try draw("student_gan"), critic: try draw("critic"),
                realGAN: try draw("real_gan"), fakeGAN: try draw("fake_gan"))
        }

        /// Compares a network's gradient, and what one step of AdamW adds to its weights.
        func expectUpdate(_ role: String, _ weights: NetworkWeights, gradient: Tensor, learningRate: Float) throws {
            var configuration = AdamWConfiguration()
            (configuration.epsilon, configuration.maxGradientNorm) = (options.eps, options.max_grad_norm)
            let before = weights.copied()
            let norm = NetworkOptimizer(weights, configuration, keepsAverage: false)
                .update(gradient: gradient.pointer, scale: 1, learningRate: learningRate, averageKeep: 0)
            let tolerance = PipelineFixture.Tolerance.self
            try fixture.expect(norm, equalsNumber: "dmd2.grad_norm_\(role)", within: tolerance.gradients)
            let entries = weights.layout.entries
            for isHead in role == "critic" ? [false, true] : [false] {
                let indices = entries.indices.filter { entries[$0].name.hasPrefix("head.") == isHead }
                let names = try #require(fixture.description.names[isHead ? "head" : "unet"])
                func named(_ value: (Int) -> Tensor) -> [(name: String, value: Tensor)] {
                    indices.map { index in
                        let name = entries[index].name
                        return (isHead ? String(name.dropFirst("head.".count)) : name, value(index))
                    }
                }
                let table = "dmd2.\(isHead ? "head" : role)"
                try fixture.expect(
                    named { Tensor(gradient.storage, offset: entries[$0].offset, shape: Shape(entries[$0].shape)) },
                    equalTable: table + "_gradients", names: names, within: tolerance.gradients)
                try fixture.expect(
                    named { index in
                        Tensor(zip(weights[index].buffer, before[index].buffer).map { $0 - $1 }, weights[index].shape)
                    }, equalTable: table + "_steps", names: names, within: tolerance.steps,
                    unit: { Double(learningRate) * Double($0.count).squareRoot() })
            }
        }
    }

    @Test(
        "An iteration with guidance, backward simulation and head equals PyTorch's, also if blocks are computed twice",
        arguments: PipelineFixture.names, [false, true])
    func iteration(name: String, recomputesBlocks: Bool) throws {
        try compareIteration(of: name, recomputesBlocks: recomputesBlocks, on: nil)
    }

    @Test(
        "So does an iteration on XLA's plugin for CPUs",
        .enabled(if: InstalledPlugin.cpu.isInstalled, "needs the plugin of scripts/install-device cpu"),
        .enabled(if: comparesAllFixturesOnDevice, "compiles for minutes; DMD2_DEVICE_FIXTURES=all runs it"),
        arguments: PipelineFixture.names)
    func iterationOnDevice(name: String) throws {
        let device = NetworkDevice(try Device(plugin: InstalledPlugin.cpu.path))
        try compareIteration(of: name, recomputesBlocks: false, on: device)
    }

    private func compareIteration(of name: String, recomputesBlocks: Bool, on device: NetworkDevice?) throws {
        let subject = try Subject(name, recomputesBlocks: recomputesBlocks, on: device)
        let (fixture, networks, step) = (subject.fixture, subject.networks, subject.step)
        let tolerance = PipelineFixture.Tolerance.self
        let draws = try subject.draws()
        #expect(draws.student.call == subject.options.call)

        let studentGradient = Tensor(repeating: 0, networks.student.values.shape)
        let student = step.studentGradient(draws, networks, gradient: studentGradient)
        try fixture.expect(student.images, equals: "dmd2.student_image", within: tolerance.images)
        let matching = try #require(student.matching)
        try fixture.expect(matching.teacherDenoised, equals: "dmd2.teacher_denoised", within: tolerance.images)
        try fixture.expect(matching.criticDenoised, equals: "dmd2.critic_denoised", within: tolerance.images)
        try fixture.expect(matching.direction, equals: "dmd2.dm_gradient", within: tolerance.gradients)
        try fixture.expect(student.imageGradient, equals: "dmd2.grad_student_image", within: tolerance.gradients)
        try fixture.expect(matching.loss, equalsNumber: "dmd2.loss_dm", within: tolerance.images)
        try fixture.expect(student.adversarialLoss, equalsNumber: "dmd2.loss_gan_student", within: tolerance.images)

        let criticGradient = Tensor(repeating: 0, networks.critic.values.shape)
        let critic = step.criticGradient(draws, images: student.images, networks, gradient: criticGradient)
        try fixture.expect(critic.denoisingLoss, equalsNumber: "dmd2.loss_critic", within: tolerance.images)
        try fixture.expect(critic.adversarialLoss, equalsNumber: "dmd2.loss_gan_critic", within: tolerance.images)

        try subject.expectUpdate(
            "student", networks.student, gradient: studentGradient, learningRate: subject.options.student_lr)
        try subject.expectUpdate(
            "critic", networks.critic, gradient: criticGradient, learningRate: subject.options.critic_lr)
    }
}
