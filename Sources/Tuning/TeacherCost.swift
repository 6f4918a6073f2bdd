package import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDFiles
import DMDJobs
import DMDRules
import DMDRuns
import DMDTraining

/// What the time of a single call says about the run of a given teacher. It is known after seconds, where the timing of a costly
/// teacher's stages takes minutes.
package struct TeacherCost {
    /// For one example, on one rank.
    private let secondsPerCall: Double

    /// The forward and backward passes of an update of student and critic take as long as so many calls.
    private static let callsPerUpdate = 12.0
    /// The smallest verdict has 100 examples, for each of which student and teacher's samplers make about 45 calls.
    private static let callsOfVerdict = 4500.0
    /// The student of `ddpm-cifar10-32` is still clearly behind its teacher after 100 updates, and passes it after 200 to 300.
    private static let fewestUpdates = 100, usefulUpdates = 300.0
    /// If a run needs less, trying it costs nobody much.
    private static let leastRefusedSeconds = 300.0
    /// A step for a single example wastes most of a core.
    private static let leastMicrobatch = 2

    package init(secondsPerCall: Double) { self.secondsPerCall = secondsPerCall }

    /// On all ranks.
    private func seconds(calls: Double, _ run: RunConfiguration) -> Double {
        calls * secondsPerCall / Double(run.launch.ranks)
    }

    private func secondsPerUpdate(_ run: RunConfiguration) -> Double {
        let calls = Self.callsPerUpdate + run.distil.meanRolloutCalls + (run.distil.teacherGuidance == 1 ? 0 : 1)
        return seconds(calls: calls * Double(run.distil.batch), run)
    }

    /// The whole run, with its imitation and its verdict.
    private func seconds(updates: Double, _ run: RunConfiguration) -> Double {
        let share = 0.9 * (1 - Regime(of: run.kind).imitationShare(run))
        return updates * secondsPerUpdate(run) / share + seconds(calls: Self.callsOfVerdict, run)
    }

    private func isCostly(_ run: RunConfiguration) -> Bool {
        seconds(updates: Self.usefulUpdates, run) > Self.leastRefusedSeconds
    }

    /// The run's batch, halved until the student has about the updates of a useful one.
    package func batch(of run: RunConfiguration, seconds given: Double) -> Int {
        var run = run
        while isCostly(run), given < 0.7 * seconds(updates: Self.usefulUpdates, run),
            case let half = run.distil.batch / run.distil.microbatches / 2, half >= Self.leastMicrobatch
        {
            run.distil.batch = half * run.distil.microbatches
        }
        return run.distil.batch
    }

    /// Throws if the time cannot give a useful student, with the minutes that would.
    package func check(_ run: RunConfiguration, seconds given: Double) throws {
        try check(run, updates: Sizes.steps(in: given) { seconds(updates: Double($0), run) }, slowdown: 1)
    }

    /// The same for a run whose lengths are set, by a timing of its updates. These can be far slower than a call suggests.
    package func check(planned run: RunConfiguration, secondsPerUpdate timed: Double) throws {
        try check(run, updates: run.distil.studentUpdates, slowdown: max(1, timed / secondsPerUpdate(run)))
    }

    private func check(_ run: RunConfiguration, updates: Int, slowdown: Double) throws {
        guard isCostly(run), updates < Self.fewestUpdates else { return }
        let minutes = Int((slowdown * seconds(updates: Self.usefulUpdates, run) / 60).rounded(.up).readable())
        throw CommandFailure(
            .usage,
            "a call of the teacher takes \(NumberText.figure(1000 * secondsPerCall)) ms, so its student would get only \(counted(updates, "update")); "
                + "give it --minutes \(minutes) or more cores, or set distil.studentUpdates for a trial")
    }
}
