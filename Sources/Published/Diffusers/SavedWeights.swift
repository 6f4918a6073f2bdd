package import DMDFiles

// Training leaves traces in the names of a network's tensors. They are removed when the file is opened, so no network knows
// of them.
extension SafetensorsFile {
    /// Opens the weights of a network that another program may have saved, under the names of the bare network.
    package convenience init(weights path: String) throws(CheckpointError) {
        try self.init(path: path, naming: Self.bareName)
    }

    /// What `torch.compile`, PEFT and PyTorch's checkpointing put into a name, at any depth.
    private static let wrappers: Set<Substring> = ["_orig_mod", "base_layer", "_checkpoint_wrapped_module"]
    /// The same of `DistributedDataParallel` and `PeftModel`, around the whole network.
    private static let prefixes: [[Substring]] = [["module"], ["base_model", "model"]]
    /// PEFT's adapters, which stay after `fuse_lora()` has added them to their layers.
    private static let adapters: Set<Substring> = [
        "lora_A", "lora_B", "lora_embedding_A", "lora_embedding_B", "lora_magnitude_vector",
    ]
    /// The copies that `fuse_qkv_projections()` makes. diffusers does not load them either.
    private static let joinedProjections: Set<Substring> = ["to_qkv", "to_kv", "to_added_qkv"]

    private static func bareName(_ stored: String) -> String? {
        var parts = stored.split(separator: ".", omittingEmptySubsequences: false).filter { !wrappers.contains($0) }
        guard adapters.isDisjoint(with: parts), joinedProjections.isDisjoint(with: parts) else { return nil }
        for prefix in prefixes where parts.starts(with: prefix) { parts.removeFirst(prefix.count) }
        return parts.joined(separator: ".")
    }

    /// Says that adapters were left out; nil if there are none. The file says neither whether they are part of the weights
    /// already, nor their scale.
    package var doubtAboutAdapters: (fact: String, advice: String)? {
        guard changedNames.contains(where: { !Self.adapters.isDisjoint(with: $0.split(separator: ".")) }) else {
            return nil
        }
        return (
            "\(path) still has the LoRA layers of PEFT, and only the weights under them are read",
            "to include them, save the model again after fuse_lora() and unload_lora_weights()"
        )
    }

    /// Opens the files of one network, and returns the result of `body`. If their tensors do not fit, the error says what
    /// kind of file it is.
    static func reading<Result>(
        _ paths: [String], _ body: ([SafetensorsFile]) throws(CheckpointError) -> Result
    ) throws(ModelFolderError) -> Result {
        var files: [SafetensorsFile] = []
        do throws(CheckpointError) {
            for path in paths { files.append(try SafetensorsFile(weights: path)) }
            return try body(files)
        } catch {
            guard case .mismatch = error else { throw ModelFolderError(error) }
            throw files.lazy.compactMap(\.otherForm).first ?? ModelFolderError(error)
        }
    }

    /// Nil if nothing shows a form that is not read.
    private var otherForm: ModelFolderError? {
        let names = entries.keys.sorted()
        func first(_ signs: String...) -> String? { names.first { name in signs.contains(where: name.contains) } }
        let unread = names.first { $0.hasSuffix(".weight") && entries[$0]?.type.isReadAsFloat32 == false }
        let cure: String
        if let unread, entries[unread]?.type == .float64 {
            cure = "has weights in float64; load the model, and save it again after .to(torch.float32)"
        } else if let sign = unread ?? first(".absmax", ".SCB", "._data", ".qweight", "scale_weight", "weight_scale") {
            cure =
                "is quantised, as its tensor \(sign) shows; use the weights from before, in float8, 16 bits or float32"
        } else if let sign = first("lora", ".hada_", ".lokr_", ".oft_") ?? (names.isEmpty ? changedNames.first : nil) {
            cure =
                "has the layers of an adapter, such as \(sign); load the original model, add the adapter, and save it "
                + "after fuse_lora() and unload_lora_weights()"
        } else if let sign = first("input_blocks.", "joint_blocks.", "encoder.down.", ".resblocks.", "x_embedder.") {
            cure =
                "has the names of the model's original program, such as \(sign); load it in diffusers with "
                + "from_single_file, and save it with save_pretrained"
        } else {
            return nil
        }
        return .otherForm(path: path, cure: cure)
    }
}
