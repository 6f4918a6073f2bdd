import DMDFiles
import DMDModels
import Foundation

/// The files with the weights of one network in a folder that diffusers or transformers wrote.
///
/// Publishers often offer the same weights several times. The name of a file then has the name of its variant, such as
/// `model.fp16.safetensors`. Large networks are in several files, which an index lists.
package struct WeightFiles {
    package let paths: [String]

    /// The beginning of the names that diffusers gives to weights.
    package static let diffusersStem = "diffusion_pytorch_model"

    /// Finds the files. The first choice are those without a variant, then full precision before half, and averaged
    /// weights before others. Files that were not downloaded are no choice.
    ///
    /// Throws: if there are none. `stem` is the beginning of their names.
    package init(in folder: String, stem: String) throws(ModelFolderError) {
        let names = ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).sorted()
        // What was converted from the .bin files of transformers keeps their names.
        let choices = [stem, "pytorch_" + stem].flatMap { stem in
            names.compactMap { Choice($0, stem: stem) }.sorted { $0.rank < $1.rank }
        }
        var first: [String]?
        for choice in choices {
            let listed =
                choice.isIndex ? try JSONFile("\(folder)/\(choice.name)").texts("weight_map") : [choice.name]
            let files = Set(listed).sorted().map { "\(folder)/\($0)" }
            if files.allSatisfy({ FileManager.default.isReadableFile(atPath: $0) && !LFSPointer.isAt($0) }) {
                paths = files
                return
            }
            first = first ?? files
        }
        let others = names.filter { $0.hasSuffix(".safetensors") }
        // Some people give the file a name of their own.
        let own = Self.parts(among: others) ?? (others.count == 1 ? others : nil)
        // If files are missing, the error of their reader will name them.
        if let found = first ?? own?.map({ "\(folder)/\($0)" }) {
            paths = found
            return
        }
        let pickles = names.filter { $0.hasSuffix(".bin") }.map { String($0.dropLast(".bin".count)) }
        let ofModel = pickles.filter { $0.contains("model") }
        if !pickles.isEmpty { throw .pickled(path: folder, names: ofModel.isEmpty ? pickles : ofModel) }
        throw .missing(path: "\(folder)/\(stem).safetensors")
    }

    /// The name of one of several files, whose `number` begins at 1.
    package static func name(_ stem: some StringProtocol, part number: Int, of count: Int) -> String {
        "\(stem)-" + String(format: "%05d-of-%05d.safetensors", number, count)
    }

    /// The names of all parts of a network without an index, also of those that are missing. Nil if there is no part.
    private static func parts(among names: [String]) -> [String]? {
        let found = names.lazy.compactMap { $0.wholeMatch(of: /(.+)-\d{5}-of-(\d{5})\.safetensors/) }.first
        guard let found, let count = Int(found.2), count > 0 else { return nil }
        return (1...count).map { name(found.1, part: $0, of: count) }
    }

    /// A file of weights or an index, by its name: `STEM.safetensors`, `STEM.VARIANT.safetensors`,
    /// `STEM.safetensors.index.json` or `STEM.safetensors.index.VARIANT.json`.
    private struct Choice {
        let name: String
        let isIndex: Bool
        private let variant: String

        init?(_ name: String, stem: String) {
            // Parts of a network are no choice; their index is.
            guard name.hasPrefix(stem + "."), !name.contains("-of-") else { return nil }
            var parts = name.dropFirst(stem.count + 1).split(separator: ".")
            isIndex = parts.last == "json" && parts.contains("index")
            guard parts.contains("safetensors"), isIndex || parts.last == "safetensors" else { return nil }
            parts.removeAll { ["safetensors", "index", "json"].contains($0) }
            (self.name, variant) = (name, parts.joined(separator: "."))
        }

        /// The smallest is the best choice.
        var rank: (Int, String, Int) {
            let known = ["", "fp32", "ema", "fp16", "bf16"]
            // Weights without EMA are for further training.
            let place = variant.contains("non_ema") ? known.count + 1 : known.firstIndex(of: variant) ?? known.count
            return (place, variant, isIndex ? 1 : 0)
        }
    }
}

