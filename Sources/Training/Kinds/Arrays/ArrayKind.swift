import DMDCoordination
package import DMDDatasets
import DMDFiles
import DMDModels
package import DMDRuns
import DMDTensors
import Foundation

/// Arrays of numbers, such as particle showers, and numbers that are known about each example.
package struct ArrayKind: DataKind {
    package let configuration: RunConfiguration

    package init(_ configuration: RunConfiguration) { self.configuration = configuration }

    package static func matches(_ configuration: RunConfiguration) -> Bool { configuration.data.holdsArrays }

    package static let relations: [ConfigurationRelation<RunConfiguration>] = ownKeys + combinations

    private static let ownKeys = [
        ownKey("data.values") { !$0.values.isEmpty },
        ownKey("data.conditions") { !$0.conditions.isEmpty },
        ownKey("data.examples") { $0.examples == .files },
        ownKey("data.transform") { $0.transform != .linear },
        ownKey("data.calorimeter") { !$0.calorimeter.isEmpty },
    ]

    private static let combinations: [ConfigurationRelation<RunConfiguration>] = [
        ConfigurationRelation("data.transform", ["data.calorimeter"]) {
            $0.data.transform.dividesEnergy && $0.data.calorimeter.isEmpty
                ? "\($0.data.transform.rawValue) needs the detector's layers in data.calorimeter" : nil
        },
        ConfigurationRelation("data.calorimeter", ["data.source", "data.conditions"]) {
            $0.data.calorimeter.isEmpty || $0.data.source == .showers || !$0.data.conditions.isEmpty
                ? nil : "needs the energy of each particle; name its array in data.conditions"
        },
        rule("network.type", ["data.source", "data.transform"]) {
            $0.network.seesArraysAsImages && $0.data.transform.dividesEnergy
                ? "\($0.network.backbone.rawValue) does not go with data.transform \($0.data.transform.rawValue); use mlp or dit"
                : nil
        },
        ConfigurationRelation("data.periodicAxis", ["data.source", "network.type"]) {
            $0.network.periodicAxis > 0 && $0.network.arraySizes.isEmpty
                ? "is for arrays that a U-Net or a transformer reads; set network.type to adm, ddpmpp or dit, or leave it out"
                : nil
        },
    ]

    private static func ownKey(
        _ key: String, isSet: @escaping @Sendable (DataConfiguration) -> Bool
    ) -> ConfigurationRelation<RunConfiguration> {
        ConfigurationRelation(key, ["data.source"]) {
            isSet($0.data) && !$0.data.holdsArrays
                ? "is for arrays, such as those of an HDF5 file in data.source; leave it out" : nil
        }
    }

    /// The arrays say how many numbers the networks make.
    package static func readFiles(into configuration: inout RunConfiguration) throws(ConfigurationError) {
        let data = configuration.data
        guard data.holdsArrays else {
            if let problem = data.problemOfArrays {
                throw .unusableFile(key: "data.source", reason: problem, status: .badConfiguration)
            }
            return
        }
        var key = "data.calorimeter"
        do throws(DatasetError) {
            let calorimeter = try data.openCalorimeter()
            let parts = calorimeter?.layers.map(\.cellCount) ?? []
            key = "data.source"
            let arrays = try data.openArrays()
            let sizes = Array(arrays.values.sizes.dropFirst())
            configuration.network.imageChannels = ArrayTransform.width(data.transform, sizes: sizes, parts: parts)
            // Files of showers have the cells in one row.
            let grid = configuration.network.backbone.family.readsArrays ? calorimeter?.grid : nil
            let axes = grid.flatMap { $0.reduce(1, *) == sizes.reduce(1, *) ? $0 : nil }
            setNetwork(of: &configuration, sizes: axes ?? sizes, conditionCount: arrays.conditionWidth)
        } catch {
            throw .unusableFile(key: key, reason: "\(error)", status: error.exitStatus)
        }
    }

    /// Sets the networks' input dimensions for arrays of these sizes. The number of values depends on the transform too, and is
    /// `data.imageChannels`.
    static func setNetwork(of configuration: inout RunConfiguration, sizes: [Int], conditionCount: Int) {
        configuration.network.resolution = 1
        configuration.network.classes = 1
        configuration.network.conditional = false
        configuration.network.numberCount = conditionCount
        configuration.network.arraySizes = configuration.network.backbone == .mlp ? [] : sizes
    }

    package func open() throws -> any ExampleSource {
        let arrays: any ExampleSource
        do throws(DatasetError) {
            arrays = ArrayExamples(arrays: try configuration.data.openArrays())
        } catch {
            guard error.exitStatus == .inputMissing, let kept = try keptExamples() else { throw error }
            arrays = kept
        }
        guard arrays.count > 1 else {
            throw DataMismatch(
                found: "a single example", wanted: "at least 2, one of them for the evaluation", cure: "add examples")
        }
        return arrays
    }

    package let isPrepared = true

    package func notes(on source: any ExampleSource) throws -> [String] {
        let sample = try source.examples(sampleIndices(of: source, mostNumbers: 1 << 21))
        var bounds = ArrayBounds()
        bounds.add(sample)
        return [
            description(of: source, bounds, isComplete: sample.count >= source.count), doubt(about: source),
            try noteOnFigures(of: source),
        ].compactMap(\.self)
    }

    package func findings(on examples: any ExampleSource) -> [Finding] {
        let sizes = (examples as? PreparedArrays)?.sizes.map(NumberText.count).joined(separator: " x ")
        return [
            Finding(
                .ok, "arrays",
                "\(counted(examples.count, "example")) \(sizes.map { "of \($0) numbers " } ?? "")to learn from")
        ]
    }

    package func findings(beforePreparationOf source: any ExampleSource) -> [Finding] {
        do {
            let bounds = try check(source)
            let count = max(1, min(source.count, 1000, (1 << 22) / source.elementCount))
            let note = try noteOnFigures(of: source)
            return [
                DataCheck.arrays(
                    description(of: source, bounds, isComplete: true),
                    sample: try source.examples(Array(0..<count)).pixels,
                    isLinear: configuration.data.transform == .linear, doubt: doubt(about: source))
            ] + (note.map { [Finding(.warning, "evaluation", $0)] } ?? [])
        } catch {
            return [Finding(.failed, "arrays", "\(error)")]
        }
    }

    /// What an example is, with the least and the greatest number of each array.
    private func description(of source: any ExampleSource, _ bounds: ArrayBounds, isComplete: Bool) -> String {
        func range(_ bounds: ClosedRange<Float>?) -> String {
            guard let bounds else { return "without finite numbers" }
            return "from \(NumberText.figure(Double(bounds.lowerBound))) to "
                + NumberText.figure(Double(bounds.upperBound))
        }
        guard let arrays = (source as? ArrayExamples)?.arrays else { return counted(source.count, "example") }
        var first = 0
        let conditions = zip(configuration.data.conditionNames, arrays.conditions).map { name, array in
            defer { first += array.width }
            let parts = bounds.conditions[first..<first + array.width].compactMap { $0 }
            let whole = parts.dropFirst().reduce(parts.first) { whole, part in
                whole.map { min($0.lowerBound, part.lowerBound)...max($0.upperBound, part.upperBound) }
            }
            return "\(name)\(array.width == 1 ? "" : " (\(array.width) numbers)") \(range(whole))"
        }
        return arrays.summary + "; values \(range(bounds.values))"
            + (conditions.isEmpty ? "" : "; conditions: " + conditions.joined(separator: ", "))
            + (isComplete ? "" : " (in a sample)")
    }

    private func doubt(about source: any ExampleSource) -> String? { (source as? ArrayExamples)?.arrays.doubt }

    /// One example in five is held out: no network learns it, and the evaluation compares with it. All runs have the same
    /// split, because the teacher may come from another run.
    func split(count: Int) -> HeldOutSplit { HeldOutSplit(count: count, seed: 1) }
}

