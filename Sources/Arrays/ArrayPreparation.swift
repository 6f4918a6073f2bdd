import DMDConfiguration
import DMDCoordination
package import DMDDatasets
package import DMDFiles
import DMDMigrations
import DMDModels
import DMDRuns
import DMDTensors
package import DMDTraining
package import DMDTransforms
import Foundation

// A run reads arrays in two steps. First it transforms all examples, and writes them to small files of its own. Then
// training reads these files. The reason is speed: HDF5 files are often compressed in pieces of thousands of examples,
// and the run's own files give access to each example.

/// What a run knows about its data beside the transform.
package struct PreparedSource: Codable {
    let count: Int
    package let form: TableForm?
    package let legends: [String: ArrayLegend]?
}

/// A transform with the hash of its JSON, which binds the prepared files to it. The JSON of large maps has hundreds of megabytes, so it
/// is made only once.
private struct HashedTransform {
    let transform: ArrayTransform
    let sha256: String

    init(_ transform: ArrayTransform, json: Data) {
        (self.transform, sha256) = (transform, json.withUnsafeBytes(SHA256Hasher.hash))
    }
}

extension ArrayKind {
    private var layout: RunFolderLayout { RunFolderLayout(configuration.run.folder) }
    var transformFile: String { layout.latents + "/transform.json" }
    private var sourceFile: String { layout.latents + "/source.json" }
    package var sigmaData: Float { Float(configuration.network.sigmaData) }
    var hasLearnt: Bool { layout.hasSaved(.teacher) || layout.hasSaved(.distil) }

    package func preparation(of source: any ExampleSource) throws -> Preparation {
        if let kept = source as? KeptArrays {
            let part = Preparation.Part(files: kept.prepared.files) { _, _ in
                throw kept.absence
            }
            return Preparation([part]) { kept.prepared.only(trainingMembers(of: kept.count)) }
        }
        guard let arrays = source.arrayData else { preconditionFailure("ArrayKind: \(source)") }
        if let kept = try keptTransform(for: arrays) {
            return preparation(of: arrays, by: kept, notes: []) { try saveSource(arrays) }
        }
        let (transform, notes) = try newTransform(for: arrays)
        let network = configuration.network
        // The networks have learnt the numbers of the lost transform.
        guard
            !hasLearnt
                || configuration.run.defaults.canMakeAgain("latents/transform.json")
                    && transform.fits(width: network.imageChannels, numberCount: network.numberCount)
        else {
            throw CommandFailure(
                .badData,
                "\(transformFile) is missing or damaged, and the data no longer give the same; restore it from a copy of the run, or begin again with --fresh"
            )
        }
        return preparation(of: arrays, byNew: transform, notes: notes)
    }

    private func preparation(of arrays: ArrayData, byNew transform: ArrayTransform, notes: [Note]) -> Preparation {
        // The allocator would keep the memory of the sample, and then that of the encoder.
        SystemHeap.trim()
        let json = transform.jsonData
        SystemHeap.trim()
        return preparation(of: arrays, by: HashedTransform(transform, json: json), notes: notes) {
            try saveSource(arrays)
            try AtomicFile.write([UInt8](json), to: transformFile)
        }
    }

    private func preparation(
        of arrays: ArrayData, by hashed: HashedTransform, notes: [Note], begin: @escaping () throws -> Void
    ) -> Preparation {
        let (transform, files) = (hashed.transform, files(hashed, count: arrays.count))
        let prepared = PreparedArrays(files, transform, sigmaData: sigmaData)
        let part = Preparation.Part(files: files) { range, _ in
            let rows = Tensor(uninitialized: Shape(range.count, 1, 1, prepared.rowWidth))
            for batch in range.batches(ofRowsOf: prepared.rowWidth) {
                let originals = try arrays.rows(batch)
                let numbers = try encoded(originals, first: batch.lowerBound, of: arrays, by: transform)
                let place = batch.lowerBound - range.lowerBound
                _ = rows.samples(place..<place + batch.count).buffer
                    .update(
                        fromContentsOf: zip(numbers, originals).flatMap { prepared.row($0, conditions: $1.conditions) })
            }
            return .init(rows)
        }
        return Preparation([part], notes: notes, begin: begin) {
            prepared.only(trainingMembers(of: arrays.count))
        }
    }

