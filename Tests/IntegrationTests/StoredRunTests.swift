import DMDCoordination
import DMDFiles
import DMDModels
import DMDRuns
import DMDTestSupport
import DMDTransforms
import Foundation
import Testing

/// A run that an earlier version of the programs left, with what belongs to it: see ``ProgramTests/StoredRunTests``.
struct StoredRun {
    /// `COMMIT-NAME`.
    let name: String

    /// The forms of a student of arrays that need no other program.
    static let exports = ["student.c", "student.safetensors"]
    static let folder = Bundle.module.bundleURL.appending(path: "StoredRuns")

    /// The teacher of `4662535-sd3-adapters`, which is too large to be stored twice.
    private static let model = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .appending(path: "ModelsTests/Fixtures/transformers/tiny-sd3")

    init(_ name: String) { self.name = name }

    func path(_ file: String) -> String { Self.folder.appending(path: "\(name)/\(file)").path }

    func has(_ file: String) -> Bool { FileManager.default.fileExists(atPath: path(file)) }

    /// The arguments of `dmd2` that began a stopped run.
    func firstCommand() throws -> [String] {
        guard has("begin.txt") else { return ["run", "begin.yaml"] }
        return try String(contentsOfFile: path("begin.txt"), encoding: .utf8).split(separator: "\n").map(String.init)
    }

    /// Copies the run to the test's run folder, and its data beside it.
    func unpack(into sandbox: Sandbox) throws {
        let stored = Self.folder.appending(path: name).path
        let files = try FileManager.default.contentsOfDirectory(atPath: stored)
        for file in files
        where !["answers", "exports"].contains(file) && !FileManager.default.fileExists(atPath: sandbox.path(file)) {
            try FileManager.default.copyItem(atPath: "\(stored)/\(file)", toPath: sandbox.path(file))
        }
        if name.hasSuffix("sd3-adapters") {
            try FileManager.default.createSymbolicLink(
                atPath: sandbox.path("tiny-sd3"), withDestinationPath: Self.model.path)
        }
    }

    /// True if a file is the student that the earlier version exported: it has the same weights, or makes the same numbers to the
    /// bit. Its bytes differ, because it knows the range of its conditions too.
    func gives(_ file: String, at path: String) throws -> Bool {
        let paths = [self.path("exports/" + file), path]
        let weights = try SafetensorsFile(path: self.path("exports/student.safetensors"))
        func transform(_ file: SafetensorsFile) throws -> [String: NSObject] {
            try JSONSerialization.jsonObject(with: Data(file.metadata["transform", default: "{}"].utf8))
                as? [String: NSObject] ?? [:]
        }
        if file.hasSuffix(".safetensors") {
            let (new, known) = (try SafetensorsFile(path: path), try transform(weights))
            return try transform(new).filter { known[$0.key] != nil } == known
                && new.entries.count == weights.entries.count
                && NetworkDescription(weights).network == NetworkDescription(new).network
                && weights.metadata.allSatisfy {
                    $0.starts(with: /transform|network|configuration|dmd2/) || new.metadata[$0] == $1
                }
                && weights.entries.keys.allSatisfy {
                    try weights.values($0, as: Float.self) == new.values($0, as: Float.self)
                }
        }
        let description = try NetworkDescription(weights)
        let (width, count) = (description.network.imageChannels, description.transform?.sizes.reduce(1, *) ?? 0)
        let energies: [Float] = [3, 50, 20_000]
        if file.hasSuffix(".onnx") {
            let noise = energies.indices.map { row in (0..<width).map { sin(Double(row * width + $0)) } }
            let outputs = try ONNXRuntime.outputs(
                of: paths.map { ($0, ["conditions": energies.map { [Double($0)] }, "noise": noise]) })
            return outputs[0]["examples"] == outputs[1]["examples"] && outputs[1]["status"]?.contains([2]) == true
        }
        // The stored file's folder is not for libraries.
        let old = URL(filePath: path).deletingLastPathComponent().appending(path: "earlier-\(UUID())")
        try FileManager.default.copyItem(atPath: self.path("exports"), toPath: old.path)
        let made = try [old.path + "/" + file, path].map { path in
            let student = try CompiledStudent(path)
            return energies.map { student.generate([$0], seed: 1, number: 2, count: count) }
        }
        return made[0].map(\.values) == made[1].map(\.values) && made[1].contains { $0.status == 2 }
    }
}

