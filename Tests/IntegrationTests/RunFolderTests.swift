import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation
import Testing

extension ProgramTests {
    /// A run is its folder: wherever it lies, whatever else is gone, and whoever has a copy.
    struct RunFolderTests {
        private let sandbox: Sandbox

        init() throws { sandbox = try Sandbox() }

        private func move(_ source: String, to target: String) throws {
            let target = URL(filePath: sandbox.path(target))
            try FileManager.default.createDirectory(
                at: target.deletingLastPathComponent(), withIntermediateDirectories: true)
            try FileManager.default.moveItem(at: URL(filePath: sandbox.path(source)), to: target)
        }

        private func dmd2(_ arguments: String...) async throws -> Outcome { try await sandbox.run("dmd2", arguments) }

        private func exists(_ name: String) -> Bool { FileManager.default.fileExists(atPath: sandbox.path(name)) }

        @Test(
            "A finished run of arrays that moved gives its own numbers, without its data and beside another run in its old place"
        )
        func movedArrays() async throws {
            try StoredRun("0ee599d-events").unpack(into: sandbox)
            let here = try await dmd2("sample", "run", "--images", "9", "--conditions", "50", "--output", "before.h5")
            #expect(here.exitCode == 0, "\(here)")
            try move("run", to: "archive/good")
            // The other run has learnt the same events in units a thousand times as large.
            try StoredRun("0ee599d-events").unpack(into: sandbox)
            let transform = sandbox.path("run/latents/transform.json")
            let text = try String(contentsOfFile: transform, encoding: .utf8)
            #expect(text.contains("\"deviations\":["))
            try text.replacing("\"deviations\":[", with: "\"deviations\":[1000").write(
                toFile: transform, atomically: true, encoding: .utf8)
            for name in ["events.npy", "energy.npy"] { try FileManager.default.removeItem(atPath: sandbox.path(name)) }

            for file in StoredRun.exports {
                let outcome = try await dmd2(
                    "checkpoint", "export", "archive/good", "--role", "student", "--output", file)
                #expect(outcome.exitCode == 0, "\(outcome)")
                #expect(try StoredRun("0ee599d-events").gives(file, at: sandbox.path(file)), "\(file)")
            }
            for options in [["--conditions", "50"], []] {
                let sample = ["sample", "archive/good", "--images", "9", "--output", "after\(options.count).h5"]
                let outcome = try await sandbox.run("dmd2", sample + options)
                #expect(outcome.exitCode == 0, "\(outcome)")
            }
            #expect(
                FileManager.default.contentsEqual(
                    atPath: sandbox.path("before.h5"), andPath: sandbox.path("after2.h5")))
            let teacher = try await dmd2(
                "checkpoint", "export", "archive/good", "--role", "teacher", "--output", "teacher.safetensors")
            #expect(teacher.exitCode == 0, "\(teacher)")
        }

        @Test("A finished run whose data are gone can be evaluated again, and learn longer")
        func withoutData() async throws {
            try StoredRun("0ee599d-events").unpack(into: sandbox)
            for name in ["events.npy", "energy.npy"] { try FileManager.default.removeItem(atPath: sandbox.path(name)) }
            let outcome = try await dmd2(
                "run", "run", "--set", "distil.studentUpdates=10", "--set", "evaluate.batch=20")
            #expect(outcome.exitCode == 0, "\(outcome)")
            #expect(try LiveRun(folder: sandbox.runFolder).journal().completedSteps(stage: "distil") == 10)
        }

        @Test(
            "dmd2 run with a folder, or run.yaml in it, continues the run there, and nothing appears in its old place")
        func continuesWhereItLies() async throws {
            try StoredRun("0ee599d-calls-and-pairs").unpack(into: sandbox)
            try move("run", to: "disk/d")
            let first = try await dmd2(
                "run", "disk/d/run.yaml", "--until", "distil", "--set", "distil.studentUpdates=30")
            #expect(first.exitCode == 0, "\(first)")
            let second = try await dmd2("run", "disk/d")
            #expect(second.exitCode == 0, "\(second)")
            #expect(!exists("run") && exists("disk/d/report.html"))
            let journal = try LiveRun(folder: sandbox.path("disk/d")).journal()
            #expect(try journal.completedSteps(stage: "distil") == 30)
            #expect(try journal.completedSteps(stage: "distil", launchNumber: 1) == 20)

            let parent = try await dmd2("run", "disk")
            #expect(parent.exitCode == DMDCoordination.ExitStatus.inputMissing.rawValue)
            #expect(parent.errors.contains("disk is a folder") || parent.errors.contains("disk: is a folder"))
            #expect(parent.errors.contains("such as disk/d"), "\(parent)")
        }

