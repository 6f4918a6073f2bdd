/// What the scheduler must know about a stage. Rank 0 sends it when it enters the stage.
package struct StageDeclaration: Codable, Equatable, Sendable {
    /// When a stage is complete.
    package enum Goal: Codable, Equatable, Sendable {
        /// After this many steps of kind `single`.
        case steps(count: Int)
        /// After this many tasks that train nothing. They need no windows and leave no state to save.
        case tasks(count: Int)
        /// When the cycle of the last of this many student updates is complete. Before the first student update, the
        /// critic has `criticWarmup` updates. `ratio` is the number of critic updates for each student update at the
        /// start. Afterwards `control` sets the ratio, or `dmd2 set` if there is none.
        case studentUpdates(count: Int, ratio: Int, criticWarmup: Int = 0, control: RatioControl? = nil)
    }

    package var name: String
    /// Its place among the run's stages, from 0.
    package var index: Int
    package var count: Int
    package var goal: Goal
    /// Completed steps at which this process starts: 0, or the step of the checkpoint it loaded.
    package var startStep: Int
    /// The student updates among the steps before `startStep`; nil in a stage without a student.
    package var startStudentUpdates: Int?
    /// State is saved whenever the number of completed steps is a multiple of this; 0: only at the end.
    package var checkpointInterval: Int
    /// The largest share of the time for which saves may stall training: see `SaveSpacing`. 0: no limit.
    package var maximumStallShare: Double
    /// The longest window to grant, in steps.
    package var windowSteps: Int
    /// End the stage early, after this many steps; nil: run to the goal.
    package var stopAfter: Int?
    /// Images in a step, and images in an epoch. Step `n` begins at sample `n * batch` of an endless sequence that has
    /// each image once in every epoch. 0: the stage uses no images.
    package var batch: Int
    package var epochSamples: Int
    package var noun: ExampleNoun?

    package init(
        name: String, index: Int, count: Int, goal: Goal, startStep: Int = 0, startStudentUpdates: Int? = nil,
        checkpointInterval: Int, maximumStallShare: Double = 0, windowSteps: Int, stopAfter: Int? = nil, batch: Int = 0,
        epochSamples: Int = 0, noun: ExampleNoun? = nil
    ) {
        (self.name, self.index, self.count, self.goal) = (name, index, count, goal)
        (self.startStep, self.startStudentUpdates, self.stopAfter) = (startStep, startStudentUpdates, stopAfter)
        (self.checkpointInterval, self.maximumStallShare) = (checkpointInterval, maximumStallShare)
        (self.windowSteps, self.batch, self.epochSamples, self.noun) = (windowSteps, batch, epochSamples, noun)
    }
}

/// The networks that one training step updates.
package enum StepKind: String, Codable, Sendable, CaseIterable {
    /// The stage's only network (teacher, classifier).
    case single
    /// The critic and its head.
    case criticOnly
    /// The student first, then the critic and its head.
    case criticAndStudent
}

/// Consecutive steps of one stage that the workers may run without asking again.
///
/// Every rank must run the same window, so rank 0 receives it and broadcasts it.
package struct PlanWindow: Codable, Equatable, Sendable {
    package var stage: String
    /// Number of the first step; steps count from 0 in each stage.
    package var firstStep: Int
    /// What each step updates. Empty only if the stage was complete before (`finishesStage`).
    package var kinds: [StepKind]
    /// Counts of completed steps at which state is saved, ascending, each in `firstStep ... endStep`.
    package var checkpointAfter: [Int]
    /// True if the run was asked to stop: after these steps and a save, which `checkpointAfter` lists, the
    /// workers leave. The stage is not finished.
    package var stopsAtEnd: Bool
    package var finishesStage: Bool
    /// What the learning rates are multiplied by after a collapse; nil before the first.
    package var rateFactor: Double?

    package init(
        stage: String, firstStep: Int, kinds: [StepKind], checkpointAfter: [Int] = [], stopsAtEnd: Bool = false,
        finishesStage: Bool = false
    ) {
        (self.stage, self.firstStep, self.kinds) = (stage, firstStep, kinds)
        (self.checkpointAfter, self.stopsAtEnd, self.finishesStage) = (checkpointAfter, stopsAtEnd, finishesStage)
    }

    /// The step after the last one of the window.
    package var endStep: Int { firstStep + kinds.count }
}
