import DMDDiffusion
import DMDModels
package import DMDPublished

/// The configuration of a Stable Diffusion model's networks, from the JSON files in its folder. The folder is as
/// diffusers writes it: SD v1.5, SDXL, or a model of their kind.
package struct StableDiffusionConfiguration: Sendable, Equatable {
    /// One for SD v1.5, two for SDXL.
    package let textEncoders: [TextEncoderConfiguration]
    package let unet: UNetConfiguration
    package let autoencoder: AutoencoderConfiguration
    package let scheduler: SchedulerConfiguration
    /// True if zeros stand for a missing prompt, false if the encoding of an empty prompt does.
    package let zerosForNoPrompt: Bool

    /// Reads the files of `folder`, but neither tokenizers nor weights.
    package init(folder: String) throws(ModelFolderError) {
        let index = try JSONFile("\(folder)/model_index.json")
        let isXL = index.pipelineName == "StableDiffusionXLPipeline"
        try index.require([
            "text_encoder": ["transformers", "CLIPTextModel"], "unet": ["diffusers", "UNet2DConditionModel"],
            "vae": ["diffusers", "AutoencoderKL"],
        ])
        var textEncoders = [
            try TextEncoderConfiguration(
                JSONFile("\(folder)/text_encoder/config.json"), hasProjection: false)
        ]
        if isXL {
            try index.require(["text_encoder_2": ["transformers", "CLIPTextModelWithProjection"]])
            textEncoders.append(
                try TextEncoderConfiguration(
                    JSONFile("\(folder)/text_encoder_2/config.json"), hasProjection: true))
        }
        self.textEncoders = textEncoders
        zerosForNoPrompt = isXL ? try index.flag("force_zeros_for_empty_prompt", default: true) : false
        autoencoder = try AutoencoderConfiguration(JSONFile("\(folder)/vae/config.json"))
        unet = try UNetConfiguration(
            JSONFile("\(folder)/unet/config.json"), latentChannels: autoencoder.latentChannels,
            textWidth: textEncoders.map(\.width).reduce(0, +), pooledTextWidth: textEncoders.last?.projectionWidth)
        scheduler = try SchedulerConfiguration(JSONFile("\(folder)/scheduler/scheduler_config.json"), .stableDiffusion)
    }
}

/// The shape of Stable Diffusion's U-Net, as `unet/config.json` has it.
package struct UNetConfiguration: Sendable, Equatable {
    /// The blocks at one resolution.
    package struct Level: Sendable, Equatable {
        package let channels: Int
        /// False if there are only residual blocks. The middle, which follows the last level, always has attention.
        package let hasAttention: Bool
        /// Heads of each attention. The file calls their number `attention_head_dim`.
        package let heads: Int
        /// Transformer blocks in each attention layer; those of the last level are the middle's too.
        package let transformerBlocks: Int
    }

    /// SDXL's network also reads the pooled text and six sizes.
    package struct AddedCondition: Sendable, Equatable {
        package let pooledTextWidth: Int
        /// The number of sines and cosines for each size, together.
        package let sizeWaves: Int
    }

    /// Side length of the latents that it was trained on.
    package let resolution: Int
    /// Channels of the latents, which go in and come out.
    package let latentChannels: Int
    /// Finest first; each halves the resolution of the one before.
    package let levels: [Level]
    /// Residual blocks of a level in the encoder; the decoder has one more.
    package let blocks: Int
    package let normGroups: Int
    package let textWidth: Int
    /// True if the weights of `proj_in` and `proj_out` are matrices, false if they are 1x1 convolutions.
    package let hasLinearProjections: Bool
    /// Nil for SD v1.5.
    package let addedCondition: AddedCondition?

    func latents(pixelsPerLatent: Int) -> LatentShape {
        LatentShape(
            side: resolution, channels: latentChannels, pixelsPerLatent: pixelsPerLatent, unit: 1 << (levels.count - 1))
    }
}