        @Test("Stages that have not begun may change, one that is complete can learn longer, and the teacher stays")
        func settingsBindWhenUsed() async throws {
            try StoredRun("0ee599d-calls-and-pairs").unpack(into: sandbox)
            try FileManager.default.removeItem(atPath: sandbox.path("run/checkpoints/distil"))
            func run(_ settings: String...) async throws -> Outcome {
                try await sandbox.run("dmd2", ["run", "run"] + settings.flatMap { ["--set", $0] })
            }
            let other = try await run(
                "distil.studentUpdates=12", "distil.ratio=2", "distil.pairHeunSteps=5", "evaluate.images=120")
            #expect(other.exitCode == 0, "\(other)")
            let longer = try await run("distil.studentUpdates=15", "evaluate.images=130", "evaluate.batch=65")
            #expect(longer.exitCode == 0 && longer.errors.contains("distil goes on after 12"), "\(longer)")
            let journal = try LiveRun(folder: sandbox.runFolder).journal()
            #expect(try journal.completedSteps(stage: "distil") == 30)

            let bound = try await run("distil.beta1=0.5")
            #expect(bound.exitCode == DMDCoordination.ExitStatus.runFolderUnusable.rawValue)
            #expect(
                bound.errors.contains("distil.beta1: 0.5 now") && bound.errors.contains("--role teacher"), "\(bound)")
            let shorter = try await run("distil.studentUpdates=5")
            #expect(shorter.exitCode == 0 && shorter.errors.contains("has done 15, and keeps them"), "\(shorter)")
        }

        @Test("If the teacher learns longer, its student stays as a run of its own, and a new one follows")
        func longerTeacher() async throws {
            try StoredRun("0ee599d-events").unpack(into: sandbox)
            let outcome = try await dmd2("run", "run", "--set", "teacher.steps=24")
            #expect(outcome.exitCode == 0 && outcome.errors.contains("teacher-20"), "\(outcome)")
            let store = RunFolderLayout(sandbox.runFolder).checkpoints(of: "teacher")
            #expect(try store.publishedSteps().first == 24)
            let earlier = try await dmd2(
                "checkpoint", "export", "run/teacher-20", "--role", "student", "--output", "student.safetensors")
            #expect(earlier.exitCode == 0, "\(earlier)")
            #expect(
                try StoredRun("0ee599d-events").gives("student.safetensors", at: sandbox.path("student.safetensors")))
            #expect(try await dmd2("status", "run/teacher-20").exitCode == 0)
            #expect(!outcome.errors.contains("missing or damaged"), "\(outcome)")
        }

        @Test("A run continues with its data in another place, the conditions included")
        func movedData() async throws {
            try StoredRun("0ee599d-events").unpack(into: sandbox)
            for name in ["events.npy", "energy.npy"] { try move(name, to: "data/\(name)") }
            let outcome = try await dmd2(
                "run", "run", "--set", "data.source=data/events.npy", "--set", "data.conditions=[data/energy.npy]")
            #expect(outcome.exitCode == 0, "\(outcome)")
        }

        @Test("A copy of a live run is a run that has stopped, and whoever uses it does not touch the original")
        func copyOfLiveRun() async throws {
            let long = ["--until", "teacher", "--set", "teacher.steps=100000"]
            let original = try sandbox.start("dmd2", ["run", sandbox.configuration] + long)
            let run = LiveRun(folder: sandbox.runFolder)
            _ = try await eventually("a checkpoint") {
                try RunFolderLayout(sandbox.runFolder).checkpoints(of: "teacher").publishedSteps().isEmpty ? nil : true
            }
            // Files come and go while the folder is copied.
            _ = try await sandbox.run("cp", ["-a", sandbox.runFolder, sandbox.path("copy")])

            #expect(try await dmd2("status", "copy").output.contains("interrupted"))
            let stop = try await dmd2("stop", "copy")
            #expect(stop.exitCode == DMDCoordination.ExitStatus.unavailable.rawValue, "\(stop)")
            let steps = "teacher.steps=\(try #require(try run.status()).step + 60)"
            let copy = try await dmd2("run", "copy", "--until", "teacher", "--set", steps)
            #expect(copy.exitCode == 0, "\(copy)")

            #expect(original.outcome == nil)
            #expect(try run.journal().launches().count == 1)
            #expect(try await dmd2("stop", sandbox.runFolder).exitCode == 0)
            #expect(try await sandbox.finish(original).exitCode == 0)
        }

        @Test("A run that is stopped while it reads and removes old checkpoints ends at once, and without a crash")
        func stopsCleanly() async throws {
            let options = ["teacher.steps=100000", "teacher.checkpointEverySteps=1", "checkpoints.keepLast=40"]
            for _ in 0..<3 {
                let run = try sandbox.start(
                    "dmd2", ["run", sandbox.configuration, "--until", "teacher"] + options.flatMap { ["--set", $0] })
                let store = RunFolderLayout(sandbox.runFolder).checkpoints(of: "teacher")
                let before = try store.publishedSteps().first ?? 0
                _ = try await eventually("checkpoints") {
                    try store.publishedSteps().first ?? 0 > before + 20 ? true : nil
                }
                kill(run.processIdentifier, SIGTERM)
                let outcome = try await sandbox.finish(run, seconds: 30)
                #expect(outcome.exitCode == DMDCoordination.ExitStatus.stoppedResumable.rawValue, "\(outcome)")
                #expect(!outcome.errors.contains("crashed") && !outcome.errors.contains("signal"), "\(outcome)")
            }
        }
    }
}
