/// Notices if the distillation is much slower or faster than `--minutes` has measured. The lengths of the stages stay, so its end moves.
package struct PaceWatch: Sendable {
    /// What was measured before the run.
    package struct Expectation: Codable, Sendable {
        /// The mean over the distillation, with the samples between its steps.
        let secondsPerStep: Double
        let evaluationSeconds: Double

        package init(secondsPerStep: Double, evaluationSeconds: Double) {
            (self.secondsPerStep, self.evaluationSeconds) = (secondsPerStep, evaluationSeconds)
        }
    }

    private static let notableFactor = 1.5
    /// Samples and comparisons make some steps long. So the mean is over a tenth of the steps, within these limits.
    private static let shortestSeconds = 30.0, longestSeconds = 900.0, fewestSteps = 10

    private let expected: Expectation
    private var since: (seconds: Double, step: Int, launch: Int)?
    private var toldSlowdown = 1.0

    package init(_ expected: Expectation) { self.expected = expected }

    /// Takes a status of the distillation. If there is news, returns the factor of the time of a step, and the time to the run's end.
    package mutating func observe(_ status: RunStatus, atSeconds now: Double) -> (
        slowdown: Double, secondsLeft: Double
    )? {
        let mark = (seconds: now, step: status.step, launch: status.launchNumber)
        guard let first = since, first.launch == mark.launch else {
            // The critic's warm-up has cheaper steps.
            since = status.studentUpdates > 0 ? mark : nil
            return nil
        }
        let (seconds, steps) = (now - first.seconds, mark.step - first.step)
        let wanted = 10 * steps >= status.totalSteps ? Self.shortestSeconds : Self.longestSeconds
        guard seconds >= wanted, steps >= Self.fewestSteps else { return nil }
        since = mark
        let slowdown = seconds / Double(steps) / expected.secondsPerStep
        guard max(slowdown / toldSlowdown, toldSlowdown / slowdown) >= Self.notableFactor else { return nil }
        toldSlowdown = slowdown
        let left = Double(status.totalSteps - mark.step) * expected.secondsPerStep + expected.evaluationSeconds
        return (slowdown, slowdown * left)
    }
}
