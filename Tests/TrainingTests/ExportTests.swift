import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDEvaluation
import DMDExport
import DMDFiles
import DMDJobs
import DMDLibrary
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Logging
import Testing

struct ExportTests {
    /// A run without evaluation, trained to its end, and what it announced of its weights.
    private struct TrainedRun {
        let run = TemporaryRun()
        let configuration: RunConfiguration
        let lines: [String]

        init() throws {
            var configuration = TinyRun(folder: run.folder).configuration
            configuration.run.stopAfter = 100
            self.configuration = configuration
            configuration.evaluate.student = .furtherAverage(decay: 0.5)
            lines = try ExportTests.lines(of: configuration)
        }
    }

    /// All tests read the same run, and write into folders of their own.
    private static let trained = Result { try TrainedRun() }

    private let temporary: TemporaryRun
    private let configuration: RunConfiguration

    init() throws {
        temporary = TemporaryRun()
        configuration = try Self.trained.get().configuration
        try FileManager.default.createDirectory(atPath: temporary.folder, withIntermediateDirectories: true)
    }

    private static func lines(of configuration: RunConfiguration) throws -> [String] {
        var lines: [String] = []
        let control = ScriptedControl(runFolder: configuration.run.folder)
        let worker = Worker(
            configuration.job, communicator: SelfCommunicator(), control: control, printsWeightsHash: true,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        ) { lines.append($0) }
        #expect(try worker.run() == .finished)
        return lines
    }

    private static func export(
        _ role: ExportedRole, _ values: ExportedValues? = nil, of configuration: RunConfiguration, to path: String
    ) throws -> WeightsExport {
        let store = RunFolderLayout(configuration.run.folder).checkpoints(of: role.stage)
        let checkpoint = try #require(try store.newestVerified(settingAside: false).found)
        let export = try WeightsExport(checkpoint, role: role, values: values, configuration: configuration)
        _ = try export.write(to: path)
        return export
    }

    @Test("Every exported network has its own names and shapes, and says where it comes from")
    func names() throws {
        let path = temporary.folder + "/weights.safetensors"
        let layout = TinyRun().denoiser.layout.entries
        let head = ["0.weight", "0.bias", "1.weight", "1.bias", "3.weight", "3.bias"].map { "head." + $0 }
        for (role, values) in [(ExportedRole.teacher, ExportedValues.average), (.student, .average), (.critic, .raw)] {
            let export = try Self.export(role, of: configuration, to: path)
            #expect(export.values == values)
            let file = try SafetensorsFile(path: path)
            #expect(Set(file.entries.keys) == Set(layout.map(\.name) + (role == .critic ? head : [])))
            for entry in layout { #expect(file.entries[entry.name]?.shape == entry.shape) }
            #expect(file.metadata["role"] == role.rawValue && file.metadata["format"] == "pt")
            #expect(file.metadata["step"] == (role == .teacher ? "5" : "4"))
            #expect(file.metadata["configuration"] == configuration.canonicalText)
        }
        #expect {
            try Self.export(.critic, .average, of: configuration, to: path)
        } throws: { error in
            let description = "\(error)"
            return description.contains("only the trained weights of the critic") && description.hasSuffix("use --raw")
                && ExitStatus(for: error) == .inputMissing
        }
    }