extension DataConfiguration {
    fileprivate var holdsArrays: Bool {
        switch source {
        case .showers: true
        case .file(let path): ArrayFile.isAt(path)
        case .digits, .mixture2d: false
        }
    }

    /// Why `source` cannot have the arrays that other keys name. Nil if none are named, or if it is no file.
    fileprivate var problemOfArrays: String? {
        guard case .file(let path) = source, !(values.isEmpty && conditions.isEmpty) else { return nil }
        guard FileManager.default.fileExists(atPath: path), !DataFile.isFolder(path) else { return nil }
        return "\(path) is not a file of arrays, but data.values and data.conditions name some; save them as HDF5, "
            + "NetCDF, npy or npz, or leave these keys out"
    }

    /// The built-in showers, in the detector that is named. All runs get the same ones, as from a file.
    private var showers: SimulatedShowers {
        calorimeter == "electrons"
            ? SimulatedShowers(.electrons, count: 30_000, seed: 1)  // each has 18 times as many cells
            : SimulatedShowers(.photons, count: 100_000, seed: 1)
    }

    /// Opens the arrays with the examples and their conditions.
    func openArrays() throws(DatasetError) -> ArrayData {
        guard case .file(let path) = source else {
            return ArrayData(values: showers.showers, conditions: [showers.incidentEnergies])
        }
        return try ArrayData.open(path: path, values: values, conditions: conditions, layout: examples)
    }

    /// The detector that the values come from, or nil for other data.
    func openCalorimeter() throws(DatasetError) -> Calorimeter? {
        switch calorimeter {
        case "": nil
        case "photons": .photons
        case "electrons": .electrons
        default: try Calorimeter(path: calorimeter)
        }
    }

    /// The names of the arrays with conditions. A file is called the same from every folder.
    var conditionNames: [String] {
        if source == .showers { return ["incident_energies"] }
        return conditions.map { $0.lowercased().hasSuffix(".npy") ? ($0 as NSString).lastPathComponent : $0 }
    }
}

/// Presents arrays as images: each example is an image of one pixel, and its conditions are the image's numbers.
struct ArrayExamples: ExampleSource {
    let arrays: ArrayData

    var height: Int { 1 }
    var width: Int { 1 }
    var channels: Int { arrays.values.width }
    var classCount: Int { 1 }
    var count: Int { arrays.count }
    var labels: [Int] { [Int](repeating: 0, count: count) }
    var memoryByteCount: Int { 0 }

    func examples(_ indices: [Int]) throws(DatasetError) -> LabelledImages {
        var (values, conditions): ([Float], [[Float]]) = ([], [])
        // One read returns a whole range of neighbours.
        var start = 0
        while start < indices.count {
            var end = start + 1
            while end < indices.count && indices[end] == indices[end - 1] + 1 { end += 1 }
            let part = try arrays.examples(indices[start]..<indices[end - 1] + 1)
            values += part.values
            conditions += part.conditions
            start = end
        }
        return LabelledImages(
            pixels: values, labels: indices.map { _ in 0 }, numbers: conditions, height: 1, width: 1,
            channels: channels, classCount: 1)
    }
}
