import DMDDiffusion
import DMDFiles
import DMDModels
import DMDPublished
package import DMDTensors
package import DMDTransforms

/// A distilled network: it makes an image in one call, or in a few.
public struct Student: Sendable {
    /// The shape of the network.
    public let network: Network
    /// The noise levels of its calls, descending. An image takes one call for each.
    public let sigmas: [Float]

    // Read inside Threads.compute only, which runs one computation at a time.
    nonisolated(unsafe) private let weights: NetworkWeights
    nonisolated(unsafe) private let decoder: PictureDecoder?
    private let transform: ArrayTransform?
    private var legend = SampleLegend()
    /// The number of the noise from which its first image starts.
    package var firstImage = 0

    /// Reads a student from a file that ``write(to:)`` or `dmd2 checkpoint export --role student` wrote.
    ///
    /// Throws: if the file cannot be read, is damaged, or holds something else.
    public init(contentsOf path: String) throws(DMDError) {
        let file = try NetworkFile(path: path)
        guard let sigmas = file.studentSigmas, Self.areCalls(sigmas) else {
            throw .file("\(path) does not hold a student; write one with dmd2 checkpoint export --role student")
        }
        self.init(file.network, sigmas: sigmas, file.weights, decoder: file.decoder, transform: file.transform)
        legend = try SampleLegend(metadata: file.legend)
    }

    /// Creates the student of a description. Throws: if it describes no student, or if the autoencoder's file cannot be
    /// read.
    package init(_ description: NetworkDescription, _ weights: NetworkWeights) throws(DMDError) {
        guard let sigmas = description.studentSigmas else { throw .argument("these weights are not a student's") }
        self.init(
            try Network(description.network), sigmas: sigmas.map { Float($0) }, weights,
            decoder: try description.autoencoder.map(PictureDecoder.init), transform: description.transform)
        legend = try SampleLegend(metadata: description.legend)
    }

    /// Traps: if the noise levels do not make a sampler.
    init(
        _ network: Network, sigmas: [Float], _ weights: NetworkWeights, decoder: PictureDecoder? = nil,
        transform: ArrayTransform? = nil
    ) {
        precondition(Self.areCalls(sigmas), "Student: noise levels \(sigmas)")
        (self.network, self.sigmas, self.weights, self.decoder) = (network, sigmas, weights, decoder)
        self.transform = transform
    }

    /// True if the list can be the noise levels of a student's calls: it is not empty, descends, and stays above 0.
    static func areCalls(_ sigmas: [Float]) -> Bool {
        !sigmas.isEmpty && sigmas.allSatisfy { $0 > 0 && $0.isFinite } && zip(sigmas, sigmas.dropFirst()).allSatisfy(>)
    }

    /// Makes one image for each label.
    ///
    /// The same seed gives the same images. More labels add images and leave the first ones as they are, up to
    /// rounding. `numbers` are the numbers of each image, for a network that was trained with numbers. Without them, it
    /// draws images that are typical of the label.
    /// Throws: if `labels` is empty, or if the network was not trained with such labels or numbers.
    public func images(
        labels: [Int], numbers: [[Float]] = [], seed: UInt64 = 0
    ) throws(DMDError) -> Images {
        guard transform == nil else { throw .argument("this student makes arrays; ask for examples(conditions:)") }
        return try images(of: network.condition(labels: labels, numbers: numbers), seed: seed)
    }

    /// Makes one picture for each caption, such as "green heart".
    ///
    /// The same seed gives the same pictures. Throws: if there is no caption, or if the network was trained without
    /// captions.
    ///
    /// After each batch, `progress` gets the number of pictures so far.
    public func images(
        captions: [String], seed: UInt64 = 0, progress: (Int) -> Void = { _ in }
    ) throws(DMDError) -> Images {
        try images(of: network.condition(captions: captions), seed: seed, progress: progress)
    }

    /// The names of the classes of pictures, in the order of their labels; nil if they have only numbers.
    public var classNames: [String]? { transform == nil ? legend.classes[SampleLegend.label] : nil }

    /// The values in the files of the training pictures that -1 and 1 stand for; nil if the student has not learnt from such files.
    public var levels: (black: Double, white: Double)? {
        legend.levels.flatMap { $0.count == 2 ? ($0[0], $0[1]) : nil }
    }

    /// The sizes of an example, if the student was trained on arrays; nil if it makes images.
    public var exampleSizes: [Int]? { transform?.sizes }

    /// The normal numbers that an exported student takes for each call.
    package var noiseCount: Int { transform?.noiseCount ?? network.denoiser.shape(1).count }

