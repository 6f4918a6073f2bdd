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

@testable import DMDTraining

/// Whole runs of `distil.recipe: short`, on points with a known distribution.
struct ShortRecipeTests {
    /// A fifth of the points lies around (4, 4), and the others around (-1, -1), with the deviation 0.3 and a correlation of 0.9.
    private static func configuration(_ run: TemporaryRun, _ overrides: [String]) throws -> RunConfiguration {
        _ = TinyRun()
        let noise = RandomStream(seed: 7, purpose: .checkNoise).normal(Shape(3000, 2), step: 0, firstSample: 0).elements
        let rows = (0..<3000).map { n in
            let (centre, a, b): (Float, Float, Float) = (n % 5 == 0 ? 4 : -1, noise[2 * n], noise[2 * n + 1])
            return "\(centre + 0.3 * a),\(centre + 0.3 * (0.9 * a + 0.436 * b))"
        }
        try DurableFolder.create(run.folder)
        try AtomicFile.write((["x,y"] + rows).joined(separator: "\n"), to: run.folder + "/points.csv")
        return try RunConfiguration.parse(
            yaml: """
                run: {name: points, folder: \(run.folder)/run}
                data: {source: \(run.folder)/points.csv, transform: linear, whitening: 0.5}
                network: {type: mlp, channels: 32, channelMultipliers: [1], channelMultiplierEmbedding: 1, attentionResolutions: []}
                teacher: {steps: 400, batch: 128, microbatches: 1, logSigmaMean: -0.7, logSigmaDeviation: 1.4}
                distil: {recipe: short, studentUpdates: 300, batch: 128, microbatches: 1, studentSigmas: [1.2], minIndex: 134,
                  maxIndex: 640, studentLearningRate: 2e-3, criticLearningRate: 4e-3}
                launch: {ranks: 1}
                evaluate: {inLoopImages: 200, batch: 200}
                """, fileName: "points.yaml", overrides: overrides)
    }

    private static func student(_ configuration: RunConfiguration) throws -> Student {
        _ = try runAllStages(configuration, upTo: .distil)
        let store = RunFolderLayout(configuration.run.folder).checkpoints(of: "distil")
        let checkpoint = try #require(try store.newestVerified(settingAside: false).found)
        let export = try WeightsExport(checkpoint, role: .student, values: nil, configuration: configuration)
        return try Student(export.description, export.network(Denoiser(configuration.network).layout))
    }

    private static func points(of student: Student, count: Int = 2000) throws -> [[Double]] {
        try student.events(conditions: [[Double]](repeating: [], count: count), seed: 1).values
    }

    /// The shares of the points near each of the two centres.
    private static func shares(_ points: [[Double]]) -> (rare: Double, common: Double) {
        func share(_ centre: Double) -> Double {
            Double(points.count { hypot($0[0] - centre, $0[1] - centre) < 1.3 }) / Double(points.count)
        }
        return (share(4), share(-1))
    }

    @Test("The student has both kinds of points in their shares, with their shapes")
    func goodStudent() throws {
        let run = TemporaryRun()
        let points = try Self.points(
            of: Self.student(Self.configuration(run, ["imitate.steps=400", "distil.studentLearningRate=4e-4"])))
        let (rare, common) = Self.shares(points)
        #expect(abs(rare - 0.2) < 0.04 && abs(common - 0.8) < 0.05, "\(rare), \(common)")
        let near = points.filter { $0[0] < 0.5 }
        func deviation(_ value: ([Double]) -> Double) -> Double {
            (near.reduce(0) { $0 + pow(value($1), 2) } / Double(near.count)).squareRoot()
        }
        let (along, across) = (deviation { $0[0] + 1 }, deviation { $0[0] - $0[1] })
        #expect(abs(along - 0.3) < 0.06 && abs(across - 0.134) < 0.03, "\(along), \(across)")
    }

    /// Without imitation, the student's first points lie between the centres. A loss with the wrong sign leaves them there or
    /// drives them off.
    @Test(
        "Each loss alone leads the student to both kinds of points",
        arguments: [["ganWeight=0"], ["matchingWeight=0"], ["matchingWeight=0", "discriminator=critic"]])
    func eachLoss(keys: [String]) throws {
        let run = TemporaryRun()
        let configuration = try Self.configuration(run, keys.map { "distil." + $0 } + ["evaluate.student=average"])
        let (rare, common) = Self.shares(try Self.points(of: Self.student(configuration)))
        // So few updates of a single loss give the rare kind 3 to 6% of the points. All its 20% take the whole recipe.
        #expect(rare > 0.02 && common > 0.65 && rare + common > 0.7, "\(rare), \(common)")
    }

    private static func stageThatKeepsBest() throws -> DistillationStage {
        let configuration = TinyRun { $0.evaluate.student = .best }.configuration
        let factory = StageFactory(configuration)
        return try factory.distillation(of: NetworkWeights(factory.denoiser.layout, seed: 1), configuration.kind.open())
    }

    @Test("A later student replaces the kept one, unless it is clearly further from the data than the nearest so far")
    func best() throws {
        let stage = try Self.stageThatKeepsBest()
        let kept = [1.0, 1.7, 1.9, 0.5, 1.1].enumerated().map { update, distance in
            stage.networks[0].optimizer.updateCount = update
            stage.average.onHost.pointer[0] = Float(update)
            #expect(
                Float(stage.offerStudent(distance: distance, standardError: 0.1))
                    == stage.networks[0].best?.onHost.pointer[0])
            return stage.state["best.updates"]
        }
        #expect(kept == [0, 1, 1, 3, 3])
        #expect(stage.result.onHost.pointer[0] == 3 && stage.progress?.weights.onHost.pointer[0] == 4)
    }

    @Test("Small losses in duels do not add up, and a lost duel is forgotten")
    func duels() throws {
        let stage = try Self.stageThatKeepsBest()
        let kept = [0.1, 0.008, 0.008, -0.05, 0.008].enumerated().map { number, excess in
            stage.networks[0].optimizer.updateCount = number + 1
            return stage.offerStudent(
                distance: 1, standardError: 0.1, duel: .init(excess: excess, standardError: 0.001))
        }
        #expect(kept == [0, 2, 2, 4, 5])
    }

    @Test("The C file of a student of whitened series makes the library's samples")
    func cFile() throws {
        let run = TemporaryRun()
        let noise = RandomStream(seed: 7, purpose: .checkNoise).normal(Shape(200, 41), step: 0, firstSample: 0).elements
        try DurableFolder.create(run.folder)
        try writeArrays(
            to: run.folder + "/series.npy",
            [("", [200, 2, 20], { $0.flatMap { n in (0..<40).map { noise[41 * n] + 0.1 * noise[41 * n + 1 + $0] } } })])
        let student = try Self.student(
            Self.configuration(
                run,
                [
                    "data.source=\(run.folder)/series.npy", "network.type=grid", "network.channels=16",
                    "network.patch=[2, 2]",
                    "network.channelMultipliers=[1, 1]", "teacher.steps=30", "teacher.batch=8",
                    "distil.studentUpdates=3",
                    "distil.batch=8",
                ]))
        try student.writeC(to: run.folder + "/series.c")
        let made = try CompiledStudent(run.folder + "/series.c").generate([Double](), seed: 1, number: 0, count: 40)
        let expected = try Self.points(of: student, count: 1)[0]
        #expect(
            made.status == 0 && zip(made.values, expected).allSatisfy { abs($0 - $1) < 1e-3 }, "\(made), \(expected)")
    }
}
