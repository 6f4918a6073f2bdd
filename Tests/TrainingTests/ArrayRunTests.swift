import DMDArrays
import DMDCommunication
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
import DMDTestSupport
import DMDTraining
import DMDTrainingTestSupport
import DMDTransforms
import Foundation
import Logging
import Testing

/// Runs whose data are arrays of an HDF5 file.
struct ArrayRunTests {
    private let data = TemporaryRun()

    /// Writes 1,500 examples of 2 x 3 numbers. Each has an energy, which they are in proportion to. All numbers that example
    /// 1234 has in one of the arrays can be changed.
    private func writeData(changing array: String = "", to value: Float = 0, energyUnit: Float = 1) throws -> String {
        func energy(_ row: Int) -> Float { energyUnit * Float(1 + row % 50) }
        try FileManager.default.createDirectory(atPath: data.folder, withIntermediateDirectories: true)
        let path = data.folder + "/events.h5"
        try writeArrays(
            to: path,
            [
                (
                    "events", [1500, 2, 3],
                    {
                        $0.flatMap { row in
                            (0..<6).map {
                                row == 1234 && array == "events" ? value : energy(row) * Float(1 + (row + $0) % 4)
                            }
                        }
                    }
                ),
                ("energies", [1500], { $0.map { $0 == 1234 && array == "energies" ? value : energy($0) } }),
            ])
        return path
    }

    private func settings(
        _ path: String, in folder: String, _ backbone: NetworkConfiguration.NetworkType = .mlp
    ) throws -> RunConfiguration {
        var configuration = TinyRun(folder: folder) { configuration in
            configuration.data.source = .file(path: path)
            (configuration.data.values, configuration.data.conditions) = (["events"], ["energies"])
            configuration.data.transform = .log
            configuration.network.backbone = backbone
            configuration.network.periodicAxis = backbone == .mlp ? 0 : 2
            if backbone == .dit { (configuration.network.channels, configuration.teacher.sampler) = (32, .trigFlow) }
            (configuration.network.channelMultipliers, configuration.network.attentionResolutions) = ([1], [])
            (configuration.distil.regressionWeight, configuration.distil.pairs) = (1, 30)
            (configuration.evaluate.images, configuration.evaluate.batch) = (200, 50)
        }.configuration
        try configuration.readNamedFiles(continuesRun: false)
        return configuration
    }

