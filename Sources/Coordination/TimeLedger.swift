/// Accounts for the time of a run, from the first launch to the end: useful work, and the cost of failures.
///
/// `note` gets each event when it happens, or later from the journal. Times are seconds on one clock. A time before the
/// start of the present activity counts as that start.
package struct TimeLedger: Equatable, Sendable {
    /// The activities of a run. Everything but `kept` is the cost of failures and restarts.
    package enum Activity: String, Codable, Sendable, CaseIterable {
        /// Steps, saves and evaluation that no failure has undone yet.
        case kept
        /// Detecting a failure: from the last sign of progress until the cause is known.
        case detect
        /// Cleaning up: from then, or from the end of all work, until all processes of the launch have ended.
        case stop
        /// Between two launches: backing off, or waiting for hosts.
        case wait
        /// From the start of mpirun until all ranks have said hello.
        case launch
        /// From then to the first step. Data, networks and checkpoint are loaded.
        case load
        /// Repeating steps that an earlier launch had completed.
        case redo
    }

    /// An event that changes how a run spends its time.
    package enum Moment: Equatable, Sendable {
        /// mpirun is started.
        case launched
        /// All ranks have said hello.
        case ranksComplete
        /// The launch has completed its first step; `isRedone` if an earlier launch had completed it before.
        case worked(isRedone: Bool)
        /// The launch has repeated all steps that the one before it had completed.
        case caughtUp
        /// All work of the run is done. Its processes only have to end.
        case finished
        /// A failure was detected. The launch had shown no progress for `silentSeconds`.
        case troubleKnown(silentSeconds: Double)
        /// All processes of the launch have ended. `silentSeconds` counts only if no failure was detected before.
        case processesEnded(silentSeconds: Double)
        /// Any other event. It shows that the run was alive.
        case other
        /// The run is over, or stopped until it is continued. The time after this does not count.
        case runEnded
    }

    /// Seconds of each activity, without the time since the present one began.
    package private(set) var seconds: [Activity: Double] = [:]
    /// The present activity; nil before the first launch and after the end.
    package private(set) var activity: Activity?
    private var since = 0.0
    private var lastMoment = 0.0

    /// A run that has not been launched.
    package init() {}

    /// Takes in what has happened at a time.
    package mutating func note(_ moment: Moment, at time: Double) {
        let now = max(time, since)
        switch moment {
        case .launched:
            // Nobody saw the last launch end. The time since its last event counts as waiting.
            if let activity, activity != .wait { move(now - lastMoment, from: activity, to: .wait, at: now) }
            begin(.launch, at: now)
        case .ranksComplete: if activity == .launch { begin(.load, at: now) }
        case .worked(let isRedone):
            if activity == .launch || activity == .load { begin(isRedone ? .redo : .kept, at: now) }
        case .caughtUp: if activity == .redo { begin(.kept, at: now) }
        case .finished: if let activity, activity != .stop { begin(.stop, at: now) }
        case .troubleKnown(let silentSeconds): detect(silentSeconds, then: .stop, at: now)
        case .processesEnded(let silentSeconds):
            if activity == .stop { begin(.wait, at: now) } else { detect(silentSeconds, then: .wait, at: now) }
        case .other: break
        case .runEnded: begin(nil, at: now)
        }
        lastMoment = now
    }

    /// The same ledger on another clock, which shows `offset` more.
    package func shifted(by offset: Double) -> TimeLedger {
        var ledger = self
        ledger.since += offset
        ledger.lastMoment += offset
        return ledger
    }

    /// Seconds of each activity up to `time`. Every activity has an entry.
    package func seconds(at time: Double) -> [Activity: Double] {
        var seconds = Dictionary(uniqueKeysWithValues: Activity.allCases.map { ($0, self.seconds[$0] ?? 0) })
        if let activity { seconds[activity, default: 0] += max(0, time - since) }
        return seconds
    }

    private mutating func begin(_ next: Activity?, at now: Double) {
        if let activity { seconds[activity, default: 0] += now - since }
        (activity, since) = (next, now)
    }

    /// Counts the last `silentSeconds` as `detect`, and begins the next activity.
    private mutating func detect(_ silentSeconds: Double, then next: Activity, at now: Double) {
        guard let activity, activity != .wait else { return }
        move(silentSeconds, from: activity, to: .detect, at: now)
        begin(next, at: now)
    }

    /// Gives the last seconds of the current activity to another.
    private mutating func move(_ amount: Double, from activity: Activity, to other: Activity, at now: Double) {
        let moved = min(max(0, amount), now - since)
        seconds[activity, default: 0] -= moved
        seconds[other, default: 0] += moved
    }
}

/// The useful share of a run's time.
package struct Goodput: Codable, Equatable, Sendable {
    /// Kept seconds divided by all seconds since the first launch; 1 before anything has happened.
    package var ratio: Double
    /// Seconds of each activity, by its name.
    package var seconds: [String: Double]

    /// The goodput that a ledger shows at a time.
    package init(_ ledger: TimeLedger, at time: Double) {
        let seconds = ledger.seconds(at: time)
        let total = seconds.values.reduce(0, +)
        ratio = total > 0 ? seconds[.kept, default: 0] / total : 1
        self.seconds = Dictionary(uniqueKeysWithValues: seconds.map { ($0.key.rawValue, $0.value) })
    }
}
