import DMDCoordination
import Foundation
import Testing

@testable import DMDRuns

@Suite struct RunEventTests {
    private static let stage = StageDeclaration(
        name: "distil", index: 1, count: 2, goal: .studentUpdates(count: 1000, ratio: 3), checkpointInterval: 1000,
        windowSteps: 32, stopAfter: 20, batch: 1024, epochSamples: 10_000)

    /// Every event, and its row as people and scripts know it: `kind`, then the values of `detail`.
    private static let rows: [(event: RunEvent, kind: String, detail: [String: String])] = [
        (
            .launchStarted(ranks: 2, hosts: "a:1,b:1", restartsUsed: 1), "launch_started",
            ["ranks": "2", "hosts": "a:1,b:1", "restarts_used": "1"]
        ),
        (.launchStarted(ranks: 2), "launch_started", ["ranks": "2", "restarts_used": "0"]),
        (.ranksComplete, "ranks_complete", [:]),
        (
            .firstStep(stage: "distil", step: 1, redone: true), "first_step",
            ["stage": "distil", "step": "1", "redone": "true"]
        ),
        (.caughtUp(stage: "distil", step: 5), "caught_up", ["stage": "distil", "step": "5"]),
        (
            .rankLost(rank: 1, reason: "rank 1 is \"silent\"", silentSeconds: 10.25), "rank_lost",
            ["rank": "1", "reason": "rank 1 is \"silent\"", "silent_seconds": "10.25"]
        ),
        (
            .workerFailed(rank: 1, reason: "12", exitCode: 65), "worker_failed",
            ["rank": "1", "reason": "12", "exit_code": "65"]
        ),
        (
            .launchEnded(cause: "finished", silentSeconds: 0.5, step: 20), "launch_ended",
            ["cause": "finished", "silent_seconds": "0.5", "step": "20"]
        ),
        (.resize(reason: "more hosts"), "resize", ["reason": "more hosts"]),
        (.hostsUnknown(reason: "no file"), "hosts_unknown", ["reason": "no file"]),
        (.coordinatorResumed, "coordinator_resumed", [:]),
        (.processWoken(process: "mpirun", seconds: 3.5), "process_woken", ["process": "mpirun", "seconds": "3.5"]),
        (
            .stoodStill(process: "the coordinator", seconds: 3.5), "stood_still",
            ["process": "the coordinator", "seconds": "3.5"]
        ),
        (
            .stageBegun(stage, totalSteps: 20), "stage_begun",
            [
                "stage": "distil", "step": "0", "steps": "20", "index": "1", "count": "2",
                "declaration": #"{"batch":1024,"checkpointInterval":1000,"count":2,"epochSamples":10000,"#
                    + #""goal":{"studentUpdates":{"count":1000,"criticWarmup":0,"ratio":3}},"index":1,"#
                    + #""maximumStallShare":0,"name":"distil","startStep":0,"stopAfter":20,"windowSteps":32}"#,
            ]
        ),
        (.stageFinished(stage: "distil", step: 20), "stage_finished", ["stage": "distil", "step": "20"]),
        (.finished, "finished", [:]),
        (
            .runEnded(status: .stoppedResumable, message: "stopped"), "run_ended",
            ["status": "75", "message": "stopped"]
        ),
        (
            .checkpointCommitted(stage: "distil", step: 20, place: "run folder"), "checkpoint_committed",
            ["stage": "distil", "step": "20", "place": "run folder"]
        ),
        (
            .checkpointFailed(stage: "distil", step: 20, reason: "no room"), "checkpoint_failed",
            ["stage": "distil", "step": "20", "reason": "no room"]
        ),
        (
            .savesSpaced(stage: "distil", interval: 40, before: 10, stallSeconds: 1.5, stepsPerSecond: 4.5),
            "saves_spaced",
            [
                "stage": "distil", "interval": "40", "before": "10", "stall_seconds": "1.5", "steps_per_second": "4.5",
            ]
        ),
        (
            .collapsed(stage: "distil", step: 9, cause: "loss is nan", lastSoundStep: 8, studentUpdates: 3),
            "collapsed",
            ["stage": "distil", "step": "9", "cause": "loss is nan", "last_sound_step": "8", "student_updates": "3"]
        ),
        (.ratesLowered(stage: "distil", setbacks: 2), "rates_lowered", ["stage": "distil", "setbacks": "2"]),
        (
            .rolledBack(stage: "distil", toStep: 4, withdrawn: "8 6"), "rolled_back",
            ["stage": "distil", "to_step": "4", "withdrawn": "8 6"]
        ),
        (
            .health(stage: "distil", step: 9, grade: .unhealthy, verdict: "dark"), "health",
            ["stage": "distil", "step": "9", "grade": "unhealthy", "verdict": "dark"]
        ),
        (
            .ratioDecided(
                stage: "distil", step: 64, steps: 128, from: 1, ratio: 2, reason: "it swings", studentUpdates: 32,
                measuredSteps: "0-63", criticLag: -0.25, brightnessSwing: .infinity, earlierBrightnessSwing: nil),
            "ratio_decided",
            [
                "stage": "distil", "step": "64", "steps": "128", "from": "1", "ratio": "2", "reason": "it swings",
                "student_updates": "32", "measured_steps": "0-63", "critic_lag": "-0.25", "brightness_swing": "inf",
            ]
        ),
        (
            .ratioSet(stage: "distil", step: 64, steps: 128, ratio: 2), "ratio_set",
            ["stage": "distil", "step": "64", "steps": "128", "ratio": "2"]
        ),
        (.saveAsked(stage: "distil", step: 64), "save_asked", ["stage": "distil", "step": "64"]),
        (.stopAsked(by: .signal), "stop_asked", ["by": "signal"]),
        (.notice(text: "the disk is slow"), "notice", ["text": "the disk is slow"]),
    ]

    @Test("Events are written as the documented rows, and rows of earlier versions can be read")
    func rows() throws {
        let journal = try Journal.writing(path: NSTemporaryDirectory() + "events-\(UUID().uuidString).sqlite")
        for (event, kind, detail) in Self.rows {
            try journal.recordEvent(launchNumber: 1, kind: kind, detail: detail)
            try journal.record(.event(launchNumber: 2, event))
        }
        let (written, read) = (try journal.events(), try journal.runEvents())
        for (index, row) in Self.rows.enumerated() {
            let (old, new) = (2 * index, 2 * index + 1)
            #expect(written[new].kind == row.kind && written[new].particulars == row.detail)
            #expect(read[old].event == row.event && read[new].event == row.event)
        }
    }

    @Test("A row with missing or unknown values still gives the others")
    func incomplete() throws {
        func event(_ kind: String, _ detail: String) -> RunEvent? {
            RecordedEvent(
                EventRecord(timeUTC: "2026-01-01T00:00:00.000Z", launchNumber: 1, kind: kind, detail: detail)
            )?.event
        }
        #expect(event("launch_ended", #"{"step":"5"}"#) == .launchEnded(cause: "", step: 5))
        #expect(
            event("stage_begun", #"{"stage":"teacher","step":"5","declaration":"{\"name\":\"teacher\"}"}"#)
                == .stageBegun(stage: "teacher", step: 5, steps: 0, index: 0, count: 0, declaration: nil))
        #expect(event("invented_later", "{}") == nil)
    }
}