    package func sample(of examples: any ExampleSource, count: Int) throws -> DataSample {
        guard let arrays = examples.arrayData else { preconditionFailure("ArrayKind: \(examples)") }
        let (transform, notes) = try newTransform(for: arrays)
        let preparation = preparation(of: arrays, byNew: transform, notes: notes)
        // The rules make several copies.
        let indices = slices(of: arrays, mostNumbers: count * arrays.valueFields.width)
        var (rows, conditions): ([[Float]], [[Double]]) = ([], [])
        try arrays.forEachRow(indices.spread(atMost: mostSampled(of: arrays) / 2)) { number, row in
            let numbers = transform.encoded(
                row.values, conditions: row.conditions, number: number, sigmaData: sigmaData)
            rows.append(Array(numbers[transform.networkPlaces]))
            if transform.mask != nil { conditions.append(row.conditions) }
        }
        rows = transform.mask?.imputed(rows.map { $0.map(Double.init) }, conditions).map { $0.map(Float.init) } ?? rows
        return (rows, observables(transform, sample: []), preparation)
    }

    /// The memory of a rank. A transform has some numbers for each place of an example, and passes through several copies on its way
    /// to JSON. For two maps of 721 x 1440, a rank then gets 1,640 MiB, and takes 1,250.
    package func bytes(of examples: any ExampleSource) -> DataBytes {
        let (kind, network) = (configuration.data.transform, configuration.network)
        let (values, conditions) = (network.imageChannels, network.numberCount)
        let transform = (kind == .unchanged || kind.dividesEnergy ? 25 : 130) * values + 200 * conditions
        guard let arrays = examples.arrayData, !hasLearnt else {
            return DataBytes(kept: 2 * transform)
        }
        // The sample is in float64, and once more in float32.
        let learning =
            2 * transform + 12 * (values + conditions) * sampleIndices(of: arrays).count
        let rowWidth = values + 3 * conditions
        let writing =
            3 * transform + 8 * rowWidth * min(arrays.count, examplesPerFile(count: arrays.count, rowWidth: rowWidth))
        return DataBytes(kept: 2 * transform, preparing: max(learning, 6 * transform, writing))
    }

    /// Neighbouring examples as the networks learn them. A transform that this version has learnt from them must give them back.
    func encoded(_ rows: [ArrayData.Row], first: Int, of arrays: ArrayData, by transform: ArrayTransform) throws
        -> [[Float]]
    {
        let isOwn = transform.conditionColumns != nil && !configuration.teacher.isGiven
        do {
            return try transform.encoded(rows, first: first, sigmaData: sigmaData, checksWayBack: isOwn)
        } catch {
            throw arrays.error(about: error, example: error.example)
        }
    }

    // MARK: - Choosing the transform

    /// Throws if the run has prepared other examples. Readers change, so the same files can give other rows or columns.
    func checkGivesPreparedExamples(_ arrays: ArrayData) throws(DatasetError) {
        guard let kept = keptExamples() else { return }
        guard kept.count == arrays.count, (try? holds(kept.files, arrays, kept.transform)) == true else {
            throw .unusable(
                source: "data.source",
                problem:
                    "it is now read otherwise than when the run began; restore the run's latents, or begin again with --fresh"
            )
        }
    }

    /// The transform with which the run has prepared these data; nil if it must learn one.
    ///
    /// Throws: if it has prepared other data, and cannot begin again.
    private func keptTransform(for arrays: ArrayData) throws -> HashedTransform? {
        guard let saved = try? readTransform() else { return nil }
        let files = files(saved, count: arrays.count)
        let written = try? files.asWritten()
        guard hasLearnt else {
            return try written?.count == arrays.count && holds(files, arrays, saved.transform) ? saved : nil
        }
        let isComplete = !FileManager.default.fileExists(atPath: files.path(max(1, written?.fileCount ?? 0) + 1))
        let count = savedSource?.count ?? (isComplete ? written?.count : nil) ?? arrays.count
        guard count == arrays.count, try holds(files, arrays, saved.transform) else {
            throw BatchFilesError.madeOtherwise(path: transformFile, what: "transform.sha256", found: "", wanted: "")
        }
        return saved
    }

