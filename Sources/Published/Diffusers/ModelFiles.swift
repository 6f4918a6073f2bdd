package import DMDFiles
package import Foundation

/// The files of a model's folder, as diffusers writes it. It has a folder for each part, such as `unet` or `vae`.
package struct ModelFiles: Sendable, Equatable {
    package let path: String

    package init(path: String) { self.path = path }

    /// True if the path is a folder of this format, even if the model is not supported or files are missing.
    package static func exists(_ path: String) -> Bool {
        ["model_index.json", "unet", "transformer"].contains { FileManager.default.fileExists(atPath: "\(path)/\($0)") }
    }

    /// Reads a whole file of any model.
    package static func contents(of path: String) throws(ModelFolderError) -> Data {
        guard let bytes = FileManager.default.contents(atPath: path) else { throw .missing(path: path) }
        if LFSPointer.begins(bytes) { throw .notDownloaded(path: path) }
        return bytes
    }

    /// True if there is a folder for the part.
    package func has(_ part: String) -> Bool { DurableFolder.isFolder("\(path)/\(part)") }

    package func json(_ name: String) throws(ModelFolderError) -> JSONFile { try JSONFile("\(path)/\(name)") }

    /// Opens the files with the weights of a part, and returns the result of `body`.
    package func reading<Result>(
        _ part: String, _ body: ([SafetensorsFile]) throws(CheckpointError) -> Result
    ) throws(ModelFolderError) -> Result {
        try SafetensorsFile.reading(weights(of: part).paths, body)
    }

    package func weights(of part: String) throws(ModelFolderError) -> WeightFiles {
        try WeightFiles(in: "\(path)/\(part)", stem: Self.stem(of: part))
    }

    /// The beginning of the names of a part's weights. transformers and diffusers have different ones.
    package static func stem(of part: String) -> String {
        part.hasPrefix("text_encoder") ? "model" : WeightFiles.diffusersStem
    }

    /// Identifies the weights of a part: the SHA-256 of its file or, of several, of their hashes.
    package func sha256(of part: String) throws(ModelFolderError) -> String {
        let hashes = try reading(part) { files throws(CheckpointError) in
            try files.map { file throws(CheckpointError) in try file.sha256() }
        }
        return hashes.count == 1 ? hashes[0] : Self.hash(of: hashes)
    }

    /// Identifies the weights of several parts.
    package func sha256(of parts: [String]) throws(ModelFolderError) -> String {
        Self.hash(of: try parts.map { part throws(ModelFolderError) in try sha256(of: part) })
    }

    private static func hash(of hashes: [String]) -> String {
        Array(hashes.joined().utf8).withUnsafeBytes { SHA256Hasher.hash(of: $0) }
    }
}
