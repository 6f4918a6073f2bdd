import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDJobs
import DMDModels
import DMDRuns
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Testing

struct FewImagesTests {
    private static func configuration(_ run: TemporaryRun, _ files: TemporaryRun, images: Int) throws
        -> RunConfiguration
    {
        var configuration = TinyRun(folder: run.folder).configuration
        try writeImages(count: images, side: 8, channels: 1, in: files.folder)
        configuration.data.source = .file(path: files.folder + "/images")
        configuration.data.labels = files.folder + "/labels"
        configuration.network.classes = min(3, images)
        configuration.evaluate.everyStudentUpdates = 1
        return configuration
    }

    @Test("A sheet has a row for each class, or four rows without classes", arguments: [(1, 4), (3, 3)])
    func sheetRows(classes: Int, rowCount: Int) throws {
        let (run, files) = (TemporaryRun(), TemporaryRun())
        let kind = try Self.configuration(run, files, images: classes).kind
        let sheet = try #require(try kind.sampleSheet(of: kind.open()))
        #expect(sheet.rowCount == rowCount && sheet.rows == (0..<10 * rowCount).map { $0 / 10 })
        #expect(Set(sheet.condition.labels) == Set(0..<classes))
    }

    @Test(
        "A run learns few images, also fewer than a batch, and leaves out the figures that need more",
        arguments: [1, 4, 20])
    func wholeRun(images: Int) throws {
        let (run, files) = (TemporaryRun(), TemporaryRun())
        _ = try runAllStages(try Self.configuration(run, files, images: images), ranks: 2)

        let json = try Data(contentsOf: URL(filePath: run.layout.evaluation))
        let keys = try #require(try JSONSerialization.jsonObject(with: json) as? [String: Any])
        let student = try #require(keys["student"] as? [String: Any])
        #expect(student["frechet_distance"] is NSNull)
        // With a single class, there is nothing to agree on.
        #expect((student["class_agreement"] is Double) == (images > 1))
        #expect((keys["student_to_teacher"] as? [String: Any])?["frechet_distance"] is NSNull)
        let notes = try #require(keys["notes"] as? [String])
        let cause = "it needs 65 images in the data and in evaluate.images; there are \(images) and 70"
        #expect(notes.first == "Fréchet distance left out: " + cause)

        for path in [run.layout.evaluationTable, run.layout.report] {
            #expect(try String(contentsOfFile: path, encoding: .utf8).contains(cause), "\(path)")
        }
        let journal = try Journal.reading(path: run.layout.journal)
        #expect(try journal.metric("class_agreement", stage: "distil").count == (images > 1 ? 2 : 0))
        #expect(try journal.metric("frechet_distance", stage: "distil").isEmpty)
        #expect(try run.layout.checkpoints(of: "distil").best() == nil)
    }

    @Test("With few images in evaluate.images, only the figures that need more are left out")
    func fewDrawn() throws {
        let run = TemporaryRun()
        _ = try runAllStages(TinyRun(folder: run.folder) { $0.evaluate.images = 5 }.configuration)
        let table = try String(contentsOfFile: run.layout.evaluationTable, encoding: .utf8)
        #expect(table.contains("it needs 65 images in the data and in evaluate.images; there are 1,797 and 5"))
    }

    @Test("The classifier learns an image of each class, even if a class has only one")
    func classesOfOneImage() {
        for count in 1...12 {
            let images = LabelledExamples(
                pixels: [Float](repeating: 0, count: count), labels: Array(0..<count),
                shape: ExampleShape(arraySizes: [1]), classCount: count)
            let (training, heldOut) = TrainingExamples(images, seed: 1).splitForClassifier(seed: 1)
            #expect(training.count == count && heldOut.isEmpty)
        }
    }
}
