import DMDDiffusion
import DMDKernels
import Foundation
import Testing

@testable import DMDModels
@testable import DMDPipelines
@testable import DMDPublished

struct StableDiffusionConfigurationTests {
    @Test("The files of SD v1.5 describe its networks, and missing keys have their defaults")
    func version1() throws {
        let model = try FixtureFolder("tiny-sd15").load(StableDiffusionConfiguration.init)
        #expect(model.scheduler.prediction == .epsilon && !model.zerosForNoPrompt)
        let text = TextEncoderConfiguration(
            vocabularySize: 2048, width: 24, layers: 3, heads: 3, mlpWidth: 96, activation: .quick,
            projectionWidth: nil)
        #expect(model.textEncoders == [text])
        let levels = [(8, true), (16, true), (32, true), (32, false)].map { channels, hasAttention in
            UNetConfiguration.Level(channels: channels, hasAttention: hasAttention, heads: 2, transformerBlocks: 1)
        }
        let unet = UNetConfiguration(
            resolution: 32, latentChannels: 4, levels: levels, blocks: 2, normGroups: 4, textWidth: 24,
            hasLinearProjections: false, addedCondition: nil)
        #expect(model.unet == unet)
        let autoencoder = AutoencoderConfiguration(
            latentChannels: 4, channels: [4, 8, 16, 16], blocks: 2, normGroups: 2, scalingFactor: 0.18215)
        #expect(model.autoencoder == autoencoder)
    }

    @Test("The files of SDXL describe its networks")
    func versionXL() throws {
        let model = try FixtureFolder("tiny-sdxl").load(StableDiffusionConfiguration.init)
        #expect(model.scheduler.prediction == .epsilon && model.zerosForNoPrompt)
        let first = TextEncoderConfiguration(
            vocabularySize: 2048, width: 24, layers: 3, heads: 3, mlpWidth: 96, activation: .quick,
            projectionWidth: nil)
        let second = TextEncoderConfiguration(
            vocabularySize: 2048, width: 40, layers: 4, heads: 5, mlpWidth: 160, activation: .exact, projectionWidth: 40
        )
        #expect(model.textEncoders == [first, second])
        let levels = [(8, false, 1, 1), (16, true, 2, 2), (32, true, 4, 4)].map {
            UNetConfiguration.Level(channels: $0, hasAttention: $1, heads: $2, transformerBlocks: $3)
        }
        let unet = UNetConfiguration(
            resolution: 32, latentChannels: 4, levels: levels, blocks: 2, normGroups: 4, textWidth: 64,
            hasLinearProjections: true, addedCondition: .init(pooledTextWidth: 40, sizeWaves: 8))
        #expect(model.unet == unet)
        #expect(model.autoencoder.scalingFactor == 0.13025)
    }

    @Test("Keys about sampling or computing change nothing, and neither do unknown ones")
    func ignoredKeys() throws {
        let folder = try FixtureFolder("tiny-sd15")
        let model = try folder.load(StableDiffusionConfiguration.init)
        try folder.set("_class_name", of: "scheduler/scheduler_config.json", to: "\"DPMSolverMultistepScheduler\"")
        try folder.set("use_karras_sigmas", of: "scheduler/scheduler_config.json", to: "true")
        try folder.set("upcast_attention", of: "unet/config.json", to: "true")
        try folder.set("force_upcast", of: "vae/config.json", to: "false")
        try folder.set("_name_or_path", of: "text_encoder/config.json", to: "\"somewhere\"")
        #expect(try folder.load(StableDiffusionConfiguration.init) == model)
    }

    @Test("Python's -Infinity can be read, although it is not valid JSON")
    func infinity() throws {
        let folder = try FixtureFolder("tiny-sd15")
        let path = "\(folder.path)/scheduler/scheduler_config.json"
        let text = try String(contentsOfFile: path, encoding: .utf8)
        try text.replacing("{", with: "{\"lambda_min_clipped\": -Infinity,", maxReplacements: 1)
            .write(toFile: path, atomically: true, encoding: .utf8)
        _ = try folder.load(StableDiffusionConfiguration.init)
    }

    @Test("v-prediction is read from the scheduler")
    func prediction() throws {
        let folder = try FixtureFolder("tiny-sd15")
        try folder.set("prediction_type", of: "scheduler/scheduler_config.json", to: "\"v_prediction\"")
        #expect(try folder.load(StableDiffusionConfiguration.init).scheduler.prediction == .v)
    }

    @Test(
        "Settings that are not implemented are refused with file, key and value",
        arguments: [
            ("model_index.json", "_class_name", "\"FluxPipeline\""),
            ("model_index.json", "text_encoder_2", "[null, null]"),
            ("model_index.json", "vae", "[\"diffusers\", \"AutoencoderTiny\"]"),
            ("scheduler/scheduler_config.json", "_class_name", "\"FlowMatchEulerDiscreteScheduler\""),
            ("scheduler/scheduler_config.json", "beta_start", nil),
            ("scheduler/scheduler_config.json", "rescale_betas_zero_snr", "true"),
            ("scheduler/scheduler_config.json", "prediction_type", "\"sample\""),
            ("text_encoder/config.json", "hidden_act", "\"relu\""),
            ("text_encoder_2/config.json", "num_attention_heads", "7"),
            ("unet/config.json", "addition_embed_type", "\"text\""),
            ("unet/config.json", "projection_class_embeddings_input_dim", "90"),
            ("unet/config.json", "attention_head_dim", "[1, 2]"),
            ("unet/config.json", "block_out_channels", "[8, 16.5, 32]"),
            ("unet/config.json", "cross_attention_dim", "24"),
            ("unet/config.json", "down_block_types", "[\"DownBlock2D\", \"AttnDownBlock2D\", \"DownBlock2D\"]"),
            ("unet/config.json", "in_channels", "9"),
            ("unet/config.json", "layers_per_block", "0"),
            ("unet/config.json", "norm_num_groups", "3"),
            ("unet/config.json", "sample_size", "30"),
            ("unet/config.json", "time_cond_proj_dim", "256"),
            ("unet/config.json", "up_block_types", nil),
            ("vae/config.json", "latents_mean", "[0, 0, 0, 0]"),
            ("vae/config.json", "scaling_factor", "null"),
        ] as [(String, String, String?)])
    func refusedValue(file: String, key: String, value: String?) throws {
        let folder = try FixtureFolder("tiny-sdxl")
        try folder.set(key, of: file, to: value)
        #expect {
            try folder.load(ModelFolder.init)
        } throws: {
            "\($0)".hasPrefix("\(folder.path)/\(file): \(key) is \(value ?? "absent"), but dmd2 supports only ")
        }
    }

    @Test(
        "A file that is missing or cut off is refused, and the error names it",
        arguments: [
            "model_index.json", "scheduler/scheduler_config.json", "text_encoder/config.json",
            "text_encoder_2/config.json", "unet/config.json", "vae/config.json",
        ])
    func brokenFile(file: String) throws {
        let folder = try FixtureFolder("tiny-sdxl")
        let path = "\(folder.path)/\(file)"
        try Data(contentsOf: URL(filePath: path)).dropLast(20).write(to: URL(filePath: path))
        #expect(throws: ModelFolderError.damaged(path: path, reason: "it does not have the expected JSON")) {
            try folder.load(StableDiffusionConfiguration.init)
        }
        try FileManager.default.removeItem(atPath: path)
        #expect(throws: ModelFolderError.missing(path: path)) { try folder.load(StableDiffusionConfiguration.init) }
    }
}
