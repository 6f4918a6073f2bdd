import Foundation
import Testing

extension ProgramTests {
    /// Standard output that takes nothing.
    struct OutputTests {
        /// Runs a line of the shell, in which `"$0"` is the program.
        private static func shell(_ sandbox: Sandbox, _ line: String, _ program: String = "dmd2") async throws
            -> Outcome
        {
            try await sandbox.run("bash", ["-c", line, Programs.path(program)])
        }

        @Test("A result that cannot be written ends each program with one line and the code 73")
        func fullDisk() async throws {
            let sandbox = try Sandbox()
            let run = "run tiny.yaml --until teacher --set launch.ranks=1"
            let commands = [
                "dmd2": [
                    run + " --print-weights-hash", run, "config digits", "--version", "status run --json", "events run",
                    "explain run", "checkpoint ls run", "doctor", "bench sample digits --batch 1",
                ],
                "dmd2-worker": ["--help", "manual"], "dmd2-coordinator": ["--help"],
            ]
            for (program, lines) in commands {
                for line in lines {
                    let outcome = try await Self.shell(sandbox, "exec \"$0\" \(line) > /dev/full", program)
                    let failures = outcome.complaints.filter { $0.contains("standard output: No space left on device") }
                    #expect(outcome.exitCode == 73 && failures.count == 1, "\(program) \(line): \(outcome)")
                }
            }
        }

        @Test("A pipe without a reader is no failure to speak of", arguments: ["", "trap '' PIPE; "])
        func closedPipe(trap: String) async throws {
            let outcome = try await Self.shell(Sandbox(), trap + "exec > >(:); wait $!; exec \"$0\" config digits")
            #expect(outcome.errors.isEmpty && [0, 128 + SIGPIPE].contains(outcome.exitCode), "\(outcome)")
        }
    }
}
