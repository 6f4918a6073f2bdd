import DMDArrays
import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDExport
import DMDFiles
import DMDJobs
import DMDLibrary
import DMDModels
import DMDRuns
import DMDTensors
import DMDTestSupport
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Testing

/// Runs with conditions of several arrays. `scripts/checks/test-python` has a trained teacher.
struct ONNXRunTests {
    private let files = TemporaryRun()
    private var model: String { files.folder + "/model.onnx" }

    private static let inputs: [String: KeyValuePairs<String, [Int]>] = [
        "tabular-mlp": ["x": [7], "kind": [], "known": [3]],
        "cross-attention": ["x": [2, 8, 8], "tokens": [5, 6], "mask": [5]],
        "monai-3d": ["x": [4, 8, 6], "scan": [1, 4, 8, 6]],
    ]

    private func write(_ arrays: KeyValuePairs<String, [Int]>, teacher: String? = nil) throws {
        try DurableFolder.create(files.folder)
        func numbers(_ name: String, _ sizes: [Int], _ rows: Range<Int>) -> [Float] {
            RandomStream(seed: 1, purpose: .checkNoise).normal(
                Shape(rows.count, sizes.reduce(1, *)), step: name.count, firstSample: rows.lowerBound
            )
            .elements.map { ["kind", "mask"].contains(name) ? $0 > -0.5 ? 1 : 0 : $0 }
        }
        try writeArrays(
            to: files.folder + "/data.h5",
            arrays.map { name, sizes in (name, [40] + sizes, { numbers(name, sizes, $0) }) })
        guard let teacher else { return }
        try AtomicFile.copy("\(#filePath.parentFolder)/../ONNXTests/Fixtures/onnx/\(teacher)/model.onnx", to: model)
    }

    private func configuration(_ run: TemporaryRun, _ overrides: String...) throws -> RunConfiguration {
        try RunConfiguration.parse(
            yaml: """
                run: {name: own, folder: \(run.folder)}
                launch: {threadsPerRank: 1}
                data: {source: \(files.folder)/data.h5}
                network: {prediction: v, noiseSchedule: cosine steps=50}
                teacher: {weights: \(model), steps: 3, batch: 8, sampler: dpmSolver}
                imitate: {steps: 1, teacherSteps: 2, distance: detail}
                distil: {recipe: short, studentUpdates: 2, criticWarmupUpdates: 1, batch: 12, microbatches: 4, studentSigmas: [5, 1]}
                evaluate: {images: 8, inLoopImages: 16, teacherHeunSteps: 2, batch: 8}
                """, fileName: "test", overrides: overrides
        ).bindingTeacherFile()
    }

