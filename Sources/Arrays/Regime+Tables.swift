import DMDConfiguration
import DMDDiffusion
import DMDModels
package import DMDRules
import DMDTraining

extension Regime {
    /// A student of rows comes near its teacher, so a better teacher pays. Most of the way there is made by imitation.
    static let tables = general.with([
        Rule(\.distil.studentSigmas, "little more noise than a row's numbers vary by") {
            $0.studentSigmas(from: 1.4 * $0[\.network.sigmaData])
        },
        // With less noise the classes of a row are certain. Matching then moves only its numbers, to make up for wrong classes.
        Rule(\.distil.minIndex, "if a row is mostly classes, enough noise to put them in doubt") {
            let areMostlyClasses =
                2 * ($0.draft.network.classShares ?? []).joined().count > $0.draft.network.imageChannels
            return $0.index(of: areMostlyClasses ? 0.7 * $0[\.network.sigmaData] : $0.lowestSigma)
        },
        Rule(\.imitate.teacherSteps, 12, "the student needs accurate samples to imitate"),
    ]) {
        // With a smaller batch, the optimiser takes longer than the gradient.
        $0.ownWorkload = Workload(callOperations: 6e5, batch: 1024, leastMicrobatch: 32)
        $0.numbersPerWeight = 1.5
        $0.teacherShare = 0.3
        $0.imitationShare = { _ in 0.25 }
    }
}

extension PlainArrayKind {
    package var regime: Regime? { configuration.network.classShares == nil ? nil : .tables }
}
