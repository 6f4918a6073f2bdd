import DMDConfiguration
import DMDDiffusion
import DMDKernels
import DMDModels
import DMDTraining
import Foundation

extension Regime {
    /// From here on, layers are wide enough for bfloat16 to pay.
    private static let bfloat16WeightCount = 5_000_000

    /// The rules for a teacher that the run trains. All other regimes begin with them.
    package static let general = Regime().with([
        Rule(\.network.sigmaData, "the standard deviation of the data") {
            $0.fingerprint.arePixels && !$0.fingerprint.teacherIsGiven ? $0.dataDeviation : nil
        },
        // A processor without bfloat16 computes in float32 anyway.
        Rule(\.precision, "bfloat16 pays for a network this large") {
            let pays = $0.draft.network.backbone.family.hasBFloat16 && $0.fingerprint.weightCount >= bfloat16WeightCount
            return PrecisionConfiguration(all: pays ? .bfloat16 : .float32)
        },

        Rule(\.teacher.logSigmaMean, "the middle of the noise levels that matter for these data") {
            (log($0.lowestSigma * $0.highestSigma) / 2).readable()
        },
        Rule(\.teacher.logSigmaDeviation, "95% of the teacher's examples get such a noise level") {
            (log($0.highestSigma / $0.lowestSigma) / 4).readable()
        },
        Rule(\.distil.minIndex, "noise well below the standard deviation of the data") { $0.index(of: $0.lowestSigma) },
        Rule(\.distil.maxIndex, "noise well above their strongest pattern") { $0.index(of: $0.highestSigma) },
        Rule(\.distil.ganMaxIndex, "the discriminator sees up to an eighth of the strongest noise") {
            $0[\.distil.discriminator] == .critic ? $0.index(of: $0.highestSigma / 8) + 1 : nil
        },
        Rule(\.distil.studentSigmas, "enough noise to hide the strongest pattern of the data") {
            $0.studentSigmas(from: $0.hidingSigma)
        },

        Rule(\.evaluate.teacherGuidance, "the guidance that the student learns") { $0.draft.distil.teacherGuidance },
        Rule(\.evaluate.student, "the student that is nearest to the data would be the least guided") {
            $0.draft.distil.keepsGuidance ? .average : nil
        },
        Rule(\.teacher.learningRate, "lower for a large network") { $0.rate(\.teacher.learningRate).readable() },
        Rule(\.imitate.learningRate, "lower for a large network") { $0.rate(\.imitate.learningRate).readable() },
        Rule(\.distil.studentLearningRate, "lower for a large network, and for several calls") {
            $0.usualStudentRate.readable()
        },
        Rule(\.distil.criticLearningRate, "lower for a large network") {
            $0.rate(\.distil.criticLearningRate).readable()
        },
    ])
}

// MARK: - Noise levels

extension Choices {
    /// The span of the levels, in standard deviations. Rare events can be stronger than any principal component, so it is wide even
    /// for data without one.
    private static let lowestDeviations = 0.06, highestDeviations = 16.0
    /// The highest level and the student's first, as multiples of the strongest pattern. Far above it a teacher has nothing to say,
    /// and may have silenced its units for good.
    private static let highestPatterns = 3.0, hidingPatterns = 2.0
    /// The level of a student's fourth or last call, as a fraction of the standard deviation.
    private static let lastCallFraction = 0.2
    private static let leastDeviation = 0.01

    var dataDeviation: Double { max(Self.leastDeviation, fingerprint.spectrum.deviation).readable() }
    var hasBaseline: Bool { !self[\.network.baseline.channels].isEmpty }
    var hasOneCall: Bool { self[\.distil.studentSigmas].count == 1 }

    /// These two describe what the student draws: the data, or their difference from the baseline.
    var deviation: Double { hasBaseline ? self[\.network.baseline.deviation] : self[\.network.sigmaData] }
    private var strongestPattern: Double {
        ((hasBaseline ? fingerprint.guess?.rest : nil) ?? fingerprint.spectrum).leadingDeviation
    }

    /// An error in predicted noise enters the image times sigma.
    private var highestStart: Double { min(draft.network.prediction.magnifiesErrors ? 5 : 80, knownSigmas.upperBound) }
    private var knownSigmas: ClosedRange<Double> { draft.network.noiseSchedule.range }

    var narrowWidth: Double { min(deviation, fingerprint.widths?.narrow ?? deviation) }

    /// A teacher's sampler would waste steps below the levels that it knows.
    package var lowestSigma: Double {
        max(Self.lowestDeviations * narrowWidth, min(knownSigmas.lowerBound, Self.lowestDeviations * deviation))
    }
    var highestSigma: Double {
        max(Self.highestPatterns * min(strongestPattern, highestStart), Self.highestDeviations * deviation)
    }
    var hidingSigma: Double { min(Self.hidingPatterns * max(strongestPattern, deviation), highestStart) }

    package func studentSigmas(from first: Double) -> [Double] {
        studentSigmas(from: first, to: Self.lastCallFraction * min(deviation, first), inSteps: max(3, calls - 1))
    }

    /// A level for each call, each by the same factor below the one before, within the schedule of a given teacher.
    func studentSigmas(from first: Double, to last: Double, inSteps steps: Int) -> [Double] {
        let known = fingerprint.teacherIsGiven ? knownSigmas : 0...Double.infinity
        let last = max(last, min(known.lowerBound, first / 4))
        return (0..<calls).map {
            min((first * pow(last / first, Double($0) / Double(steps))).readable(), known.upperBound)
        }
    }

    package func index(of sigma: Double) -> Int {
        (0..<NoiseSchedule.levels).first { Double(draft.network.noiseSchedule.sigma($0)) >= sigma } ?? NoiseSchedule
            .levels - 1
    }
}

// MARK: - Learning rates

extension Choices {
    /// The rates of `distil.recipe: short` suit networks up to this size.
    private static let usualWeightCount = 2.5e5

    /// Each of several calls learns from a part of the batch, and their errors add up.
    package var usualStudentRate: Double { rate(\.distil.studentLearningRate) / (hasOneCall ? 1 : 2) }

    fileprivate func rate(_ key: KeyPath<RunConfiguration, Double>) -> Double {
        draft.withPresets[keyPath: key] * min(1, cbrt(Self.usualWeightCount / Double(fingerprint.weightCount)))
    }
}
