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
import DMDTensors
import DMDTestSupport
import DMDTrainingTestSupport
import DMDTransforms
import Foundation
import Testing

@testable import DMDEvaluation
@testable import DMDRuns
@testable import DMDShowers
@testable import DMDTraining

/// A tiny run on files of its own.
struct FileRun {
    private let data = TemporaryRun(), run = TemporaryRun()
    private(set) var configuration = RunConfiguration(name: "")

    init() throws { try FileManager.default.createDirectory(atPath: data.folder, withIntermediateDirectories: true) }

    func path(_ name: String) -> String { data.folder + "/" + name }
    var layout: RunFolderLayout { run.layout }

    func write(_ name: String, lines: [String]) throws {
        try FileManager.default.createDirectory(
            at: URL(filePath: path(name)).deletingLastPathComponent(), withIntermediateDirectories: true)
        try lines.joined(separator: "\n").write(toFile: path(name), atomically: true, encoding: .utf8)
    }

    mutating func configure(_ source: String, _ change: (inout RunConfiguration) -> Void = { _ in }) throws {
        let source = source.hasPrefix("/") ? source : path(source)
        configuration =
            TinyRun(folder: run.folder) { configuration in
                configuration.data.source = .file(path: source)
                (configuration.network.backbone, configuration.network.channels) = (.mlp, 16)
                (configuration.network.channelMultipliers, configuration.network.attentionResolutions) = ([1], [])
                (configuration.evaluate.images, configuration.evaluate.batch) = (200, 100)
                change(&configuration)
            }.configuration
        try configuration.readNamedFiles(continuesRun: false)
    }

    /// What `dmd2 doctor` and the start of a run say about the data.
    var findings: String {
        get throws {
            try configuration.kind.findings(beforePreparationOf: configuration.kind.open()).map {
                "\($0.measured); \($0.advice ?? "")"
            }.joined()
        }
    }

    @discardableResult
    func train() throws -> StoredEvaluation {
        _ = try runAllStages(configuration)
        return try JSONDecoder.ofEvaluations.decode(
            StoredEvaluation.self, from: Data(contentsOf: URL(filePath: layout.evaluation)))
    }

    func export(_ role: ExportedRole = .student) throws -> WeightsExport {
        let checkpoint = try #require(try layout.checkpoints(of: role.stage).newestVerified(settingAside: false).found)
        return try WeightsExport(checkpoint, role: role, values: nil, configuration: configuration)
    }

    /// Writes samples, and reads them as the run reads its data.
    func samples(_ name: String, count: Int = 300, conditions: [String]? = nil) throws -> ArrayData {
        let sampler = try RunSampler(export(), configuration: configuration)
        try SampledArrays(
            sampler, configuration: configuration, count: SampleCount(count),
            conditions: conditions.map { ConditionRows([try PlainArrayKind(configuration).conditions(typed: $0)]) },
            seed: 1
        ).write(
            to: path(name))
        return try ArrayData(
            path: path(name), values: configuration.data.values.names, conditions: configuration.data.conditions)
    }
}

struct TableRunTests {
    @Test("A condition keeps its offset from UTC, and a time without one follows its clock")
    func conditionWithOffsets() throws {
        var run = try FileRun()
        let lines = (0..<900).map { row in
            let (month, clock) = (row % 9 + 1, "-\(10 + row % 17)T\(10 + row % 7)")
            return
                "2024-0\(month)\(clock):00:00\(month < 4 ? "-05:00" : "-04:00"),2024-0\(month)\(clock):\(10 + row % 41):00"
        }
        try run.write("calls.csv", lines: ["start,end"] + lines)
        try run.configure("calls.csv") { ($0.data.transform, $0.data.conditions) = (.table, ["start"]) }
        #expect(try run.findings.contains("end is never before start"))
        try run.train()
        let (kind, wanted) = (
            PlainArrayKind(run.configuration), ["2024-01-15T11:00:00-05:00", "2024-07-15T11:00:00-04:00"]
        )
        try run.write("wanted.csv", lines: ["start"] + wanted)
        let given = try kind.conditions(inFile: run.path("wanted.csv")).rows(0..<2)
        #expect(try given == wanted.map { try kind.conditions(typed: [$0]) } && given[0][1] != given[1][1])
        for start in wanted {
            _ = try run.samples("made.csv", count: 50, conditions: [start])
            let rows = try String(contentsOfFile: run.path("made.csv"), encoding: .utf8).split(separator: "\n")
                .dropFirst()
            #expect(rows.map { $0.split(separator: ",") }.allSatisfy { $0[0] == start && $0[1] > start.prefix(19) })
        }
    }

