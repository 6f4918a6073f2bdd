import DMDFiles
import Foundation
import Testing

extension ProgramTests {
    /// Stored runs whose `exports` have samples of the student and the teacher, with the seed 3. They need not go on to the same
    /// weights. Those of pictures lack the checkpoint of their classifier, which is large.
    struct StoredSampleTests {
        private static let names = ["table", "pictures", "mask", "guided"].flatMap {
            ["f0eca60-\($0)", "f0eca60-\($0)-finished"]
        }

        private let sandbox: Sandbox

        init() throws { sandbox = try Sandbox() }

        @Test("A stored run samples as it did", arguments: names, ["student", "teacher"])
        func samples(name: String, role: String) async throws {
            let run = StoredRun(name)
            try run.unpack(into: sandbox)
            let (file, count) = (
                role + (run.has("exports/student.csv") ? ".csv" : ".npy"), name.contains(/table|guided/) ? 100 : 8
            )
            try await dmd2(
                ["sample", "run", "--images", "\(count)", "--seed", "3", "--output", file]
                    + (role == "teacher" ? ["--teacher"] : []))
            let (old, new) = (try Self.cells(run.path("exports/" + file)), try Self.cells(sandbox.path(file)))
            // Other processors round otherwise. That can move a rare cell to the next class, minute or level of grey.
            let otherCount = zip(old, new).count { old, new in
                old != new && !(abs((Double(old) ?? .nan) - (Double(new) ?? .nan)) <= 0.011)
            }
            #expect(old.count == new.count && old.count > count && 50 * otherCount <= old.count)
        }

        @Test("A stored run exports the weights that it did, and goes on training", arguments: names)
        func goesOn(name: String) async throws {
            let run = StoredRun(name)
            try run.unpack(into: sandbox)
            let export = ["checkpoint", "export", "run", "--role", "student", "--output"]
            let old = try SafetensorsFile(path: run.path("exports/student.safetensors"))
            try await dmd2(export + ["before.safetensors"])
            let new = try SafetensorsFile(path: sandbox.path("before.safetensors"))
            for name in old.entries.keys {
                #expect(try old.values(name, as: Float.self) == new.values(name, as: Float.self), "\(name)")
            }
            try await dmd2(export + ["before.onnx"])

            // Two steps warm the critic up.
            let updates = name.hasSuffix("finished") ? 24 : 16
            try await dmd2(
                run.firstCommand().map { $0.replacing("studentUpdates=16", with: "studentUpdates=\(updates)") })
            #expect(
                FileManager.default.fileExists(atPath: sandbox.path("run/checkpoints/distil/step-000000\(updates + 2)"))
            )
            try await dmd2(["sample", "run", "--images", "8", "--output", "after.npy"])
        }

        private func dmd2(_ arguments: [String]) async throws {
            let outcome = try await sandbox.run("dmd2", arguments)
            try #require(outcome.exitCode == 0, "\(outcome)")
        }

        /// The cells of a CSV file, or the numbers of an npy file of bytes.
        private static func cells(_ path: String) throws -> [String] {
            let bytes = try Data(contentsOf: URL(filePath: path))
            guard path.hasSuffix(".npy") else {
                let text = String(decoding: bytes, as: UTF8.self)
                return text.split(omittingEmptySubsequences: false) { $0 == "," || $0.isNewline }.map(String.init)
            }
            return bytes.drop { $0 != UInt8(ascii: "\n") }.map(String.init)
        }
    }
}
