import DMDDiffusion
import DMDEvaluation
import DMDModels
import DMDTraining
import Foundation

extension Regime {
    /// The examples that the figures of the CaloChallenge need.
    static let fewestCompared = ChallengeMeasures.fewestShowers

    /// The cells of a shower are nearly independent once the layers are known. What is left shows only at noise levels near their
    /// deviation, and is too little for the critic's own head. The discriminator of layers leads, and matching keeps the rest in place.
    package static let showers = general.with([
        Rule(\.teacher.logSigmaMean, -0.6, nearCells),
        Rule(\.teacher.logSigmaDeviation, 1, nearCells),
        Rule(\.distil.minIndex, 210, nearCells),
        Rule(\.distil.maxIndex, 475, nearCells),
        Rule(\.distil.studentSigmas, "enough noise to hide the cells") { $0.studentSigmas(from: 2.5) },

        Rule(\.distil.ganWeight, 0, layersLead),
        Rule(\.distil.criticGanWeight, 1, layersLead),
        Rule(\.distil.observableShare, 18, layersLead),
        Rule(\.distil.coverageShare, 0, layersLead),
        Rule(\.distil.matchedFraction, 0.25, layersLead),

        Rule(\.distil.studentLearningRate, "high for clusters of hits, and lower in a long run") {
            (1.5 * $0.studentRate).readable()
        },
        Rule(\.distil.criticLearningRate, "lower for a large network, and in a long run") { $0.criticRate.readable() },
        Rule(\.distil.decayFraction, 0.95, "the means of single layers need a long, slow end"),
        Rule(\.distil.criticDecayFraction, 0.2, "the discriminator stays faster than the student"),
    ]) {
        $0.network = (.rings, rings)
        $0.ownWorkload = Workload(callOperations: 7e7, batch: 16, leastMicrobatch: 4)
        // The student only has to learn that its noise passes through.
        $0.imitationShare = 0.03
        // At the rates of a short run, the discriminator of layers wins after 4,000 updates, and the student swings until they decay.
        $0.lengthFactor = { min(1, pow(6000 / Double($0), 0.55)) }
    }

    private static let nearCells = "noise near the standard deviation of a cell"
    private static let layersLead = "for showers, the discriminator of layers leads"

    /// Each block lets a cell see one layer further, so depth comes before width.
    private static func rings(_ data: NetworkConfiguration, size: Int) -> NetworkConfiguration {
        var network = data
        (network.channelMultipliers, network.channelMultiplierEmbedding, network.attentionResolutions) = ([1], 2, [])
        let small = [(16, 2), (16, 4), (32, 3), (32, 4), (32, 6)]
        (network.channels, network.blocks) = size < small.count ? small[size] : (16 * (size - 2), 6)
        return network
    }
}