    /// False if intact files have other first examples than the data. It compares about a million numbers.
    private func holds(_ files: BatchFiles, _ arrays: ArrayData, _ transform: ArrayTransform) throws -> Bool {
        guard transform.sizes == arrays.sizes, transform.conditionCount == arrays.conditionFields.width else {
            return false
        }
        let prepared = PreparedArrays(files, transform, sigmaData: sigmaData)
        let compared = (0..<arrays.count).batches(ofRowsOf: prepared.rowWidth)[0]
        for file in 0..<files.fileCount where files.range(file).overlaps(compared) {
            let range = files.range(file).clamped(to: compared)
            guard let stored = try? prepared.rows(Array(range), places: 0..<prepared.rowWidth) else { continue }
            let expected = zip(range, try arrays.rows(range)).flatMap { number, row in
                let numbers = transform.encoded(
                    row.values, conditions: row.conditions, number: number, sigmaData: sigmaData)
                return prepared.row(numbers, conditions: row.conditions)
            }
            // Another system's logarithm can round differently, which moves a few numbers across a limit.
            let differing = zip(stored, expected).count { !(abs($0 - $1) <= 1e-3) }
            if 100_000 * differing > stored.count, files.isIntact(file) { return false }
        }
        return true
    }

    /// The transform of the teacher that is given, or else one that is learnt from the data; and what people should know about
    /// it. Every rank gets the same result.
    func newTransform(for arrays: ArrayData) throws -> (ArrayTransform, notes: [Note]) {
        let (kind, detector) = (configuration.data.transform, try detector(of: arrays))
        let fields = ArrayTransform.Fields(values: arrays.valueFields, conditions: arrays.conditionFields)
        try checkClasses(ofConditions: fields.conditions)
        let indices = sampleIndices(of: arrays)
        let sample = try imputed(arrays.rows(indices), arrays.entryMask)
        let (transform, notes): (ArrayTransform, [String]) = try {
            if kind == .unchanged {
                let (ranges, read) = (try arrays.conditionRanges(), configuration.network.conditionArrays ?? [])
                return (
                    ArrayTransform(
                        unchanged: sample, sizes: arrays.sizes, fields: fields, ranges: ranges, arrays: read), []
                )
            }
            if let given = try teachersTransform(for: arrays, fields) {
                return (given, noteOnTeacher(given, sample, indices, arrays))
            }
            do {
                let learnt = try ArrayTransform(
                    kind, sizes: arrays.sizes, fields: fields, detector: detector, sample: sample, count: arrays.count,
                    whitening: configuration.data.whitening, layout: kind == .table ? try newLayout(for: arrays) : nil
                ) { needsValues, visit in
                    try arrays.forEachRow(0..<arrays.count, readsValues: needsValues) { _, row in
                        guard let mask = arrays.entryMask else { return visit(row) }
                        visit(
                            (
                                row.values.indices.map {
                                    (mask.isDrawn($0, row.conditions) ? row : sample[0]).values[$0]
                                }, row.conditions
                            ))
                    }
                }
                return (learnt, [])
            } catch let fault as ArrayFault {
                throw arrays.error(about: fault, example: fault.example.map { indices[$0] })
            }
        }()
        return (
            transform.masked(by: arrays.entryMask, sample: sample),
            notes.map(Note.warning) + (try self.notes(on: sample, of: arrays, transform))
        )
    }

    /// That in the file of a given teacher.
    var givenTransform: ArrayTransform? {
        guard configuration.teacher.isGiven, let file = try? SafetensorsFile(path: configuration.teacher.weights) else {
            return nil
        }
        return (try? NetworkDescription(file))?.transform
    }

    /// The examples from which a transform learns under a mask. Throws: if the mask leaves nothing to learn.
    private func imputed(_ rows: [ArrayData.Row], _ mask: EntryMask?) throws(DatasetError) -> [ArrayData.Row] {
        guard let mask else { return rows }
        func holdsWhereDrawn(_ test: (ArrayData.Row, Int) -> Bool) -> Bool {
            rows.allSatisfy { row in
                row.values.indices.allSatisfy { !mask.isDrawn($0, row.conditions) || test(row, $0) }
            }
        }
        guard !holdsWhereDrawn({ _, _ in false }),
            holdsWhereDrawn({ $0.conditions[mask.flags.place(ofEntry: $1)] == 1 })
        else {
            throw .unusable(
                source: "data.mask", problem: "it must be 1 for the entries that are generated, and 0 for the others")
        }
        let imputed = mask.imputed(rows.map(\.values), rows.map(\.conditions))
        if rows.count > 1, imputed.joined().allSatisfy({ $0 == imputed[0][0] }) {
            throw .unusable(
                source: "data.mask",
                problem: "the data have one value wherever it is 1; invert it, so that it is 0 for the padding")
        }
        if let known = mask.known, !configuration.teacher.isGiven,
            holdsWhereDrawn({ $0.conditions[known.place(ofEntry: $1)] == $0.values[$1] })
        {
            throw .unusable(
                source: "data.known",
                problem:
                    "it has the values that are to be generated; invert the mask if it is 1 for the known entries, or else set data.known to 0 where the mask is 1"
            )
        }
        return zip(imputed, rows).map { ($0, $1.conditions) }
    }