    @Test("A table with gaps, dates and many classes comes back with them, as text and for NumPy")
    func gapsAndDates() throws {
        var run = try FileRun()
        let lines = (0..<900).map {
            "\($0 % 28 + 1).\($0 / 28 % 12 + 1).\(2020 + $0 / 336),\($0 % 4 == 0 ? "" : "\($0 % 71)"),town \($0 % 130)"
        }
        try run.write("visits.csv", lines: ["day,age,town"] + lines)
        try run.configure("visits.csv") { $0.data.transform = .table }
        #expect(try run.findings.contains("samples have gaps in age"))
        try run.train()
        for name in ["samples.csv", "samples.npz"] {
            var samples = try run.samples(name, count: 1500)
            samples.allowsGaps = true
            let ages = try samples.rows(0..<samples.count).map(\.values[1])
            #expect(
                samples.valueFields[0].time?.isDate == true
                    && samples.valueFields[2].words?.allSatisfy { $0.hasPrefix("town ") } == true)
            #expect(
                (300...450).contains(ages.count(where: \.isNaN))
                    && ages.allSatisfy { $0.isNaN || (0...70).map(Double.init).contains($0) })
        }
        let rows = try String(contentsOfFile: run.path("samples.csv"), encoding: .utf8).split(separator: "\n")
            .dropFirst()
        #expect(rows.allSatisfy { $0.wholeMatch(of: /[1-9]\d?\.[1-9]\d?\.202\d,\d*,town \d+/) != nil })

        // The student has hardly learnt. Its calibration, which the run keeps, gives it the right ages.
        let kept = try run.export().description.transform
        try FileManager.default.removeItem(atPath: run.layout.cache)
        #expect(try run.export().description.transform == kept && run.export(.teacher).description.transform != kept)
        #expect(abs(rows.count { Int($0.split(separator: ",")[1]) ?? 99 < 18 } - 285) < 50)

        try run.write("infinite.csv", lines: ["day,age,town", "1.1.2020,inf,town 1"] + lines)
        #expect { try run.configure("infinite.csv") { $0.data.transform = .table } } throws: {
            "\($0)".contains("infinite values")
        }
    }

    @Test("A condition of thousands of classes needs few numbers, and only a table may have it")
    func manyClasses() throws {
        var run = try FileRun()
        try run.write("towns.csv", lines: ["town,x"] + (0..<7500).map { "town \($0 % 1500),\($0 % 97).5" })
        try run.configure("towns.csv") { $0.data.conditions = ["town"] }
        #expect(try run.findings.contains("they have 1,500 classes"))
        try run.configure("towns.csv") { ($0.data.conditions, $0.data.transform) = (["town"], .table) }
        #expect(run.configuration.network.numberCount == 1 + 2 * 39)
        try run.train()
        #expect(try run.samples("made.csv", conditions: ["town 1234"]).conditionFields[0].words == ["town 1234"])
    }

    @Test("A run that continues keeps the layout that it has learnt")
    func keptLayout() throws {
        var run = try FileRun()
        try run.write("codes.csv", lines: ["a,b"] + (0..<600).map { "\($0 % 3),\($0)" })
        try run.configure("codes.csv") { $0.data.transform = .table }
        try run.train()
        // Without the record of the file, other rows look like the work of another reader.
        try FileManager.default.removeItem(atPath: run.layout.dataFiles)
        try run.write("codes.csv", lines: ["a,b"] + (0..<600).map { "\($0 % 5),\($0)" })
        for (continuesRun, width) in [(true, 4), (false, 6)] {
            var configuration = run.configuration
            try configuration.readNamedFiles(continuesRun: continuesRun)
            #expect(configuration.network.imageChannels == width)
        }
    }

    private static func events(_ count: Int = 500) -> [String] {
        var random = SplitMix(seed: 1)
        return ["pt;kind;eta;time;lumi;hits"]
            + (0..<count).map { row in
                let u = (0..<4).map { _ in Double.random(in: 0.001..<1, using: &random) }
                let numbers = [-20 * log(u[0]), 4 * u[1] - 2, 1.7e9 + 60 * u[2], pow(10, 40 + 5 * u[3])].map {
                    "\($0)".replacing(".", with: ",")
                }
                return ([numbers[0], ["e-", "gamma"][row % 2]] + numbers[1...] + ["\(row % 7)"]).joined(separator: ";")
            }
    }

    @Test("Classes that look like numbers are asked for by their values, typed or in a file with a row for each")
    func numberedClasses() throws {
        var run = try FileRun()
        try run.write("rain.csv", lines: ["day,rain"] + (0..<200).map { "\(1 + $0 % 25),\($0).5" })
        try run.configure("rain.csv") { ($0.data.conditions, $0.data.table.categorical) = (["day"], ["day"]) }
        _ = try runAllStages(run.configuration, upTo: .prepare)
        let (kind, days) = (PlainArrayKind(run.configuration), (1...25).map(String.init))
        try run.write("days.csv", lines: ["day"] + days)
        try TableFile([TableFile.Column(Field(name: "day")) { $0.map { Double($0 + 1) } }], count: 25).write(
            to: run.path("days.npz"))
        for name in ["days.csv", "days.npz"] {
            #expect(try kind.conditions(inFile: run.path(name)).rows(0..<25).map { days.sorted()[Int($0[0])] } == days)
        }
        #expect(try kind.conditions(typed: ["03"]).map { days.sorted()[Int($0)] } == ["3"])
        #expect { try kind.conditions(typed: ["0"]) } throws: { "\($0)".contains("0 is not a class") }
        #expect { try run.configure("days.npz") { $0.data.table.header = .absent } } throws: {
            "\($0)".contains("it is for tables of text")
        }
        try run.write("years.csv", lines: ["day,rain"] + (0...50_000).map { "1,\($0).5" })
        #expect { try run.configure("years.csv") { $0.data.table.categorical = ["rain"] } } throws: {
            "\($0)".contains("more than 50,000 classes")
        }
    }

    @Test("Maps keep their mask in samples, and the report shows some")
    func maskedMaps() throws {
        var run = try FileRun()
        let maps = TableFile.Column(Field(name: "depth", sizes: [14, 16], kind: .float32)) {
            $0.flatMap { map in (0..<224).map { $0 % 16 < 2 ? .nan : Double(($0 + map) % 9) } }
        }
        try TableFile([maps], count: 40).write(to: run.path("sea.nc"))
        try run.configure("sea.nc")
        try run.train()
        let made = try run.samples("made.nc", count: 5)
        #expect(made.valueFields[0].mask == (0..<14).map { 16 * $0..<16 * $0 + 2 })
        #expect(try made.rows(0..<5).allSatisfy { $0.values.allSatisfy((0...8).contains) })
        let export = try run.export()
        let student = try Student(export.description, export.network(Denoiser(run.configuration.network).layout))
        try student.writeC(to: run.path("sea.c"))
        let compiled = try CompiledStudent(run.path("sea.c")).generate([Double](), seed: 1, number: 0, count: 224)
        #expect(compiled.status == 0)
        for map in [compiled.values, try student.events(conditions: [[]]).values[0]] {
            #expect(map.map(\.isNaN) == (0..<224).map { $0 % 16 < 2 })
        }
        #expect(
            ["data", "teacher", "student"].filter { DurableFolder.isFile(run.layout.samples($0)) } == [
                "teacher", "student",
            ])
    }

    @Test("A table goes from its file to a file of samples with the same columns, each with its nature")
    func table() throws {
        var run = try FileRun()
        try run.write("events.csv", lines: Self.events())
        try run.configure("events.csv") { $0.data.conditions = ["kind", "eta"] }
        #expect(run.configuration.network.numberCount == 3)
        let result = try run.train()
        #expect(
            result.student.certificate?.observables.map(\.name).sorted() == [
                "hits", "lumi in units of 1e+44", "pt", "time - 1700000030",
            ])
        #expect(result.student.certificate?.groups.count ?? 9 <= 2 && result.student.copies?.areFound == false)
        #expect(PlainArrayKind(run.configuration).sampleEnding == "csv")

        let rows = try run.samples("made.csv", conditions: ["gamma", "-0.5"]).rows(0..<300)
        #expect(
            try String(contentsOfFile: run.path("made.csv"), encoding: .utf8).hasPrefix("pt;kind;eta;time;lumi;hits\n"))
        #expect(
            rows.allSatisfy { $0.conditions[1] == -0.5 && $0.values[0] > 0 && (1e40...1e45).contains($0.values[2]) })
        #expect(
            rows.allSatisfy {
                (0...60).contains($0.values[1] - 1.7e9) && (0...6).map(Double.init).contains($0.values[3])
            })
        #expect(Set(rows.map { $0.values[1] }).count > 250)
        // The conditions of the data come back with all their digits.
        let real = Set(
            try ArrayData(path: run.path("events.csv"), values: ["eta"], conditions: []).values[0].examples(0..<500))
        #expect(try run.samples("more.npz").rows(0..<300).allSatisfy { real.contains($0.conditions[1]) })
    }

    @Test(
        "Events of one number, and of numbers that rise and fall together, do not look like a collapse",
        arguments: [1, 4])
    func healthy(width: Int) throws {
        var (run, random) = (try FileRun(), SplitMix(seed: 2))
        let rows = (0..<500).map { _ in Double.random(in: 10..<90, using: &random) }.map { size in
            (1...width).map { "\(size * Double($0))" }.joined(separator: ",")
        }
        try run.write("events.csv", lines: rows)
        // After 100 updates, a student gets no more time to come near the data.
        try run.configure("events.csv") {
            ($0.distil.studentUpdates, $0.distil.ratio, $0.distil.checkpointEverySteps, $0.coordinator.windowSteps) = (
                110, 1, 200, 20
            )
        }
        #expect(try run.train().student.certificate != nil)
    }

    @Test("The contrast of arrays is their deviation between examples")
    func spread() {
        let together = SampleStatistics(arrays: Tensor([1, 1, 3, 3], Shape(2, 1, 1, 2)), batch: 8)
        #expect(together.brightness == 2 && together.contrast == Float(2).squareRoot())
        #expect(SampleStatistics(arrays: Tensor([-1, 1, -1, 1], Shape(2, 1, 1, 2)), batch: 8).contrast == 0)
        let alone = SampleStatistics(arrays: Tensor([3, 3], Shape(1, 1, 1, 2)), batch: 2)
        #expect(alone.brightness == 1.5 && alone.contrast == 3)
    }

    @Test("The evaluation sees what a transform loses, because its real examples are those of the file")
    func realExamples() throws {
        var (first, run) = (try FileRun(), try FileRun())
        try first.write("times.csv", lines: ["t"] + (0..<500).map { _ in "0.5" })
        try first.configure("times.csv")
        _ = try runAllStages(first.configuration, upTo: .teacher)
        let teacher = first.path("teacher.safetensors")
        _ = try first.export(.teacher).write(to: teacher)
        // The teacher's transform turns all these times into one.
        try run.write("times.csv", lines: ["t"] + (0..<500).map { "\(0.5 + Double($0) / 10)" })
        try run.configure("times.csv") { $0.teacher.weights = teacher }
        #expect(try run.train().student.certificate?.passes == false)
    }

    @Test("A run refuses data that have changed since it learnt from them, and goes on if they are gone")
    func changedData() throws {
        var run = try FileRun()
        try run.write("part_1.csv", lines: Self.events(1000))
        try run.configure("part_*.csv")
        _ = try runAllStages(run.configuration, upTo: .teacher)
        try run.write("part_2.csv", lines: Self.events(1000))
        #expect { try run.train() } throws: { "\($0)".contains("the arrays of the data have changed") }
        for part in 1...2 { try FileManager.default.removeItem(atPath: run.path("part_\(part).csv")) }
        #expect(try run.train().student.certificate != nil)
        #expect(try String(contentsOfFile: run.layout.report, encoding: .utf8).contains("files are gone"))
    }

    @Test("A run that has learnt its data is read without them, and keeps its examples if the files now give others")
    func learntData() throws {
        var run = try FileRun()
        try run.write("events.csv", lines: Self.events())
        try run.configure("events.csv")
        _ = try runAllStages(run.configuration, upTo: .teacher)
        let count = try run.configuration.kind.open().count
        // Without the record of the file, other rows look like the work of another reader.
        try FileManager.default.removeItem(atPath: run.layout.dataFiles)
        for lines in [Self.events(900), ["no table"]] {
            try run.write("events.csv", lines: lines)
            let continued = try RunConfiguration.load(path: run.layout.path)
            #expect(try continued.network == run.configuration.network && continued.kind.open().count == count)
        }
        #expect(throws: ConfigurationError.self) { try RunConfiguration.load(path: run.layout.path, fresh: true) }
    }

    @Test("A given teacher brings its transform, and other columns are refused")
    func givenTeacher() throws {
        var (first, second) = (try FileRun(), try FileRun())
        try first.write("events.csv", lines: Self.events())
        try first.configure("events.csv")
        _ = try runAllStages(first.configuration, upTo: .teacher)
        let (teacher, export) = (first.path("teacher.safetensors"), try first.export(.teacher))
        _ = try export.write(to: teacher)
        try second.write("events.csv", lines: Self.events(900))
        try second.configure("events.csv") { $0.teacher.weights = teacher }
        #expect(try second.findings.contains("the teacher's data had other values"))
        try second.train()
        #expect(try second.export().description.transform == export.description.transform)
        try second.configure("events.csv") {
            ($0.teacher.weights, $0.data.values) = (teacher, ["kind", "pt", "eta", "time", "lumi", "hits"])
        }
        #expect(try second.findings.contains("needs those of its teacher"))
    }

    @Test("Weights that are not finite are named when a teacher or a student is read")
    func weightsNotFinite() throws {
        var run = try FileRun()
        try run.write("events.csv", lines: Self.events())
        try run.configure("events.csv")
        try run.train()
        let (export, path) = (try run.export(), run.path("broken.safetensors"))
        let weights = try export.network(Denoiser(run.configuration.network).layout)
        let (name, value) = weights.named[3]
        value.buffer[2] = .nan
        _ = try SafetensorsFile.replace(path, by: weights.named, metadata: export.metadata)
        let words = "\(path) has weights that are not finite: number 2 of \(name) is nan"
        #expect { try Student(contentsOf: path) } throws: { "\($0)".hasPrefix(words) }
        var other = try FileRun()
        try other.configure(run.path("events.csv")) { $0.teacher.weights = path }
        #expect { try other.train() } throws: { "\($0)".contains(words) && ExitStatus(for: $0)?.isPermanent == true }

        // Finite weights can overflow too.
        for (_, value) in weights.named { value.buffer.update(repeating: 1e30) }
        _ = try SafetensorsFile.replace(path, by: weights.named, metadata: export.metadata)
        #expect { try Student(contentsOf: path).events(conditions: [[]]) } throws: {
            "\($0)".contains("number 0 of example 0 is not finite")
        }
        var huge = run.configuration
        huge.teacher.weights = path
        #expect {
            try SampledArrays(RunSampler(givenTeacherOf: huge), configuration: huge, count: SampleCount(5), seed: 1)
                .write(to: run.path("huge.csv"))
        } throws: {
            "\($0)".hasPrefix("number 0 of the teacher's example 0 is not finite")
        }
    }

    @Test(
        "Files are in the order of their numbers, also in a folder for each job, and those of conditions must have the same"
    )
    func numberedFiles() throws {
        var run = try FileRun()
        for job in 0..<12 {
            try run.write("jobs/\(job)/log.md", lines: [])
            try writeArrays(to: run.path("jobs/\(job)/out.npy"), [("", [4], { $0.map { _ in Float(job) } })])
            try writeArrays(to: run.path("energy_\(job < 5 ? job : job + 1).npy"), [("", [1], { _ in [1] })])
        }
        try writeArrays(to: run.path("list.npy"), [("", [12], { $0.map { Float($0) } })])
        let data = try ArrayData(path: run.path("jobs/*/ou?.npy"), values: [], conditions: [run.path("list.npy")])
        #expect(try data.rows(0..<12).allSatisfy { $0.values[0] == $0.conditions[0] })
        #expect(data.doubts.joined().contains("in the order of their numbers (0/out.npy, 1/out.npy, 2/out.npy"))
        #expect {
            try ArrayData(path: run.path("jobs/*"), values: [], conditions: [run.path("energy_*.npy")])
        } throws: {
            "\($0)".contains("energy_6.npy cannot be used: by their order it would belong to")
                && "\($0)".contains("jobs/5/out.npy")
        }
        #expect { try run.configure("jobs") } throws: { "\($0)".hasSuffix("jobs/*/*.npy'") }

        // A run knows such files again.
        try run.configure("jobs/*/out.npy")
        try run.train()
        try writeArrays(to: run.path("jobs/11/out.npy"), [("", [4], { $0.map { _ in 0 } })])
        #expect { try run.train() } throws: { "\($0)".contains("jobs/11/out.npy has changed") }
    }
}

