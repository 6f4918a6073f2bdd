import ArgumentParser
import DMDArrays
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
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
import DMDTransforms
import Foundation

extension ExportedRole: ExpressibleByArgument {}

struct CheckpointExportCommand: ParsableCommand {
    static let configuration = ToolDescription.export.configuration(
        discussion: """
            It takes the newest good checkpoint, or the one that --step names.

            A student becomes a C file if --output ends in .c, and an ONNX model if it ends in .onnx. Its network \
            must be an mlp, dit, grid or rings, without captions and autoencoder. The student of an ONNX teacher becomes .onnx, or \
            .safetensors for the class that the teacher was exported from.

            A student of Stable Diffusion or of a UNet2DModel becomes a folder that diffusers reads:

              dmd2 checkpoint export runs/stable-diffusion --role student --output student

            If it is made of adapters, an --output that ends in .safetensors becomes a LoRA file for the teacher.
            """)

    @OptionGroup var argument: RunArgument

    @Option(help: "Which network to export.")
    var role: ExportedRole

    @Flag(
        help:
            "Write the trained weights or their moving average. Default: evaluate.student for a student, otherwise the average."
    )
    var values: ExportedValuesFlag?

    @Option(help: "The step of the checkpoint; dmd2 checkpoint ls lists them.")
    var step: Int?

    @Option(help: "The file or folder to write. An existing file is replaced, but no folder.")
    var output: String

    @OptionGroup var host: HostProgramOptions

    @Flag(
        help:
            "Give the ONNX model an input or output for each column or array of the data, with its name and axes. The student of an ONNX teacher always has its teacher's."
    )
    var named = false

    @Flag(help: "Write 16-bit numbers, which halves the size of the file.")
    var half = false

    @Option(help: "Also write a safetensors file with inputs and results of the network, to test other programs.")
    var example: String?

    @Flag(help: "Export the network although the run's evaluation has found that it copies training examples.")
    var allowCopies = false

    @Flag(help: "Print one JSON object.")
    var json = false

    func validate() throws {
        if named, !output.hasSuffix(".onnx") || host.program != nil || example != nil {
            throw ValidationError("--named needs an output that ends in .onnx, and does not go with --for or --example")
        }
    }

    func run() throws { try StandardError.showing("exporting", while: write) }

    private func write() throws {
        let folder = try argument.folder()
        let configuration = try folder.configuration()
        let ending = URL(filePath: output).pathExtension
        let isOfDiffusers =
            configuration.teacher.model != nil || configuration.network.unet2D != nil && ending.first?.isLetter != true
        let isFolder = isOfDiffusers && role == .student && !output.hasSuffix(".safetensors")
        for path in [output, example].compactMap(\.self) {
            try configuration.checkIsNoInput(path)
            try OutputPath(path, isFolder: isFolder && path == output).check(inputs: [])
            folder.layout.readers(at: path).limitNewFiles()
        }
        if isFolder, FileManager.default.fileExists(atPath: output) {
            throw CommandFailure(.runFolderUnusable, "--output \(output) exists already; choose another name")
        }
        if let example, OutputPath.place(example) == OutputPath.place(output) {
            throw CommandFailure(.usage, "--example \(example) would replace --output; choose another name")
        }
        let checkpoint = try folder.checkpoint(of: role, step: step, configuration)
        if let finding = try folder.findingOfCopies(by: role) {
            guard allowCopies else {
                throw CommandFailure(
                    .refused,
                    "\(finding), so its export would pass them on; train it on more examples, or export it with --allow-copies"
                )
            }
            folder.warn("\(finding); share this export only with those who may see the data")
        }
        let export = try WeightsExport(
            checkpoint, role: role, values: values?.exported, configuration: configuration)
        if role == .student, configuration.teacher.isONNX {
            return try writeOwnNetwork(export, configuration, step: checkpoint.manifest.step)
        }
        if host.program != nil { return try writeForHost(export, configuration) }
        if output.hasSuffix(".onnx") || output.hasSuffix(".c") { return try writeProgram(export, configuration) }
        let isOfModel = configuration.teacher.model != nil
        if isOfModel, role == .critic, example != nil {
            throw CommandFailure(.usage, "--example shows what a student draws; leave it out, or use --role student")
        }
        let unet = isFolder ? UNet2DStudent(export) : nil
        if !(isOfModel && role == .student), unet == nil, ending != "safetensors", ending.first?.isNumber != true {
            throw CommandFailure(
                .usage,
                "--output \(output): \(ending.isEmpty ? "this network becomes no folder" : ".\(ending) is no known format"); "
                    + "use .safetensors, or .c or .onnx for a student")
        }
        let (fingerprint, tensors) =
            isOfModel && role == .student
            ? try writeStudentOfModel(export, configuration)
            : (
                try unet?.write(to: output, inHalfPrecision: half) ?? export.write(to: output, inHalfPrecision: half),
                export.tensors.count
            )
        if let example, !isOfModel { try ExportExample(export, configuration: configuration).write(to: example) }
        try show(export, fingerprint, step: checkpoint.manifest.step, tensors: tensors)
    }

    private func show(_ export: WeightsExport, _ file: FileFingerprint, step: Int, tensors: Int) throws {
        let line = ExportLine(
            path: output, sha256: file.sha256, bytes: file.byteCount, role: role.rawValue, weights: export.values.name,
            stage: role.stage, step: step, tensors: tensors)
        print(json ? try BenchmarkFormat.line(line) : line.text)
    }

