import DMDCommunication
import DMDConfiguration
import DMDExport
import DMDFiles
import DMDJobs
import DMDLibrary
import DMDPipelines
import DMDPublished
import DMDRuns
import DMDTraining
import Foundation
import Logging
import Testing

/// A kind of published model is added without a change to any module, and everything works for it.
struct PipelineExtensionTests {
    private static let fixture = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .appending(path: "ModelsTests/Fixtures/tiny-sd15").path

    @Test("A model with another text encoder is distilled, and its student draws and becomes a folder")
    func otherTextEncoder() throws {
        // The library sets the pool of the whole process, and other tests compare bits meanwhile.
        Threads.count = 1
        LetterPipeline.registration
        let folder = FileManager.default.temporaryDirectory.appending(path: "letters-\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        try FileManager.default.copyItem(atPath: Self.fixture, toPath: folder + "/model")
        let index = folder + "/model/model_index.json"
        try String(contentsOfFile: index, encoding: .utf8)
            .replacing("\"StableDiffusionPipeline\"", with: "\"LetterPipeline\"")
            .write(toFile: index, atomically: true, encoding: .utf8)
        try "aaa\nbcd\n".write(toFile: folder + "/prompts.txt", atomically: true, encoding: .utf8)

        let configuration = try RunConfiguration.parse(
            yaml: """
                run: {name: letters, folder: \(folder)/run, stopAfter: 2}
                launch: {ranks: 1, threadsPerRank: 1}
                data: {source: \(folder)/prompts.txt, resolution: 8, classes: 1}
                teacher: {weights: \(folder)/model}
                distil: {loraRank: 2, studentUpdates: 2, ratio: 1, batch: 2, microbatches: 1, studentSigmas: [14.614641],
                  ganWeight: 0, headGroups: 4, warmupUpdates: 0, studentLearningRate: 1e-2}
                """, fileName: "letters.yaml"
        ).bindingTeacherFile()
        let worker = Worker(
            configuration.job, communicator: SelfCommunicator(),
            control: try InProcessControl(
                owning: OwnedRunFolder(configuration: configuration, fresh: false), rankCount: 1),
            printsWeightsHash: false, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        ) { _ in }
        #expect(try worker.run() == .finished)

        let store = RunFolderLayout(configuration.run.folder).checkpoints(of: "distil")
        let checkpoint = try #require(try store.newestVerified(settingAside: false).found)
        let export = try WeightsExport(checkpoint, role: .student, values: nil, configuration: configuration)
        let student = StableDiffusion(try export.model(configuration))
        func picture(_ prompt: String, by model: StableDiffusion) throws -> [Float] {
            try model.images(prompts: [prompt], height: 64, width: 64).values
        }
        #expect(try picture("aaa", by: student) == picture("aaa", by: student))
        #expect(try picture("aaa", by: student) != picture("bcd", by: student))
        #expect(try student.tooLong([String(repeating: "a", count: 101)]).count == 1)

        let written = folder + "/student"
        _ = try export.write(export.model(configuration), to: written, configuration)
        #expect(try StableDiffusion(folder: written).isStudent)
    }
}
