import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation
import Testing

extension ProgramTests {
    /// A process that dies, or a step that fails, anywhere in the life of a checkpoint costs no more than steps that are
    /// done again.
    struct CheckpointFaultTests {
        /// Checkpoints are made after 5, 10 and 12 steps; two are kept, so the third makes the first outdated.
        private static let steps = 12
        private static let arguments = [
            "--stop-after", "\(steps)", "--print-weights-hash", "--set", "checkpoints.keepLast=2",
        ]

        /// The weights of an undisturbed run on one rank, without mpirun.
        private static let undisturbed = Task {
            let sandbox = try Sandbox()
            return try await sandbox.run("dmd2-worker", ["--config", sandbox.configuration] + arguments).weights
        }

        /// `replace` is passed only by a checkpoint that is there already; the store's own tests let it fail.
        static let places = Failpoint.Place.allCases.filter { $0 != .replace }

        /// A run that ends with the right weights, whatever the failpoint does.
        private static func completeRun(in sandbox: Sandbox, failpoint: String) async throws -> Outcome {
            let command = ["run", sandbox.configuration, "--set", "run.folder=\(sandbox.runFolder)"] + arguments
            let outcome = try await sandbox.run("dmd2", command, environment: [Failpoint.variable: failpoint])
            #expect(outcome.exitCode == 0, "\(outcome.errors)")
            #expect(outcome.weights == (try await undisturbed.value))
            return outcome
        }

        private static func firstRepeatedStep(in sandbox: Sandbox) throws -> Int? {
            let plans = try LiveRun(folder: sandbox.runFolder).journal().plans()
            return plans.filter { $0.launchNumber == 2 && $0.window.stage == "teacher" }.map(\.window.firstStep).min()
        }

        @Test(
            "A run that is killed at any step of a save goes on from a good checkpoint to the same weights",
            arguments: places)
        func killed(at place: Failpoint.Place) async throws {
            let sandbox = try Sandbox()
            let command =
                ["--config", sandbox.configuration, "--set", "run.folder=\(sandbox.runFolder)"] + Self.arguments
            let step = place == .removal ? Self.steps : 10
            let killed = try await sandbox.run(
                "dmd2-worker", command, environment: [Failpoint.variable: "die:\(place.rawValue):\(step)"])
            #expect(killed.exitCode == 128 + SIGKILL, "\(killed.errors)")

            let continued = try await sandbox.run("dmd2-worker", command)
            #expect(continued.exitCode == 0, "\(continued.errors)")
            #expect(continued.weights == (try await Self.undisturbed.value))
            #expect(!continued.errors.contains("is not used"), "nothing that was published is damaged")
            let published: [Failpoint.Place] = [.parentFlush, .journal, .retention]
            let repeated = try Self.firstRepeatedStep(in: sandbox)
            #expect(repeated == (place == .removal ? nil : published.contains(place) ? 10 : 5))
            let left = try FileManager.default.contentsOfDirectory(atPath: sandbox.runFolder + "/checkpoints/distil")
            #expect(left.sorted() == ["step-00000010", "step-00000012"])
            let all = try FileManager.default.subpathsOfDirectory(atPath: sandbox.runFolder + "/checkpoints")
            #expect(all.filter { $0.contains(".outdated-") } == [])
        }

        @Test(
            "A failed step of a save costs this checkpoint and nothing else",
            arguments: [Failpoint.Place.shard, .rename])
        func failed(at place: Failpoint.Place) async throws {
            let sandbox = try Sandbox()
            let outcome = try await Self.completeRun(in: sandbox, failpoint: "fail:\(place.rawValue):10")
            let journal = try LiveRun(folder: sandbox.runFolder).journal()
            #expect(try journal.launches().map(\.launchNumber) == [1])
            #expect(try journal.events().count { $0.kind == "checkpoint_failed" } == 2, "of teacher and distil")
            #expect(try journal.checkpoints().filter { $0.stage == "teacher" }.map(\.step) == [5, 12])
            #expect(outcome.complaints.contains { $0.contains("it was told to fail") }, "\(outcome.errors)")
        }

        @Test("If ranks are killed while they write, the next launch ends with the same weights")
        func killedRanks() async throws {
            let sandbox = try Sandbox()
            _ = try await Self.completeRun(in: sandbox, failpoint: "die:shard:10")
            let launches = try LiveRun(folder: sandbox.runFolder).journal().launches()
            #expect(launches.map(\.launchNumber) == [1, 2])

            #expect(sandbox.liveProcesses.isEmpty)
        }

        @Test("An invalid failpoint is refused at the start")
        func nonsense() async throws {
            let sandbox = try Sandbox()
            for (program, arguments) in [
                ("dmd2-worker", ["--config", sandbox.configuration]), ("dmd2", ["run", sandbox.configuration]),
            ] {
                let outcome = try await sandbox.run(program, arguments, environment: [Failpoint.variable: "die:5"])
                #expect(outcome.exitCode == DMDCoordination.ExitStatus.usage.rawValue)
                #expect(outcome.complaints.count == 1, "\(outcome.errors)")
            }
        }
    }
}
