import DMDFiles
import DMDModels
import DMDPipelines
import DMDPublished
import DMDTensors
import DMDTestSupport
import Foundation
import Testing

/// A small pipeline of diffusers, and the numbers that diffusers and transformers computed with it (PyTorch, float32).
///
/// `expected.safetensors` has images as NCHW. A table `[n, 2]` has a row for each of n tensors: its L2 norm, and its dot
/// product with ``NamedUniform`` of "probe." and the tensor's name.
struct PipelineFixture {
    struct Description: Decodable {
        let seed: UInt64
        /// A model of classes has none.
        private let texts: [String]?
        var prompts: [String] { texts ?? [] }
        /// The names of a table's tensors by network.
        let names: [String: [String]]
        let numbers: [String: Number]
        let dmd2: Distillation

        private enum CodingKeys: String, CodingKey {
            case seed, names, numbers, dmd2
            case texts = "prompts"
        }
    }

    /// A number, or a list of them.
    enum Number: Decodable {
        case single(Double)
        case list([Double])

        init(from decoder: any Decoder) throws {
            let value = try decoder.singleValueContainer()
            if let number = try? value.decode(Double.self) {
                self = .single(number)
            } else {
                self = .list(try value.decode([Double].self))
            }
        }
    }

    /// The options of the recorded iteration of DMD2.
    struct Distillation: Decodable {
        /// The timesteps of the student's calls, or their t in a flow model, and which of them is trained.
        let steps: [Float]
        let call: Int
        /// The scale of the teacher's guidance.
        let guidance: Float
        /// Transformers were recorded without a GAN.
        let student_gan_weight: Float?
        let critic_gan_weight: Float?
        let head_groups: Int?
        let student_lr: Float
        let critic_lr: Float
        let eps: Float
        let max_grad_norm: Float
    }

    /// The largest errors, as a share of the L2 norm of the expected tensor. They are about five times those between
    /// PyTorch's own ways to compute the same in float32.
    enum Tolerance {
        static let text = 2e-6, images = 2e-5, gradients = 2e-4
        /// As a share of the largest step that AdamW can take.
        static let steps = 5e-3
    }

    let folder: String
    private let stableDiffusion: StableDiffusionConfiguration?
    var model: StableDiffusionConfiguration {
        guard let stableDiffusion else { preconditionFailure("\(folder) has no U-Net") }
        return stableDiffusion
    }
    let description: Description
    private let tensors: SafetensorsFile

    private static let ownFolder = Bundle.module.bundleURL.appending(path: "Fixtures").path

    private static let unets = pipelines(with: "unet"), transformers = pipelines(with: "transformer")
    /// The pipelines with a U-Net, and those with a transformer.
    static let names = unets.keys.sorted(), transformerNames = transformers.keys.sorted()

    /// The folder of each pipeline with recorded numbers and this part: those in `DMD2_FIXTURES`, at any depth, or the
    /// project's own.
    private static func pipelines(with part: String) -> [String: String] {
        func pipelines(in folder: String) -> [String: String] {
            let files = (try? FileManager.default.subpathsOfDirectory(atPath: folder)) ?? []
            let names = files.filter { ($0 as NSString).lastPathComponent == "expected.safetensors" }
                .map { ($0 as NSString).deletingLastPathComponent }
                .filter { FileManager.default.fileExists(atPath: "\(folder)/\($0)/\(part)") }
            return Dictionary(uniqueKeysWithValues: names.map { ($0, "\(folder)/\($0)") })
        }
        let chosen = ProcessInfo.processInfo.environment["DMD2_FIXTURES"].map(pipelines) ?? [:]
        return chosen.isEmpty ? pipelines(in: ownFolder) : chosen
    }

    /// Opens one of `names`, or one of the project's own.
    init(_ name: String) throws {
        folder = Self.unets[name] ?? Self.transformers[name] ?? "\(Self.ownFolder)/\(name)"
        stableDiffusion =
            DurableFolder.isFolder("\(folder)/unet") ? try StableDiffusionConfiguration(folder: folder) : nil
        description = try JSONDecoder().decode(
            Description.self, from: Data(contentsOf: URL(filePath: "\(folder)/expected.json")))
        tensors = try SafetensorsFile(path: "\(folder)/expected.safetensors")
    }

    /// The file of weights in the folder.
    func weights(_ path: String) throws -> [SafetensorsFile] {
        [try SafetensorsFile(path: "\(folder)/\(path).safetensors")]
    }

    /// A recorded tensor; an image becomes NHWC. The steps of a sampler, each with one image, become images.
    func tensor(_ name: String) throws -> Tensor {
        var shape = try #require(tensors.entries[name]?.shape, "\(name)")
        if shape.count == 5 { shape.replaceSubrange(0..<2, with: [shape[0] * shape[1]]) }
        let values: [Float] = try tensors.values(name)
        guard shape.count == 4 else { return Tensor(values, Shape(shape)) }
        let (channels, pixels) = (shape[1], shape[2] * shape[3])
        let images = (0..<shape[0] * pixels).flatMap { pixel in
            (0..<channels).map { values[(pixel / pixels * channels + $0) * pixels + pixel % pixels] }
        }
        return Tensor(images, Shape(shape[0], shape[2], shape[3], channels))
    }

