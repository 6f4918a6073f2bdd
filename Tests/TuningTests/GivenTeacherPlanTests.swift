import DMDConfiguration
import DMDDiffusion
import DMDRuns
import DMDTraining
import DMDTuning
import Testing

struct GivenTeacherPlanTests {
    private func batch(callSeconds: Double, minutes: Double) throws -> Int {
        var run = RunConfiguration(name: "")
        (run.launch.ranks, run.distil.batch, run.distil.microbatches) = (2, 16, 4)
        let cost = TeacherCost(secondsPerCall: callSeconds)
        run.distil.batch = cost.batch(of: run, seconds: 60 * minutes)
        try cost.check(run, seconds: 60 * minutes)
        return run.distil.batch
    }

    private func minutes(in error: CommandFailure) throws -> Double {
        try #require("\(error)".split(separator: " ").drop { $0 != "--minutes" }.compactMap { Double($0) }.first)
    }

    @Test("Too few minutes are refused with minutes that are accepted", arguments: [0.05, 0.2, 1, 30])
    func namedMinutes(callSeconds: Double) throws {
        let error = try #require(throws: CommandFailure.self) { try batch(callSeconds: callSeconds, minutes: 5) }
        let minutes = try minutes(in: error)
        #expect(try batch(callSeconds: callSeconds, minutes: minutes) == 8)
        #expect(try batch(callSeconds: callSeconds, minutes: 2 * minutes) == 16)
    }

    @Test("A plan with too few updates is refused, with minutes that allow for their timing")
    func slowUpdates() throws {
        var run = RunConfiguration(name: "")
        (run.launch.ranks, run.distil.batch, run.distil.microbatches) = (2, 8, 4)
        let cost = TeacherCost(secondsPerCall: 0.05)
        try cost.check(run, seconds: 900)
        run.distil.studentUpdates = 6
        let error = try #require(throws: CommandFailure.self) { try cost.check(planned: run, secondsPerUpdate: 20) }
        // 300 such updates take 100 minutes.
        #expect((100...200).contains(try minutes(in: error)))
        run.distil.studentUpdates = 120
        try cost.check(planned: run, secondsPerUpdate: 20)
    }

    @Test("A cheap teacher may be tried for any time")
    func cheapTeacher() throws { #expect(try batch(callSeconds: 0.005, minutes: 0.1) == 16) }

    @Test("A dearer sampler must be clearly nearer, or the first whose samples are finite")
    func nearestSampler() {
        let (usual, lucky, better): ([Double], [Double], [Double]) = ([5, 7, 6, 8], [6, 4, 7, 7], [4, 6.1, 5, 6.9])
        #expect(
            SamplerChoice.nearest([usual, lucky]) == 0 && SamplerChoice.nearest([usual, lucky, better, usual]) == 2)
        #expect(
            SamplerChoice.nearest([[5, 7, 600, 800], usual]) == 1
                && SamplerChoice.nearest([usual, [5, 7, 600, 800]]) == 0)
        let broken = usual.map { $0 * .infinity }
        #expect(SamplerChoice.nearest([broken, usual, broken]) == 1)
    }
}
