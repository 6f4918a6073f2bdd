import DMDDiffusion
import DMDTraining
import Testing

struct DoubtTests {
    @Test("A shortened run is told that its averages still hold the first weights, and the advice cures it")
    func averages() {
        var configuration = RunConfiguration(name: "short")
        #expect(configuration.doubts.isEmpty)
        (configuration.distil.studentUpdates, configuration.distil.emaDecay) = (80, 0.98)
        (configuration.teacher.steps, configuration.teacher.batch) = (500, 64)
        configuration.teacher.emaHalfLifeImages = 16_000
        #expect(
            configuration.doubts.map(\.fact) == [
                "after 500 steps, the teacher's average is 25% untrained weights",
                "after 80 updates, the student's average is 20% undistilled weights",
            ])
        #expect(zip(configuration.doubts, ["to 3200 or", "to 0.91"]).allSatisfy { $0.advice.contains($1) })
        (configuration.teacher.emaHalfLifeImages, configuration.distil.emaDecay) = (3200, 0.912)
        #expect(configuration.doubts.isEmpty)
        (configuration.distil.emaDecay, configuration.evaluate.student) = (0.98, .raw)
        #expect(configuration.doubts.isEmpty)
    }

    @Test("A condition in another unit is named, and one at the edge of the data is not")
    func conditions() {
        let ranges = ConditionRanges([[1003, -1, 0], [99_000, 1, 1]], names: ["energy", "place"], widths: [1, 2])
        #expect(ranges.doubt(about: [1000, -1, 0]) == nil && ranges.doubt(about: [100_000, 0, 1]) == nil)
        #expect(ranges.doubt(about: [20, 0, 0]) == "the data have energy from about 1003 to 99000, not 20.0")
        #expect(ranges.doubt(about: [2000, 0, -0.5])?.contains("place[1] from about 0 to 1.00") == true)
        #expect(ConditionRanges([[], []], names: [], widths: []).text == nil)
    }
}
