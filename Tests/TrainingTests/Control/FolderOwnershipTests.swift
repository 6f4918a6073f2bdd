import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDFiles
import DMDJobs
import DMDTraining
import DMDTrainingTestSupport
import Foundation
import Testing

@testable import DMDRuns

/// A run touches only its own files, and only with the lock.
struct FolderOwnershipTests {
    private let run = TemporaryRun()

    private func write(_ names: String..., text: String = "mine") throws {
        for name in names {
            try DurableFolder.create("\(run.folder)/\(name)".parentFolder)
            try AtomicFile.write(text, to: "\(run.folder)/\(name)")
        }
    }

    private func text(_ name: String) -> String? {
        try? String(contentsOfFile: "\(run.folder)/\(name)", encoding: .utf8)
    }

    /// Takes the folder as a coordinator does, whose worker has seen it at `revision`.
    private func take(choices: String?, fresh: Bool = false, revision: String? = nil) throws {
        var settings = RunSettings(name: "test")
        settings.run.folder = run.folder
        let check = RunCheck(
            configuration: run.configuration().yaml, sizes: [], mpiLibrary: "", workerSettings: [], notices: [],
            outgrown: nil, readers: .everybody, folderRevision: revision ?? run.layout.revision)
        _ = try OwnedRunFolder(
            settings, check, choices: choices.map { RunChoices(configuration: $0, budget: $0) }, fresh: fresh
        ) {}
    }

    @Test("Fresh starts leave the user's files where they are, also in the run's subfolders")
    func fresh() throws {
        try write("thesis.tex", "previous/old.txt", "logs/slurm.out")
        _ = try run.owned(fresh: true)
        try write("student.onnx", "samples/rows.csv", "checkpoints/best.safetensors", "student-3/report.html")
        try write("samples/student.png", "checkpoints/distil/step-00000001/COMMITTED", text: "first")
        _ = try run.owned(fresh: true)
        #expect(text("previous/samples/student.png") == "first" && text("samples/student.png") == nil)
        try write("previous/export.c")
        _ = try run.owned(fresh: true)
        #expect(!DurableFolder.isFolder(run.layout.previous + "/checkpoints"))
        for name in [
            "thesis.tex", "previous/old.txt", "logs/slurm.out", "student.onnx", "samples/rows.csv",
            "checkpoints/best.safetensors", "student-3/report.html", "previous/export.c",
        ] {
            #expect(text(name) == "mine", "\(name)")
        }
    }

    @Test(
        "A folder without a run is refused if a file of the user has a name that a run needs",
        arguments: ["report.html", "lock", "run.yaml", "choices.yaml", "latents/mine.npy", "samples/student.png"],
        [false, true])
    func inTheWay(name: String, fresh: Bool) throws {
        try write(name)
        let before = try FileManager.default.subpathsOfDirectory(atPath: run.folder)
        #expect(throws: RunFolderError.self) { try run.owned(fresh: fresh) }
        #expect(try text(name) == "mine" && FileManager.default.subpathsOfDirectory(atPath: run.folder) == before)
    }

    @Test("A fresh start replaces neither the user's own folder named previous, nor a live run there")
    func previous() throws {
        _ = try run.owned()
        try write("previous/report.html")
        #expect(throws: RunFolderError.self) { try run.owned(fresh: true) }
        #expect(text("previous/report.html") == "mine")
        let lock = try RunLock(path: RunFolderLayout(run.layout.previous).lock)
        #expect(throws: CheckpointError.self) { try run.owned(fresh: true) }
        withExtendedLifetime(lock) {}
    }

    @Test("Choices move aside with their run, and the next one does not inherit them")
    func choices() throws {
        try take(choices: "first")
        try take(choices: "second", fresh: true)
        #expect(text("previous/choices.yaml") == "first" && text("choices.json") == "second")
        try take(choices: nil, fresh: true)
        #expect(text("previous/choices.json") == "second" && RunChoices(in: run.layout) == nil)
    }

