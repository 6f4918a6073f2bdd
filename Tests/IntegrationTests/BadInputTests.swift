import DMDCoordination
import DMDFiles
import DMDRuns
import DMDTestSupport
import Foundation
import Glibc
import Testing

extension ProgramTests {
    /// Programs refuse what cannot work, in one line and with a documented exit code, before they write anything.
    struct BadInputTests {
        /// Every program that takes a configuration, with the arguments before its own.
        enum Entry: CaseIterable {
            case dmd2, coordinator, worker

            func run(
                _ sandbox: Sandbox, configuration: String? = nil, _ settings: [String], more: [String] = []
            ) async throws -> Outcome {
                let path = configuration ?? sandbox.configuration
                let overrides = settings.flatMap { ["--set", $0] } + more
                return switch self {
                case .dmd2: try await sandbox.run("dmd2", ["run", path] + overrides)
                case .coordinator: try await sandbox.run("dmd2-coordinator", ["--config", path] + overrides)
                case .worker: try await sandbox.run("dmd2-worker", ["--config", path] + overrides)
                }
            }
        }

        /// Expects one line with these words, this exit code and no run folder.
        private func expectRefusal(
            _ outcome: Outcome, _ status: DMDCoordination.ExitStatus, _ words: String..., lines: Int = 1,
            in sandbox: Sandbox,
            sourceLocation: SourceLocation = #_sourceLocation
        ) {
            let errors = outcome.errors.split(separator: "\n")
            #expect(outcome.exitCode == status.rawValue, "\(outcome)", sourceLocation: sourceLocation)
            #expect(errors.count == lines, "\(outcome.errors)", sourceLocation: sourceLocation)
            #expect(errors.allSatisfy { $0.hasPrefix("dmd2") }, "\(outcome.errors)", sourceLocation: sourceLocation)
            for word in words {
                #expect(outcome.errors.contains(word), "\(outcome.errors)", sourceLocation: sourceLocation)
            }
            #expect(outcome.output.isEmpty, "\(outcome.output)", sourceLocation: sourceLocation)
            #expect(
                !FileManager.default.fileExists(atPath: sandbox.runFolder), "half a run", sourceLocation: sourceLocation
            )
        }

        @Test("A missing configuration, or a folder instead of one, is refused", arguments: Entry.allCases)
        func unreadableConfiguration(entry: Entry) async throws {
            let sandbox = try Sandbox()
            let missing = try await entry.run(sandbox, configuration: "no.yaml", [])
            expectRefusal(missing, .inputMissing, "no.yaml: no such file", in: sandbox)
            let folder = try await entry.run(sandbox, configuration: sandbox.folder, [])
            expectRefusal(folder, .inputMissing, "is a folder", in: sandbox)
        }

        @Test("Several faults are reported together", arguments: Entry.allCases)
        func faults(entry: Entry) async throws {
            let sandbox = try Sandbox()
            let outcome = try await entry.run(
                sandbox,
                ["distil.ration=5", "teacher.steps=many", "distil.ratio=0", "teacher.batch=30"])
            expectRefusal(
                outcome, .badConfiguration, "did you mean distil.ratio?", "\"many\" is not a whole number",
                "0 is outside 1 to 1000000", "30 is not divisible by teacher.microbatches (4)",
                lines: 4, in: sandbox)
        }

