package import DMDConfiguration
package import DMDCoordination
package import DMDDatasets
package import DMDDiffusion
package import DMDFiles
package import DMDModels
import DMDONNX
package import DMDRules
package import DMDRuns
import DMDTensors
import DMDTraining
package import DMDTransforms
import Foundation

/// What tables and all arrays of numbers have in common: they are read, transformed, and judged by observables.
///
/// The defaults suit any array. A field that knows more about its examples replaces some of them.
package protocol ArrayKind: KindWithRules {
    /// Opens the arrays with the examples and their conditions.
    func openArrays() throws(DatasetError) -> ArrayData

    /// The cells that the values are; nil for other values.
    func detector(of arrays: ArrayData) throws -> ArrayTransform.Detector?

    /// What people should know about a sample of the data under a new transform. Throws: if the run cannot learn them.
    func notes(on sample: [ArrayData.Row], of arrays: ArrayData, _ transform: ArrayTransform) throws -> [Note]

    /// What the losses compare. Benchmarks have no transform.
    func observables(_ transform: ArrayTransform?, sample: [[Float]]) -> any ExampleObservables

    /// The numbers that stand for `data.conditions` in comparisons.
    var givenNumberCount: Int { get }

    func judgedObservables(of arrays: any ExampleSource) throws -> any ArrayObservables

    /// The shape that the data have, whichever the networks see. Nil for rows.
    func judgedShape(of arrays: any ExampleSource) throws -> ExampleShape?
}

/// Tables, series, maps and volumes, and numbers that are known about each example.
package struct PlainArrayKind: ArrayKind {
    package let configuration: RunConfiguration

    package init(_ configuration: RunConfiguration) { self.configuration = configuration }

    /// True for all arrays, so it comes after the kinds that know more.
    package static func matches(_ configuration: RunConfiguration) -> Bool {
        guard case .file(let path) = configuration.data.source else { return configuration.data.source.simulatesArrays }
        // The name of a file that is gone does not always tell.
        return ArrayFile.isAt(path) || ArrayFile.mayBeTable(path) && !configuration.data.table.statedKeys.isEmpty
            || !FileManager.default.fileExists(atPath: path)
                && FileManager.default.fileExists(atPath: Self(configuration).transformFile)
    }

    package static let relations: [ConfigurationRelation<RunConfiguration>] = ownKeys + tableKeys + combinations

    private static let tableKeys = TableHints.keys.map { key in
        ConfigurationRelation<RunConfiguration>(key, ["data.source"]) {
            $0.data.table.statedKeys.contains(key) && !matches($0)
                ? "is for a table of text, such as a .csv file in data.source; leave it out" : nil
        }
    }

    private static let ownKeys = [
        ownKey("data.values") { !$0.values.names.isEmpty },
        ownKey("data.conditions") { !$0.conditions.isEmpty },
        ownKey("data.mask") { !$0.mask.isEmpty },
        ownKey("data.examples") { $0.examples == .files },
        ownKey("data.transform") { $0.transform != .auto && $0.transform != .linear },
        ownKey("data.whitening") { $0.whitening > 0 },
    ]

    private static let combinations: [ConfigurationRelation<RunConfiguration>] = [
        ConfigurationRelation("data.numeric", ["data.categorical"]) { run in
            run.data.table.numeric.first(where: run.data.table.categorical.contains)
                .map { "has \($0.onOneLine), as data.categorical has; name it in one of them" }
        },
        ConfigurationRelation("data.transform", ["teacher.weights"]) {
            !matches($0) || $0.teacher.isONNX == ($0.data.transform == .unchanged)
                ? nil
                : "is none for an ONNX teacher, which needs the numbers of its training, and only then; leave it out"
        },
        ConfigurationRelation("data.whitening", ["data.transform"]) {
            $0.data.whitening > 0 && ($0.data.transform.dividesEnergy || $0.teacher.isONNX)
                ? "does not go with data.transform \($0.data.transform.rawValue) here; use auto, or leave it out" : nil
        },
        ConfigurationRelation("data.transform", ["network.type", "network.prediction", "data.mask", "distil.features"])
        {
            $0.data.transform == .table
                && ($0.network.backbone != .mlp || $0.network.prediction != .edm || !$0.data.mask.isEmpty
                    || !$0.distil.features.isEmpty)
                ? "is table only for network.type mlp and network.prediction edm, without data.mask and distil.features; use auto"
                : nil
        },
        ConfigurationRelation("data.known", ["data.mask"]) {
            $0.data.mask.isEmpty && !$0.data.known.isEmpty ? "needs data.mask, which says where its values hold" : nil
        },
        ConfigurationRelation("data.mask", ["data.transform", "data.whitening", "data.calorimeter"]) {
            !$0.data.mask.isEmpty
                && ($0.data.whitening > 0 || !$0.data.calorimeter.isEmpty)
                ? "does not go with data.whitening or data.calorimeter; leave these out" : nil
        },
        ConfigurationRelation("teacher.samples", ["teacher.weights", "data.source"]) {
            $0.teacher.samples.isEmpty || $0.teacher.isONNX && matches($0)
                ? nil : "is for an ONNX teacher of arrays; leave it out"
        },
        ConfigurationRelation("data.periodicAxis", ["data.source", "network.type"]) {
            $0.network.periodicAxis > 0 && $0.network.arraySizes.isEmpty
                ? "is for arrays that a U-Net or a transformer reads; set network.type to grid, adm, ddpmpp or dit, or leave it out"
                : nil
        },
    ]

    /// Refuses a key for other data than arrays.
    package static func ownKey(
        _ key: String, isSet: @escaping @Sendable (DataConfiguration) -> Bool
    ) -> ConfigurationRelation<RunConfiguration> {
        ConfigurationRelation(key, ["data.source"]) {
            isSet($0.data) && !matches($0)
                ? "is for arrays, such as those of an HDF5 file in data.source; leave it out" : nil
        }
    }
}

