import DMDFiles
import Foundation
import Synchronization
import Testing

struct CheckpointStoreTests {
    let temporary: TemporaryFolder
    let store: CheckpointStore

    init() throws {
        temporary = try TemporaryFolder()
        store = CheckpointStore(folder: temporary.path + "/distil")
    }

    @Test("A state written by any number of ranks is read back bit for bit", arguments: 1...5)
    func roundTrip(rankCount: Int) throws {
        let manifest = try SampleState.save(step: 7, rankCount: rankCount, in: store)
        let search = try store.newestVerified(settingAside: true)
        let found = try #require(search.found)
        #expect(found.manifest == manifest)
        #expect(manifest.metadata == ["configuration": "abc"] && manifest.stage == "distil")
        #expect(search.rejected.isEmpty)
        #expect(try SampleState.load(found) == SampleState.values(step: 7))
    }

    @Test("An empty or missing folder has no checkpoint, and that is not an error")
    func nothing() throws {
        let search = try store.newestVerified(settingAside: true)
        #expect(search.found == nil && search.rejected.isEmpty)
    }

    @Test("Two processes can give up the same save at once")
    func abandonedTwice() throws {
        let store = store
        let failures = Mutex<[String]>([])
        for step in 1...20 {
            let save = store.saveInProgress(step: step, launchNumber: 1)
            try FileManager.default.createDirectory(atPath: save.folder, withIntermediateDirectories: true)
            for file in 0..<100 { try Data().write(to: URL(filePath: "\(save.folder)/\(file)")) }
            DispatchQueue.concurrentPerform(iterations: 2) { _ in
                do { try store.abandon(save) } catch { failures.withLock { $0.append("\(error)") } }
            }
            #expect(!FileManager.default.fileExists(atPath: save.folder))
        }
        #expect(failures.withLock { $0 } == [])
    }

    @Test("The newest checkpoint is the one with the highest number, not the last in the alphabet")
    func numericOrder() throws {
        for step in [100_000_000, 99_999_999] { try SampleState.save(step: step, in: store) }
        #expect(try store.publishedSteps() == [100_000_000, 99_999_999])
        #expect(try store.newestVerified(settingAside: false).found?.manifest.step == 100_000_000)
    }

    @Test("If a named step does not exist, the error lists the steps that do")
    func unknownStep() throws {
        for step in [250, 500] { try SampleState.save(step: step, in: store) }
        guard case .sound(let checkpoint) = try store.judge(namedStep: 250) else {
            Issue.record("step 250 does not verify")
            return
        }
        #expect(checkpoint.manifest.step == 250)
        #expect {
            try store.judge(namedStep: 300)
        } throws: {
            "\($0)" == "\(store.folder) has no checkpoint of step 300; choose one of 250, 500"
        }
    }

    @Test("The newest three checkpoints are kept, and damaged ones do not count")
    func retention() throws {
        for step in [1, 2, 3, 4] { try SampleState.save(step: step, in: store) }
        #expect(try store.publishedSteps() == [4, 3, 2])
        try temporary.write([], to: "distil/step-00000003/manifest.json")
        try SampleState.save(step: 5, in: store)
        #expect(try store.publishedSteps() == [5, 4, 3, 2])
    }

    @Test("A later launch replaces a checkpoint of the same step")
    func replacement() throws {
        try SampleState.save(step: 5, launchNumber: 1, in: store)
        try SampleState.save(step: 5, launchNumber: 2, rankCount: 3, in: store)
        #expect(try store.newestVerified(settingAside: true).found?.manifest.launchNumber == 2)
        #expect(try temporary.names("distil") == ["step-00000005"])
    }

    @Test("Publishing a checkpoint again returns the same manifest and changes nothing")
    func publishedTwice() throws {
        let manifest = try SampleState.save(step: 5, in: store)
        #expect(try store.publish(step: 5, launchNumber: 1).manifest == manifest)
        #expect(throws: CheckpointError.self) { try store.publish(step: 5, launchNumber: 2) }
    }

    @Test("A replacement that was interrupted between its two renames is undone")
    func interruptedReplacement() throws {
        try SampleState.save(step: 5, in: store)
        try FileManager.default.moveItem(
            atPath: store.folder + "/step-00000005", toPath: store.folder + "/.replaced-step-00000005")
        #expect(try store.newestVerified(settingAside: true).found?.manifest.step == 5)
    }

    @Test("Files that a crash leaves behind are ignored, and the next save removes them")
    func leftovers() throws {
        try SampleState.save(step: 1, in: store)
        _ = try store.beginSave(step: 2, launchNumber: 1)
        try temporary.write([1, 2, 3], to: "distil/.step-00000002.gen-1/shard-00000-of-00001.safetensors")
        #expect(try store.newestVerified(settingAside: true).found?.manifest.step == 1)
        try SampleState.save(step: 3, launchNumber: 2, in: store)
        #expect(try temporary.names("distil") == ["step-00000001", "step-00000003"])
    }

    @Test("A leftover process of an earlier launch cannot save")
    func superseded() throws {
        _ = try store.beginSave(step: 9, launchNumber: 3)
        #expect {
            try store.beginSave(step: 9, launchNumber: 2)
        } throws: { error in
            if case CheckpointError.superseded(_, launchNumber: 3) = error { true } else { false }
        }
    }

    @Test("A checkpoint with a missing or short shard, or without its own manifest, is not published")
    func incomplete() throws {
        let save = try store.beginSave(step: 1, launchNumber: 1)
        let first = try store.writeShard(rank: 0, of: 2, share: [], in: save).0
        #expect(throws: CheckpointError.self) { try store.publish(step: 1, launchNumber: 1) }
        try store.describe(
            Manifest(
                stage: "distil", step: 1, launchNumber: 1, shares: [[TensorView](), []], files: [first, first],
                metadata: [:]))
        #expect(throws: CheckpointError.self) { try store.publish(step: 1, launchNumber: 1) }
        let second = try store.writeShard(rank: 1, of: 2, share: [], in: save).0
        #expect(second == first, "both are empty")
        let shard = "distil/.step-00000001.gen-1/shard-00000-of-00002.safetensors"
        let sound = try temporary.bytes(shard)
        try temporary.write([0], to: shard)
        #expect(throws: CheckpointError.self) { try store.publish(step: 1, launchNumber: 1) }
        try temporary.write(sound, to: shard)
        try FileManager.default.moveItem(
            atPath: save.folder, toPath: store.saveInProgress(step: 2, launchNumber: 1).folder)
        #expect(throws: CheckpointError.self) { try store.publish(step: 2, launchNumber: 1) }
        #expect(try store.publishedSteps().isEmpty)
    }

    @Test("Names or shapes that differ from the checkpoint's are refused, and one error names them all")
    func mismatch() throws {
        try SampleState.save(step: 1, in: store)
        let found = try #require(try store.newestVerified(settingAside: false).found)
        let wanted: [(name: String, shape: [Int])] = [
            ("student.weight", [3, 4]), ("student.bias", [5]), ("other", []),
        ]
        #expect {
            try SampleState.load(found, shapes: wanted)
        } throws: { error in
            let text = "\(error)"
            return text.contains("student.weight [3, 4], other []") && text.contains("unknown tensors: scale")
                && !text.contains("\n")
        }
    }
}