/// Showers in 6 layers of 4 angles and 3 radii. The innermost ring has nine tenths of the energy, and all have 0.8 of the particle's.
struct ShowerRunTests {
    private static func energy(_ row: Int) -> Float { 1000 * Float(1 + row * 37 % 100) }

    private static func cell(_ row: Int, layer: Int, angle: Int, radius: Int) -> Float {
        0.8 * energy(row) / 24 * [0.9, 0.08, 0.02][radius]
            * (0.5 + Float((row * 7 + layer * 5 + angle * 3 + radius) % 11) / 10)
    }

    /// `cell` gets the row, and the place in it.
    private func run(
        sizes: [Int] = [72], transform: ArrayTransform.Kind = .quantiles, energyUnit: Float = 1,
        cell: @escaping (Int, Int) -> Float = { Self.cell($0, layer: $1 / 12, angle: $1 / 3 % 4, radius: $1 % 3) }
    ) throws -> FileRun {
        var run = try FileRun()
        try writeArrays(
            to: run.path("showers.h5"),
            [
                ("showers", [400] + sizes, { $0.flatMap { row in (0..<72).map { cell(row, $0) } } }),
                ("incident_energies", [400, 1], { $0.map { Self.energy($0) / energyUnit } }),
            ])
        try configure(&run, "showers.h5", transform)
        return run
    }

