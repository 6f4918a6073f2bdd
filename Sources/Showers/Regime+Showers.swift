import DMDArrays
import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDModels
package import DMDRules
import DMDTraining
import DMDTransforms
import Foundation

extension Regime {
    /// The cells of a shower are nearly independent once the layers are known. What is left shows only at noise levels near their
    /// deviation, and is too little for the critic.  The discriminator of layers leads, and matching keeps the rest in place.
    static let showers = general.with([
        Rule(\.teacher.logSigmaMean, -0.6, nearCells),
        Rule(\.teacher.logSigmaDeviation, 1, nearCells),
        Rule(\.distil.minIndex, 210, nearCells),
        Rule(\.distil.maxIndex, 475, nearCells),
        Rule(\.distil.studentSigmas, "enough noise to hide the cells") { $0.studentSigmas(from: 2.5) },

        Rule(\.distil.criticGanWeight, 1, layersLead),
        Rule(\.distil.ganShare, 18, layersLead),
        Rule(\.distil.matchedFraction, 0.25, layersLead),
    ]) {
        $0.network = (.rings, rings)
        $0.ownWorkload = Workload(callOperations: 7e7, batch: 16, leastMicrobatch: 4)
        // The student only has to learn that its noise passes through.
        $0.imitationShare = { _ in 0.03 }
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

extension ShowerKind {
    package var regime: Regime? { hasRings ? .showers : nil }

    /// Files with the CaloChallenge's arrays hold showers, and their width tells a built-in detector. A teacher from elsewhere needs
    /// them as they are.
    package static func recognize(_ draft: inout Draft) {
        let (data, values, energies) = (draft.run.data, "showers", "incident_energies")
        guard case .file(let path) = data.source, ArrayFile.isAt(path), !draft.run.network.isForeign else { return }
        if [[], [values]].contains(data.values.names), ArrayFile.width(of: energies, at: path) == 1,
            let cells = ArrayFile.width(of: values, at: path)
        {
            let known = Calorimeter.builtIn.first { $0.value.cellCount == cells }?.key
            if let detector = data.calorimeter.isEmpty ? known : data.calorimeter {
                draft.set("the file holds showers") {
                    ($0.data.values.names, $0.data.conditions, $0.data.calorimeter) = ([values], [energies], detector)
                }
            } else {
                draft.notes.append(
                    "these seem to be showers; to get the settings for showers, name the detector's binning file in data.calorimeter"
                )
            }
        }
        if !draft.run.data.calorimeter.isEmpty {
            draft.set("showers are learnt by their quantiles") { $0.data.transform = .quantiles }
        }
    }

    package static func survey(_ draft: inout Draft) throws -> Survey {
        let (data, type) = (draft.run.data, draft.givenType)
        let hasRings =
            try data.transform == .quantiles && [nil, .rings].contains(type)
            && Self(draft.run).openCalorimeter()?.grid != nil
        var survey = try survey(&draft, for: hasRings ? .rings : .grid)
        survey.description = "showers in the calorimeter \(data.calorimeter)"
        if Self(draft.run).hasRings {
            let symmetry = try Self(draft.run).symmetry()
            draft.set("the showers prefer some angles") { $0.network.knowsAngles = !symmetry.turns }
            let found =
                (symmetry.turns
                    ? "the showers are symmetric under rotation about the axis"
                    : "the showers prefer some angles, so each gets weights of its own")
                + (symmetry.mirrors
                    ? "; they are mirror-symmetric" : "; they lack mirror symmetry, which the network can learn")
            draft.notes.append(.routine(found))
        } else if data.transform.dividesEnergy, [nil, .mlp].contains(type) {
            survey.shape = ExampleShape(arraySizes: [1])
        }
        return survey
    }

    private func symmetry() throws -> ShowerSymmetry {
        let arrays = try openArrays()
        let places = try? detector(of: arrays)?.places(inExamplesOf: arrays.sizes)
        let rows = try arrays.rows(sampleIndices(of: arrays))
        return ShowerSymmetry(
            of: rows.map { row in places?.map { row.values[$0] } ?? row.values }, grid: configuration.network.arraySizes
        )
    }
}
