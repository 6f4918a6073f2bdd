import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDJobs
import DMDModels
import DMDONNX
import DMDRuns
import DMDTensors
import DMDTrainingTestSupport
import DMDTransforms
import Foundation
import Testing

@testable import DMDTraining

/// Runs with `distil.featureShare`.
struct FeatureRunTests {
    private func digits(_ run: TemporaryRun, updates: Int = 5) -> RunConfiguration {
        TinyRun(folder: run.folder) {
            ($0.distil.featureShare, $0.distil.featureExamples, $0.distil.studentSigmas) = (3, 10, [2.5, 0.5])
            ($0.distil.studentUpdates, $0.distil.ratio, $0.distil.criticWarmupUpdates) = (updates, 1, 1)
            ($0.distil.batch, $0.distil.microbatches) = (10, 5)
            $0.distil.decayFraction = 0
        }.configuration
    }

    @Test(
        "The weights are equal at 1, 2 and 4 ranks, and if the run goes on from a checkpoint",
        arguments: DistillationConfiguration.TrainedCalls.allCases)
    func equalBits(calls: DistillationConfiguration.TrainedCalls) throws {
        let hashes = try [(ranks: 1, stops: [5]), (2, [1, 5]), (4, [3, 5])].map { ranks, stops in
            try withExtendedLifetime(TemporaryRun()) { run in
                try stops.flatMap { updates in
                    var configuration = digits(run, updates: updates)
                    configuration.distil.trainedCalls = calls
                    return try runAllStages(configuration, ranks: ranks, upTo: .distil)
                }.last
            }
        }
        #expect(hashes[0]?.contains("distil") == true && Set(hashes).count == 1, "\(hashes)")
    }

    @Test("Health does not go by the teacher's error where the features lead", arguments: [3.0, 100])
    func teacherError(share: Double) throws {
        let run = TemporaryRun()
        var configuration = digits(run)
        configuration.distil.featureShare = share
        let factory = StageFactory(configuration)
        let stage = try factory.distillation(of: NetworkWeights(factory.denoiser.layout), configuration.kind.open())
        #expect(stage.networks[0].metricNames.contains(StudentMetric.teacherError.rawValue) == (share == 3))
    }

    /// A table of energies over six decades and of temperatures, whose features are what `operation` makes of a row.
    private func table(_ run: TemporaryRun, _ operation: String = "Log", width: Int = 2, _ overrides: [String] = [])
        throws -> RunConfiguration
    {
        _ = TinyRun()
        let noise = RandomStream(seed: 7, purpose: .checkNoise).normal(Shape(2, 1000), step: 0, firstSample: 0).elements
        let rows = (0..<1000).map { "\(exp(5 + 2 * noise[$0])),\(300 + 6 * noise[$0] + 8 * noise[1000 + $0])" }
        try DurableFolder.create(run.folder)
        try AtomicFile.write((["energy,temperature"] + rows).joined(separator: "\n"), to: run.folder + "/events.csv")
        let graph = Graph(
            producer: "test", inputs: [GraphPort("x", sizes: [width], .float32)],
            nodes: [Node(operation, ["x"], "y"), Node("Abs", ["x"], "z")], initializers: [],
            output: GraphPort("y", sizes: [width], .float32))
        try AtomicFile.write(
            graph.file(furtherOutputs: [GraphPort("z", sizes: [width], .float32)]), to: run.folder + "/own.onnx")
        return try RunConfiguration.parse(
            yaml: """
                run: {name: events, folder: \(run.folder)/run}
                data: {source: \(run.folder)/events.csv, transform: auto, whitening: 1}
                network: {type: mlp, channels: 32, channelMultipliers: [1], channelMultiplierEmbedding: 1, attentionResolutions: []}
                teacher: {steps: 1, batch: 128, microbatches: 1}
                distil: {recipe: short, studentUpdates: 200, batch: 512, microbatches: 1, studentSigmas: [1.2], studentLearningRate: 4e-3,
                  matchingWeight: 0, ganWeight: 0,  featureShare: 1, features: \(run.folder)/own.onnx}
                launch: {ranks: 1}
                evaluate: {inLoopImages: 100, batch: 100}
                """, fileName: "events.yaml", overrides: overrides)
    }

