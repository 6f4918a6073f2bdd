import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation
import Testing

extension ProgramTests {
    /// Who can read and control a run, and what its owner is told to type.
    struct OwnerTests {
        private let sandbox: Sandbox

        init() throws { sandbox = try Sandbox() }

        @Test("Private data give a private run, whose finished student still draws the same after more training")
        func privateRun() async throws {
            try sandbox.write(
                "x,y\n" + (0..<400).map { "\(sin(Double($0))),\(cos(Double(3 * $0)))\n" }.joined(), to: "t.csv")
            chmod(sandbox.path("t.csv"), 0o600)
            let keys = ["launch.ranks=1", "teacher.steps=4", "imitate.steps=2", "evaluate.images=50"]
            for command in [
                ["run", "t.csv", "--minutes", "0.1", "--set", "distil.studentUpdates=2"]
                    + keys.flatMap { ["--set", $0] },
                ["sample", "runs/t", "--output", "before.csv"],
                ["run", "runs/t", "--set", "distil.studentUpdates=4"],
                ["sample", "runs/t/student-2", "--output", "after.csv"],
                ["checkpoint", "export", "runs/t/student-2", "--role", "student", "--output", "student.onnx"],
            ] {
                let outcome = try await sandbox.run("dmd2", command)
                try #require(outcome.exitCode == 0, "\(outcome)")
            }
            #expect(
                FileManager.default.contentsEqual(
                    atPath: sandbox.path("before.csv"), andPath: sandbox.path("after.csv")))
            let open = try await sandbox.run("find", ["runs/t", "after.csv", "student.onnx", "-perm", "/077"])
            #expect(open.exitCode == 0 && open.output.isEmpty, "\(open)")
        }

        @Test(
            "A live run needs its keys and passes verification while it prunes, and a stopped one names its folder for a shell"
        )
        func liveRun() async throws {
            let folder = "my runs/it's;b"
            let keys = [
                "run.folder=\(folder)", "teacher.steps=1000000", "teacher.checkpointEverySteps=1",
                "checkpoints.keepLast=2",
            ]
            let program = try sandbox.start("dmd2", ["run", sandbox.configuration] + keys.flatMap { ["--set", $0] })
            let live = LiveRun(folder: sandbox.path(folder))
            _ = try await live.reach("teacher", step: 12)
            let endpoint = try #require(live.address()).endpoint
            #expect(throws: MessagingError.noAnswer(endpoint: endpoint, timeoutMilliseconds: 500)) {
                _ = try ControlClient(connectingTo: endpoint).request(
                    ClientMessage.control(request: .stop), expecting: ServerMessage.self, timeoutMilliseconds: 500)
            }
            for _ in 0..<200 {
                #expect(try RunFolder(path: live.folder).checkpoints(hashingContent: true).compactMap(\.problem) == [])
            }
            #expect(try await sandbox.run("dmd2", ["stop", folder]).exitCode == 0)
            #expect(try await sandbox.finish(program).exitCode == 0)
            let advice = try await sandbox.run("dmd2", ["status", folder]).errors.components(separatedBy: "dmd2 run ")
            #expect(try await sandbox.run("sh", ["-c", "printf %s, " + (advice.last ?? "")]).output == folder + ",")
        }

        @Test("Every command and option that the documents show exists")
        func documents() async throws {
            let root = #filePath.parentFolder.parentFolder.parentFolder
            let manual = "Sources/dmd2/dmd2.docc"
            let pages = try FileManager.default.contentsOfDirectory(atPath: "\(root)/\(manual)")
                .filter { $0.hasSuffix(".md") && !["Commands.md", "Changes.md"].contains($0) }.map { "\(manual)/\($0)" }
            var helps: [[String]: Outcome] = [:]
            for page in pages + ["README.md", "CONTRIBUTING.md", "cluster/README.md"] {
                let text = try String(contentsOfFile: "\(root)/\(page)", encoding: .utf8)
                    .replacing(/(?s)```sh\n(.*?)```/) { "    " + $0.1.replacing("\n", with: "\n    ") }
                for match in text.matches(of: /(?m)(?:`|^ {4})dmd2 ([a-z][^`#|>\n]*)/) {
                    let words = match.1.split(separator: " ").map(String.init)
                    let hasSubcommands = ["checkpoint", "data", "keys", "bench"].contains(words[0])
                    let command = words.prefix(hasSubcommands ? 2 : 1).filter { $0.first?.isLowercase == true }
                    if helps[command] == nil { helps[command] = try await sandbox.run("dmd2", command + ["--help"]) }
                    let help = try #require(helps[command])
                    let options = words.compactMap { $0.prefixMatch(of: /--[a-z-]+/)?.0 }
                    #expect(
                        help.exitCode == 0 && options.allSatisfy { help.output.contains($0) }, "\(page): \(match.0)")
                }
            }
            #expect(helps.count > 15)
        }
    }
}
