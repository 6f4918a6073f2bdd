import DMDConfiguration
import DMDDiffusion
import DMDFiles
import DMDForecasts
import DMDJobs
import DMDModels
import DMDRuns
import DMDTensors
import DMDTestSupport
import DMDTraining
import DMDTrainingTestSupport
import DMDTransforms
import DMDTuning
import Testing

/// All rules together, on files, with a made-up timing.
struct ChoiceTests {
    private let files = TemporaryRun()

    /// The chosen settings as a run reads them.
    private func chosen(
        _ sizes: [Int] = [8, 8], count: Int = 40, cores: Int = 2, memoryGiB: Double = 1000, _ overrides: String...
    )
        throws -> RunConfiguration
    {
        let path = files.folder + "/data.npy"
        func numbers(_ rows: Range<Int>) -> [Float] {
            RandomStream(seed: 1, purpose: .checkNoise).normal(
                Shape(rows.count, sizes.reduce(1, *)), step: 0, firstSample: rows.lowerBound
            ).elements
        }
        try DurableFolder.create(files.folder)
        try writeArrays(to: path, [("", [count] + sizes, numbers)])
        return try chosen(for: path, cores: cores, overrides + ["launch.memoryGiB=\(memoryGiB)"])
    }

    private func chosen(for path: String, minutes: Double = 1, cores: Int = 2, _ overrides: [String] = []) throws
        -> RunConfiguration
    {
        let tuning = try Tuning(source: path, minutes: minutes, calls: 1, overrides: overrides, cores: cores) {
            _, _, _ in
            var pace = Pace()
            (pace.teacher, pace.imitate, pace.distil, pace.call) = (0.01, 0.01, 0.1, 1e-4)
            return pace
        }
        return try RunConfiguration.parse(yaml: tuning.yaml, fileName: "chosen")
    }

    @Test("A small teacher of rows is mostly imitated and then distilled slowly, unless the user wants no imitation")
    func teacherOfRows() throws {
        let path = files.folder + "/rows.npz"
        try DurableFolder.create(files.folder)
        try writeArrays(
            to: path,
            [
                (
                    "x", [40, 7],
                    {
                        RandomStream(seed: 1, purpose: .checkNoise).normal(
                            Shape($0.count, 7), step: 0, firstSample: $0.lowerBound
                        ).elements
                    }
                ),
                ("kind", [40], { $0.map { Float($0 % 2) } }),
                ("known", [40, 3], { $0.flatMap { [Float($0) / 40, 0, 1] } }),
            ])
        let keys = [
            "teacher.weights=\(#filePath.parentFolder)/../ONNXTests/Fixtures/onnx/tabular-mlp/model.onnx",
            "data.conditions=[kind, known]", "network.prediction=epsilon", "teacher.sampler=multistep",
        ]
        let (usual, without) = try (chosen(for: path, minutes: 30, keys), chosen(for: path, keys + ["imitate.steps=0"]))
        #expect(usual.network.directStudent && usual.imitate.distance == .relative)
        // Ten updates take a second.
        #expect(usual.distil.studentUpdates < 2000 && usual.distil.studentLearningRate <= 1e-4)
        #expect(!without.network.directStudent && without.distil.studentLearningRate == 4e-4)
    }

    @Test(
        "A type of network that the user has set gets sizes of its own",
        arguments: [
            ("dit", [32, 32]), ("mlp", [32, 32]), ("adm", [32, 32]), ("ddpmpp", [2, 10, 16]), ("ncsnpp", [7, 7]),
            ("grid", [5]), ("dit", [5]),
        ])
    func givenType(type: String, sizes: [Int]) throws {
        #expect(try chosen(sizes, "network.type=\(type)").network.backbone.rawValue == type)
    }

    @Test(
        "A key that does not fit the data or the choices is named",
        arguments: [
            "network.type=adm", "network.type=rings", "network.type=onnx", "network.patch=[1, 2, 3]",
            "data.periodicAxis=4", "distil.minIndex=970",
        ])
    func misfit(override: String) {
        #expect { try chosen([300], override) } throws: { "\($0)".contains(override.prefix { $0 != "=" }) }
    }

    /// Ten photographs with these heights and widths, in turn.
    struct Album: Sendable {
        let sizes: [[Int]]
        var minutes = 10.0
        var overrides: [String] = []
        /// Darker pixels are black.
        var darkest: UInt8 = 0
    }

