import DMDConfiguration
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
                "after 500 steps, the teacher's moving average is 25% untrained weights",
                "after 80 updates, the student's moving average is 20% undistilled weights",
            ])
        #expect(zip(configuration.doubts, ["Images to 0", "emaDecay to 1"]).allSatisfy { $0.advice.contains($1) })
        (configuration.teacher.emaHalfLifeImages, configuration.distil.emaDecay) = (0, 1)
        #expect(configuration.doubts.isEmpty)
        (configuration.distil.emaDecay, configuration.evaluate.student) = (0.98, .raw)
        #expect(configuration.doubts.isEmpty)
        configuration.distil.ganShare = 18
        #expect(configuration.doubts.map(\.fact) == ["distil.ganShare has no effect"])
    }
}
