import DMDFiles
import Foundation
import Testing

extension ProgramTests {
    /// `dmd2 sample` and `dmd2 checkpoint export` with a run that has lost something, or with an output that would cost something.
    struct WholeStudentTests {
        private static let sample = [
            "sample", "run", "--conditions", "wanted.csv", "--each", "3", "--output", "rows.csv",
        ]
        private static let export = ["checkpoint", "export", "run", "--role", "student", "--output"]

        private let sandbox: Sandbox

        /// A run on a table with a condition.
        init() async throws {
            sandbox = try Sandbox()
            let rows = (0..<300).map { "\(["a", "b"][$0 % 2]),\(sin(Double($0))),\(["u", "v", "w"][$0 % 3])" }
            try sandbox.write((["kind,x,town"] + rows).joined(separator: "\n"), to: "t.csv")
            try sandbox.write("kind\nb\na\n", to: "wanted.csv")
            let keys = [
                "data.source=t.csv", "data.conditions=[kind]", "data.transform=table", "network.type=mlp",
                "network.channels=16",
                "network.channelMultipliers=[1]", "network.attentionResolutions=[]", "launch.ranks=1",
                "teacher.steps=5",
                "distil.studentUpdates=4",
            ]
            let outcome = try await sandbox.run("dmd2", ["run", "tiny.yaml"] + keys.map { "--set=" + $0 })
            try #require(outcome.exitCode == 0, "\(outcome)")
        }

        private func text(_ name: String) throws -> String {
            try String(contentsOfFile: sandbox.path(name), encoding: .utf8)
        }

        private func expect(_ arguments: [String], code: Int32, saying words: String) async throws {
            let outcome = try await sandbox.run("dmd2", arguments)
            #expect(
                outcome.exitCode == code && (outcome.errors + outcome.output).contains(words),
                "\(arguments): \(outcome)")
        }

        @Test("Trees choose among a poor student's rows, in the report as in its samples")
        func candidates() async throws {
            let rows = (0..<2000).map {
                "\(sin(Double($0))),\(cos(Double($0))),\(sin(Double($0 * $0))),\(cos(Double($0 * $0)))"
            }
            try sandbox.write((["x,y,u,v"] + rows).joined(separator: "\n"), to: "rings.csv")
            let keys = [
                "run.folder=rings", "data.source=rings.csv", "data.transform=table", "network.type=mlp",
                "network.channels=16",
                "network.channelMultipliers=[1]", "network.attentionResolutions=[]", "launch.ranks=1",
                "teacher.steps=5",
                "distil.studentUpdates=4",
            ]
            var errors: [Double] = []
            for (candidates, calls) in [(1, "1 network call"), (4, "4 network calls")] {
                let settings = (keys + ["distil.candidates=\(candidates)"]).map { "--set=" + $0 }
                try await expect(["run", "tiny.yaml"] + settings, code: 0, saying: "student")
                try await expect(["sample", "rings", "--examples=2000", "--output=rows.csv"], code: 0, saying: calls)
                let drawn = try text("rows.csv").split(separator: "\n").dropFirst().map {
                    $0.split(separator: ",").compactMap { Double($0) }
                }
                errors.append(drawn.reduce(0) { $0 + abs(hypot($1[0], $1[1]) - 1) } / 2000)
                #expect(try text("rings/report.html").contains("in " + calls))
            }
            #expect(errors[1] < 0.85 * errors[0], "\(errors)")
        }

        @Test(
            "A student gives the same samples without cache and prepared rows, and none if another part is lost or changed"
        )
        func parts() async throws {
            try await expect(Self.sample, code: 0, saying: "6 examples")
            let before = try text("rows.csv")
            #expect(before.split(separator: "\n").dropFirst().map { $0.prefix(1) } == ["b", "b", "b", "a", "a", "a"])
            for name in ["cache", "latents/batch-00000.safetensors"] {
                try AtomicFile.remove(sandbox.path("run/" + name))
            }
            try await expect(Self.sample, code: 0, saying: "6 examples")
            #expect(try text("rows.csv") == before)
            try await expect(["sample", "run"], code: 65, saying: "prepared examples are missing")

            let changes: [(name: String, change: (String) -> String?)] = [
                ("run.yaml", { String($0.prefix(9000)) }),
                ("run.yaml", { $0.replacing(/studentSigmas: \[[^\]]*\]/, with: "studentSigmas: [3]") }),
                ("network.json", { _ in nil }),
                ("network.json", { $0.replacing("\"sigmaData\":0.5", with: "\"sigmaData\":1") }),
                ("latents/transform.json", { $0.replacing("\"u\"", with: "\"t\"") }),
                ("latents/source.json", { _ in nil }),
            ]
            for (name, change) in changes {
                let whole = try text("run/" + name)
                try AtomicFile.remove(sandbox.path("run/" + name))
                if let changed = change(whole) { try sandbox.write(changed, to: "run/" + name) }
                for command in [Self.sample, Self.export + ["s.onnx"]] {
                    try await expect(command, code: 65, saying: name)
                }
                try sandbox.write(whole, to: "run/" + name)
            }
            try AtomicFile.remove(sandbox.path("run/latents/calibrations"))
            try await expect(Self.export + ["s.onnx"], code: 65, saying: "the student's calibration")
            try await expect(["checkpoint", "verify", "run"], code: 0, saying: "verified")
            try AtomicFile.remove(sandbox.path("run/latents/transform.json"))
            try await expect(["checkpoint", "verify", "run"], code: 65, saying: "transform.json is missing")
        }

        @Test(
            "Outputs replace nothing of the user's or the run's, and the commands say what is doubtful about their student"
        )
        func outputs() async throws {
            try await expect(
                Self.sample.dropLast() + ["./wanted.csv"], code: 2, saying: "would replace the file of --conditions")
            try await expect(Self.export + ["run/network.onnx"], code: 2, saying: "belongs to the run")
            try await expect(
                Self.export + ["s.safetensors", "--example", "./s.safetensors"], code: 2, saying: "would replace")
            for name in ["s.safetensors", "s.onnx", "s.c"] {
                try await expect(Self.export + ["none/" + name], code: 73, saying: "none/\(name): No such file")
            }
            try await expect(Self.export + ["run/s.safetensors"], code: 0, saying: "student")
            let classes = try SafetensorsFile(path: sandbox.path("run/s.safetensors")).metadata["classes"]
            #expect(classes == #"{"kind":["a","b"],"town":["u","v","w"]}"#)

            try sandbox.write(#"{"verdict": {"copies": {"found": true, "share": 0.52}}}"#, to: "run/evaluation.json")
            try await expect(Self.sample, code: 0, saying: "copies training examples: 52%")
            try await expect(Self.export + ["s.onnx"], code: 77, saying: "--allow-copies")
            try await expect(Self.export + ["s.onnx", "--allow-copies"], code: 0, saying: "copies training examples")

            let steps = try FileManager.default.contentsOfDirectory(atPath: sandbox.path("run/checkpoints/distil"))
            let last = "run/checkpoints/distil/" + (try #require(steps.filter { $0.hasPrefix("step-") }.max()))
            try sandbox.write("", to: last + "/COMMITTED")
            try await expect(Self.sample, code: 0, saying: last + " is not used")
            try AtomicFile.remove(sandbox.path(last))
            try await expect(Self.sample, code: 0, saying: "this is the earlier student of step")
        }
    }
}