    @Test(
        "Photographs keep their proportions if these agree, and get more pixels with more time",
        arguments: [
            (Album(sizes: [[90, 120]]), [28, 37]), (Album(sizes: [[120, 90], [120, 80]]), [37, 28]),
            (Album(sizes: [[90, 120], [120, 90]]), [32, 32]), (Album(sizes: [[12, 20]]), [12, 20]),
            (Album(sizes: [[90, 90]], minutes: 60), [64, 64]), (Album(sizes: [[90, 120]], minutes: 60), [56, 75]),
            (Album(sizes: [[90, 120]], overrides: ["data.resolution=24"]), [24, 24]),
            (Album(sizes: [[90, 120]], overrides: ["network.type=adm"]), [32, 32]),
        ])
    func pictureSize(album: Album, expected: [Int]) throws {
        #expect(try chosen(for: album).network.imageShape.sizes == expected + [1])
    }

    @Test(
        "The ResNet leads for pictures that are large enough, unless the user wants none",
        arguments: [
            (Album(sizes: [[32, 32]]), true), (Album(sizes: [[16, 40]]), false),
            (Album(sizes: [[32, 32]], overrides: ["distil.featureShare=0"]), false),
        ])
    func featuresOfPictures(album: Album, lead: Bool) throws {
        let run = try chosen(for: album)
        #expect((run.distil.featureShare > 0) == lead && run.distil.usesGAN && !run.distil.usesHead)
        #expect(run.network.patch == (lead ? [2, 2] : [1, 1]) && (run.distil.studentLearningRate > 1e-3) == lead)
        #expect(run.network.studentRange == (lead ? [-1, 1] : []))
        #expect(run.network.shades.isEmpty)
        #expect((run.network.finisherUnit > 0) == lead && (run.distil.ganShare == 100) == lead)
        // These pictures are smooth ramps.
        #expect(run.network.spectrum.map { [$0.first, $0.last] } == (lead ? [[1, 0.063]] : []))
    }

    @Test("Masked pictures keep to their shades, and the other rules see them with the gap closed")
    func shadesOfPictures() throws {
        var album = Album(sizes: [[32, 32]], darkest: 102)
        let masked = try chosen(for: album).network
        album.overrides = ["network.shades=[]"]
        let plain = try chosen(for: album).network
        #expect(masked.shades == [[-1, -1], [-0.2, 1]] && plain.shades.isEmpty)
        #expect(masked.sigmaData < 0.8 * plain.sigmaData)
    }

    @Test(
        "The ResNet leads for maps too, but only those of few grey levels count as pixels", arguments: [200, 5000])
    func featuresOfArrays(levels: Int) throws {
        let path = files.folder + "/data.npy"
        func numbers(_ rows: Range<Int>) -> [Float] {
            (rows.lowerBound * 784..<rows.upperBound * 784).map { Float($0 * 7919 % levels) }
        }
        try DurableFolder.create(files.folder)
        try writeArrays(to: path, [("", [40, 28, 28], numbers)])
        let run = try chosen(for: path)
        #expect(run.distil.featureShare > 0 && run.network.spectrum.isEmpty == (levels > 200))
        #expect((run.data.transform == .pixels && run.network.studentRange == [-1, 1]) == (levels == 200))
        #expect(try chosen(for: path, ["data.whitening=0.5"]).network.studentRange.isEmpty)
    }

    @Test("Faint pictures under uneven light keep the whitening")
    func faintPictures() throws {
        let path = files.folder + "/data.npy"
        func numbers(_ rows: Range<Int>) -> [Float] {
            rows.flatMap { (row: Int) in (0..<784).map { (place: Int) in Float(5 * row) + Float(place * 7919 % 50) } }
        }
        try DurableFolder.create(files.folder)
        try writeArrays(to: path, [("", [40, 28, 28], numbers)])
        let run = try chosen(for: path)
        #expect(run.distil.featureShare > 0 && run.data.transform == .auto && run.data.whitening > 0)
    }

    @Test("The folder of a published teacher is timed, and gives the network")
    func folderOfTeacher() throws {
        let folder = "\(#filePath.parentFolder)/../ModelsTests/Fixtures/unet2d/old"
        let run = try chosen(for: Album(sizes: [[8, 8]], overrides: ["teacher.weights=\(folder)"]))
        #expect(run.network.backbone == .unet2D && run.network.imageChannels == 3)
    }

