package import DMDCoordination
package import DMDFiles
import Foundation

/// The paths in a run folder. All code that opens a file of a run asks here.
package struct RunFolderLayout: Sendable, Equatable {
    package let path: String

    package init(_ path: String) { self.path = path }

    /// The resolved configuration.
    package var configuration: String { path + "/" + Self.configurationName }
    static let configurationName = "run.yaml"
    /// The configuration that `--minutes` has chosen, and what it was chosen for.
    package var choices: String { path + "/choices.yaml" }
    package var budget: String { path + "/choices.json" }
    /// Events, plans, steps, metrics and checkpoints, for `sqlite3`.
    package var journal: String { path + "/journal.sqlite" }
    /// A folder of TensorBoard's event files for each stage.
    var tensorBoard: String { path + "/tensorboard" }
    /// The results of the evaluation.
    package var evaluation: String { path + "/evaluation.json" }
    /// The same as a table of text.
    package var evaluationTable: String { path + "/evaluation.txt" }
    package var report: String { path + "/report.html" }
    /// The report with real examples beside the samples.
    package var realExamples: String { path + "/real-examples.html" }
    /// Pictures of generated images.
    package var samples: String { path + "/samples" }
    /// One picture, by its name without the ending.
    package func samples(_ name: String) -> String { samples + "/" + name + ".png" }
    /// A folder of checkpoints for each stage.
    package var checkpoints: String { path + "/checkpoints" }
    /// The checkpoints of one stage. `retention` matters only if checkpoints are removed.
    package func checkpoints(of stage: String, retention: RetentionPolicy = RetentionPolicy()) -> CheckpointStore {
        CheckpointStore(folder: checkpoints + "/" + stage, retention: retention, failpoint: .ofEnvironment)
    }
    /// A folder for each stage whose ranks keep saves on their machines.
    package var nodeCheckpoints: String { path + "/node-checkpoints" }
    /// The manifests of a stage's checkpoints whose files are on the machines of the ranks. The store keeps two: the
    /// newest, and the one before it in case files of the newest are missing.
    package func nodeCheckpoints(of stage: String) -> CheckpointStore {
        CheckpointStore(
            folder: nodeCheckpoints + "/" + stage, retention: RetentionPolicy(keepLast: 2), failpoint: .ofEnvironment)
    }
    /// Both kinds of checkpoints of a stage.
    func stores(of stage: RunStage) -> [CheckpointStore] {
        [checkpoints(of: stage.rawValue), nodeCheckpoints(of: stage.rawValue)]
    }
    /// The data's pictures, encoded by the autoencoder.
    package var latents: String { path + "/latents" }
    /// The data's captions, encoded by pretrained text encoders.
    package var texts: String { path + "/texts" }
    /// How the batches are cut, if more ranks have needed another cut than the configuration's.
    package var batches: String { path + "/batches.json" }
    /// The shape of the networks.
    package var network: String { path + "/network.json" }
    /// The copy of a small file that the run names.
    package func copy(_ name: String) -> String { path + "/" + name }
    static let copyNames = [
        "calorimeter.xml", "autoencoder.safetensors", "features.onnx", "feature-decoder.safetensors",
    ]
    /// A copy of a teacher from an ONNX file.
    package var graph: String { path + "/network.onnx" }
    /// The networks' programs for GPUs.
    package var programs: String { path + "/programs" }
    /// The names of the classes, in the order of their numbers.
    package var classes: String { path + "/classes.json" }
    /// Which files the data consist of.
    package var dataFiles: String { path + "/data-files.json" }
    /// How to reach the coordinator, while there is one.
    package var coordinatorAddress: String { path + "/coordinator.json" }
    /// What `coordinator.json` says; nil if there is none, or if it came here with a copy of another run's folder.
    package var recordedCoordinator: CoordinatorAddress? {
        guard let bytes = FileManager.default.contents(atPath: coordinatorAddress),
            let address = try? JSONDecoder().decode(CoordinatorAddress.self, from: bytes),
            address.folderInode == nil || address.folderInode == inode
        else { return nil }
        return address
    }
    /// The number by which the file system knows the folder. It stays when the folder is renamed.
    package var inode: UInt64? {
        var status = stat()
        return stat(path, &status) == 0 ? UInt64(status.st_ino) : nil
    }
    package var coordinatorLog: String { path + "/logs/coordinator.log" }
    /// The folder with the output of mpirun and of the ranks of one launch.
    package func logs(ofLaunch launchNumber: Int) -> String { logs + "/" + Self.logsPrefix + "\(launchNumber)" }
    /// The folder with all logs.
    package var logs: String { path + "/logs" }
    private static let logsPrefix = "launch-"
    /// Number of the last launch that left logs; 0 if none did.
    package var lastLoggedLaunch: Int {
        DurableFolder.sortedNames(in: logs).filter { $0.hasPrefix(Self.logsPrefix) }
            .compactMap { Int($0.dropFirst(Self.logsPrefix.count)) }.max() ?? 0
    }
    /// The keys that a run makes for itself.
    package var ownKeys: String { path + "/own-keys" }
    /// The name of the ``BatchJob`` that began the run with `--fresh`.
    var job: String { path + "/job" }
    /// What spares a restart a pass over the data. It may be removed.
    package var cache: String { path + "/cache" }
    /// The lock file, which the owner of the run holds.
    package var lock: String { path + "/" + Self.lockName }
    /// The folder for the run that the last fresh start moved aside.
    package var previous: String { path + "/" + Self.previousName }

    /// True if a run has begun here, which may not have saved anything yet.
    package var holdsRun: Bool { FileManager.default.fileExists(atPath: configuration) }

    /// The newest published checkpoint of a stage; nil if there is none. Sets nothing aside.
    func newestCheckpoint(of stage: RunStage) throws(CheckpointError) -> Checkpoint? {
        try checkpoints(of: stage.rawValue).newestCommitted(below: nil, settingAside: false).found
    }

    /// True if a stage, or one after it, has saved something that the run goes on from.
    package func hasSaved(_ stage: RunStage) -> Bool {
        RunStage.allCases.filter(stage.isAtMost).flatMap(stores(of:))
            .contains { (try? $0.publishedSteps())?.isEmpty == false }
    }

    /// The updates after which a stage has saved its newest checkpoint, of the network that sets its length. 0 if there is
    /// none.
    package func savedUpdates(of stage: RunStage) -> Int {
        let network = stage == .distil ? "student" : stage.rawValue
        let newest = try? newestCheckpoint(of: stage)
        return newest?.manifest.metadata["updates.\(network)"].flatMap { Int($0) } ?? 0
    }

    /// True if a run has written more than its configuration here.
    var holdsFilesOfRun: Bool {
        [lock, journal, checkpoints, latents, texts].contains(where: FileManager.default.fileExists(atPath:))
    }

    /// A text that changes when another command begins or continues a run here.
    package var revision: String {
        let settings = FileManager.default.contents(atPath: configuration) ?? Data()
        return "\(lastLoggedLaunch) \(settings.withUnsafeBytes(SHA256Hasher.hash))"
    }

    static let lockName = "lock", previousName = "previous"
}

