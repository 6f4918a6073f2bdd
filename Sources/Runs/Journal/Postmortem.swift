import DMDCoordination
package import Foundation

/// What `dmd2 explain` tells about a launch: why it ended, and what this cost. It comes from the journal.
package struct Postmortem: Sendable, Equatable, Encodable {
    package var launch: Int
    /// The number of its ranks, and the hosts they ran on; empty for one machine.
    package var ranks: Int
    package var hosts = ""
    /// When it began and ended, ISO 8601 in UTC. The end is nil while it runs, and if nobody saw it.
    package var started: String
    package var ended: String?
    /// The time of its last event in the journal, ISO 8601 in UTC; nil without events.
    package var lastHeard: String?
    package var ending: LaunchOutcome
    /// The first cause of a failure, or else a word for how it ended; nil while it lives.
    package var cause: String?
    /// The later reports of ranks, which are consequences of the cause.
    package var collateral: [String] = []
    /// Coordinators that died while it ran, without stopping it.
    package var coordinatorDeaths = 0
    /// Processes that stood still while it ran, without stopping it: which, and for how long.
    package var standstills: [String] = []
    /// The stage it was in, the steps of that stage completed at the end, and the step at which the next launch began.
    package var stage: String?
    package var stepsCompleted: Int?
    package var nextStartedAt: Int?
    /// Steps that had to be done again.
    package var stepsLost: Int?
    /// Seconds by activity, from the last sign of progress until later launches had come as far again. Empty for a
    /// launch that ended well. `isRecovered` is false until they have.
    package var outageSeconds: [String: Double] = [:]
    package var isRecovered = true
    /// The launch that came as far again; nil if none has, or if nothing failed.
    package var recoveredBy: Int?
    /// For the whole run: how its last launch ended, and which launches failed or ended while nobody saw it.
    package var runEnding: LaunchOutcome
    package var failedLaunches: [Int]
    /// The useful share of the run's time, and all its seconds by activity.
    package var goodput: Double
    package var secondsByActivity: [String: Double]

    /// The story of a launch; nil if there was no such launch. `now` is nil if the run is not alive.
    package init?(of launch: Int, launches: [LaunchEntry], events: [RecordedEvent], now: Date?) {
        guard let record = launches.first(where: { $0.launchNumber == launch }) else { return nil }
        self.launch = launch
        (ranks, started, ended, cause) = (record.ranks, record.startedUTC, record.endedUTC, record.cause)
        let endings = LaunchOutcome.all(of: launches, events: events, isLive: now != nil)
        ending = endings.first { $0.launch == launch }?.ending ?? .open
        runEnding = endings.last?.ending ?? ending
        failedLaunches = endings.filter(\.ending.isFailure).map(\.launch)
        let own = events.filter { $0.launchNumber == launch }
        lastHeard = own.last?.timeUTC
        let moment = now?.timeIntervalSince1970 ?? events.last?.time ?? 0
        let goodput = Goodput(TimeLedger(events), at: moment)
        (self.goodput, secondsByActivity) = (goodput.ratio, goodput.seconds)
        for event in own { note(event.event) }
        noteNextStart(events)
        noteOutage(events, at: moment)
    }

    /// Takes in an event of the launch, in order.
    private mutating func note(_ event: RunEvent?) {
        switch event {
        case .launchStarted(_, let hosts, _): self.hosts = hosts
        case .coordinatorResumed: coordinatorDeaths += 1
        case .processWoken(let process, let seconds), .stoodStill(let process, let seconds):
            standstills.append("\(process) for \(Int(seconds.rounded())) s")
        case .workerFailed(let rank, let reason, _):
            let words = "rank \(rank): \(reason)"
            // The cause may name the rank's host too.
            if words != cause?.replacing(/^rank (\d+) on \S+:/, with: { "rank \($0.1):" }) { collateral.append(words) }
        case .stageBegun(let stage, _, _, _, _, _): self.stage = stage
        case .launchEnded(_, _, let step): stepsCompleted = step
        default: break
        }
    }

    private mutating func noteNextStart(_ events: [RecordedEvent]) {
        for event in events where event.launchNumber > launch {
            guard case .stageBegun(let nextStage, let step, _, _, _, _) = event.event else { continue }
            guard nextStage == stage else { return }
            nextStartedAt = step
            stepsLost = stepsCompleted.map { max(0, $0 - step) }
            return
        }
    }

    private mutating func noteOutage(_ events: [RecordedEvent], at moment: Double) {
        guard
            let trouble = events.firstIndex(where: { event in
                switch event.event {
                case .rankLost, .launchEnded: event.launchNumber == launch
                default: false
                }
            }),
            !events[trouble...].contains(where: {
                if case .runEnded = $0.event { $0.launchNumber == launch } else { false }
            })
        else { return }
        var ledger = TimeLedger(Array(events[..<trouble]))
        // The time kept up to here may shrink, because the time until somebody noticed the trouble is taken from it.
        let before = ledger.seconds(at: events[trouble].time)
        var end = moment
        isRecovered = false
        for event in events[trouble...] {
            ledger.note(event)
            if ledger.activity == .kept || ledger.activity == nil {
                end = event.time
                isRecovered = true
                if ledger.activity == .kept { recoveredBy = event.launchNumber }
                break
            }
        }
        for (activity, seconds) in ledger.seconds(at: end) where activity != .kept {
            outageSeconds[activity.rawValue] = seconds - (before[activity] ?? 0)
        }
    }
}

/// How a launch ended, according to the journal.
package enum LaunchOutcome: String, Sendable, Encodable {
    /// It is still running, or the journal does not tell.
    case open
    /// It is over, but nobody recorded its end. The coordinator was killed too, or the machine went down.
    case unseen
    /// Every stage is complete.
    case finished
    /// The run was asked to stop.
    case stopped
    /// It saved its state and made room for a launch on other hosts.
    case resized
    /// Something failed.
    case failed

    /// True if something went wrong.
    package var isFailure: Bool { [.failed, .unseen].contains(self) }

    /// The endings of all launches of a run, in order. Only the last launch of a live run can still be open.
    package static func all(
        of launches: [LaunchEntry], events: [RecordedEvent], isLive: Bool
    ) -> [(launch: Int, ending: LaunchOutcome)] {
        let alive = isLive ? launches.last?.launchNumber : nil
        return launches.map { record in
            let ending = LaunchOutcome(of: record, events: events)
            return (record.launchNumber, ending == .open && record.launchNumber != alive ? .unseen : ending)
        }
    }

    /// The ending of one launch, as far as the events of its run tell. It is never `unseen`.
    package init(of record: LaunchEntry, events: [RecordedEvent]) {
        let own = events.filter { $0.launchNumber == record.launchNumber }.map(\.event)
        // If the run is stopped between a failed launch and the next one, that event says nothing about this launch.
        for case .runEnded(let status, let message, let lostState)? in own.reversed()
        where message == record.cause ?? message {
            self =
                switch status {
                case _ where lostState == true: .failed
                case .done: own.contains(.finished) ? .finished : .stopped
                case .stoppedResumable: .stopped
                default: .failed
                }
            return
        }
        if let cause = record.cause {
            self = own.contains(.resize(reason: cause)) ? .resized : .failed
        } else {
            self = .open
        }
    }
}