    private func chosen(for album: Album) throws -> RunConfiguration {
        try DurableFolder.create(files.folder)
        for number in 0..<10 {
            let size = album.sizes[number % album.sizes.count]
            let samples = (0..<size[0] * size[1]).map { UInt8(($0 / size[1] + 20 * number) % 256) }
                .map { $0 < album.darkest ? 0 : $0 }
            try AtomicFile.write(
                PNGFile.encode(Raster(width: size[1], height: size[0], channels: 1, samples: samples)),
                to: "\(files.folder)/\(number).png")
        }
        return try chosen(for: files.folder, minutes: album.minutes, album.overrides)
    }

    @Test("Pictures are grey if all are, however they are saved, and no caption is cut", arguments: [1, 3])
    func coloursAndCaptions(channels: Int) throws {
        try DurableFolder.create(files.folder)
        for number in 0..<100 {
            var samples = (0..<192).map { UInt8($0 / 3 + number) }
            if number == 98, channels == 3 { samples[0] = 0 }
            try AtomicFile.write(
                PNGFile.encode(Raster(width: 8, height: 8, channels: 3, samples: samples)),
                to: "\(files.folder)/\(number).png")
            let caption = String(repeating: "a thing ", count: number == 98 ? 14 : 1)
            try AtomicFile.write(Array(caption.utf8), to: "\(files.folder)/\(number).txt")
        }
        let network = try chosen(for: files.folder).network
        #expect(network.imageChannels == channels && network.textWords == 32)
    }

    @Test("The file says why a key has its value")
    func reasons() throws {
        let tuning = try Tuning(source: "digits", minutes: 1, calls: 1, overrides: ["distil.minIndex=30"], cores: 2) {
            _, _, _ in
            var pace = Pace()
            (pace.distil, pace.call) = (0.1, 1e-4)
            return pace
        }
        #expect(tuning.yaml.contains("minIndex: 30  # your choice"))
        #expect(tuning.yaml.contains("]  # enough noise to hide the strongest pattern"))
    }

    @Test("Each core gets a rank, and all ranks equally many microbatches", arguments: [3, 12, 96])
    func cores(count: Int) throws {
        let run = try chosen([5], cores: count)
        #expect(
            run.launch.ranks == count
                && [run.teacher.microbatches, run.distil.microbatches].allSatisfy { $0.isMultiple(of: count) })
    }

    @Test(
        "Threads take the cores that a given batch cannot feed with ranks",
        arguments: ["distil.batch=64", "teacher.microbatches=8"])
    func givenBatch(override: String) throws {
        let launch = try chosen([5], cores: 12, override).launch
        #expect(launch.ranks == 4 && launch.threadsPerRank == 3)
    }

    @Test("Where memory is short, the verdict gets fewer examples before the run gets fewer ranks")
    func memoryOfVerdict() throws {
        let runs = try [1000, 0.31].map { try chosen([60], count: 5000, memoryGiB: $0, "evaluate.teacherHeunSteps=2") }
        #expect(runs[1].launch.ranks == 2 && (300..<runs[0].evaluate.images).contains(runs[1].evaluate.images))
        let bytes = try runs.map { $0.rankBytes(dataBytes: $0.kind.dataBytes(of: try $0.kind.open())) }
        #expect(bytes.map { 2 * Double($0) <= 0.9 * 0.31 * 0x1p30 } == [false, true], "\(bytes)")
    }

    @Test("On several hosts, the memory of a single one limits the verdict")
    func memoryOfHosts() throws {
        let runs = try [1000, 0.29].map {
            try chosen(
                [60], count: 5000, memoryGiB: $0, "evaluate.teacherHeunSteps=2", "launch.ranks=8",
                "launch.hostFile=hosts")
        }
        #expect(runs[1].launch.ranks == 8 && (301..<runs[0].evaluate.images).contains(runs[1].evaluate.images))
    }

    @Test("Threads take the cores of ranks that the memory cannot hold, and too little for one rank is refused")
    func memory() throws {
        let launch = try chosen([5], cores: 12, memoryGiB: 0.5).launch
        #expect(launch.ranks == 4 && launch.threadsPerRank == 3)
        #expect(throws: MemoryShortage.self) { try chosen([5], cores: 12, memoryGiB: 0.05) }
    }
}
