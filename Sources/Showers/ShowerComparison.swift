package import DMDCoordination
import DMDDatasets
import DMDEvaluation
import DMDFiles
import Glibc

/// The CaloChallenge's figures of some showers against held-out ones: `calochallenge` in `evaluation.json`.
package struct ChallengeFigures: Codable, Sendable, Equatable {
    package let aucOfCells: Double, aucOfFeatures: Double
    @OrNull package var fpd: Double?
    package let kpd: Double
    /// The separation power of each histogram, by its title.
    package let separations: [String: Double]

    private enum CodingKeys: String, CodingKey {
        case aucOfCells = "auc_cells"
        case aucOfFeatures = "auc_features"
        case fpd, kpd, separations
    }

    /// The titles of the columns, and the texts.
    var cells: [(title: String, text: String)] {
        [
            ("AUC, cells", NumberText.share(aucOfCells)), ("AUC, features", NumberText.share(aucOfFeatures)),
            ("FPD x 10³", fpd.map { NumberText.figure(1000 * $0) } ?? "–"),
            ("KPD x 10³", NumberText.figure(1000 * kpd)),
        ]
    }
}

/// The AUCs of classifiers that read standardised numbers, and so find more than the challenge's: `strict_judges` in
/// `evaluation.json`.
package struct StrictFigures: Codable, Sendable, Equatable {
    /// The showers of one energy, or of a fifth of the energies if the data have many.
    package struct Energy: Codable, Sendable, Equatable {
        package let lowest: Double, highest: Double
        package let features: Double
    }

    /// Of the challenge's features, and of ``ShowerObservables/neighbours(cells:)``.
    package let features: Double, neighbours: Double
    package let energies: [Energy]

    /// As judges of a verdict, if each set had `count` showers.
    func opinions(count: Int) -> [Verdict.Opinion] {
        [("standardised features", features), ("neighbouring cells", neighbours)].map {
            .init(judge: "network on " + $0, auc: $1, examples: count / 2)
        }
    }

    /// A line for each energy, with the AUC of each of these named sets.
    static func lines(_ sets: [(name: String, figures: StrictFigures)]) -> [String] {
        func line(_ judge: String, _ auc: (StrictFigures) -> Double?) -> String {
            let found = sets.compactMap { name, figures in auc(figures).map { "\(name) \(NumberText.share($0))" } }
            return "AUC on \(judge): \(found.joined(separator: ", "))."
        }
        return (sets.first?.figures.energies ?? []).map { energy in
            let range = Set([energy.lowest, energy.highest]).sorted().map { NumberText.figure($0) }
            return line("standardised features at \(range.joined(separator: " to ")) MeV") { figures in
                figures.energies.first { $0.lowest == energy.lowest }?.features
            }
        }
    }
}

/// Compares showers with held-out ones, as the CaloChallenge does, and more strictly.
struct ShowerComparison {
    /// Showers in the units of the data.
    struct Showers {
        /// What the classifiers read: log10 of the particle's energy, then the cells divided by it, or the features.
        fileprivate let cells: [[Float]], features: [[Float]]
        fileprivate let neighbours: [[Float]], energies: [Float]
        fileprivate let histograms: [Histogram]
    }

    /// One of the challenge's histograms.
    private struct Quantity {
        let title: String
        var unit: String?
        /// The layer's place; nil for the whole shower.
        let layer: Int?
        let edges: [Double]
        var isLogarithmic = false
        /// Nil for the energies of all cells.
        let value: ((_ layers: [LayerMoments], _ energy: Float) -> Double)?
    }

    private let observables: ShowerObservables
    private let calorimeter: Calorimeter
    private let quantities: [Quantity]
    private let seed: UInt64
    private var data = Showers(cells: [], features: [], neighbours: [], energies: [], histograms: [])

    init(_ calorimeter: Calorimeter, data rows: [ArrayData.Row], seed: UInt64) {
        (observables, self.calorimeter, self.seed) = (ShowerObservables(calorimeter), calorimeter, seed)
        let data = Self.cells(of: rows, in: calorimeter)
        let moments = data.map { [observables] in observables.moments(cells: $0[...]) }
        let hits = data.lazy.joined().filter { $0 > 0 }
        let least = Double(calorimeter.challengeThreshold ?? hits.min() ?? 1)
        let most = max(least, Double(hits.max() ?? 1))
        quantities =
            [
                Quantity(title: "visible energy / incident energy", layer: nil, edges: Self.edges(0.5, 1.5)) {
                    $0.reduce(0) { $0 + $1.energy } / Double($1)
                },
                Quantity(
                    title: "energy of a cell", unit: "MeV", layer: nil,
                    edges: Self.logarithmicEdges(least, most, count: 50),
                    isLogarithmic: true, value: nil),
            ]
            + calorimeter.layers.enumerated().flatMap { place, layer in
                Self.quantities(
                    of: layer, at: place, energies: least...max(least, moments.map { $0[place].energy }.max() ?? 0))
            }
        self.data = showers(rows)
    }

    /// In its own detectors, the challenge empties the cells below a threshold first.
    private static func cells(of showers: [ArrayData.Row], in calorimeter: Calorimeter) -> [[Float]] {
        let threshold = calorimeter.challengeThreshold ?? -.infinity
        return showers.map { $0.values.map { Float($0) < threshold ? 0 : Float($0) } }
    }

