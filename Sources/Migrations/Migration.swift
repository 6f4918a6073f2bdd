import DMDFiles
import Foundation

/// What has changed after a release, for those who open its runs. It applies to the runs of all earlier releases too.
struct Migration: Sendable {
    /// The last ``FormatVersion`` that needs it.
    let version: Int
    /// Today's names of keys, by their names then.
    var renamedKeys: [String: String] = [:]
    /// What to do instead of each key that is gone.
    var removedKeys: [String: String] = [:]
    /// The values in YAML that say today what the `given` keys said. They replace these.
    var replacements: @Sendable (_ given: [String: String]) -> [String: String] = { _ in [:] }
    /// The values that omitted keys had, in YAML. `given` has the keys that are not omitted.
    var defaults: @Sendable (_ given: [String: String]) -> [String: String] = { _ in [:] }
    /// True for the keys of `run.yaml`, and the files of a run, that were not written yet.
    var lacks: @Sendable (_ name: String) -> Bool = { _ in false }
    /// Files that today's programs would not make as they were.
    var irreplaceableFiles: Set<String> = []
    /// What a file that was not written yet would have said; nil if the run has no use for it.
    var standIn: @Sendable (_ name: String, _ folder: String) -> String? = { _, _ in nil }
}

extension Migration {
    /// In the order of the releases. After a release, append its step: that raises ``FormatVersion/current``.
    static let all = [
        // a97ec6e
        Migration(
            version: 1,
            renamedKeys: [
                "teacher.shards": "teacher.microbatches", "classifier.shards": "classifier.microbatches",
                "distil.shards": "distil.microbatches",
            ],
            defaults: { ["distil.pairHeunSteps": $0["evaluate.teacherHeunSteps"] ?? "18"] }),
        // 07f00f7
        Migration(
            version: 2, defaults: { _ in ["distil.studentLearningRate": "4e-4", "distil.criticLearningRate": "8e-4"] }),
        // 0ee599d
        Migration(
            version: 3, defaults: { _ in ["data.examples": "first"] },
            // Pictures were prepared with all numbers that their bits can hold.
            standIn: { name, folder in
                name == "latents/levels.json" && !batchFiles(in: folder + "/latents").isEmpty
                    ? #"{"bytes": {"black": 0, "white": 255}}"# : nil
            }),
        // 4662535
        Migration(
            version: 4,
            defaults: { _ in ["data.transform": "linear", "coordinator.setbacks": "0"] },
            lacks: { ["network.json", "latents/source.json"].contains($0) },
            irreplaceableFiles: ["latents/transform.json"]),
        // 0e29875
        Migration(
            version: 5,
            // Many keys were added in these releases. All have written this one after those that decide a sample.
            lacks: { !$0.hasSuffix(".json") && $0 != "evaluate.inLoopImages" }),
        // f0eca60
        Migration(
            version: 6, removedKeys: keysRemovedIn2, replacements: replacementsIn2,
            defaults: { _ in ["data.fewestRows": "1", "distil.ganShare": "1"] },
            lacks: {
                ["data.dateOrder", "data.keep", "data.fewestRows", "network.finisherUnit", "distil.discriminator"]
                    .contains($0)
            }),
    ]

    private static let keysRemovedIn2 = [
        "distil.observableShare":
            "use it as distil.ganShare, with distil.ganWeight auto and distil.discriminator data; for 0, use critic",
        "distil.emaRamp": "for the ramp, use distil.emaDecay 1",
        "teacher.emaRamp": "for the ramp, use teacher.emaHalfLifeImages 0",
        "distil.keepsBest": "to keep the best student, use evaluate.student best",
        "distil.emaFurtherDecays": "name one decay in evaluate.student",
        "distil.criticDecayFraction": "the critic follows distil.decayFraction",
        "imitate.checkpointEverySteps": "the imitation follows distil.checkpointEverySteps",
        "distil.learningRateFactor": "change distil.studentLearningRate and distil.criticLearningRate themselves",
        "distil.seed": "use run.seed, and teacher.weights to keep the teacher",
    ].merging(
        ([
            "coverageShare", "regressionDistance", "headResolutions", "criticLevels", "criticKnowsCall",
            "earlierCallLevels", "studentInput", "keepsGuidance", "matchedGuidanceFraction",
            "weightDecay", "criticPull",
        ].map { "distil." + $0 }
            + [
                "imitate.clipsSamples", "teacher.correctorNoise", "teacher.maxGradientNorm", "teacher.weightDecay",
                "precision.flushesSubnormals", "launch.measuresKernels",
            ]).map { ($0, "leave it out") }, uniquingKeysWith: { step, _ in step })

    @Sendable private static func replacementsIn2(_ given: [String: String]) -> [String: String] {
        guard given["distil.discriminator"] == nil else { return [:] }
        let isShort = given["distil.recipe"] == "short"
        func ramps(_ stage: String) -> Bool { given[stage + ".emaRamp"].map { $0 == "true" } ?? isShort }
        let share = given["distil.observableShare"].flatMap(Double.init) ?? (isShort ? 3 : 0)
        var values = ["distil.discriminator": share > 0 ? "data" : "critic"]
        if share > 0 { (values["distil.ganWeight"], values["distil.ganShare"]) = ("auto", String(share)) }
        if ramps("teacher") { values["teacher.emaHalfLifeImages"] = "0" }
        if ramps("distil") { values["distil.emaDecay"] = "1" }
        if let factor = given["distil.learningRateFactor"].flatMap(Double.init), factor != 1 {
            for key in ["distil.studentLearningRate", "distil.criticLearningRate"] {
                // Beside a rate that is no number, the factor stays, and is refused with its cure.
                let rate = given[key].flatMap(Double.init)
                values[rate == nil ? "distil.learningRateFactor" : key] = String((rate ?? 1) * factor)
            }
        }
        return values
    }

    private static func batchFiles(in folder: String) -> [String] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        return names.filter { $0.hasPrefix("batch-") }.map { "\(folder)/\($0)" }
    }
}
