import DMDConfiguration
import DMDDiffusion
import DMDModels
package import DMDRules
import DMDTraining
import Foundation

extension Regime {
    /// A student of rows comes near its teacher, so a better teacher pays. Most of the way there is made by imitation.
    static let tables = general.with([
        Rule(\.distil.studentSigmas, "little more noise than a row's numbers vary by") {
            $0.studentSigmas(from: 1.4 * $0[\.network.sigmaData])
        },
        // With less noise the classes of a row are certain. Matching then moves only its numbers, to make up for wrong classes.
        Rule(\.distil.minIndex, "if a row is mostly classes, enough noise to put them in doubt") {
            let network = $0.draft.network
            let areMostlyClasses = network.classBits > Double(network.drawnNumberCount)
            return $0.index(of: areMostlyClasses ? 0.7 * $0[\.network.sigmaData] : $0.lowestSigma)
        },
        Rule(\.distil.ganWeight, "the discriminator moves only numbers") {
            $0.draft.network.drawnNumberCount == 0 ? 0 : nil
        },
        Rule(\.distil.candidates, 2, "trees find what one call of a small network cannot draw"),
        Rule(\.imitate.teacherSteps, 12, "the student needs accurate samples to imitate"),
    ]) {
        // With a smaller batch, the optimiser takes longer than the gradient.
        $0.ownWorkload = Workload(callOperations: 6e5, batch: 1024, leastMicrobatch: 32)
        $0.numbersPerWeight = 1.5
        $0.teacherShare = 0.3
        $0.imitationShare = { _ in 0.25 }
    }

    /// With few classes an imitation comes so near its teacher that steps of the usual length would shake the student's numbers.
    static let tablesOfFewClasses = tables.imitatingRows(share: 0.45).with([
        Rule(\.distil.studentLearningRate, "short steps after a long imitation") {
            ($0.usualStudentRate / ($0.imitates ? 40 : 1)).readable()
        },
        Rule(\.distil.matchedFraction, 0.25, "matching has little to add to a long imitation"),
    ])
}

extension NetworkConfiguration {
    /// A student must cut its noise into a cell for each combination of classes. An imitation learns that up to so many bits.
    fileprivate static let mostImitatedBits = 15.0

    /// The entropy of a row's classes and frequent values, as if its columns were independent.
    fileprivate var classBits: Double {
        (classShares ?? []).joined().reduce(0) { $1 > 0 ? $0 - Double($1 * log2($1)) : $0 }
    }
    fileprivate var drawnNumberCount: Int { imageChannels - (classShares ?? []).joined().count }
}

extension PlainArrayKind {
    package var regime: Regime? {
        let network = configuration.network
        guard network.classShares != nil else { return nil }
        // Without numbers, most rows are imitated without any error. A relative distance would give up the others, and with them rare classes.
        let areFew = network.classBits <= NetworkConfiguration.mostImitatedBits && network.drawnNumberCount > 0
        return areFew ? .tablesOfFewClasses : .tables
    }
}
