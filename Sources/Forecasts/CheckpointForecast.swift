package import DMDConfiguration
import DMDDiffusion
import DMDRuns
import DMDTraining

/// The room that the checkpoints of a run will take, counted from what its stages keep.
package struct CheckpointForecast: Sendable, Equatable {
    /// The checkpoints of one stage.
    package struct Stage: Sendable, Equatable {
        package let name: String
        /// The bytes of the tensors in one checkpoint. The rest of it is small.
        package let bytes: Int
        /// The most there are at one time.
        package let count: Int
    }

    /// The stages that save something, in order.
    package let stages: [Stage]

    /// Bytes of all of them.
    package var total: Int { stages.reduce(0) { $0 + $1.bytes * $1.count } }

    /// The forecast of a configuration.
    package init(_ configuration: RunConfiguration) { self.init(configuration, StepWork(configuration)) }

    /// The same if the work of the configuration is known.
    package init(_ configuration: RunConfiguration, _ work: StepWork) {
        stages = work.stages.map { stage in
            let isDistillation = stage.name == RunStage.distil.rawValue
            return Stage(
                name: stage.name, bytes: stage.checkpointByteCount,
                count: Self.most(
                    // The stage itself does not know how its ratio will change.
                    steps: isDistillation ? configuration.distil.steps : stage.plannedSteps,
                    interval: stage.checkpointInterval, configuration.checkpoints,
                    keepsBest: isDistillation && configuration.evaluate.everyStudentUpdates > 0))
        }
    }

    /// The largest number of checkpoints of a stage that exist at one time: those that are kept, and a new one before
    /// the oldest goes. The stage saves at every `interval`th step and at its end.
    static func most(
        steps: Int, interval: Int, _ configuration: CheckpointConfiguration, keepsBest: Bool
    ) -> Int {
        let saved = interval > 0 ? (steps + interval - 1) / interval : 1
        let forGood =
            configuration.keepEvery > 0 && interval > 0
            ? stride(from: interval, through: steps, by: interval).count { $0.isMultiple(of: configuration.keepEvery) }
            : 0
        return min(saved, configuration.keepLast + 1 + forGood + (keepsBest ? 1 : 0))
    }
}
