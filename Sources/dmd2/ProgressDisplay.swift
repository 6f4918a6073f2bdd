import DMDCoordination
import DMDRuns
import Foundation

/// Shows a run's progress on standard error. On a terminal, it redraws a bar. Elsewhere, it writes a line at least
/// every ten seconds.
actor ProgressDisplay {
    private let folder: RunFolder
    /// The coordinator that is shown; nil until it is started.
    private var coordinator: pid_t?
    private let isTerminal = StandardError.isTerminal
    private var lastLine: ContinuousClock.Instant?
    private var stepBegan = ContinuousClock.now
    private var lastStep = 0
    private var lastStage: String?
    private var lastMessage = ""
    private var pace: PaceWatch?
    private let began = ContinuousClock.now

    init(folder: RunFolder, pace: PaceWatch?) { (self.folder, self.pace) = (folder, pace) }

    /// Shows this coordinator from now on. It ignores any other, such as one from an earlier start of the run.
    func started(_ coordinator: pid_t) { self.coordinator = coordinator }

    /// Shows what the coordinator says until the task is cancelled.
    func follow() async {
        while !Task.isCancelled {
            // A coordinator that is starting, ending or busy may not answer. Then it is asked again.
            if ownCoordinator != nil, let status = try? folder.status(timeoutMilliseconds: 1000) { show(status) }
            // Questions and answers take time from the cores that train. A line every ten seconds needs fewer of them.
            try? await Task.sleep(for: isTerminal ? .milliseconds(500) : .seconds(2))
        }
    }

    func note(_ text: String) { StandardError.write(line: text) }

    /// Ends the workers of the current launch, which have their own process group.
    func killed() {
        guard let address = ownCoordinator, address.processGroup > 1 else { return }
        kill(-address.processGroup, SIGKILL)
    }

    private var ownCoordinator: CoordinatorAddress? {
        guard let address = folder.liveCoordinator, address.pid == coordinator else { return nil }
        return address
    }

    private func show(_ status: RunStatus) {
        // The coordinator itself tells why a launch has ended.
        if status.state == .reaping || status.state == .backingOff { return }
        guard status.state == .running || status.state == .draining else {
            let isRoutine = status.state == .launching || status.state == .done
            if status.message != lastMessage { StandardError.write(Note(status.message, isRoutine: isRoutine)) }
            lastMessage = status.message
            return
        }
        if status.stage == RunStage.distil.rawValue,
            let news = pace?.observe(status, atSeconds: (ContinuousClock.now - began) / .seconds(1))
        {
            let (percent, rest) = (Int((100 / news.slowdown).rounded()), shortDuration(seconds: news.secondsLeft))
            StandardError.write(
                .routine(
                    "training runs at \(percent)% of the speed measured at the start, so the run will end in about \(rest)"
                ))
        }
        if status.stage != lastStage || status.step != lastStep { (stepBegan, lastStep) = (.now, status.step) }
        // A step can take minutes, and the classifiers of the verdict count none.
        let seconds = (ContinuousClock.now - stepBegan) / .seconds(1)
        let wait = seconds < 5 ? "" : ", \(shortDuration(seconds: seconds)) in this step"
        if isTerminal {
            StandardError.redraw(
                ProgressLine.bar(status, columns: max(0, StandardError.columns - 1 - wait.count)) + wait)
        } else if status.stage != nil, status.stage != lastStage || isLineDue {
            lastLine = .now
            StandardError.write(
                progress: ProgressLine.plain(status) + wait, title: ProgressLine.title(status), step: status.step,
                of: status.totalSteps)
        }
        lastStage = status.stage
    }

    private var isLineDue: Bool { lastLine.map { ContinuousClock.now - $0 >= .seconds(7.5) } ?? true }
}
