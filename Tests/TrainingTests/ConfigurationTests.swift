import DMDConfiguration
import DMDDiffusion
import DMDJobs
import DMDModels
import DMDRuns
import DMDTraining
import Foundation
import Testing

struct ConfigurationTests {
    private static let digitsPath = URL(fileURLWithPath: #filePath)
        .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
        .appending(path: "configs/digits.yaml").path

    private func parse(_ yaml: String, _ overrides: [String] = []) throws -> RunConfiguration {
        try RunConfiguration.parse(yaml: "run: {name: test}\n" + yaml, fileName: "x.yaml", overrides: overrides)
    }

    @Test("configs/digits.yaml has the default data and network, a discriminator, and no pairs")
    func digits() throws {
        let (digits, defaults) = (try RunConfiguration.load(path: Self.digitsPath), RunConfiguration(name: "digits"))
        #expect(digits.data == defaults.data && digits.network == defaults.network && digits.distil.usesGAN)
        #expect(StagePlan(digits).names == ["teacher", "classifier", "imitate", "distil", "evaluate"])
    }

    @Test("A call that is matched at a single noise level raises a doubt")
    func laterCall() throws {
        let calls = "distil: {studentSigmas: [80, 10], maxIndex: 600}"
        #expect(try parse(calls).doubts.contains { $0.fact.contains("one noise level only") })
        #expect(try parse(calls, ["distil.maxIndex=900"]).doubts.isEmpty)
    }

    @Test("Only the name is needed; the folder follows from it")
    func minimal() throws {
        #expect(try parse("").run.folder == "runs/test")
        #expect(try parse("", ["run.name=other"]).run.folder == "runs/other")
        #expect(try parse("", ["run.folder=/tmp/elsewhere"]).run.folder == "/tmp/elsewhere")
    }

    @Test("An override replaces the value of the file, and a later override an earlier one")
    func overrides() throws {
        let configuration = try parse(
            "distil: {ratio: 4}",
            ["distil.ratio=7", "distil.ratio=10", "network.channelMultipliers=[2, 4]", "teacher.learningRate=2e-3"])
        #expect(configuration.distil.ratio == 10)
        #expect(configuration.network.channelMultipliers == [2, 4])
        #expect(configuration.teacher.learningRate == 0.002)
    }

    @Test("A single value is a list of one")
    func singleValue() throws {
        let configuration = try parse(
            "data: {source: showers}\nnetwork: {type: mlp, channelMultipliers: [1], attentionResolutions: []}",
            ["distil.studentSigmas=2.5", "data.conditions=energy"])
        #expect(configuration.distil.studentSigmas == [2.5] && configuration.data.conditions == ["energy"])
    }

    @Test("An override replaces a faulty value of the file")
    func overrideCures() throws {
        #expect(try parse("distil: {ratio: zero}", ["distil.ratio=2"]).distil.ratio == 2)
    }

    @Test("No-break spaces from a web page count as spaces")
    func noBreakSpaces() throws {
        #expect(try parse("distil:\n\u{A0} ratio:\u{A0}4\n  minIndex: 3") == parse("distil: {ratio: 4, minIndex: 3}"))
    }

    @Test("A section without keys has no effect")
    func emptySection() throws {
        #expect(try parse("launch:\ndistil:") == parse(""))
    }

    @Test("Regression weight and learning rates follow the number of calls, unless they are set")
    func severalCalls() throws {
        func settings(_ yaml: String, _ overrides: String...) throws -> [Double] {
            let distil = try parse(yaml, overrides).distil
            return [distil.regressionWeight, distil.studentLearningRate, distil.criticLearningRate]
        }
        let automatic = "distil: {regressionWeight: auto, studentLearningRate: auto}"
        #expect(try settings(automatic) == [0.25, 4e-4, 8e-4])
        #expect(try settings(automatic, "distil.studentSigmas=[2.5, 0.8]") == [2, 2e-4, 4e-4])
        #expect(try settings("distil: {studentSigmas: [2.5, 0.8]}") == [0, 2e-4, 4e-4])
        #expect(
            try settings(automatic, "distil.studentLearningRate=1e-3", "distil.studentSigmas=[2.5, 0.8]")
                == [2, 1e-3, 4e-4])
        // A run records the numbers, so it continues with them whatever a later version recommends.
        let written = try parse(automatic, ["distil.studentSigmas=[2.5, 0.8]"]).yaml
        #expect(written.contains("regressionWeight: 2.0") && written.contains("studentLearningRate: 0.0002"))
    }

    @Test("A written configuration reads back equal, whatever its texts contain")
    func roundTrip() throws {
        var configuration = RunConfiguration(name: "round-trip")
        configuration.run.folder = "/a b/\"c\": #d\\\n- e\té"
        configuration.run.seed = .max
        configuration.data.source = .file(path: "null")
        configuration.teacher.learningRate = 0.1 + 0.2
        configuration.distil.ganWeight = 1e-20
        configuration.network.attentionResolutions = []
        #expect(try RunConfiguration.parse(yaml: configuration.yaml, fileName: "run.yaml") == configuration)
    }

    @Test("Launch, coordinator and folder may change on resume, but not the recipe")
    func differences() throws {
        let original = RunConfiguration(name: "digits")
        var moved = original
        moved.launch.ranks = 3
        moved.coordinator.windowSteps = 1
        moved.run.folder = "/elsewhere"
        #expect(moved.differences(from: original).isEmpty)
        #expect(moved.canonicalText == original.canonicalText)

        var changed = original
        changed.run.seed = 10
        #expect(changed.differences(from: original).map(\.description) == ["run.seed: 10 now, 1 before"])
        #expect(changed.canonicalText != original.canonicalText)
    }
}
