import DMDFiles
import Testing

struct BestCheckpointTests {
    private let temporary: TemporaryFolder

    init() throws { temporary = try TemporaryFolder() }

    private var store: CheckpointStore { CheckpointStore(folder: temporary.path + "/distil") }

    private func save(step: Int, distance: Double?) throws {
        let save = try store.beginSave(step: step, launchNumber: 1)
        let file = try store.writeShard(rank: 0, of: 1, share: [], in: save).0
        let metadata = distance.map { [CheckpointStore.distanceKey: String($0)] } ?? [:]
        try store.describe(
            Manifest(
                stage: "distil", step: step, launchNumber: 1, shares: [[TensorView]()], files: [file],
                metadata: metadata))
        _ = try store.publish(step: step, launchNumber: 1)
        try store.removeOutdated(after: step, launchNumber: 1)
    }

    @Test("The checkpoint with the lowest distance is kept besides the newest three, until another one is lower")
    func retention() throws {
        for (step, distance) in [(1, 5.0), (2, 2.5), (3, nil), (4, 4), (5, 3), (6, nil), (7, 3.5)] {
            try save(step: step, distance: distance)
        }
        #expect(try store.publishedSteps() == [7, 6, 5, 2])
        #expect(try store.best()?.manifest.step == 2)
        #expect(try store.best()?.distance == 2.5)
        for (step, distance) in [(8, 1.0), (9, nil), (10, nil), (11, nil), (12, 1.5)] {
            try save(step: step, distance: distance)
        }
        #expect(try store.publishedSteps() == [12, 11, 10, 8])
    }

    @Test(
        "Without distances no checkpoint is best; the newest of equal ones is, and a NaN distance does not count"
    )
    func choice() throws {
        try save(step: 1, distance: nil)
        #expect(try store.best() == nil)
        try save(step: 2, distance: 2)
        try save(step: 3, distance: 2)
        try save(step: 4, distance: .nan)
        #expect(try store.best()?.manifest.step == 3)
    }
}
