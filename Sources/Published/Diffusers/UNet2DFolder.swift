import DMDFiles
package import DMDModels
import Foundation

/// A teacher that diffusers wrote: the folder of a `UNet2DModel`, or of a `DDPMPipeline` with one.
package struct UNet2DFolder: Sendable {
    package let unet: UNet2DConfiguration
    let training: RecordedTraining
    /// The path of the file with the weights.
    package let weights: String

    /// Returns nil if the path does not lead to a `UNet2DModel`. The path may also name the file with the weights.
    package init?(path: String) throws(ModelFolderError) {
        let isFile = path.hasSuffix(".safetensors")
        // A file that this project wrote may lie in the same folder.
        if isFile, let file = try? SafetensorsFile(path: path), file.describesNetwork { return nil }
        let folders = isFile ? [path.parentFolder] : [path, "\(path)/unet"]
        if let pointer = folders.map({ "\($0)/config.json" }).first(where: LFSPointer.isAt) {
            throw .notDownloaded(path: pointer)
        }
        let models = folders.compactMap { folder in
            (try? JSONFile("\(folder)/config.json")).map { (folder, $0) }
        }
        guard let (folder, file) = models.first(where: { $0.1["_class_name"] == "UNet2DModel" }) else { return nil }
        unet = try UNet2DConfiguration(file)
        let own = "\(folder)/\(WeightFiles.diffusersStem).safetensors"
        let schedulers = ["\(folder)/scheduler_config.json", "\(folder)/../scheduler/scheduler_config.json"]
        guard let found = schedulers.first(where: FileManager.default.fileExists) else {
            guard (try? SafetensorsFile(path: own))?.metadata["role"] == "student" else {
                throw .noScheduler(path: folder)
            }
            throw .otherForm(
                path: path, cure: "is a student for diffusers, as its README.md shows; name its run instead")
        }
        if let index = try? JSONFile("\(folder)/../model_index.json"), index.has("unet"),
            let part = ["vae", "vqvae"].first(where: index.parts.contains)
        {
            throw .otherForm(
                path: path,
                cure:
                    "draws the latents of its \(part); encode your pictures with that, and \(ModelFolderError.inPython)"
            )
        }
        training = try RecordedTraining(JSONFile(found))
        let files = isFile ? [path] : try WeightFiles(in: folder, stem: WeightFiles.diffusersStem).paths
        guard files.count == 1 else { throw .inParts(path: folder) }
        guard FileManager.default.fileExists(atPath: files[0]) else { throw .missing(path: files[0]) }
        weights = files[0]
    }
}

extension NetworkConfiguration {
    /// Takes over the network of a folder, and the pictures that it draws.
    package mutating func use(_ folder: UNet2DFolder) {
        backbone = .unet2D
        unet2D = folder.unet
        (resolution, imageChannels) = (folder.unet.resolution, folder.unet.imageChannels)
        (width, conditional) = (folder.unet.width ?? 0, folder.unet.classes != nil)
        (prediction, noiseSchedule) = (folder.training.prediction, folder.training.schedule)
        sigmaData = folder.training.sigmaData ?? sigmaData
    }
}

extension UNet2DConfiguration {
    init(_ file: JSONFile) throws(ModelFolderError) {
        try file.require(
            [
                "act_fn": "silu", "add_attention": true, "attn_norm_num_groups": .null, "center_input_sample": false,
                "class_embed_type": .null, "downsample_type": "conv", "mid_block_scale_factor": 1,
                "mid_block_type": "UNetMidBlock2D",
                "time_embedding_dim": .null, "time_embedding_type": "positional", "upsample_type": "conv",
            ], orAbsent: true)
        let channels = try file.counts("block_out_channels")
        let attends = try file.attention(ofLevels: channels.count, attending: "AttnDownBlock2D")
        try file.require(["up_block_types": .list(attends.reversed().map { $0 ? "AttnUpBlock2D" : "UpBlock2D" })])
        let sides = try file.counts("sample_size", levels: 2)
        let unit = 1 << (channels.count - 1)
        guard sides.allSatisfy({ $0.isMultiple(of: unit) }) else {
            throw file.refusal("sample_size", supported: "a multiple of \(unit)")
        }
        let imageChannels = try file.count("in_channels")
        try file.require(["out_channels": .number(Double(imageChannels))])
        let blocks = try file.count("layers_per_block")
        let headChannels =
            file["attention_head_dim"] == .null ? nil : try file.divisor("attention_head_dim", of: channels)
        let normGroups = try file.divisor("norm_num_groups", of: channels)
        guard case .number(let epsilon) = file["norm_eps"], epsilon > 0 else {
            throw file.refusal("norm_eps", supported: "a number above 0")
        }
        func isOne(_ key: String) throws(ModelFolderError) -> Bool {
            guard file[key] == 0 || file[key] == 1 else { throw file.refusal(key, supported: "0 or 1") }
            return file[key] == 1
        }
        self.init(
            resolution: sides[0], imageChannels: imageChannels, channels: channels, attends: attends, blocks: blocks,
            headChannels: headChannels, normGroups: normGroups, normEpsilon: Float(epsilon),
            padsOnlyEnds: try !isOne("downsample_padding"),
            cosinesFirst: try file.flag("flip_sin_to_cos", default: true),
            frequencyShift: try isOne("freq_shift") ? 1 : 0)
        width = sides[1] == sides[0] ? nil : sides[1]
        classes = file.has("num_class_embeds") ? try file.count("num_class_embeds") : nil
        switch file["resnet_time_scale_shift"] {
        case nil, "default": modulates = nil
        case "scale_shift": modulates = true
        default: throw file.refusal("resnet_time_scale_shift", supported: "default or scale_shift")
        }
    }

    /// A `config.json` with which diffusers builds this network.
    package var file: String {
        func number(_ count: Int?) -> JSONValue { count.map { .number(Double($0)) } ?? .null }
        let size: JSONValue = width.map { [number(resolution), number($0)] } ?? number(resolution)
        let down: [JSONValue] = attends.map { $0 ? "AttnDownBlock2D" : "DownBlock2D" }
        let up: [JSONValue] = attends.reversed().map { $0 ? "AttnUpBlock2D" : "UpBlock2D" }
        return JSONValue.file([
            "_class_name": "UNet2DModel", "sample_size": size, "in_channels": number(imageChannels),
            "out_channels": number(imageChannels), "block_out_channels": .list(channels.map(number)),
            "down_block_types": .list(down), "up_block_types": .list(up), "layers_per_block": number(blocks),
            "attention_head_dim": number(headChannels), "norm_num_groups": number(normGroups),
            "norm_eps": .number(Double(normEpsilon)), "downsample_padding": number(padsOnlyEnds ? 0 : 1),
            "flip_sin_to_cos": .flag(cosinesFirst), "freq_shift": number(frequencyShift),
            "num_class_embeds": number(classes),
            "resnet_time_scale_shift": .text(modulates == true ? "scale_shift" : "default"),
        ])
    }
}
