import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDExport
import DMDFiles
import DMDJobs
import DMDKernels
import DMDModels
import DMDPipelines
import DMDPublished
import DMDRuns
import DMDTensors
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Logging
import Testing

/// Students of Stable Diffusion leave their run.
struct StudentModelTests {
    private static let fixture = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .appending(path: "ModelsTests/Fixtures/tiny-sd15").path

    /// A run that has distilled a copy of a small model, and what leaves it.
    private final class Subject: Sendable {
        private let temporary = TemporaryRun()
        let configuration: RunConfiguration
        let export: WeightsExport
        var folder: String { temporary.folder }

        /// Trains for two updates: adapters of this rank, or all weights.
        init(loraRank: Int) throws {
            // The suites run side by side: one core each.
            ThreadPool.configure(threadCount: 1)
            let folder = temporary.folder
            try FileManager.default.createDirectory(atPath: folder + "/run", withIntermediateDirectories: true)
            try FileManager.default.copyItem(atPath: StudentModelTests.fixture, toPath: folder + "/model")
            try Data("a red fox\na blue fish\n".utf8).write(to: URL(filePath: folder + "/prompts.txt"))
            configuration = try RunConfiguration.parse(
                yaml: """
                    run: {name: tiny, folder: \(folder)/run, stopAfter: 100}
                    launch: {ranks: 1}
                    data: {source: \(folder)/prompts.txt, resolution: 32, classes: 1}
                    teacher: {weights: \(folder)/model}
                    distil: {loraRank: \(loraRank), loraAlpha: 6, studentUpdates: 2, ratio: 1, batch: 2, microbatches: 2,
                      studentSigmas: [14.614641, 1.612886], ganWeight: 0, headGroups: 4, studentLearningRate: 1e-2,
                      warmupUpdates: 0, emaDecay: 0.5}
                    """, fileName: "tiny.yaml", overrides: []
            ).bindingTeacherFile()
            let worker = Worker(
                configuration.job, communicator: SelfCommunicator(),
                control: ScriptedControl(runFolder: configuration.run.folder), printsWeightsHash: false,
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
            ) { _ in }
            _ = try worker.run()
            let store = RunFolderLayout(configuration.run.folder).checkpoints(of: "distil")
            let checkpoint = try #require(try store.newestVerified(settingAside: false).found)
            export = try WeightsExport(checkpoint, role: .student, values: nil, configuration: configuration)
        }
    }

    private static let weights = Result { try Subject(loraRank: 0) }
    private static let adapters = Result { try Subject(loraRank: 3) }

    /// Two steps from fixed noise.
    private static func latents(_ model: ModelFolder) throws -> [Float] {
        let (denoiser, weights) = try model.denoiser(height: 64, width: 64)
        let texts = try model.encode(["a red fox"], height: 64, width: 64)
        return model.latents(denoiser, weights, condition: Condition(texts: texts), steps: 2, guidance: 1) { number in
            RandomStream(seed: 3, purpose: .exportExample, draw: number)
                .normal(denoiser.shape(1), step: 0, firstSample: 0)
        }.elements
    }

    @Test("The exported folder draws what the student of the run draws", arguments: [false, true])
    func folder(hasAdapters: Bool) throws {
        let subject = try (hasAdapters ? Self.adapters : Self.weights).get()
        let (configuration, export) = (subject.configuration, subject.export)
        let student = try export.model(configuration)
        let path = subject.folder + "/my-student"
        let (_, tensors) = try export.write(student, to: path, configuration)
        let exported = try ModelFolder(path: path)
        #expect(tensors == Denoiser(configuration.network).layout.entries.count)
        #expect(exported.scheduler.sigmas(2) == NoiseSchedule.stableDiffusion.sigmas([999, 499]))

        let (found, expected) = (try Self.latents(exported), try Self.latents(student))
        let largest = expected.map(abs).max() ?? 0
        // Merged adapters round in other places.
        #expect(zip(found, expected).allSatisfy { abs($0 - $1) < 1e-4 * largest })
        let teacher = try Self.latents(
            ModelFolder(path: configuration.teacher.weights).distilled(resolution: 32, student.scheduler) { $0 })
        #expect(zip(found, teacher).contains { abs($0 - $1) > 1e-2 * largest }, "the student has learnt something")

        let card = try String(contentsOfFile: path + "/README.md", encoding: .utf8)
        for words in ["# my-student", "student of model,", "in 2 updates", "num_inference_steps=2", "licence of model"]
        {
            #expect(card.contains(words), "\(words)")
        }
    }

    @Test("Adapters have the names that diffusers and ComfyUI read, and each has an alpha")
    func adapterNames() throws {
        let subject = try Self.adapters.get()
        let path = subject.folder + "/lora.safetensors"
        let (_, tensors) = try subject.export.writeAdapters(to: path, alpha: 6, names: .kohya(prefix: "lora_unet_"))
        let file = try SafetensorsFile(path: path)
        #expect(file.entries.count == tensors && tensors == subject.export.tensors.count / 2 * 3)
        let layer = "lora_unet_mid_block_attentions_0_transformer_blocks_0_attn1_to_out_0"
        #expect(file.entries["\(layer).lora_down.weight"]?.shape.first == 3)
        #expect(file.entries["\(layer).lora_up.weight"]?.shape.last == 3)
        #expect(file.entries["\(layer).alpha"]?.shape == [])
        #expect(try file.values("\(layer).alpha", as: Float.self) == [6])
        #expect(file.metadata["configuration"] == nil, "published files name no folders of this machine")
    }

    @Test("Noise levels that diffusers cannot use are a fault, and the error proposes others")
    func otherTimesteps() {
        #expect {
            try RunConfiguration.parse(
                yaml: """
                    run: {name: tiny}
                    data: {source: prompts.txt, resolution: 32, classes: 1}
                    teacher: {weights: \(Self.fixture)}
                    distil: {studentSigmas: [14.6, 2.5], headGroups: 4}
                    """, fileName: "tiny.yaml")
        } throws: {
            "\($0)".contains("distil.studentSigmas: [14.6, 2.5] are not evenly spaced timesteps")
                && "\($0)".hasSuffix("use [14.614641, 1.6128862]")
        }
    }

    @Test("If the teacher's folder was changed or removed since the run, one line says so and names it")
    func otherTeacher() throws {
        let subject = try Self.adapters.get()
        var configuration = subject.configuration
        configuration.teacher.weights = subject.folder + "/changed"
        try FileManager.default.copyItem(atPath: Self.fixture, toPath: configuration.teacher.weights)
        let weights = configuration.teacher.weights + "/unet/diffusion_pytorch_model.safetensors"
        var bytes = try Data(contentsOf: URL(filePath: weights))
        bytes[bytes.count - 1] ^= 1
        try bytes.write(to: URL(filePath: weights))
        configuration.teacher.model = try ModelFolder(path: configuration.teacher.weights)
        #expect {
            try subject.export.model(configuration)
        } throws: {
            "\($0)".contains("restore the original file") && !"\($0)".contains("\n")
        }
        try FileManager.default.removeItem(atPath: configuration.teacher.weights)
        #expect {
            try RunConfiguration.parse(yaml: configuration.yaml, fileName: "run.yaml")
        } throws: {
            "\($0)".contains("changed is not the folder of a model") && !"\($0)".contains("\n")
        }
    }
}
