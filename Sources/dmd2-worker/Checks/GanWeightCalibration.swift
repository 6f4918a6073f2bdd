import DMDCommunication
package import DMDConfiguration
package import DMDCoordination
import DMDDiffusion
import DMDJobs
import DMDModels
import DMDRules
import DMDRuns
import DMDTraining
import Glibc

/// Finds the GAN weight at which the GAN's gradient at the student's images has a given share of the matching gradient.
///
/// To try a weight, it begins the distillation that a run with this weight would begin, in memory and in one process.
/// Then it reads the figure that `dmd2 status` would show: ``GradientRatio``, over student updates after the warm-up of
/// the learning rates.
///
/// The gradient would be proportional to the weight if the weight changed nothing else. But a student with a larger
/// weight follows the head more, and this lowers the gradient. So each round tries the weight that the round before
/// proposed. Nothing is written.
///
/// The paper's ratio replaces an automatic one, which is unknown beforehand.
package struct GanWeightCalibration {
    /// The measurements at one weight. The names of the properties are the keys of the JSON.
    package struct Round: Encodable, Sendable, Equatable {
        package let gan_weight: Double
        /// (mean norm of the GAN's gradient at an image, with this weight) / (mean norm of the matching gradient).
        package let gradient_ratio: Double
        /// These two mean norms. Each is the L2 norm for the loss of a single image.
        package let matching_gradient: Double
        package let gan_gradient: Double
    }

    /// The result of the calibration. The names of the properties are the keys of the JSON.
    package struct Result: Encodable, Sendable, Equatable {
        /// The requested share, the proposed weight, and the share measured there.
        package let fraction: Double
        package let gan_weight: Double
        package let gradient_ratio: Double
        /// True if that share equals the requested one, within the noise of the measurement.
        package let reached: Bool
        /// The configured weight, and the share measured there. The share is nil if the weight is 0.
        package let configured_gan_weight: Double
        @OrNull package var configured_gradient_ratio: Double?
        /// Every weight that was tried, in order.
        package let rounds: [Round]
        /// The student updates that were measured in each round, counted from 1, and the steps of a round.
        package let first_student_update: Int
        package let last_student_update: Int
        package let steps: Int
        /// The teacher's number of updates. Nil if it comes from a file.
        @OrNull package var teacher_steps: Int?
    }

    /// The progress of a calibration.
    package struct Progress: Sendable, Equatable {
        /// The round, from 1, the largest number of rounds, and the weight that this round tries.
        package let round: Int, mostRounds: Int
        package let weight: Double
        /// The steps of the round that are done, and all of them.
        package let step: Int, steps: Int
    }

    /// The largest number of rounds. After the last one, the closest weight so far is the result.
    package static let mostRounds = 4
    /// Two shares count as equal if they differ by at most this factor. The mean norm of twenty updates varies by about
    /// a tenth.
    static let tolerance = 1.2
    /// The first weight to try if the configured weight is 0.
    package static let firstWeight = 0.01

    private let configuration: RunConfiguration
    private let fraction: Double
    private let schedule: RatioSchedule
    /// The student updates that are measured, counted from 0.
    private let measured: Range<Int>

    /// Prepares a calibration. It measures `updates` student updates after the warm-up, or the run's last ones if it
    /// ends earlier.
    package init(_ configuration: RunConfiguration, fraction: Double, updates: Int = 20) {
        precondition(fraction > 0 && updates >= 1, "GanWeightCalibration: \(fraction), \(updates) updates")
        (self.configuration, self.fraction) = (configuration, fraction)
        let settings = configuration.distil
        schedule = RatioSchedule(ratio: settings.ratio.typical, firstStudentStep: settings.criticWarmupUpdates)
        // The first update's matching gradient is 0: its critic is the teacher.
        let end = min(max(settings.warmupUpdates, 1) + updates, settings.studentUpdates)
        measured = max(end - updates, 0)..<end
    }

    /// Runs it. Throws: `CommandFailure` if one of the losses is off, and what reading data and teacher throws.
    package func run(_ report: (Progress) -> Void = { _ in }) throws -> Result {
        let settings = configuration.distil
        guard settings.criticGanWeight > 0 else {
            throw CommandFailure(
                .badConfiguration, "distil.criticGanWeight is 0, so the discriminator is not trained: use 0.01")
        }
        guard settings.matchingWeight > 0 else {
            throw CommandFailure(
                .badConfiguration, "distil.matchingWeight is 0, so there is no matching gradient to compare with: use 1"
            )
        }
        let examples = try configuration.openPrompts() ?? configuration.kind.openPreparedData()
        let denoiser = Denoiser(configuration.network)
        let teacher = try StoredTeacher(configuration, denoiser: denoiser)
        let factory = StageFactory(configuration)
        let start = try factory.imitated(teacher.weights, examples)

        let steps = schedule.step(ofStudentUpdate: measured.upperBound - 1) + 1
        var rounds: [Round] = []
        var weight = settings.ganWeight.number.flatMap { $0 > 0 ? $0 : nil } ?? Self.firstWeight
        while true {
            var tried = configuration
            tried.distil.ganWeight = .fixed(weight)
            let stage = try StageFactory(tried).distillation(
                of: teacher.weights, from: start, examples)
            let number = rounds.count + 1
            let round = try measure(stage, weight: weight, steps: steps) { step in
                report(
                    Progress(
                        round: number, mostRounds: Self.mostRounds, weight: weight, step: step, steps: steps))
            }
            rounds.append(round)
            weight = (weight * fraction / round.gradient_ratio).readable()
            let wasTried = rounds.contains { $0.gan_weight == weight }
            if isReached(by: round) || wasTried || rounds.count == Self.mostRounds { break }
        }
        return result(rounds, steps: steps, teacher)
    }

    /// Runs the beginning of a distillation, and returns the gradients of the measured updates.
    private func measure(
        _ stage: DistillationStage, weight: Double, steps: Int, _ report: (_ step: Int) -> Void
    ) throws -> Round {
        let training = StageSteps(stage, configuration, SelfCommunicator())
        var history = StudentHistory()
        for step in 0..<steps {
            for (name, value) in try training.take(step, schedule.kind(of: step)) {
                history.add(MetricRow(stage: stage.name, step: step, name: name, value: value))
            }
            report(step + 1)
        }
        let updates = history.lastSteps(measured.count, having: [.matchingGradient, .ganGradient])
            .compactMap { history[step: $0] }
        func mean(_ metric: StudentMetric) -> Double {
            updates.compactMap { $0[metric] }.reduce(0, +) / Double(updates.count)
        }
        let (matching, gan) = (mean(.matchingGradient), mean(.ganGradient))
        guard let ratio = GradientRatio.of(updates), ratio > 0, ratio.isFinite else {
            throw CommandFailure(
                .badConfiguration,
                "cannot divide the GAN gradient, \(gan) at weight \(weight), by the matching gradient, \(matching): begin with "
                    + "another distil.ganWeight, or with more distil.studentUpdates")
        }
        return Round(gan_weight: weight, gradient_ratio: ratio, matching_gradient: matching, gan_gradient: gan)
    }

    private func result(_ rounds: [Round], steps: Int, _ teacher: StoredTeacher) -> Result {
        let best = rounds.min { distance($0) < distance($1) } ?? rounds[0]
        let configured = configuration.distil.ganWeight.number ?? 0
        return Result(
            fraction: fraction, gan_weight: best.gan_weight, gradient_ratio: best.gradient_ratio,
            reached: isReached(by: best), configured_gan_weight: configured,
            configured_gradient_ratio: rounds.first { $0.gan_weight == configured }?.gradient_ratio, rounds: rounds,
            first_student_update: measured.lowerBound + 1, last_student_update: measured.upperBound, steps: steps,
            teacher_steps: teacher.step)
    }

    private func isReached(by round: Round) -> Bool { distance(round) <= log(Self.tolerance) }

    private func distance(_ round: Round) -> Double { abs(log(round.gradient_ratio / fraction)) }
}
