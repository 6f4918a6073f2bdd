import DMDDiffusion
package import DMDFiles
import DMDModels
import DMDTraining
import Foundation

extension Regime {
    /// A teacher that has trained for minutes draws no shapes, and a discriminator would take hours to see them. The ResNet sees them
    /// from the first step. So its features lead, and the student may take long steps away from its teacher.
    static let features = general.with([
        Rule(\.distil.featureShare, "a pretrained ResNet leads, the more the smaller the teacher is") {
            (leadingShare * min(1, usualWeightCount / Double($0.fingerprint.weightCount))).readable()
        },
        Rule(\.distil.ganWeight, 0, featuresLead),
        Rule(\.distil.matchedFraction, 0.25, featuresLead),
        Rule(\.distil.observableShare, "summary statistics hold their own beside the features") {
            max($0.draft.withPresets.distil.observableShare, 0.3 * $0[\.distil.featureShare]).readable()
        },
        Rule(\.distil.coverageShare, "a third of the observables' strength") {
            ($0[\.distil.observableShare] / 3).readable()
        },
        Rule(\.distil.beta1, 0, "with a momentum, the student's brightness would swing"),
        Rule(\.distil.studentLearningRate, "high where the features lead") {
            let usual = $0.usualStudentRate
            return max(usual, 4 * usual * min(1, $0[\.distil.featureShare] / leastLeadingShare)).readable()
        },
    ]) {
        $0.ownWorkload = Workload(callOperations: 5e7, batch: 32, leastMicrobatch: 4)
        $0.hasCoarseCells = true
    }

    /// The share of the features for networks up to this size.
    fileprivate static let leadingShare = 100.0, usualWeightCount = 1e6
    /// With a lower share, the student must learn so slowly that the critic keeps up with it.
    private static let leastLeadingShare = 30.0
    private static let featuresLead = "the features of the ResNet lead"
}

extension Draft {
    /// The smallest pictures with a measured gain have 28 pixels a side.
    private static let leastSide = 24

    /// Turns on the ResNet's features for pictures of this shape, where they can lead. A given teacher may know more than the ResNet,
    /// which also cannot hold the student to captions or to many conditions. A GPU would have to wait for it.
    package mutating func useFeatures(for shape: ExampleShape) {
        let network = run.network
        guard shape.gridSizes.count == 2, shape.gridSizes.allSatisfy({ $0 >= Self.leastSide }), !run.teacher.isGiven,
            run.launch.deviceChoice.isOwnKernels, run.data.autoencoder.isEmpty, run.distil.features.isEmpty,
            [nil, .grid].contains(givenType),
            network.textChannels == 0, max(network.labelCount, network.numberCount) <= FeatureMatching.mostConditions
        else { return }
        set("a pretrained ResNet leads") { $0.distil.featureShare = Regime.leadingShare }
    }
}
