import DMDApplications
import DMDCommunication
import DMDCoordination
import DMDDiffusion
import DMDModels
import DMDRuns
import DMDTestSupport
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Logging
import Testing

/// Runs whose data are pictures with captions, which an autoencoder turns into latents.
struct CaptionRunTests {
    private let data = TemporaryRun()

    private func settings(in folder: String) -> RunConfiguration {
        TinyRun(folder: folder) { configuration in
            configuration.data.source = .file(path: data.folder)
            configuration.data.autoencoder = "taef2"
            (configuration.network.resolution, configuration.network.imageChannels) = (4, 32)
            (configuration.network.classes, configuration.network.conditional) = (1, false)
            (configuration.network.textChannels, configuration.network.channels) = (32, 64)
            configuration.network.channelMultipliers = [1]
            (configuration.teacher.labelDropout, configuration.evaluate.teacherGuidance) = (0.1, 2)
            (configuration.distil.regressionWeight, configuration.distil.teacherGuidance) = (1, 2)
            (configuration.distil.pairs, configuration.distil.pairHeunSteps) = (30, 2)
        }.configuration
    }

    @Test("One and two ranks make the same latents, pairs, weights and evaluation")
    func ranks() throws {
        try writeCaptionedPictures(count: 70, to: data.folder)
        // Two that are not learnt.
        try writeCaptionedPictures(count: 2, to: data.folder + "/held-out")
        let runs = [TemporaryRun(), TemporaryRun()]
        let lines = try runs.enumerated().map { try runAllStages(settings(in: $1.folder), ranks: $0 + 1) }
        #expect(lines[0].count == 2 && lines[1] == lines[0])
        let files = ["latents/batch-00000", "latents/batch-00003", "pairs/batch-00001"].map { $0 + ".safetensors" }
        for name in ["evaluation.json"] + files {
            let contents = try runs.map { try Data(contentsOf: URL(filePath: "\($0.folder)/\(name)")) }
            #expect(contents[1] == contents[0], "\(name)")
        }
        let result = try JSONDecoder.ofEvaluations.decode(
            CaptionResult.self, from: Data(contentsOf: URL(filePath: runs[0].layout.evaluation)))
        #expect(result.student.known.pictures == 70 && result.student.leftOut?.pictures == 2)
    }
}
