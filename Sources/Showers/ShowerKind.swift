import DMDArrays
package import DMDConfiguration
package import DMDCoordination
package import DMDDatasets
package import DMDDiffusion
import DMDFiles
import DMDModels
package import DMDRuns
import DMDTraining
package import DMDTransforms

/// The energies that particles leave in the cells of a calorimeter. The first condition is the energy of the particle.
///
/// The built-in showers may come without `data.calorimeter`. They are then learnt and judged as any array.
package struct ShowerKind: ArrayKind {
    package let configuration: RunConfiguration

    package init(_ configuration: RunConfiguration) { self.configuration = configuration }

    var plain: PlainArrayKind { PlainArrayKind(configuration) }
    /// True if the energies of the layers are drawn, and a `RingNetwork` only fills in their cells.
    var hasRings: Bool { configuration.network.backbone == .rings }

    package static func matches(_ configuration: RunConfiguration) -> Bool {
        let data = configuration.data
        return (data.source == .showers || !data.calorimeter.isEmpty || data.transform.dividesEnergy)
            && PlainArrayKind.matches(configuration)
    }

    package static let relations: [ConfigurationRelation<RunConfiguration>] = [
        PlainArrayKind.ownKey("data.calorimeter") { !$0.calorimeter.isEmpty },
        ConfigurationRelation("data.transform", ["data.calorimeter"]) {
            $0.data.transform.dividesEnergy && $0.data.calorimeter.isEmpty
                ? "\($0.data.transform.rawValue) needs the detector's layers in data.calorimeter" : nil
        },
        ConfigurationRelation("data.calorimeter", ["data.source", "data.conditions"]) {
            $0.data.calorimeter.isEmpty || $0.data.source == .showers || !$0.data.conditions.isEmpty
                ? nil : "needs the energy of each particle; name its array in data.conditions"
        },
        ConfigurationRelation("network.type", ["data.source", "data.transform"]) {
            $0.network.seesArraysAsImages && $0.data.transform.dividesEnergy
                ? "\($0.network.backbone.rawValue) does not go with data.transform \($0.data.transform.rawValue); use mlp or dit"
                : nil
        },
    ]

    package var noun: ExampleNoun { configuration.data.calorimeter.isEmpty ? plain.noun : ExampleNoun("shower") }

    // MARK: - Reading

    func openCalorimeter() throws(DatasetError) -> Calorimeter? {
        let name = configuration.data.calorimeter
        if let known = Calorimeter.builtIn[name] { return known }
        return name.isEmpty ? nil : try Calorimeter(path: name)
    }

    /// All runs get the same built-in showers, as from a file.
    package func openArrays() throws(DatasetError) -> ArrayData {
        guard configuration.data.source == .showers else { return try plain.openArrays() }
        let simulated =
            configuration.data.calorimeter == "electrons"
            ? SimulatedShowers(.electrons, count: 30_000, seed: 1)  // each has 18 times as many cells
            : SimulatedShowers(.photons, count: 100_000, seed: 1)
        return ArrayData(values: simulated.showers, conditions: [simulated.incidentEnergies])
    }

    package static func readFiles(into configuration: inout RunConfiguration) throws(ConfigurationError) {
        let (kind, transform) = (Self(configuration), configuration.data.transform)
        var key = "data.calorimeter"
        do throws(DatasetError) {
            let calorimeter = try kind.openCalorimeter()
            key = "data.source"
            let arrays = try kind.openArrays()
            if let calorimeter, let problem = problem(of: calorimeter, for: arrays) {
                throw .badArray(name: arrays.values[0].name, problem: problem)
            }
            // Files of showers have the cells in one row.
            let grid = configuration.network.backbone.family.readsArrays ? calorimeter?.grid : nil
            try setNetwork(of: &configuration, for: arrays, sizes: grid ?? arrays.sizes)
            if let grid, kind.hasRings, transform == .quantiles {
                configuration.network.numberCount += LayerNumbers.count(in: grid)
            } else {
                let parts = calorimeter?.layers.map(\.cellCount) ?? []
                configuration.network.imageChannels = ArrayTransform.width(transform, sizes: arrays.sizes, parts: parts)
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
        return "\(DetectorError.otherDetector(cells: cells, values: width))"
            + (fitting.map { " to \($0.key)" } ?? (arrays.count == cells ? ", or set data.examples to last" : ""))
    }

    // MARK: - Learning

    package func detector(of arrays: ArrayData) throws -> ArrayTransform.Detector? {
        try openCalorimeter().map { calorimeter in
            ArrayTransform.Detector(
                parts: calorimeter.layers.map(\.cellCount), rings: calorimeter.layers.map { $0.radii.count - 1 },
                grid: calorimeter.grid, isReversed: arrays.hasReversedAxes, drawsLayers: hasRings)
        }
    }

    package func observables(_ transform: ArrayTransform?, sample: [[Float]]) -> any ExampleObservables {
        guard hasRings else { return plain.observables(transform, sample: sample) }
        return LayerObservables(grid: configuration.network.arraySizes, transform?.layerQuantiles, sigmaData: sigmaData)
    }

    package var givenNumberCount: Int {
        plain.givenNumberCount - (hasRings ? LayerNumbers.count(in: configuration.network.arraySizes) : 0)
    }

    /// Throws: if the first condition is no energy, or if a U-Net would get axes in another order than it was built for.
    package func notes(on sample: [ArrayData.Row], of arrays: ArrayData, _ transform: ArrayTransform) throws -> [Note] {
        guard let calorimeter = try openCalorimeter() else { return [] }
        func text(_ sizes: [Int]) -> String { sizes.map(String.init).joined(separator: " x ") }
        if transform.conditionLimits[0].range?.lowerBound ?? 1 <= 0 {
            throw DatasetError.badArray(name: arrays.conditions[0].name, problem: "\(DetectorError.noEnergy)")
        }
        var notes: [Note] = []
        if transform.cellPlaces != nil {
            let fact =
                "the showers have \(text(arrays.sizes)) cells, the detector \(text(calorimeter.grid ?? [])) layers, angles and radii"
            guard !configuration.network.seesArraysAsImages else {
                throw DatasetError.badArray(
                    name: arrays.values[0].name,
                    problem: "\(fact); save them in that order, or use network.type mlp or dit")
            }
            notes.append(.routine("\(fact); their axes are turned into that order, and those of samples back"))
        }
        let network = configuration.network
        if hasRings, !network.knowsAngles,
            !ShowerSymmetry(of: sample.map { transform.inDetectorOrder($0.values) }, grid: network.arraySizes).turns
        {
            notes.append(
                "the showers prefer some angles, but those of the network will not; set network.knowsAngles to true")
        }
        let share = Self.visibleShare(of: sample)
        if !Self.plausibleShares.contains(share) {
            notes.append(
                "warning: the cells have \(NumberText.figure(share)) times \(arrays.conditionFields[0].name.onOneLine); check that the first of data.conditions is the particle's energy, and that both have one unit, such as MeV"
            )
        }
        if let threshold = calorimeter.challengeThreshold.map(Double.init) {
            let hits = sample.lazy.flatMap(\.values).filter { $0 > 0 }
            if hits.filter({ $0 < threshold }).reduce(0, +) > 0.01 * hits.reduce(0, +) {
                notes.append(
                    "warning: over 1% of the energy is in cells below \(NumberText.figure(threshold)) MeV, which the evaluation empties in this detector; if the data are in GeV, multiply them by 1000"
                )
            }
        }
        let limit = Double(transform.negligible ?? 0)
        if sample.contains(where: { $0.values.contains { 0 < $0 && $0 < limit } }) {
            notes.append("cells below \(NumberText.figure(limit)) count as empty")
        }
        return notes
    }

    /// A sampling calorimeter sees a few hundredths of the energy. A thousandth is a wrong unit.
    static let plausibleShares = 0.002...2.0

    /// The median of the showers' energies, divided by those of their particles.
    static func visibleShare(of showers: [ArrayData.Row]) -> Double {
        showers.map { $0.values.reduce(0, +) / $0.conditions[0] }.sorted()[showers.count / 2]
    }
}
