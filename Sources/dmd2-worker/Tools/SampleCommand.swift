import ArgumentParser
import DMDArrays
import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDExport
import DMDFiles
import DMDJobs
import DMDKernels
import DMDLibrary
import DMDModels
import DMDPictures
import DMDPipelines
import DMDPublished
import DMDRuns
import DMDTraining
import Foundation

/// Draws with a student: pictures for captions or labels, or arrays.
struct SampleCommand: ParsableCommand {
    static let configuration = ToolDescription.sample.configuration(
        discussion: """
            With --prompt it generates images from text, with the bundled student. Name a run, or a file that dmd2 checkpoint \
            export wrote, to use another network:

              dmd2 sample --prompt "green heart"
              dmd2 sample runs/emoji --prompt "red apple" --output apple.png

            Name a folder of Stable Diffusion (v1.5, XL, 3, 3.5), PixArt-Σ or DiT to sample from that model:

              dmd2 sample sd15 --prompt "a red fox in the snow" --output fox.png

            Name a folder with a UNet2DModel of diffusers to see its samples:

              dmd2 sample ddpm-cifar10 --images 16 --output pictures.png

            A student of a table or of arrays writes a file like that of the data:

              dmd2 sample runs/table --examples 10000 --output events.csv
              dmd2 sample runs/maps --examples 1000 --output maps.h5
              dmd2 sample runs/maps --examples 1000 --conditions 293 --output warm.h5
              dmd2 sample runs/table --conditions wanted.csv --each 1000 --output events.csv

            Name a folder to get a file for each picture:

              dmd2 sample runs/cifar10 --images 10000 --output pictures/

            Name a .tif file to get a page for each picture, in the units of the training pictures:

              dmd2 sample runs/cells --images 100 --output cells.tif

            Without --prompt it generates samples of a run's classes. --teacher samples as the run's evaluation does. Without \
            --seed, the first images are the same as in the run's evaluation.
            """)

    @Argument(
        help: """
            A run folder, a configuration file, a file of weights, or a published model. Default: with --prompt \
            the bundled student; otherwise the only live run under runs/, or the latest.
            """)
    var network: String?

    @OptionGroup(title: "Captions") var prompts: PromptOptions

    @OptionGroup(title: "Stable Diffusion") var stableDiffusion: StableDiffusionOptions

    @Option(
        name: [.long, .customLong("examples")],
        help: "Number of samples. Default: one for each prompt, 100 images, or 1,000 rows or arrays.")
    var images: Int?

    @Option(help: "Number of samples for each row of --conditions, each label or each prompt, one after the other.")
    var each: Int?

    @Option(help: "Class labels to generate in turn, such as 3,5. Default: all.")
    var labels: NumberList<Int>?

    @Option(
        help:
            "Conditions for all samples, in the order of data.conditions, such as 65536 or gamma,-0.3; or a file with a row for each sample. Default: conditions taken from the data."
    )
    var conditions: NumberList<String>?

    @Option(help: "Seed of the noise. Default: 0, or for labels the seed of the run.")
    var seed: UInt64?

    @Option(
        help: """
            Where the networks run: cpu, cuda, or the path of a plugin; see "Devices" in the manual. The first pictures \
            of each size take longer with a plugin, because the network is compiled first.
            """)
    var device = "cpu"

    @Option(help: "Use the checkpoint of this training step.")
    var step: Int?

    @Flag(help: "Use the trained weights or their moving average. Default: evaluate.student.")
    var values: ExportedValuesFlag?

    @Option(
        help: """
            The file to write. For tables and arrays: .csv, .tsv, .txt, .csv.gz, .h5, .nc, .npy or .npz. For pictures: .png for one \
            sheet, .tif for a page each, a folder such as pictures/ for a file each, or .npy, .npz or .safetensors for their \
            numbers. Default: a new file here, named after the prompt or the run.
            """)
    var output: String?

    /// Such a file can hold pictures too.
    private var isForNumPy: Bool { [".npy", ".npz"].contains { output?.hasSuffix($0) == true } }

