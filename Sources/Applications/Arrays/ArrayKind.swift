import DMDCoordination
package import DMDDatasets
package import DMDDiffusion
import DMDFiles
import DMDModels
import DMDONNX
package import DMDRuns
import DMDTensors
package import DMDTraining
import DMDTransforms
import Foundation

/// Tables, or arrays of numbers such as particle showers, and numbers that are known about each example.
package struct ArrayKind: DataKind {
    package let configuration: RunConfiguration

    package init(_ configuration: RunConfiguration) { self.configuration = configuration }

    package static func matches(_ configuration: RunConfiguration) -> Bool {
        switch configuration.data.source {
        case .showers: true
        case .digits, .mixture2d: false
        // The name of a file that is gone does not always tell.
        case .file(let path):
            ArrayFile.isAt(path)
                || !FileManager.default.fileExists(atPath: path)
                    && FileManager.default.fileExists(atPath: Self(configuration).transformFile)
        }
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
        ownKey("data.examples") { $0.examples == .files },
        ownKey("data.transform") { $0.transform != .auto && $0.transform != .linear },
        ownKey("data.whitening") { $0.whitening > 0 },
        ownKey("data.calorimeter") { !$0.calorimeter.isEmpty },
    ]

    private static let combinations: [ConfigurationRelation<RunConfiguration>] = [
        ConfigurationRelation("data.numeric", ["data.categorical"]) { run in
            run.data.table.numeric.first(where: run.data.table.categorical.contains)
                .map { "has \($0.onOneLine), as data.categorical has; name it in one of them" }
        },
        ConfigurationRelation("data.transform", ["data.calorimeter"]) {
            $0.data.transform.dividesEnergy && $0.data.calorimeter.isEmpty
                ? "\($0.data.transform.rawValue) needs the detector's layers in data.calorimeter" : nil
        },
        rule("data.transform", ["teacher.weights"]) {
            $0.teacher.isONNX == ($0.data.transform == .unchanged)
                ? nil
                : "is none for an ONNX teacher, which needs the numbers of its training, and only then; leave it out"
        },
        ConfigurationRelation("data.whitening", ["data.transform"]) {
            $0.data.whitening > 0 && ($0.data.transform.dividesEnergy || $0.teacher.isONNX || Self($0).keepsEarlierWays)
                ? "does not go with data.transform \($0.data.transform.rawValue) here; use auto, or leave it out" : nil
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
                ? "is for arrays that a U-Net or a transformer reads; set network.type to grid, adm, ddpmpp or dit, or leave it out"
                : nil
        },
    ]

    private static func ownKey(
        _ key: String, isSet: @escaping @Sendable (DataConfiguration) -> Bool
    ) -> ConfigurationRelation<RunConfiguration> {
        ConfigurationRelation(key, ["data.source"]) {
            isSet($0.data) && !matches($0)
                ? "is for arrays, such as those of an HDF5 file in data.source; leave it out" : nil
        }
    }

    /// The arrays say how many numbers the networks make.
    package static func readFiles(into configuration: inout RunConfiguration) throws(ConfigurationError) {
        let data = configuration.data
        guard matches(configuration) else {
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
            let arrays = try Self(configuration).openArrays()
            let sizes = arrays.sizes
            if let calorimeter, let problem = problem(of: calorimeter, for: arrays) {
                throw .badArray(name: arrays.values[0].name, problem: problem)
            }
            configuration.network.imageChannels = ArrayTransform.width(data.transform, sizes: sizes, parts: parts)
            // Files of showers have the cells in one row.
            let grid = configuration.network.backbone.family.readsArrays ? calorimeter?.grid : nil
            setNetwork(
                of: &configuration, sizes: grid ?? sizes,
                numberCount: ArrayTransform.numberCount(of: arrays.conditionFields))
            if configuration.network.readsMaps {
                configuration.network.conditionArrays = arrays.conditionFields.map(ConditionArray.init)
            }
            if configuration.run.defaults > 5 {
                try configuration.network.graph?.checkOrder(of: arrays.conditionFields)
            }
            try configuration.network.graph?.checkReads(arrays)
            if let grid, configuration.network.backbone == .rings, data.transform == .quantiles {
                configuration.network.imageChannels = grid.reduce(1, *)
                configuration.network.numberCount += LayerNumbers.count(in: grid)
            }
        } catch {
            throw .unusableFile(key: key, reason: "\(error)", status: error.exitStatus)
        }
    }

    /// Nil if an example has as many values as the detector has cells.
    private static func problem(of calorimeter: Calorimeter, for arrays: ArrayData) -> String? {
        let (cells, width) = (calorimeter.cellCount, arrays.valueFields.width)
        guard cells != width else { return nil }
        let fitting = Calorimeter.builtIn.first { $0.value.cellCount == width }
        return "\(ArrayTransformError.otherDetector(cells: cells, values: width))"
            + (fitting.map { " to \($0.key)" } ?? (arrays.count == cells ? ", or set data.examples to last" : ""))
    }

    /// Sets the networks' input dimensions for arrays of these sizes. The number of values depends on the transform too, and is
    /// `data.imageChannels`.
    static func setNetwork(of configuration: inout RunConfiguration, sizes: [Int], numberCount: Int) {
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
            arrays = ArrayExamples(arrays: try openArrays())
        } catch {
            guard error.exitStatus == .inputMissing, let kept = keptExamples() else { throw error }
            arrays = KeptArrays(prepared: kept, absence: error)
        }
        guard arrays.count > 1 else {
            throw DataMismatch(
                found: "a single example", wanted: "at least 2, one of them for the evaluation", cure: "add examples")
        }
        return arrays
    }

    /// Opens the arrays with the examples and their conditions.
    private func openArrays() throws(DatasetError) -> ArrayData {
        let data = configuration.data
        guard case .file(let path) = data.source else {
            return ArrayData(values: data.showers.showers, conditions: [data.showers.incidentEnergies])
        }
        try data.table.checkApply(to: path)
        return try ArrayData(
            path: path, values: data.values.names, conditions: data.conditions, layout: data.examples,
            order: keepsEarlierWays ? .characters : .numbers, hints: configuration.tableHints)
    }

    /// True for a run that a version up to 4662535 began. It keeps that version's order of files and its transform, also if it has
    /// to prepare its data again.
    var keepsEarlierWays: Bool { configuration.run.defaults <= 4 && configuration.data.transform != .auto }

    package let isPrepared = true

    package func observables(of examples: any ExampleSource, sample: [[Float]]) -> any ExampleObservables {
        observables((examples as? PreparedArrays)?.transform, sample: sample)
    }

    /// Benchmarks have no transform.
    func observables(_ transform: ArrayTransform?, sample: [[Float]] = []) -> any ExampleObservables {
        let network = configuration.network
        return network.backbone == .rings
            ? LayerObservables(grid: network.arraySizes, transform?.layerQuantiles, sigmaData: sigmaData)
            : ShapeObservables(network, decoding: transform?.decoding(sigmaData: sigmaData), sample: sample)
    }

    /// The numbers that stand for `data.conditions` in comparisons.
    var givenNumberCount: Int {
        let network = configuration.network
        return network.conditionArrays.map { ConditionSummary($0).count } ?? network.numberCount
            - (network.backbone == .rings ? LayerNumbers.count(in: network.arraySizes) : 0)
    }

    package func heldOut(beside examples: any ExampleSource) throws -> (any ExampleSource)? {
        let all = try preparedExamples()
        return all.only(members(of: all.count, heldOut: true))
    }

    /// One example in five is held out: no network learns it, and the evaluation compares with it. All runs have the same
    /// split, because the teacher may come from another run.
    func split(count: Int) -> HeldOutSplit { HeldOutSplit(count: count, seed: 1) }

    /// One side of that split.
    func members(of count: Int, heldOut: Bool) -> Subset {
        Subset(
            bitmap: RunCache(configuration).bytes("split of \(count), held out: \(heldOut)") {
                let split = split(count: count)
                return Subset.bitmap(of: heldOut ? split.heldOut : split.training, below: count)
            })
    }
}

extension DataConfiguration {
    /// Why `source` cannot have the arrays that other keys name. Nil if none are named, or if it is no file.
    fileprivate var problemOfArrays: String? {
        guard case .file(let path) = source, !(values.names.isEmpty && conditions.isEmpty) else { return nil }
        guard FileManager.default.fileExists(atPath: path), !DataFile.isFolder(path) else { return nil }
        return
            "\(path) is not a file of arrays, but data.values and data.conditions name some; save them as CSV, HDF5, "
            + "NetCDF, npy or npz, or leave these keys out"
    }

    /// The built-in showers, in the detector that is named. All runs get the same ones, as from a file.
    fileprivate var showers: SimulatedShowers {
        calorimeter == "electrons"
            ? SimulatedShowers(.electrons, count: 30_000, seed: 1)  // each has 18 times as many cells
            : SimulatedShowers(.photons, count: 100_000, seed: 1)
    }

    /// The detector that the values come from, or nil for other data.
    package func openCalorimeter() throws(DatasetError) -> Calorimeter? {
        if calorimeter.isEmpty { return nil }
        if let known = Calorimeter.builtIn[calorimeter] { return known }
        return try Calorimeter(path: calorimeter)
    }
}
