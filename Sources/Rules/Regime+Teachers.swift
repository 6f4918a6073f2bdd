import DMDConfiguration
import DMDDiffusion
import DMDModels
import DMDTraining
import Foundation

extension Regime {
    /// Fractions of the data's standard deviation: a baseline must leave less than the first, and is taken to leave at least the second.
    private static let mostRest = 1.0 / 3, leastRest = 3e-3

    /// A teacher gets no waves up to the first number of weights, and all of them from the second.
    private static let smallWeightCount = 1e6, largeWeightCount = 25e6
    private static let mostWaves = 64.0
    /// Beside a network of this size, the ResNet costs little.
    private static let leastWeightsForResNet = 5_000_000
    /// The fraction of the waves that stand out of the first noise of a student with one call.
    private static let visibleShare = 0.375
    /// If only the last call is trained, it has this fraction of the first call's noise. With less noise than the second fraction of
    /// the data's deviation, it could change too little of a picture.
    private static let trainedCallFraction = 0.25, leastTrainedNoise = 0.4

    /// A direct student must first unlearn its teacher's output. Ten minutes on two cores suffice for a call of so many operations.
    private static let mostDirectOperations = 4e8

    static func waveCount(weightCount: Int) -> Int {
        let share = log(Double(weightCount) / smallWeightCount) / log(largeWeightCount / smallWeightCount)
        return Int((mostWaves * min(1, max(0, share))).rounded())
    }

    /// 0 for a small teacher, which has no waves, and 1 for a large one, which has all.
    private static func share(of waves: [Wave]) -> Double { min(1, Double(waves.count) / mostWaves) }

    private static func between(small: Double, large: Double, _ waves: [Wave]) -> Double {
        (small + (large - small) * share(of: waves)).readable()
    }