    private var format: SampleFormat? { output.flatMap { SampleFormat($0) } }

    /// The file that `--conditions` names; nil if it has the conditions themselves.
    private var conditionsFile: String? {
        conditions.map { $0.values.joined(separator: ",") }.flatMap { TableFile.canWrite($0) ? $0 : nil }
    }

    /// The file to write. Without `--output` it is a new one in this folder, named after what it shows. A signal that ends the command
    /// removes what it has written of it.
    private func outputPath(of subject: String, ending: String = "png") throws -> String {
        let path = output ?? NewFileName(subject, ending: ending).path
        try AtomicFile.checkPlace(path)
        TerminationSignals.startCounting()
        Thread.detachNewThread {
            while TerminationSignals.count == 0 { Thread.sleep(forTimeInterval: 0.05) }
            try? AtomicFile.abandon(path)
            _exit(128 + (TerminationSignals.interruptCount > 0 ? SIGINT : SIGTERM))
        }
        return path
    }

    /// The samples for so many rows of conditions, labels or prompts. `usual` is their number if no option sets it.
    private func sampleCount(rows: Int, usual: Int) throws -> SampleCount {
        guard let each else { return SampleCount(images ?? usual) }
        guard each * rows <= 10_000_000 else {
            throw CommandFailure(
                .usage, "\(each) samples for each of \(rows) rows are more than 10,000,000; ask for fewer at a time")
        }
        return SampleCount(each * rows, each: each)
    }

    func validate() throws {
        if let output, conditions != nil, format != .table {
            throw ValidationError(
                "--conditions go with a student of arrays, which writes .h5 files or tables, not \(output); "
                    + "end --output in .h5 or .csv, or leave them out")
        }
        try checkCount("--images", images, most: 10_000_000)
        if let each, !(1...10_000_000).contains(each) || images != nil {
            throw ValidationError("--each is a number from 1 to 10000000, and does not go with --examples or --images")
        }
        if let output, format == nil {
            throw ValidationError(
                "--output \(output) does not end in .png, .tif, .safetensors or / for images, nor in .csv, .tsv, .txt, .csv.gz, .npy, .npz, .nc or .h5 for events"
            )
        }
        if prompts.areGiven {
            if conditions != nil {
                throw ValidationError("--conditions and --prompt do not go together; leave one out")
            }
            if labels != nil { throw ValidationError("--labels and --prompt do not go together; leave one out") }
            if let output, format != .png, format != .folder, !isForNumPy {
                throw ValidationError("--output \(output): for pictures of prompts, end it in .png, .npy, .npz or /")
            }
        } else if prompts.guidance != nil {
            throw ValidationError("--guidance goes with --prompt")
        }
    }