    private func student(_ run: TemporaryRun) throws -> (export: WeightsExport, configuration: RunConfiguration) {
        let configuration = try RunConfiguration(ofRunIn: run.folder)
        let checkpoint = try #require(
            try run.layout.checkpoints(of: "distil").newestVerified(settingAside: false).found)
        return (try WeightsExport(checkpoint, role: .student, values: nil, configuration: configuration), configuration)
    }

    @Test(
        "An ONNX teacher gives one student at 1, 2 and 4 ranks, also after a stop and without its file",
        arguments: inputs.keys.sorted())
    func equalBits(name: String) throws {
        try write(#require(Self.inputs[name]), teacher: name)
        let runs = [TemporaryRun(), TemporaryRun()]
        let special =
            ["tabular-mlp": "network.prediction=denoiser", "monai-3d": "network.startWaves=[[0, 1, 0, 2, -1, 9]]"][name]
            ?? "network.studentRange=[-1, 2]"
        let whole = try runAllStages(configuration(runs[0], special))
        _ = try runAllStages(configuration(runs[1], special), ranks: 2, upTo: .imitate)
        try AtomicFile.remove(model)
        #expect(
            try runAllStages(RunConfiguration.load(path: runs[1].folder).bindingTeacherFile(), ranks: 4) == whole
                && whole.count == 2)

        let (export, recorded) = try student(runs[1])
        _ = try ONNXStudent(export, recorded).writeWeights(
            to: files.folder + "/student.safetensors", inHalfPrecision: false)
        let written = try SafetensorsFile(path: files.folder + "/student.safetensors").entries
        #expect(export.tensors.allSatisfy { written[String($0.name.trimmingPrefix("model."))]?.shape == $0.shape })
    }

    @Test(
        "What the teacher draws beyond the student's range does not move the student",
        arguments: [RunStage.imitate, .distil])
    func targetsBeyondRange(stage: RunStage) throws {
        try write(#require(Self.inputs["tabular-mlp"]), teacher: "tabular-mlp")
        let runs = [TemporaryRun(), TemporaryRun()]
        let hashes = try zip(runs, [2, 3]).map { run, steps in
            let settings = try configuration(
                run, "network.studentRange=[100, 101]", "network.prediction=denoiser",
                "imitate.distance=squares", "imitate.teacherSteps=\(steps)",
                "distil.pairs=8", "distil.pairHeunSteps=\(steps)",
                stage == .imitate ? "imitate.steps=3" : "distil.regressionWeight=1")
            return try runAllStages(settings, upTo: stage)
        }
        #expect(hashes[0] == hashes[1])
    }

    @Test("Data with other axes than the ONNX teacher's are refused, and so is an untrained teacher")
    func refusals() throws {
        try write(["x": [2, 8, 8], "turned": [8, 8, 2], "tokens": [5, 6], "mask": [5]], teacher: "cross-attention")
        let run = TemporaryRun()
        for (override, cause) in [
            ("data.values=turned", "the teacher reads x [2, 8, 8]"),
            ("data.conditions=[mask, tokens]", "mask would reach the teacher's input tokens"),
            ("network.baseline=[[1, 1, 0], [0, 1, 0]]", "a map from 0 to 0"),
            ("network.studentRange=[1, -1]", "[least, most]"), ("network.prediction=eps", "epsilon"),
            ("network.startWaves=[[2, 0, 0, 0, 1]]", "below [2, 8, 8]"), ("network.startWaves=[[0, 1]]", "each axis"),
            ("network.startWaves=[[1, 0, 0, 0, 1], [1, 0, 0, 0, 2]]", "each once"),
            ("data.transform=log", "is none for an ONNX teacher"),
            ("network.prediction=epsilon", "teacher.mustFitData"),
        ] {
            let error = #expect(throws: (any Error).self) {
                try configuration(run, "data.values=x", override).checkConvention(fresh: true)
            }
            #expect(error.map { "\($0)".contains(cause) } == true)
        }
    }

    @Test("A class outside the teacher's embedding is named before the run")
    func strayClass() throws {
        try write(["x": [7], "sort": [], "known": [3]], teacher: "tabular-mlp")
        #expect {
            try configuration(TemporaryRun(), "data.conditions=[sort, known]").checkConvention(fresh: true)
        } throws: {
            "\($0)".contains("with kind = ") && "\($0)".contains("which has the rows 0 to")
        }
    }

    @Test("A run warns if it cannot write its copy of the graph")
    func unwrittenCopy() throws {
        try write(#require(Self.inputs["tabular-mlp"]), teacher: "tabular-mlp")
        let run = TemporaryRun()
        _ = try runAllStages(configuration(run), upTo: .prepare)
        try AtomicFile.remove(run.layout.graph)
        try DurableFolder.create(run.layout.graph)
        _ = try runAllStages(configuration(run), upTo: .prepare)
        #expect(
            try Journal.reading(path: run.layout.journal).events().contains {
                "\($0)".contains("dmd2 sample and exports need this file")
            })
    }

    @Test("A grid reads a coarse map where it lies, and its student can be exported")
    func maps() throws {
        try write(["x": [1, 8, 8], "latitude": [], "coarse": [4, 4]])
        let run = TemporaryRun()
        let configuration = try configuration(
            run, "teacher.weights=''", "data.conditions=[latitude, coarse]", "network.type=grid",
            "network.readsMaps=true",
            "network.attentionResolutions=[]", "network.patch=[1, 1, 1]")
        let network = Denoiser(configuration.network).backbone
        let corner = Condition(labels: [0], numbers: [[5] + (0..<16).map { $0 == 3 ? 1 : 0 }])
        let states = try #require(network.embed([0], corner, .frozen(NetworkWeights(network.layout, seed: 1))).text)
            .value
        let reached = (0..<64).filter { states.elements[$0 * states.shape[2]] != 0 }
        #expect(reached == (0..<64).filter { $0 / 8 < 4 && $0 % 8 >= 4 })

        _ = try runAllStages(configuration, ranks: 2)
        let export = try student(run).export
        try Student(export.description, export.network(network.layout)).writeONNX(to: model)

        func conditions(_ sizes: [Int], corner: Float = 1) throws -> [[Double]] {
            let (path, map) = (
                files.folder + "/given\(sizes.count)-\(corner).h5", [corner] + [Float](repeating: 1, count: 15)
            )
            try writeArrays(
                to: path,
                [("latitude", [3], { $0.map { _ in 2 } }), ("coarse", [3] + sizes, { $0.flatMap { _ in map } })])
            let given = try PlainArrayKind(configuration).conditions(inFile: path)
            return try given.rows(0..<given.count)
        }
        for sizes in [[4, 4], [1, 4, 4], [16]] {
            #expect(try conditions(sizes).map { $0.prefix(2) } == [[2, 1], [2, 1], [2, 1]])
        }
        #expect { try conditions([2, 8], corner: 0) } throws: {
            "\($0)".contains("coarse [2, 8], but in the data [4, 4]")
        }
        #expect { try conditions([4, 4], corner: .nan) } throws: { "\($0)".contains("missing") }

        func conditions(_ arrays: KeyValuePairs<String, [Int]>) throws -> [[Double]] {
            let path = files.folder + "/\(arrays.map(\.key).joined()).npz"
            try writeArrays(
                to: path,
                arrays.map { name, sizes in
                    let width = sizes.reduce(1, *)
                    return (name, [1] + sizes, { _ in [Float](repeating: Float(width), count: width) })
                })
            let given = try PlainArrayKind(configuration).conditions(inFile: path)
            return try given.rows(0..<given.count)
        }
        #expect(try conditions(["arr_1": [4, 4], "arr_0": []]) == [[1] + Array(repeating: 16, count: 16)])
        #expect(try conditions(["arr_0": [17]]) == [Array(repeating: 17, count: 17)])
        for wrong: KeyValuePairs in [["latitude": [], "map": [4, 4]], ["arr_0": [], "arr_1": [4, 4], "arr_2": []]] {
            #expect { try conditions(wrong) } throws: { "\($0)".contains("conditions are latitude") }
        }
    }
}
