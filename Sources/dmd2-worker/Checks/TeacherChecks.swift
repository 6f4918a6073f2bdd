package import DMDDiffusion
import DMDFiles
package import DMDTensors
package import DMDTraining

/// Checks that the noise levels are the published ones, and that the student's levels lie among them.
package enum NoiseLevelCheck {
    /// The largest relative difference between an end and the published value, which has six digits.
    static let endTolerance = 1e-5
    /// The largest difference between the time of a level and its index. float32 has seven digits for times up to 1000.
    static let timeTolerance = 0.01

    private static let wrongBuild = "this build computes wrong numbers; build it again"

    /// `levels` are the sigmas by index, and `times` their times. By default, both are those of the schedule.
    package static func finding(
        _ schedule: NoiseSchedule, _ settings: DistillationConfiguration, levels: [Float]? = nil, times: [Float]? = nil
    ) -> Finding {
        let levels = levels ?? (0..<NoiseSchedule.levels).map(schedule.sigma)
        let times = times ?? levels.map(schedule.time)
        let last = levels.count - 1
        func text(_ sigma: some BinaryFloatingPoint) -> String { NumberText.figure(Double(sigma)) }
        let students = settings.studentSigmas.map(text).joined(separator: ", ")
        let measured =
            "\(schedule.name) has \(levels.count) levels, from sigma \(text(levels[0])) to \(text(levels[last])); the "
            + "matching loss uses \(text(levels[settings.minIndex])) (index \(settings.minIndex)) to "
            + "\(text(levels[settings.maxIndex])) (index \(settings.maxIndex)), the student \(students)"
        func failed(_ fault: String, _ advice: String) -> Finding {
            Finding(.failed, "noise levels", "\(measured): \(fault)", advice: advice)
        }

        let published = schedule.published
        let ends = published.map { [(levels[0], $0.low), (levels[last], $0.high)] } ?? []
        if let (found, published) = ends.first(where: { !(abs(Double($0.0) / $0.1 - 1) < endTolerance) }) {
            return failed(
                "an end is \(found), but the published one is \(published)", Self.wrongBuild)
        }
        if let index = (0..<last).first(where: { !(levels[$0] < levels[$0 + 1] || published == nil) }) {
            return failed("levels \(index) and \(index + 1) do not ascend", Self.wrongBuild)
        }
        if let first = published?.firstTime,
            let index = times.indices.first(where: { !(abs(Double(times[$0]) - Double($0) - first) < timeTolerance) })
        {
            return failed("the time of level \(index) is \(times[index])", Self.wrongBuild)
        }
        let range = Double(levels[0])...Double(levels[last])
        // The top level is a float32. People write it in decimals, which may be slightly larger.
        let slack = 1 + endTolerance
        if let outside = settings.studentSigmas.first(where: {
            $0 * slack < range.lowerBound || $0 > range.upperBound * slack
        }) {
            return failed(
                "\(text(outside)) is outside these levels",
                "choose distil.studentSigmas within the levels; no network is trained outside them")
        }
        return Finding(.ok, "noise levels", measured)
    }
}

extension NoiseSchedule {
    /// The smallest and the largest s = sigma / alpha, computed by hand from the publications. `karras` has EDM's
    /// bounds. `stableDiffusion` has √((1 - ā) / ā) of the first beta, 0.00085, and of ā = 0.00466010 after the last.
    /// `ddpm` has the same of 0.0001 and of ā = 0.0000403583. `flow` has t / (1 - t) of 0.0005 and 0.9995.
    ///
    /// Also the time of level 0; that of level i is larger by i. Nil for a schedule with parameters of its own.
    fileprivate var published: (low: Double, high: Double, firstTime: Double)? {
        switch self {
        case .karras: (0.002, 80, 0)
        case .stableDiffusion: (0.029_167_158, 14.614_641, 0)
        case .ddpm: (0.010_000_500, 157.407_28, 0)
        case .flow: (0.000_500_250_1, 1999, 0.5)
        default: nil
        }
    }
}

