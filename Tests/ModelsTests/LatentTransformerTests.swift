import DMDDevices
import DMDDiffusion
import DMDFiles
import DMDKernels
import DMDTensors
import DMDTestSupport
import Foundation
import Testing

@testable import DMDModels
@testable import DMDPipelines
@testable import DMDPublished

/// SD 3, PixArt-Σ and DiT beside diffusers.
@Suite struct LatentTransformerTests {
    /// As shares of the L2 norm. They are three to six times the differences between PyTorch's own ways to compute the same.
    private enum Tolerance {
        static let text = 5e-6, images = 1e-5, decoded = 2e-5, losses = 4e-5, gradients = 2e-3, steps = 2e-2
    }

    private struct Subject {
        let fixture: PipelineFixture
        let model: ModelFolder
        let network: any LatentTransformer
        let weights: NetworkWeights

        init(_ name: String, recomputesBlocks: Bool = false, precision: DMDKernels.ElementType = .float32) throws {
            fixture = try PipelineFixture(name)
            model = try ModelFolder(path: fixture.folder)
            var configuration = model.network
            configuration.savesMemory = recomputesBlocks
            network = try #require(configuration.makeBackbone() as? any LatentTransformer)
            weights = try model.denoiserWeights(network.layout, precision: precision).copied()
        }

        var readsClasses: Bool { fixture.has("transformer.classes") }

        /// Recorded prompts or classes, through our own encoders.
        func condition(_ numbers: [Int]) throws -> Condition {
            let prompts = numbers.map { readsClasses ? "\($0)" : fixture.description.prompts[$0] }
            return Condition(texts: try model.encode(prompts, height: 0, width: 0))
        }

        /// That of the recorded call.
        func condition() throws -> Condition {
            try condition(readsClasses ? fixture.integers("transformer.classes") : [0, 1, 2, 3])
        }

        func output(_ condition: Condition, features: [Feature] = []) throws -> [Tensor] {
            let bound = BoundWeights.frozen(weights)
            let embedding = network.embed(try fixture.numbers("transformer.timesteps"), condition, bound)
            let x = convert(Variable(try fixture.tensor("transformer.sample")), to: weights.precision)
            return network.withVariance(x, embedding, features: features, wantsOutput: true, bound).map(\.value)
        }

        /// The noise levels of recorded t, or of recorded indices.
        func sigmas(_ levels: [Float]) -> [Float] {
            guard model.scheduler.prediction == .flow else {
                return model.scheduler.schedule.sigmas(levels.map { Int($0) })
            }
            return levels.map { $0 < 1 ? Float(Double($0) / (1 - Double($0))) : NoiseSchedule.pureNoise }
        }

        /// Draws the second prompt or class 207, and expects the recorded latents and picture.
        func expectDrawing(_ recording: String, steps: Int, guidance: Float, _ model: ModelFolder) throws {
            let noise = try fixture.tensor("\(recording).noise")
            let unit = model.pipeline.latents.pixelsPerLatent
            let (denoiser, weights) = try model.denoiser(height: unit * noise.shape[1], width: unit * noise.shape[2])
            let latents = model.latents(
                denoiser, weights, condition: try condition([readsClasses ? 207 : 1]), steps: steps, guidance: guidance
            ) { noise.samples($0..<$0 + 1) }
            let recorded = try #require(try fixture.tensors("\(recording).latents").last)
            try fixture.expect(latents, equals: recorded, "\(recording).latents", within: Tolerance.images)
            let picture = try model.autoencoder().decode(latents)
            let pixels = Tensor(picture.elements.map { min(max($0 / 2 + 0.5, 0), 1) }, picture.shape)
            try fixture.expect(pixels, equals: "\(recording).image", within: Tolerance.decoded)
        }
    }