    func run() throws {
        try DeviceChoice(device).start()
        let sources = [network, conditionsFile, prompts.file].compactMap(\.self).filter(DurableFolder.isFile)
        Readers(of: sources, at: output ?? ".").limitNewFiles()
        if let output {
            try OutputPath(output, isFolder: format == .folder).check(
                inputs: [
                    ("the network", network), ("the file of --conditions", conditionsFile),
                    ("the file of --prompts", prompts.file),
                    ("the file of --decoder", stableDiffusion.decoder),
                ])
            if format == .folder, !DurableFolder.sortedNames(in: output).isEmpty {
                throw CommandFailure(
                    .runFolderUnusable, "--output \(output) has files in it already; choose another name")
            }
        }
        switch try network.flatMap({ try ModelSource(path: $0) }) {
        case .weights(let path, .some): return try drawPictures(ofTeacher: network ?? path)
        case .model(let folder):
            if prompts.teacher || choosesWeights {
                throw CommandFailure(
                    .usage,
                    "--teacher, --step, --raw and --average choose a network of a run; \(folder.path) has only one")
            }
            // This check gives each kind of fault its own exit code.
            try folder.checkFiles()
            if let doubt = folder.doubtAboutAdapters {
                throw CommandFailure(.badData, "\(doubt.fact); \(doubt.advice)")
            }
            return try draw(StableDiffusion(folder), folder.path)
        case .weights, nil: break
        }
        if let (model, name) = try modelOfRun() { return try draw(model, name) }
        if stableDiffusion.areGiven {
            throw CommandFailure(
                .usage,
                "--steps, --size and --decoder go with a folder of Stable Diffusion; name one, or leave them out")
        }
        if prompts.areGiven { return try drawPrompts() }
        if let network, network.hasSuffix(".safetensors") {
            throw CommandFailure(
                .usage,
                "name the run instead of \(network), or load this file in Python; if it draws captions, add --prompt \"...\""
            )
        }
        let folder = try RunFolder(argumentOrLatest: network)
        let configuration = try folder.configuration()
        guard configuration.network.textChannels == 0 else {
            throw CommandFailure(.usage, "\(folder.path) draws captions, not labels: add --prompt \"...\"")
        }
        if let kind = configuration.kind as? any ArrayKind { return try writeArrays(folder, kind) }
        if format == .table, !isForNumPy {
            throw CommandFailure(.usage, "\(folder.path) draws images, not tables; use .png, .tif, .npy or .npz")
        }
        if conditions != nil {
            throw CommandFailure(.usage, "\(folder.path) draws images; give their classes in --labels")
        }
        let classes = configuration.network.classes
        let asked = labels?.values ?? Array(0..<classes)
        if let label = asked.first(where: { !(0..<classes).contains($0) }) {
            throw CommandFailure(.usage, "--labels \(label): \(folder.path) has the classes 0 to \(classes - 1)")
        }
        if labels != nil, !configuration.network.isConditional {
            StandardError.write(line: "--labels has no effect: \(folder.path) is unconditional")
        }
        ThreadPool.configure(threadCount: configuration.launch.threadsOfTool)
        let output = try outputPath(of: configuration.run.name)
        let count = try sampleCount(rows: asked.count, usual: 100)
        let sampler = try sampler(folder, configuration)
        var display = StepsDisplay()
        let samples = try SampledImages(
            sampler, configuration: configuration, count: count, labels: asked, seed: seed ?? configuration.run.seed
        ) { display.show("images", step: $0, of: count.total) }
        try write(samples, to: output)
        print(
            "\(output): \(count.total) images of \(folder.path), \(counted(sampler.networkCalls, "network call")) each")
    }

    private func write(_ samples: SampledImages, to output: String) throws {
        defer { StandardError.eraseLine() }
        switch format {
        case .png, nil: try AtomicFile.write(PNGFile.encode(samples.picture()), to: output)
        case .folder: try samples.writePictures(toFolder: output)
        case .tif: try samples.writeTIFF(to: output)
        case .safetensors: try samples.writeTensors(to: output)
        case .table: try samples.writeArray(to: output)
        }
    }

    /// Pictures of a published network, which knows no words.
    private func drawPictures(ofTeacher path: String) throws {
        guard !prompts.areGiven, each == nil, !choosesWeights, !stableDiffusion.areGiven,
            output == nil || format == .png || format == .folder
        else {
            throw CommandFailure(
                .usage,
                "\(path) draws pictures without words: use only --images, --labels, --seed, and --output with a .png file or a folder"
            )
        }
        let output = try outputPath(of: URL(fileURLWithPath: path).lastPathComponent)
        var teacher = try Teacher(contentsOf: path)
        let (count, classes) = (images ?? 16, 0..<teacher.network.classes)
        let asked = labels?.values ?? Array(classes)
        guard asked.allSatisfy(classes.contains) else {
            let known = classes.count == 1 ? "no classes; leave it out" : "the classes 0 to \(classes.count - 1)"
            throw CommandFailure(.usage, "--labels: \(path) has \(known)")
        }
        var display = StepsDisplay()
        let pictures = SampledImages(count: count, batch: 32, cellSize: 2 * teacher.network.resolution) { range in
            teacher.firstImage = range.lowerBound
            return try teacher.images(labels: range.map { asked[$0 % asked.count] }, seed: seed ?? 0) {
                display.show("pictures", step: range.lowerBound + $0, of: count)
            }
        }
        try write(pictures, to: output)
        print("\(output): \(counted(count, "picture")) by \(path)")
    }

