extension Coordinator {
    /// What the journal says about the run's earlier launches.
    package struct History: Sendable {
        /// Number of the last launch; 0 if there was none.
        package var lastLaunchNumber: Int
        /// The ratio's segments of each stage.
        package var ratios: [String: RatioSchedule]
        /// The completed steps of each stage.
        package var reached: [String: Int]
        /// The measurements of the student updates of each stage.
        package var updates: [String: StudentHistory]
        /// The time spent on each activity, measured on the same clock as later events.
        package var time: TimeLedger
        /// The published checkpoints, on the same clock.
        package var checkpoints: PublishedCheckpoints

        /// How often each stage has lowered its learning rates after a collapse.
        package var setbacks: [String: Int] = [:]
        /// The goal with which each stage last began.
        package var goals: [String: StageDeclaration.Goal] = [:]

        /// Takes the ratios that `dmd2 set` has chosen for the declared ones, so that the next declaration replaces them.
        package mutating func yieldToDeclaredRatio() {
            for (stage, schedule) in ratios {
                guard case .studentUpdates(let count, _, let warmup, nil)? = goals[stage] else { continue }
                goals[stage] = .studentUpdates(
                    count: count, ratio: schedule.lastSegment.ratio, criticWarmup: warmup, control: nil)
            }
        }

        package init(
            lastLaunchNumber: Int = 0, ratios: [String: RatioSchedule] = [:], reached: [String: Int] = [:],
            updates: [String: StudentHistory] = [:], time: TimeLedger = TimeLedger(),
            checkpoints: PublishedCheckpoints = PublishedCheckpoints()
        ) {
            (self.lastLaunchNumber, self.ratios, self.reached) = (lastLaunchNumber, ratios, reached)
            (self.updates, self.time, self.checkpoints) = (updates, time, checkpoints)
        }
    }
}

/// A running launch whose coordinator died, as the journal describes it. The next coordinator takes it over.
package struct OrphanedLaunch: Sendable, Equatable {
    package var launchNumber: Int
    package var placement: RankPlacement
    /// True if all ranks had said hello.
    package var isComplete = false
    /// The stage it is in; nil before its first.
    package var stage: StageDeclaration?
    /// The windows of that stage it was granted, in order.
    package var windows: [PlanWindow] = []
    /// The first step of that stage that no launch was granted.
    package var everGrantedEnd = 0
    /// The steps of that stage it has completed, as far as is known.
    package var step = 0
    /// Steps at which users asked for a checkpoint.
    package var savesAsked: Set<Int> = []
    /// Set if the run was asked to stop.
    package var stopCause: Supervisor.StopCause?
    /// Set if the launch is to give way to one on other hosts.
    package var resizeReason: String?
    /// The message of the first rank that failed.
    package var failure: Failure?
    /// True if all stages are complete.
    package var isFinished = false
    /// Restarts without progress up to this launch, and why the last one was needed.
    package var restartsUsed = 0
    package var lastCause: String?
    /// True once it has completed a step. `isRedoing` is true while it repeats steps of an earlier launch.
    package var hasWorked = false
    package var isRedoing = false

    /// Why a rank failed, in its own words.
    package struct Failure: Sendable, Equatable {
        package var exitCode: Int32
        package var reason: String

        package init(exitCode: Int32, reason: String) { (self.exitCode, self.reason) = (exitCode, reason) }
    }

    /// A launch of which nothing more is known.
    package init(launchNumber: Int, placement: RankPlacement) {
        (self.launchNumber, self.placement) = (launchNumber, placement)
    }
}
