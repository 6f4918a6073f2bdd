package import DMDConfiguration
import DMDDiffusion
package import DMDFiles
import DMDModels
import DMDPictures
package import DMDPipelines
import DMDPublished
import DMDTensors
import DMDTextToImage
import DMDTraining
import Foundation

// A student of a published model is exported as a whole model, or as a file of adapters for the teacher.
extension WeightsExport {
    /// The teacher's model with this student in place of its denoiser. `configuration` is that of the run.
    ///
    /// Throws: if the teacher's folder is missing, or has other weights or text encoders than the run had.
    package func model(_ configuration: RunConfiguration) throws -> ModelFolder {
        precondition(role == .student, "WeightsExport.model: \(role)")
        let (network, sigmas) = (configuration.network, configuration.distil.studentSigmas)
        guard let teacher = try configuration.bindingTeacherFile().teacher.folder,
            let scheduler = teacher.scheduler.ofStudent(sigmas: sigmas)
        else {
            preconditionFailure("WeightsExport.model: the configuration allows no student of \(sigmas)")
        }
        try teacher.checkTextEncoders(of: configuration)
        let critic = CriticNetwork(Denoiser(network), configuration.distil)
        let layout = critic.studentLayout
        try checkHolds(layout)
        // As with the teacher's files, a checkpoint that can no longer be read ends the process.
        @Sendable func fill(_ value: Tensor, _ name: String) {
            do throws(CheckpointError) { try read(name, into: value) } catch { fatalError("\(error)") }
        }
        return teacher.distilled(resolution: network.resolution, scheduler) { teacher in
            if critic.adapters == nil {
                return NetworkWeights(layout, precision: teacher.precision, savesMemory: false) { index in
                    let value = Tensor(uninitialized: Shape(layout.entries[index].shape))
                    fill(value, layout.entries[index].name)
                    return value
                }
            }
            let student = critic.studentWeights(from: teacher, seed: 0)
            for (name, value) in student.named { fill(value, name) }
            return student
        }
    }

    /// Writes `model`, which ``model(_:)`` returned, as a folder that diffusers and `dmd2 sample` can read. Returns the
    /// length and the hash of the denoiser's file, and the number of its tensors.
    package func write(
        _ model: ModelFolder, to path: String, _ configuration: RunConfiguration, inHalfPrecision: Bool = false
    ) throws -> (FileFingerprint, tensors: Int) {
        let (name, steps) = ((path as NSString).lastPathComponent, configuration.distil.studentSigmas.count)
        let folder = try StudentFolder(model, readme: readme(of: model, name: name, steps: steps))
        return (try folder.write(to: path, inHalfPrecision: inHalfPrecision), folder.tensorCount)
    }

    /// Writes adapters as a LoRA file. Returns its length and hash, and the number of its tensors.
    package func writeAdapters(
        to path: String, alpha: Double, names: AdapterNames, inHalfPrecision: Bool = false
    ) throws(CheckpointError) -> (FileFingerprint, tensors: Int) {
        let (down, up) = (LowRankAdapters.downSuffix, LowRankAdapters.upSuffix)
        var factors: [(name: String, shape: [Int], scale: Float)] = []
        var alphas: [String] = []
        for tensor in tensors {
            let isDown = tensor.name.hasSuffix(down)
            switch names {
            case .kohya(let prefix):
                let layer = prefix + tensor.name.dropLast((isDown ? down : up).count).replacing(".", with: "_")
                factors.append((layer + (isDown ? ".lora_down.weight" : ".lora_up.weight"), tensor.shape, 1))
                if isDown { alphas.append(layer + ".alpha") }
            case .peft(let prefix):
                factors.append(
                    (prefix + tensor.name, tensor.shape, isDown ? 1 : Float(alpha / Double(tensor.shape[1]))))
            }
        }
        let fingerprint = try AtomicFile.replace(path) { temporary throws(CheckpointError) in
            let type: SafetensorsType = inHalfPrecision ? .float16 : .float32
            var writer = try SafetensorsWriter(
                path: temporary, factors.map { ($0.name, $0.shape, type) } + alphas.map { ($0, [], type) },
                metadata: origin)
            for (tensor, factor) in zip(tensors, factors) {
                let value = Tensor(uninitialized: Shape(tensor.shape))
                try read(tensor.name, into: value)
                try writer.append(factor.name, scale(Variable(value), by: factor.scale).value)
            }
            for name in alphas { try writer.append(name, Tensor([Float(alpha)], Shape([]))) }
            return try writer.finish()
        }
        return (fingerprint, factors.count + alphas.count)
    }

    /// The README of a student's folder with this name. It begins with a header for model hubs. `steps` are the network calls
    /// for one picture.
    private func readme(of model: ModelFolder, name: String, steps: Int) -> String {
        let (teacher, usage) = (model.name, model.pipeline.usage)
        let loading = (["torch_dtype=torch.bfloat16"] + usage.loading).joined(separator: ", ")
        let drawing = (["num_inference_steps=\(steps)", "guidance_scale=0"] + usage.drawing).joined(separator: ", ")
        let version = usage.leastVersion.map {
            "Earlier versions than \($0) draw other pictures without a warning: `pip install \"diffusers>=\($0)\"`.\n\n"
        }
        return """
            ---
            library_name: diffusers
            pipeline_tag: text-to-image
            ---

            # \(name)

            This model draws a picture in \(steps == 1 ? "one step" : "\(steps) steps"). It is a student of \
            \(teacher), distilled with DMD2 (https://arxiv.org/abs/2405.14867) in \(updates) updates.

            ## Draw with diffusers

            \(version ?? "")    import torch
                from diffusers import DiffusionPipeline

                student = DiffusionPipeline.from_pretrained("\(name)", \(loading))
                picture = student(\(usage.argument), \(drawing)).images[0]
                picture.save("picture.png")

            With other numbers, the pictures get worse. If you have a GPU, add `student.to("cuda")` before the picture.

            ## Draw with dmd2

                dmd2 sample \(name.pathForShell) --prompt "\(usage.prompt)" --output picture.png

            ## Licence

            The licence of \(teacher) applies to this model too.

            """
    }
}
