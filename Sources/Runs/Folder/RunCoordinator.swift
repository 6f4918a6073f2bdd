package import DMDCoordination
import DMDFiles
import Foundation

/// A coordinator with the journal and the folder of its run. It carries out what the state machine decides about them.
/// The caller deals with messages and processes.
package struct RunCoordinator {
    package private(set) var state: Coordinator
    package var counters = RunCounters()
    private let folder: OwnedRunFolder
    private var journal: PatientJournal
    private var curves: TensorBoardCurves
    /// Removes outdated checkpoints, after one publication at a time.
    private let retention = DispatchQueue(label: "retention", qos: .utility)
    /// True once the last stage is complete.
    private var isComplete = false
    private let log: @Sendable (String) -> Void
    private let tell: @Sendable (Note) -> Void
    private let post: @Sendable (Coordinator.Event) -> Void

    /// `log` receives lines for the log, and `tell` those that the user must see too. `post` receives events from other
    /// threads: pass them to `handle`.
    package init(
        _ state: Coordinator, owning folder: OwnedRunFolder, journal: Journal,
        log: @escaping @Sendable (String) -> Void,
        tell: @escaping @Sendable (Note) -> Void, post: @escaping @Sendable (Coordinator.Event) -> Void
    ) {
        (self.state, self.folder, self.journal) = (state, folder, PatientJournal(journal))
        (self.log, self.tell, self.post) = (log, tell, post)
        curves = TensorBoardCurves(folder.layout)
    }

    /// Handles an event, and returns the effects that are left to the caller. The journal gets its entries first.
    package mutating func handle(_ event: Coordinator.Event, at now: Double) throws -> [Coordinator.ProgramEffect] {
        var rest: [Coordinator.ProgramEffect] = []
        for effect in state.handle(event, at: now) {
            switch effect {
            case .publish(let checkpoint, let launchNumber): publish(checkpoint, launchNumber: launchNumber)
            case .giveUp(let checkpoint, let launchNumber, let reason):
                giveUp(checkpoint, launchNumber: launchNumber, reason: reason)
            case .removeOutdated(let checkpoint, let launchNumber):
                removeOutdated(after: checkpoint, launchNumber: launchNumber)
            case .withdraw(let stage, let step): try withdraw(stage: stage, after: step)
            case .record(let entry):
                counters.note(entry)
                switch entry {
                // Either event shows that the start of the run has succeeded.
                case .event(_, .stageBegun): recordSettings()
                case .event(_, .finished):
                    recordSettings()
                    isComplete = true
                case .checkpointCommitted(let stage, let step, _, _):
                    try folder.layout.checkpoints(of: stage).reach(
                        .journal, step: step, launchNumber: state.launchNumber)
                default: break
                }
                try record(entry)
            case .log(let line): log(line)
            case .announce(let line, let isRoutine): tell(Note(line, isRoutine: isRoutine))
            case .program(let effect): rest.append(effect)
            }
        }
        return rest
    }

    /// After the last stage, returns when the outdated checkpoints are removed. A run that was stopped does not wait: its next
    /// start removes them, and a batch system may reclaim the machine soon.
    package func finish() {
        guard isComplete else { return }
        retention.sync {}
        // A stage that an earlier start completed has had no publication since.
        for stage in RunStage.allCases {
            do {
                try folder.layout.checkpoints(of: stage.rawValue).completeInterruptedRemovals()
            } catch {
                tell("cannot remove older checkpoints: \(error)")
            }
        }
    }

    /// A full disk delays this until the next stage.
    private func recordSettings() {
        do {
            try folder.recordSettings()
        } catch {
            tell("\(folder.layout.configuration) keeps the old settings: \(error)")
        }
    }

    /// A full disk delays the journal; it does not end the run.
    private mutating func record(_ entry: JournalEntry) throws {
        do {
            try curves.note(entry) { [state] in state.status(at: monotonicSeconds()) }
        } catch {
            tell("\(folder.layout.tensorBoard) gets no more curves of this stage: \(error.localizedDescription)")
        }
        switch try journal.record(entry) {
        case .written, .waits: break
        case .beginsToWait(let reason): tell("\(reason); training goes on, and the journal is written later")
        case .caughtUp(let count): tell("the journal can be written again, and has the \(count) entries that waited")
        }
    }

    private mutating func withdraw(stage: String, after step: Int) throws {
        let withdrawn: [Int]
        let remaining: Int?
        do {
            withdrawn = try folder.layout.withdraw(stage: stage, after: step)
            remaining = try folder.layout.checkpoints(of: stage).publishedSteps().first
        } catch {
            return tell("cannot set aside the checkpoints of \(stage) after step \(step): \(error)")
        }
        let event = RunEvent.rolledBack(
            stage: stage, toStep: remaining ?? 0, withdrawn: withdrawn.map(String.init).joined(separator: " "))
        try record(.event(launchNumber: state.launchNumber, event))
        for step in withdrawn {
            tell("checkpoint \(stage) step \(step) was set aside, because training had already collapsed")
        }
        tell("rolled back to \(remaining.map { "\(stage) step \($0)" } ?? "the beginning of \(stage)")")
    }

    private func store(of checkpoint: PreparedCheckpoint) -> CheckpointStore {
        folder.checkpoints(of: checkpoint.stage, onNodes: checkpoint.isOnNodes)
    }

    /// Hashing and flushing take long, so another thread does it.
    private func publish(_ checkpoint: PreparedCheckpoint, launchNumber: Int) {
        let (store, post) = (store(of: checkpoint), self.post)
        Thread.detachNewThread {
            do {
                let committed = try store.publishOrAbandon(step: checkpoint.step, launchNumber: launchNumber)
                post(
                    .published(
                        checkpoint, launchNumber: launchNumber, path: committed.folder,
                        manifestSHA256: committed.manifestSHA256))
            } catch {
                post(.publishFailed(checkpoint, launchNumber: launchNumber, reason: "\(error)"))
            }
        }
    }

    /// Applies the store's policy after a checkpoint is published and in the journal. It first reads and hashes the
    /// checkpoints that stay, which takes long, and tells of each that is damaged. If the removal fails, the next
    /// publication tries again.
    private func removeOutdated(after checkpoint: PreparedCheckpoint, launchNumber: Int) {
        let (store, tell) = (store(of: checkpoint), self.tell)
        retention.async {
            do {
                let damaged = try store.removeOutdated(after: checkpoint.step, launchNumber: launchNumber)
                for rejected in damaged { tell("\(rejected)") }
            } catch {
                tell("cannot remove older checkpoints: \(error)")
            }
        }
    }

    private func giveUp(_ checkpoint: PreparedCheckpoint, launchNumber: Int, reason: String) {
        let (store, post) = (store(of: checkpoint), self.post)
        Thread.detachNewThread {
            // If this fails, the next save removes the files, but then the steps wait for it.
            try? store.abandon(store.saveInProgress(step: checkpoint.step, launchNumber: launchNumber))
            post(.publishFailed(checkpoint, launchNumber: launchNumber, reason: reason))
        }
    }
}