    /// One of the numbers of an example, or of its conditions.
    public struct Column: Sendable, Equatable {
        /// Its name in the data.
        public let name: String
        /// The classes of a column of words, whose number is the place of its word; nil for numbers.
        public let words: [String]?
        /// The range that a condition has in the data; nil for values, and in files of versions that did not store it.
        public let range: ClosedRange<Double>?
    }

    /// The numbers of an example; empty if the student makes images, or if its file does not name them.
    public var columns: [Column] {
        transform?.fields?.values.columns.map { Column(name: $0.name, words: $0.field.words, range: nil) } ?? []
    }

    /// The numbers of a row of conditions; empty if the student makes images.
    public var conditionColumns: [Column] {
        transform?.conditionLimits.map { Column(name: $0.name, words: $0.words, range: $0.range) } ?? []
    }

    /// True if `Float` cannot hold the numbers of the data, so that only ``events(conditions:seed:progress:)`` makes them.
    public var needsDouble: Bool { transform.map { $0.needsFloat64 != (false, false) } ?? false }

    /// Examples of an array or a table.
    public struct Events: Sendable, Equatable {
        /// A row for each, in the units and the order of the data: the last dimension runs fastest. Missing values are NaN.
        public let values: [[Double]]
        /// The rows whose conditions lie outside the range of the data. They look plausible, but nothing vouches for them.
        public let extrapolated: [Int]
    }

    /// Makes one example for each row of conditions, such as the energy of a particle, in the units of the data.
    ///
    /// The same seed gives the same examples. After each batch, `progress` gets the number of examples so far.
    ///
    /// Throws: if the student makes images, or if there is no row. Also if a row has the wrong number of values, or one that is not
    /// finite, is no class, or has a sign that the data do not have, or if a mask is neither 0 nor 1.
    public func events(
        conditions: [[Double]], seed: UInt64 = 0, progress: (Int) -> Void = { _ in }
    ) throws(DMDError) -> Events {
        guard let transform else {
            throw .argument("this student makes images; ask for images(labels:) or images(captions:)")
        }
        let (sigmaData, conditions) = (Float(network.configuration.sigmaData), try transform.usable(conditions))
        let condition = try transform.condition(conditions, seed: seed, sigmaData: sigmaData)
        if let refusal = network.configuration.refusal(of: condition) { throw .argument("conditions: \(refusal)") }
        let values = try images(of: condition, seed: seed, progress: progress).values
        let limits = transform.conditionLimits
        return Events(
            values: try transform.examples(
                values, conditions: conditions[...], seed: seed, sigmaData: sigmaData),
            extrapolated: conditions.indices.filter {
                zip(limits, conditions[$0]).contains { $0.doubt(about: $1) != nil }
            })
    }

    /// The values of ``events(conditions:seed:progress:)`` in single precision. It does not tell which are extrapolated.
    ///
    /// Throws: the same, and if the student ``needsDouble``.
    public func examples(
        conditions: [[Float]], seed: UInt64 = 0, progress: (Int) -> Void = { _ in }
    ) throws(DMDError) -> [[Float]] {
        guard !needsDouble else {
            throw .argument("float32 cannot hold the numbers of this student's data; ask for events(conditions:)")
        }
        return try events(conditions: conditions.map { $0.map(Double.init) }, seed: seed, progress: progress).values
            .map { $0.map { Float($0) } }
    }

    /// Writes the student as an ONNX model, for programs that use ONNX Runtime.
    ///
    /// The model takes `conditions` `[N, conditions]` in the units of the data, and `noise` `[N, numbers]`, which you
    /// fill with standard normal numbers. It returns `examples` `[N, numbers of an example]`, and `status` `[N, 1]`: 0, 1 for
    /// conditions that cannot be used, or 2 for those outside the data. A student of pictures takes the label, and returns pixels.
    ///
    /// Throws: if the student reads captions, draws latents or is a U-Net other than `grid`, or if the file cannot be written.
    public func writeONNX(to path: String) throws(DMDError) { try Self.write(onnxFile(about: []), to: path) }

    /// Writes the student as one C file, which any C99 or C++ compiler turns into a generator.
    ///
    /// It needs only the math library. Its functions begin with the name of the file: `photons.c` has `photons_generate`.
    /// The comment at its top describes them. Throws: as ``writeONNX(to:)``.
    public func writeC(to path: String) throws(DMDError) { try Self.write(cFile(for: path, about: []), to: path) }