    @Test(
        "Prompts become the states of diffusers",
        arguments: try PipelineFixture.transformerNames.filter { try !PipelineFixture($0).has("transformer.classes") })
    func text(name: String) throws {
        let subject = try Subject(name)
        let (fixture, shape) = (subject.fixture, subject.network.textShape)
        let prompts = fixture.description.prompts
        let states = try subject.model.pipeline.textEncoders.states(of: prompts, precision: .float32)
        let tokens = states.map { Tensor($0.tokens, Shape(1, shape.tokens, shape.channels)) }
        let (recorded, isMasked) = (try fixture.tensor("text.hidden"), fixture.has("text.mask"))
        for prompt in 0..<recorded.shape[0] {
            // Nothing reads the states of masked padding, and they are not computed.
            let count = isMasked ? Int(states[prompt].pooled[0]) : shape.tokens
            func real(_ all: Tensor) -> Tensor { all.reshaped(Shape(shape.tokens, shape.channels)).samples(0..<count) }
            try fixture.expect(
                real(tokens[prompt]), equals: real(recorded.samples(prompt..<prompt + 1)), "text.hidden",
                within: Tolerance.text)
        }
        if isMasked {
            let mask = try fixture.numbers("text.mask")
            let lengths: [Float] = prompts.indices.map { mask.dropFirst($0 * 300).prefix(300).reduce(0, +) }
            #expect(states.map(\.pooled[0]) == lengths)
            let tokenizer = try T5Tokenizer(folder: fixture.folder + "/tokenizer")
            let ids = prompts.flatMap { tokenizer.ids(PixArtTextEncoder.lowercased($0), length: 300, isPadded: true) }
            #expect(try ids == fixture.integers("text.tokens"))
        } else {
            let names = prompts.indices.map { "hidden.\($0)" }
            try fixture.expect(
                Array(zip(names, tokens)), equalTable: "text.table", names: names, within: Tolerance.text)
            try fixture.expect(
                Tensor(states.flatMap(\.pooled), Shape(prompts.count, shape.pooled)), equals: "text.pooled",
                within: Tolerance.text)
        }
    }

