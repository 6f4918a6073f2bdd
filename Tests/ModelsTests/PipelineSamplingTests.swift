import DMDDiffusion
import DMDPipelines
import DMDTensors
import Foundation
import Testing

@testable import DMDModels
@testable import DMDPublished

@Suite struct PipelineSamplingTests {
    /// Draws the second prompt in a copy of the pipeline with another scheduler, and expects the recorded latents and image.
    private static func draw(
        _ name: String, _ recording: String, steps: Int, guidance: Float = 1, scheduler: [String: String]
    ) throws {
        let folder = try FixtureFolder(copying: PipelineFixture(name).folder)
        for (key, value) in scheduler { try folder.set(key, of: "scheduler/scheduler_config.json", to: value) }
        try draw(name, recording, steps: steps, guidance: guidance, folder.load(ModelFolder.init))
        withExtendedLifetime(folder) {}
    }

    /// The same with a model that has the pipeline's weights.
    static func draw(
        _ name: String, _ recording: String, steps: Int, guidance: Float = 1, _ model: ModelFolder
    ) throws {
        let fixture = try PipelineFixture(name)
        let noise = try fixture.tensor("\(recording).noise")
        let (height, width) = (8 * noise.shape[1], 8 * noise.shape[2])
        let condition = Condition(
            texts: try model.encode([fixture.description.prompts[1]], height: height, width: width))
        let (denoiser, weights) = try model.denoiser(height: height, width: width)
        var stepsDone = 0
        let latents = model.latents(
            denoiser, weights, condition: condition, steps: steps, guidance: guidance,
            noise: { noise.samples($0..<$0 + 1) }, progress: { stepsDone += 1 })
        #expect(stepsDone == steps)
        let recorded = try fixture.tensor("\(recording).latents")
        let tolerance = PipelineFixture.Tolerance.images
        try fixture.expect(
            latents, equals: recorded.samples(recorded.shape[0] - 1..<recorded.shape[0]), "\(recording).latents",
            within: tolerance)

        let image = try model.autoencoder().decode(latents)
        let pixels = Tensor(image.elements.map { min(max($0 / 2 + 0.5, 0), 1) }, image.shape)
        try fixture.expect(pixels, equals: "\(recording).image", within: tolerance)
    }

    @Test("A teacher draws as DDIMScheduler does, with guidance", arguments: PipelineFixture.names)
    func teacher(name: String) throws {
        let guidance = try PipelineFixture(name).description.dmd2.guidance
        try Self.draw(name, "ddim20", steps: 20, guidance: guidance, scheduler: [:])
    }

    @Test("A student draws as LCMScheduler does in four steps", arguments: PipelineFixture.names)
    func student(name: String) throws {
        try Self.draw(
            name, "lcm4", steps: 4,
            scheduler: ["_class_name": "\"LCMScheduler\"", "original_inference_steps": "4"])
    }

    @Test(
        "A student with one step begins at the last noise level, or at that of the last beta in its file",
        arguments: PipelineFixture.names)
    func oneStep(name: String) throws {
        var scheduler = ["_class_name": "\"LCMScheduler\"", "original_inference_steps": "1"]
        let fixture = try PipelineFixture(name)
        guard case .list(let timesteps) = fixture.description.numbers["lcm1.timesteps"] else {
            Issue.record("no timestep")
            return
        }
        if timesteps != [999] {
            let levels = Int(timesteps[0]) + 1
            let kept = try fixture.tensor("schedule.alphas_cumprod").elements.prefix(levels).map(Double.init)
            let betas = zip([1] + kept, kept).map { "\(1 - $1 / $0)" }.joined(separator: ", ")
            scheduler["num_train_timesteps"] = "\(levels)"
            scheduler["trained_betas"] = "[\(betas)]"
        }
        try Self.draw(name, "lcm1", steps: 1, scheduler: scheduler)
    }

    @Test("Timesteps equal those of diffusers 0.43")
    func timesteps() {
        func timesteps(_ spacing: SchedulerConfiguration.Spacing, _ count: Int) -> [Int] {
            SchedulerConfiguration(prediction: .epsilon, levels: 1000, spacing: spacing).timesteps(count)
        }
        #expect(timesteps(.student(steps: 50), 4) == [999, 759, 499, 259])
        #expect(timesteps(.trailing, 4) == [999, 749, 499, 249])
        #expect(timesteps(.trailing, 1) == [999])
        #expect(timesteps(.leading, 20) == (0..<20).map { 951 - 50 * $0 })
        #expect(timesteps(.leading, 3) == [667, 334, 1])
        for spacing in [SchedulerConfiguration.Spacing.leading, .trailing] {
            let all = timesteps(spacing, 500)
            #expect(all[0] <= 999 && all[499] == 1, "above level 0, where DDIM ends")
        }
    }

    @Test("Betas of another schedule are refused")
    func otherBetas() throws {
        let folder = try FixtureFolder("tiny-sd15")
        try folder.set("num_train_timesteps", of: "scheduler/scheduler_config.json", to: "2")
        try folder.set("trained_betas", of: "scheduler/scheduler_config.json", to: "[0.001, 0.002]")
        let error = #expect(throws: ModelFolderError.self) { try folder.load(ModelFolder.init) }
        #expect("\(try #require(error))".contains("trained_betas"))
    }
}
