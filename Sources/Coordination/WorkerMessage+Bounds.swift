extension WorkerMessage {
    /// The limit for numbers of steps, updates and ratios. No run has larger ones, and their sums could overflow.
    package static let maximumCount = 1 << 40
    /// The longest accepted reason or notice, in bytes.
    package static let maximumTextBytes = 1 << 16

    /// Returns the beginning of a text, short enough for the coordinator.
    package static func cut(_ text: String) -> String { String(text.prefix(maximumTextBytes / 16)) }

    /// Describes a value that no worker of this project would send; nil if all values are within bounds.
    ///
    /// The key of a message proves who sent it, but not that the sender works correctly. Without this check, a bad
    /// value could end the coordinator, name a folder outside the run, or fill the memory.
    package var problem: String? {
        switch self {
        case .hello(let host, let pid, _): host.utf8.count <= 255 && pid > 0 ? nil : "the host name or the process ID"
        case .heartbeat(let heartbeat): heartbeat.problem
        case .beginStage(let stage): stage.problem
        case .planRequest(let stage, let step), .stageFinished(let stage, let step):
            Self.problem(stage: stage, step: step)
        case .checkpointPrepared(let checkpoint): Self.problem(stage: checkpoint.stage, step: checkpoint.step)
        case .checkpointDropped(let stage, let step, let reason):
            Self.problem(stage: stage, step: step) ?? Self.problem(text: reason)
        case .notice(let text, _), .failed(_, let text): Self.problem(text: text)
        case .finished: nil
        }
    }

    /// A stage's name becomes part of a path.
    fileprivate static func isStageName(_ name: String) -> Bool {
        name.utf8.count <= 64 && name.isPlainWord(allowing: "-_")
    }

    private static func problem(text: String) -> String? {
        text.utf8.count <= maximumTextBytes ? nil : "a text of \(text.utf8.count) bytes"
    }

    fileprivate static func problem(stage: String, step: Int) -> String? {
        guard isStageName(stage) else { return "the name of the stage" }
        return (0...maximumCount).contains(step) ? nil : "step \(step)"
    }
}

extension Heartbeat {
    fileprivate var problem: String? {
        // Empty before the first stage.
        guard stage.isEmpty || WorkerMessage.isStageName(stage) else { return "the name of the stage" }
        guard transport?.utf8.count ?? 0 <= 128, machineBytes ?? 0 >= 0 else { return "the transport or the memory" }
        let counts = [step, totalSteps, progressCounter, collectives, number ?? 0]
        for count in counts where !(0...WorkerMessage.maximumCount).contains(count) { return "count \(count)" }
        for value in [slowestStepSeconds, stepsPerSecond, imagesPerSecond, microbatchSeconds ?? 0]
        where !(0...1e12).contains(value) {
            return "duration or speed \(value)"
        }
        for row in metrics where !(0...WorkerMessage.maximumCount).contains(row.step) {
            return "a metric of step \(row.step)"
        }
        return metrics.allSatisfy { $0.name.utf8.count <= 128 } ? nil : "a metric's name of over 128 bytes"
    }
}

extension StageDeclaration {
    fileprivate var problem: String? {
        let counts =
            switch goal {
            case .steps(let count), .tasks(let count): [count, 1]
            case .studentUpdates(let count, let ratio, _, _): [count, ratio]
            }
        if case .studentUpdates(_, _, let warmup, let control) = goal {
            guard (0...WorkerMessage.maximumCount).contains(warmup) else { return "a warm-up of \(warmup) steps" }
            if let control, !(1...WorkerMessage.maximumCount).contains(control.batch) {
                return "batches of \(control.batch)"
            }
        }
        guard counts[0] >= 0, counts[1] >= 1, counts.allSatisfy({ $0 <= WorkerMessage.maximumCount }),
            counts[0].multipliedReportingOverflow(by: counts[1]).overflow == false,
            counts[0] * counts[1] <= WorkerMessage.maximumCount
        else { return "a stage's goal of \(counts)" }
        guard (1...WorkerMessage.maximumCount).contains(windowSteps) else { return "windows of \(windowSteps) steps" }
        for count in [index, self.count, checkpointInterval, stopAfter ?? 0, batch, epochSamples]
        where !(0...WorkerMessage.maximumCount).contains(count) {
            return "count \(count)"
        }
        if let updates = startStudentUpdates, !(0...max(0, startStep)).contains(updates) {
            return "\(updates) student updates in \(startStep) steps"
        }
        guard (0...1).contains(maximumStallShare) else { return "a fraction of \(maximumStallShare)" }
        return WorkerMessage.problem(stage: name, step: startStep)
    }
}