    @Test(
        "The output and each block equal diffusers', with a prompt and without",
        arguments: PipelineFixture.transformerNames)
    func output(name: String) throws {
        let subject = try Subject(name)
        let (fixture, condition) = (subject.fixture, try subject.condition())
        let results = try subject.output(condition, features: subject.network.features)
        try fixture.expect(#require(results.last), equals: "transformer.conditional", within: Tolerance.images)
        try fixture.expect(
            subject.output(condition.nothing)[0], equals: "transformer.unconditional", within: Tolerance.images)
        try fixture.expect(
            results.dropLast().enumerated().map { ("transformer_blocks.\($0)", $1) }, equalTable: "transformer.blocks",
            names: #require(fixture.description.names["blocks"]), within: Tolerance.images, isPart: true)
    }

    @Test(
        "Without T5, as the index says or as a download has left it out, SD 3 reads zeros in its place",
        arguments: [true, false])
    func withoutT5(isInIndex: Bool) throws {
        let subject = try Subject("transformers/tiny-sd3")
        let folder = try FixtureFolder("transformers/tiny-sd3")
        try FileManager.default.removeItem(atPath: folder.path + "/text_encoder_3")
        if !isInIndex { try folder.set("text_encoder_3", of: "model_index.json", to: "[null, null]") }
        let model = try folder.load(ModelFolder.init)
        try model.checkFiles()
        #expect((model.pipeline.doubt != nil) == isInIndex)
        let texts = try model.encode(Array(subject.fixture.description.prompts.prefix(4)), height: 0, width: 0)
        try subject.fixture.expect(
            subject.output(Condition(texts: texts))[0], equals: "transformer.without_t5", within: Tolerance.images)

        let scheduler = try #require(model.scheduler.ofStudent(sigmas: [1e9]))
        _ = try StudentFolder(model.distilled(resolution: 8, scheduler) { $0 }, readme: "").write(
            to: folder.path + "/student")
        #expect(try JSONFile(folder.path + "/student/model_index.json")["text_encoder_3"] == [.null, .null])
        #expect(model.pipeline.usage.loading.contains("text_encoder_3=None"))
    }

    @Test(
        "Gradients by weights, latents and text equal PyTorch's, also if blocks are computed twice",
        arguments: PipelineFixture.transformerNames, [false, true])
    func gradients(name: String, recomputesBlocks: Bool) throws {
        let subject = try Subject(name, recomputesBlocks: recomputesBlocks)
        let (fixture, network, shape) = (subject.fixture, subject.network, subject.network.textShape)
        let (tape, gradient) = (Tape(), Tensor(repeating: 0, Shape(network.layout.elementCount)))
        let weights = BoundWeights.tracked(subject.weights, on: tape, gradient: gradient)
        let states = try subject.condition().texts.compactMap(\.?.states)
        let latents = tape.input(try fixture.tensor("transformer.sample"))
        let text = tape.input(Tensor(states.flatMap(\.tokens), Shape(states.count, shape.tokens, shape.channels)))
        let pooled = tape.input(Tensor(states.flatMap(\.pooled), Shape(states.count, shape.pooled)))
        let embedding = network.embed(try fixture.numbers("transformer.timesteps"), text: text, pooled: pooled, weights)
        let output = network.withVariance(latents, embedding, features: [], wantsOutput: true, weights)[0]
        // The loss is the mean square of the output.
        tape.backward([(output, Tensor(output.value.elements.map { 2 * $0 / Float(output.value.count) }, output.shape))]
        )

        for (input, name) in [(latents, "sample"), (text, "hidden"), (pooled, "pooled")]
        where fixture.has("transformer.grad_\(name)") {
            try fixture.expect(
                #require(input.slot?.gradient), equals: "transformer.grad_\(name)", within: Tolerance.gradients)
        }
        try Self.expect(gradient, of: network.layout, equals: "transformer.gradients", fixture)
    }

    /// Compares the transformer's part of a flat vector with a table. Some gradients vanish but for rounding.
    private static func expect(
        _ vector: Tensor, of layout: ParameterLayout, equals table: String, _ fixture: PipelineFixture,
        within tolerance: Double = Tolerance.gradients, unit: ((Tensor) -> Double)? = nil
    ) throws {
        let named = layout.entries.filter { $0.isTrained && !$0.name.hasPrefix("head.") }.map {
            ($0.name, Tensor(vector.storage, offset: vector.offset + $0.offset, shape: Shape($0.shape)))
        }
        try fixture.expect(
            named, equalTable: table, names: #require(fixture.description.names["transformer"]), within: tolerance,
            unit: unit, vanishingShare: 1e-4)
    }

    @Test(
        "A teacher draws as its own scheduler does, with guidance", arguments: PipelineFixture.transformerNames,
        [4, 28])
    func teacher(name: String, steps: Int) throws {
        let subject = try Subject(name)
        let fixture = subject.fixture
        let recording = try #require(
            ["euler", "dpm", "ddim"].map { "\($0)\(steps)" }.first { fixture.has("\($0).noise") })
        try subject.expectDrawing(recording, steps: steps, guidance: fixture.description.dmd2.guidance, subject.model)
    }

    @Test(
        "The folder of a student draws as diffusers does, whatever its size",
        arguments: PipelineFixture.transformerNames)
    func student(name: String) throws {
        let subject = try Subject(name)
        let (fixture, teacher) = (subject.fixture, subject.model)
        let levels = try fixture.numbers(fixture.has("student4.sigmas") ? "student4.sigmas" : "student4.timesteps")
        let scheduler = try #require(
            teacher.scheduler.ofStudent(sigmas: subject.sigmas(Array(levels.prefix(4))).map(Double.init)))
        let resolution = teacher.pipeline.latents.studentsKeepSide ? teacher.resolution : 4
        let folder = try FixtureFolder("dinov2")
        let path = folder.path + "/student"
        _ = try StudentFolder(teacher.distilled(resolution: resolution, scheduler) { $0 }, readme: "").write(to: path)
        let student = try ModelFolder(path: path)
        #expect(student.scheduler.isStudent && student.scheduler.maximumSteps == 4 && student.resolution == resolution)
        try subject.expectDrawing("student4", steps: 4, guidance: 1, student)
        withExtendedLifetime(folder) {}
    }

    @Test(
        "An iteration of DMD2 with guidance and backward simulation equals PyTorch's",
        arguments: PipelineFixture.transformerNames)
    func iteration(name: String) throws { try compareIteration(of: name, on: nil) }

    @Test(
        "So does an iteration on XLA's plugin for CPUs",
        .enabled(if: InstalledPlugin.cpu.isInstalled, "needs the plugin of scripts/install-device cpu"),
        .enabled(if: comparesAllFixturesOnDevice, "compiles for minutes; DMD2_DEVICE_FIXTURES=all runs it"),
        arguments: PipelineFixture.transformerNames)
    func iterationOnDevice(name: String) throws {
        try compareIteration(of: name, on: NetworkDevice(try Device(plugin: InstalledPlugin.cpu.path)))
    }

    private func compareIteration(of name: String, on device: NetworkDevice?) throws {
        let subject = try Subject(name)
        let (fixture, options) = (subject.fixture, subject.fixture.description.dmd2)
        let noise = try fixture.tensors("dmd2.student_noise")
        var configuration = subject.model.network
        configuration.resolution = noise[0].shape[1]
        let critic = CriticNetwork(Denoiser(configuration), headGroups: 4)
        let step = DistillationStep(
            critic, studentSigmas: subject.sigmas(options.steps), teacherGuidance: options.guidance,
            studentGANWeight: 0,
            criticGANWeight: 0)
        let teacher = subject.weights
        let networks = DistillationStep.Networks(
            teacher: teacher, student: teacher.copied(), critic: critic.weights(from: teacher, seed: 0))
        for (role, weights) in [("student", networks.student), ("critic", networks.critic)] {
            for (index, entry) in teacher.layout.entries.enumerated() where entry.isTrained {
                let (uniform, values) = (
                    NamedUniform("\(role).\(entry.name)", seed: fixture.description.seed), weights[index].buffer
                )
                for place in values.indices {
                    values[place] = Float(Double(values[place]) * (1 + 0.1 * uniform[place]))
                }
            }
        }
        for weights in [networks.teacher, networks.student, networks.critic] { weights.device = device }
        func draw(_ name: String) throws -> NoiseDraw {
            let levels = try fixture.numbers("dmd2.\(name)_" + (fixture.has("dmd2.\(name)_sigma") ? "sigma" : "index"))
            return NoiseDraw(sigmas: subject.sigmas(levels), noise: try fixture.tensor("dmd2.\(name)_noise"))
        }
        let condition = try subject.condition(fixture.integers("dmd2.prompts"))
        let draws = DistillationDraws(
            student: .rollout(noise), condition: condition, realExamples: noise[0], realCondition: condition,
            matching: try draw("dm"), studentGAN: nil, critic: try draw("critic"), realGAN: nil, fakeGAN: nil)

        let studentGradient = Tensor(repeating: 0, networks.student.values.shape)
        let student = step.studentGradient(draws, networks, gradient: studentGradient)
        let matching = try #require(student.matching)
        try fixture.expect(student.images, equals: "dmd2.student_image", within: Tolerance.images)
        try fixture.expect(matching.teacherDenoised, equals: "dmd2.teacher_denoised", within: Tolerance.images)
        try fixture.expect(matching.criticDenoised, equals: "dmd2.critic_denoised", within: Tolerance.images)
        try fixture.expect(matching.direction, equals: "dmd2.dm_gradient", within: Tolerance.gradients)
        try fixture.expect(student.imageGradient, equals: "dmd2.grad_student_image", within: Tolerance.gradients)
        try fixture.expect(matching.loss, equalsNumber: "dmd2.loss_dm", within: Tolerance.losses)
        let criticGradient = Tensor(repeating: 0, networks.critic.values.shape)
        let loss = step.criticGradient(draws, images: student.images, networks, gradient: criticGradient).denoisingLoss
        try fixture.expect(loss, equalsNumber: "dmd2.loss_critic", within: Tolerance.losses)

        var optimizer = AdamWConfiguration()
        (optimizer.epsilon, optimizer.maxGradientNorm) = (options.eps, options.max_grad_norm)
        for (role, weights, gradient, rate) in [
            ("student", networks.student, studentGradient, options.student_lr),
            ("critic", networks.critic, criticGradient, options.critic_lr),
        ] {
            try Self.expect(gradient, of: weights.layout, equals: "dmd2.\(role)_gradients", fixture)
            let before = weights.values.elements
            let norm = NetworkOptimizer(weights, optimizer, keepsAverage: false)
                .update(gradient: gradient.pointer, scale: 1, learningRate: rate, averageKeep: 0)
            try fixture.expect(norm, equalsNumber: "dmd2.grad_norm_\(role)", within: Tolerance.gradients)
            try Self.expect(
                Tensor(zip(weights.values.elements, before).map { $0 - $1 }, weights.values.shape), of: weights.layout,
                equals: "dmd2.\(role)_steps", fixture, within: Tolerance.steps
            ) { Double(rate) * Double($0.count).squareRoot() }
        }
    }

    @Test(
        "In bfloat16, the output stays close to float32", .enabled(if: Processor.hasBFloat16, "needs AVX512-BF16"),
        arguments: PipelineFixture.transformerNames)
    func bfloat16(name: String) throws {
        let subject = try Subject(name, precision: .bfloat16)
        // Eight bits of precision, 4e-3 a rounding, through some dozens of operations.
        try subject.fixture.expect(
            subject.output(subject.condition())[0], equals: "transformer.conditional", within: 5e-2)
    }

    @Test(
        "With the published configurations, the networks have as many weights as the published ones",
        arguments: [("sd3", 2_243_171_520), ("pixart", 610_856_096), ("dit", 749_826_464)])
    func publishedSize(kind: String, count: Int) throws {
        let folder = try FixtureFolder("transformers/tiny-\(kind)")
        let changes: [String: Any] =
            kind == "sd3"
            ? [
                "num_layers": 24, "num_attention_heads": 24, "attention_head_dim": 64, "caption_projection_dim": 1536,
                "dual_attention_layers": Array(0...12), "joint_attention_dim": 4096,
            ] : ["num_layers": 28, "num_attention_heads": 16, "attention_head_dim": 72]
        for (key, value) in changes { try folder.set(key, of: "transformer/config.json", to: "\(value)") }
        if kind == "pixart" {
            try folder.set("cross_attention_dim", of: "transformer/config.json", to: "1152")
            try folder.set("caption_channels", of: "transformer/config.json", to: "4096")
            try folder.set("d_model", of: "text_encoder/config.json", to: "4096")
        } else if kind == "sd3" {
            try folder.set("pooled_projection_dim", of: "transformer/config.json", to: "2048")
            try folder.set("d_model", of: "text_encoder_3/config.json", to: "4096")
            for part in ["text_encoder", "text_encoder_2"] {
                try folder.set("projection_dim", of: "\(part)/config.json", to: "1024")
            }
        }
        let layout = try folder.load(ModelFolder.init).network.makeBackbone().layout
        #expect(layout.entries.filter(\.isTrained).map(\.count).reduce(0, +) == count)
    }

    @Test(
        "Settings that are not implemented are refused with file, key and value",
        arguments: [
            ("sd3", "scheduler/scheduler_config.json", "invert_sigmas", "true"),
            ("sd3", "scheduler/scheduler_config.json", "shift", "0"),
            ("sd3", "transformer/config.json", "qk_norm", "\"layer_norm\""),
            ("sd3", "transformer/config.json", "joint_attention_dim", "48"),
            ("sd3", "transformer/config.json", "pos_embed_max_size", "4"),
            ("sd3", "text_encoder_3/config.json", "feed_forward_proj", "\"relu\""),
            ("pixart", "transformer/config.json", "use_additional_conditions", "true"),
            ("pixart", "transformer/config.json", "norm_type", "\"ada_norm_zero\""),
            ("pixart", "vae/config.json", "shift_factor", "0.1"),
            ("dit", "transformer/config.json", "patch_size", "4"),
            ("dit", "transformer/config.json", "activation_fn", "\"geglu\""),
            ("dit", "scheduler/scheduler_config.json", "beta_schedule", "\"scaled_linear\""),
        ])
    func refusedValue(kind: String, file: String, key: String, value: String) throws {
        let folder = try FixtureFolder("transformers/tiny-\(kind)")
        try folder.set(key, of: file, to: value)
        let error = #expect(throws: ModelFolderError.self) { try folder.load(ModelFolder.init) }
        #expect(
            error?.description.hasPrefix("\(folder.path)/\(file): \(key) is \(value), but dmd2 supports only ") == true)
    }

