import DMDDatasets
import DMDRuns
import DMDTrainingTestSupport
import Foundation
import Testing

@testable import DMDTraining

struct RunCacheTests {
    @Test("A model is hashed again only if one of its files has changed, or if the note of its hash is damaged")
    func hashes() throws {
        let run = TemporaryRun()
        let (cache, model) = (RunCache(run.configuration()), run.folder + "/model")
        cache.create()
        try FileManager.default.createDirectory(atPath: model + "/vae", withIntermediateDirectories: true)
        func hash(_ new: String) -> String { cache.sha256(of: "model", at: model) { new } }
        try Data([1]).write(to: URL(filePath: model + "/vae/weights"))
        #expect([hash("a"), hash("b")] == ["a", "a"])
        try Data([1, 2]).write(to: URL(filePath: model + "/vae/weights"))
        #expect(hash("c") == "c")
        for name in try FileManager.default.contentsOfDirectory(atPath: run.layout.cache) {
            try Data("12345".utf8).write(to: URL(filePath: "\(run.layout.cache)/\(name)"))
        }
        #expect(hash("d") == "d")
    }

    @Test("A subset has the members that it was made of", arguments: [2, 63, 64, 65, 3000], [5, 200])
    func subset(count: Int, interval: Int) {
        let split = HeldOutSplit(count: count, holdingOutEvery: interval, seed: 1)
        for members in [split.training, split.heldOut] {
            #expect(Array(Subset(bitmap: Subset.bitmap(of: members, below: count))) == members)
        }
    }
}
