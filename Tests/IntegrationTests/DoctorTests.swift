import DMDCoordination
import Foundation
import Testing

extension ProgramTests {
    /// A configuration is looked at before a run, and a GAN weight found, without writing anything.
    struct DoctorTests {
        private struct Finding: Decodable {
            let outcome: String
            let name: String
            let measured: String
            let advice: String?
        }

        @Test("For a good configuration, doctor ends with 0 and prints each check, as a line or in JSON")
        func sound() async throws {
            let sandbox = try Sandbox()
            let doctor = ["doctor", sandbox.configuration, "--set", "launch.memoryGiB=4"]
            let text = try await sandbox.run("dmd2", doctor)
            #expect(text.exitCode == 0 && text.errors.isEmpty, "\(text)")
            let lines = text.output.split(separator: "\n")
            #expect(lines.dropFirst().first == "ok       run folder         \(sandbox.runFolder) is free")
            #expect(lines.contains { $0.hasPrefix("ok       labels             1,797 images, labels 0 to 9, ") })
            #expect(lines.contains { $0.hasPrefix("skipped  teacher            \(sandbox.runFolder) has no ") })

            let json = try await sandbox.run("dmd2", doctor + ["--json"])
            let findings = try JSONDecoder().decode([Finding].self, from: Data(json.output.utf8))
            #expect(json.exitCode == 0 && findings.count == lines.count && json.output.contains(#""advice":null"#))
            #expect(!FileManager.default.fileExists(atPath: sandbox.runFolder))
        }

        @Test("A failed check gives advice, and the command ends with 78 and one line that names the check")
        func failing() async throws {
            let sandbox = try Sandbox()
            let outcome = try await sandbox.run(
                "dmd2",
                ["doctor", sandbox.configuration, "--set", "distil.studentSigmas=[100]"])
            #expect(outcome.exitCode == DMDCoordination.ExitStatus.badConfiguration.rawValue)
            #expect(outcome.complaints == ["dmd2: 1 of 10 checks failed: noise levels"], "\(outcome.errors)")
            let line = outcome.output.split(separator: "\n").first { $0.hasPrefix("FAILED") }
            #expect(
                line?.contains("100 is outside these levels – choose distil.studentSigmas") == true, "\(outcome.output)"
            )
        }
    }
}
