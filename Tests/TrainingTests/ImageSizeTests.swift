import DMDCommunication
import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDJobs
import DMDModels
import DMDPictures
import DMDRuns
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Logging
import Testing

/// Two small IDX files: `count` images of `side` pixels a side, in three classes told apart by their brightness.
func writeImages(count: Int, side: Int, channels: Int, in folder: String) throws {
    func write(_ sizes: [Int], _ values: [UInt8], to name: String) throws {
        var file: [UInt8] = [0, 0, 8, UInt8(sizes.count)]
        for size in sizes { file += [0, 0, 0, UInt8(size)] }
        try Data(file + values).write(to: URL(filePath: folder + "/" + name))
    }
    try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
    var pixels: [UInt8] = []
    for n in 0..<count {
        for place in 0..<side * side * channels {
            let texture = (n * 31 + place * 7) % 60
            pixels.append(UInt8(n % 3 * 90 + texture))
        }
    }
    try write([count, side, side] + (channels == 1 ? [] : [channels]), pixels, to: "images")
    try write([count], (0..<count).map { UInt8($0 % 3) }, to: "labels")
}

struct ImageSizeTests {
    @Test(
        "A run goes through every stage on images of other sizes, read from IDX files",
        arguments: [(12, 1, 16), (32, 3, 32), (28, 1, 28), (24, 1, 24), (10, 1, 10), (3, 1, 3)])
    func wholeRun(side: Int, channels: Int, resolution: Int) throws {
        let (run, files) = (TemporaryRun(), TemporaryRun())
        var configuration = TinyRun(folder: run.folder).configuration
        try writeImages(count: 80, side: side, channels: channels, in: files.folder)
        configuration.data.source = .file(path: files.folder + "/images")
        configuration.data.labels = files.folder + "/labels"
        configuration.network.resolution = resolution
        configuration.network.imageChannels = channels
        configuration.network.classes = 3
        let halvings = min(resolution.trailingZeroBitCount, resolution == 16 ? 2 : 3)
        configuration.network.channelMultipliers = [Int](repeating: 1, count: halvings) + [4]
        configuration.network.attentionResolutions = []
        _ = try runAllStages(configuration)

        let evaluation = try Data(contentsOf: URL(filePath: run.layout.evaluation))
        let result = try JSONDecoder.ofEvaluations.decode(StoredEvaluation.self, from: evaluation)
        #expect(result.student.images == 70 && result.student.frechetDistance?.isFinite == true)
        let grid = try PNGFile.decode([UInt8](try Data(contentsOf: URL(filePath: run.layout.samples("student")))))
        // Ten cells a row, and three rows.
        #expect(grid.channels == channels && (grid.width - 2) / 10 == (grid.height - 2) / 3)
    }

    @Test("A run learns oblong pictures of two classes, and judges its samples")
    func oblong() throws {
        let (run, data) = (TemporaryRun(), TemporaryRun())
        for number in 0..<80 {
            let samples = (0..<12 * 22 * 3).map { UInt8(number % 2 * 120 + (number * 31 + $0 * 7) % 60) }
            try DurableFolder.create("\(data.folder)/\(number % 2)")
            try AtomicFile.write(
                PNGFile.encode(Raster(width: 22, height: 12, channels: 3, samples: samples)),
                to: "\(data.folder)/\(number % 2)/\(number).png")
        }
        var configuration = TinyRun(folder: run.folder).configuration
        configuration.data.source = .file(path: data.folder)
        configuration.network = NetworkConfiguration(
            resolution: 6, imageChannels: 3, classes: 2, channelMultipliers: [1, 2], attentionResolutions: [])
        (configuration.network.backbone, configuration.network.width) = (.grid, 11)
        _ = try runAllStages(configuration)

        #expect(try configuration.kind.openPreparedData().shape.sizes == [6, 11, 3])
        let evaluation = try Data(contentsOf: URL(filePath: run.layout.evaluation))
        let result = try JSONDecoder.ofEvaluations.decode(StoredEvaluation.self, from: evaluation)
        #expect(result.student.frechetDistance?.isFinite == true)

        configuration.network.imageChannels = 4
        #expect(throws: (any Error).self) { try configuration.kind.open() }
    }

    @Test("Before a network has trained, a run may go on with another size, and makes the small pictures again")
    func changedSize() throws {
        let (run, data) = (TemporaryRun(), TemporaryRun())
        try FileManager.default.createDirectory(atPath: data.folder, withIntermediateDirectories: true)
        let picture = Raster(width: 24, height: 24, channels: 3, samples: [UInt8](repeating: 99, count: 24 * 24 * 3))
        try Data(PNGFile.encode(picture)).write(to: URL(filePath: data.folder + "/1.png"))
        for resolution in [24, 12] {
            var configuration = TinyRun(folder: run.folder).configuration
            configuration.data.source = .file(path: data.folder)
            configuration.network = NetworkConfiguration(
                resolution: resolution, imageChannels: 3, classes: 1, attentionResolutions: [])
            _ = try runAllStages(configuration, upTo: .prepare)
            let examples = try configuration.kind.openPreparedData()
            #expect(examples.shape.pictureSide == resolution && examples.count == 1)
            #expect(try examples.examples([0]).pixels.count == resolution * resolution * 3)
        }
    }
}
