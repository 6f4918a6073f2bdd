import DMDConfiguration
import DMDDiffusion
package import DMDFiles
import DMDModels
import DMDRuns
import DMDTraining
import DMDTransforms
import Foundation

extension Regime {
    /// A teacher that has trained for minutes draws no shapes, and a discriminator would take hours to see them. The ResNet sees them
    /// from the first step. So its features lead, and the student may take long steps away from its teacher.
    static let features = general.with(
        rulesBesideResNet + [
            Rule(\.distil.featureShare, resNetLeads) { $0.leadingFeatureShare },
            Rule(\.network.finisherUnit, "the usual size of the data's finest detail") {
                $0.fingerprint.roughness?.readable()
            },
            Rule(
                \.distil.ganShare,
                "as strong as the features if a finisher can follow it, and otherwise a third of that"
            ) {
                let share = $0[\.distil.featureShare] * ($0[\.network.finisherUnit] > 0 ? 1 : 0.3)
                return max($0.draft.withPresets.distil.ganShare, share).readable()
            },
            Rule(\.network.shades, "the pictures have a mask, and lack the shades next to it") {
                $0.fingerprint.shades
            },
            Rule(\.network.spectrum, "patterns that are weak in the data are weak in the network's errors too") {
                let deviation = $0[\.network.sigmaData]
                return $0.fingerprint.waveSizes?.map { $0.map { gain(ofWave: $0 / deviation) } }
            },
            // Otherwise matching holds a plain background just at black, where every ripple shows.
            Rule(\.network.studentRange, "from black to white") {
                let data = $0.draft.data
                guard data.transform == .pixels, data.whitening == 0 else {
                    return $0.fingerprint.arePixels ? [-1, 1] : nil
                }
                let white = ArrayTransform.whiteInSigmaData * $0[\.network.sigmaData]
                return [-white, white]
            },
        ]
    ) {
        $0.ownWorkload = Workload(callOperations: 5e7, batch: 32, leastMicrobatch: 4)
        $0.hasCoarseCells = true
        // The student inherits the teacher's layers, and a step of the teacher costs a third of one through the ResNet.
        $0.teacherShare = 0.45
    }

    /// `size` is a multiple of the data's deviation. As in a whitening, the weak waves are followed only in part. Strong ones are
    /// left as they are, so that an edge stays a local matter.
    private static func gain(ofWave size: Double) -> Double { pow(min(1, max(0.01, size)), 0.6).readable() }

    static let resNetLeads = "a pretrained ResNet leads, the more the smaller the teacher is"

    /// They apply to any teacher, if the student reads the ResNet.
    static let rulesBesideResNet = [
        Rule(\.distil.ganWeight, "the ResNet takes the place of the critic's discriminator") {
            $0.readsResNet && $0[\.distil.discriminator] == .critic ? 0 : nil
        },
        Rule(\.distil.matchedFraction, "the features of the ResNet lead") { $0.readsResNet ? 0.25 : nil },
        Rule(\.distil.beta1, "with a momentum, the student's brightness would swing") { $0.readsResNet ? 0 : nil },
        // The usual rate is low so that the critic can follow. The features need no critic.
        Rule(
            \.distil.studentLearningRate, "lower for a large network and for several calls, higher where features lead"
        ) {
            let factor = $0.readsResNet ? min(4, max(1, pow($0[\.distil.featureShare], 0.4))) : 1
            return (factor * $0.usualStudentRate).readable()
        },
    ]
}

extension RunConfiguration {
    /// Only a teacher that is yet to be trained can be given shades, a spectrum, a finisher or clusters.
    fileprivate var trainsTeacherForResNet: Bool { distil.readsResNet && !teacher.isGiven }

    /// It is not measured beside numbers as conditions, and the detail of pictures says nothing about their latents.
    var gainsFromFinisher: Bool {
        trainsTeacherForResNet && data.autoencoder.isEmpty && network.numberCount == 0 && network.canHaveFinisher
    }

    /// A whitening does the same, and the spectrum of pictures says nothing about their latents.
    var gainsFromSpectrum: Bool {
        trainsTeacherForResNet && data.whitening == 0 && data.autoencoder.isEmpty && network.canHaveSpectrum
    }
}

extension DataKind {
    /// True for grey picture files. The transform of an array closes the gap beside a mask by itself.
    var gainsFromShades: Bool {
        configuration.trainsTeacherForResNet && valuesAreBounded && isPrepared
            && configuration.network.exampleShape.channelCount == 1
    }
}

extension Choices {
    /// The share of the features for networks up to this size.
    fileprivate static let mostFeatureShare = 100.0, usualWeightsBesideResNet = 1e6

    var readsResNet: Bool { self[\.distil.featureShare] > 0 && draft.distil.features.isEmpty }

    var leadingFeatureShare: Double {
        let share = Self.mostFeatureShare * min(1, Self.usualWeightsBesideResNet / Double(fingerprint.weightCount))
        return max(DistillationConfiguration.leastLeadingFeatureShare, share).readable()
    }
}

extension Draft {
    /// The smallest pictures with a measured gain have 28 pixels a side.
    private static let leastSide = 24
    /// A given teacher knows more than fewer pictures can tell.
    private static let fewestBesideGivenTeacher = 2000

    /// The ResNet's time grows with the pixels, and the small networks of the rules do not. With more pixels than these, it would
    /// leave a student fewer updates than any that has gained from it. 64 x 64 cost no more than 32 x 32, which it enlarges.
    private var mostPixels: Int { max(64 * 64, Int(96 * 96 * budget.scale)) }

    /// Turns on the ResNet's features for so many pictures of this shape, where they can lead. They cannot hold the student to
    /// captions or to many conditions, and a GPU would have to wait for them.
    package mutating func useFeatures(for shape: ExampleShape, count: Int) {
        let network = run.network
        guard shape.gridSizes.count == 2, shape.gridSizes.allSatisfy({ $0 >= Self.leastSide }),
            run.teacher.isGiven
                ? count >= Self.fewestBesideGivenTeacher
                : [nil, .grid].contains(givenType) && shape.gridSizes.reduce(1, *) <= mostPixels,
            run.launch.usesOwnKernels, run.data.autoencoder.isEmpty, run.distil.features.isEmpty,
            network.textChannels == 0, max(network.labelCount, network.numberCount) <= FeatureMatching.mostConditions
        else { return }
        set(Regime.resNetLeads) { $0.distil.featureShare = Choices.mostFeatureShare }
    }

    /// A network would learn a cluster of fewer examples by heart. Fewer clusters than these cannot set a rare kind apart.
    private static let fewestInCluster = 64, fewestClusters = 16

    /// Gives clusters to a network that is yet to learn `count` pictures without conditions. Whitened pictures gain nothing from them.
    package mutating func useClusters(count: Int) {
        let most = min(NetworkConfiguration.mostClusters, count / Self.fewestInCluster)
        guard run.trainsTeacherForResNet, run.data.whitening == 0, run.network.canHaveClusters,
            most >= Self.fewestClusters
        else { return }
        set("clusters keep rare kinds of picture, and prevent mixtures") {
            $0.network.clusters = 1 << Int(log2(Double(most)))
        }
    }
}