    /// The weights that the options choose.
    private func export(_ folder: RunFolder, _ configuration: RunConfiguration) throws -> WeightsExport {
        let role: ExportedRole = prompts.teacher ? .teacher : .student
        return try folder.weightsToSample(of: role, step: step, values: values?.exported, configuration)
    }

    private func sampler(_ folder: RunFolder, _ configuration: RunConfiguration) throws -> RunSampler {
        guard prompts.teacher, configuration.teacher.isGiven, !choosesWeights else {
            return try RunSampler(export(folder, configuration), configuration: configuration)
        }
        return try RunSampler(givenTeacherOf: configuration)
    }

    private func writeArrays(_ folder: RunFolder, _ kind: any ArrayKind) throws {
        let configuration = kind.configuration
        guard output == nil || format == .table, labels == nil else {
            throw CommandFailure(
                .usage,
                "\(folder.path) makes arrays: "
                    + (labels == nil ? "end --output in .csv, .npy, .npz, .nc or .h5" : "leave --labels out"))
        }
        let output = try outputPath(of: configuration.run.name, ending: kind.sampleEnding)
        ThreadPool.configure(threadCount: configuration.launch.threadsOfTool)
        if each != nil, conditions == nil {
            throw CommandFailure(
                .usage, "--each needs conditions; give them in --conditions, or the number of samples in --examples")
        }
        let sampler = try sampler(folder, configuration)
        let file = try conditionsFile.map(kind.conditions(inFile:))
        let given = try file ?? conditions.map { ConditionRows([try kind.conditions(typed: $0.values)]) }
        let count = try sampleCount(rows: given?.count ?? 1, usual: file?.count ?? 1000)
        if let file, !count.total.isMultiple(of: file.count) {
            StandardError.write(
                line: "\(counted(count.total, "example")) for \(file.count) rows of conditions: "
                    + (count.total < file.count
                        ? "only the first rows are used" : "the first rows are used once more than the others"))
        }
        var display = StepsDisplay()
        let samples = try SampledArrays(
            sampler, configuration: configuration, count: count, conditions: given, seed: seed ?? configuration.run.seed
        ) { display.show("examples", step: $0, of: count.total) }
        if let note = samples.noteOnNames(in: output) { StandardError.write(line: note) }
        if let doubt = samples.doubt {
            StandardError.write(line: "\(doubt); check the unit, since these examples are extrapolated")
        }
        do {
            defer { display.finish() }
            try samples.write(to: output)
        }
        print(
            "\(output): \(NumberText.count(count.total)) examples of \(folder.path), "
                + "\(counted(sampler.networkCalls, "network call")) each"
                + (seed == nil ? "; without --seed, each call draws from the same noise" : ""))
    }

    private var choosesWeights: Bool { step != nil || values != nil }

    /// The student of a run that distils a published model, or its teacher. Nil for other networks.
    private func modelOfRun() throws -> (StableDiffusion, name: String)? {
        // Without a network, prompts use the one that comes with the programs. A file of weights is not a run.
        if network == nil && prompts.areGiven || network?.hasSuffix(".safetensors") == true { return nil }
        let folder = try RunFolder(argumentOrLatest: network)
        let configuration = try folder.configuration()
        if let output { try configuration.checkIsNoInput(output) }
        folder.layout.readers(at: output ?? ".").limitNewFiles()
        guard let teacher = configuration.teacher.folder else { return nil }
        if prompts.teacher {
            if choosesWeights {
                throw CommandFailure(.usage, "--step, --raw and --average do not go with --teacher; leave them out")
            }
            return (StableDiffusion(teacher), teacher.path)
        }
        let export = try export(folder, configuration)
        return (StableDiffusion(try export.model(configuration)), "the student of \(folder.path)")
    }

