import DMDCoordination
import Foundation
import Testing

@testable import DMDRuns

@Suite struct PostmortemTests {
    /// An event so many seconds after midnight, from its row in the journal.
    private func event(_ second: Double, _ launch: Int, _ kind: String, _ detail: [String: String] = [:]) throws
        -> RecordedEvent
    {
        let whole = Int(second)
        let time = String(
            format: "2026-01-01T00:%02d:%02d.%03dZ", whole / 60, whole % 60,
            Int(((second - Double(whole)) * 1000).rounded()))
        let json = String(decoding: try JSONEncoder().encode(detail), as: UTF8.self)
        return try #require(
            RecordedEvent(EventRecord(timeUTC: time, launchNumber: launch, kind: kind, detail: json)))
    }

    private func launchNumber(_ number: Int, ended: Bool, cause: String?) throws -> LaunchEntry {
        let journal = try Journal.writing(path: NSTemporaryDirectory() + "story-\(UUID().uuidString).sqlite")
        try journal.recordLaunchStart(number, ranks: 4)
        if ended { try journal.recordLaunchEnd(number, cause: cause ?? "") }
        return try #require(try journal.launches().first)
    }

    /// Launch 1 trains from 3 s on, is at step 40 when rank 2 is found silent at 30 s, and gone at 31 s. Launch 2 begins
    /// at step 25, works from 35 s on, and is at step 40 at 38 s.
    private func events() throws -> [RecordedEvent] {
        [
            try event(0, 1, "launch_started", ["ranks": "4"]), try event(2, 1, "ranks_complete"),
            try event(2.5, 1, "stage_begun", ["stage": "teacher", "step": "0"]),
            try event(3, 1, "first_step", ["redone": "false"]),
            try event(30, 1, "rank_lost", ["silent_seconds": "10"]),
            try event(30.5, 1, "worker_failed", ["rank": "0", "reason": "no answer"]),
            try event(31, 1, "launch_ended", ["step": "40", "silent_seconds": "11"]),
            try event(31, 2, "launch_started", ["ranks": "4"]), try event(33, 2, "ranks_complete"),
            try event(34, 2, "stage_begun", ["stage": "teacher", "step": "25"]),
            try event(35, 2, "first_step", ["redone": "true"]), try event(38, 2, "caught_up"),
        ]
    }

    @Test(
        "The first cause is not among its consequences", arguments: ["rank 0: no answer", "rank 0 on node7: no answer"])
    func firstCause(cause: String) throws {
        let launches = [try launchNumber(1, ended: true, cause: cause)]
        let story = try #require(Postmortem(of: 1, launches: launches, events: try events(), now: Date()))
        #expect(story.collateral.isEmpty)
    }

    @Test("An outage lasts from the last progress until the next launch has come as far")
    func outage() throws {
        let launches = [
            try launchNumber(1, ended: true, cause: "rank 2 has been silent for 10 s"),
            try launchNumber(2, ended: false, cause: nil),
        ]
        let now = Date(timeIntervalSince1970: try event(48, 2, "now").time)
        let story = try #require(Postmortem(of: 1, launches: launches, events: try events(), now: now))

        #expect(story.cause == "rank 2 has been silent for 10 s")
        #expect(story.collateral == ["rank 0: no answer"])
        #expect(story.stepsCompleted == 40 && story.nextStartedAt == 25 && story.stepsLost == 15)
        #expect(story.isRecovered && story.recoveredBy == 2)
        #expect(story.ending == .failed && story.runEnding == .open && story.failedLaunches == [1])
        let expected = ["detect": 10.0, "stop": 1, "wait": 0, "launch": 2, "load": 2, "redo": 3]
        #expect(story.outageSeconds.keys.sorted() == expected.keys.sorted())
        for (activity, seconds) in expected {
            // Times are written to the millisecond.
            #expect(abs((story.outageSeconds[activity] ?? 0) - seconds) < 0.002, "\(activity)")
        }
        // Kept: 17 s before the silence, 10 s after catching up, of 48.
        #expect(abs(story.goodput - 27.0 / 48) < 0.001)
    }

    @Test("A launch that ended well has no outage, and one that does not exist has no story")
    func noOutage() throws {
        let events = [
            try event(0, 1, "launch_started"), try event(3, 1, "first_step", ["redone": "false"]),
            try event(9, 1, "finished"), try event(10, 1, "launch_ended", ["step": "5"]),
            try event(10, 1, "run_ended", ["status": "0", "message": "finished"]),
        ]
        let launches = [try launchNumber(1, ended: true, cause: "finished")]
        let story = try #require(Postmortem(of: 1, launches: launches, events: events, now: nil))
        #expect(story.outageSeconds.isEmpty && story.isRecovered && story.recoveredBy == nil)
        #expect(story.ending == .finished && story.runEnding == .finished && story.failedLaunches.isEmpty)
        #expect(Postmortem(of: 2, launches: launches, events: events, now: nil) == nil)
    }

    @Test("Standstills and deaths that the run survived are named, in the order of events")
    func standstills() throws {
        let events = [
            try event(0, 1, "launch_started"),
            try event(5, 1, "process_woken", ["process": "mpirun", "seconds": "3.02"]),
            try event(9, 1, "stood_still", ["process": "the coordinator", "seconds": "3.4"]),
        ]
        let launches = [try launchNumber(1, ended: false, cause: nil)]
        let story = try #require(Postmortem(of: 1, launches: launches, events: events, now: nil))
        #expect(story.standstills == ["mpirun for 3 s", "the coordinator for 3 s"])
    }

    @Test("If nobody saw the end of a launch, it counts neither as live nor as free of failures")
    func unseen() throws {
        let events = [
            try event(0, 1, "launch_started"), try event(3, 1, "first_step", ["redone": "false"]),
            try event(9, 1, "checkpoint_committed", ["stage": "teacher", "step": "5"]),
        ]
        let launches = [try launchNumber(1, ended: false, cause: nil)]
        let dead = try #require(Postmortem(of: 1, launches: launches, events: events, now: nil))
        #expect(dead.ending == .unseen && dead.runEnding == .unseen && dead.failedLaunches == [1])
        #expect(dead.lastHeard == events[2].timeUTC)
        let now = Date(timeIntervalSince1970: try event(12, 1, "now").time)
        let alive = try #require(Postmortem(of: 1, launches: launches, events: events, now: now))
        #expect(alive.ending == .open && alive.runEnding == .open)
    }

    @Test("Only the last launch of a live run can be live, even if earlier ones have no end")
    func withoutEnd() throws {
        let journal = try Journal.writing(path: NSTemporaryDirectory() + "story-\(UUID().uuidString).sqlite")
        for launch in 1...3 { try journal.recordLaunchStart(launch, ranks: 4) }
        try journal.recordLaunchEnd(2, cause: "rank 1 was killed by signal 9")
        let launches = try journal.launches()
        let live = LaunchOutcome.all(of: launches, events: [], isLive: true)
        #expect(live.map(\.ending) == [.unseen, .failed, .open] && live.map(\.launch) == [1, 2, 3])
        let over = LaunchOutcome.all(of: launches, events: [], isLive: false)
        #expect(over.map(\.ending) == [.unseen, .failed, .unseen])
    }

    @Test("The story tells whether a launch reached its goal, was stopped, was resized or failed")
    func endings() throws {
        let cause = "rank 1 was killed by signal 9"
        let cases: [(cause: String?, events: [(String, [String: String])], LaunchOutcome)] = [
            (nil, [], .open),
            ("finished", [("finished", [:]), ("run_ended", ["status": "0", "message": "finished"])], .finished),
            (
                "stopped, state is saved", [("run_ended", ["status": "0", "message": "stopped, state is saved"])],
                .stopped
            ),
            (
                "stopped, state is saved", [("run_ended", ["status": "75", "message": "stopped, state is saved"])],
                .stopped
            ),
            (
                "stopped, but the last save failed: " + cause,
                [("run_ended", ["status": "75", "message": "stopped, but the last save failed: " + cause])], .failed
            ),
            ("more hosts", [("resize", ["reason": "more hosts"])], .resized),
            (cause, [("resize", ["reason": "more hosts"])], .failed),
            (cause, [], .failed),
            // Stopped before the next launch.
            (cause, [("run_ended", ["status": "0", "message": "stopped"])], .failed),
            // No launch was possible, so none has ended.
            (nil, [("run_ended", ["status": "69", "message": "no mpirun"])], .failed),
        ]
        for (cause, events, ending) in cases {
            let record = try launchNumber(1, ended: cause != nil, cause: cause)
            let events = try events.map { try event(5, 1, $0.0, $0.1) }
            #expect(LaunchOutcome(of: record, events: events) == ending, "\(cause ?? "no cause"), \(events)")
        }
    }

    @Test("If a journal lacks the end of its last launch, it still has everything to go on with it")
    func liveLaunch() throws {
        let journal = try Journal.writing(path: NSTemporaryDirectory() + "live-\(UUID().uuidString).sqlite")
        let stage = StageDeclaration(
            name: "distil", index: 1, count: 2, goal: .studentUpdates(count: 10, ratio: 5), startStep: 10,
            checkpointInterval: 10, windowSteps: 4, batch: 8, epochSamples: 100)
        let window = PlanWindow(stage: "distil", firstStep: 10, kinds: [.criticAndStudent, .criticOnly])
        let entries: [JournalEntry] = [
            .event(launchNumber: 3, .launchStarted(ranks: 2, hosts: "a:2", restartsUsed: 2)),
            .event(launchNumber: 3, .ranksComplete),
            .event(launchNumber: 3, .stageBegun(stage, totalSteps: 50)), .planGranted(launchNumber: 3, window: window),
            .stepsCompleted(launchNumber: 3, stage: "distil", firstStep: 10, kinds: [.criticAndStudent]),
            .event(launchNumber: 3, .saveAsked(stage: "distil", step: 13)),
            .event(launchNumber: 3, .stopAsked(by: .signal)),
        ]
        for entry in entries { try journal.record(entry) }
        let placement = RankPlacement(hosts: [HostSlots(name: "a", slots: 2)])
        let launch = try journal.liveLaunch(3, on: placement)

        #expect(launch.isComplete && !launch.isFinished)
        #expect(launch.stage == stage)
        #expect(launch.windows == [window] && launch.everGrantedEnd == 12 && launch.step == 11)
        #expect(launch.savesAsked == [13])
        #expect(launch.stopCause == .signal)
        #expect(launch.restartsUsed == 2)
        #expect(try journal.stepsOutOfSequence().map(\.step) == [10], "steps 0 to 9 are missing")
    }

    @Test("A new coordinator knows the newest existing checkpoint and its time")
    func newestCheckpoint() throws {
        let journal = try Journal.writing(path: NSTemporaryDirectory() + "newest-\(UUID().uuidString).sqlite")
        func newest(after event: RunEvent) throws -> String? {
            try journal.record(.event(launchNumber: 1, event))
            let checkpoint = try journal.history().checkpoints.newest(at: monotonicSeconds())
            // The journal's times have milliseconds; the machine may be busy.
            if let checkpoint { #expect(abs(checkpoint.ageSeconds) < 30) }
            return checkpoint.map { "\($0.stage) \($0.step)" }
        }
        func begun(_ stage: String, _ step: Int) -> RunEvent {
            .stageBegun(stage: stage, step: step, steps: 9, index: 0, count: 2, declaration: nil)
        }
        func committed(_ stage: String, _ step: Int) -> RunEvent {
            .checkpointCommitted(stage: stage, step: step, place: "run folder")
        }
        #expect(try newest(after: begun("teacher", 0)) == nil)
        #expect(try newest(after: committed("teacher", 8)) == "teacher 8")
        #expect(try newest(after: begun("distil", 0)) == "teacher 8")
        #expect(try newest(after: committed("distil", 4)) == "distil 4")
        #expect(try newest(after: committed("distil", 6)) == "distil 6")
        // The next launch found that of step 6 damaged.
        #expect(try newest(after: begun("distil", 4)) == "distil 4")
        #expect(try newest(after: .rolledBack(stage: "distil", toStep: 0, withdrawn: "4")) == "teacher 8")
    }
}
