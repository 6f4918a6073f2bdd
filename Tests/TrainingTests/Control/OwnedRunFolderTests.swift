import DMDConfiguration
import DMDCoordination
import DMDFiles
import DMDRuns
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Testing

@Suite struct OwnedRunFolderTests {
    private let run = TemporaryRun()

    @Test("A folder that a live run owns cannot be taken")
    func locked() throws {
        let owner = try run.owned()
        #expect(throws: CheckpointError.self) { try run.owned() }
        withExtendedLifetime(owner) {}
    }

    @Test("A run goes on with the same settings, or with another way to launch it, but not with other settings")
    func settings() throws {
        _ = try run.owned()
        _ = try run.owned()
        var relaunched = run.configuration()
        relaunched.launch.ranks = 1
        _ = try OwnedRunFolder(configuration: relaunched, fresh: false)
        var other = run.configuration()
        other.run.seed = 99
        let error = #expect(throws: RunFolderError.self) { try OwnedRunFolder(configuration: other, fresh: false) }
        #expect(error?.description.contains("run.seed") == true)
    }

    @Test("A run that continues records its settings when it works, so a start that fails leaves run.yaml as it is")
    func failedStart() throws {
        _ = try run.owned()
        let before = try Data(contentsOf: URL(filePath: run.layout.configuration))
        var relaunched = run.configuration()
        relaunched.launch.ranks = 1
        let folder = try OwnedRunFolder(configuration: relaunched, fresh: false)
        #expect(try Data(contentsOf: URL(filePath: run.layout.configuration)) == before)
        try folder.recordSettings()
        #expect(try RunConfiguration.load(path: run.layout.configuration) == relaunched)
    }

    @Test("A folder with checkpoints of a later version is refused before anything is written there")
    func laterVersion() throws {
        _ = try run.owned()
        let checkpoint = run.layout.checkpoints + "/distil/step-00000005"
        try FileManager.default.createDirectory(atPath: checkpoint, withIntermediateDirectories: true)
        let manifest = #"{"formatVersion": 99}"#
        let hash = Array(manifest.utf8).withUnsafeBytes(SHA256Hasher.hash)
        try AtomicFile.write(manifest, to: checkpoint + "/manifest.json")
        try AtomicFile.write("\(hash)\n", to: checkpoint + "/COMMITTED")
        #expect(throws: CheckpointError.newer(path: checkpoint)) {
            try OwnedRunFolder.checkAvailability(configuration: run.configuration(), fresh: false)
        }
        try OwnedRunFolder.checkAvailability(configuration: run.configuration(), fresh: true)
    }

    @Test("In a copy of a live run, a journal that was torn while it was copied is dropped, and a whole one stays")
    func tornJournal() throws {
        for isTorn in [false, true] {
            _ = try run.owned()
            try Journal.writing(path: run.layout.journal).recordLaunchStart(7, ranks: 1)
            if isTorn {
                var bytes = try Data(contentsOf: URL(filePath: run.layout.journal))
                bytes.replaceSubrange(4096..<4196, with: Data(repeating: 0xFF, count: 100))
                try bytes.write(to: URL(filePath: run.layout.journal))
            }
            let original = CoordinatorAddress(
                endpoint: "tcp://127.0.0.1:9", pid: getpid(), launchNumber: 7, processGroup: 0,
                folderInode: run.layout.inode.map { $0 + 1 })
            try JSONEncoder().encode(original).write(to: URL(filePath: run.layout.coordinatorAddress))
            _ = try run.owned()
            #expect(try Journal.writing(path: run.layout.journal).launches().count == (isTorn ? 0 : 1))
        }
    }

    @Test("A fresh start moves the old contents aside and accepts any settings")
    func fresh() throws {
        let checkpoints = "\(run.folder)/checkpoints"
        _ = try run.owned()
        try FileManager.default.createDirectory(atPath: checkpoints + "/teacher", withIntermediateDirectories: true)
        var other = run.configuration()
        other.run.seed = 99
        _ = try OwnedRunFolder(configuration: other, fresh: true)
        #expect(!FileManager.default.fileExists(atPath: checkpoints))
        #expect(FileManager.default.fileExists(atPath: "\(run.folder)/previous/checkpoints"))
        #expect(try RunConfiguration.load(path: "\(run.folder)/run.yaml").run.seed == 99)
    }
}