extension RunFolderLayout {
    /// Sets aside the checkpoints of a stage after this step. Returns their steps, newest first.
    package func withdraw(stage: String, after step: Int) throws(CheckpointError) -> [Int] {
        _ = try nodeCheckpoints(of: stage).withdraw(after: step)
        return try checkpoints(of: stage).withdraw(after: step)
    }
}

extension DurableFolder {
    /// The names in a folder; none if it cannot be read.
    package static func sortedNames(in folder: String) -> [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).sorted()
    }
}

/// The folder on a machine's own disk for a run's extra saves, between those in the run folder.
package struct NodeFolder: Sendable {
    /// The value of `checkpoints.nodeFolder`, with the name of the machine in it.
    package let path: String

    /// The folder of a machine; nil if the configuration does not ask for such saves.
    package init?(_ configuration: CheckpointConfiguration, machine: String) {
        guard !configuration.nodeFolder.isEmpty else { return nil }
        path = configuration.nodeFolder.replacingOccurrences(of: "{host}", with: machine)
    }

    /// The files of one stage. The path contains a hash of `runFolder`, which keeps runs with the same name apart.
    package func shards(of stage: String, runFolder: String) -> NodeShards {
        let run = URL(fileURLWithPath: runFolder).standardizedFileURL.path
        let key = Array(run.utf8).withUnsafeBytes { SHA256Hasher.hash(of: $0) }.prefix(16)
        return NodeShards(folder: "\(path)/dmd2-\(key)/\(stage)")
    }

    /// Makes the folder. Only its own machine may call this. Throws `RunFolderError.nodeFolderUnusable` if the system
    /// refuses.
    package func make() throws(RunFolderError) {
        do {
            try DurableFolder.create(path)
        } catch {
            throw .nodeFolderUnusable(folder: path, reason: "\(error)")
        }
        try check()
    }

    /// Throws `RunFolderError.nodeFolderUnusable` if the system would refuse to write there, as far as it can tell
    /// without trying. Only the folder's own machine may call this.
    package func check() throws(RunFolderError) {
        if let reason = NearestFolder(to: path).problem { throw .nodeFolderUnusable(folder: path, reason: reason) }
    }
}
