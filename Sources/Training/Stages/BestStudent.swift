import DMDCommunication
package import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDModels
import DMDRuns
import DMDTensors

/// Compares the student with real examples ten times in a distillation, and tells the stage which one to keep.
///
/// The measure is the energy distance between their observables. It is too noisy to rank good students, and these improve in ways
/// that it misses. So the later student is kept, unless it is clearly further from the data than the nearest so far.
///
/// That distance pools all conditions. So a student of rows that has some must also stand a ``ConditionalDuel`` with the kept one.
package final class BestStudent {
    /// The metrics of the distance, and of the duel's excess.
    private static let metric = "held_out_distance", duelMetric = "conditional_excess"

    private let stage: DistillationStage
    private let observables: RealObservables
    private let real: Tensor, condition: Condition
    /// The term that ``energyDistance(_:to:)`` leaves out.
    private let distanceWithinData: Double
    /// The real examples of a duel, and the conditions of their ensembles; nil if there is none.
    private let duel: (real: [[Float]], condition: Condition)?
    private let ranks: SharedWork
    private let interval: Int
    private var seenUpdates: Int

    package static let comparisons = 10
    private static let groups = 8, duelMembers = 4

    /// The training examples that students are compared with. Half are left for the verdict, in case that none are held out.
    package static func choosingExamples(of examples: TrainingExamples, _ settings: RunConfiguration) -> [Int] {
        guard settings.keepsBestStudent else { return [] }
        return examples.indices(0..<min(sampleCount(examples, settings), max(2, examples.count / 2)))
    }

    /// The samples that a comparison draws for each of `evaluate.inLoopImages`.
    package static func samplesForEachExample(of kind: any DataKind) -> Int {
        holdsDuels(kind) ? 1 + 2 * Self.duelMembers : 1
    }

    /// The observables of larger examples miss the detail that the distillation adds. A padded set is stored in an order that its
    /// network cannot draw, so a blurred student would be nearest to it.
    private static func holdsDuels(_ kind: any DataKind) -> Bool {
        kind.noun == .row && kind.configuration.network.numberCount > 0 && kind.configuration.data.mask.isEmpty
    }

    private static func duelled(_ values: [Float], _ observables: RealObservables) -> [[Float]] {
        Tensor(values, Shape(values.count / observables.count, observables.count)).rows.map {
            $0.spread(atMost: ConditionalTest.mostObservables)
        }
    }

    private static func sampleCount(_ examples: TrainingExamples, _ settings: RunConfiguration) -> Int {
        let most = settings.mostSampledExamples(width: examples.source.elementCount + settings.network.numberCount)
        return max(2 * groups, min(most, settings.evaluate.inLoopImages))
    }

    /// Create it once `stage` has the state that it goes on from. `learnt` are the training examples; `observables` give the units.
    init(
        of stage: DistillationStage, _ observables: RealObservables, learnt: TrainingExamples, _ kind: any DataKind,
        ranks: SharedWork
    ) throws {
        let (settings, count) = (ranks.configuration, Self.sampleCount(learnt, ranks.configuration))
        let chosen = Self.choosingExamples(of: learnt, settings)
        let (examples, known) = try learnt.gather(chosen)
        duel =
            try Self.holdsDuels(kind)
            ? (
                Self.duelled(observables.values(of: examples, known), observables),
                learnt.gather(chosen.flatMap { repeatElement($0, count: Self.duelMembers) }).condition
            ) : nil
        real = observables.withDecorrelated(Variable(observables.rows(of: examples, known))).value
        // Against themselves, the N rows have 2 d (N - 1) / N - d, where d is that term.
        distanceWithinData = energyDistance(real, to: real) / max(0.5, 1 - 2 / Double(real.shape[0]))
        condition = try learnt.gather(learnt.indices(0..<count)).condition
        (self.stage, self.observables, self.ranks, seenUpdates) = (stage, observables, ranks, stage.studentUpdates)
        interval = max(1, settings.distil.studentUpdates / Self.comparisons)
    }

    /// Call it after each step. Returns the metrics if it has compared, and what to tell the user. Collective.
    func compare(_ steps: StageSteps, isLast: Bool, report: () -> Void) throws -> (
        metrics: [(name: String, value: Double)], notice: String?
    )? {
        let updates = stage.studentUpdates
        defer { seenUpdates = updates }
        guard isLast || updates > seenUpdates && updates.isMultiple(of: interval) else { return nil }
        func values(of weights: OwnedValues, for conditions: [Condition]) throws -> [[Float]] {
            let student = try steps.whole(weights, of: 0)
            return try conditions.map { condition in
                try ranks.drawnRows(stage.sampler, student, condition, width: observables.count, report: report) {
                    observables.values(of: $0, $1)
                }
            }
        }
        let drawn = try values(of: stage.average, for: [condition, duel?.condition].compactMap(\.self))
        let rows = observables.withDecorrelated(Variable(observables.rows(values: drawn[0], condition))).value
        let (mean, variance) = energyDistances(rows, inGroups: Self.groups, to: real).sampleMoments
        var figures = [Float(mean - distanceWithinData), Float((variance / Double(Self.groups)).squareRoot())]
        if let duel, let best = stage.best {
            let result = ConditionalDuel(
                real: duel.real, holder: Self.duelled(try values(of: best, for: [duel.condition])[0], observables),
                challenger: Self.duelled(drawn[1], observables))
            figures += [Float(result.excess), Float(result.standardError)]
        }
        // Ranks on other processors round differently, and all must decide alike.
        try figures.withUnsafeMutableBufferPointer { try ranks.communicator.broadcast($0, from: 0) }
        let agreed = figures.map(Double.init)
        let result = duel.map { _ in ConditionalDuel(excess: agreed[2], standardError: agreed[3]) }
        let kept = stage.offerStudent(distance: agreed[0], standardError: agreed[1], duel: result)
        let origin = kept > 0 ? "that of update \(kept)" : "the one that the distillation began with"
        return (
            [(Self.metric, agreed[0])] + (result.map { [(Self.duelMetric, $0.excess)] } ?? []),
            isLast && kept < updates ? "the student is \(origin), which was nearer to the data than the last" : nil
        )
    }
}