extension TeacherTrial {
    /// The verdict over these noise levels. `whose` names the teacher. If its training is not complete, a fault is only
    /// a warning. `cure` is asked for the advice if there is a fault; nil stands for the usual one.
    package func finding(sigmas: [Float], whose: String, isComplete: Bool, cure: () -> String? = { nil }) -> Finding {
        let name = "teacher"
        let (levels, fault) = run(sigmas: sigmas)
        let ratios = levels.map { "\(figure($0.sigma)): \(NumberText.figure($0.ratio))" }.joined(separator: ", ")
        let measured =
            "\(whose), error divided by that of the better simple formula, at sigma \(ratios) (above 1 is bad)"
        guard let fault else { return Finding(.ok, name, measured) }
        let text =
            switch fault {
            case .notNumber(let sigma): "not a number at sigma \(figure(sigma))"
            case .worse(let sigma, let rival): "at sigma \(figure(sigma)) \(rival) is better"
            case .untrained: "it is better at no level, so it has learnt nothing"
            }
        return Finding(
            isComplete ? .failed : .warning, name, "\(measured): \(text)",
            advice: isComplete
                ? cure()
                    ?? "train it longer, and give it data that are scaled as in its training; if it fails only at the highest sigma, you can also lower distil.maxIndex by a fifth"
                : "its training is not over; check again when it is")
    }

    private func figure(_ sigma: Float) -> String { NumberText.figure(Double(sigma)) }
}

/// Checks that the matching gradient is exactly 0 if the critic is the teacher. The gradient is the difference of two
/// denoised images (algorithm of DMD, equation 8). Here both come from the same weights and the same input. Another
/// result means that teacher and critic are computed in different ways.
package enum ZeroGradientCheck {
    /// The number of images to try. It is only one if they are large, because that takes a minute.
    private static func imageCount(_ denoiser: Denoiser) -> Int { denoiser.shape(1).count > 4096 ? 1 : 8 }

    /// The verdict for a critic and a teacher; the student draws with the teacher's weights. Guidance and GAN are left out.
    package static func finding(
        _ denoiser: Denoiser, _ configuration: DistillationConfiguration, teacher: NetworkWeights,
        critic: NetworkWeights, classes: Int, seed: UInt64, whose: String
    ) -> Finding {
        var settings = configuration
        (settings.matchingWeight, settings.teacherGuidance) = (1, 1)
        // The critic's weights include those of its head.
        let step = DistillationStep(denoiser, settings)
        settings.ganWeight = 0
        let images = imageCount(denoiser)
        let shape = denoiser.shape(images)
        let draws = DistillationDraws(
            settings, schedule: denoiser.schedule, imageShape: shape, classes: classes, seed: seed, step: 0,
            firstSample: 0, realExamples: Tensor(repeating: 0, shape),
            realCondition: denoiser.backbone.exampleCondition(count: images), updatesStudent: true)
        let result = step.studentGradient(
            draws, .init(teacher: teacher, student: teacher, critic: critic),
            gradient: Tensor(repeating: 0, Shape(teacher.layout.elementCount)))
        let name = "matching gradient"
        guard let matching = result.matching else { preconditionFailure("ZeroGradientCheck: no matching loss") }
        let isFinite = [matching.teacherDenoised, matching.criticDenoised].allSatisfy {
            $0.buffer.allSatisfy(\.isFinite)
        }
        guard isFinite else {
            return Finding(
                .failed, name, "\(whose): denoised images are not finite",
                advice: "the weights are damaged, or the network.* keys are not those of their training")
        }
        let largest = matching.direction.buffer.reduce(0) { max($0, abs($1)) }
        let measured =
            "\(whose): with a copy as critic, the largest value is \(NumberText.figure(Double(largest))) (must be 0)"
        return largest == 0
            ? Finding(.ok, name, measured)
            : Finding(
                .failed, name, measured,
                advice: "this build or processor computes wrong numbers; build again, or try another machine")
    }
}
