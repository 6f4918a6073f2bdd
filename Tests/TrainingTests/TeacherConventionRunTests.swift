import DMDArrays
import DMDConfiguration
import DMDCoordination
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

/// Runs with guidance, masks, a stochastic sampler, and samples in place of data.
struct TeacherConventionRunTests {
    private let files = TemporaryRun()
    private static let ownTeacher = [
        "teacher.weights=''", "network.type=mlp", "network.unconditional=[]", "teacher.labelDropout=0.1",
        "network.channelMultipliers=[1]", "network.attentionResolutions=[]", "network.prediction=edm",
        "network.noiseSchedule=karras", "network.guidedTimes=[-1, 0.5]",
    ]

    /// The examples have `filler` in their gaps. The mask has `flag` elsewhere; 0 inverts it.
    private func write(
        _ name: String = "data", filler: Float = .nan, flag: Float = 1, count: Int = 60, middle: Float = 100,
        amplitude: Float = 1
    ) throws {
        try DurableFolder.create(files.folder)
        func entries(_ value: @escaping (_ isDrawn: Bool, _ number: Float) -> Float) -> (Range<Int>) -> [Float] {
            { rows in (7 * rows.lowerBound..<7 * rows.upperBound).map { value($0 % 3 > 0, sin(Float($0))) } }
        }
        try writeArrays(
            to: "\(files.folder)/\(name).npz",
            [
                ("x", [count, 7], entries { $0 ? middle + amplitude * $1 : filler }),
                ("kind", [count], { $0.map { Float($0 % 2) } }),
                ("known", [count, 3], { $0.flatMap { [Float($0) / 60, 0, 1] } }),
                ("gaps", [count, 7], entries { isDrawn, _ in isDrawn ? flag : flag == 0 ? 1 : 0 }),
                ("rest", [count, 7], entries { $0 ? 0 : 9 * $1 }),
            ])
    }

    private func configuration(_ run: TemporaryRun, _ overrides: [String] = []) throws -> RunConfiguration {
        try RunConfiguration.parse(
            yaml: """
                run: {name: own, folder: \(run.folder)}
                launch: {threadsPerRank: 1}
                data: {source: \(files.folder)/data.npz, conditions: [kind, known, gaps, rest], mask: gaps, known: rest}
                network: {prediction: v, noiseSchedule: cosine, unconditional: [2, same], guidedTimes: [200, 900], studentRange: [-3, 3]}
                teacher:
                  {weights: \(#filePath.parentFolder)/../ONNXTests/Fixtures/onnx/tabular-mlp/model.onnx, steps: 3, batch: 8,
                   sampler: predictorCorrector}
                imitate: {steps: 1, teacherSteps: 2}
                distil: {recipe: short, studentUpdates: 2, criticWarmupUpdates: 1, batch: 12, studentSigmas: [5, 1], teacherGuidance: 2}
                evaluate: {images: 30, inLoopImages: 16, teacherHeunSteps: 2, batch: 8, teacherGuidance: 2}
                """, fileName: "test", overrides: overrides
        ).bindingTeacherFile()
    }

    @Test(
        "Weights and verdict are equal at 1, 2 and 4 ranks, whatever lies under the mask", arguments: [[], ownTeacher])
    func equalBits(overrides: [String]) throws {
        let results = try [(1, Float.nan), (2, 0), (4, -1e6)].map { ranks, filler in
            try write(filler: filler)
            return try withExtendedLifetime(TemporaryRun()) { run in
                try runAllStages(configuration(run, overrides), ranks: ranks) + [
                    String(contentsOfFile: run.layout.evaluation, encoding: .utf8)
                ]
            }
        }
        #expect(Set(results).count == 1 && results[0].count >= 3)
    }

    @Test("Beside a mask, no duel can keep the imitation in place of a distilled student")
    func duels() throws {
        try write()
        let counts = try [[], ["data.mask=''", "data.known=''", "data.conditions=[kind, known]", "data.values=[x]"]].map
        {
            BestStudent.samplesForEachExample(of: try configuration(TemporaryRun(), $0).kind)
        }
        #expect(counts[0] == 1 && counts[1] > 1)
    }

    @Test("Known entries come back unchanged, also from the C file, and the others keep the range of the drawn ones")
    func knownEntries() throws {
        try write()
        let run = TemporaryRun()
        _ = try runAllStages(configuration(run, Self.ownTeacher), upTo: .distil)
        let recorded = try RunConfiguration(ofRunIn: run.folder)
        let checkpoint = try #require(
            try run.layout.checkpoints(of: "distil").newestVerified(settingAside: false).found)
        let export = try WeightsExport(checkpoint, role: .student, values: nil, configuration: recorded)
        let conditions: [Double] = [1, 0.5, 0, 1] + [0, 0, 1, 1, 1, 1, 1] + [-7.5, 0.125, 0, 0, 0, 0, 0]
        let (table, program) = (files.folder + "/samples.npz", files.folder + "/gaps.c")
        try SampledArrays(
            RunSampler(export, configuration: recorded), configuration: recorded, count: SampleCount(2),
            conditions: ConditionRows([conditions]),
            seed: 3
        ).write(to: table)
        let drawn = try ArrayData(path: table, values: ["x"], conditions: []).rows([0])[0].values
        #expect(drawn[..<2] == [-7.5, 0.125] && drawn[2...].allSatisfy { abs($0 - 100) < 2 })
        let student = try Student(export.description, export.network(Denoiser(recorded.network).layout))
        try student.writeC(to: program)
        let compiled = try CompiledStudent(program).generate(conditions, seed: 3, number: 0, count: 7).values
        // The table has float32.
        #expect(zip(compiled, drawn).allSatisfy { abs($0 - $1) < 1e-3 })