    @Test("By default, the exported student's weights are those that the run evaluates, even a further average")
    func evaluatedStudent() throws {
        var configuration = configuration
        let path = temporary.folder + "/student.safetensors"
        let layout = TinyRun().denoiser.layout
        var found: [[Float]] = []
        for values in [ExportedValues.average, .raw, .furtherAverage(decay: 0.5)] {
            configuration.evaluate.student = values
            let export = try Self.export(.student, of: configuration, to: path)
            #expect(export.values == values)
            #expect(try SafetensorsFile(path: path).metadata["weights"] == values.name)
            #expect(export.tensors.map(\.name) == layout.entries.map(\.name).sorted())
            found.append(try export.network(layout).values.elements)
        }
        #expect(found[0] != found[1] && found[1] != found[2] && found[0] != found[2])
        configuration.evaluate.student = .furtherAverage(decay: 0.25)
        #expect(throws: CheckpointError.self) { try Self.export(.student, of: configuration, to: path) }
        #expect(
            try Self.export(.student, .raw, of: configuration, to: path).network(layout).values.elements == found[1])
    }

    @Test("A student's images depend on seed and label, not on the batch size, and each label has its own row")
    func samples() throws {
        let export = try Self.export(.student, of: configuration, to: temporary.folder + "/student.safetensors")
        func samples(_ labels: [Int], seed: UInt64, batch: Int) throws -> SampledImages {
            var configuration = configuration
            configuration.evaluate.batch = batch
            return try SampledImages(
                RunSampler(export, configuration: configuration), configuration: configuration,
                count: SampleCount(labels.count), labels: labels,
                seed: seed)
        }
        let labels = [7, 2, 7, 2, 7]
        let whole = try samples(labels, seed: 5, batch: 5)
        // Batches of other sizes go other ways through convolutions, which round differently.
        let parts = try samples(labels, seed: 5, batch: 2)
        #expect(try zip(whole[0..<5].values, parts[0..<5].values).allSatisfy { abs($0 - $1) < 1e-4 })
        #expect(try samples(labels, seed: 6, batch: 5)[0..<5].values != whole[0..<5].values)
        #expect(try samples([2, 7, 7, 2, 7], seed: 5, batch: 5)[0..<5].values != whole[0..<5].values)
        // The file alone is enough for the library, which draws them in a batch of five too.
        let student = try Student(contentsOf: temporary.folder + "/student.safetensors")
        #expect(try student.images(labels: labels, seed: 5).values == whole[0..<5].values)
        // Two labels, at most three images of one; cells of 8x8 pixels are drawn 32 wide, two pixels apart.
        let picture = try whole.picture()
        #expect(picture.width == 3 * 34 + 2 && picture.height == 2 * 34 + 2)

        let path = temporary.folder + "/samples.safetensors"
        try whole.writeTensors(to: path)
        let file = try SafetensorsFile(path: path)
        #expect(file.entries["images"]?.shape == [5, 1, 8, 8] && file.entries["labels"]?.shape == [5])
        #expect(file.metadata["seed"] == "5" && file.metadata["role"] == "student")
    }

    @Test("The images of an unconditional student form a square, whatever classes its data have")
    func unconditionalSheet() throws {
        let configuration = TinyRun(folder: temporary.folder + "/run") { $0.network.conditional = false }.configuration
        _ = try runAllStages(configuration)
        let export = try Self.export(.student, of: configuration, to: temporary.folder + "/student.safetensors")
        let samples = try SampledImages(
            RunSampler(export, configuration: configuration), configuration: configuration, count: SampleCount(9),
            labels: Array(0..<9),
            seed: 5)
        let picture = try samples.picture()
        #expect(picture.width == 3 * 34 + 2 && picture.height == 3 * 34 + 2)
    }

    @Test("A teacher that was exported and given to another run distils to the same bits, without a teacher stage")
    func roundTrip() throws {
        let path = temporary.folder + "/teacher.safetensors"
        _ = try Self.export(.teacher, of: configuration, to: path)

        var given = configuration
        given.run.folder = temporary.folder + "/run"
        (given.teacher.weights, given.evaluate.student) = (path, .furtherAverage(decay: 0.5))
        let bound = try given.bindingTeacherFile()
        #expect(bound.teacher.weightsSHA256.count == 64)
        #expect(try Self.lines(of: bound) == Self.trained.get().lines.filter { $0.hasPrefix("weights distil") })
    }

    @Test("A network that diffusers wrote can be the teacher, and its folder says what it looks like")
    func publishedTeacher() throws {
        let path = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .appending(path: "ModelsTests/Fixtures/unet2d/old").path
        let yaml = "run: {name: x}\ndata: {source: pictures, classes: 2}\nteacher: {weights: \(path)}"
        let configuration = try RunConfiguration.parse(yaml: yaml, fileName: "x.yaml").bindingTeacherFile()
        #expect(configuration.network.resolution == 8 && configuration.network.imageChannels == 3)
        let weights = NetworkWeights(Denoiser(configuration.network).layout)
        #expect(try configuration.readTeacherFile(into: weights) == configuration.teacher.weightsSHA256)
        let recorded = try RunConfiguration.parse(yaml: configuration.yaml, fileName: "run.yaml")
        #expect(recorded.differences(from: configuration).isEmpty)
    }

    @Test("Another teacher file counts as another setting, but the same file at another place does not")
    func otherFile() throws {
        let paths = ["a", "b", "moved"].map { "\(temporary.folder)/\($0).safetensors" }
        _ = try Self.export(.teacher, .average, of: configuration, to: paths[0])
        _ = try Self.export(.teacher, .raw, of: configuration, to: paths[1])
        try FileManager.default.copyItem(atPath: paths[0], toPath: paths[2])
        func bound(_ path: String, _ sha256: String = "") throws -> RunConfiguration {
            var given = configuration
            (given.teacher.weights, given.teacher.weightsSHA256) = (path, sha256)
            return try given.bindingTeacherFile()
        }
        let begun = try bound(paths[0])
        #expect(try bound(paths[2]).differences(from: begun).isEmpty)
        #expect(try bound(paths[1]).differences(from: begun).map(\.key) == ["teacher.weightsSHA256"])
        #expect(configuration.differences(from: begun).map(\.key) == ["teacher.weightsSHA256"])
        #expect {
            try bound(paths[1], begun.teacher.weightsSHA256)
        } throws: {
            "\($0)".contains("restore the original file") && !"\($0)".contains("\n")
        }
    }

    @Test("If a teacher's file is exchanged after the run began, reading it fails")
    func exchangedFile() throws {
        var given = configuration
        given.run.folder = temporary.folder + "/run"
        given.teacher.weights = temporary.folder + "/teacher.safetensors"
        _ = try Self.export(.teacher, .average, of: configuration, to: given.teacher.weights)
        let begun = try given.bindingTeacherFile()
        let weights = NetworkWeights(Denoiser(configuration.network).layout)
        #expect(try begun.readTeacherFile(into: weights) == begun.teacher.weightsSHA256)
        _ = try Self.export(.teacher, .raw, of: configuration, to: given.teacher.weights)
        #expect(throws: TeacherFileError.self) { try begun.readTeacherFile(into: weights) }
        #expect(throws: TeacherFileError.self) { try Self.lines(of: begun) }
    }

    @Test("A file of another network is refused with its first difference, and a missing one as a missing input")
    func unfitting() throws {
        let path = temporary.folder + "/weights.safetensors"
        _ = try Self.export(.critic, of: configuration, to: path)
        var given = configuration
        given.teacher.weights = path
        #expect { try given.bindingTeacherFile() } throws: { error in
            "\(error)".contains("it has an unexpected tensor head.0.bias") && !"\(error)".contains("\n")
                && ExitStatus(for: error) == .badConfiguration
        }
        _ = try Self.export(.teacher, of: configuration, to: path)
        given.network.channels = 32
        #expect { try given.bindingTeacherFile() } throws: { error in
            "\(error)".contains("tensor model.map_label.weight has shape [16, 10], not [32, 10]")
        }
        given.teacher.weights = temporary.folder + "/absent"
        #expect { try given.bindingTeacherFile() } throws: { ExitStatus(for: $0) == .inputMissing }
    }

    @Test("An example has finite numbers in the documented shapes")
    func example() throws {
        let export = try Self.export(.critic, of: configuration, to: temporary.folder + "/critic.safetensors")
        let path = temporary.folder + "/example.safetensors"
        try ExportExample(export, configuration: configuration).write(to: path)
        let file = try SafetensorsFile(path: path)
        let count = try file.values("sigma", as: Float.self).count
        #expect(file.entries["x"]?.shape == [count, 1, 8, 8] && file.entries["denoised"]?.shape == [count, 1, 8, 8])
        #expect(file.entries["bottleneck"]?.shape == [count, 16, 4, 4] && file.entries["logits"]?.shape == [count, 1])
        for name in file.entries.keys { #expect(try file.values(name, as: Float.self).allSatisfy(\.isFinite)) }

        var headless = configuration
        headless.distil.discriminator = .data
        try ExportExample(export, configuration: headless).write(to: path)
        #expect(try SafetensorsFile(path: path).entries["logits"] == nil)
    }
}
