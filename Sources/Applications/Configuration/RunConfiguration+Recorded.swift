import DMDArrays
import DMDDiffusion
import DMDFiles
import DMDModels
import DMDONNX
import DMDPublished
package import DMDRuns
package import DMDTraining
import DMDTransforms
import Foundation

// Some files are needed after the training too: those that say what the networks look like, the detector's description, and the
// autoencoder. They may be gone by then. So the run folder keeps what they said, and a finished run needs nothing else.
extension RunConfiguration {
    /// The configuration that the run in a folder has recorded, for commands that use its results.
    ///
    /// It opens no file outside the folder. The exception is a published model as the teacher, whose encoders its student needs too.
    package init(ofRunIn folder: String) throws(ConfigurationError) {
        self = try .loadRecorded(inRunFolder: folder)
        useCopies { _ in true }
        if !useRecordedNetwork() {
            try readNamedFiles(continuesRun: true)
        } else if teacher.isONNX {
            network.use(try graph(at: RunFolderLayout(run.folder).graph))
        }
    }

    /// Takes the shape of the networks from the run folder, and the copies of files that are gone. Returns false if the folder
    /// does not know the networks.
    mutating func useRecordedNetwork() -> Bool {
        useCopies { !FileManager.default.fileExists(atPath: $0) }
        if let json = FileManager.default.contents(atPath: RunFolderLayout(run.folder).network),
            let recorded = try? NetworkConfiguration(json: json)
        {
            network = recorded
            return true
        }
        // Runs of earlier versions have it only for arrays.
        guard let transform = try? PlainArrayKind(self).savedTransform() else { return false }
        PlainArrayKind.setNetwork(of: &self, sizes: transform.sizes, numberCount: transform.numberCount)
        return true
    }

    /// Writes down what ``init(ofRunIn:)`` needs, as it is now.
    func recordNetwork() throws(CheckpointError) {
        let layout = RunFolderLayout(run.folder)
        if let graph = network.graph, !(ControlEnvironment.isRestart && DurableFolder.isFile(layout.graph)) {
            try AtomicFile.write(graph.file, to: layout.graph)
        }
        if teacher.model == nil { try AtomicFile.write(network.json, to: layout.network) }
        for (_, file, copy) in Self.copiedFiles {
            let (value, target) = (self[keyPath: file], layout.copy(copy))
            let path = copy.hasSuffix(".safetensors") ? (try? autoencoderPath(value)) ?? value : value
            guard Self.namesFile(value), !DurableFolder.isFolder(path), !path.isSame(as: target),
                let content = file == \.distil.features
                    ? try? FeatureGraph(path: path).file : FileManager.default.contents(atPath: path).map([UInt8].init)
            else { continue }
            try AtomicFile.write(content, to: target)
        }
    }

    private mutating func useCopies(where isWanted: (String) -> Bool) {
        for (_, file, copy) in Self.copiedFiles {
            let (path, target) = (self[keyPath: file], RunFolderLayout(run.folder).copy(copy))
            if Self.namesFile(path), isWanted(path), FileManager.default.fileExists(atPath: target) {
                self[keyPath: file] = target
            }
        }
    }

    package func unchangedFiles(since earlier: Self) throws(RunFolderError) -> Set<String> {
        try unchangedData(since: earlier).union(keysOfCopies)
    }

    /// The keys whose files are the run's own copies.
    private var keysOfCopies: Set<String> {
        let layout = RunFolderLayout(run.folder)
        return Set(Self.copiedFiles.filter { self[keyPath: $0.file] == layout.copy($0.copy) }.map(\.key))
    }
}
