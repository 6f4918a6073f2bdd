import DMDArrays
package import DMDConfiguration
import DMDDiffusion
import DMDFiles
import DMDMigrations
import DMDModels
import DMDONNX
import DMDPublished
package import DMDRuns
import DMDShowers
import DMDTraining
import DMDTransforms
import Foundation

// Some files are needed after the training too: those that say what the networks look like, the detector's description, and the
// autoencoder. They may be gone by then. So the run folder keeps what they said, and a finished run needs nothing else.
extension RunConfiguration {
    /// The small files that the run folder has copies of, and the names of these.
    package static var copiedFiles: [(key: String, file: WritableKeyPath<Self, String>, copy: String)] {
        [
            ("data.calorimeter", \.data.calorimeter, "calorimeter.xml"),
            ("data.autoencoder", \.data.autoencoder, "autoencoder.safetensors"),
            ("distil.features", \.distil.features, featuresCopy),
            ("distil.featureDecoder", \.distil.featureDecoder, "feature-decoder.safetensors"),
        ]
    }

    /// False for what comes with the programs.
    static func namesFile(_ value: String) -> Bool {
        !value.isEmpty && Calorimeter.builtIn[value] == nil && ShippedWeights(rawValue: value) == nil
    }

    /// The configuration that the run in a folder has recorded, for commands that use its results.
    ///
    /// It opens no file outside the folder. The exception is a published model as the teacher, whose encoders its student needs too.
    package init(ofRunIn folder: String) throws(ConfigurationError) {
        self = try .loadRecorded(inRunFolder: folder)
        useCopies { _ in true }
        if !useRecordedNetwork() {
            try readNamedFiles(continuesRun: true)
        } else if teacher.isONNX {
            network.use(try graph(at: layout.graph))
        }
    }

    /// Takes the shape of the networks from the run folder, and the copies of files that are gone. Returns false if the folder
    /// does not know the networks.
    mutating func useRecordedNetwork() -> Bool {
        useCopies { !FileManager.default.fileExists(atPath: $0) }
        guard let recorded = recordedNetwork else { return false }
        network = recorded
        return true
    }

    /// Nil if the run's `network.json` is missing or damaged.
    var savedNetwork: NetworkConfiguration? {
        FileManager.default.contents(atPath: layout.network).flatMap { try? NetworkConfiguration(json: $0) }
    }

    private var recordedNetwork: NetworkConfiguration? {
        if let savedNetwork { return savedNetwork }
        guard !run.defaults.records("network.json"), let transform = try? PlainArrayKind(self).savedTransform() else {
            return nil
        }
        var copy = self
        copy.network.imageChannels = transform.networkPlaces.count
        PlainArrayKind.setNetwork(of: &copy, sizes: transform.sizes, numberCount: transform.numberCount)
        return copy.network
    }

    /// Gives the networks the inputs and outputs that they have learnt from arrays, without a look at these. Returns false if the run
    /// has not come so far, or if the configuration names other data.
    mutating func useLearntShapes() -> Bool {
        guard kind is any ArrayKind, ControlEnvironment.isRestart || namesLearntData, let learnt = recordedNetwork
        else { return false }
        useCopies { !FileManager.default.fileExists(atPath: $0) }
        network.takeShapesOfData(from: learnt)
        data.isLearnt = true
        return true
    }

    private var namesLearntData: Bool {
        guard layout.hasSaved(.teacher),
            let earlier = try? Self.loadRecorded(inRunFolder: run.folder),
            let unchanged = try? unchangedFiles(since: earlier)
        else { return false }
        // The data decide these.
        let derived = ["data.resolution", "data.imageChannels", "data.classes"]
        return !differences(from: earlier).contains {
            ($0.key.hasPrefix("data.") || ["network.type", "network.readsMaps"].contains($0.key))
                && !unchanged.contains($0.key) && !derived.contains($0.key)
        }
    }

    /// Writes down what ``init(ofRunIn:)`` needs, as it is now.
    func recordNetwork() throws(CheckpointError) {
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
            let (path, target) = (self[keyPath: file], layout.copy(copy))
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
        Set(Self.copiedFiles.filter { self[keyPath: $0.file] == layout.copy($0.copy) }.map(\.key))
    }
}
