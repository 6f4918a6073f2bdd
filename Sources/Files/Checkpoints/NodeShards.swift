import Foundation
import Glibc

/// The checkpoint files of one stage that a machine keeps on its own disk.
///
///     step-00000040.gen-3/
///         shard-00000-of-00004.safetensors     a rank of this machine wrote it
///         shard-00002-of-00004.safetensors     the copy of a rank's on another machine
///
/// These files alone do not make a checkpoint. Its manifest is in the run folder. The coordinator publishes it when
/// every machine has its files. A folder without a manifest is a leftover.
package struct NodeShards: Sendable {
    /// Created by the first save.
    package let folder: String

    package init(folder: String) { self.folder = folder }

    /// `step-00000040.gen-3`: the folder of a save.
    package static func name(step: Int, launchNumber: Int) -> String {
        "\(CheckpointStore.stepName(step)).gen-\(launchNumber)"
    }

    package func save(step: Int, launchNumber: Int) -> CheckpointSave {
        CheckpointSave(
            step: step, launchNumber: launchNumber,
            folder: folder + "/" + Self.name(step: step, launchNumber: launchNumber))
    }

    /// Removes all folders but those in `keeping`, and creates the one of a save.
    ///
    /// One rank of a machine calls this, before any rank writes. Throws `noSpace` if the `byteCount` bytes that the
    /// machine will write would not leave enough free.
    package func begin(_ save: CheckpointSave, keeping names: Set<String>, byteCount: Int) throws(CheckpointError) {
        try DurableFolder.create(folder)
        for name in try DurableFolder.names(in: folder) where !names.contains(name) {
            try DurableFolder.remove(folder + "/" + name)
        }
        try FreeSpace.check(for: byteCount, at: folder)
        try DurableFolder.create(save.folder)
    }

    /// Forces the names of a save's files to the disk, now that they are written.
    package func flush(_ save: CheckpointSave) throws(CheckpointError) {
        try DurableFolder.flush(save.folder)
        try DurableFolder.flush(folder)
    }

    /// Removes the folder with all that is in it. Then removes the folder above it if that is empty.
    package func removeAll() throws(CheckpointError) {
        try DurableFolder.remove(folder)
        // The system refuses this if the folder is not empty, as intended.
        rmdir(folder.parentFolder)
    }

    /// The names of the checkpoint's files that are here and have the length in the manifest.
    package func files(of manifest: Manifest) -> [String] {
        let folder = self.folder(of: manifest)
        return manifest.files.filter { name, expected in
            (try? InputFile(path: folder + "/" + name).byteCount) == expected.byteCount
        }.keys.sorted()
    }

    /// The fault of a file on this machine, after comparing its hash; nil if it is intact.
    package func problem(with name: String, of manifest: Manifest) -> String? {
        guard let expected = manifest.files[name] else { return "\(name) is not in the manifest" }
        do throws(CheckpointStore.Defect) {
            try CheckpointStore.check(name, expected, in: self.folder(of: manifest), hashingContent: true)
            return nil
        } catch {
            return error.detail
        }
    }

    package func folder(of manifest: Manifest) -> String {
        save(step: manifest.step, launchNumber: manifest.launchNumber).folder
    }
}
