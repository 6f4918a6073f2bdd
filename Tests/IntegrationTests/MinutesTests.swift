import DMDCoordination
import DMDFiles
import DMDRuns
import DMDTestSupport
import Foundation
import Testing

extension ProgramTests {
    /// `--minutes`: runs on data without a configuration.
    struct MinutesTests {
        private static func writeSeries(to path: String) throws {
            let waves: (Range<Int>) -> [Float] = {
                $0.flatMap { n in (0..<48).map { sin(Float(n) + Float($0 * (1 + n % 3)) / 5) } }
            }
            try writeArrays(to: path, [("leads", [300, 2, 24], waves), ("age", [300], { $0.map { Float($0) } })])
        }

        @Test("A file of arrays leads to a student, the same command changes nothing, and more minutes train it longer")
        func run() async throws {
            let sandbox = try Sandbox()
            try Self.writeSeries(to: sandbox.path("two leads.npz"))
            func run(_ more: String...) async throws -> Outcome {
                try await sandbox.run("dmd2", ["run", "two leads.npz", "--print-weights-hash"] + more)
            }
            let layout = RunFolderLayout(sandbox.path("runs/two-leads"))
            let first = try await run("--minutes", "0.1")
            #expect(first.exitCode == 0 && first.errors.contains("found 300 series of 24 in 2 channels"), "\(first)")
            #expect(first.errors.contains("learns leads, the largest array; to use age too"), "\(first)")
            #expect(FileManager.default.fileExists(atPath: layout.report))
            let updates = layout.savedUpdates(of: .distil)
            #expect(try await run("--minutes", "0.1").weights == first.weights)
            let longer = try await run("--minutes", "0.13")
            #expect(longer.exitCode == 0 && layout.savedUpdates(of: .distil) > updates, "\(longer)")
            let other = try await run("--minutes", "0.1", "--calls", "4")
            #expect(
                other.exitCode == DMDCoordination.ExitStatus.runFolderUnusable.rawValue
                    && other.errors.contains("1 call, not 4"))
        }

        @Test("OpenMP's binding does not hide cores from the rules")
        func binding() async throws {
            let sandbox = try Sandbox()
            try Self.writeSeries(to: sandbox.path("series.npz"))
            let printed = try await sandbox.run(
                "dmd2", ["config", "series.npz", "--minutes", "0.1"],
                environment: ["OMP_PROC_BIND": "true", "OMP_PLACES": "threads"])
            #expect(printed.output.contains("on \(ThisMachine.coreCount) rank"), "\(printed)")
        }

        @Test("The worker stops choosing when the command that asked is gone")
        func abandoned() async throws {
            let sandbox = try Sandbox()
            try Self.writeSeries(to: sandbox.path("series.npz"))
            let command = #"{ "$0" choose series.npz --minutes 10 --for-run; echo $? >&2; } | true"#
            #expect(try await sandbox.run("sh", ["-c", command, Programs.path("dmd2-worker")]).errors == "1\n")
        }

        @Test(
            "The printed choices give the same weights at any number of ranks, and after a rank's death",
            arguments: [1, 4])
        func weights(calls: Int) async throws {
            let sandbox = try Sandbox()
            try Self.writeSeries(to: sandbox.path("series.npz"))
            let settings = [
                "launch.ranks=1", "teacher.steps=3", "imitate.steps=3", "distil.studentUpdates=10",
                "distil.criticWarmupUpdates=1",
                "distil.checkpointEverySteps=4", "evaluate.inLoopImages=32", "data.conditions=[age]",
            ]
            let printed = try await sandbox.run(
                "dmd2",
                ["config", "series.npz", "--minutes", "1", "--calls", "\(calls)"] + settings.flatMap { ["--set", $0] })
            try sandbox.write(printed.output, to: "mine.yaml")
            var hashes: [[String]] = []
            for ranks in [1, 2, 4] {
                let outcome = try await sandbox.run(
                    "dmd2",
                    ["run", "mine.yaml", "--until", "distil", "--print-weights-hash"]
                        + ["run.folder=run\(ranks)", "launch.ranks=\(ranks)"].flatMap { ["--set", $0] },
                    environment: ranks == 4 ? [Failpoint.variable: "die:shard:8"] : [:])
                #expect(outcome.exitCode == 0, "\(outcome) \(printed)")
                hashes.append(outcome.weights.suffix(3))
            }
            #expect(hashes[0].count == 3 && hashes[1] == hashes[0] && hashes[2] == hashes[0])
            #expect(try LiveRun(folder: sandbox.path("run4")).journal().launches().count == 2)
        }

