package import DMDConfiguration
import DMDDiffusion
import DMDFiles
import DMDModels
import Foundation

extension Regime {
    /// Distillation at the usual rate would shake a student by more than a long imitation leaves to mend.
    private static let rateAfterImitation = 0.25

    /// This regime for a cheap teacher of rows, which draws so many samples that an imitation reaches it. That gets `share` of the
    /// training time.
    package func imitatingRows(share: Double) -> Self {
        with([
            Rule(\.imitate.distance, .relative, "a narrow sample counts as much as a wide one"),
            Rule(\.imitate.reuse, 16, "the student has few weights for so many samples"),
        ]) {
            // With a smaller batch, the optimiser takes longer than the gradient.
            $0.ownWorkload = Workload(callOperations: 6e5, batch: 2048, leastMicrobatch: 32)
            $0.imitationShare = { _ in share }
        }
    }

    /// Levels and steps follow the ``Widths``: far above these, matching sees only the errors of teacher and critic.
    static let foreignTeacherOfRows = foreignTeacher.imitatingRows(share: 0.9).with([
        Rule(\.network.directStudent, "a narrow sample would be a small difference of large numbers") {
            $0.wouldMagnifyErrors
        },
        Rule(\.distil.maxIndex, "noise a little above the widest spread given the conditions") {
            $0.index(of: $0.imitates ? $0.highestMatchedSigma : $0.highestSigma)
        },
        Rule(\.distil.studentLearningRate, "steps in proportion to the narrowest spread given the conditions") {
            ($0.usualStudentRate * ($0.imitates ? rateAfterImitation * $0.narrowWidth / $0.deviation : 1)).readable()
        },
    ])
}

extension Choices {
    package var imitates: Bool { !givenKeys.contains("imitate.steps") || draft.imitate.steps > 0 }

    /// Three of the widest deviations. A first call is matched from the second's level upwards.
    fileprivate var highestMatchedSigma: Double {
        max(3 * (fingerprint.widths?.wide ?? deviation), 2 * (self[\.distil.studentSigmas].dropFirst().first ?? 0))
    }
}

extension RunConfiguration {
    /// True if somebody's network draws whole rows, and an imitation can afford millions of its calls.
    package var hasCheapTeacherOfRows: Bool {
        network.isForeign && network.exampleShape.gridSizes.isEmpty && data.mask.isEmpty
            && Denoiser(network).operationsPerCall < Regime.foreignTeacher.cheapCallOperations
    }
}