    private static func write(_ file: [UInt8], to path: String) throws(DMDError) {
        try withFileErrors { () throws(CheckpointError) in try AtomicFile.write(file, to: path) }
    }

    /// What ``writeC(to:)`` writes, with lines for the comment at the top.
    package func cFile(for path: String, about: [String]) throws(DMDError) -> [UInt8] {
        let name = String(path.split(separator: "/").last ?? "")
        let (graph, transform) = try graph(isFloat64: true)
        let metadata = legend.metadata.sorted(by: <).map { "\($0.key): \($0.value)" }
        return graph.cFile(named: name, about: about + transform.about + legend.about + metadata, transform)
    }

    /// What ``writeONNX(to:)`` writes, with lines for the model's description. If it `isNamed`, it has the data's names and axes.
    package func onnxFile(about: [String], isNamed: Bool = false, for host: StudentGraph.SingleInput? = nil)
        throws(DMDError) -> [UInt8]
    {
        let (graph, transform) = try graph(for: host)
        // Pictures, and the arrays of some stored students, have no names.
        let fields =
            self.transform?.fields
            ?? ArrayTransform.Fields(
                values: [Field(name: "examples", sizes: transform.sizes)],
                conditions: transform.fields?.conditions
                    ?? [Field(name: "conditions", sizes: [transform.conditionCount])].filter { $0.width > 0 })
        return graph.onnxFile(
            about: about + transform.about + legend.about, metadata: legend.metadata, named: isNamed ? fields : nil)
    }

    private func graph(isFloat64: Bool = false, for host: StudentGraph.SingleInput? = nil) throws(DMDError) -> (
        StudentGraph, ArrayTransform
    ) {
        let shape = network.configuration
        let drawsPixels = decoder == nil && !shape.readsCaptions && shape.numberCount == 0
        let transform = transform ?? (drawsPixels ? ArrayTransform(picturesOf: shape).naming(classes: classNames) : nil)
        let graph = try Threads.compute {
            transform.flatMap {
                StudentGraph(shape, weights, sigmas: sigmas, $0, isFloat64: isFloat64, for: host)
            }
        }
        guard let graph, let transform else {
            throw .argument(
                "only students with network.type mlp, dit, grid or rings, without captions and autoencoder, can be written as C or ONNX models; use .safetensors for this network"
            )
        }
        return (graph, transform)
    }

    private func images(
        of condition: Condition, seed: UInt64, progress: (Int) -> Void = { _ in }
    ) throws(DMDError) -> Images {
        try Threads.compute {
            let sampler = StudentSampler(denoiser: network.denoiser, sigmas: sigmas)
            let draw: BatchedDrawing.Generator = { sampler.sample(weights, condition: $0, noise: $1) }
            let generate = transform?.choosing(among: draw, sigmaData: Float(network.configuration.sigmaData)) ?? draw
            return makeImages(network, condition, seed: seed, first: firstImage, decoder, progress: progress) {
                generate($0, $1)
            }
        }.checked()
    }

    /// Writes the student to a safetensors file that ``init(contentsOf:)`` reads.
    ///
    /// The names and shapes of the weights are those of PyTorch. Throws: if the file cannot be written.
    public func write(to path: String) throws(DMDError) {
        var description = NetworkDescription(
            network.configuration, studentSigmas: sigmas.map(Double.init), autoencoder: decoder?.name,
            transform: transform)
        description.legend = legend.metadata
        _ = try withFileErrors { () throws(CheckpointError) in
            // Other programs look for this entry before they accept a file of PyTorch weights.
            try SafetensorsFile.replace(
                path, by: weights.named, metadata: description.metadata.merging(["format": "pt"]) { $1 })
        }
    }
}

/// Makes images in batches, and turns each into pictures if there is a decoder. `progress` gets the number of images so far.
func makeImages(
    _ network: Network, _ condition: Condition, seed: UInt64, first: Int = 0, _ decoder: PictureDecoder?,
    progress: (Int) -> Void, sample: BatchedDrawing.Generator
) -> Images {
    let (denoiser, autoencoder) = (network.denoiser, decoder?.autoencoder ?? network.configuration.learntShades)
    var (values, shape) = ([Float](), denoiser.imageShape)
    let drawing = BatchedDrawing(denoiser, seed: seed, purpose: .evaluationNoise, batch: 32, first: first)
    drawing.forEachBatch(of: condition, sample) { range, images in
        let pictures = autoencoder?.decode(images) ?? images
        shape = (pictures.shape[1], pictures.shape[2], pictures.shape[3])
        values += pictures.elements
        progress(range.upperBound)
    }
    return Images(shape: shape, values)
}
