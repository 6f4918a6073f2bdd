import DMDCoordination
import DMDRuns
import Foundation
import Testing

extension ProgramTests {
    /// `dmd2 run` under somebody's launcher.
    struct LauncherTests {
        @Test("Under mpirun, a run answers, saves at a signal, and goes on with other tasks to the same weights")
        func mpirun() async throws {
            let sandbox = try Sandbox()
            let (command, run) = (WeightsTests.command(in: sandbox), LiveRun(folder: sandbox.runFolder))
            let first = try sandbox.start(tasks: 3, "dmd2", command)
            #expect(try await run.reach("teacher", step: 4).ranks.count == 3)
            kill(first.processIdentifier, SIGUSR1)
            let stopped = try await sandbox.finish(first)
            #expect(stopped.exitCode == 75 && stopped.errors.contains("state is saved"), "\(stopped)")

            let outcome = try await sandbox.finish(sandbox.start(tasks: 2, "dmd2", command))
            #expect(try outcome.weights == (await WeightsTests.undisturbed.value), "\(outcome)")
            #expect(outcome.exitCode == 0 && sandbox.liveProcesses.isEmpty)
            #expect(try run.journal().launches().count == 2)
        }

        @Test(
            "A stopped run has a report with its curves, and goes on with another ratio and more ranks than microbatches"
        )
        func otherSchedule() async throws {
            let sandbox = try Sandbox()
            let command = [
                "run", sandbox.configuration, "--until=distil", "--set=teacher.steps=2",
                "--set=distil.studentUpdates=40",
            ]
            let (first, run) = (try sandbox.start("dmd2", command), LiveRun(folder: sandbox.runFolder))
            _ = try await run.reach("distil", step: 8)
            kill(first.processIdentifier, SIGTERM)
            #expect(try await sandbox.finish(first).exitCode == 75)
            let report = try String(contentsOfFile: sandbox.path("run/report.html"), encoding: .utf8)
            #expect(report.contains("stopped at step") && report.contains("<svg"))

            let outcome = try await sandbox.run("dmd2", command + ["--set=distil.ratio=1", "--set=launch.ranks=5"])
            #expect(
                outcome.exitCode == 0 && outcome.errors.contains("distil has batches of 20 in 5"),
                "\(outcome)")
            #expect(
                !outcome.errors.contains("teacher has batches") && outcome.errors.contains("distil has the ratio 1"))
            #expect(try run.journal().ratioSchedules()["distil"]?.segments.map(\.ratio) == [3, 1])
        }

        @Test("A typed ratio replaces that of dmd2 set, also if the run began with it")
        func typedRatio() async throws {
            let sandbox = try Sandbox()
            let command = [
                "run", sandbox.configuration, "--until=distil", "--set=teacher.steps=2",
                "--set=distil.studentUpdates=10000",
            ]
            let run = LiveRun(folder: sandbox.runFolder)
            var step = 0
            for (typed, ordered, last) in [([], "ratio=2", 2), ([], nil, 2), (["--set=distil.ratio=3"], nil, 3)] {
                let process = try sandbox.start("dmd2", command + typed)
                _ = try await run.reach("distil", step: step + 2)
                if let ordered {
                    #expect(try await sandbox.run("dmd2", ["set", ordered, sandbox.runFolder]).exitCode == 0)
                }
                kill(process.processIdentifier, SIGTERM)
                #expect(try await sandbox.finish(process).exitCode == 75)
                let history = try run.journal().history()
                #expect(history.ratios["distil"]?.lastSegment.ratio == last)
                step = history.reached["distil"] ?? 0
            }
        }

        @Test(
            "Under other launchers, only the first task starts a run",
            arguments: [["RANK", "WORLD_SIZE"], ["SLURM_PROCID", "SLURM_STEP_NUM_TASKS"], ["PMI_RANK", "PMI_SIZE"]])
        func others(variables: [String]) async throws {
            let sandbox = try Sandbox()
            let second = try await sandbox.run(
                "dmd2", ["run", sandbox.configuration], environment: [variables[0]: "1", variables[1]: "3"])
            #expect(second.exitCode == 0 && second.errors.contains("DMD2_OWN_RUN=1"), "\(second)")
            #expect(!FileManager.default.fileExists(atPath: sandbox.runFolder))
        }

        @Test("A stop with nothing to save is no failure for mpirun")
        func stopInEvaluation() async throws {
            let sandbox = try Sandbox()
            let short = ["teacher.steps=2", "distil.studentUpdates=1", "evaluate.images=600"].map { "--set=" + $0 }
            let tasks = try sandbox.start(tasks: 2, "dmd2", ["run", sandbox.configuration] + short)
            try await eventually("the evaluation", seconds: 180) {
                let stage = try LiveRun(folder: sandbox.runFolder).status()?.stage
                return stage == "evaluate" || tasks.outcome != nil ? () : nil
            }
            _ = try await sandbox.run("dmd2", ["stop", sandbox.runFolder])
            let outcome = try await sandbox.finish(tasks)
            #expect(outcome.exitCode == 0 && !outcome.errors.contains("improperly"), "\(outcome)")
        }

        @Test("What MPI_Init leaves in the environment does not reach our mpirun")
        func afterMPIInit() async throws {
            let sandbox = try Sandbox()
            let left = ["PMIX_RANK": "0", "OMPI_MCA_ess": "singleton", "OMPI_MCA_orte_launch": "1"]
            let outcome = try await sandbox.run(
                "dmd2", ["run", sandbox.configuration, "--until", "teacher"], environment: left)
            #expect(outcome.exitCode == 0, "\(outcome)")
        }
    }
}
