import DMDFiles
import Foundation

/// What has changed after a release, for those who open its runs. It applies to the runs of all earlier releases too.
struct Migration: Sendable {
    /// The last ``FormatVersion`` that needs it.
    let version: Int
    /// Today's names of keys, by their names then.
    var renamedKeys: [String: String] = [:]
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
            defaults: {
                [
                    "distil.criticKnowsCall": "false", "distil.earlierCallLevels": "all",
                    "distil.pairHeunSteps": $0["evaluate.teacherHeunSteps"] ?? "18",
                ]
            }),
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
            defaults: { _ in
                ["data.transform": "linear", "coordinator.setbacks": "0", "precision.flushesSubnormals": "false"]
            },
            lacks: { ["network.json", "latents/source.json"].contains($0) },
            irreplaceableFiles: ["latents/transform.json"]),
        // 0e29875
        Migration(
            version: 5, defaults: { _ in ["imitate.clipsSamples": "false"] },
            // Many keys were added in these releases. All have written this one after those that decide a sample.
            lacks: { !$0.hasSuffix(".json") && $0 != "evaluate.inLoopImages" }),
        // f0eca60
        Migration(
            version: 6, defaults: { _ in ["data.fewestRows": "1"] },
            lacks: {
                ["data.dateOrder", "data.keep", "data.fewestRows", "network.finisherUnit", "distil.detailShare"]
                    .contains($0)
            }),
    ]

    private static func batchFiles(in folder: String) -> [String] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        return names.filter { $0.hasPrefix("batch-") }.map { "\(folder)/\($0)" }
    }
}