    private func configure(_ run: inout FileRun, _ source: String, _ transform: ArrayTransform.Kind = .quantiles) throws
    {
        try run.write(
            "cells.xml",
            lines: ["<Bins>"] + (0..<6).map { #"<Layer id="\#($0)" r_edges="0,5,10,15" n_bin_alpha="4"/>"# } + [
                "</Bins>"
            ])
        let detector = run.path("cells.xml")
        try run.configure(source) {
            ($0.data.values, $0.data.conditions, $0.data.transform, $0.data.calorimeter) = (
                ["showers"], ["incident_energies"], transform, detector
            )
        }
    }

    private static func reversed(_ row: Int, _ place: Int) -> Float {
        cell(row, layer: place % 6, angle: place / 6 % 4, radius: place / 24)
    }

    @Test(
        "Showers with their axes in reverse give the same student, whose samples and C file have the order of the data")
    func axes() throws {
        let (plain, turned) = (try run(sizes: [6, 4, 3]), try run(sizes: [3, 4, 6], cell: Self.reversed))
        #expect(try turned.findings.contains("axes are turned") && !plain.findings.contains("turned"))
        let evaluations = try [turned, plain].map { run in
            _ = try run.train()
            return try Data(contentsOf: URL(filePath: run.layout.evaluation))
        }
        #expect(evaluations[0] == evaluations[1])
        let rows = try turned.samples("made.h5", count: 20).rows(0..<20)
        #expect(rows.allSatisfy { $0.values[..<24].reduce(0, +) > 0.8 * $0.values.reduce(0, +) })
        let export = try turned.export()
        try Student(export.description, export.network(Denoiser(turned.configuration.network).layout)).writeC(
            to: turned.path("turned.c"))
        let made = try CompiledStudent(turned.path("turned.c")).generate(
            rows[0].conditions, seed: 1, number: 0, count: 72)
        // The network's sums are rounded in another order.
        #expect(made.status == 0 && zip(made.values, rows[0].values).allSatisfy { abs($0 - $1) <= 1e-3 * $1 })
        #expect(
            try run(sizes: [9, 8]).findings.contains(
                "an example has 9 x 8 values, but the detector has 6 x 4 x 3 layers, angles and radii"))
        #expect(try !run(sizes: [6, 12]).findings.contains("cannot be used"))
    }

    @Test("Par04's training files, with an array for each energy in GeV, are showers with their energies in MeV")
    func par04Files() throws {
        var run = try FileRun()
        for angle in [80, 90] {
            try writeArrays(
                to: run.path("SiW_angle_\(angle).h5"),
                ["1", "16", "2"].map {
                    ($0, [50, 3, 4, 6], { $0.flatMap { row in (0..<72).map { Self.reversed(100 * row, $0) } } })
                })
        }
        let data = try ArrayData(path: run.path("SiW_*.h5"), values: [], conditions: ["incident_energies", "angle"])
        #expect(
            try data.rows([0, 50, 149, 150]).map(\.conditions) == [
                [1000, 80], [2000, 80], [16_000, 80], [1000, 90],
            ])
        try configure(&run, "SiW_*.h5")
        let findings = try run.findings
        #expect(
            findings.contains("300 examples of 3 x 4 x 6") && findings.contains("axes are turned")
                && findings.contains("several angles"))
    }

    @Test("One tiny cell leaves the showers their energy", arguments: [ArrayTransform.Kind.quantiles, .shares])
    func tinyCell(transform: ArrayTransform.Kind) throws {
        let run = try run(transform: transform) {
            $0 % 10 == 0 && $1 == 62 ? 1e-37 : Self.cell($0, layer: $1 / 12, angle: $1 / 3 % 4, radius: $1 % 3)
        }
        #expect(try run.findings.contains("count as empty"))
        try run.train()
        let shares = try run.samples("made.h5").rows(0..<300).map { $0.values.reduce(0, +) / $0.conditions[0] }
        #expect(abs(shares.sorted()[150] - 0.8) < 0.05)
    }

    @Test("Showers with noise in an empty layer are evaluated, and refused by a transform of shares before it trains")
    func negativeCells() throws {
        func noisy(_ row: Int, _ place: Int) -> Float {
            place < 60 ? 100 + Float(row % 7) : Float((row * 5 + place * row) % 9 - 5)
        }
        #expect(try run(transform: .auto, cell: noisy).train().frechetDistanceOfData != nil)
        #expect(try run(cell: noisy).findings.contains("(counted from 0) cannot be used: it has negative values"))
    }

    @Test("In the challenge's detectors, cells below its threshold count as empty")
    func threshold() {
        func histograms(faint: Double) -> [[Int]] {
            let showers = (1...20).map { row -> ArrayData.Row in ((0..<368).map { $0 % row == 0 ? 50 : faint }, [1e4]) }
            let plots = ShowerComparison(.photons, data: showers, seed: 1).plots([])
            #expect(abs(plots[1].edges[0] - 1) < 1e-5)
            return plots.map(\.reference)
        }
        #expect(histograms(faint: 0.9) == histograms(faint: 0) && histograms(faint: 1.1) != histograms(faint: 0))
    }

    @Test("The export for Par04 shoots an energy of the data, and names a unit that cannot be MeV")
    func par04Units() throws {
        let mesh = Par04Mesh(layers: 6, angles: 4, radii: 3, widthMillimetres: 5)
        func check(energyUnit: Float, cellUnit: Float) throws -> (megaelectronvolts: Double, doubt: String?) {
            let run = try run(energyUnit: energyUnit) {
                Self.cell($0, layer: $1 / 12, angle: $1 / 3 % 4, radius: $1 % 3) / cellUnit
            }
            #expect(try run.findings.contains("one unit") == (energyUnit != cellUnit))
            _ = try runAllStages(run.configuration, upTo: .prepare)
            return try withExtendedLifetime(run) { try ShowerKind(run.configuration).checkForPar04(mesh) }
        }
        #expect(try check(energyUnit: 1, cellUnit: 1) == (10_000, nil))
        let inGeV = try check(energyUnit: 1000, cellUnit: 1000)
        #expect((1...100).contains(inGeV.megaelectronvolts) && inGeV.doubt?.contains("from 1.00 to 100") == true)
        #expect(try check(energyUnit: 1, cellUnit: 1000).doubt != nil)
        #expect { try check(energyUnit: 1000, cellUnit: 1) } throws: { "\($0)".contains("needs both in MeV") }
    }
}