    /// The examples that a transform is learnt from.
    package func sampleIndices(of arrays: ArrayData) -> [Int] {
        let kind = configuration.data.transform
        if kind != .quantiles, kind.dividesEnergy { return slices(of: arrays, mostNumbers: 1 << 23) }
        // Ranks would give away the examples that the evaluation compares with.
        let split = split(count: arrays.count)
        if kind == .quantiles {
            let heldOut = Set(split.heldOut)
            return slices(of: arrays, mostNumbers: 1 << 26).filter { !heldOut.contains($0) }
        }
        let wanted = min(100_000, max(500, (1 << 23) / arrays.valueFields.width), mostSampled(of: arrays))
        guard wanted < split.training.count else { return split.training }
        // Even distances could have the period of the data.
        let order = SampleOrder(seed: 1, count: split.training.count)
        return (0..<wanted).map { split.training[order.sample(at: $0).index] }.sorted()
    }

    private func mostSampled(of arrays: ArrayData) -> Int {
        configuration.mostSampledExamples(width: arrays.valueFields.width + arrays.conditionFields.width)
    }

    /// The places of examples in at least 20 slices that are spread over all the data: 500, or more if they have fewer than
    /// `mostNumbers` numbers together, or fewer if they would take too much memory.
    func slices(of arrays: ArrayData, mostNumbers: Int) -> [Int] {
        let wanted = min(arrays.count, max(500, mostNumbers / arrays.valueFields.width), mostSampled(of: arrays))
        let length = min(500, max(1, wanted / 20))
        let slices = (wanted + length - 1) / length
        return (0..<slices).flatMap { number in
            let start = number * (arrays.count - length) / max(1, slices - 1)
            return start..<start + length
        }
    }

    /// A teacher knows the data only through the transform that it was trained with. Nil if its file has none.
    ///
    /// Throws: if it has learnt other columns.
    private func teachersTransform(for arrays: ArrayData, _ fields: ArrayTransform.Fields) throws -> ArrayTransform? {
        guard let transform = givenTransform else { return nil }
        /// A single array can have any name.
        func texts(_ fields: [Field]) -> [String] {
            fields.map {
                (fields.count > 1 ? $0.name : "\($0.width) numbers")
                    + ($0.words.map { " (\($0.listed(most: 100)))" } ?? "")
            }
        }
        let (own, learnt) = (
            texts(fields.values) + texts(fields.conditions),
            transform.fields.map { texts($0.values) + texts($0.conditions) }
        )
        guard learnt ?? own == own, transform.sizes == arrays.sizes,
            transform.conditionCount == fields.conditions.width,
            transform.fits(width: configuration.network.imageChannels, numberCount: configuration.network.numberCount)
        else {
            throw DataMismatch(
                found: "the columns \(own.listed())",
                wanted: "those of its teacher" + (learnt.map { ", \($0.listed())" } ?? ""),
                cure: "give data.values, data.conditions and data.transform as in the teacher's run")
        }
        return transform.completed(fields: fields, conditionRanges: try arrays.conditionRanges())
    }

    private func noteOnTeacher(
        _ transform: ArrayTransform, _ sample: [ArrayData.Row], _ indices: [Int], _ arrays: ArrayData
    ) -> [String] {
        do throws(ArrayFault) {
            _ = try transform.encoded(sample, sigmaData: sigmaData)
            return []
        } catch {
            guard case .lost(let value, let back) = error.problem, let example = error.example else { return [] }
            return [
                "the teacher's data had other values than these, and samples keep to those: \(value) in "
                    + "\(arrays.place(of: error, example: indices[example])) becomes \(back)"
            ]
        }
    }

    // MARK: - The run's files

    /// The files with the transformed examples.
    private func files(_ hashed: HashedTransform, count: Int) -> BatchFiles {
        BatchFiles(
            folder: layout.latents, origin: ["transform.sha256": hashed.sha256],
            batch: examplesPerFile(count: count, rowWidth: PreparedArrays.rowWidth(for: hashed.transform)), count: count
        ).keepingBatch
    }