    @Test("Own features get the units of the data, and alone give an untrained student their spread")
    func ownFeatures() throws {
        let run = TemporaryRun()
        let configuration = try table(run)
        _ = try runAllStages(configuration, upTo: .distil)
        let store = RunFolderLayout(configuration.run.folder).checkpoints(of: "distil")
        let checkpoint = try #require(try store.newestVerified(settingAside: false).found)
        func values(_ name: String) throws -> [Float] {
            let file = try #require(checkpoint.manifest.tensors["features." + name]?.file)
            return try SafetensorsFile(path: checkpoint.folder + "/" + file).values("features." + name, as: Float.self)
        }
        for side in ["real", "call0"] {
            let found = try values(side + ".0.mean") + values(side + ".0.covariance") + [values(side + ".1.mean")[1]]
            let expected: [Float] = [5, 5.704, 4, 0.04, 0.00111, 300]
            #expect(zip(found, expected).allSatisfy { abs($0 / $1 - 1) < 0.25 }, "\(side): \(found)")
        }

        let decoding = try #require(try configuration.kind.transform()?.decodingToUnits(sigmaData: 0.5))
        let rise = (decoding([0.301, 0.2]).values[0] - decoding([0.299, 0.2]).values[0]) / 0.002
        #expect(abs(decoding([0.3, 0.2]).gradient([1, 0])[0] / rise - 1) < 0.05)

        let changed = #expect(throws: ConfigurationError.self) {
            var other = try table(run, "Abs")
            try other.readNamedFiles(continuesRun: true)
        }
        #expect(changed?.description.contains("is not the network with which the run began") == true)
        var moved = configuration
        try AtomicFile.remove(moved.distil.features)
        try moved.readNamedFiles(continuesRun: true)
        #expect(try FeatureGraph(path: moved.distil.features).layers.count == 2)
    }

    @Test(
        "A trial tells which outputs can guide a student",
        arguments: [("Abs", .guides), ("Floor", .noGradient), ("Log", .notFinite)] as [(String, FeatureGraph.Effect)])
    func effects(operation: String, expected: FeatureGraph.Effect) throws {
        let run = TemporaryRun()
        let graph = try FeatureGraph(path: table(run, operation).distil.features)
        #expect(graph.effects(on: Tensor([1.5, 300, -20, 290], Shape(2, 2))) == [expected, .guides])
    }

    @Test("Features that are not finite for the data stop the run before its teacher trains")
    func triedFirst() throws {
        let run = TemporaryRun()
        let configuration = try table(run, "Exp")
        #expect { try runAllStages(configuration, upTo: .distil) } throws: {
            "\($0)".contains("output 1 or its gradient")
        }
        #expect(try RunFolderLayout(configuration.run.folder).checkpoints(of: "teacher").publishedSteps().isEmpty)
    }

    @Test("A real example without finite features stops the run")
    func notFinite() throws {
        let run = TemporaryRun()
        let configuration = try table(run, "Exp", ["distil.batch=2"])
        let factory = StageFactory(configuration)
        let examples = LabelledExamples(
            pixels: [0, 1, 500, 1], labels: [0, 0], shape: ExampleShape(arraySizes: [2]), classCount: 1)
        let stage = try factory.distillation(of: NetworkWeights(factory.denoiser.layout), examples)
        let change = Tensor(repeating: 0, stage.networks[2].optimizer.weights.values.shape)
        #expect(throws: DataMismatch.self) {
            try stage.accumulate(network: 2, step: 0, kind: .criticOnly, microbatch: 0, gradient: change)
        }
    }

    @Test(
        "Features that do not fit the run are refused",
        arguments: [
            (3, "distil.featureShare=1", "reads examples of [3]"),
            (2, "distil.featureShare=0", "leaves distil.features unused"),
            (2, "distil.features=''", "needs pictures or maps"), (2, "distil.features=none.onnx", "cannot read"),
        ])
    func refusals(width: Int, override: String, message: String) {
        let run = TemporaryRun()
        let error = #expect(throws: ConfigurationError.self) { try table(run, width: width, [override]) }
        #expect(error?.description.contains(message) == true, "\(error?.description ?? "")")
    }
}