    private func student(of run: TemporaryRun, _ configuration: RunConfiguration) throws -> WeightsExport {
        let checkpoint = try #require(
            try run.layout.checkpoints(of: "distil").newestVerified(settingAside: false).found)
        return try WeightsExport(checkpoint, role: .student, values: nil, configuration: configuration)
    }

    @Test(
        "One and two ranks train the same student of arrays, which returns examples in the layout of the data",
        arguments: [.mlp, .ddpmpp, .dit] as [NetworkConfiguration.NetworkType])
    func wholeRun(backbone: NetworkConfiguration.NetworkType) throws {
        let path = try writeData()
        let runs = [TemporaryRun(), TemporaryRun()]
        let lines = try runs.enumerated().map {
            try runAllStages(settings(path, in: $1.folder, backbone), ranks: $0 + 1)
        }
        #expect(lines[0].count == 2 && lines[1] == lines[0])
        let evaluations = try runs.map { try Data(contentsOf: URL(filePath: $0.layout.evaluation)) }
        #expect(evaluations[0] == evaluations[1])
        let result = try JSONDecoder.ofEvaluations.decode(StoredEvaluation.self, from: evaluations[0])
        #expect(result.examples == 200 && result.student.certificate?.observables.count == (backbone == .mlp ? 6 : 8))
        // After a few steps the student makes noise, and the certificate says so.
        #expect(result.student.certificate?.passes == false)
        let verdict = try #require(result.verdict)
        #expect(
            !verdict.student.passes && verdict.otherData.passes
                && verdict.comparison.map(\.networkCalls) == [1, 1, 2, 3])
        #expect(verdict.student.auc == result.student.certificate?.separability.auc)

        let configuration = try settings(path, in: runs[0].folder, backbone)
        let export = try student(of: runs[0], configuration)
        let sampler = try RunSampler(export, configuration: configuration)
        let samples = try SampledArrays(sampler, configuration: configuration, count: SampleCount(300), seed: 5)
        try samples.write(to: data.folder + "/made.h5")
        let made = try ArrayData(path: data.folder + "/made.h5", values: ["events"], conditions: ["energies"])
        #expect(made.values[0].sizes == [300, 2, 3])
        let rows = try made.rows(0..<300)
        let (values, conditions) = (rows.flatMap(\.values), rows.map(\.conditions))
        #expect(conditions.allSatisfy { (1...50).contains($0[0]) } && values.allSatisfy { $0 >= 0 && $0.isFinite })

        let chosen = try SampledArrays(
            sampler, configuration: configuration, count: SampleCount(3), conditions: ConditionRows([[7]]), seed: 5)
        try chosen.write(to: data.folder + "/chosen.h5")
        let sevens = try ArrayData(path: data.folder + "/chosen.h5", values: ["events"], conditions: ["energies"])
        #expect(try sevens.rows(0..<3).map(\.conditions) == [[7], [7], [7]])
        #expect(throws: DMDError.self) {
            try SampledArrays(
                sampler, configuration: configuration, count: SampleCount(3), conditions: ConditionRows([[7, 8]]),
                seed: 5)
        }

        // The exported file alone makes the same examples.
        _ = try export.write(to: data.folder + "/student.safetensors")
        let student = try Student(contentsOf: data.folder + "/student.safetensors")
        #expect(student.exampleSizes == [2, 3])
        let again = try student.events(conditions: conditions, seed: 5).values
        // Batches of other sizes round differently.
        #expect(zip(again.joined(), values).allSatisfy { abs($0 - $1) <= 1e-3 * max(1, abs($1)) })
        #expect(throws: DMDError.self) { try student.examples(conditions: [[1, 2]]) }
        #expect(throws: DMDError.self) { try student.images(labels: [0]) }
    }

    /// Writes showers in two layers of 4 x 3 cells to two files, and the description of this detector.
    private func writeShowers() throws -> (source: String, detector: String) {
        try FileManager.default.createDirectory(atPath: data.folder, withIntermediateDirectories: true)
        func energy(_ row: Int) -> Float { 1000 * pow(1000, Float(row * 7 % 100) / 100) }
        func shower(_ row: Int) -> [Float] {
            (0..<24).map { ($0 + row) % 3 == 0 ? 0 : energy(row) / 20 * (1 + Float((row + $0) % 5) / 10) }
        }
        for file in 1...2 {
            try writeArrays(
                to: data.folder + "/showers_\(file).hdf5",
                [
                    ("showers", [400, 24], { $0.flatMap { shower($0 + 400 * file) } }),
                    ("incident_energies", [400, 1], { $0.map { energy($0 + 400 * file) } }),
                ])
        }
        let layers = (0..<2).map { #"<Layer id="\#($0)" r_edges="0,5,10,20" n_bin_alpha="4"/>"# }.joined()
        let detector = data.folder + "/binning.xml"
        try ("<Bins><Bin>" + layers + "</Bin></Bins>").write(toFile: detector, atomically: true, encoding: .utf8)
        return (data.folder + "/showers_*.hdf5", detector)
    }

    @Test("A run on two files of showers with continuous energies makes showers in their layout")
    func showers() throws {
        let run = TemporaryRun()
        let (source, detector) = try writeShowers()
        var configuration = try settings(writeData(), in: run.folder)
        configuration.data.source = .file(path: source)
        (configuration.data.values, configuration.data.conditions) = (["showers"], ["incident_energies"])
        (configuration.data.transform, configuration.data.calorimeter) = (.sharesByEnergy, detector)
        configuration.evaluate.images = 160
        try configuration.readNamedFiles(continuesRun: false)
        #expect(configuration.network.imageChannels == 1 + 2 + 24)
        #expect(try configuration.kind.open().count == 800)
        _ = try runAllStages(configuration)
        let samples = try SampledArrays(
            RunSampler(student(of: run, configuration), configuration: configuration), configuration: configuration,
            count: SampleCount(50), seed: 5)
        try samples.write(to: data.folder + "/made.h5")
        let made = try ArrayData(path: data.folder + "/made.h5", values: ["showers"], conditions: ["incident_energies"])
        #expect(made.values[0].sizes == [50, 24] && made.conditions[0].sizes == [50, 1])
        let cells = try made.values[0].examples(0..<50)
        #expect(cells.allSatisfy { $0 >= 0 && $0.isFinite } && cells.contains { $0 > 0 })
    }

    @Test("A transformer learns the ranks of showers by flow matching, and its teacher can be sampled like its student")
    func transformerOfShowers() throws {
        let run = TemporaryRun()
        let (source, detector) = try writeShowers()
        var configuration = try settings(writeData(), in: run.folder, .dit)
        configuration.data.source = .file(path: source)
        (configuration.data.values, configuration.data.conditions) = (["showers"], ["incident_energies"])
        (configuration.data.transform, configuration.data.calorimeter) = (.quantiles, detector)
        (configuration.network.prediction, configuration.network.noiseSchedule) = (.flow, .flow)
        configuration.network.patch = [1, 2, 3]
        try configuration.readNamedFiles(continuesRun: false)
        #expect(configuration.network.arraySizes == [2, 4, 3] && configuration.network.faults.isEmpty)
        _ = try runAllStages(configuration)
        let report = try String(contentsOfFile: run.layout.report, encoding: .utf8)
        #expect(report.contains("width in r, layer 1") && report.contains("separation "))

        let checkpoint = try #require(
            try run.layout.checkpoints(of: "teacher").newestVerified(settingAside: false).found)
        let teacher = try WeightsExport(checkpoint, role: .teacher, values: nil, configuration: configuration)
        let sampler = try RunSampler(teacher, configuration: configuration)
        let samples = try SampledArrays(
            sampler, configuration: configuration, count: SampleCount(20), conditions: ConditionRows([[5000]]), seed: 5)
        #expect(sampler.networkCalls == 2 * configuration.evaluate.teacherHeunSteps - 1)
        try samples.write(to: data.folder + "/made.h5")
        let made = try ArrayData(path: data.folder + "/made.h5", values: ["showers"], conditions: ["incident_energies"])
        // In the data, the detector sees 0.96 of the energy, give or take 0.03. That needs no training.
        let seen = try (0..<20).map { try made.values[0].examples($0..<$0 + 1).reduce(0, +) / 5000 }
        #expect(abs(seen.sorted()[10] - 0.96) < 0.1, "\(seen)")
    }

    @Test("A run with few examples trains, and its evaluation leaves out the figures that need more, with a note")
    func fewExamples() throws {
        let run = TemporaryRun()
        var configuration = try settings(writeData(), in: run.folder)
        configuration.evaluate.images = 3
        let notes = try configuration.kind.notes(on: configuration.kind.open()).map(\.text)
        #expect(notes.last?.contains("the Fréchet distance needs 8 examples") == true, "\(notes)")
        _ = try runAllStages(configuration)
        let json = try Data(contentsOf: URL(filePath: run.layout.evaluation))
        let text = String(decoding: json, as: UTF8.self)
        for key in ["certificate", "frechet_distance", "frechet_distance_of_data"] {
            #expect(text.contains("\"\(key)\" : null"), "\(key)")
        }
        #expect(try JSONDecoder.ofEvaluations.decode(StoredEvaluation.self, from: json).examples == 3)
        #expect(try String(contentsOfFile: run.layout.report, encoding: .utf8).contains("needs 8 examples"))
    }

    @Test("Before it trains, a run says what an example is, and the ranges of the arrays")
    func words() throws {
        let run = TemporaryRun()
        let configuration = try settings(writeData(), in: run.folder)
        let source = try configuration.kind.open()
        let words = "1,500 examples of 2 x 3 numbers; values from 1.00 to 200; conditions: energies from 1.00 to 50.0"
        #expect(try configuration.kind.notes(on: source).map(\.text) == [words])
        #expect(configuration.kind.findings(beforePreparationOf: source).map(\.measured) == [words])
    }

    @Test("A run says which values its samples can have if pixels have a mask", arguments: [Float(0), 100])
    func mask(darkest: Float) throws {
        let run = TemporaryRun()
        let path = try writeData()
        var configuration = try settings(path, in: run.folder)
        (configuration.data.transform, configuration.data.conditions) = (.pixels, [])
        try AtomicFile.remove(path)
        func levels(_ rows: Range<Int>) -> [Float] {
            (6 * rows.lowerBound..<6 * rows.upperBound).map { Float($0 % 256) }.map { $0 < darkest ? 0 : $0 }
        }
        try writeArrays(to: path, [("events", [1500, 2, 3], levels)])
        let notes = try configuration.kind.preparation(of: configuration.kind.open()).notes.map(\.text)
        #expect(
            notes == (darkest > 0 ? ["the data have a mask: samples can only have the values 0 and 100 to 255"] : []))
    }

    @Test(
        "A number that cannot be used is named by array and example",
        arguments: [("events", .nan), ("events", -.infinity), ("energies", .infinity)] as [(String, Float)])
    func badNumber(array: String, value: Float) throws {
        let path = try writeData(changing: array, to: value)
        let run = TemporaryRun()
        let configuration = try settings(path, in: run.folder)
        let source = try configuration.kind.open()
        let words = "\(path), \(array), example 1234 (counted from 0) cannot be used: it has "
        #expect(configuration.kind.findings(beforePreparationOf: source)[0].measured.hasPrefix(words))
        #expect { try runAllStages(configuration) } throws: { "\($0)".hasPrefix(words) }
    }

    @Test("The manual's C and C++ programs build, and make the examples that the Swift library makes")
    func manualPrograms() throws {
        let run = TemporaryRun()
        let configuration = try settings(writeData(energyUnit: 2000), in: run.folder)
        _ = try runAllStages(configuration)
        _ = try student(of: run, configuration).write(to: data.folder + "/student.safetensors")
        let student = try Student(contentsOf: data.folder + "/student.safetensors")
        try student.writeC(to: data.folder + "/photons.c")

        let project = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../..").standardizedFileURL
        let page = try String(
            contentsOf: project.appending(path: "Sources/dmd2/dmd2.docc/Simulations.md"), encoding: .utf8)
        func writeProgram(_ language: String, to name: String) throws {
            let program = try #require(
                page.components(separatedBy: "```\(language)\n").last?.components(separatedBy: "```").first)
            try program.write(toFile: data.folder + "/" + name, atomically: true, encoding: .utf8)
        }
        try writeProgram("cpp", to: "showers.cpp")
        // The library is beside the test program.
        let tests = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let libraries = URL(filePath: tests).deletingLastPathComponent().path
        _ = try output(
            of: "c++", "showers.cpp", "-I", project.path + "/Sources/CInterface/include", "-L", libraries,
            "-ldmd2student", "-Wl,-rpath," + libraries, "-o", "showers")
        try writeProgram("c", to: "simulation.c")
        _ = try output(of: "cc", "-std=c99", "-O2", "simulation.c", "photons.c", "-lm", "-o", "simulation")

        let examples = try student.examples(conditions: [[Float]](repeating: [65536], count: 100), seed: 1)
        let mean = examples.joined().reduce(0, +) / 100
        #expect(
            try output(of: "./showers") == String(format: "the detector sees %.0f MeV of each photon\n", mean))
        // The C file and its program round in other ways.
        let words = try output(of: "./simulation").split(separator: " ")
        let seen = try #require(words.dropFirst(3).first.flatMap { Float($0) })
        #expect(abs(seen - mean) <= 0.5 + 1e-4 * mean)
    }

    /// Runs a program in the folder of the data.
    private func output(of command: String...) throws -> String {
        let (process, pipe) = (Process(), Pipe())
        process.executableURL = URL(filePath: "/usr/bin/env")
        process.arguments = command
        process.currentDirectoryURL = URL(filePath: data.folder)
        process.standardOutput = pipe
        try process.run()
        let bytes = try pipe.fileHandleForReading.readToEnd() ?? Data()
        process.waitUntilExit()
        try #require(process.terminationStatus == 0)
        return String(decoding: bytes, as: UTF8.self)
    }
}
