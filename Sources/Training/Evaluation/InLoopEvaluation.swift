import DMDCommunication
import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDModels

/// Decides at which checkpoints the student is measured during its training.
///
/// This depends only on the student's updates u at a checkpoint, and p at the checkpoint before. The student is
/// measured if u / every > p / every in whole numbers, and at the last checkpoint. So a run that was stopped and
/// continued measures the same checkpoints as one that never stopped.
package struct InLoopEvaluation {
    private let every: Int
    private var checkpointUpdates: Int

    /// `updates` is the number of the student's updates at the checkpoint that training goes on from.
    package init(every: Int, goingOnFrom updates: Int) { (self.every, checkpointUpdates) = (every, updates) }

    /// True if the student is to be measured at the checkpoint with this many updates. Call it once for each
    /// checkpoint.
    package mutating func isDue(atCheckpointWith updates: Int, isLast: Bool) -> Bool {
        defer { checkpointUpdates = updates }
        return every > 0 && (isLast || updates / every > checkpointUpdates / every)
    }
}

/// Measures the student at checkpoints, as often as `evaluate.everyStudentUpdates` says.
final class InLoopMeasurement {
    private let stage: DistillationStage
    private let measures: PictureMeasures
    private let examples: TrainingExamples
    private let ranks: SharedWork
    private var schedule: InLoopEvaluation

    /// Create it once `stage` has the state that it goes on from.
    init(of stage: DistillationStage, measures: PictureMeasures, examples: TrainingExamples, ranks: SharedWork) {
        (self.stage, self.measures, self.examples, self.ranks) = (stage, measures, examples, ranks)
        schedule = InLoopEvaluation(
            every: ranks.configuration.evaluate.everyStudentUpdates, goingOnFrom: stage.studentUpdates)
    }

    /// Returns the figures on rank 0 if a measurement is due, and otherwise nothing. `report` is called after each batch of
    /// samples. Collective.
    func figures(_ steps: StageSteps, isLast: Bool, report: () -> Void) throws -> [(name: String, value: Double)] {
        guard schedule.isDue(atCheckpointWith: stage.studentUpdates, isLast: isLast) else { return [] }
        let (configuration, student) = (ranks.configuration, try steps.result())
        let labels = requestedClasses(
            configuration.evaluate.inLoopImages, like: examples.source.labels, classes: configuration.network.classes)
        let rows = try ranks.drawnRows(
            stage.sampler, student, Condition(labels: labels), width: measures.width, report: report
        ) { samples, _ in measures.describe(samples) }
        let figures = try measures.figures(of: rows, labels: labels)
        guard ranks.communicator.rank == 0 else { return [] }
        return [
            (CheckpointStore.distanceKey, figures.frechetDistance), ("class_agreement", figures.classified.agreement),
            (PictureMeasures.dinov2Metric, figures.dinov2Distance),
        ].compactMap { name, value in value.map { (name, $0) } }
    }
}
