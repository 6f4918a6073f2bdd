import DMDConfiguration
import DMDDiffusion
import DMDJobs
import DMDModels
import DMDRuns
import DMDTraining
import Testing

struct StagePlanTests {
    private func names(
        upTo last: RunStage? = nil, _ change: (inout RunConfiguration) -> Void = { _ in }
    ) -> [String] {
        var configuration = RunConfiguration(name: "test")
        change(&configuration)
        return StagePlan(configuration, upTo: last).names
    }

    @Test("There is a stage for the imitation only if it has steps")
    func imitation() {
        #expect(names() == ["teacher", "classifier", "distil", "evaluate"])
        #expect(names { $0.imitate.steps = 1 } == ["teacher", "classifier", "imitate", "distil", "evaluate"])
    }

    @Test("A probe evaluates nothing, and so trains no classifier")
    func probe() {
        #expect(names { $0.run.stopAfter = 5 } == ["teacher", "distil"])
    }

    @Test("An autoencoder needs a stage that makes latents, and captions need no classifier")
    func captions() {
        let change: (inout RunConfiguration) -> Void = {
            ($0.data.autoencoder, $0.network.textChannels) = ("taef2", 32)
        }
        #expect(names(change) == ["prepare", "teacher", "distil", "evaluate"])
        #expect(names(upTo: .prepare, change) == ["prepare"])
    }

    @Test("Folders of stages are in the order of the run, and unknown ones come last")
    func order() {
        #expect(
            RunStage.inOrder(["old", "distil", "classifier", "teacher", "a"])
                == ["teacher", "classifier", "distil", "a", "old"])
    }

    @Test("A run may end after any stage")
    func last() {
        #expect(names(upTo: .imitate) { $0.imitate.steps = 1 } == ["teacher", "classifier", "imitate"])
        #expect(names(upTo: .teacher) == ["teacher"])
        #expect(names(upTo: .evaluate) == names())
    }

    @Test("A run cannot end after a stage that it does not have")
    func lastIsThere() throws {
        let plan = StagePlan(RunConfiguration(name: "test"))
        try plan.checkContains(nil)
        try plan.checkContains(.teacher)
        #expect(throws: ConfigurationError.self) { try plan.checkContains(.imitate) }
    }
}