    /// The ranges are the challenge's for its small cells, for ATLAS's electromagnetic layers, and for the hadronic ones.
    private static func quantities(of layer: Calorimeter.Layer, at place: Int, energies: ClosedRange<Double>)
        -> [Quantity]
    {
        let radius = layer.radii.last ?? 0
        let (centre, width, radialCentre, radialWidth): (Double, Double, Double, Double) =
            radius <= 50 ? (30, 30, 42, 20) : radius < 2000 ? (100, 100, 500, 500) : (500, 400, 1500, 1500)
        func quantity(_ name: String, _ edges: [Double], _ value: KeyPath<LayerMoments, Double>, unit: String? = "mm")
            -> Quantity
        {
            Quantity(title: "\(name), layer \(layer.number)", unit: unit, layer: place, edges: edges) { layers, _ in
                layers[place][keyPath: value]
            }
        }
        var energy = quantity(
            "energy", logarithmicEdges(energies.lowerBound, energies.upperBound, count: 40), \.energy, unit: "MeV")
        energy.isLogarithmic = true
        let angular = [
            quantity("centre in eta", edges(-centre, centre), \.eta.centre),
            quantity("centre in phi", edges(-centre, centre), \.phi.centre),
            quantity("width in eta", edges(0, width), \.eta.width),
            quantity("width in phi", edges(0, width), \.phi.width),
        ]
        return [energy] + (layer.angles > 1 ? angular : []) + [
            quantity("centre in r", edges(0, radialCentre), \.radius.centre),
            quantity("width in r", edges(0, radialWidth), \.radius.width),
            quantity("sparsity", edges(0, 1, count: 21), \.sparsity, unit: nil),
        ]
    }

    private static func edges(_ low: Double, _ high: Double, count: Int = 101) -> [Double] {
        (0..<count).map { low + Double($0) * ((high - low) / Double(count - 1)) }
    }

    private static func logarithmicEdges(_ low: Double, _ high: Double, count: Int) -> [Double] {
        // Rounding must not leave the extremes outside.
        edges(log(low) - 1e-6, log(high) + 1e-6, count: count).map(exp)
    }

    func showers(_ rows: [ArrayData.Row]) -> Showers {
        let (showers, energies) = (Self.cells(of: rows, in: calorimeter), rows.map { Float($0.conditions[0]) })
        let moments = showers.map { observables.moments(cells: $0[...]) }
        return Showers(
            cells: zip(showers, energies).map { cells, energy in [log10(energy)] + cells.map { $0 / energy } },
            features: zip(moments, energies).map(observables.challengeFeatures),
            neighbours: zip(showers, energies).map { [log10($1)] + observables.neighbours(cells: $0) },
            energies: energies,
            histograms: quantities.map { quantity in
                guard let value = quantity.value else {
                    return Histogram(showers.flatMap { $0.filter { $0 > 0 } }, edges: quantity.edges)
                }
                return Histogram(zip(moments, energies).map { Float(value($0, $1)) }, edges: quantity.edges)
            })
    }

    func figures(of showers: Showers) throws -> ChallengeFigures {
        let hasCovariance = data.cells.count >= FrechetDistance.minimumSamples(featureCount: data.features[0].count)
        return ChallengeFigures(
            aucOfCells: ChallengeMeasures.auc(data: data.cells, showers.cells, seed: seed),
            aucOfFeatures: ChallengeMeasures.auc(data: data.features, showers.features, seed: seed),
            fpd: hasCovariance
                ? try ChallengeMeasures.frechetPhysicsDistance(data: data.features, showers.features) : nil,
            kpd: ChallengeMeasures.kernelPhysicsDistance(data: data.features, showers.features),
            separations: Dictionary(
                quantities.indices.map {
                    (quantities[$0].title, showers.histograms[$0].separation(from: data.histograms[$0]))
                }
            ) { first, _ in first })
    }

    /// Fewer showers of an energy say nothing.
    private static let fewestOfEnergy = 100, mostEnergies = 5, mostFixedEnergies = 30

    func strictFigures(of showers: Showers) -> StrictFigures {
        func auc(_ real: [[Float]], _ other: [[Float]]) -> Double {
            NetworkJudge.auc(real: real, samples: other, seed: seed)
        }
        let (sorted, distinct) = (data.energies.sorted(), Set(data.energies).sorted())
        let ranges =
            distinct.count <= Self.mostFixedEnergies
            ? distinct.spread(atMost: Self.mostEnergies).map { $0...$0 }
            : (0..<Self.mostEnergies).map {
                sorted[$0 * sorted.count / Self.mostEnergies]...sorted[($0 + 1) * sorted.count / Self.mostEnergies - 1]
            }
        return StrictFigures(
            features: auc(data.features, showers.features), neighbours: auc(data.neighbours, showers.neighbours),
            energies: ranges.compactMap { range in
                let sets = [data, showers].map {
                    zip($0.features, $0.energies).filter { range.contains($0.1) }.map(\.0)
                }
                guard sets.allSatisfy({ $0.count >= Self.fewestOfEnergy }) else { return nil }
                return .init(
                    lowest: Double(range.lowerBound), highest: Double(range.upperBound), features: auc(sets[0], sets[1])
                )
            })
    }

    /// The histograms of whole showers, and those of five layers, for the report.
    func plots(_ generated: [(name: String, showers: Showers)]) -> [ReportContents.Distribution] {
        let count = calorimeter.layers.count
        let shown = Set((0..<5).map { count <= 5 ? $0 : count * $0 * ($0 + 1) / 30 + 1 })
        return quantities.enumerated().filter { $1.layer.map(shown.contains) ?? true }.map { index, quantity in
            let reference = data.histograms[index]
            return ReportContents.Distribution(
                title: quantity.title + (quantity.unit.map { " (\($0))" } ?? ""), edges: quantity.edges,
                isLogarithmic: quantity.isLogarithmic,
                reference: reference.counts,
                others: generated.map { name, showers in
                    let histogram = showers.histograms[index]
                    return (name, histogram.counts, histogram.separation(from: reference))
                })
        }
    }
}
