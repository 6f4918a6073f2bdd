import Foundation

/// The table of contents of one checkpoint: every file with its hash, every tensor with its place.
///
/// Any number of ranks can read the checkpoint, however many wrote it.
package struct Manifest: Codable, Sendable, Equatable {
    /// The layout of the folder that this version writes and reads.
    package static let currentFormatVersion = 1

    /// The layout of the folder.
    package var formatVersion = currentFormatVersion
    /// The stage of the run whose state this is, such as `distil`.
    package var stage: String
    /// The number of training steps behind this state.
    package var step: Int
    /// The launch of the run that wrote it.
    package var launchNumber: Int
    /// Further facts from the writer, such as the hash of the configuration and the updates of each network.
    package var metadata: [String: String]
    /// The files with their lengths and hashes, by name.
    package var files: [String: FileFingerprint]
    package var tensors: [String: TensorRecord]
    /// True if the files are not beside the manifest but on the machines whose ranks wrote them. Nil means false.
    package var isOnNodes: Bool?

    // Existing checkpoints use these names.
    private enum CodingKeys: String, CodingKey {
        case formatVersion, stage, step, metadata, files, tensors, isOnNodes
        case launchNumber = "generation"
    }
}

/// The place of a tensor in a checkpoint.
package struct TensorRecord: Codable, Sendable, Equatable {
    /// The name of the file within the checkpoint's folder.
    package var file: String
    package var type: SafetensorsType
    /// The extents, slowest index first.
    package var shape: [Int]

    private enum CodingKeys: String, CodingKey {
        case file
        case type = "dtype"
        case shape
    }
}

extension Manifest {
    /// Describes a written state. `shares` are the tensors that each rank has written, and `files` its file, in rank order.
    ///
    /// Traps if two tensors share a name.
    package init<Elements>(
        stage: String, step: Int, launchNumber: Int, shares: [[NamedTensor<Elements>]], files: [FileFingerprint],
        metadata: [String: String], isOnNodes: Bool = false
    ) {
        let names = files.indices.map { CheckpointStore.shardName(rank: $0, of: files.count) }
        let records = zip(names, shares).flatMap { name, share in
            share.map { ($0.name, TensorRecord(file: name, type: .float32, shape: $0.shape)) }
        }
        self.init(
            stage: stage, step: step, launchNumber: launchNumber, metadata: metadata,
            files: Dictionary(uniqueKeysWithValues: zip(names, files)),
            tensors: Dictionary(uniqueKeysWithValues: records), isOnNodes: isOnNodes ? true : nil)
    }

    /// Shares the files among ranks that can all read every file. Returns the rank that reads each file.
    package func readers(rankCount: Int) -> [String: Int] {
        precondition(rankCount > 0, "checkpoint: \(rankCount) readers")
        return Dictionary(uniqueKeysWithValues: files.keys.sorted().enumerated().map { ($1, $0 % rankCount) })
    }

    func encoded() -> [UInt8] {
        Array((JSONEncoder.sorted([.prettyPrinted, .withoutEscapingSlashes]).text(of: self) + "\n").utf8)
    }

    /// Returns nil if `bytes` are not a manifest.
    static func decoded(_ bytes: [UInt8]) -> Manifest? {
        try? JSONDecoder().decode(Manifest.self, from: Data(bytes))
    }
}

/// A published checkpoint.
package struct Checkpoint: Sendable, Equatable {
    /// Its table of contents.
    package var manifest: Manifest
    package var folder: String
    /// SHA-256 of its manifest, in lower-case hexadecimal. The manifest has the files' hashes, so this covers all
    /// content.
    package var manifestSHA256: String

    /// The Fréchet distance that was measured for this state, or nil.
    package var distance: Double? { manifest.metadata[CheckpointStore.distanceKey].flatMap(Double.init) }
}

/// The tensors of one checkpoint, read straight into the caller's memory.
package final class CheckpointReader: Sendable {
    private let checkpoint: Checkpoint
    private let files: [String: SafetensorsFile]

    /// Opens the files of a checkpoint that a search has verified.
    package init(_ checkpoint: Checkpoint) throws(CheckpointError) {
        self.checkpoint = checkpoint
        var files: [String: SafetensorsFile] = [:]
        for name in checkpoint.manifest.files.keys {
            files[name] = try SafetensorsFile(path: checkpoint.folder + "/" + name)
        }
        self.files = files
    }

    /// Copies the tensor with this name into `destination`. Throws `mismatch` if the file has no such tensor of this
    /// shape.
    package func read(_ destination: TensorDestination) throws(CheckpointError) {
        guard let record = checkpoint.manifest.tensors[destination.name], let file = files[record.file] else {
            throw .mismatch(path: checkpoint.folder, reason: "it has no tensor \(destination.name)")
        }
        try file.read(destination)
    }
}

extension Checkpoint {
    /// Throws `mismatch` unless `destinations` are exactly the tensors of the checkpoint, with the same shapes.
    /// Stored tensors for which `isSpare` holds need no destination.
    package func checkFits<Elements>(
        _ destinations: [NamedTensor<Elements>], isSpare: (String) -> Bool = { _ in false }
    ) throws(CheckpointError) {
        let stored = manifest.tensors
        let missing = destinations.filter { stored[$0.name]?.shape != $0.shape }.map { "\($0.name) \($0.shape)" }
        let unexpected = Set(stored.keys.filter { !isSpare($0) }).subtracting(destinations.map(\.name)).sorted()
        guard missing.isEmpty && unexpected.isEmpty else {
            throw .mismatch(
                path: folder,
                reason: "missing tensors: \(Self.list(missing)); unknown tensors: \(Self.list(unexpected))")
        }
    }

    /// The first few of `names`, for a message of one line.
    private static func list(_ names: [String]) -> String {
        let shownCount = 3
        let rest = names.count > shownCount ? " and \(names.count - shownCount) more" : ""
        return names.isEmpty ? "nothing" : names.prefix(shownCount).joined(separator: ", ") + rest
    }
}
