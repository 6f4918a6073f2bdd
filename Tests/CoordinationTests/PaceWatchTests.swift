import DMDCoordination
import Testing

struct PaceWatchTests {
    /// The news of 1,000 steps that should take a second each, before an evaluation of 100.
    private func news(launch: (Int) -> Int = { _ in 1 }, seconds: (_ step: Int) -> Double) -> [[Double]] {
        var (watch, now) = (PaceWatch(.init(secondsPerStep: 1, evaluationSeconds: 100)), 0.0)
        return (1...1000).compactMap { step in
            var status = RunStatus(
                run: "", state: .running, launchNumber: launch(step), pid: 1,
                restarts: .init(used: 0, budget: 1, lastCause: nil), message: "")
            (status.step, status.totalSteps, status.studentUpdates) = (step, 1000, max(0, step - 19))
            now += seconds(step)
            return watch.observe(status, atSeconds: now).map { [$0.slowdown, $0.secondsLeft] }
        }
    }

    @Test("A slower or faster machine is reported once, with the new end", arguments: [2, 0.5])
    func other(factor: Double) { #expect(news { _ in factor } == [[factor, factor * 980]]) }

    @Test("A machine that recovers is reported again")
    func recovery() { #expect(news { $0 <= 520 ? 3 : 1 } == [[3, 2940], [1, 480]]) }

    @Test("A small error, single long steps and a restart are no news")
    func quiet() {
        #expect(news { _ in 1.3 }.isEmpty)
        #expect(news { $0.isMultiple(of: 100) ? 50 : 0.5 }.isEmpty)
        #expect(news(launch: { $0 < 500 ? 1 : 2 }, seconds: { $0 == 500 ? 600 : 1 }).isEmpty)
    }
}