    /// Pictures of a published model. A single one has its own size and no border.
    private func draw(_ model: StableDiffusion, _ name: String) throws {
        guard prompts.areGiven else {
            throw CommandFailure(
                .usage, "\(name) needs to know what to draw: add --prompt, such as \"\(model.examplePrompt)\"")
        }
        if let notice = model.notice { StandardError.write(line: notice) }
        let captions = try captions()
        let output = try outputPath(of: captions[0])
        let pictures = try stableDiffusion.draw(model, captions, seed: seed ?? 0, guidance: prompts.guidance)
        if captions.count == 1, format != .folder, !isForNumPy {
            try AtomicFile.write(pictures.png(), to: output)
        } else {
            try write(
                SampledImages(count: pictures.count, batch: pictures.count, cellSize: 32) { _ in pictures }, to: output)
        }
        let steps = stableDiffusion.steps ?? model.standardSteps
        print("\(output): \(counted(captions.count, "picture")) by \(name), \(counted(steps, "step")) each")
    }

    /// The caption of each picture.
    private func captions() throws -> [String] {
        let captions = try prompts.captions()
        if let images, images < captions.count {
            throw CommandFailure(.usage, "--images \(images) is less than the \(captions.count) prompts; leave it out")
        }
        let count = try sampleCount(rows: captions.count, usual: captions.count)
        return (0..<count.total).map { captions[count.row(ofSample: $0, among: captions.count)] }
    }

    private func drawPrompts() throws {
        let captions = try captions()
        let count = captions.count
        let output = try outputPath(of: captions[0])
        let network = try PromptedNetwork(network, isTeacher: prompts.teacher, step: step, values: values?.exported)
        if let notice = network.notice(about: captions) { StandardError.write(line: notice) }
        var display = StepsDisplay()
        // A single picture is shown large.
        let pictures = SampledImages(count: count, batch: 32, cellSize: count == 1 ? 256 : 96) { range in
            try network.pictures(
                of: Array(captions[range]), first: range.lowerBound, seed: seed ?? 0, guidance: prompts.guidance
            ) {
                display.show("pictures", step: range.lowerBound + $0, of: count)
            }
        }
        try write(pictures, to: output)
        print(
            "\(output): \(counted(count, "picture")) by \(network.name), \(counted(network.calls, "network call")) each"
        )
    }
}

/// How samples are written. The end of the path tells.
private enum SampleFormat: String {
    case png, tif, safetensors
    /// Arrays or a table: see ``TableFile``.
    case table = "h5"
    case folder = "/"

    init?(_ path: String) {
        let ending = path.hasSuffix("/") ? "/" : (path as NSString).pathExtension
        self.init(rawValue: TableFile.canWrite(path) ? "h5" : ending == "tiff" ? "tif" : ending)
    }
}

/// The name of a new file in the working directory.
package struct NewFileName {
    /// The name, which no file has yet.
    package let path: String

    /// The subject's letters and digits, such as `green-heart.png`, and a number if there is such a file.
    package init(_ subject: String, ending: String, exists: (String) -> Bool = FileManager.default.fileExists(atPath:))
    {
        let words = subject.lowercased().split { !$0.isLetter && !$0.isNumber }
        // File systems take 255 bytes.
        let name = words.isEmpty ? "sample" : String(words.joined(separator: "-").prefix(50))
        let others = (2...).lazy.map { "\(name)-\($0).\(ending)" }
        let first = "\(name).\(ending)"
        path = exists(first) ? others.first { !exists($0) } ?? first : first
    }
}

/// Numbers as a person writes them: `3,5`.
struct NumberList<Number: LosslessStringConvertible & Equatable & Sendable>: ExpressibleByArgument {
    let values: [Number]

    init?(argument: String) {
        let parts = argument.split(separator: ",", omittingEmptySubsequences: false).map { Number(String($0)) }
        guard !parts.contains(nil) else { return nil }
        values = parts.compactMap { $0 }
    }
}
