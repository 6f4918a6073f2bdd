import DMDDiffusion

/// Which batch of the teacher's pairs each update of the student learns from. Updates take turns among some batches, until each has
/// served `reuse` times. Then the teacher draws the next ones.
package struct PairSchedule: Sendable, Equatable {
    package let batchesInTurn: Int, reuse: Int

    package func batch(ofUpdate update: Int) -> Int {
        update / (batchesInTurn * reuse) * batchesInTurn + update % batchesInTurn
    }

    package func isLastUse(_ update: Int) -> Bool { (update / batchesInTurn + 1).isMultiple(of: reuse) }

    /// The batches that the teacher draws. The last ones may serve fewer updates than the others.
    package func drawnBatches(inUpdates updates: Int) -> Int {
        let (rounds, rest) = updates.quotientAndRemainder(dividingBy: batchesInTurn * reuse)
        return rounds * batchesInTurn + min(rest, batchesInTurn)
    }
}

extension RunConfiguration {
    private static let usualBatchesInTurn = 32

    /// The more often a pair is used, the more of them take turns, or the student would learn them by heart. But a short imitation
    /// would not use them all.
    package var imitationSchedule: PairSchedule {
        let factor = min(4, imitate.reuse / 4, imitate.steps / imitate.reuse / Self.usualBatchesInTurn)
        return PairSchedule(batchesInTurn: Self.usualBatchesInTurn * max(1, factor), reuse: imitate.reuse)
    }

    /// It spreads about `distil.pairs` over the student's updates. Nil without the regression loss.
    package var regressionSchedule: PairSchedule? {
        guard distil.regressionWeight > 0 else { return nil }
        let batches = (distil.pairs - 1) / distil.batch + 1
        return PairSchedule(
            batchesInTurn: min(batches, Self.usualBatchesInTurn), reuse: max(0, distil.studentUpdates - 1) / batches + 1
        )
    }
}
