import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDExport
import DMDJobs
import DMDLibrary
import DMDMigrations
import DMDModels
import DMDPictures
import DMDRuns
import DMDTensors
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Testing

@testable import DMDFiles

/// Runs whose data are pictures of a camera with 12 bits, in TIFF files.
struct PictureScaleTests {
    private let run = TemporaryRun()
    private let data = TemporaryRun()

    private func configuration() throws -> RunConfiguration {
        try FileManager.default.createDirectory(atPath: data.folder, withIntermediateDirectories: true)
        for number in 0..<70 {
            var samples = (0..<64).map { UInt16(300 + ($0 * 61 + number * 7) % 1000) }
            if number == 3 { samples[9] = 4095 }
            let picture = Picture(width: 8, height: 8, channels: 1, .words(samples, most: 65_535))
            try TIFFFile.write([picture], to: "\(data.folder)/\(number).tif")
        }
        return TinyRun(folder: run.folder) { configuration in
            configuration.data.source = .file(path: data.folder)
            (configuration.network.classes, configuration.network.conditional) = (1, false)
        }.configuration
    }

    @Test("A run learns grey pictures with one scale, and its samples have the units of the camera")
    func wholeRun() throws {
        let configuration = try configuration()
        _ = try runAllStages(configuration)
        let learnt = try configuration.kind.openPreparedData()
        let pixels = try learnt.examples(Array(0..<learnt.count)).pixels
        #expect(pixels.count == 70 * 64 && pixels.max() == 1)
        #expect(pixels.filter { $0 == 1 }.count == 1)
        // The run knows the scale without the pictures.
        #expect(try PictureScale(configuration, []).levels().others == .init(black: 0, white: 4095))

        let store = run.layout.checkpoints(of: "distil")
        let checkpoint = try #require(try store.newestVerified(settingAside: false).found)
        let export = try WeightsExport(checkpoint, role: .student, values: nil, configuration: configuration)
        let samples = try SampledImages(
            RunSampler(export, configuration: configuration), configuration: configuration, count: SampleCount(2),
            labels: [0], seed: 1)
        #expect(try samples.picture().channels == 1)
        let path = run.folder + "/samples.tif"
        try samples.writeTIFF(to: path)
        let file = try TIFFFile([UInt8](Data(contentsOf: URL(filePath: path))))
        let pages = try file.pages()
        #expect(pages.count == 2)
        guard case .words(let numbers, _) = try file.picture(pages[1]).samples else { throw CancellationError() }
        let expected = try samples[1..<2].values.map { UInt16((min(max($0 + 1, 0), 2) / 2 * 4095).rounded()) }
        #expect(zip(numbers, expected).allSatisfy { abs(Int($0) - Int($1)) <= 1 })
        try samples.writePictures(toFolder: run.folder + "/made")
        let png = try PNGFile.picture([UInt8](Data(contentsOf: URL(filePath: run.folder + "/made/000001.png"))))
        #expect(png.samples == .words(numbers, most: 65_535))
        #expect(export.metadata["levels"] == "[0,4095]")
    }

    @Test("A run of an earlier version keeps its scale: all numbers that 16 bits can hold")
    func earlierVersion() throws {
        var configuration = try configuration()
        configuration.run.defaults = try #require(FormatVersion("3"))
        try FileManager.default.createDirectory(atPath: run.layout.latents, withIntermediateDirectories: true)
        try Data().write(to: URL(filePath: run.layout.latents + "/batch-00000.safetensors"))
        #expect(try PictureScale(configuration, []).levels() == PictureLevels())
    }
}
