import DMDCoordination
import DMDFiles
import DMDRuns
import DMDTrainingTestSupport
import Foundation
import Testing

@testable import DMDTraining

@Suite struct InProcessControlTests {
    private let run = TemporaryRun()

    private func stage(start: Int = 0) -> StageDeclaration {
        StageDeclaration(
            name: "distil", index: 0, count: 1, goal: .studentUpdates(count: 2, ratio: 3), startStep: start,
            checkpointInterval: 0, windowSteps: 4)
    }

    @Test("A run without a coordinator keeps the same journal, with plans, steps, metrics and launches")
    func journal() throws {
        let control = try InProcessControl(owning: run.owned(), rankCount: 1)
        try control.beginStage(stage())
        var step = 0
        var isOver = false
        while !isOver {
            let window = try control.window(stage: "distil", from: step)
            for _ in window.kinds {
                step += 1
                control.report(
                    ProgressReport(
                        stage: "distil", step: step, totalSteps: 6, phase: .training, metrics: [("loss", Double(step))],
                        images: 8))
            }
            isOver = window.finishesStage
        }
        try control.stageFinished("distil", step: step)
        try control.leave(.finished)

        let journal = try Journal.reading(path: run.layout.journal)
        #expect(try journal.studentSteps(stage: "distil") == [0, 3])
        #expect(try journal.completedSteps(stage: "distil") == 6)
        #expect(try journal.metric("loss", stage: "distil").map(\.value) == [1, 2, 3, 4, 5, 6])
        let launches = try journal.launches()
        #expect(launches.map(\.cause) == ["finished"])
        #expect(try launches.map { LaunchOutcome(of: $0, events: try journal.runEvents()) } == [.finished])
        #expect(try journal.plans().flatMap(\.window.kinds).count == 6)
    }

    @Test("Launches go on where the last process left off, and the ratio's history is kept")
    func secondProcess() throws {
        do {
            let control = try InProcessControl(owning: run.owned(), rankCount: 1)
            #expect(control.launchNumber == 1)
            try control.beginStage(stage())
        }
        let control = try InProcessControl(owning: run.owned(), rankCount: 1)
        #expect(control.launchNumber == 2)
        let ratios = try Journal.reading(path: run.layout.journal).ratioSchedules()
        #expect(ratios == ["distil": RatioSchedule(ratio: 3)])
    }

    @Test("A checkpoint that lacks a shard is refused in one line, and nothing is published")
    func incompleteCheckpoint() throws {
        let control = try InProcessControl(owning: run.owned(), rankCount: 1)
        try control.beginPublishing(PreparedCheckpoint(stage: "distil", step: 5))
        let error = #expect(throws: ControlError.self) { try control.awaitPublication() }
        #expect(error?.description.contains("\n") == false)
        let journal = try Journal.reading(path: run.layout.journal)
        #expect(try journal.checkpoints().isEmpty)
        #expect(try journal.events().last?.kind == "checkpoint_failed")
        #expect(try control.hasPublished(), "it is over")
    }

    @Test("A window that does not follow the last one is refused")
    func wrongStep() throws {
        let control = try InProcessControl(owning: run.owned(), rankCount: 1)
        try control.beginStage(stage())
        #expect(throws: ControlError.self) { try control.window(stage: "distil", from: 2) }
        #expect(throws: ControlError.self) { try control.window(stage: "teacher", from: 0) }
    }

    @Test("A failure also ends the run in the journal, with its status, and does not count as a restart")
    func failure() throws {
        let control = try InProcessControl(owning: run.owned(), rankCount: 2)
        try control.beginStage(stage())
        control.failed(.badData, reason: "the data are damaged")
        let journal = try Journal.reading(path: run.layout.journal)
        #expect(try journal.launches().map(\.cause) == ["rank 0: the data are damaged"])
        let events = try journal.events()
        #expect(events.contains { $0.kind == "ranks_complete" })
        let ending = try #require(events.last { $0.kind == "run_ended" })
        #expect(ending.particulars["status"] == "\(ExitStatus.badData.rawValue)")
    }

    @Test("A loss that is not a number ends the run as collapsed, and it goes back to its last good state")
    func collapse() throws {
        let control = try InProcessControl(owning: run.owned(), rankCount: 1)
        try control.beginStage(stage())
        _ = try control.window(stage: "distil", from: 0)
        control.report(
            ProgressReport(stage: "distil", step: 1, totalSteps: 6, phase: .training, metrics: [("loss", .nan)]))
        let error = #expect(throws: ControlError.self) { try control.window(stage: "distil", from: 4) }
        #expect(error?.exitStatus == .collapsed && error?.description.contains("loss is nan") == true)
        control.failed(.collapsed, reason: "\(error?.description ?? "")")
        let journal = try Journal.reading(path: run.layout.journal)
        let kinds = ["collapsed", "rolled_back", "launch_ended", "run_ended"]
        #expect(try journal.events().map(\.kind).filter(kinds.contains) == kinds)
        #expect(try journal.launches().map(\.cause) == [error?.description])
    }
}
