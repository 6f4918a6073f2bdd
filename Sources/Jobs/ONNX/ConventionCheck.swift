import DMDArrays
import DMDConfiguration
package import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDModels
import DMDRuns
import DMDTensors
package import DMDTraining
import Foundation

/// Tries on the data what a user has stated about a network: its prediction, its schedule, and that the data are scaled as in its
/// training.
///
/// A convention's *score* is the geometric mean of the ratios of a ``TeacherTrial``. Scores alone mistake a wrong scale for another
/// convention, and a schedule for one with other last steps. So the teacher's own samples must agree with a cure.
struct ConventionCheck {
    let teacher: FrozenTeacher
    let data: LabelledExamples
    /// True if the data are the teacher's samples.
    let areOwn: Bool
    /// Large and costly networks are tried on fewer examples, and with other conventions only if something is wrong.
    private let isLarge: Bool

    init(teacher: FrozenTeacher, data: LabelledExamples, areOwn: Bool) {
        (self.teacher, self.data, self.areOwn) = (teacher, data, areOwn)
        isLarge = teacher.weights.layout.parameterCount > 10_000_000 || teacher.denoiser.operationsPerCall > 5e8
    }

    /// A wrong kind of output scores at least 1.6 times worse than the right one. Schedules can be as little as 2% apart.
    private static let clearFactor = 1.3, doubtfulFactor = 1.05
    /// Factors between the deviations of samples and data: the most that a weak teacher has, and a good one.
    private static let widestSpread = 1.65, closeSpread = 1.3

    /// A network that has learnt nothing scores about 1 under some convention. So only a lower score shows that one is right.
    private static let convincingScore = 0.95

    private var stated: Preconditioning { teacher.denoiser.preconditioning }
    private var count: Int { min(data.count, max(isLarge ? 8 : 16, 4096 / data.elementCount)) }

    var finding: Finding {
        func failed(_ fact: String, _ advice: String) -> Finding { Finding(.failed, "teacher", fact, advice: advice) }
        guard examplesAreIndependent else {
            return failed(
                "the teacher's output for one example depends on the others of its batch",
                "export it after model.eval(), with the batch first in every input")
        }
        if areOwn { return findingOnOwnSamples }
        let some = data.examples((0..<data.count).spread(atMost: 2 * count))
        let compared = some.batch.condition.hasDetails ? some : data
        let (own, real) = (score(stated, data), spread(of: compared))
        let drawn = samples(stated, some.batch.condition)
        let (areAlike, areClose) = (
            drawn.isLike(real, within: Self.widestSpread), drawn.isLike(real, within: Self.closeSpread)
        )
        let other = isLarge && areAlike && own < 0.5 ? (convention: stated, score: own) : best(on: data)
        let tolerance = other.convention.schedule == stated.schedule ? Self.widestSpread : Self.closeSpread
        let otherFits =
            other.score < 1.1 && own > Self.doubtfulFactor * other.score
            && samples(other.convention, some.batch.condition).isLike(real, within: tolerance)
        let moments = "its samples have \(drawn.text), the data \(real.text)"
        if !areAlike, let scaling = scaling(from: real, to: drawn, scoringBelow: otherFits ? min(1, other.score) : 1) {
            return failed(
                "the teacher has learnt other numbers than the data: \(moments)",
                "scale the data as in its training, which is about \(scaling)")
        }
        let fact =
            "with \(stated.keys), the teacher's denoising error is \(NumberText.figure(own)) times that of a formula without a network; \(moments)"
        let proposal = "\(other.convention.keys) give \(NumberText.figure(other.score))"
        let general =
            "check these keys, the form of the time, and that weights and data are those of its training; a schedule of your own "
            + "is given by its betas, and a time that time= cannot describe needs a small module that wraps the model"
        let cure =
            !otherFits
            ? general
            : other.score < Self.convincingScore
                ? "\(proposal), and are likely right"
                : "\(proposal), but so can a network that has learnt nothing; \(general)"
        guard areAlike, own < Self.clearFactor * min(1, other.score) else {
            return failed(fact, cure)
        }
        return otherFits || !areClose
            ? Finding(.warning, "teacher", fact, advice: otherFits ? "check them, since \(proposal)" : general)
            : Finding(.ok, "teacher", fact)
    }

