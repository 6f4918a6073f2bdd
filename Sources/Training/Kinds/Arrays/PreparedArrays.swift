package import DMDDatasets
package import DMDFiles
package import DMDModels
import DMDRuns
import DMDTensors
import Foundation

// A run reads arrays in two steps. First it transforms all examples, and writes them to small files of its own. Then
// training reads these files. The reason is speed: HDF5 files are often compressed in pieces of thousands of examples,
// and the run's own files give access to each example.

/// Transformed arrays. They stay in the run's files until somebody asks for them.
struct PreparedArrays: ExampleSource {
    let height = 1, width = 1, classCount = 1, memoryByteCount = 0
    private let files: BatchFiles
    private let transform: ArrayTransform
    /// The places of the examples in the files.
    private let members: [Int]

    init(_ files: BatchFiles, _ transform: ArrayTransform, members: [Int]) {
        (self.files, self.transform, self.members) = (files, transform, members)
    }

    var channels: Int { transform.width }
    /// The sizes of an example in the data.
    var sizes: [Int] { transform.sizes }
    var count: Int { members.count }
    var labels: [Int] { [Int](repeating: 0, count: count) }

    func examples(_ indices: [Int]) throws(DatasetError) -> LabelledImages {
        try examplesWithConditions(indices).examples
    }

    /// Returns the conditions of some examples, in the units of the data.
    func conditions(_ indices: [Int]) throws(DatasetError) -> [[Float]] {
        try examplesWithConditions(indices).conditions
    }

    /// Returns some examples, and the conditions of each in the units of the data.
    func examplesWithConditions(
        _ indices: [Int]
    ) throws(DatasetError) -> (examples: LabelledImages, conditions: [[Float]]) {
        let size = channels + transform.conditionCount
        let rows: [Float]
        do {
            rows = try files.values(indices.map { members[$0] }, elementCount: size)
        } catch {
            throw .readFailed(path: files.folder, reason: "\(error)")
        }
        let starts = stride(from: 0, to: rows.count, by: size)
        let conditions = starts.map { Array(rows[$0 + channels..<$0 + size]) }
        let examples = LabelledImages(
            pixels: starts.flatMap { rows[$0..<$0 + channels] }, labels: indices.map { _ in 0 },
            numbers: conditions.map(transform.encoded(conditions:)), height: 1, width: 1, channels: channels,
            classCount: 1)
        return (examples, conditions)
    }
}

/// The arrays of a run whose files are gone, as the run has kept them.
struct KeptArrays: ExampleSource {
    let height = 1, width = 1, classCount = 1, memoryByteCount = 0
    private let prepared: PreparedArrays
    let transform: ArrayTransform
    private let sigmaData: Float

    init(_ files: BatchFiles, _ transform: ArrayTransform, sigmaData: Float) {
        prepared = PreparedArrays(files, transform, members: Array(0..<files.count))
        (self.transform, self.sigmaData) = (transform, sigmaData)
    }

    var channels: Int { transform.sizes.reduce(1, *) }
    var count: Int { prepared.count }
    var labels: [Int] { prepared.labels }

    func examples(_ indices: [Int]) throws(DatasetError) -> LabelledImages {
        let (learnt, conditions) = try prepared.examplesWithConditions(indices)
        let values = conditions.enumerated().flatMap { index, conditions in
            transform.decoded(Array(learnt.image(index)), conditions: conditions, sigmaData: sigmaData)
        }
        return LabelledImages(
            pixels: values, labels: learnt.labels, numbers: conditions, height: 1, width: 1, channels: channels,
            classCount: 1)
    }
}

extension ArrayTransform {
    /// Returns some examples as the networks learn them. Each is followed by its conditions, in the units of the data.
    /// Shape: `[n, 1, 1, width + conditions]`.
    fileprivate func encoded(_ examples: LabelledImages, sigmaData: Float) -> Tensor {
        let rows = examples.numbers.enumerated().flatMap { index, conditions in
            encoded(Array(examples.image(index)), conditions: conditions, sigmaData: sigmaData) + conditions
        }
        return Tensor(rows, Shape(examples.count, 1, 1, rows.count / examples.count))
    }
}

extension ArrayData {
    /// The error about an example or a whole array that a transform refuses.
    fileprivate func error(about fault: ArrayFault, example: Int?) -> DatasetError {
        let array = fault.array.map { conditions[$0] } ?? values
        return .badArray(name: example.map(array.place) ?? array.name, problem: "\(fault.problem)")
    }
}

extension ArrayKind {
    private var transformFile: String { RunFolderLayout(configuration.run.folder).latents + "/transform.json" }

    package func preparation(of source: any ExampleSource) throws -> Preparation {
        let transform = try (source as? KeptArrays)?.transform ?? learntTransform(of: source)
        let files = files(transform, count: source.count)
        return Preparation(
            [
                .init(files: files) { range, _ in
                    let examples = try checked(range, of: source, by: transform)
                    return .init(transform.encoded(examples, sigmaData: Float(configuration.network.sigmaData)))
                }
            ],
            begin: { try save(transform) },
            examples: { PreparedArrays(files, transform, members: split(count: source.count).training) })
    }

