import DMDCommunication
import DMDConfiguration
import DMDFiles
import DMDPictures
import DMDRuns
import DMDTrainingTestSupport
import Foundation
import Logging
import Testing

@testable import DMDTraining

struct InLoopEvaluationTests {
    private func due(every: Int, goingOnFrom start: Int, _ checkpoints: [Int]) -> [Int] {
        var schedule = InLoopEvaluation(every: every, goingOnFrom: start)
        return checkpoints.filter { schedule.isDue(atCheckpointWith: $0, isLast: $0 == 100) }
    }

    @Test("The student is evaluated at the first checkpoint after each interval of updates, and at the last")
    func cadence() {
        #expect(due(every: 20, goingOnFrom: 0, [10, 20, 30, 45, 50, 59, 60, 100]) == [20, 45, 60, 100])
        #expect(due(every: 0, goingOnFrom: 0, [10, 50, 100]) == [])
        #expect(due(every: 7, goingOnFrom: 0, [5, 6, 100]) == [100])
    }

    @Test("A continued run evaluates at the same checkpoints as one that did not stop")
    func resumed() {
        let checkpoints = [10, 20, 30, 45, 50, 59, 60, 100]
        for start in checkpoints.dropLast() {
            let rest = checkpoints.filter { $0 > start }
            #expect(
                due(every: 20, goingOnFrom: start, rest)
                    == due(every: 20, goingOnFrom: 0, checkpoints).filter { $0 > start })
        }
    }

    private static func configuration(in run: TemporaryRun) -> RunConfiguration {
        var configuration = TinyRun(folder: run.folder).configuration
        configuration.evaluate.everyStudentUpdates = 1
        configuration.evaluate.inLoopImages = 70
        configuration.evaluate.features =
            URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../ModelsTests/Fixtures/dinov2").path
        return configuration
    }

    @Test("The figures are in the journal at their step and in the manifest, and equal at 1 and 2 ranks")
    func figures() throws {
        let runs = [TemporaryRun(), TemporaryRun()]
        let found = try runs.enumerated().map { index, run in
            _ = try runAllStages(Self.configuration(in: run), ranks: index + 1)
            return try Journal.reading(path: run.layout.journal).metric("frechet_distance", stage: "distil")
        }
        // Checkpoints after steps 3 and 4, in which the student is updated in steps 0 and 2: at the first, and the last.
        #expect(found[0].map(\.step) == [2, 3])
        #expect(found[0].map(\.value) == found[1].map(\.value))

        let store = runs[0].layout.checkpoints(of: "distil")
        let best = try #require(try store.best())
        let lowest = found[0].map(\.value).min()
        #expect(best.distance == lowest)

        let texts = try runs.map { try Data(contentsOf: URL(filePath: $0.layout.evaluation)) }
        let result = try JSONDecoder.ofEvaluations.decode(StoredEvaluation.self, from: texts[0])
        let curve = try Journal.reading(path: runs[1].layout.journal).metric("dinov2_distance", stage: "distil")
        #expect(texts[0] == texts[1] && curve.count == 2 && curve.last?.value == result.student.dinov2Distance)
        #expect(try #require(result.dinov2?.distanceOfData) < #require(result.teacher.dinov2Distance))
        #expect(try String(contentsOfFile: runs[0].layout.evaluationTable, encoding: .utf8).contains("DINOv2 distance"))
    }
}

@Test("DINOv2's real images have all classes, whether these take turns in the data or follow each other")
private func scatteredImages() {
    let order = PictureMeasures.scattered(40_000)
    // As `scripts/compare/check-dinov2` chooses them.
    #expect(order.prefix(3) == [28656, 10945, 39602][...])
    for label in [{ $0 % 10 }, { $0 / 4000 }] as [(Int) -> Int] {
        let counts = Dictionary(grouping: order.prefix(400), by: label).values.map(\.count)
        #expect(counts.count == 10 && counts.allSatisfy { abs($0 - 40) <= 3 })
    }
}
