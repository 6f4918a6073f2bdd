import DMDDiffusion
import DMDModels
import DMDTraining

extension Regime {
    /// Fractions of the data's standard deviation: a baseline must leave less than the first, and is taken to leave at least the second.
    private static let mostRest = 1.0 / 3, leastRest = 3e-3

    /// Somebody else's network sees data that are not whitened. Matching is then slow to find their fine structure, so a student of
    /// one call learns that by imitation.
    static let foreignTeacher = general.with([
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
        Rule(\.network.directStudent, "the student need not carry its input through its layers") {
            $0.hasOneCall && ([.epsilon, .flow, .reverseFlow].contains($0.draft.network.prediction) || $0.hasBaseline)
        },
        Rule(\.teacher.sampler, .dpmSolver, "it suits teachers that were trained elsewhere"),
        Rule(\.evaluate.teacherHeunSteps, 20, "enough for this sampler"),
        Rule(\.imitate.distance, "the student learns fine detail by imitation") { $0.hasOneCall ? .detail : nil },
        Rule(\.imitate.teacherSteps, "the student needs accurate samples to imitate") { $0.hasOneCall ? 20 : 12 },
        Rule(\.imitate.reuse, "accurate samples take long to draw") { $0.hasOneCall ? 6 : nil },
    ]) { $0.cheapCallOperations = 5e6 }

    static let waveCount = 64
    /// The waves that stand out of the first noise of a student with one call.
    private static let visibleWaves = 24

    /// A large network for pictures gets few updates, so its student must start near to what it knows. The teacher's denoiser is a fair
    /// student where only a few waves stand out of the noise, so a short imitation will do.
    static let largeTeacher = foreignTeacher.with([
        Rule(\.network.startWaves, "the strongest waves of the data") {
            $0.fingerprint.waves.map {
                Wave(frequencies: $0.frequencies, mean: $0.mean.readable(digits: 3), deviation: $0.deviation.readable())
            }
        },
        Rule(\.distil.studentSigmas, "only a few waves stand out of this noise") {
            let deviations = $0[\.network.startWaves].map(\.deviation).sorted(by: >)
            let level = deviations[min(deviations.count - 1, visibleWaves / $0.calls)]
            return $0.studentSigmas(from: min(max(level, 2 * $0.deviation), $0.hidingSigma.readable()))
        },
        Rule(\.network.directStudent, false, "the student begins as the teacher's denoiser"),
        Rule(\.imitate.distance, .detail, "the student learns fine detail by imitation"),
        Rule(\.imitate.teacherSteps, 12, "enough from this low noise level"),
        Rule(\.imitate.reuse, 4, "the imitation is short"),
        Rule(\.distil.observableShare, 0, "summary statistics would take grain for detail"),
        Rule(\.distil.coverageShare, 0, "summary statistics would take grain for detail"),
        // With several calls, matching soon reaches the teacher.
        Rule(\.distil.ganShare, "the teacher leads with one call, the discriminator with more") {
            $0.hasOneCall ? 0.3 : 1.5
        },
        Rule(\.distil.levelShift, 0.6, "low noise levels matter most for detail"),
    ]) { $0.imitationShare = 0.1 }
}