    @Test(
        "Sizes that a model cannot learn are faults", arguments: [("sd3", 34), ("sd3", 7), ("pixart", 66), ("dit", 4)])
    func resolution(kind: String, side: Int) throws {
        var network = try Subject("transformers/tiny-\(kind)").model.network
        #expect(network.faults.isEmpty)
        network.resolution = side
        #expect(network.faults.map(\.key) == ["data.resolution"])
    }

    @Test("DiT finds a class by its number or a name, and refuses other prompts")
    func classNames() throws {
        let folder = try FixtureFolder("transformers/tiny-dit")
        try folder.set(
            "id2label", of: "model_index.json", to: #"{"0": "tench, Tinca tinca", "134": "crane", "517": "crane"}"#)
        let encoders = try folder.load(ModelFolder.init).pipeline.textEncoders
        let states = try encoders.states(
            of: ["", "207", " Tench", "tinca tinca", "tench, Tinca tinca"], precision: .float32)
        #expect(states.flatMap(\.pooled) == [1000, 207, 0, 0, 0])
        for (prompt, advice) in [("crane", "[134, 517]"), ("a fox", "0 to 999, or a name"), ("1000", "0 to 999")] {
            #expect(
                #expect(throws: ModelFolderError.self) { try encoders.tooLong([prompt]) }?.description.contains(advice)
                    == true)
        }
    }

    @Test("A flow student has a scheduler if it starts from pure noise and its levels are those of some shift")
    func flowStudents() throws {
        let teacher = try Subject("transformers/tiny-sd3").model.scheduler
        for count in [1, 2, 3, 4, 8] {
            let sigmas = teacher.studentSigmas(count)
            let found = try #require(teacher.ofStudent(sigmas: sigmas.map(Double.init))).sigmas(count)
            #expect(zip(found, sigmas).allSatisfy { abs($0 / $1 - 1) < 1e-5 }, "the timesteps are rounded to float32")
        }
        #expect(teacher.studentSigmas(4) == [1e9, 9, 3, 1])
        #expect(teacher.ofStudent(sigmas: [1e9])?.studentFile["shift_terminal"] == .null, "diffusers would divide by 0")
        #expect(teacher.ofStudent(sigmas: [80, 9, 3, 1]) == nil && teacher.ofStudent(sigmas: [1e9, 9, 8, 1]) == nil)
    }
}
