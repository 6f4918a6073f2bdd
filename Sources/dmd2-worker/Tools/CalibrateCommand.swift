import ArgumentParser
import DMDConfiguration
import DMDFiles
import DMDKernels
import DMDRuns
import DMDTraining

/// Proposes `distil.ganWeight`.
struct CalibrateCommand: ParsableCommand {
    static let configuration = ToolDescription.calibrate.configuration(
        discussion: """
            It starts the distillation in memory with different weights, and writes nothing. It looks for the weight at \
            which the figure "GAN/DM gradient" in dmd2 status equals --fraction. It needs the teacher in the run \
            folder. If distil.ganWeight is 0, it begins with \(GanWeightCalibration.firstWeight).
            """)

    @Argument(help: "A configuration file, a name that dmd2 config lists, or a run folder.")
    var config: String

    @OptionGroup var overrides: ConfigurationOverrides
    @OptionGroup var format: BenchmarkFormat

    @Option(help: "The target norm of the GAN gradient, relative to the distribution-matching gradient.")
    var fraction = 0.05

    @Option(help: "Student updates to measure, after the warm-up of the learning rates.")
    var updates = 20

    func validate() throws {
        if !(fraction > 0 && fraction.isFinite) {
            throw ValidationError("--fraction \(fraction) is not greater than 0")
        }
        if updates < 1 { throw ValidationError("--updates \(updates) is less than 1") }
    }

    func run() throws {
        let configuration = try RunConfiguration.load(path: config, overrides: overrides.assignments)
        ThreadPool.configure(threadCount: configuration.launch.threadsOfTool)
        var display = StepsDisplay()
        defer { display.finish() }
        let result = try GanWeightCalibration(configuration, fraction: fraction, updates: updates).run { progress in
            let title = "[\(progress.round)/\(progress.mostRounds)] calibrate, ganWeight \(progress.weight)"
            display.show(title, step: progress.step, of: progress.steps)
        }
        display.finish()
        try format.show(result) { Self.text(result) }
    }

    private static func text(_ result: GanWeightCalibration.Result) -> String {
        func figure(_ value: Double) -> String { NumberText.figure(value) }
        let share = "GAN/DM gradient"
        var rows: [(name: String, value: String)] = [
            ("proposed", "distil.ganWeight \(result.gan_weight): \(share) \(figure(result.gradient_ratio))"),
            (
                "configured",
                "distil.ganWeight \(result.configured_gan_weight)"
                    + (result.configured_gradient_ratio.map { ": \(share) \(figure($0))" } ?? ": no GAN")
            ),
            (
                "asked for",
                "\(share) \(figure(result.fraction))" + (result.reached ? "" : ", which no tried weight has reached")
            ),
        ]
        for (number, round) in result.rounds.enumerated() {
            rows.append(
                (
                    "round \(number + 1)",
                    "weight \(round.gan_weight): gradients at an image \(figure(round.gan_gradient)) (GAN) / "
                        + "\(figure(round.matching_gradient)) (matching) = \(figure(round.gradient_ratio))"
                ))
        }
        rows.append(
            (
                "measured",
                "student updates \(result.first_student_update) to \(result.last_student_update) of a distillation of "
                    + "\(result.steps) steps" + (result.teacher_steps.map { "; the teacher has \($0)" } ?? "")
            ))
        return Rows.text(rows)
            + "\n\nbegin with --set distil.ganWeight=\(result.gan_weight), then try larger and smaller values"
    }
}
