import DMDCommunication
package import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDModels
import DMDRuns
import DMDTensors

/// Compares the student with real examples ten times in a distillation, and tells the stage which one to keep.
///
/// The measure is the energy distance between their observables. It is too noisy to rank good students, and these improve in ways
/// that it misses. So the later student is kept, unless it is clearly further from the data than the nearest so far.
package final class BestStudent {
    /// The metric of the distance.
    static let metric = "held_out_distance"

    private let stage: DistillationStage
    private let observables: RealObservables
    private let real: Tensor, condition: Condition
    /// The term that ``energyDistance(_:to:)`` leaves out.
    private let distanceWithinData: Float
    private let ranks: SharedWork
    private let interval: Int
    private var seenUpdates: Int

    package static let comparisons = 10
    private static let groups = 8

    /// The training examples that students are compared with. Half are left for the verdict, in case that none are held out.
    package static func choosingExamples(of examples: TrainingExamples, _ settings: RunConfiguration) -> [Int] {
        guard settings.distil.keepsBest else { return [] }
        return examples.indices(0..<min(sampleCount(examples, settings), max(2, examples.count / 2)))
    }

    private static func sampleCount(_ examples: TrainingExamples, _ settings: RunConfiguration) -> Int {
        let most = settings.mostSampledExamples(width: examples.source.elementCount + settings.network.numberCount)
        return max(2 * groups, min(most, settings.evaluate.inLoopImages))
    }

    /// Create it once `stage` has the state that it goes on from. `learnt` are the training examples; `observables` give the units.
    init(
        of stage: DistillationStage, _ observables: RealObservables, learnt: TrainingExamples, ranks: SharedWork
    ) throws {
        let (settings, count) = (ranks.configuration, Self.sampleCount(learnt, ranks.configuration))
        let (examples, known) = try learnt.gather(Self.choosingExamples(of: learnt, settings))
        real = observables.withDecorrelated(observables.rows(of: examples, known))
        // Against themselves, the N rows have 2 d (N - 1) / N - d, where d is that term.
        distanceWithinData = energyDistance(real, to: real).loss / max(0.5, 1 - 2 / Float(real.shape[0]))
        condition = try learnt.condition(ofSamples: Array(0..<count))
        (self.stage, self.observables, self.ranks, seenUpdates) = (stage, observables, ranks, stage.studentUpdates)
        interval = max(1, settings.distil.studentUpdates / Self.comparisons)
    }

    /// Call it after each step. Returns the distance if it has compared, and what to tell the user. Collective.
    func compare(_ steps: StageSteps, isLast: Bool, report: () -> Void) throws -> (distance: Double, notice: String?)? {
        let updates = stage.studentUpdates
        defer { seenUpdates = updates }
        guard isLast || updates > seenUpdates && updates.isMultiple(of: interval) else { return nil }
        let student = try steps.whole(stage.average, of: 0)
        let values = try ranks.drawnRows(condition, width: observables.count, \.elements, report: report) {
            let values = observables.values(of: stage.sampler.sample(student, condition: $0, noise: $1), $0)
            return Tensor(values, Shape($0.count, observables.count))
        }
        let rows = observables.withDecorrelated(observables.rows(values: values, condition))
        let size = condition.count / Self.groups
        let distances = (0..<Self.groups).map {
            Double(energyDistance(rows.samples($0 * size..<($0 + 1) * size), to: real).loss)
        }
        let mean = distances.reduce(0, +) / Double(Self.groups)
        let variance = distances.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Double(Self.groups - 1)
        // Ranks on other processors round differently, and all must decide alike.
        var figures = [Float(mean) - distanceWithinData, Float((variance / Double(Self.groups)).squareRoot())]
        try figures.withUnsafeMutableBufferPointer { try ranks.communicator.broadcast($0, from: 0) }
        let kept = stage.offerStudent(distance: Double(figures[0]), standardError: Double(figures[1]))
        return (
            Double(figures[0]),
            isLast && kept < updates
                ? "the student is that of update \(kept), which was nearer to the data than the last" : nil
        )
    }
}
