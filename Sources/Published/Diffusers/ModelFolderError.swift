import DMDFiles

/// Why a model's folder, as diffusers writes it, cannot be used.
package enum ModelFolderError: Error, Sendable, Equatable, CustomStringConvertible {
    /// There is no folder, or it does not hold a model.
    case notModel(path: String)
    /// Neither a folder nor a model in Hugging Face's cache has this name. `cache` is the folder that was searched.
    case notInCache(name: String, revision: String?, cache: String)
    /// A model of classes got a prompt that names none, or several. `cure` says what would do.
    case noClass(path: String, prompt: String, cure: String)
    /// A file is not there, or this user may not read it.
    case missing(path: String)
    /// The weights of a part are only there in PyTorch's old format, which can carry foreign code. `names` are its
    /// files, without `.bin`.
    case pickled(path: String, names: [String])
    /// A clone was made without git-lfs, so only a small text is there in place of a file.
    case notDownloaded(path: String)
    /// The weights of a network that must be in one file are in several.
    case inParts(path: String)
    /// A file holds a model in a form that is not read. `cure` says what it is and what to do.
    case otherForm(path: String, cure: String)
    /// The folder of a U-Net does not say which noise levels it knows.
    case noScheduler(path: String)
    /// A file's content is not what its name promises.
    case damaged(path: String, reason: String)
    /// A file of weights has a NaN or an infinity. `place` says which number it is.
    case notFinite(path: String, place: String)
    /// A sound file has other tensors than the configuration of its network asks for.
    case mismatch(path: String, reason: String)
    /// A key asks for something that is not implemented. The value is JSON; nil if the key is absent.
    case unsupported(path: String, key: String, value: String?, supported: String)

    /// One line: what failed, where, and what to do next.
    package var description: String {
        switch self {
        case .notFinite(let path, let place): "\(CheckpointError.notFinite(path: path, place: place))"
        case .notModel(let path):
            "\(path) is not the folder of a model, as it has no model_index.json; correct the path"
        case .notInCache(let name, let revision, let cache):
            "\(name)\(revision.map { "@" + $0 } ?? ""): there is no such file or folder, and no such model in Hugging "
                + "Face's cache \(cache); correct the path or HF_HUB_CACHE, or run: hf download \(name.forShell)"
                + (revision.map { " --revision " + $0.forShell } ?? "")
        case .noClass(let path, let prompt, let cure):
            "\(path) draws classes, and \(prompt.debugDescription) does not name one; write \(cure)"
        case .missing(let path):
            "\(path) is missing or cannot be read; copy the model's whole folder again, or check its permissions"
        case .pickled(let path, let names):
            "\(path) has only .bin weights; convert them: "
                + names.map { name in
                    let (old, new) = ("\(path)/\(name).bin".forShell, "\(path)/\(name).safetensors".forShell)
                    return "\(ShippedScript.convertCheckpoint.command) \(old) \(new)"
                }.joined(separator: " && ")
        case .notDownloaded(let path):
            "\(path) is only a Git LFS pointer; download the model with `hf download`, or run `git lfs pull` in its folder"
        case .inParts(let path):
            "\(path) has its weights in several files; load the model in diffusers, and save it with "
                + "save_pretrained(…, max_shard_size=\"100GB\")"
        case .otherForm(let path, let cure):
            "\(path) \(cure)"
        case .noScheduler(let path):
            "\(path) has no scheduler_config.json; load the pipeline in diffusers, and save all of it with save_pretrained"
        case .damaged(let path, let reason):
            "\(path) is damaged: \(reason); copy it again from its origin"
        case .mismatch(let path, let reason):
            "\(path) does not fit the config.json beside it: \(reason); use the config.json that was saved with these "
                + "weights, or save both with save_pretrained"
        case .unsupported(let path, let key, let value, let supported):
            "\(path): \(key) is \(value ?? "absent"), but dmd2 supports only \(supported); "
                + Self.cure(ofKey: key, in: path)
        }
    }

    /// The way for any network whose folder is not read.
    static let inPython = "give the network to dmd2.distil(network, data, schedule=scheduler) in Python"

    /// People exchange the scheduler, the pipeline or a part of a model, and save the result. The networks stay the same.
    private static func cure(ofKey key: String, in path: String) -> String {
        if path.hasSuffix("/scheduler_config.json") {
            "if the file was exchanged, put back that of the model's training; otherwise \(inPython)"
        } else if path.contains(#/(^|/)(vae|text_encoder|tokenizer)(_\d)?/[^/]+$/#) {
            "choose another model"
        } else if !path.hasSuffix("/model_index.json") {
            inPython
        } else if key == "_class_name" {
            "if the folder has the parts of such a pipeline, write its name there; otherwise \(inPython)"
        } else {
            "if this part was exchanged or left out, save the pipeline with the original one"
        }
    }
}

extension ModelFolderError {
    /// The error of a file with weights.
    init(_ error: CheckpointError) {
        switch error {
        case .damaged(let path, let reason): self = .damaged(path: path, reason: reason)
        case .mismatch(let path, let reason): self = .mismatch(path: path, reason: reason)
        case .notFinite(let path, let place): self = .notFinite(path: path, place: place)
        case .notDownloaded(let path): self = .notDownloaded(path: path)
        case .system(_, let path, _): self = .missing(path: path)
        default: preconditionFailure("ModelFolderError: reading a file does not throw \(error)")
        }
    }
}
