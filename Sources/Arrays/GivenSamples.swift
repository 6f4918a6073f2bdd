import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDEvaluation
import DMDFiles
import DMDTensors
import DMDTraining

/// The samples of `teacher.samples`. The judges need equal conditions on both sides, so each is paired with a real example that has its own.
struct GivenSamples {
    private let arrays: ArrayData
    /// For the index of a real example, that of its sample.
    private var partners: [Int: Int] = [:]

    /// Nil if the run has none. Throws: if they are unlike the data, or too few for a verdict.
    init?(_ kind: any ArrayKind, _ source: any OriginalArrays) throws {
        let path = kind.configuration.teacher.samples
        guard !path.isEmpty else { return nil }
        arrays = try kind.openArrays(at: path)
        func refusal(_ problem: String) -> DatasetError { .unusable(source: "teacher.samples", problem: problem) }
        guard arrays.sizes == source.shape.sizes else {
            throw refusal("a sample has the sizes \(arrays.sizes), but an example \(source.shape.sizes)")
        }
        guard arrays.count >= TwoSampleTest.fewestExamples else {
            throw refusal("it has \(counted(arrays.count, "sample")); draw at least \(TwoSampleTest.fewestExamples)")
        }
        var waiting: [[Float]: [Int]] = [:]
        try arrays.forEachRow(0..<arrays.count) { waiting[$1.conditions.map(Float.init), default: []].append($0) }
        let split = kind.split(count: source.count)
        // Data can be sorted, so examples from all over them choose first.
        let order =
            split.heldOut.spread(atMost: arrays.count)
            + split.training.spread(atMost: max(1, arrays.count - split.heldOut.count)) + (0..<source.count)
        for batch in order.indices.batches(ofRowsOf: source.elementCount) where partners.count < arrays.count {
            for (index, row) in zip(order[batch], try source.rows(Array(order[batch]))) where partners[index] == nil {
                partners[index] = waiting[row.conditions.map(Float.init)]?.popLast()
            }
        }
        guard partners.count >= TwoSampleTest.fewestExamples, split.heldOut.contains(where: hasPartner) else {
            throw refusal(
                "\(partners.count) of the samples have the conditions of an example; draw at least \(TwoSampleTest.fewestExamples) for conditions from the data"
            )
        }
    }

    func hasPartner(_ example: Int) -> Bool { partners[example] != nil }

    /// Says so if the samples seem to be on another scale than the data, as pictures from 0 to 1 beside those from -1 to 1.
    func doubt(beside data: ArrayData) throws -> String? {
        let examples = Array(
            partners.keys.sorted().prefix(max(TwoSampleTest.fewestExamples, (1 << 20) / arrays.sizes.reduce(1, *))))
        let (real, drawn) = (try data.rows(examples), try arrays.rows(examples.compactMap { partners[$0] }))
        let (own, theirs) = (Self.scale(of: real, data.entryMask), Self.scale(of: drawn, data.entryMask))
        let (smaller, larger) = (min(own.deviation, theirs.deviation), max(own.deviation, theirs.deviation))
        guard larger > 1.8 * smaller || abs(own.mean - theirs.mean) > larger else { return nil }
        func text(_ scale: (mean: Double, deviation: Double)) -> String {
            "\(NumberText.figure(scale.mean)) ± \(NumberText.figure(scale.deviation))"
        }
        return
            "teacher.samples has numbers of \(text(theirs)), and the data of \(text(own)); give both on the same scale"
    }

    private static func scale(of rows: [ArrayData.Row], _ mask: EntryMask?) -> (mean: Double, deviation: Double) {
        let numbers = rows.flatMap { row in
            row.values.indices.filter { mask?.isDrawn($0, row.conditions) ?? true }.map { row.values[$0] }
        }
        let count = Double(max(1, numbers.count))
        let mean = numbers.reduce(0, +) / count
        return (mean, (numbers.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / count).squareRoot())
    }

    /// `[N, 1, 1, numbers]`, for examples that have partners.
    func samples(for examples: [Int]) throws -> Tensor {
        try ArrayExamples(arrays: arrays).examples(examples.compactMap { partners[$0] }).batch.examples
    }
}