        @Test("Under mpirun, a refusal is said once, and ends all tasks")
        func refusalUnderLauncher() async throws {
            let sandbox = try Sandbox()
            let outcome = try await sandbox.runWorkers(ranks: 3, ["--set", "teacher.batch=30"])
            #expect(outcome.exitCode == DMDCoordination.ExitStatus.badConfiguration.rawValue)
            #expect(
                outcome.complaints.count == 1 && outcome.errors.contains("30 is not divisible"), "\(outcome.errors)")
            #expect(!FileManager.default.fileExists(atPath: sandbox.runFolder) && sandbox.liveProcesses.isEmpty)
        }

        @Test("A folder for saves on machines is refused if it cannot be made", arguments: [Entry.dmd2, .coordinator])
        func nodeFolder(entry: Entry) async throws {
            let sandbox = try Sandbox()
            let outcome = try await entry.run(
                sandbox, ["checkpoints.nodeFolder=/dev/null/saves", "checkpoints.nodeEverySteps=1"])
            expectRefusal(
                outcome, .runFolderUnusable, "/dev/null/saves cannot be used as checkpoints.nodeFolder",
                "/dev/null is not a folder", in: sandbox)
            // Root may write everywhere, as far as the permissions tell.
            let refused = try await entry.run(
                sandbox, ["checkpoints.nodeFolder=/proc/saves", "checkpoints.nodeEverySteps=1"])
            expectRefusal(
                refused, .runFolderUnusable, "/proc/saves cannot be used as checkpoints.nodeFolder", in: sandbox)
        }

        @Test("A run folder inside a file is refused with the system's reason", arguments: Entry.allCases)
        func runFolderBelowFile(entry: Entry) async throws {
            let sandbox = try Sandbox()
            let outcome = try await entry.run(sandbox, ["run.folder=tiny.yaml/run"])
            expectRefusal(outcome, .runFolderUnusable, "cannot create tiny.yaml/run: Not a directory", in: sandbox)
        }

        @Test("A last stage that the run does not have is refused", arguments: Entry.allCases)
        func otherLastStage(entry: Entry) async throws {
            let sandbox = try Sandbox()
            let outcome = try await entry.run(sandbox, [], more: ["--until", "imitate"])
            expectRefusal(
                outcome, .badConfiguration,
                "--until: this run has no stage imitate; it has teacher, classifier, distil",
                in: sandbox)
        }

        @Test("A missing or invalid list of hosts is refused", arguments: [Entry.dmd2, .coordinator])
        func hosts(entry: Entry) async throws {
            let sandbox = try Sandbox()
            let missing = try await entry.run(sandbox, ["launch.hostFile=no.hosts"])
            expectRefusal(
                missing, .inputMissing, "launch.hostFile: cannot read no.hosts: No such file or directory", in: sandbox)
            try sandbox.write("a slots=x", to: "bad.hosts")
            let malformed = try await entry.run(sandbox, ["launch.hostFile=bad.hosts"])
            expectRefusal(malformed, .badConfiguration, "bad.hosts: line 1, 'a slots=x'", in: sandbox)
            let script = try await entry.run(sandbox, ["launch.discoveryScript=\(sandbox.path("bad.hosts"))"])
            expectRefusal(script, .inputMissing, "bad.hosts cannot be started: Permission denied", in: sandbox)
        }

        private static let arrays = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .appending(path: "DatasetsTests/Fixtures/python.h5")

        @Test(
            "An HDF5 file that is truncated is refused without other lines from its library", arguments: Entry.allCases)
        func truncatedArrays(entry: Entry) async throws {
            let sandbox = try Sandbox()
            try Data(contentsOf: Self.arrays).dropLast(100).write(to: URL(filePath: sandbox.path("half.h5")))
            let outcome = try await entry.run(sandbox, ["data.source=half.h5", "data.values=flags"])
            expectRefusal(outcome, .badData, "half.h5 cannot be used: it is not a complete HDF5 file", in: sandbox)
        }

        @Test("Arrays are read from file systems that know no locks, such as some of clusters")
        func withoutLocks() async throws {
            let sandbox = try Sandbox()
            try sandbox.write(
                "#include <errno.h>\nint flock(int file, int operation) { errno = ENOLCK; return -1; }\n", to: "locks.c"
            )
            let built = try await sandbox.run("cc", ["-shared", "-fPIC", "-o", "locks.so", "locks.c"])
            #expect(built.exitCode == 0, "\(built)")
            let outcome = try await sandbox.run(
                "dmd2", ["data", "check", Self.arrays.path], environment: ["LD_PRELOAD": sandbox.path("locks.so")])
            #expect(outcome.exitCode == 0 && outcome.output.contains("flags: 2 x 2, from 0 to 1"), "\(outcome)")
        }

        @Test("A data file that is truncated, missing or has other images is refused", arguments: Entry.allCases)
        func data(entry: Entry) async throws {
            let sandbox = try Sandbox()
            let digits = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
                .deletingLastPathComponent().appending(path: "Sources/CLibraries/Digits/digits.csv.gz")
            let half = try Data(contentsOf: digits).prefix(30_000)
            try half.write(to: URL(filePath: sandbox.path("half.csv.gz")))

            let truncated = try await entry.run(sandbox, ["data.source=\(sandbox.path("half.csv.gz"))"])
            expectRefusal(truncated, .badData, "half.csv.gz is truncated: it ends after", in: sandbox)
            let missing = try await entry.run(sandbox, ["data.source=\(sandbox.path("no.csv.gz"))"])
            expectRefusal(missing, .inputMissing, "no.csv.gz", in: sandbox)
            let other = try await entry.run(sandbox, ["data.source=\(digits.path)", "data.classes=12"])
            expectRefusal(other, .badConfiguration, "10 classes", "12 classes", in: sandbox)
        }

        @Test("Samples are refused if the format, the labels or the run do not exist")
        func samples() async throws {
            let sandbox = try Sandbox()
            func sample(_ arguments: String...) async throws -> Outcome {
                try await sandbox.run("dmd2", ["sample", sandbox.runFolder] + arguments)
            }
            expectRefusal(try await sample("--output", "a.gif"), .usage, "does not end in .png", in: sandbox)
            expectRefusal(try await sample("--output", "a.png", "--labels", "3;5"), .usage, "--labels", in: sandbox)
            expectRefusal(try await sample("--output", "a.png"), .inputMissing, sandbox.runFolder, in: sandbox)
        }

        @Test("A run without an mpirun of Open MPI is refused, with advice")
        func noMPI() async throws {
            let sandbox = try Sandbox()
            let missing = try await Entry.dmd2.run(sandbox, ["launch.mpirun=\(sandbox.path("none"))"])
            expectRefusal(missing, .unavailable, "\(sandbox.path("none")) not found: install it", in: sandbox)
            let folder = try await Entry.dmd2.run(sandbox, ["launch.mpirun=\(sandbox.folder)"])
            expectRefusal(folder, .unavailable, "\(sandbox.folder) is a folder", in: sandbox)
            try sandbox.write("#!/bin/sh\necho 'HYDRA build details:'\n", to: "mpirun")
            #expect(chmod(sandbox.path("mpirun"), 0o700) == 0)
            let path = "\(sandbox.folder):\(ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin")"
            let other = try await sandbox.run("dmd2", ["run", sandbox.configuration], environment: ["PATH": path])
            let cure = "\(sandbox.path("mpirun")) is MPICH's: set launch.mpirun=/"
            expectRefusal(other, .unavailable, cure, in: sandbox)
        }

        @Test("A launch is refused if the machine lacks the memory that it will need", arguments: Entry.allCases)
        func memory(entry: Entry) async throws {
            let sandbox = try Sandbox()
            let outcome = try await entry.run(sandbox, ["launch.memoryGiB=0.02"])
            expectRefusal(outcome, .unavailable, "the machine has 20 MiB: use fewer ranks", in: sandbox)
        }

        @Test("A port that another program uses is refused")
        func portInUse() async throws {
            let sandbox = try Sandbox()
            let listener = try PortHolder()
            let outcome = try await Entry.dmd2.run(sandbox, ["coordinator.endpoint=tcp://127.0.0.1:\(listener.port)"])
            expectRefusal(outcome, .unavailable, "tcp://127.0.0.1:\(listener.port) is in use", in: sandbox)
        }

        @Test("A run folder with other settings stays as it is", arguments: Entry.allCases)
        func otherSettings(entry: Entry) async throws {
            let sandbox = try Sandbox()
            let probe = ["--stop-after", "1", "--set", "run.folder=\(sandbox.runFolder)"]
            #expect(try await sandbox.runWorkers(ranks: 1, probe).exitCode == 0)
            let before = try sandbox.contents()

            let outcome = try await entry.run(sandbox, ["run.stopAfter=1", "run.seed=7"])
            #expect(outcome.exitCode == DMDCoordination.ExitStatus.runFolderUnusable.rawValue)
            #expect(outcome.complaints.count == 1 && outcome.errors.contains("run.seed: 7 now, 1 before"), "\(outcome)")
            #expect(try sandbox.contents() == before)
        }

        @Test("If a restart cannot help a worker, one line says why, with the exit code and without a restart")
        func failingWorker() async throws {
            let sandbox = try Sandbox()
            let other = sandbox.path("other")
            let settings = ["--stop-after", "1", "--set", "network.channels=32", "--set", "run.folder=\(other)"]
            #expect(try await sandbox.runWorkers(ranks: 1, settings).exitCode == 0)
            _ = try RunLock(path: RunFolderLayout(sandbox.runFolder).lock)
            try FileManager.default.moveItem(
                atPath: other + "/checkpoints", toPath: sandbox.runFolder + "/checkpoints")

            let outcome = try await sandbox.run("dmd2-coordinator", ["--config", sandbox.configuration])
            #expect(outcome.exitCode == DMDCoordination.ExitStatus.badData.rawValue)
            // The first line says what is launched.
            #expect(outcome.complaints.count == 2 && outcome.errors.contains("does not fit"), "\(outcome.errors)")
            #expect(try LiveRun(folder: sandbox.runFolder).journal().launches().count == 1)
            #expect(sandbox.liveProcesses.isEmpty)
        }

        @Test("A run folder that a live run owns is refused")
        func liveOwner() async throws {
            let sandbox = try Sandbox()
            let owner = try sandbox.start("dmd2", ["run", sandbox.configuration])
            _ = try await LiveRun(folder: sandbox.runFolder).reach("teacher", step: 0)
            for entry in Entry.allCases {
                let outcome = try await entry.run(sandbox, [])
                #expect(outcome.exitCode == DMDCoordination.ExitStatus.runFolderUnusable.rawValue)
                #expect(outcome.complaints.count == 1 && outcome.errors.contains("run folder in use"), "\(outcome)")
                #expect(!outcome.errors.contains("teacher"), "the other run's progress: \(outcome.errors)")
            }
            kill(owner.processIdentifier, SIGTERM)
            // A service manager sends this too, and a terminal that closes sends it twice. It is not a second Ctrl-C.
            kill(owner.processIdentifier, SIGHUP)
            // A signal may be a batch system's, so the run is worth starting again.
            #expect(try await sandbox.finish(owner).exitCode == DMDCoordination.ExitStatus.stoppedResumable.rawValue)
            #expect(sandbox.liveProcesses.isEmpty)
        }

        @Test(
            "Invalid command lines are refused",
            arguments: [
                ("dmd2", ["run"]), ("dmd2", ["fly"]), ("dmd2", ["run", "tiny.yaml", "--stop-after", "0"]),
                ("dmd2", ["run", "tiny.yaml", "--until", "lunch"]), ("dmd2", ["set", "ratio=0"]),
                ("dmd2", ["bench", "step", "--cycles", "0"]),
                ("dmd2", ["bench", "step", "--ranks", "0"]), ("dmd2", ["bench", "sample", "--batch", "0"]),
                ("dmd2", ["bench", "step", "--ranks", "0"]), ("dmd2", ["plan", "tiny.yaml", "--ranks", "1,x"]),
                ("dmd2-coordinator", ["--speed"]), ("dmd2-worker", ["--config"]),
                ("dmd2-worker", ["--config", "tiny.yaml", "--stop-after", "0"]),
            ])
        func usage(program: String, arguments: [String]) async throws {
            let sandbox = try Sandbox()
            let outcome = try await sandbox.run(program, arguments)
            expectRefusal(outcome, .usage, in: sandbox)
            if let command = arguments.first, ["run", "set", "plan"].contains(command) {
                #expect(outcome.errors.contains("see dmd2 \(command) --help"), "\(outcome.errors)")
            }
        }

        @Test(
            "For an unknown command, the error names it and the nearest known one",
            arguments: [
                (
                    ["smaple", "--prompt", "fox"],
                    "dmd2: unknown command smaple; did you mean sample? (see dmd2 --help)"
                ),
                (["bench", "stpe"], "dmd2: unknown command stpe; did you mean step? (see dmd2 bench --help)"),
                (["fly", "x.yaml"], "dmd2: unknown command fly; the commands are run, example, "),
            ])
        func unknownCommand(arguments: [String], line: String) async throws {
            let sandbox = try Sandbox()
            expectRefusal(try await sandbox.run("dmd2", arguments), .usage, line, in: sandbox)
        }

        @Test(
            "Missing inputs of a command are refused",
            arguments: [
                (["status"], .unavailable, "no run under runs/"), (["explain"], .unavailable, "no run under runs/"),
                (["checkpoint", "diff", "a", "b"], .inputMissing, "a: neither a safetensors file nor"),
                (["checkpoint", "diff", "step-00000007", "b"], .inputMissing, "has no checkpoint of step 7"),
                (["checkpoint", "ls", "."], .inputMissing, ". has no checkpoint"),
                (
                    ["sample", ".", "--prompt", "a", "--output", "a.png"], .inputMissing,
                    ". is neither the folder of a run"
                ),
                (["sample", "a.safetensors", "--prompt", "a", "--output", "a.png"], .inputMissing, "no such file"),
                (["sample", "--prompt", "a", "--output", "no/a.png"], .runFolderUnusable, "cannot create no/a.png"),
            ] as [([String], DMDCoordination.ExitStatus, String)])
        func missingInputs(arguments: [String], status: DMDCoordination.ExitStatus, words: String) async throws {
            let sandbox = try Sandbox()
            expectRefusal(try await sandbox.run("dmd2", arguments), status, words, in: sandbox)
        }

        @Test("Commands for a live run are refused if there is none")
        func noCoordinator() async throws {
            let sandbox = try Sandbox()
            for command in [["status"], ["stop"], ["set", "ratio=5"], ["checkpoint", "now"]] {
                let outcome = try await sandbox.run("dmd2", command + [sandbox.folder])
                expectRefusal(outcome, .unavailable, "there is no run; start one with dmd2 run CONFIG", in: sandbox)
            }
        }
    }
}