extension UNetConfiguration {
    /// The file's widths must fit what the autoencoder and the text encoders give. Only SDXL has a pooled text.
    init(
        _ file: JSONFile, latentChannels: Int, textWidth: Int, pooledTextWidth: Int?
    ) throws(ModelFolderError) {
        try file.require(
            [
                "act_fn": "silu", "attention_type": "default", "center_input_sample": false, "class_embed_type": .null,
                "conv_in_kernel": 3, "conv_out_kernel": 3, "downsample_padding": 1, "dual_cross_attention": false,
                "encoder_hid_dim": .null, "encoder_hid_dim_type": .null, "flip_sin_to_cos": true, "freq_shift": 0,
                "mid_block_scale_factor": 1, "mid_block_type": "UNetMidBlock2DCrossAttn", "norm_eps": 1e-5,
                "num_attention_heads": .null, "num_class_embeds": .null, "only_cross_attention": false,
                "resnet_time_scale_shift": "default", "reverse_transformer_layers_per_block": .null,
                "time_cond_proj_dim": .null, "time_embedding_act_fn": .null, "time_embedding_dim": .null,
                "time_embedding_type": "positional", "timestep_post_act": .null,
            ], orAbsent: true)

        let channels = try file.counts("block_out_channels")
        let hasAttention = try file.attention(ofLevels: channels.count, attending: "CrossAttnDownBlock2D")
        let heads = try file.counts("attention_head_dim", levels: channels.count)
        guard zip(channels, heads).allSatisfy({ $0.isMultiple(of: $1) }) else {
            throw file.refusal("attention_head_dim", supported: "divisors of \(channels)")
        }
        let transformerBlocks =
            file["transformer_layers_per_block"] == nil
            ? channels.map { _ in 1 } : try file.counts("transformer_layers_per_block", levels: channels.count)
        try file.require([
            "up_block_types": .list(hasAttention.reversed().map { $0 ? "CrossAttnUpBlock2D" : "UpBlock2D" }),
            "in_channels": .number(Double(latentChannels)), "out_channels": .number(Double(latentChannels)),
        ])
        guard file["cross_attention_dim"]?.count == textWidth else {
            throw file.refusal("cross_attention_dim", supported: "\(textWidth), the width of the text encoders")
        }

        resolution = try file.count("sample_size")
        let unit = 1 << (channels.count - 1)
        guard resolution.isMultiple(of: unit) else {
            throw file.refusal("sample_size", supported: "a multiple of \(unit)")
        }
        self.latentChannels = latentChannels
        levels = channels.indices.map {
            Level(
                channels: channels[$0], hasAttention: hasAttention[$0], heads: heads[$0],
                transformerBlocks: transformerBlocks[$0])
        }
        blocks = try file.count("layers_per_block")
        normGroups = try file.divisor("norm_num_groups", of: channels)
        self.textWidth = textWidth
        hasLinearProjections = try file.flag("use_linear_projection", default: false)
        if let pooledTextWidth {
            addedCondition = try AddedCondition(file, pooledTextWidth: pooledTextWidth)
        } else {
            try file.require(["addition_embed_type": .null], orAbsent: true)
            addedCondition = nil
        }
    }
}

extension UNetConfiguration.AddedCondition {
    fileprivate init(_ file: JSONFile, pooledTextWidth: Int) throws(ModelFolderError) {
        try file.require(["addition_embed_type": "text_time"])
        self.pooledTextWidth = pooledTextWidth
        sizeWaves = try file.count("addition_time_embed_dim")
        guard file["projection_class_embeddings_input_dim"]?.count == pooledTextWidth + 6 * sizeWaves else {
            throw file.refusal(
                "projection_class_embeddings_input_dim",
                supported: "\(pooledTextWidth + 6 * sizeWaves), the width of pooled text and sizes")
        }
    }
}

/// The U-Net of a folder that diffusers wrote. The folder gives its shape, not the keys of the configuration.
struct StableDiffusionFamily: NetworkFamily {
    let name = NetworkConfiguration.NetworkType.stableDiffusion.rawValue
    let isReadFromFolder = true
    let readsEncodedTexts = true
    let unet: UNetConfiguration

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] {
        unet.latents(pixelsPerLatent: TinyAutoencoder.scale).faults(ofResolution: configuration.resolution)
    }

    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone {
        StableDiffusionUNet(
            unet, resolution: configuration.resolution, recomputesBlocks: configuration.savesMemory)
    }
}