extension ProgramTests {
    /// Runs that earlier versions of the program left. They open, answer as they did then, and go on.
    ///
    /// `StoredRuns/COMMIT-NAME/run` is what the programs of that commit wrote, without logs, pictures and older checkpoints.
    /// `answers` has what the commands printed then, in JSON, and `exports` the student as `dmd2 checkpoint export` wrote it.
    /// Beside them are the run's data, if it had any. After a release, add a run that its programs began.
    ///
    /// Some runs were stopped in the middle of `distil`. They began with `dmd2 run begin.yaml`, or with the arguments in the lines
    /// of `begin.txt`. `final-student.safetensors` is the student that the same programs exported after they had continued it.
    ///
    /// `scripts/checks/test-stored-python` continues the folders in `StoredRuns/Python`.
    struct StoredRunTests {
        private static let names =
            ((try? FileManager.default.contentsOfDirectory(atPath: StoredRun.folder.path)) ?? []).sorted()
            .filter { StoredRun($0).has("run") }
        private static let stoppedNames = names.filter { StoredRun($0).has("final-student.safetensors") }

        private let sandbox: Sandbox

        private var settings: String { sandbox.runFolder + "/run.yaml" }

        init() throws { sandbox = try Sandbox() }

        @Test("Stored runs are there")
        func exist() {
            for commit in ["a97ec6e", "07f00f7", "0ee599d", "4662535", "0e29875", "f0eca60"] {
                #expect(Self.names.contains { $0.hasPrefix(commit) }, "\(commit)")
            }
            #expect(Self.stoppedNames.count >= 8)
        }