    /// They have its scale whatever was stated, and guidance distorts them. So only a gross fault shows.
    private var findingOnOwnSamples: Finding {
        let own = score(stated, data)
        let fact =
            "with \(stated.keys), the teacher's denoising error is \(NumberText.figure(own)) times that of a formula without a network; its samples have \(spread(of: data).text)"
        return own < Self.clearFactor
            ? Finding(.ok, "teacher", fact)
            : Finding(
                .failed, "teacher", fact,
                advice: "check these keys, the form of the time, and the strength of any guidance")
    }

    /// The formula that gives the data the moments of the samples, if the stated convention is the best one then.
    private func scaling(from real: PixelSpread, to drawn: PixelSpread, scoringBelow limit: Double) -> String? {
        let factor = (drawn.variance / real.variance).squareRoot()
        let shift = drawn.mean - factor * real.mean
        let scaled = data.scaled(by: factor, adding: shift)
        guard factor.isNormal, case let score = score(stated, scaled), score < limit,
            score < Self.doubtfulFactor * best(on: scaled).score
        else { return nil }
        return "\(NumberText.figure(factor)) x \(shift < 0 ? "-" : "+") \(NumberText.figure(abs(shift)))"
    }

    private var examplesAreIndependent: Bool {
        let firsts = [[0, 1, 2], [0, 3, 4]].map { members in
            let (x, condition) = data.examples(members.map { $0 % data.count }).batch
            return teacher.denoiser(
                Variable(x), sigma: members.map { Float(1 + $0) }, condition: condition, .frozen(teacher.weights)
            )
            .value.samples(0..<1).elements
        }
        let size = firsts[0].map(abs).max() ?? 0
        return !zip(firsts[0], firsts[1]).contains { abs($0 - $1) > 1e-4 * size }
    }

    /// Their levels do not depend on the scale of the data.
    private func samples(_ convention: Preconditioning, _ condition: Condition) -> PixelSpread {
        let denoiser = denoiser(convention)
        let top = denoiser.schedule.samplingSigmas(2)[0]
        let first = convention.prediction == .denoiser ? top : min(top, 40)
        let sigmas = Set((0..<12).map { denoiser.known(first * pow(1e-3, Float($0) / 11)) }).sorted(by: >)
        let noise = RandomStream(seed: 1, purpose: .checkNoise).normal(
            denoiser.shape(condition.count), step: 0, firstSample: 0)
        let sampler = DDIMSampler(sigmas: sigmas + [0], extrapolates: true)
        return PixelSpread(
            sampler.sample(denoiser, teacher.weights, noise: noise, condition: condition).elements, condition,
            drawnBy: denoiser)
    }

    private func spread(of data: LabelledExamples) -> PixelSpread {
        PixelSpread(data.pixels, data.batch.condition, drawnBy: teacher.denoiser)
    }

    private func denoiser(_ convention: Preconditioning) -> Denoiser {
        var denoiser = Denoiser(teacher.denoiser.backbone, convention, imageShape: teacher.denoiser.imageShape)
        denoiser.mask = teacher.denoiser.mask
        return denoiser
    }

    private func score(_ convention: Preconditioning, _ data: LabelledExamples) -> Double {
        let denoiser = denoiser(convention)
        let deviation = Float(spread(of: data).variance.squareRoot())
        let sigmas = [0.15, 0.4, 1, 2.5].map { $0 * deviation }.map {
            abs(denoiser.known($0) / $0 - 1) < 0.3 ? denoiser.known($0) : $0
        }
        let trial = TeacherTrial(
            FrozenTeacher(denoiser: denoiser, weights: teacher.weights), data, seed: 1, batch: count, fewest: count)
        let score = pow(trial.run(sigmas: sigmas).levels.reduce(1) { $0 * $1.ratio }, 1 / Double(sigmas.count))
        return score.isNaN ? .infinity : score
    }