extension ArrayKind {
    /// The arrays say how many numbers the networks make.
    package static func readFiles(into configuration: inout RunConfiguration) throws(ConfigurationError) {
        do throws(DatasetError) {
            let arrays = try Self(configuration).openArrays()
            let layout = try Self(configuration).tableLayout(for: arrays)
            configuration.network.classShares = layout?.classShares
            try setNetwork(of: &configuration, for: arrays, sizes: layout.map { [$0.width] } ?? arrays.sizes)
            if let layout { configuration.network.numberCount = layout.numberCount(of: arrays.conditionFields) }
        } catch {
            throw .unusableFile(key: "data.source", reason: "\(error)", status: error.exitStatus)
        }
    }

    /// Lets the networks make these arrays, which they see with `sizes`. Throws: if a given teacher reads others.
    package static func setNetwork(of configuration: inout RunConfiguration, for arrays: ArrayData, sizes: [Int])
        throws(DatasetError)
    {
        configuration.network.imageChannels = sizes.reduce(1, *)
        setNetwork(
            of: &configuration, sizes: sizes, numberCount: ArrayTransform.numberCount(of: arrays.conditionFields))
        if configuration.network.readsMaps {
            configuration.network.conditionArrays = arrays.conditionFields.map(ConditionArray.init)
        }
        try configuration.useConditions(arrays.conditionFields, exampleSizes: arrays.sizes)
        try configuration.network.graph?.checkReads(values: arrays.valueFields)
    }

    /// Sets the networks' input dimensions for arrays of these sizes. The number of values depends on the transform too, and is
    /// `data.imageChannels`.
    package static func setNetwork(of configuration: inout RunConfiguration, sizes: [Int], numberCount: Int) {
        configuration.network.resolution = 1
        configuration.network.classes = 1
        configuration.network.conditional = false
        configuration.network.numberCount = numberCount
        configuration.network.arraySizes = configuration.network.backbone == .mlp ? [] : sizes
    }

    package func open() throws -> any ExampleSource { try openOriginals() }

    func openOriginals() throws -> any OriginalArrays {
        let arrays: any OriginalArrays
        do throws(DatasetError) {
            let found = try openArrays()
            if configuration.data.isLearnt { try checkGivesPreparedExamples(found) }
            arrays = ArrayExamples(arrays: found)
        } catch {
            guard error.exitStatus == .inputMissing || configuration.data.isLearnt, let kept = keptExamples() else {
                throw error
            }
            arrays = KeptArrays(prepared: kept, absence: error)
        }
        guard arrays.count > 1 else {
            throw DataMismatch(
                found: "a single example", wanted: "at least 2, one of them for the evaluation", cure: "add examples")
        }
        return arrays
    }

    package func openArrays() throws(DatasetError) -> ArrayData {
        let data = configuration.data
        guard case .file(let path) = data.source else { preconditionFailure("ArrayKind: \(data.source) is no file") }
        try data.table.checkApply(to: path)
        var arrays = try openArrays(at: path)
        try protect(&arrays)
        return arrays
    }