    @Test("A command that another has overtaken is refused, and changes nothing")
    func overtaken() throws {
        let empty = run.layout.revision
        try take(choices: "quick")
        let refusal = RunFolderError.overtaken(folder: run.folder)
        #expect(throws: refusal) { try take(choices: "slow") }
        #expect(throws: refusal) { try take(choices: nil, revision: empty) }
        #expect(throws: refusal) { try take(choices: "slow", fresh: true, revision: empty) }
        #expect(text("choices.yaml") == "quick" && !DurableFolder.isFolder(run.layout.previous))
    }

    @Test("A run knows each file that it writes")
    func knowsItsFiles() throws {
        _ = try runAllStages(TinyRun(folder: run.folder).configuration)
        let files = try FileManager.default.subpathsOfDirectory(atPath: run.folder)
            .filter { DurableFolder.isFile("\(run.folder)/\($0)") }
        #expect(files.count > 10 && files.filter { !RunFolderLayout.owns($0) } == [])
        #expect(RunFolderLayout.owns("previous/student-8/run.yaml") && !RunFolderLayout.owns("samples/rows.csv"))
    }

    @Test(
        "A finished student is kept once with its report and classes, and one that its user has continued is left alone"
    )
    func keptStudent() throws {
        var configuration = TinyRun(folder: run.folder).configuration
        _ = try runAllStages(configuration)
        try write("classes.json", text: "[]")
        #expect(StageLengths(configuration, typed: [], fresh: false).outgrown == nil)
        configuration.distil.studentUpdates = 9
        let outgrown = try #require(StageLengths(configuration, typed: [], fresh: false).outgrown)
        for _ in 0..<2 { _ = try OwnedRunFolder(configuration: configuration, fresh: false).makeRoom(after: outgrown) }
        #expect(run.layout.keptRuns.map(\.path) == [run.folder + "/student-2"])
        let report = try #require(text("report.html"))
        _ = try runAllStages(configuration)
        #expect(text("student-2/report.html") == report && text("student-2/classes.json") == "[]")
        #expect(run.layout.keptRuns[0].savedUpdates(of: .distil) == 2)
        #expect(text("evaluation.txt")?.contains("student-2") == true)

        _ = try OwnedRunFolder(configuration: configuration, fresh: false).makeRoom(after: .student(updates: 9))
        _ = try RunLock(path: run.layout.keptRuns[0].lock)
        _ = try run.owned(fresh: true)
        #expect(text("student-2/report.html") == report && text("previous/student-9/report.html") != nil)
    }

    @Test(
        "What is made from data has no more readers than they have",
        arguments: [
            (0o644, 0o755, 0o755, Readers.everybody), (0o600, 0o755, 0o755, .owner), (0o644, 0o700, 0o755, .owner),
            (0o640, 0o755, 0o755, .owner), (0o640, 0o750, 0o2770, .group),
        ] as [(mode_t, mode_t, mode_t, Readers)])
    func readers(file: mode_t, folder: mode_t, output: mode_t, expected: Readers) throws {
        try write("data/rows.csv", "out/other")
        for (name, mode) in [("data/rows.csv", file), ("data", folder), ("out", output)] {
            chmod("\(run.folder)/\(name)", mode)
        }
        for input in ["data/rows.csv", "data"] {
            #expect(Readers(of: ["missing", "\(run.folder)/\(input)"], at: run.folder + "/out/runs/a") == expected)
        }
    }

    @Test("A run that an earlier version left open becomes private when it continues, but not the user's files")
    func tightens() throws {
        _ = try run.owned()
        try write("latents/transform.json", "notes.txt")
        chmod(run.folder + "/notes.txt", 0o644)
        _ = try OwnedRunFolder(configuration: run.configuration(), fresh: false, readers: .owner)
        let modes = try ["latents", "run.yaml", "notes.txt"].map {
            try FileManager.default.attributesOfItem(atPath: "\(run.folder)/\($0)")[.posixPermissions] as? Int
        }
        #expect(modes == [0o700, 0o600, 0o644])
    }

    @Test("A worker that a signal ends leaves the signal and a likely cause")
    func killed() {
        let failure = CommandFailure(workerKilledBy: SIGKILL, while: "reading")
        #expect(
            failure.exitStatus == .unavailable && "\(failure)".contains("signal 9") && "\(failure)".contains("memory"))
    }
}
