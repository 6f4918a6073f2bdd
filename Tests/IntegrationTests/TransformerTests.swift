import DMDFiles
import DMDRuns
import DMDTestSupport
import Foundation
import Testing

extension ProgramTests {
    /// The programs with the folder of a published transformer.
    struct TransformerTests {
        private static func model(_ kind: String) -> String {
            URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
                .appending(path: "ModelsTests/Fixtures/transformers/tiny-\(kind)").path
        }

        /// The shipped configuration of a kind, made small.
        private static func run(_ kind: String, _ more: String...) -> [String] {
            let settings = [
                "run.folder=run", "launch.threadsPerRank=1", "teacher.weights=\(model(kind))", "data.resolution=8",
                "distil.loraRank=2", "distil.batch=4", "distil.microbatches=4", "distil.studentUpdates=2",
                "distil.ratio=1",
                "distil.criticWarmupUpdates=2", "distil.checkpointEverySteps=2", "distil.headGroups=4",
                "coordinator.windowSteps=2", "evaluate.images=1", "evaluate.teacherHeunSteps=2",
            ]
            let name = ["sd3": "sd3", "pixart": "pixart-sigma", "dit": "dit"][kind] ?? ""
            return ["run", name] + (settings + more).flatMap { ["--set", $0] }
        }

        @Test(
            "Student and critic do not depend on the number of ranks or on their death", arguments: ["sd3", "pixart"])
        func weights(kind: String) async throws {
            let sandbox = try Sandbox()
            try writeCaptionedPictures(count: 8, to: sandbox.path("pictures"))
            var hashes: [[String]] = []
            for ranks in [1, 2, 4] {
                let arguments = Self.run(
                    kind, "run.folder=run\(ranks)", "launch.ranks=\(ranks)", "distil.ganWeight=0.01",
                    "distil.levelShift=2",
                    "distil.loraRank=\(kind == "sd3" ? 2 : 0)")
                let outcome = try await sandbox.run(
                    "dmd2", arguments + ["--until", "distil", "--print-weights-hash"],
                    environment: ranks == 4 ? [Failpoint.variable: "die:shard:4"] : [:])
                #expect(outcome.weights.count == 1, "\(outcome)")
                hashes.append(outcome.weights)
            }
            #expect(hashes[1] == hashes[0] && hashes[2] == hashes[0])
            #expect(try LiveRun(folder: sandbox.path("run4")).journal().launches().count == 2)
        }

        @Test("A model in Hugging Face's cache goes by its name, and its export neither shares nor replaces its files")
        func cached() async throws {
            let sandbox = try Sandbox()
            let snapshot = sandbox.path("hub/models--someone--sd3-turbo/snapshots/0abc")
            try AtomicFile.copy(Self.model("sd3"), to: snapshot)
            try sandbox.write("a fox\n", to: "prompts.txt")
            let environment = ["HF_HUB_CACHE": sandbox.path("hub")]
            let run = try await sandbox.run(
                "dmd2",
                Self.run("sd3", "teacher.weights=someone/sd3-turbo", "data.source=prompts.txt", "distil.ganWeight=0")
                    + ["--until", "distil"], environment: environment)
            #expect(run.exitCode == 0 && run.errors.contains("called turbo"), "\(run)")
            let sample = try await sandbox.run(
                "dmd2", ["sample", "someone/sd3-turbo", "--prompt", "a", "--steps", "1"], environment: environment)
            #expect(sample.exitCode == 0, "\(sample)")

            // The run knows the folder without the environment.
            let export = ["checkpoint", "export", "run", "--role", "student", "--output"]
            #expect(try await sandbox.run("dmd2", export + ["student"]).exitCode == 0)
            let card = try String(contentsOfFile: sandbox.path("student/README.md"), encoding: .utf8)
            #expect(card.contains("licence of someone/sd3-turbo applies") && card.contains("diffusers>=0.36"))
            let onTeacher = try await sandbox.run("dmd2", export + [snapshot + "/text_encoder/model.safetensors"])
            #expect(onTeacher.exitCode == 2 && onTeacher.errors.contains("teacher.weights"), "\(onTeacher)")
        }

        @Test("A run refuses to lose a teacher's adapters unasked, and its student keeps its text encoders")
        func wholeTeacher() async throws {
            let sandbox = try Sandbox()
            try AtomicFile.copy(Self.model("sd3"), to: sandbox.path("teacher"))
            try StoredTensors.change(sandbox.path("teacher/text_encoder/model.safetensors")) {
                $0.tensors["a.q_proj.lora_A.default.weight"] = ("F32", [1], [0, 0, 0, 0])
            }
            try sandbox.write("a fox\n", to: "prompts.txt")
            let run =
                Self.run("sd3", "teacher.weights=teacher", "data.source=prompts.txt", "distil.ganWeight=0")
                + ["--until", "distil"]
            let refused = try await sandbox.run("dmd2", run)
            #expect(refused.exitCode == 78 && refused.errors.contains("teacher.ignoresAdapters"), "\(refused)")
            let told = try await sandbox.run("dmd2", run + ["--set", "teacher.ignoresAdapters=true"])
            #expect(told.exitCode == 0, "\(told)")
            try FileManager.default.removeItem(atPath: sandbox.path("teacher/text_encoder_3"))
            let sample = try await sandbox.run("dmd2", ["sample", "run", "--prompt", "a"])
            #expect(sample.exitCode == 73 && sample.errors.contains("other text encoders"), "\(sample)")
        }

        @Test(
            "A student of prompts alone draws from its run and from its exported folder",
            arguments: ["sd3", "pixart", "dit"])
        func student(kind: String) async throws {
            let sandbox = try Sandbox()
            try sandbox.write("207\n88\n", to: "prompts.txt")
            let run = try await sandbox.run("dmd2", Self.run(kind, "data.source=prompts.txt", "distil.ganWeight=0"))
            #expect(run.exitCode == 0, "\(run)")
            for output in ["student", "lora.safetensors"] {
                let export = try await sandbox.run(
                    "dmd2", ["checkpoint", "export", "run", "--role", "student", "--output", output])
                #expect(export.exitCode == 0, "\(export)")
            }
            let adapters = try SafetensorsFile(path: sandbox.path("lora.safetensors")).entries
            #expect(adapters["transformer.transformer_blocks.0.ff.net.2.lora_B.weight"]?.shape.last == 2)
            for network in ["run", "student"] {
                let outcome = try await sandbox.run(
                    "dmd2", ["sample", network, "--prompt", "207", "--output", "a.png"])
                #expect(outcome.output.hasSuffix(", 4 steps each\n"), "\(outcome)")
            }
        }
    }
}
