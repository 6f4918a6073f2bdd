import DMDCoordination
package import DMDFiles
import Foundation

/// The hashes of all that decides a sample beside the weights, by the file of the run that holds it. A checkpoint records them, so that
/// its weights are never used with other parts.
package struct StudentParts: Sendable {
    private let layout: RunFolderLayout
    /// Empty for a file that is not there.
    private var hashes: [String: String] = [:]

    private static let files = [
        "latents/transform.json", "latents/source.json", "classes.json", "calorimeter.xml", "autoencoder.safetensors",
    ]

    /// The parts that count with all their bytes.
    package init(_ layout: RunFolderLayout) {
        self.layout = layout
        for name in Self.files {
            let content = try? Data(contentsOf: URL(filePath: layout.path + "/" + name), options: .alwaysMapped)
            hashes[name] = content?.withUnsafeBytes(SHA256Hasher.hash) ?? ""
        }
    }

    /// Adds a file of which only this counts, because a run may write it again in another way.
    package mutating func add(_ meaning: String, of name: String) {
        hashes[name] = Array(meaning.utf8).withUnsafeBytes(SHA256Hasher.hash)
    }

    /// The entries for a manifest.
    package var metadata: [String: String] {
        Dictionary(uniqueKeysWithValues: hashes.filter { !$1.isEmpty }.map { (Self.key($0), $1) })
    }

    private static func key(_ name: String) -> String { "part.\(name).sha256" }

    /// Throws a `CommandFailure` unless the parts are those that a checkpoint has recorded.
    package func check(against checkpoint: Checkpoint) throws {
        for (name, hash) in hashes.sorted(by: <) where checkpoint.manifest.metadata[Self.key(name)] ?? hash != hash {
            throw failure(of: layout.path + "/" + name)
        }
    }

    /// The refusal of a part that is gone or has changed.
    package func failure(of path: String) -> some Error {
        let isThere = DurableFolder.isFile(path)
        let state = isThere ? "is not the file that the networks were trained with" : "is missing"
        let isMadeAgain = path.hasPrefix(layout.latents + "/") || [layout.network, layout.classes].contains(path)
        return CommandFailure(
            .badData,
            "\(path) \(state), and samples depend on it; restore it from a copy of the run"
                + (isMadeAgain
                    ? ", or \(isThere ? "remove it and " : "")continue the run, which makes it again from the data"
                    : ""))
    }
}

extension RunFolder {
    /// Throws if `run.yaml` is cut short, or if a file has changed whose bytes decide the samples of the newest student.
    package func checkPartsOfStudent() throws {
        guard let newest = try layout.newestCheckpoint(of: .distil) else { return }
        _ = try RunSettings.loadRecorded(inRunFolder: path)
        try StudentParts(layout).check(against: newest)
    }
}
