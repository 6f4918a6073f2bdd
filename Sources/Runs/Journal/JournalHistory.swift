package import DMDCoordination
import Foundation

/// The queries of a coordinator that starts.
extension Journal {
    /// Returns everything known about earlier launches. Times are on the clock of `monotonicSeconds`.
    ///
    /// `loggedLaunch` is the last launch that left logs. A new journal does not know it, but no other launch may write
    /// to its logs.
    package func history(after loggedLaunch: Int = 0) throws(JournalError) -> Coordinator.History {
        let offset = monotonicSeconds() - Date.now.timeIntervalSince1970
        let events = try runEvents()
        var history = Coordinator.History(
            lastLaunchNumber: max(try lastLaunchNumber(), loggedLaunch), ratios: try ratioSchedules(),
            reached: try completedSteps(), updates: try studentHistories(),
            time: TimeLedger(events).shifted(by: offset), checkpoints: PublishedCheckpoints(events, shiftedBy: offset))
        for case .ratesLowered(let stage, let setbacks)? in events.map(\.event) {
            history.setbacks[stage] = setbacks > 0 ? setbacks : nil
        }
        for case .stageBegun(let stage, _, _, _, _, let declaration?)? in events.map(\.event) {
            history.goals[stage] = declaration.goal
        }
        return history
    }

    /// The state of the last launch, which has not ended.
    package func liveLaunch(_ launchNumber: Int, on placement: RankPlacement) throws(JournalError) -> OrphanedLaunch {
        var launch = OrphanedLaunch(launchNumber: launchNumber, placement: placement)
        for event in try runEvents() where event.launchNumber == launchNumber { launch.note(event.event) }
        launch.lastCause = try launches().last { $0.launchNumber < launchNumber }?.cause
        guard let stage = launch.stage else { return launch }
        let plans = try plans().filter { $0.window.stage == stage.name }
        launch.windows = plans.filter { $0.launchNumber == launchNumber }.map(\.window)
        launch.everGrantedEnd = plans.map(\.window.endStep).max() ?? 0
        launch.step = max(stage.startStep, try completedSteps(stage: stage.name, launchNumber: launchNumber))
        return launch
    }
}

extension OrphanedLaunch {
    /// Takes in an event of the launch, in order.
    fileprivate mutating func note(_ event: RunEvent?) {
        switch event {
        case .launchStarted(_, _, let restartsUsed): self.restartsUsed = restartsUsed
        case .ranksComplete: isComplete = true
        case .stageBegun(_, _, _, _, _, let declaration): (stage, savesAsked) = (declaration, [])
        case .saveAsked(_, let step): savesAsked.insert(step)
        case .checkpointCommitted, .stageFinished: restartsUsed = 0
        case .stopAsked(let cause): stopCause = stopCause ?? cause
        case .resize(let reason): resizeReason = reason
        case .workerFailed(let rank, let reason, let exitCode):
            failure = failure ?? Failure(exitCode: exitCode, reason: "rank \(rank): \(reason)")
        case .finished: isFinished = true
        case .firstStep(_, _, let redone): (hasWorked, isRedoing) = (true, redone)
        case .caughtUp: isRedoing = false
        default: break
        }
    }
}

extension TimeLedger {
    /// The ledger of a run with these events, in order. Times are seconds since 1970.
    package init(_ events: [RecordedEvent]) {
        self.init()
        for event in events { note(event) }
    }

    /// Takes in one event.
    package mutating func note(_ event: RecordedEvent) {
        let moment: Moment =
            switch event.event {
            case .launchStarted: .launched
            case .ranksComplete: .ranksComplete
            case .firstStep(_, _, let redone): .worked(isRedone: redone)
            case .caughtUp: .caughtUp
            case .finished: .finished
            case .rankLost(_, _, let silentSeconds): .troubleKnown(silentSeconds: silentSeconds)
            case .launchEnded(_, let silentSeconds, _): .processesEnded(silentSeconds: silentSeconds)
            case .runEnded: .runEnded
            default: .other
            }
        note(moment, at: event.time)
    }
}

extension PublishedCheckpoints {
    /// The checkpoints of a run with these events, in order. Times are seconds since 1970, plus `offset`.
    package init(_ events: [RecordedEvent], shiftedBy offset: Double = 0) {
        self.init()
        for event in events {
            switch event.event {
            case .checkpointCommitted(let stage, let step, _):
                published(stage: stage, step: step, at: event.time + offset)
            case .stageBegun(let stage, let step, _, _, _, _), .rolledBack(let stage, let step, _):
                discard(stage: stage, after: step)
            default: break
            }
        }
    }
}

/// How long each stage has lasted, over all launches of a run, according to the journal.
package enum StageTimes {
    /// Seconds per stage, in the order in which they were first begun.
    ///
    /// In each launch a stage lasts from its beginning to its end, or to the launch's last event if it has no end.
    package static func seconds(_ events: [RecordedEvent]) -> [(stage: String, seconds: Double)] {
        var order: [String] = []
        var total: [String: Double] = [:]
        var current: (stage: String, launchNumber: Int, since: Double)?
        func close(at time: Double) {
            guard let begun = current else { return }
            total[begun.stage, default: 0] += time - begun.since
            current = nil
        }
        var last: Double?
        for event in events {
            if let begun = current, begun.launchNumber != event.launchNumber { close(at: last ?? begun.since) }
            switch event.event {
            case .stageBegun(let stage, _, _, _, _, _):
                close(at: event.time)
                if !order.contains(stage) { order.append(stage) }
                current = (stage, event.launchNumber, event.time)
            case .stageFinished: close(at: event.time)
            default: break
            }
            last = event.time
        }
        if let last { close(at: last) }
        return order.map { ($0, total[$0] ?? 0) }
    }
}

extension [RecordedEvent] {
    /// True if the run was complete once, and has trained nothing since. So it stays complete if a later start fails.
    package var endComplete: Bool {
        guard let end = lastIndex(where: { $0.event == .finished }) else { return false }
        return !self[end...].contains { event in
            if case .stageBegun(let stage, _, _, _, _, _) = event.event {
                stage != RunStage.evaluate.rawValue
            } else {
                false
            }
        }
    }
}