        @Test("What the imitation has used cannot change any more")
        func boundKeys() async throws {
            let sandbox = try Sandbox()
            let run = ["run", sandbox.configuration, "--until", "imitate", "--set", "imitate.steps=2"]
            #expect(try await sandbox.run("dmd2", run).exitCode == 0)
            #expect(try await sandbox.run("dmd2", run + ["--set", "distil.beta1=0.3"]).exitCode == 0)
            let refused = try await sandbox.run("dmd2", run + ["--set", "distil.optimizer=muon"])
            #expect(refused.exitCode != 0 && refused.errors.contains("distil.optimizer"), "\(refused)")
        }

        @Test("With a given teacher, its network is taken, and the student gets the minutes")
        func givenTeacher() async throws {
            let sandbox = try Sandbox()
            try Self.writeSeries(to: sandbox.path("series.npz"))
            let run = ["run", "series.npz", "--minutes", "0.1"]
            for command in [
                run + ["--until", "teacher", "--set", "network.blocks=3"],
                ["checkpoint", "export", "runs/series", "--role", "teacher", "--output", "teacher.safetensors"],
                run + ["--set", "teacher.weights=teacher.safetensors", "--set", "run.folder=student"],
            ] {
                let outcome = try await sandbox.run("dmd2", command)
                try #require(outcome.exitCode == 0, "\(outcome)")
            }
            let layout = RunFolderLayout(sandbox.path("student"))
            #expect(layout.savedUpdates(of: .teacher) == 0 && layout.savedUpdates(of: .distil) > 0)
            #expect(try String(contentsOfFile: layout.configuration, encoding: .utf8).contains("blocks: 3"))
        }

        @Test("A folder of pictures gets its size, colours and captions")
        func pictures() async throws {
            let sandbox = try Sandbox()
            try writeCaptionedPictures(count: 8, to: sandbox.path("pictures"))
            let outcome = try await sandbox.run("dmd2", ["run", "pictures/", "--minutes", "0.1"])
            #expect(outcome.exitCode == 0 && outcome.errors.contains("found 8 pictures of"), "\(outcome)")
            #expect(FileManager.default.fileExists(atPath: RunFolderLayout(sandbox.path("runs/pictures")).report))
        }

        @Test(
            "What cannot be done is refused in one line, and leaves no folder",
            arguments: [
                (["missing.csv", "--minutes", "1"], "missing.csv: No such file"),
                (["digits", "--calls", "4"], "--calls needs --minutes"),
                (["digits", "--minutes", "0"], "outside 0.1"),
                (["digits", "--minutes", "1", "--set", "distil.ration=2"], "distil.ratio?"),
                (["tiny.yaml", "--minutes", "1"], "tiny.yaml"),
            ])
        func refusals(arguments: [String], cause: String) async throws {
            let sandbox = try Sandbox()
            let outcome = try await sandbox.run("dmd2", ["run"] + arguments)
            #expect(
                outcome.exitCode != 0 && outcome.complaints.count == 1 && outcome.errors.contains(cause), "\(outcome)")
            #expect(!FileManager.default.fileExists(atPath: sandbox.path("runs")))
        }
    }
}
