import DMDCoordination
import DMDDiffusion
package import DMDFiles
import DMDModels
import DMDPublished
import DMDTransforms

/// The student of a `UNet2DModel` as a folder that diffusers loads and samples.
///
/// No scheduler of diffusers starts from waves, or calls a network at times that it does not choose. So the folder brings its own
/// pipeline, whose coefficients are in `model_index.json`.
package struct UNet2DStudent {
    private let export: WeightsExport
    private let unet: UNet2DConfiguration
    private let sampler: ForeignSampler

    /// Nil for other networks, and for one that draws latents or arrays.
    package init?(_ export: WeightsExport) {
        let student = export.description
        guard let unet = student.network.unet2D, let sampler = ForeignSampler(student), student.autoencoder == nil,
            student.transform == nil
        else { return nil }
        (self.export, self.unet, self.sampler) = (export, unet, sampler)
    }

    /// Writes the folder, whole or not at all. Returns the length and hash of the file with the weights.
    package func write(to path: String, inHalfPrecision: Bool) throws -> FileFingerprint {
        let texts = [
            "model_index.json": index, "unet/config.json": unet.file, "pipeline.py": Self.pipeline,
            "README.md": readme(name: path.split(separator: "/").last.map(String.init) ?? path),
        ]
        return try AtomicFile.replace(path) { folder throws(CheckpointError) in
            try DurableFolder.create("\(folder)/unet")
            for (name, text) in texts { try AtomicFile.write(text, to: "\(folder)/\(name)") }
            return try export.write(
                to: "\(folder)/unet/diffusion_pytorch_model.safetensors", inHalfPrecision: inHalfPrecision)
        }
    }

    private var index: String {
        """
        {
          "_class_name": ["pipeline", "StudentPipeline"],
          "unet": ["diffusers", "UNet2DModel"],
          "sampler": {
            "calls": \(sampler.metadata["student.calls", default: "[]"]),
            "waves": \(sampler.metadata["student.waves", default: "[]"])
          }
        }

        """
    }

    private func readme(name: String) -> String {
        let calls = counted(sampler.form.calls.count, "network call")
        return """
            ---
            library_name: diffusers
            pipeline_tag: unconditional-image-generation
            ---

            # \(name)

            This model draws a picture with \(calls). It was distilled with DMD2 (https://arxiv.org/abs/2405.14867).

                from diffusers import DiffusionPipeline

                student = DiffusionPipeline.from_pretrained(\(name.debugDescription), trust_remote_code=True)
                pictures = student(batch_size=4\(unet.classes == nil ? "" : ", class_labels=[0, 0, 1, 1]")).images
                pictures[0].save("picture.png")

            `trust_remote_code` lets diffusers run the sampler in `pipeline.py`. The teacher's scheduler does not work with
            these weights. The teacher's licence applies to them too.

            """
    }

    private static let pipeline = #"""
        """The sampler of a student of dmd2. Its coefficients are in model_index.json."""

        import math

        import torch
        from diffusers import DiffusionPipeline, ImagePipelineOutput
        from diffusers.utils.torch_utils import randn_tensor


        class StudentPipeline(DiffusionPipeline):
            def __init__(self, unet, sampler=None):
                super().__init__()
                self.register_modules(unet=unet)
                self.register_to_config(sampler=sampler)

            @torch.no_grad()
            def __call__(
                self, batch_size=1, generator=None, num_inference_steps=None, output_type="pil", return_dict=True,
                class_labels=None, noise=None,
            ):
                """As DDPMPipeline. `class_labels` has a class for each picture, or one for all. `noise` takes the place of
                `generator`: standard normal numbers of [calls, pictures, channels, height, width]."""
                calls, size, device = self.config.sampler["calls"], self.unet.config.sample_size, self._execution_device
                if num_inference_steps not in (None, len(calls)):
                    raise ValueError(f"this student was trained for num_inference_steps={len(calls)}")
                labels = None if class_labels is None else torch.as_tensor(class_labels, device=device).reshape(-1)
                if noise is None:
                    count = batch_size if labels is None else max(batch_size, len(labels))
                    shape = (count, self.unet.config.in_channels, *([size] * 2 if isinstance(size, int) else size))
                    noise = [randn_tensor(shape, generator=generator, device=device) for _ in calls]
                noise = [part.to(device, torch.float32) for part in noise]
                y = sum(coloured(wave, noise[0], calls[0]["noise"]) for wave in self.config.sampler["waves"])
                for call, part in zip(calls, noise, strict=True):
                    x = y + call["noise"] * part
                    time = torch.tensor([float(call["time"])], device=device)
                    output = self.unet((call["input"] * x).to(self.unet.dtype), time, labels).sample.float()
                    y = (call["skip"] * x + call["output"] * output).clamp(call["least"], call["most"])
                images = (y / 2 + 0.5).clamp(0, 1)
                if output_type != "pt":
                    images = images.permute(0, 2, 3, 1).cpu().numpy()
                if output_type == "pil":
                    images = self.numpy_to_pil(images)
                self.maybe_free_model_hooks()
                return ImagePipelineOutput(images=images) if return_dict else (images,)


        def coloured(wave, noise, sigma):
            """What white noise lacks of the mean and the deviation of noisy pictures, along a basis vector of the DCT-II."""
            axes = [
                torch.cos(math.pi * frequency * (torch.arange(size) + 0.5) / size)
                for frequency, size in zip(wave["frequencies"], noise.shape[1:])
            ]
            direction = torch.einsum("c,h,w->chw", *axes).to(noise)
            direction = direction / direction.norm()
            gain = math.hypot(wave["deviation"], sigma) - sigma
            return (wave["mean"] + gain * (noise * direction).sum((1, 2, 3), keepdim=True)) * direction

        """#
}
