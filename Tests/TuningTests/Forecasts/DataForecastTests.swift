import DMDConfiguration
import DMDFiles
import DMDForecasts
import DMDJobs
import DMDModels
import DMDRuns
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Testing

struct DataForecastTests {
    @Test("Pictures take time to prepare, and built-in images do not")
    func preparation() throws {
        let run = TemporaryRun()
        let folder = run.folder + "/pictures/all"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let picture = Raster(width: 32, height: 32, channels: 3, samples: [UInt8](repeating: 9, count: 3072))
        for index in 0..<70 { try AtomicFile.write(PNGFile.encode(picture), to: "\(folder)/\(index).png") }
        let configuration = TinyRun(folder: run.folder + "/run") {
            $0.data.source = .file(path: run.folder + "/pictures")
            ($0.network.imageChannels, $0.network.classes, $0.network.conditional) = (3, 1, false)
        }.configuration
        let pictures = try DataForecast(configuration)
        #expect(pictures.preparationSeconds > 0 && pictures.count == 70 && pictures.evaluated == 70)
        #expect(!FileManager.default.fileExists(atPath: configuration.run.folder))

        let digits = try DataForecast(TinyRun().configuration)
        #expect(digits.preparationSeconds == 0 && digits.count == 1797)
        // Ten images of each class.
        #expect(digits.shown == 100)
    }

    @Test("The challenge's classifiers take time, if there are enough showers for them")
    func comparison() throws {
        var configuration = TinyRun().configuration
        (configuration.data.source, configuration.data.calorimeter) = (.showers, "photons")
        configuration.evaluate.images = 5000
        #expect(try configuration.kind.comparisonSeconds(count: 5000) > 0)
        #expect(try configuration.kind.comparisonSeconds(count: 2495) == 0)
    }

    @Test("The points of mixture2d are evaluated in eight sets")
    func points() throws {
        var configuration = TinyRun().configuration
        configuration.data.source = .mixture2d
        #expect(try DataForecast(configuration).evaluated == 8 * 70)
    }
}
