package import DMDCoordination
package import DMDFiles
import DMDModels
package import DMDTensors
import Foundation
import Synchronization

/// A folder of images that a run makes once: prepared arrays, or the latents of pictures. Each batch
/// has its own file. Encoded texts are stored in the same way, as images of one pixel.
///
/// A file is `batch-00007.safetensors` with one tensor, `images` `[n, H, W, C]`. The metadata names the origin of the
/// images, and holds a SHA-256 over that and the images. A file gets its name when it is complete. So the files of a
/// killed run can be used.
///
/// A file is hashed once, and again only if its length or time changes. Other damage shows in its ``BlockChecksums``.
package struct BatchFiles: Sendable {
    package let folder: String
    /// Everything that the images depend on. The keys appear in error messages.
    package let origin: [String: String]
    /// The number of images in a file, and in all files. The last file may have fewer.
    package let batch: Int, count: Int

    private static let images = "images"
    private static let contentKey = "content.sha256"
    private static let leftOutKey = "left_out"

    private let openFiles = OpenFiles()

    /// Files of which single images are read. They stay open, because opening one takes longer than reading an image.
    private final class OpenFiles: Sendable {
        typealias File = (numbers: SafetensorsFile, checksums: BlockChecksums?)

        private let files = Mutex<[String: File]>([:])
        private let contents = Mutex<[Int: [Float]]>([:])
        private static let mostFiles = 200

        func file(_ path: String) throws(CheckpointError) -> File {
            if let file = files.withLock({ $0[path] }) { return file }
            let file = (try SafetensorsFile(path: path), BlockChecksums(of: path))
            files.withLock { files in
                if files.count >= Self.mostFiles { files.removeAll() }
                files[path] = file
            }
            return file
        }

        /// All values of a file. `read` is called once.
        func content(_ file: Int, read: () throws(CheckpointError) -> [Float]) throws(CheckpointError) -> [Float] {
            if let values = contents.withLock({ $0[file] }) { return values }
            let values = try read()
            contents.withLock { $0[file] = values }
            return values
        }
    }

    /// True if the files have at most 32 MiB together. For the short rows of a table, reading each took a quarter of a step.
    package func stayInMemory(elementCount: Int) -> Bool { count * elementCount <= 1 << 23 }

    /// The content of a file.
    package struct Batch {
        /// `[n, H, W, C]`.
        package let images: Tensor
        /// The numbers of the images whose pictures cannot be read, counted over all files. Their values mean nothing.
        package let leftOut: [Int]

        package init(_ images: Tensor, leftOut: [Int] = []) { (self.images, self.leftOut) = (images, leftOut) }
    }

    package init(folder: String, origin: [String: String], batch: Int, count: Int) {
        precondition(batch >= 1 && count >= 1, "BatchFiles: \(count) images in batches of \(batch)")
        (self.folder, self.origin, self.batch, self.count) = (folder, origin, batch, count)
    }

    /// The same images, as many in a file as an earlier launch put there. So a run can go on with another batch.
    package var keepingBatch: BatchFiles {
        guard let first = try? SafetensorsFile(path: path(0)), let size = first.entries[Self.images]?.shape.first,
            (1...count).contains(size)
        else { return self }
        return BatchFiles(folder: folder, origin: origin, batch: size, count: count)
    }

    /// The same images in as many files as the folder has, each with as many images as an earlier launch put there. Nil if there
    /// are none.
    package func asWritten() throws(CheckpointError) -> BatchFiles? {
        func size(_ file: Int) throws(CheckpointError) -> Int {
            try SafetensorsFile(path: path(file)).entries[Self.images]?.shape.first ?? 0
        }
        let files = (0...).prefix { FileManager.default.fileExists(atPath: path($0)) }.count
        guard files > 0 else { return nil }
        let (first, last) = (try size(0), try size(files - 1))
        guard first > 0, (1...first).contains(last) else { return nil }
        return BatchFiles(folder: folder, origin: origin, batch: first, count: first * (files - 1) + last)
    }

    /// The number of files.
    package var fileCount: Int { (count + batch - 1) / batch }

    /// The numbers of the images in a file.
    package func range(_ file: Int) -> Range<Int> { file * batch..<min(count, (file + 1) * batch) }

    package func path(_ file: Int) -> String {
        let digits = String(file)
        return folder + "/batch-" + String(repeating: "0", count: max(0, 5 - digits.count)) + digits + ".safetensors"
    }

    /// What is known about all files once they are complete, so that a launch need not open each.
    private struct Index: Codable {
        let origin: [String: String], count: Int, stamp: String, leftOut: [Int]
    }

    private var indexPath: String { BlockChecksums.path(of: path(0)).parentFolder + "/index.json" }
    private var stamp: String { FileStamp.of((0..<fileCount).map(path)) }

    private var index: Index? {
        let index = FileManager.default.contents(atPath: indexPath).flatMap {
            try? JSONDecoder().decode(Index.self, from: $0)
        }
        return index?.origin == origin && index?.count == count ? index : nil
    }

    /// True if no file has changed since ``noteComplete()``, and no damage was found.
    var areComplete: Bool { index.map { $0.stamp == stamp } ?? false }

    /// On a full disk, the next launch looks at the files again.
    func noteComplete() throws {
        try AtomicFile.remove(indexPath)
        let index = Index(origin: origin, count: count, stamp: stamp, leftOut: try leftOut())
        try? AtomicFile.write([UInt8](JSONEncoder().encode(index)), to: indexPath)
    }

    /// Returns the numbers of missing and damaged files. `damaged` gets a description of each damaged one.
    ///
    /// The ranks of a run each check their `own` files, and give the sound ones checksums. Without these, it checks all and writes nothing.
    ///
    /// Throws: `BatchFilesError` if an intact file has another origin.
    package func missing(among own: [Int]? = nil, damaged: (String) throws -> Void) throws -> [Int] {
        try (own ?? Array(0..<fileCount)).filter { file in
            guard FileManager.default.fileExists(atPath: path(file)) else { return true }
            do {
                let stored = try SafetensorsFile(path: path(file))
                let isKnown = BlockChecksums(of: path(file))?.areCurrent(for: path(file)) == true
                if !isKnown || origin.contains(where: { stored.metadata[$0] != $1 }) {
                    let values = try read(file)
                    if own != nil { try? BlockChecksums.write(values, of: path(file)) }
                }
                return stored.entries[Self.images]?.shape.first != range(file).count
            } catch let error as CheckpointError {
                try damaged("\(error)")
                return true
            }
        }
    }

    /// True if a file matches its hash and this origin.
    package func isIntact(_ file: Int) -> Bool { (try? read(file)) != nil }

    /// Removes the files with such metadata, and returns their number.
    package func removeFiles(where isOutdated: ([String: String]) -> Bool) throws(CheckpointError) -> Int {
        let outdated = (0..<fileCount).map(path).filter {
            (try? SafetensorsFile(path: $0)).map { isOutdated($0.metadata) } ?? false
        }
        for path in outdated { try AtomicFile.remove(path) }
        return outdated.count
    }

    /// Writes the images of a file.
    package func write(_ file: Int, _ batch: Batch) throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        var metadata = origin
        if !batch.leftOut.isEmpty { metadata[Self.leftOutKey] = batch.leftOut.map(String.init).joined(separator: " ") }
        let values = batch.images.elements
        metadata[Self.contentKey] = Self.hash(metadata, values)
        _ = try SafetensorsFile.replace(path(file), by: [(Self.images, batch.images)], metadata: metadata)
        try BlockChecksums.write(values, of: path(file))
    }

    /// The numbers of the images in all files whose pictures cannot be read.
    package func leftOut() throws(CheckpointError) -> [Int] {
        if let index { return index.leftOut }
        var numbers: [Int] = []
        for file in 0..<fileCount {
            let text = try SafetensorsFile(path: path(file)).metadata[Self.leftOutKey] ?? ""
            numbers += text.split(separator: " ").compactMap { Int($0) }
        }
        return numbers
    }

    /// Reads single images of `elementCount` values, or only some `places` of each, one after the other.
    package func values(_ numbers: [Int], elementCount: Int, places: Range<Int>? = nil) throws(CheckpointError)
        -> [Float]
    {
        let places = places ?? 0..<elementCount
        var values: [Float] = []
        values.reserveCapacity(numbers.count * places.count)
        for number in numbers {
            let (file, place) = number.quotientAndRemainder(dividingBy: batch)
            let start = place * elementCount
            let wanted = start + places.lowerBound..<start + places.upperBound
            guard stayInMemory(elementCount: elementCount) else {
                values += try self.values(wanted, in: path(file))
                continue
            }
            values += try openFiles.content(file) { () throws(CheckpointError) in
                Array(try self.values(0..<range(file).count * elementCount, in: path(file)))
            }[wanted]
        }
        return values
    }

    /// If it fails, the next launch hashes the file, and makes it again if it must.
    private func values(_ range: Range<Int>, in path: String) throws(CheckpointError) -> ArraySlice<Float> {
        do throws(CheckpointError) {
            let (file, checksums) = try openFiles.file(path)
            let blocks = BlockChecksums.blocks(around: range, of: file.entries[Self.images]?.elementCount ?? 0)
            let values = try file.values(Self.images, range: blocks)
            guard checksums?.match(values, from: blocks.lowerBound) != false else {
                throw .damaged(path: path, reason: "its content does not match its checksums")
            }
            return values.dropFirst(range.lowerBound - blocks.lowerBound).prefix(range.count)
        } catch {
            BlockChecksums.outdate(of: path)
            unlink(indexPath)
            throw error
        }
    }

    /// The values of a file's images, checked.
    private func read(_ file: Int) throws -> [Float] {
        let path = path(file)
        let stored = try SafetensorsFile(path: path)
        var metadata = stored.metadata
        let content = metadata.removeValue(forKey: Self.contentKey)
        let values = try stored.values(Self.images, as: Float.self)
        guard content == Self.hash(metadata, values) else {
            throw CheckpointError.damaged(path: path, reason: "its content does not match its hash")
        }
        for (key, wanted) in origin.sorted(by: { $0.key < $1.key }) where metadata[key] != wanted {
            throw BatchFilesError.madeOtherwise(path: path, what: key, found: metadata[key] ?? "none", wanted: wanted)
        }
        return values
    }

    /// SHA-256 over the metadata, sorted, and the images.
    private static func hash(_ metadata: [String: String], _ images: [Float]) -> String {
        var hasher = SHA256Hasher()
        for (key, value) in metadata.sorted(by: { $0.key < $1.key }) {
            Array("\(key)=\(value)\n".utf8).withUnsafeBytes { hasher.update($0) }
        }
        images.withUnsafeBytes { hasher.update($0) }
        return hasher.finish()
    }
}

/// An error about images that belong to another run.
package enum BatchFilesError: ErrorWithExitStatus, Equatable {
    /// A file was made with another seed, autoencoder or similar.
    case madeOtherwise(path: String, what: String, found: String, wanted: String)

    package var exitStatus: ExitStatus { .runFolderUnusable }

    /// The parts of the data, by the key of their hash.
    private static let ofData = [
        "captions.sha256": "the captions of the pictures", "labels.sha256": "the classes of the pictures",
        "transform.sha256": "the arrays of the data",
    ]

    package var description: String {
        switch self {
        case .madeOtherwise(_, let what, _, _) where Self.ofData[what] != nil:
            "\(Self.ofData[what] ?? what) have changed since the run began; begin again with --fresh, or use the old ones"
        case .madeOtherwise(let path, let what, let found, let wanted):
            "\(path) was made with \(what) \(found), but this run has \(wanted); move the folder away to make the images again"
        }
    }
}
