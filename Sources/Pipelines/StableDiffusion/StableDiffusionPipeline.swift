package import DMDModels
package import DMDPublished

/// Stable Diffusion v1.5, SDXL, and models of their kind. Another kind can take over some of its parts.
package struct StableDiffusionPipeline: VariationalPipeline {
    package static let classNames = ["StableDiffusionPipeline", "StableDiffusionXLPipeline"]

    package let files: ModelFiles
    private let configuration: StableDiffusionConfiguration
    package let denoiserFolder = "unet"
    package let adapterNames = AdapterNames.kohya(prefix: "lora_unet_")

    package init(_ files: ModelFiles) throws(ModelFolderError) {
        (self.files, configuration) = (files, try StableDiffusionConfiguration(folder: files.path))
    }

    package var denoiser: any NetworkFamily { StableDiffusionFamily(unet: configuration.unet) }
    package var scheduler: any Scheduler { configuration.scheduler }
    package var standardGuidance: Float { configuration.unet.addedCondition == nil ? 7.5 : 5 }
    package var vae: AutoencoderConfiguration { configuration.autoencoder }
    package var latents: LatentShape { configuration.unet.latents(pixelsPerLatent: vae.pixelsPerLatent) }

    package var textEncoders: any TextEncoders {
        CLIPTextEncoders(
            files: files, encoders: configuration.textEncoders, zerosForNoPrompt: configuration.zerosForNoPrompt,
            readsSizes: configuration.unet.addedCondition != nil)
    }
}