    /// The best of the usual conventions, and of all predictions on the stated schedule.
    private func best(on data: LabelledExamples) -> (convention: Preconditioning, score: Double) {
        let usual: [([Prediction], [String])] = [
            ([.epsilon, .v, .x0, .flow, .reverseFlow, .score], [stated.schedule.rawValue]),
            (
                [.epsilon, .v, .x0],
                ["ddpm", "cosine", "stableDiffusion", "cosine steps=100", "ddpm time=fraction", "cosine time=fraction"]
            ),
            ([.flow, .reverseFlow], ["flow", "flow time=fraction", "flow time=remaining"]),
            ([.edm, .denoiser], ["karras"]),
        ]
        let conventions = usual.flatMap { predictions, schedules in
            schedules.compactMap(NoiseSchedule.init).flatMap { schedule in
                predictions.map { Preconditioning(prediction: $0, schedule: schedule, sigmaData: 0.5) }
            }
        }
        // Besides EDM's 0.5, this is the usual choice.
        let unitData = Preconditioning(prediction: .edm, schedule: .karras, sigmaData: 1)
        return (conventions + [unitData]).map { ($0, score($0, data)) }.reduce((stated, .infinity)) {
            $1.1 < $0.1 ? $1 : $0
        }
    }
}

extension Preconditioning {
    fileprivate var keys: String {
        "network.prediction \(prediction.rawValue)"
            + (prediction == .edm ? ", network.sigmaData \(NumberText.figure(Double(sigmaData)))" : "")
            + " and network.noiseSchedule \"\(schedule.name)\""
    }
}

extension PixelSpread {
    fileprivate func isLike(_ other: Self, within factor: Double) -> Bool {
        (1 / factor...factor).contains((variance / other.variance).squareRoot())
            && abs(mean - other.mean) < 0.8 * min(variance, other.variance).squareRoot()
    }

    fileprivate var text: String {
        "the mean \(NumberText.figure(mean)) and the standard deviation \(NumberText.figure(variance.squareRoot()))"
    }
}

extension LabelledExamples {
    fileprivate func scaled(by factor: Double, adding shift: Double) -> Self {
        LabelledExamples(
            pixels: pixels.map { Float(factor * Double($0) + shift) }, labels: labels, numbers: numbers, shape: shape,
            classCount: classCount)
    }
}

extension RunConfiguration {

    /// The result of the ``ConventionCheck``, if the run has one. Indices outside the teacher's tables come first.
    package var conventionFinding: Finding? {
        guard teacher.isONNX else { return nil }
        do {
            let (denoiser, examples) = (Denoiser(network), try kind.open())
            if let finding = try indexFinding(on: examples) { return finding }
            guard checksConvention else { return nil }
            let weights = try StoredTeacher(self, denoiser: denoiser).weights
            weights.device = nil
            let some = (0..<examples.count).spread(atMost: min(4096, max(32, (1 << 17) / examples.elementCount)))
            // A run leaves broken pictures out too.
            let readable = kind is any ArrayKind ? [] : some.filter { (try? examples.examples([$0])) != nil }
            return ConventionCheck(
                teacher: FrozenTeacher(denoiser: denoiser, weights: weights),
                data: try examples.examples(readable.isEmpty ? some : readable), areOwn: distil.examplesAreSamples
            ).finding
        } catch {
            return Finding(.skipped, "teacher", "the teacher could not be tried: \(error)")
        }
    }

    /// Makes that check and that for adapters before a run begins, and returns what to tell the user. Throws if one fails.
    package func checkConvention(fresh: Bool) throws -> [Note] {
        if fresh || !DurableFolder.isFile(layout.configuration) { try checkAdapters() }
        guard fresh || !DurableFolder.isFile(layout.graph), let finding = conventionFinding else {
            return []
        }
        let text = [finding.measured, finding.advice].compactMap(\.self).joined(separator: "; ")
        guard finding.outcome == .failed, teacher.mustFitData else {
            return [Note(text, isRoutine: finding.outcome == .ok)]
        }
        // A wrong mask misleads the check, which then finds another convention better.
        let masking =
            data.mask.isEmpty
            ? ""
            : "; but first check that \(data.mask.onOneLine) is 1 for the entries to generate"
                + (data.known.isEmpty
                    ? "" : ", and that \(data.known.onOneLine) has there what it had in the training, usually 0")
        throw CommandFailure(.badData, "\(text)\(masking) (--set teacher.mustFitData=false runs anyway)")
    }
}
