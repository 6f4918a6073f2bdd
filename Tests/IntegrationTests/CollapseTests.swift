import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation
import Testing

extension ProgramTests {
    /// A run that goes wrong is ended, its cause named, and left where it was still sound.
    struct CollapseTests {
        private static let tooLarge = [
            "distil.ratio=1", "distil.ganWeight=0", "distil.criticGanWeight=0", "distil.studentUpdates=200",
            "distil.studentLearningRate=0.02", "distil.criticLearningRate=0.04",
        ]

        @Test("A run with learning rates fifty times too large lowers them until it ends well, and says so")
        func setbacks() async throws {
            let sandbox = try Sandbox()
            let settings = Self.tooLarge + ["distil.studentUpdates=60", "coordinator.setbacks=5"]
            let outcome = try await sandbox.run(
                "dmd2", ["run", sandbox.configuration, "--until", "distil"] + settings.flatMap { ["--set", $0] })
            #expect(
                outcome.exitCode == 0 && outcome.errors.contains("are now 1/3 of the configured ones"), "\(outcome)")
            let journal = try LiveRun(folder: sandbox.runFolder).journal()
            let setbacks = try journal.events().count { $0.kind == "rates_lowered" }
            #expect(try journal.launches().count == 1 + setbacks)
            #expect(try journal.history().setbacks == ["distil": setbacks])

            // The student of a longer teacher begins at the configured rates.
            let longer = try await sandbox.run(
                "dmd2", ["run", sandbox.runFolder, "--until", "teacher", "--set", "teacher.steps=45"])
            #expect(longer.exitCode == 0, "\(longer)")
            #expect(try LiveRun(folder: sandbox.runFolder).journal().history().setbacks.isEmpty)
        }

        @Test("Without setbacks, they end the run with 94 and its cause, back at its last good state")
        func largeLearningRates() async throws {
            let sandbox = try Sandbox()
            let settings = Self.tooLarge + ["coordinator.setbacks=0"]
            let outcome = try await sandbox.run(
                "dmd2", ["run", sandbox.configuration] + settings.flatMap { ["--set", $0] })
            #expect(outcome.exitCode == DMDCoordination.ExitStatus.collapsed.rawValue, "\(outcome.errors)")
            let last = try #require(outcome.complaints.last)
            #expect(last.contains("distil collapsed at step") && last.contains("dmd2 doctor"), "\(outcome.errors)")

            let journal = try LiveRun(folder: sandbox.runFolder).journal()
            let events = try journal.events()
            let collapse = try #require(events.last { $0.kind == "collapsed" }).particulars
            let cause = try #require(collapse["cause"])
            #expect(last.contains(cause), "the cause is named: \(outcome.errors)")
            #expect(try #require(collapse["student_updates"].flatMap { Int($0) }) <= 200)
            let sound = try #require(collapse["last_sound_step"].flatMap { Int($0) })
            let published = try CheckpointStore(folder: sandbox.runFolder + "/checkpoints/distil").publishedSteps()
            #expect(published.allSatisfy { $0 <= sound }, "\(published) after \(sound)")
            #expect(events.last { $0.kind == "rolled_back" }?.particulars["to_step"] == "\(published.first ?? 0)")
            #expect(try journal.launches().count == 1, "it is not tried again")
            #expect(sandbox.liveProcesses.isEmpty)

            let status = try await sandbox.run("dmd2", ["status", sandbox.runFolder])
            #expect(status.output.contains(cause), "\(status)")
        }
    }
}