        // What stands in the holes is not read, and a mask is 0 or 1.
        var (filled, soft) = (conditions, conditions)
        (filled[13], filled[14], soft[6]) = (100, .nan, 0.5)
        #expect(try student.events(conditions: [filled]) == student.events(conditions: [conditions]))
        #expect(try CompiledStudent(program).generate(filled, seed: 3, number: 0, count: 7).values == compiled)
        #expect { try student.events(conditions: [soft]) } throws: { "\($0)".contains("the mask gaps[2] is 0.5") }
        #expect(try CompiledStudent(program).generate(soft, seed: 3, number: 0, count: 7).status == 1)
    }

    @Test("Given samples are the teacher's row, each beside the example with its conditions")
    func givenSamples() throws {
        try write()
        try write("samples", count: 45)
        let run = TemporaryRun()
        _ = try runAllStages(configuration(run, ["teacher.samples=\(files.folder)/samples.npz"]), ranks: 2)
        let json = try JSONSerialization.jsonObject(with: Data(contentsOf: URL(filePath: run.layout.evaluation)))
        let verdict = (json as? [String: Any])?["verdict"] as? [String: Any]
        let distances = ["teacher", "student"].compactMap { (verdict?[$0] as? [String: Any])?["distance"] as? Double }
        // These samples are the data themselves, and the network is untrained.
        #expect(abs(distances[0]) < 1e-3 && distances[1] > 1, "\(distances)")
        // So the student is as far from them as from the data.
        #expect((verdict?["against_guided_teacher"] as? [String: Any])?["distance"] as? Double == distances[1])
        let report = try String(contentsOfFile: run.layout.report, encoding: .utf8)
        #expect(report.contains("samples that you gave") && report.contains("its guided teacher"))
    }

    @Test("Given samples on another scale get a note", arguments: [(1, 100), (2, 100), (1, 102)] as [(Float, Float)])
    func scaleOfSamples(amplitude: Float, middle: Float) throws {
        try write()
        try write("samples", middle: middle, amplitude: amplitude)
        let kind = try configuration(files, ["teacher.samples=\(files.folder)/samples.npz"]).kind
        let notes = try kind.notes(on: kind.open()).map(\.text)
        #expect(notes.contains { $0.contains("same scale") } == ((amplitude, middle) != (1, 100)))
    }

    @Test("A teacher draws data for its run, whose report says so")
    func drawnData() throws {
        try write()
        let (run, path) = (TemporaryRun(), files.folder + "/drawn.npz")
        try DrawnData(configuration(run), conditionsIn: files.folder + "/data.npz").write(count: 120, to: path)
        let rows = try ArrayData(path: path, values: ["values"], conditions: ["known"]).rows(0..<120)
        #expect(
            Set(rows.map(\.values)).count == 120
                && Dictionary(grouping: rows, by: \.conditions).allSatisfy { $1.count == 2 })
        try writeArrays(to: files.folder + "/kinds.npz", [("kind", [2], { $0.map(Float.init) })])
        #expect {
            try DrawnData(configuration(run), conditionsIn: files.folder + "/kinds.npz")
        } throws: { "\($0)".contains("lacks the condition `known`") }
        _ = try runAllStages(configuration(run, ["data.source=\(path)", "data.fromTeacher=true"]))
        #expect(try String(contentsOfFile: run.layout.report, encoding: .utf8).contains("had no real data"))
    }

    @Test("Keys that do not fit the teacher or the data are refused with their cause")
    func refusals() throws {
        try write()
        try write("soft", flag: 0.5)
        try write("few", count: 10)
        try write("inverted", flag: 0)
        try write("invertedZeros", filler: 0, flag: 0)
        for (override, cause) in [
            ("network.unconditional=[]", "say it in network.unconditional"),
            ("network.unconditional=[2]", "kind, known"),
            ("network.unconditional=[0.5, 0]", "a whole number"),
            ("network.unconditional=[2, stored]", "unconditional.known"),
            ("network.unconditional=[same, same]", "changes no condition"),
            ("network.guidedTimes=[0.3, 0.7]", "to 999; give it in these units"),
            ("data.source=\(files.folder)/soft.npz", "it must be 1"), ("data.mask=known", "give it the same axes"),
            ("data.source=\(files.folder)/inverted.npz", "data.mask must be 0 there"),
            ("data.source=\(files.folder)/invertedZeros.npz", "invert it"),
            ("data.mask=holes", "holes is no condition"),
            ("teacher.samples=\(files.folder)/few.npz", "draw at least 30"),
        ] {
            let error = #expect(throws: (any Error).self) {
                try withExtendedLifetime(TemporaryRun()) {
                    try runAllStages(configuration($0, [override]), upTo: .prepare)
                }
            }
            #expect(error.map { "\($0)".contains(cause) } == true, "\(override): \(String(describing: error))")
        }
        #expect {
            try configuration(TemporaryRun(), ["network.unconditional=[-1, 0]"]).checkConvention(fresh: true)
        } throws: { "\($0)".contains("reads row -1") }
    }
}