    /// The places of examples that are spread over all the data: 500, or more if they have fewer than `mostNumbers` numbers
    /// together.
    func sampleIndices(of source: any ExampleSource, mostNumbers: Int = 1 << 23) -> [Int] {
        // A slice is long enough for files that are compressed in pieces, and there are at least 20 of them.
        let wanted = min(source.count, max(500, mostNumbers / source.elementCount))
        let length = min(500, max(1, wanted / 20))
        let slices = (wanted + length - 1) / length
        return (0..<slices).flatMap { number in
            let start = number * (source.count - length) / max(1, slices - 1)
            return start..<start + length
        }
    }

    /// Fits the transform to the examples of ``sampleIndices(of:mostNumbers:)``. Every rank gets the same result.
    private func learntTransform(
        of source: any ExampleSource, mostNumbers: Int = 1 << 23
    ) throws -> ArrayTransform {
        var indices = sampleIndices(of: source, mostNumbers: mostNumbers)
        if configuration.data.transform == .quantiles {
            // Tails need more examples than means do, and they would give those away that the evaluation compares with.
            let heldOut = Set(split(count: source.count).heldOut)
            indices = sampleIndices(of: source, mostNumbers: 8 * mostNumbers).filter { !heldOut.contains($0) }
        }
        let (examples, arrays) = (try source.examples(indices), try arrays(of: source))
        let layers = try configuration.data.openCalorimeter()?.layers ?? []
        do {
            return try ArrayTransform(
                configuration.data.transform, sizes: Array(arrays.values.sizes.dropFirst()),
                parts: layers.map(\.cellCount),
                rings: layers.map { $0.radii.count - 1 },
                conditionWidths: arrays.conditions.map(\.width),
                examples: (0..<examples.count).map { Array(examples.image($0)) }, conditions: examples.numbers)
        } catch {
            throw arrays.error(about: error, example: error.example.map { indices[$0] })
        }
    }

    private func arrays(of source: any ExampleSource) throws(DatasetError) -> ArrayData {
        if let examples = source as? ArrayExamples { return examples.arrays }
        return try configuration.data.openArrays()
    }

    /// Reads all examples, and throws what the stage `prepare` would throw about them. `mostLearnt` is for tests.
    @discardableResult
    package func check(_ source: any ExampleSource, mostLearnt: Int = 1 << 23) throws -> ArrayBounds {
        let transform = try learntTransform(of: source, mostNumbers: mostLearnt)
        let batch = max(1, (1 << 20) / source.elementCount)
        var bounds = ArrayBounds()
        for start in stride(from: 0, to: source.count, by: batch) {
            bounds.add(try checked(start..<min(source.count, start + batch), of: source, by: transform))
        }
        return bounds
    }

    private func checked(
        _ range: Range<Int>, of source: any ExampleSource, by transform: ArrayTransform
    ) throws -> LabelledImages {
        let examples = try source.examples(Array(range))
        do throws(ArrayFault) {
            for (index, conditions) in examples.numbers.enumerated() {
                try transform.check(examples.image(index), conditions: conditions, number: range.lowerBound + index)
            }
        } catch {
            throw try arrays(of: source).error(about: error, example: error.example)
        }
        return examples
    }

    /// The files with the transformed examples.
    func files(_ transform: ArrayTransform, count: Int) -> BatchFiles {
        BatchFiles(
            folder: RunFolderLayout(configuration.run.folder).latents,
            origin: ["transform.sha256": Array(transform.json.utf8).withUnsafeBytes(SHA256Hasher.hash)],
            batch: max(1000, count / 100), count: count)
    }

    /// Writes the transform for the tools that use the run later.
    private func save(_ transform: ArrayTransform) throws {
        try FileManager.default.createDirectory(
            atPath: RunFolderLayout(configuration.run.folder).latents, withIntermediateDirectories: true)
        try AtomicFile.write(transform.json, to: transformFile)
    }

    /// The examples that the run has kept; nil if it has not prepared all of them. It has if another stage has begun.
    func keptExamples() throws -> KeptArrays? {
        guard RunFolderLayout(configuration.run.folder).hasSaved(.teacher), let transform = try? savedTransform(),
            let files = try files(transform, count: 1).asWritten()
        else { return nil }
        return KeptArrays(files, transform, sigmaData: Float(configuration.network.sigmaData))
    }

    private var noPreparedArrays: CheckpointError {
        .mismatch(path: configuration.run.folder, reason: "it has no arrays in latents, which the stage prepare writes")
    }

    /// The transform that the run has saved.
    ///
    /// Throws: if it has not prepared its data yet.
    func savedTransform() throws(CheckpointError) -> ArrayTransform {
        guard let json = FileManager.default.contents(atPath: transformFile) else { throw noPreparedArrays }
        do {
            return try JSONDecoder().decode(ArrayTransform.self, from: json)
        } catch {
            throw .damaged(path: transformFile, reason: "it is not the JSON that the stage prepare wrote")
        }
    }

    /// Returns `count` conditions of the data, in an order that the seed decides.
    package func someConditions(count: Int, seed: UInt64 = 0) throws -> [[Float]] {
        let transform = try savedTransform()
        guard let files = try files(transform, count: 1).asWritten() else { throw noPreparedArrays }
        let order = SampleOrder(seed: seed, count: files.count)
        return try PreparedArrays(files, transform, members: Array(0..<files.count))
            .conditions((0..<count).map { order.sample(at: $0).index })
    }

    package func transform() throws(CheckpointError) -> ArrayTransform? { try savedTransform() }
}