        @Test(
            "Commands answer about a stored run as they did when it was written",
            arguments: Self.names.filter { StoredRun($0).has("run/journal.sqlite") })
        func answers(name: String) async throws {
            try StoredRun(name).unpack(into: sandbox)
            let before = try sandbox.contents()
            for (answer, command) in [
                ("status", ["status"]), ("events", ["events"]), ("explain", ["explain"]), ("ls", ["checkpoint", "ls"]),
            ] {
                let stored = StoredRun.folder.appending(path: "\(name)/answers/\(answer).json")
                let then = try String(contentsOf: stored, encoding: .utf8)
                let now = try await sandbox.run("dmd2", command + [sandbox.runFolder, "--json"])
                let (old, new) = (try Self.values(then), try Self.values(now.output))
                #expect(old.count == new.count && !old.isEmpty, "\(answer): \(now)")
                for (old, new) in zip(old, new) { #expect(Self.missing(old, in: new) == [], "\(answer)") }
            }
            #expect(try sandbox.contents() == before)
        }

        /// `--minutes` continues a run from these settings too, so the next test covers its runs.
        @Test(
            "A stored run goes on with the settings that it has recorded",
            arguments: Self.names.filter { !StoredRun($0).has("begin.txt") })
        func goesOn(name: String) async throws {
            try StoredRun(name).unpack(into: sandbox)
            let before = try completedSteps()
            let outcome = try await sandbox.run("dmd2", ["run", settings, "--set", "run.folder=\(sandbox.runFolder)"])
            #expect(outcome.exitCode == 0, "\(outcome)")
            // The steps of the first launch are not done again.
            #expect(try before == nil || completedSteps() == before)
            #expect(sandbox.liveProcesses.isEmpty)
        }

        @Test("The command that began a stored run continues it to the same weights", arguments: Self.stoppedNames)
        func sameWeights(name: String) async throws {
            try StoredRun(name).unpack(into: sandbox)
            try await expectFinalStudent(of: StoredRun(name))
        }

        @Test("The name of a configuration that has changed since continues the run as it was recorded")
        func changedConfiguration() async throws {
            try StoredRun("0ee599d-calls-and-pairs").unpack(into: sandbox)
            let outcome = try await sandbox.run("dmd2", ["run", "digits", "--set", "run.folder=run"])
            #expect(outcome.exitCode == 0, "\(outcome)")
            #expect(try String(contentsOfFile: settings, encoding: .utf8).contains("recipe: plain"))
        }

        private static let withLostTransforms = ["4662535-numbered-files", "4662535-showers"]

        @Test("A run whose lost transform we would not learn again is refused", arguments: withLostTransforms)
        func lostTransform(name: String) async throws {
            try StoredRun(name).unpack(into: sandbox)
            try FileManager.default.removeItem(atPath: sandbox.path("run/latents"))
            let outcome = try await sandbox.run("dmd2", StoredRun(name).firstCommand())
            #expect(outcome.exitCode == 65 && outcome.errors.contains("transform.json is missing"), "\(outcome)")
        }

        /// A kill can come between any two of the files that a continued run replaces.
        @Test("Every mixture of a run's former files with today's gives the same student")
        func interrupted() async throws {
            let run = StoredRun("0ee599d-events")
            try run.unpack(into: sandbox)
            let former = try sandbox.contents()
            let outcome = try await sandbox.run("dmd2", ["run", "run", "--until", "distil"])
            try #require(outcome.exitCode == 0, "\(outcome)")
            let (todays, names) = (try sandbox.contents(), ["run.yaml", "network.json", "latents/source.json"])
            try #require(names.allSatisfy { former[$0] != todays[$0] })
            for mixture in 1..<1 << names.count {
                for (bit, name) in names.enumerated() {
                    let path = sandbox.path("run/" + name)
                    try AtomicFile.remove(path)
                    try (mixture >> bit & 1 == 1 ? todays : former)[name]?.write(to: URL(filePath: path))
                }
                try await expectExport("\(mixture).safetensors", of: run, as: "student.safetensors")
            }
        }

        @Test(
            "A stored run that prepares its data again reaches the same weights",
            arguments: Set(Self.stoppedNames).subtracting(withLostTransforms))
        func sameWeightsFromTheFiles(name: String) async throws {
            let run = StoredRun(name)
            try run.unpack(into: sandbox)
            try FileManager.default.removeItem(atPath: sandbox.path(run.has("run/texts") ? "run/texts" : "run/latents"))
            try await expectFinalStudent(of: run, options: ["--until", "distil"])
        }

        private static let runsOfArrays = ["0ee599d-events", "4662535-numbered-files", "4662535-showers"]

        @Test("A stored run gives the student that it gave then", arguments: runsOfArrays, StoredRun.exports)
        func exports(name: String, file: String) async throws {
            let run = StoredRun(name)
            try run.unpack(into: sandbox)
            try await expectExport(file, of: run, as: file)
        }

        /// The run's folder stays as it is, so it may be read-only.
        private func expectExport(_ output: String, of run: StoredRun, as file: String) async throws {
            let before = try sandbox.contents()
            let outcome = try await sandbox.run(
                "dmd2", ["checkpoint", "export", "run", "--role", "student", "--output", output])
            #expect(outcome.exitCode == 0, "\(outcome)")
            #expect(try run.gives(file, at: sandbox.path(output)) && sandbox.contents() == before)
        }

        @Test(
            "So it does as an ONNX model", .enabled(if: ONNXRuntime.isThere, "needs ONNX Runtime in DMD2_PYTHON"),
            arguments: runsOfArrays)
        func onnx(name: String) async throws { try await exports(name: name, file: "student.onnx") }

        @Test("A negative number is an option's value, and a student refuses a sign that its data do not have")
        func negativeNumbers() async throws {
            try StoredRun("0ee599d-events").unpack(into: sandbox)
            for (option, words) in [
                ("--conditions", "as in the data, not -0.5"), ("--seed", "'-0.5' is invalid for '--seed"),
            ] {
                let outcome = try await sandbox.run("dmd2", ["sample", "run", option, "-0.5"])
                #expect(outcome.exitCode == 2 && outcome.errors.contains(words), "\(outcome)")
            }
        }

        private func expectFinalStudent(of run: StoredRun, options: [String] = []) async throws {
            let before = try completedSteps()
            for command in [
                try run.firstCommand() + options,
                ["checkpoint", "export", "run", "--role", "student", "--output", "student.safetensors"],
            ] {
                let outcome = try await sandbox.run("dmd2", command)
                try #require(outcome.exitCode == 0, "\(outcome)")
            }
            #expect(try completedSteps() == before)
            let final = try SafetensorsFile(path: run.path("final-student.safetensors"))
            func distance(to path: String) throws -> Double {
                let other = try SafetensorsFile(path: path)
                return try final.entries.keys.reduce(0.0) { sum, name in
                    try #require(other.entries[name]?.shape == final.entries[name]?.shape, "\(name)")
                    let pairs = try zip(final.values(name, as: Float.self), other.values(name, as: Float.self))
                    return pairs.reduce(sum) { $0 + pow(Double($1.0) - Double($1.1), 2) }
                }.squareRoot()
            }
            // As a share of the way that the student had left to go. Bits depend on the processor: with the kernels for SSE in
            // place of those for AVX2, the share is up to 6e-6. With event_2 before event_10, it is 3e-3.
            let error =
                try distance(to: sandbox.path("student.safetensors"))
                / distance(to: run.path("exports/student.safetensors"))
            // Today's pairs and discriminator differ from those of the release, so their students only come nearer.
            let recorded = try String(contentsOfFile: run.path("run/run.yaml"), encoding: .utf8)
            let differs = !recorded.contains("regressionWeight: 0.0 ") || recorded.contains(/observableShare: [1-9]/)
            #expect(error < (differs ? 0.8 : 2e-4))
        }

        /// The steps of the distillation that the first launch completed, and no later one again. Nil without a journal.
        private func completedSteps() throws -> Int? {
            let journal = sandbox.runFolder + "/journal.sqlite"
            guard FileManager.default.fileExists(atPath: journal) else { return nil }
            return try Journal.reading(path: journal).completedSteps(stage: "distil", launchNumber: 1)
        }

        /// The objects of an answer: one on each line.
        private static func values(_ text: String) throws -> [Any] {
            try text.split(separator: "\n").map { try JSONSerialization.jsonObject(with: Data($0.utf8)) }
        }

        /// The places where `new` lacks something that `old` has. Times, ages and the folder's path depend on the asker.
        private static func missing(_ old: Any, in new: Any?, at place: String = "") -> [String] {
            if ["ageSeconds", "folder"].contains(place.split(separator: ".").last) { return [] }
            switch (old, new) {
            case (let old as [String: Any], let new as [String: Any]):
                return old.sorted { $0.key < $1.key }.flatMap { missing($1, in: new[$0], at: "\(place).\($0)") }
            case (let old as [Any], let new as [Any]) where old.count == new.count:
                return zip(old, new).flatMap { missing($0, in: $1, at: place) }
            case (let old as NSNumber, let new as NSNumber):
                return abs(old.doubleValue - new.doubleValue) <= 1e-6 * abs(old.doubleValue) ? [] : ["\(place): \(new)"]
            case (let old as NSObject, let new as NSObject) where old == new: return []
            default: return ["\(place): \(new ?? "nothing")"]
            }
        }
    }
}