    /// Somebody else's network sees data that are not whitened. Matching is then slow to find their fine structure, so a student of
    /// one call learns that by imitation. For each of several calls, the teacher's denoiser is a better start than an imitation.
    ///
    /// The larger a network for pictures is, the fewer updates it gets, and the nearer its student must start to what it knows. The
    /// teacher's denoiser is a fair student where only a few waves stand out of the noise, so a short imitation will do.
    ///
    /// The ResNet's features do that faster than the imitation, and cost little beside such a network.
    static let foreignTeacher = general.with(rulesBesideResNet).with([
        Rule(\.distil.featureShare, resNetLeads) {
            guard $0.draft.distil.readsResNet else { return nil }
            return $0.fingerprint.weightCount >= leastWeightsForResNet ? $0.leadingFeatureShare : 0
        },
        Rule(\.distil.criticWarmupUpdates, "the student starts as the teacher, which the critic knows") {
            $0.readsResNet && !$0.waves.isEmpty ? 3 : nil
        },

        Rule(\.network.sigmaData, "the standard deviation of the data") {
            $0.draft.network.prediction == .edm ? nil : $0.dataDeviation
        },
        Rule(\.network.studentRange, "many values of the data lie at a bound") {
            $0.fingerprint.bounds?.map { $0.readable(digits: 9) }
        },
        Rule(\.network.baseline.channels, "a map among the conditions explains most of an example") {
            guard let guess = $0.fingerprint.guess, guess.rest.deviation < mostRest * $0.fingerprint.spectrum.deviation
            else { return nil }
            return guess.channels.map {
                Baseline.Channel(
                    map: $0.map, factor: $0.factor.readable(digits: 6), offset: $0.offset.readable(digits: 6))
            }
        },
        Rule(\.network.baseline.deviation, "the standard deviation that the baseline leaves") {
            guard $0.hasBaseline, let guess = $0.fingerprint.guess else { return nil }
            return max(guess.rest.deviation, leastRest * $0.fingerprint.spectrum.deviation).readable()
        },
        Rule(\.network.directStudent, "fine structure would be a small difference of large numbers") {
            guard !$0.hasBaseline else { return $0.hasOneCall }
            let operations = $0.fingerprint.planeCallOperations ?? .infinity
            return $0.wouldMagnifyErrors && $0.waves.isEmpty && $0.draft.data.mask.isEmpty
                && operations <= mostDirectOperations * $0.budget.scale
        },
        Rule(\.network.startWaves, "the strongest waves of the data, more of them for a larger teacher") {
            $0.fingerprint.waves.map {
                Wave(frequencies: $0.frequencies, mean: $0.mean.readable(digits: 3), deviation: $0.deviation.readable())
            }
        },
        Rule(\.distil.studentSigmas, "enough noise to hide the patterns that the student's start lacks") {
            let deviations = $0.waves.map(\.deviation).sorted(by: >)
            guard !deviations.isEmpty else { return $0.studentSigmas(from: $0.hidingSigma) }
            let trainsLast = $0.calls > 1 && $0[\.distil.trainedCalls] == .last
            let level = deviations[Int(visibleShare * Double(deviations.count)) / (trainsLast ? 2 : $0.calls)]
            let lowest = min(max(level, 2 * $0.deviation), $0.hidingSigma)
            let first = lowest * pow($0.hidingSigma / lowest, 1 - share(of: $0.waves))
            return trainsLast
                ? $0.studentSigmas(from: first, to: trainedCallFraction * first, inSteps: $0.calls - 1)
                : $0.studentSigmas(from: first)
        },
        Rule(\.distil.trainedCalls, "if each call sharpened its picture, the last would exaggerate") {
            guard $0.readsResNet, !$0.waves.isEmpty else { return nil }
            guard $0.givenKeys.contains("distil.studentSigmas") else { return $0.calls > 2 ? .last : nil }
            let sigmas = $0.draft.distil.studentSigmas
            return sigmas.count > 2 && sigmas[sigmas.count - 1] >= leastTrainedNoise * $0.deviation ? .last : nil
        },

        Rule(\.teacher.sampler, "others would overshoot where the guidance sets in") {
            $0.draft.needsSingleSteps ? .ddim : nil
        },
        Rule(\.evaluate.teacherHeunSteps, 20, "a few more for data that are not whitened"),
        Rule(\.imitate.distance, "the student learns fine detail by imitation") {
            $0.hasOneCall || !$0.waves.isEmpty ? .detail : nil
        },
        Rule(\.imitate.teacherSteps, "the student needs accurate samples to imitate") {
            $0.hasOneCall ? Int(between(small: 20, large: 12, $0.waves)) : 12
        },
        Rule(\.imitate.reuse, "accurate samples take long to draw") {
            $0.hasOneCall ? Int(between(small: 6, large: 4, $0.waves).rounded()) : nil
        },

        // Observables take the grain of a large teacher's student for detail. They also describe entries by their places, and a padded
        // set is stored in an order that a network for sets cannot draw.
        Rule(\.distil.discriminator, "the data themselves mislead beside a mask, guidance or a large teacher") {
            $0.draft.distil.keepsGuidance || !$0.draft.data.mask.isEmpty || !$0.waves.isEmpty ? .critic : nil
        },
        // With several calls, matching soon reaches the teacher.
        Rule(\.distil.ganShare, "a large teacher leads with one call, the critic's discriminator with more") {
            guard $0[\.distil.discriminator] == .critic else { return nil }
            return between(small: 1, large: $0.hasOneCall ? 0.3 : 1.5, $0.waves)
        },
        Rule(\.distil.levelShift, "low noise levels matter most for detail") {
            $0.waves.isEmpty ? nil : between(small: 1, large: 0.6, $0.waves)
        },
    ]) {
        $0.cheapCallOperations = 5e6
        $0.imitationShare = {
            let small = $0.distil.studentSigmas.count == 1 ? general.imitationShare($0) : 0
            return between(small: small, large: $0.distil.readsResNet ? 0 : 0.1, $0.network.startWaves)
        }
    }
}

extension Choices {
    fileprivate var waves: [Wave] { self[\.network.startWaves] }

    /// True if the student would have to predict its noise to the last digit, and can learn to return the sample instead. That
    /// must be of about the size of a network's output.
    var wouldMagnifyErrors: Bool {
        imitates && hasOneCall && draft.network.prediction.magnifiesErrors && (0.1...4).contains(deviation)
    }
}
