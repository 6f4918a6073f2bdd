package import DMDDiffusion
import DMDFiles
package import DMDModels
import Foundation

/// A teacher that diffusers wrote: the folder of a `UNet2DModel`, or of a `DDPMPipeline` with one.
package struct UNet2DFolder: Sendable {
    package let unet: UNet2DConfiguration
    package let prediction: Prediction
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
        let schedulers = ["\(folder)/scheduler_config.json", "\(folder)/../scheduler/scheduler_config.json"]
        guard let found = schedulers.first(where: FileManager.default.fileExists) else {
            throw .noScheduler(path: folder)
        }
        let scheduler = try JSONFile(found)
        try scheduler.require([
            "beta_schedule": "linear", "beta_start": 0.0001, "beta_end": 0.02, "num_train_timesteps": 1000,
        ])
        try scheduler.require(["rescale_betas_zero_snr": false, "trained_betas": .null], orAbsent: true)
        prediction = try scheduler.prediction()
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
        conditional = false
        prediction = folder.prediction
        noiseSchedule = .ddpm
    }
}

extension UNet2DConfiguration {
    init(_ file: JSONFile) throws(ModelFolderError) {
        try file.require(
            [
                "act_fn": "silu", "add_attention": true, "attn_norm_num_groups": .null, "center_input_sample": false,
                "class_embed_type": .null, "downsample_type": "conv", "mid_block_scale_factor": 1,
                "mid_block_type": "UNetMidBlock2D", "num_class_embeds": .null, "resnet_time_scale_shift": "default",
                "time_embedding_dim": .null, "time_embedding_type": "positional", "upsample_type": "conv",
            ], orAbsent: true)
        let channels = try file.counts("block_out_channels")
        let types = file["down_block_types"]?.elements ?? []
        guard types.count == channels.count, types.allSatisfy({ $0 == "DownBlock2D" || $0 == "AttnDownBlock2D" }) else {
            throw file.refusal(
                "down_block_types", supported: "\(channels.count) times DownBlock2D or AttnDownBlock2D")
        }
        let attends = types.map { $0 == "AttnDownBlock2D" }
        try file.require(["up_block_types": .list(attends.reversed().map { $0 ? "AttnUpBlock2D" : "UpBlock2D" })])
        let resolution = try file.count("sample_size")
        let unit = 1 << (channels.count - 1)
        guard resolution.isMultiple(of: unit) else {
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
            resolution: resolution, imageChannels: imageChannels, channels: channels, attends: attends, blocks: blocks,
            headChannels: headChannels, normGroups: normGroups, normEpsilon: Float(epsilon),
            padsOnlyEnds: try !isOne("downsample_padding"),
            cosinesFirst: try file.flag("flip_sin_to_cos", default: true),
            frequencyShift: try isOne("freq_shift") ? 1 : 0)
    }
}