    /// Reads files as it reads the data's.
    func openArrays(at path: String) throws(DatasetError) -> ArrayData {
        let data = configuration.data
        var arrays = try ArrayData(
            path: path, values: data.values.names, conditions: data.conditions, layout: data.examples,
            hints: configuration.tableHints)
        arrays.allowsGaps = data.transform == .table
        if !data.mask.isEmpty { try arrays.useMask(data.mask, known: data.known) }
        return arrays
    }

    package var isPrepared: Bool { true }
    package func detector(of arrays: ArrayData) -> ArrayTransform.Detector? { nil }
    package func notes(on sample: [ArrayData.Row], of arrays: ArrayData, _ transform: ArrayTransform) -> [Note] {
        if let table = transform.table { return table.notes(fields(of: transform)).map(Note.routine) }
        guard configuration.data.transform == .pixels, case .columns(let curves) = transform.scaling else { return [] }
        let ranges = curves.ranges(at: 0)
        return ranges.count > 1 ? ["the data have a mask: \(Shades.note(on: ranges, NumberText.figure))"] : []
    }

    package func observables(of examples: any ExampleSource, sample: [[Float]]) -> any ExampleObservables {
        observables((examples as? PreparedArrays)?.transform, sample: sample)
    }

    package func observables(_ transform: ArrayTransform?, sample: [[Float]]) -> any ExampleObservables {
        ShapeObservables(configuration.network, decoding: transform?.decoding(sigmaData: sigmaData), sample: sample)
    }

    package func decodingToUnits(of examples: any ExampleSource) throws -> ShapeObservables.Decoding? {
        guard let transform = (examples as? PreparedArrays)?.transform else { return nil }
        if let decoding = transform.decodingToUnits(sigmaData: sigmaData) { return decoding }
        throw DataMismatch(
            found: "a transform without a gradient", wanted: "one for distil.features",
            cure: "begin a new run with data.transform auto")
    }

    package var givenNumberCount: Int {
        configuration.network.conditionArrays.map { ConditionSummary($0).count } ?? configuration.network.numberCount
    }

    /// One example in five is held out: no network learns it, and the evaluation compares with it. All runs have the same
    /// split, because the teacher may come from another run.
    package func split(count: Int) -> HeldOutSplit { HeldOutSplit(count: count, seed: 1) }

    /// The training examples of that split.
    func trainingMembers(of count: Int) -> Subset {
        Subset(
            bitmap: RunCache(configuration).bytes("split of \(count), held out: false") {
                Subset.bitmap(of: split(count: count).training, below: count)
            })
    }
}

extension RunConfiguration {
    /// Gives the network its mask among these conditions. Throws: if they do not fit the mask, or an ONNX teacher.
    package mutating func useConditions(_ fields: [Field], exampleSizes sizes: [Int]) throws(DatasetError) {
        guard let graph = network.graph else {
            // Our own networks get a number for each class, and have 0 in place of known values.
            let encoded = fields.map { Field(name: $0.name, sizes: ConditionArray($0).sizes) }
            network.mask =
                data.mask.isEmpty ? nil : try EntryMask(data.mask, known: "", among: encoded, exampleSizes: sizes)
            return
        }
        let (names, width) = (data.maskNames.map(ArrayFile.fieldName), graph.conditions.reduce(0) { $0 + $1.width })
        let unread = zip(fields, fields.ranges).filter { $1.lowerBound >= width && names.contains($0.name) }.map(\.0)
        let read = fields.filter { !unread.contains($0) }
        try graph.checkReads(conditions: read)
        network.maskFields = unread.isEmpty ? nil : unread
        network.mask =
            data.mask.isEmpty ? nil : try EntryMask(data.mask, known: data.known, among: fields, exampleSizes: sizes)
    }
}

extension DataConfiguration {
    /// Why `source` cannot have the arrays that other keys name. Nil if none are named, or if it is no file.
    package var problemOfArrays: String? {
        guard case .file(let path) = source, !(values.names.isEmpty && conditions.isEmpty) else { return nil }
        guard FileManager.default.fileExists(atPath: path), !DataFile.isFolder(path) else { return nil }
        return
            "\(path) is not a file of arrays, but data.values and data.conditions name some; save them as CSV, HDF5, "
            + "NetCDF, npy or npz, or leave these keys out"
    }

}
