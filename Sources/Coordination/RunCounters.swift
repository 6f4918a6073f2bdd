/// The counters of `/metrics`. They begin at 0 when this coordinator starts, and they only grow.
package struct RunCounters: Sendable, Equatable {
    /// The kinds of messages that arrive.
    package enum Arrival: String, CaseIterable, Sendable {
        /// From a worker of any launch.
        case worker
        /// From a command such as `dmd2 status`.
        case command
        /// Its key does not allow it.
        case forbidden
        /// The bytes are not a message.
        case unreadable
    }

    package private(set) var launches = 0
    /// Completed steps, by the network they updated; a step that updates two counts for both.
    package private(set) var steps: [String: Int] = [:]
    /// Completed steps that an earlier launch had already completed, but that a failure had lost.
    package private(set) var repeatedSteps = 0
    package private(set) var checkpoints = 0
    package private(set) var failedCheckpoints = 0
    package private(set) var lostRanks = 0
    /// True while all ranks are there, and no event has given a reason for the launch to end.
    private var isUndisturbed = false
    /// Ranks that said why they leave.
    package private(set) var failedWorkers = 0
    package private(set) var messages: [Arrival: Int] = [:]

    private var completed: [String: Int] = [:]

    package init() {}

    package mutating func note(_ arrival: Arrival) { messages[arrival, default: 0] += 1 }

    /// The journal gets this entry.
    package mutating func note(_ entry: JournalEntry) {
        switch entry {
        case .event(_, .launchStarted):
            // mpirun usually notices a dead rank first, and then no event names it.
            (launches, lostRanks, isUndisturbed) = (launches + 1, lostRanks + (isUndisturbed ? 1 : 0), false)
        case .event(_, .ranksComplete): isUndisturbed = true
        case .event(_, .resize), .event(_, .collapsed): isUndisturbed = false
        case .stepsCompleted(_, let stage, let firstStep, let kinds): note(stage: stage, firstStep: firstStep, kinds)
        case .checkpointCommitted: checkpoints += 1
        case .event(_, .checkpointFailed): failedCheckpoints += 1
        case .event(_, .rankLost): (lostRanks, isUndisturbed) = (lostRanks + 1, false)
        case .event(_, .workerFailed): (failedWorkers, isUndisturbed) = (failedWorkers + 1, false)
        default: break
        }
    }

    private mutating func note(stage: String, firstStep: Int, _ kinds: [StepKind]) {
        let end = firstStep + kinds.count
        let known = completed[stage] ?? 0
        repeatedSteps += max(0, min(known, end) - firstStep)
        completed[stage] = max(known, end)
        for kind in kinds {
            switch kind {
            case .single: steps[stage, default: 0] += 1
            case .criticOnly: steps["critic", default: 0] += 1
            case .criticAndStudent:
                steps["critic", default: 0] += 1
                steps["student", default: 0] += 1
            }
        }
    }
}