    /// `[N, H, W, C]` as the recorded tables have it, `[N, C, H, W]`.
    static func channelsFirst(_ images: Tensor) -> Tensor {
        let (shape, channels, pixels) = (images.shape, images.shape[3], images.shape[1] * images.shape[2])
        let values = (0..<shape[0] * channels).flatMap { plane in
            (0..<pixels).map { images.buffer[(plane / channels * pixels + $0) * channels + plane % channels] }
        }
        return Tensor(values, Shape(shape[0], channels, shape[1], shape[2]))
    }

    /// Recorded batches of images, such as the noise of several steps.
    func tensors(_ name: String) throws -> [Tensor] {
        let count = try #require(tensors.entries[name]?.shape.first, "\(name)")
        let all = try tensor(name)
        let batch = all.shape[0] / count
        return (0..<count).map { all.samples($0 * batch..<($0 + 1) * batch) }
    }

    /// Recorded whole numbers.
    func integers(_ name: String) throws -> [Int] { try tensors.values(name, as: Int64.self).map { Int($0) } }

    func has(_ name: String) -> Bool { tensors.entries[name] != nil }

    /// Recorded numbers, whole or not.
    func numbers(_ name: String) throws -> [Float] {
        tensors.entries[name]?.type == .int64 ? try integers(name).map(Float.init) : try tensors.values(name)
    }

    /// Expects a number to be the recorded one.
    func expect(
        _ found: Float?, equalsNumber name: String, within tolerance: Double,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        guard let found, case .single(let expected) = description.numbers[name] else {
            Issue.record("\(name)", sourceLocation: sourceLocation)
            return
        }
        let error = abs(Double(found) / expected - 1)
        #expect(error < tolerance, "\(name): error \(error)", sourceLocation: sourceLocation)
    }

    /// Expects the tensor to be the recorded one.
    func expect(
        _ tensor: Tensor, equals name: String, within tolerance: Double,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        try expect(tensor, equals: self.tensor(name), name, within: tolerance, sourceLocation: sourceLocation)
    }

    /// The same for a part of a recorded tensor.
    func expect(
        _ tensor: Tensor, equals expected: Tensor, _ name: String, within tolerance: Double,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        try #require(tensor.shape == expected.shape, "\(name)", sourceLocation: sourceLocation)
        let difference = zip(tensor.buffer, expected.buffer).reduce(0) { $0 + pow(Double($1.0) - Double($1.1), 2) }
        let error = (difference / expected.buffer.reduce(0) { $0 + pow(Double($1), 2) }).squareRoot()
        #expect(error < tolerance, "\(name): error \(error)", sourceLocation: sourceLocation)
    }

    /// Expects the gradient of a network's weights to be the recorded one.
    func expect(
        _ gradient: Tensor, of layout: ParameterLayout, equalsGradientsOf network: String, within tolerance: Double,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        let named = layout.entries.map {
            ($0.name, Tensor(gradient.storage, offset: $0.offset, shape: Shape($0.shape)))
        }
        try expect(
            named, equalTable: "\(network).gradients", names: #require(description.names[network]), within: tolerance,
            sourceLocation: sourceLocation)
    }

    /// Expects named tensors, whose names may come in any order, to be those of a recorded table.
    ///
    /// The error is a share of `unit` or, without one, of the tensor's norm; for a tensor that should vanish, of `vanishingShare`
    /// of the largest norm. With `isPart`, the table may have more rows.
    func expect(
        _ found: [(name: String, value: Tensor)], equalTable table: String, names: [String], within tolerance: Double,
        unit: ((Tensor) -> Double)? = nil, vanishingShare: Double = 1e-5, isPart: Bool = false,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        let rows: [Double] = try tensors.values(table)
        try #require(
            rows.count == 2 * names.count && (isPart || Set(found.map(\.name)) == Set(names)), "\(table)",
            sourceLocation: sourceLocation)
        let places = Dictionary(uniqueKeysWithValues: names.enumerated().map { ($1, 2 * $0) })
        let smallest = vanishingShare * (names.indices.map { rows[2 * $0] }.max() ?? 0)
        var worst = (error: 0.0, name: "")
        for (name, value) in found {
            let place = try #require(places[name])
            let uniform = NamedUniform("probe." + name, seed: description.seed)
            let norm = value.buffer.reduce(0) { $0 + pow(Double($1), 2) }.squareRoot()
            let dot = value.buffer.enumerated().reduce(0) { $0 + Double($1.element) * uniform[$1.offset] }
            let error =
                max(abs(norm - rows[place]), abs(dot - rows[place + 1])) / (unit?(value) ?? max(rows[place], smallest))
            if !(error <= worst.error) { worst = (error, name) }
        }
        #expect(
            worst.error < tolerance, "\(table): error \(worst.error) of \(worst.name)", sourceLocation: sourceLocation)
    }
}
