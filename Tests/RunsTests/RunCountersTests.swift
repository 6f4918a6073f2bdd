import DMDCoordination
import DMDRuns
import Testing

@Suite final class RunCountersTests {
    private var counters = RunCounters()

    @Test("A step counts once for each network it updates")
    func networks() {
        counters.note(.stepsCompleted(launchNumber: 1, stage: "teacher", firstStep: 0, kinds: [.single, .single]))
        counters.note(
            .stepsCompleted(
                launchNumber: 1, stage: "distil", firstStep: 0, kinds: [.criticAndStudent, .criticOnly, .criticOnly]))
        #expect(counters.steps == ["teacher": 2, "critic": 3, "student": 1])
    }

    @Test("Steps that are done again after a restart count as repeated, and new steps do not")
    func repeated() {
        counters.note(
            .stepsCompleted(
                launchNumber: 1, stage: "distil", firstStep: 0, kinds: .init(repeating: .criticOnly, count: 10)))
        counters.note(
            .stepsCompleted(
                launchNumber: 2, stage: "distil", firstStep: 6, kinds: .init(repeating: .criticOnly, count: 5)))
        counters.note(.stepsCompleted(launchNumber: 2, stage: "distil", firstStep: 11, kinds: [.criticOnly]))
        #expect(counters.repeatedSteps == 4)
    }

    @Test("Launches, checkpoints and losses are counted")
    func events() {
        for launchNumber in 1...3 { counters.note(.event(launchNumber: launchNumber, .launchStarted(ranks: 2))) }
        counters.note(.checkpointCommitted(stage: "distil", step: 5, path: "p", manifestSHA256: "s"))
        let failure = RunEvent.workerFailed(rank: 0, reason: "", exitCode: 1)
        for event in [
            .checkpointFailed(stage: "distil", step: 5, reason: ""), .rankLost(rank: 0, reason: "", silentSeconds: 0),
            failure, failure, .notice(text: ""),
        ] {
            counters.note(.event(launchNumber: 1, event))
        }
        #expect(counters.launches == 3 && counters.checkpoints == 1 && counters.failedCheckpoints == 1)
        #expect(counters.lostRanks == 1 && counters.failedWorkers == 2)
    }

    @Test("A rank whose death mpirun notices counts once, and a change of hosts does not")
    func killedRank() {
        var counters = RunCounters()
        let reasons: [[RunEvent]] = [[], [.resize(reason: "")], [.rankLost(rank: 1, reason: "", silentSeconds: 1)], []]
        for event in reasons.flatMap({ [.launchStarted(ranks: 2), .ranksComplete] + $0 }) {
            counters.note(.event(launchNumber: 1, event))
        }
        #expect(counters.lostRanks == 2)
    }
}