/// Recognises files in which other programs keep a model, and names the command that makes a folder of them.
package enum SingleFileModel {
    /// Throws: if `path` is such a file. It does nothing for folders, for missing files, and for weights of this
    /// project.
    package static func refuse(_ path: String) throws(ModelFolderError) {
        guard FileManager.default.fileExists(atPath: path), !DurableFolder.isFolder(path) else { return }
        if LFSPointer.isAt(path) { throw .notDownloaded(path: path) }
        if let file = try? SafetensorsFile(path: path) {
            if !file.describesNetwork, let cure = cure(path, names: file.entries.keys.joined(separator: "\n")) {
                throw .otherForm(path: path, cure: cure)
            }
        } else if let start = start(of: path), let cure = cure(path, start: start) {
            throw .otherForm(path: path, cure: cure)
        }
    }

    /// The first megabytes, which name the tensors of a checkpoint from PyTorch.
    private static func start(of path: String) -> [UInt8]? {
        guard let file = FileHandle(forReadingAtPath: path), let data = try? file.read(upToCount: 1 << 22) else {
            return nil
        }
        return Array(data)
    }

    /// The same for files that are not in safetensors. Nil for text, such as a configuration.
    private static func cure(_ path: String, start: [UInt8]) -> String? {
        if start.starts(with: Array("GGUF".utf8)) {
            return "is in the format GGUF, which dmd2 does not read; download the folder of the original model"
        }
        // PyTorch writes a zip file, and older versions a pickle. A cut-off download has only zeros.
        let endings = ["ckpt", "pt", "pth", "bin", "pkl"]
        let isPickled = start.starts(with: Array("PK".utf8)) || start.first == 0x80
        guard isPickled || endings.contains((path as NSString).pathExtension.lowercased()) else { return nil }
        if let cure = cure(path, names: String(decoding: start, as: Unicode.ASCII.self)) { return cure }
        if path.lowercased().hasSuffix(".pkl") {
            return "is a pickle; if it is from EDM, this makes a teacher of it: "
                + "\(ShippedScript.convertEDMPickle.command) \(path.forShell) teacher.safetensors"
        }
        return "is a file of PyTorch; if it is a whole Stable Diffusion, this makes a folder of it: "
            + command(path, "model") + "; for another network, use \(ShippedScript.convertCheckpoint.command)"
    }

    /// `names` has the names of the tensors. Nil if they may be those of this project.
    private static func cure(_ path: String, names: String) -> String? {
        if names.contains("double_blocks.") {
            return "is not a model that dmd2 supports; use Stable Diffusion v1.5 or SDXL, SD 3, PixArt-Σ or DiT"
        }
        if names.contains("joint_blocks.") {
            return
                "is Stable Diffusion 3 in one file, but dmd2 reads folders; download the model's folder for diffusers"
        }
        if names.contains("model.diffusion_model.") {
            return "is a whole Stable Diffusion in one file, but dmd2 reads folders; make one and name it: "
                + command(path, "model")
        }
        if ["lora_", ".lora.", ".hada_", ".lokr_"].contains(where: names.contains) {
            return "is a LoRA file, an addition to a model; put both into one folder and name it: "
                + command(path, "merged --into MODEL")
        }
        if ["down_blocks.", "pos_embed.proj.", "text_model.", "quant_conv.", "control_model.", "emb_params"].contains(
            where: names.contains)
        {
            return "is only a part of a model, or an addition to one; name the model's whole folder"
        }
        return nil
    }

    private static func command(_ path: String, _ arguments: String) -> String {
        "\(ShippedScript.convertModel.command) \(path.forShell) \(arguments)"
    }
}
