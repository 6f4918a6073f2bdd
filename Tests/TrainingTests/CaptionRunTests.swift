import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDJobs
import DMDModels
import DMDRuns
import DMDTestSupport
import DMDTextToImage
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

    @Test("Features of decoded latents change the student, and equally at one and two ranks")
    func features() throws {
        try writeCaptionedPictures(count: 20, to: data.folder)
        let hashes = try [(ranks: 1, share: 3.0), (2, 3), (1, 6)].map { ranks, share in
            try withExtendedLifetime(TemporaryRun()) { run in
                var configuration = settings(in: run.folder)
                (configuration.distil.featureShare, configuration.distil.featureExamples) = (share, 1)
                (configuration.distil.regressionWeight, configuration.distil.studentUpdates) = (0, 4)
                (configuration.distil.ratio, configuration.distil.batch, configuration.distil.microbatches) = (1, 4, 2)
                return try runAllStages(configuration, ranks: ranks, upTo: .distil).last
            }
        }
        #expect(hashes[0] == hashes[1] && hashes[0] != hashes[2])
    }

    @Test(
        "A decoder that does not fit the run is refused",
        arguments: [(0.0, 32, "leave it out"), (3, 4, "latents of 32 channels")])
    func featureDecoder(share: Double, channels: Int, message: String) throws {
        try writeCaptionedPictures(count: 2, to: data.folder)
        var configuration = settings(in: data.folder + "/run")
        (configuration.distil.featureShare, configuration.distil.featureDecoder) = (share, "taef2")
        configuration.network.imageChannels = channels
        let error = #expect(throws: ConfigurationError.self) { try configuration.readNamedFiles(continuesRun: false) }
        #expect(error?.description.contains(message) == true, "\(error?.description ?? "")")
    }

    @Test("One and two ranks make the same latents, weights and evaluation")
    func ranks() throws {
        try writeCaptionedPictures(count: 70, to: data.folder)
        // Two that are not learnt.
        try writeCaptionedPictures(count: 2, to: data.folder + "/held-out")
        let runs = [TemporaryRun(), TemporaryRun()]
        let lines = try runs.enumerated().map { try runAllStages(settings(in: $1.folder), ranks: $0 + 1) }
        #expect(lines[0].count == 2 && lines[1] == lines[0])
        let files = ["latents/batch-00000", "latents/batch-00003"].map { $0 + ".safetensors" }
        for name in ["evaluation.json"] + files {
            let contents = try runs.map { try Data(contentsOf: URL(filePath: "\($0.folder)/\(name)")) }
            #expect(contents[1] == contents[0], "\(name)")
        }
        let result = try JSONDecoder.ofEvaluations.decode(
            StoredEvaluation.self, from: Data(contentsOf: URL(filePath: runs[0].layout.evaluation)))
        #expect(result.student.known?.pictures == 70 && result.student.leftOut?.pictures == 2)
    }
}
