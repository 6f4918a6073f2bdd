import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDExport
import DMDFiles
import DMDJobs
import DMDLibrary
import DMDModels
import DMDRuns
import DMDTensors
import DMDTestSupport
import DMDTrainingTestSupport
import Foundation
import Testing

@testable import DMDShowers
@testable import DMDTraining

/// Whole runs of the recipe for showers, in 5 layers of 4 angles and 2 rings.
struct RingRunTests {
    private let run = TemporaryRun()

    /// A cell is likely to be hit if the one in front of it is. `lean` makes the first angle likelier, and with `twist` a track
    /// goes on at the next angle.
    private static func showers(count: Int, lean: Float = 0, twist: Int = 0) -> [[Float]] {
        (0..<count).map { number in
            let noise = RandomStream(seed: 3, purpose: .checkNoise).normal(Shape(1, 48), step: 0, firstSample: number)
                .elements
            return (0..<40).map { cell in
                let track = noise[40 + (cell + 2 * twist * (cell / 8)) % 8]
                let z = 0.8 * track + 0.6 * noise[cell] + (cell % 8 < 2 ? lean : 0)
                return z > 0 ? exp(z) : 0
            }
        }
    }

    private func configuration(_ name: String, _ overrides: [String]) throws -> RunConfiguration {
        _ = TinyRun()
        let showers = Self.showers(count: 1000)
        try DurableFolder.create(run.folder)
        try writeArrays(
            to: run.folder + "/showers.h5",
            [
                ("showers", [1000, 40], { $0.flatMap { showers[$0] } }),
                ("incident_energies", [1000], { $0.map { Float(60 + $0 % 2) } }),
            ])
        let layers = (0..<5).map { #"<Layer id="\#($0)" r_edges="0,2,4" n_bin_alpha="4"/>"# }
        try AtomicFile.write("<Bins><Bin>\(layers.joined())</Bin></Bins>", to: run.folder + "/cells.xml")
        return try RunConfiguration.parse(
            yaml: """
                run: {name: showers, folder: \(run.folder)/\(name)}
                data: {source: \(run.folder)/showers.h5, values: showers, conditions: [incident_energies], transform: quantiles,
                  calorimeter: \(run.folder)/cells.xml}
                network: {type: rings, channels: 16, blocks: 2, channelMultipliers: [1], channelMultiplierEmbedding: 1,
                  attentionResolutions: []}
                teacher: {steps: 4, batch: 16, logSigmaMean: -0.6, logSigmaDeviation: 1}
                imitate: {steps: 2}
                distil: {recipe: short, studentUpdates: 4, batch: 16, minIndex: 210, maxIndex: 475, ganShare: 18,
                  criticGanWeight: 1, matchedFraction: 0.25}
                launch: {ranks: 1}
                evaluate: {images: 100, inLoopImages: 50, batch: 50, teacherHeunSteps: 2}
                """, fileName: "showers.yaml", overrides: overrides)
    }

    @Test("Cells or energies in GeV get a warning", arguments: [1, 1000] as [Float], [1, 1000] as [Float])
    func units(cellUnit: Float, energyUnit: Float) throws {
        let (path, showers) = (run.folder + "/units.h5", Self.showers(count: 162).flatMap(\.self))
        let energy = showers.reduce(0, +) / energyUnit
        try DurableFolder.create(run.folder)
        try writeArrays(
            to: path,
            [
                ("showers", [20, 6480], { $0.flatMap { _ in showers.map { $0 / cellUnit } } }),
                ("incident_energies", [20], { $0.map { energy * (1 + Float($0) / 100) } }),
            ])
        let kind = try configuration("run", ["data.source=\(path)", "data.calorimeter=electrons"]).kind
        let warnings = try kind.preparation(of: kind.open()).notes.map(\.text).filter { $0.hasPrefix("warning") }
        #expect(warnings.contains { $0.contains("in GeV") } == (cellUnit > 1))
        #expect(warnings.contains { $0.contains("one unit") } == (cellUnit != energyUnit))
    }

    @Test("One, two and four ranks train the same student")
    func ranks() throws {
        let hashes = try [1, 2, 4].map { try runAllStages(configuration("run\($0)", []), ranks: $0) }
        #expect(!hashes[0].isEmpty && Set(hashes).count == 1)
    }

    @Test(
        "The student learns which cells are hit together, and does not drift where the discriminator is blind")
    func goodStudent() throws {
        let configuration = try configuration(
            "run",
            [
                "teacher.steps=300", "imitate.steps=150", "distil.studentUpdates=400",
                "distil.microbatches=1", "distil.studentLearningRate=4e-4",
            ])
        _ = try runAllStages(configuration, upTo: .distil)
        let checkpoint = try #require(
            try RunFolderLayout(configuration.run.folder).checkpoints(of: "distil").newestVerified(settingAside: false)
                .found)
        let export = try WeightsExport(checkpoint, role: .student, values: nil, configuration: configuration)
        let made = try Student(export.description, export.network(Denoiser(configuration.network).layout))
            .examples(conditions: Array(repeating: [60], count: 1000), seed: 1)
        /// The share of the hits that go on in the next layer. Independent cells have a half.
        func goingOn(_ showers: [[Float]]) -> Double {
            let hits = showers.flatMap { shower in (0..<32).filter { shower[$0] > 0 }.map { shower[$0 + 8] > 0 } }
            return Double(hits.count { $0 }) / Double(hits.count)
        }
        let (real, own) = (goingOn(Self.showers(count: 1000)), goingOn(made))
        #expect(real > 0.7 && abs(own - real) < 0.05, "\(own), not \(real)")
    }

    @Test(
        "The check of symmetry finds a preferred angle and a twist",
        arguments: [(0, 0), (0.3, 0), (0, 1)] as [(Float, Int)])
    func symmetry(lean: Float, twist: Int) {
        let showers = Self.showers(count: 1000, lean: lean, twist: twist).map { $0.map(Double.init) }
        let found = ShowerSymmetry(of: showers, grid: [5, 4, 2])
        #expect(found.turns == (lean == 0) && found.mirrors == (twist == 0))
    }

    @Test("The strict judges tell shuffled cells from real ones, and not other real ones")
    func strictJudges() {
        let layers = (0..<5).map { Calorimeter.Layer(number: $0, radii: [0, 2, 4], angles: 4) }
        let showers = Self.showers(count: 2000)
        func rows(_ range: Range<Int>, turnsLayers: Bool = false) -> [ArrayData.Row] {
            range.map { number in
                let cells = (0..<40).map { $0 / 8 * 8 + ($0 + (turnsLayers ? 2 * (number >> ($0 / 8) & 3) : 0)) % 8 }
                return (cells.map { Double(showers[number][$0]) }, [Double(60 + number % 2)])
            }
        }
        let comparison = ShowerComparison(Calorimeter(layers: layers), data: rows(0..<1000), seed: 1)
        let real = comparison.strictFigures(of: comparison.showers(rows(1000..<2000)))
        let turned = comparison.strictFigures(of: comparison.showers(rows(1000..<2000, turnsLayers: true)))
        #expect(([real.features, real.neighbours] + real.energies.map(\.features)).allSatisfy { abs($0 - 0.5) < 0.06 })
        #expect(turned.features > 0.65 && turned.neighbours > 0.65 && turned.energies.map(\.lowest) == [60, 61])
        let passes = [real, turned].flatMap { $0.opinions(count: 1000) }.map {
            Verdict([$0], distance: 0, coverage: 1).passes
        }
        #expect(passes == [true, true, false, false])
    }
}