    /// A file is made in memory, so it has at most 128 MiB.
    private func examplesPerFile(count: Int, rowWidth: Int) -> Int {
        min(max(1000, count / 100), max(1, (1 << 25) / rowWidth))
    }

    /// Writes what the tools that use the run later must know about its data.
    private func saveSource(_ arrays: ArrayData) throws {
        try FileManager.default.createDirectory(atPath: layout.latents, withIntermediateDirectories: true)
        let source = PreparedSource(count: arrays.count, form: arrays.form, legends: arrays.legends)
        try AtomicFile.write([UInt8](JSONEncoder.sorted().encode(source)), to: sourceFile)
    }

    package var savedSource: PreparedSource? {
        FileManager.default.contents(atPath: sourceFile).flatMap {
            try? JSONDecoder().decode(PreparedSource.self, from: $0)
        }
    }

    /// The examples that the run has kept; nil if it has not prepared all of them. It has if another stage has begun.
    func keptExamples() -> PreparedArrays? { hasLearnt ? try? preparedExamples() : nil }

    package var outline: (any ExampleSource)? { try? KeptArrays(prepared: preparedExamples(), absence: .notOpen) }

    /// All examples that the run has prepared.
    package func preparedExamples() throws(CheckpointError) -> PreparedArrays {
        let saved = try readTransform()
        guard let files = try files(saved, count: 1).asWritten() else { throw noPreparedArrays }
        return PreparedArrays(files, saved.transform, sigmaData: sigmaData)
    }

    private var noPreparedArrays: CheckpointError {
        .mismatch(path: configuration.run.folder, reason: "it has no arrays in latents, which the stage prepare writes")
    }

    /// The transform that the run has saved.
    ///
    /// Throws: if it has not prepared its data yet.
    package func savedTransform() throws(CheckpointError) -> ArrayTransform { try readTransform().transform }

    private func readTransform() throws(CheckpointError) -> HashedTransform {
        guard let json = FileManager.default.contents(atPath: transformFile) else { throw noPreparedArrays }
        guard let transform = try? JSONDecoder().decode(ArrayTransform.self, from: json),
            transform.isIntact
        else { throw .damaged(path: transformFile, reason: "it is not the JSON that the stage prepare wrote") }
        return HashedTransform(transform, json: json)
    }

    /// The saved transform. If it lacks them, it gets its names from the configuration, and the ranges of its conditions
    /// from the prepared examples, if these are still there.
    package func transform() throws(CheckpointError) -> ArrayTransform? {
        let transform = try savedTransform()
        guard transform.conditionColumns == nil, let prepared = try? preparedExamples(),
            let conditions = try? prepared.conditions(Array(0..<prepared.count))
        else { return transform }
        let ranges = conditions.reduce(into: ConditionRanges()) { $0.add($1) }
        return transform.completed(fields: fields(of: transform), conditionRanges: ranges.all)
    }

    /// The fields of a transform. One without names has one array of float32 as its values.
    package func fields(of transform: ArrayTransform) -> ArrayTransform.Fields {
        let data = configuration.data
        let names = data.source.simulatesArrays ? ["incident_energies"] : data.conditions.map(ArrayFile.fieldName)
        return transform.fields
            ?? .init(
                values: [
                    Field(
                        name: ArrayFile.fieldName(data.values.names.first ?? ""), sizes: transform.sizes, kind: .float32
                    )
                ],
                conditions: zip(names, transform.conditionWidths).map { Field(name: $0, sizes: [$1], kind: .float32) })
    }
}

extension ArrayData {
    fileprivate func conditionRanges() throws -> [ClosedRange<Double>] {
        var ranges = ConditionRanges()
        try forEachRow(0..<count, readsValues: false) { ranges.add($1.conditions) }
        return ranges.all
    }

    fileprivate func place(of fault: ArrayFault, example: Int) -> String {
        switch fault.place {
        case .value(let number): place(of: example, number: number, isCondition: false)
        case .condition(let number): place(of: example, number: number, isCondition: true)
        }
    }

    /// The error about an example or a whole array that a transform refuses.
    fileprivate func error(about fault: ArrayFault, example: Int?) -> DatasetError {
        .badArray(name: example.map { place(of: fault, example: $0) } ?? values[0].name, problem: "\(fault.problem)")
    }
}
