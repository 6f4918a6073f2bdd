import DMDCoordination
import DMDRuns
import Foundation
import Testing

extension ProgramTests {
    /// What a second launch or a second start must not do again, and what it must still find.
    struct RestartTests {
        private let sandbox: Sandbox
        private let command = ["run", "table.yaml", "--until", "teacher", "--print-weights-hash"]

        init() throws {
            sandbox = try Sandbox()
            try sandbox.write(
                "a,b\n" + (0..<1500).map { "\(sin(Double($0))),\(cos(Double(3 * $0)))\n" }.joined(), to: "rows.csv")
            try sandbox.write(
                """
                run: {name: table, folder: run}
                data: {source: rows.csv, transform: auto}
                network: {type: mlp, channelMultipliers: [1], attentionResolutions: []}
                teacher: {steps: 200, batch: 32, checkpointEverySteps: 50}
                """, to: "table.yaml")
        }

        /// It changes neither length nor time of the file.
        private func damagePreparedData() throws {
            let path = sandbox.path("run/latents/batch-00001.safetensors")
            var (status, bytes) = (stat(), try Data(contentsOf: URL(filePath: path)))
            stat(path, &status)
            bytes[bytes.count - 999] ^= 4
            try bytes.write(to: URL(filePath: path))
            utimensat(AT_FDCWD, path, [status.st_atim, status.st_mtim], 0)
        }

        @Test("Damage that changes neither length nor time of prepared data is found before it is learnt, and repaired")
        func silentDamage() async throws {
            let sound = try await sandbox.run("dmd2", command + ["--set", "run.folder=sound"])
            _ = try await sandbox.run("dmd2", ["run", "table.yaml", "--until", "prepare"])
            try damagePreparedData()
            let outcome = try await sandbox.run("dmd2", command)
            #expect(outcome.exitCode == 0 && outcome.weights == sound.weights, "\(outcome)")
            #expect(outcome.errors.contains("making it again"), "\(outcome)")
        }

        @Test("A restart does not open the original data, and one that finds damage in the prepared data repairs them")
        func originals() async throws {
            let (live, rows) = (LiveRun(folder: sandbox.runFolder), URL(filePath: sandbox.path("rows.csv")))
            func trains(in launch: Int) async throws -> Int32 {
                try await eventually("a step of launch \(launch)") {
                    try live.status().flatMap {
                        $0.launchNumber == launch && $0.ranks.first?.phase == .training ? $0.ranks[0].pid : nil
                    }
                }
            }
            let program = try sandbox.start("dmd2", command + ["--set", "teacher.steps=10000000"])
            let (first, text) = (try await trains(in: 1), try Data(contentsOf: rows))
            try Data().write(to: rows)
            kill(first, SIGKILL)
            let second = try await trains(in: 2)
            try text.write(to: rows)
            try damagePreparedData()
            // This launch has so few rows in memory. The next one reads them again.
            kill(second, SIGKILL)
            _ = try await trains(in: 4)
            kill(program.processIdentifier, SIGTERM)
            let outcome = try await sandbox.finish(program)
            #expect(
                outcome.errors.contains("does not match its checksums") && outcome.errors.contains("making it again"),
                "\(outcome)")
        }

        @Test("--fresh counts once for each job", arguments: ["SLURM_JOB_ID", "DMD2_JOB"])
        func requeue(variable: String) async throws {
            for (job, restarts, startsOver) in [("7", "0", false), ("7", "1", false), ("8", "1", true)] {
                let outcome = try await sandbox.run(
                    "dmd2", command + ["--fresh"], environment: [variable: job, "SLURM_RESTART_COUNT": restarts])
                #expect(outcome.exitCode == 0, "\(outcome)")
                #expect(FileManager.default.fileExists(atPath: sandbox.path("run/previous")) == startsOver)
            }
        }
    }
}
