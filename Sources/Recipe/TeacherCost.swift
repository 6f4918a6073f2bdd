import DMDApplications
import DMDCoordination
import DMDDiffusion
import DMDFiles
import DMDRules
import DMDRuns
package import DMDTraining

/// What the time of a single call says about the run of a given teacher. It is known after seconds, where the timing of a costly
/// teacher's stages takes minutes.
package struct TeacherCost {
    /// For one example, on one rank.
    private let secondsPerCall: Double

    /// The forward and backward passes of an update of student and critic take as long as so many calls.
    private static let callsPerUpdate = 12.0
    /// Learning rates warm up for 20 updates, and then decay. Beside `ddpm-cifar10-32`, a student passes its teacher after 200 to 300.
    private static let fewestUpdates = 40.0, usefulUpdates = 300.0
    /// If a run needs less, trying it costs nobody much.
    private static let leastRefusedSeconds = 300.0
    /// The losses on observables compare the examples of a microbatch with each other.
    private static let leastMicrobatch = 2

    package init(secondsPerCall: Double) { self.secondsPerCall = secondsPerCall }

    /// The seconds of the whole run for each update of its student.
    private func secondsPerUpdate(_ run: RunConfiguration) -> Double {
        let calls = Self.callsPerUpdate + run.distil.meanRolloutCalls + (run.distil.teacherGuidance == 1 ? 0 : 1)
        let share = 0.9 * (1 - Regime(of: run.kind).imitationShare(run))
        return calls * secondsPerCall * Double(run.distil.batch) / Double(run.launch.ranks) / share
    }

    private func isCostly(_ run: RunConfiguration) -> Bool {
        Self.usefulUpdates * secondsPerUpdate(run) > Self.leastRefusedSeconds
    }

    /// The run's batch, halved until the student has about the updates of a useful one.
    package func batch(of run: RunConfiguration, seconds: Double) -> Int {
        var run = run
        while isCostly(run), seconds < 0.7 * Self.usefulUpdates * secondsPerUpdate(run),
            case let half = run.distil.batch / run.distil.microbatches / 2, half >= Self.leastMicrobatch
        {
            run.distil.batch = half * run.distil.microbatches
        }
        return run.distil.batch
    }

    /// Throws if the time cannot give a useful student, with the minutes that would.
    package func check(_ run: RunConfiguration, seconds: Double) throws {
        let each = secondsPerUpdate(run)
        guard isCostly(run), seconds < Self.fewestUpdates * each else { return }
        let minutes = Int((Self.usefulUpdates * each / 60).rounded(.up).readable())
        throw CommandFailure(
            .usage,
            "a call of the teacher takes \(NumberText.figure(1000 * secondsPerCall)) ms, so its student would get only \(counted(Int(seconds / each), "update")); "
                + "give it --minutes \(minutes) or more cores, or set distil.studentUpdates for a trial")
    }
}