    /// Writes the student of an ONNX teacher: weights for the user's class, or a model with its sampler.
    private func writeOwnNetwork(_ export: WeightsExport, _ configuration: RunConfiguration, step: Int) throws {
        guard host.program == nil, output.hasSuffix(".safetensors") || output.hasSuffix(".onnx") && !half else {
            throw CommandFailure(
                .usage,
                "--output \(output): the student of an ONNX teacher becomes .safetensors, or .onnx without --half and --for"
            )
        }
        let student = try ONNXStudent(export, configuration)
        let fingerprint =
            try output.hasSuffix(".onnx")
            ? student.writeModel(to: output) : student.writeWeights(to: output, inHalfPrecision: half)
        if let example { try student.writeExample(to: example) }
        try show(export, fingerprint, step: step, tensors: export.tensors.count)
    }

    /// Writes a student as an ONNX model or a C file.
    private func writeProgram(_ export: WeightsExport, _ configuration: RunConfiguration) throws {
        let (student, kind) = (try student(export, configuration), configuration.kind as? any ArrayKind)
        let isC = output.hasSuffix(".c")
        if example != nil, student.needsDouble {
            throw CommandFailure(
                .usage, "--example is a file of float32, which cannot hold this student's numbers; leave it out")
        }
        if example != nil, kind == nil {
            throw CommandFailure(.usage, "--example goes with C files and ONNX models of arrays only; leave it out")
        }
        if isC { try checkIsNoProgram(output) }
        let about = [configuration.origin(of: export)]
        try AtomicFile.write(
            isC ? student.cFile(for: output, about: about) : student.onnxFile(about: about, isNamed: named), to: output)
        if let example, let conditions = try export.exampleConditions(count: 100, configuration) {
            try ExportExample(student, conditions: conditions, seed: configuration.run.seed).write(to: example)
        }
        print("\(output): student as \(isC ? "a C file" : "an ONNX model"), \(export.values.name) weights")
        if let ranges = ranges(export) {
            StandardError.write(.routine("\(ranges); for other conditions the student returns the status 1 or 2"))
        }
        if student.needsDouble {
            let needs = try kind?.transform()?.needsFloat64
            let wide = [needs?.conditions == true ? "conditions" : nil, needs?.values == true ? "examples" : nil]
                .compactMap(\.self)
            let cure =
                isC
                ? "call the functions that end in _double"
                : "only the model's \(wide.joined(separator: " and ")) are float64"
            StandardError.write(line: "float32 cannot hold the numbers of these data; \(cure)")
        }
    }

    /// The conditions that the data have; nil if there are none, or if nobody knows them any more.
    func ranges(_ export: WeightsExport) -> String? {
        let limits = export.description.transform?.conditionLimits.filter { $0.range != nil } ?? []
        return limits.isEmpty ? nil : "the data have " + limits.map(\.text).listed(most: 4)
    }

    /// Throws if a C file is there that somebody has written, such as the program that is to call the student.
    private func checkIsNoProgram(_ path: String) throws {
        guard let file = FileHandle(forReadingAtPath: path), let start = try file.read(upToCount: 8192), !start.isEmpty,
            !String(decoding: start, as: UTF8.self).contains("_generate_from_noise")
        else { return }
        throw CommandFailure(
            .usage, "--output \(path) would replace a C file that is not a student's; choose another name")
    }

    func student(_ export: WeightsExport, _ configuration: RunConfiguration) throws -> Student {
        guard role == .student, configuration.teacher.model == nil else {
            throw CommandFailure(
                .usage,
                "--output \(output): only students of our own networks become ONNX models or C files; use .safetensors for this network"
            )
        }
        guard !half, !json else {
            throw CommandFailure(.usage, "--output \(output): ONNX models and C files do not go with --half and --json")
        }
        return try Student(export.description, export.network(Denoiser(configuration.network).layout))
    }

    /// Writes a student of a published model: a folder, a file of adapters, or the weights of its denoiser.
    private func writeStudentOfModel(
        _ export: WeightsExport, _ configuration: RunConfiguration
    ) throws -> (FileFingerprint, tensors: Int) {
        let isFolder = !output.hasSuffix(".safetensors")
        ThreadPool.configure(threadCount: configuration.launch.threadsOfTool)
        let (seed, alpha) = (configuration.run.seed, configuration.distil.loraAlpha)
        if isFolder {
            let written = try export.write(
                export.model(configuration), to: output, configuration, inHalfPrecision: half)
            // The folder's weights may be rounded, so the example is drawn with these.
            if let example { try ExportExample(ModelFolder(path: output), seed: seed).write(to: example) }
            return written
        }
        if let example { try ExportExample(export.model(configuration), seed: seed).write(to: example) }
        guard configuration.distil.loraRank > 0, let names = configuration.teacher.folder?.pipeline.adapterNames else {
            return (try export.write(to: output, inHalfPrecision: half), export.tensors.count)
        }
        return try export.writeAdapters(to: output, alpha: alpha, names: names, inHalfPrecision: half)
    }
}

/// `--raw` or `--average`.
enum ExportedValuesFlag: String, EnumerableFlag {
    case raw, average

    var exported: ExportedValues { self == .raw ? .raw : .average }
}

/// The facts about an exported file. For an exported folder, it describes the file of the denoiser.
private struct ExportLine: Encodable {
    let path: String
    let sha256: String
    let bytes: Int
    let role: String
    let weights: String
    let stage: String
    let step: Int
    let tensors: Int

    var text: String {
        "\(path): \(role), \(weights) weights of \(stage) step \(step), \(tensors) tensors, \(bytes) bytes, sha256 \(sha256)"
    }
}
