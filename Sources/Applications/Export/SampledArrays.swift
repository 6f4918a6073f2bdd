import DMDArrays
import DMDDatasets
package import DMDFiles
import DMDLibrary
import DMDModels
import DMDTensors
package import DMDTraining
import DMDTransforms

/// Arrays or a table of a run's student or teacher, in the units and the layout of the data.
package struct SampledArrays {
    /// Network calls for one example.
    package let networkCalls: Int
    /// Says that the given conditions lie outside the data; nil if they do not.
    package let doubt: String?
    private let table: TableFile

    /// Makes examples. They have the given conditions in turn, or else those of some of the data.
    ///
    /// Throws: if the run has not prepared its data, if its files cannot be read, if the conditions do not fit, or if an example is
    /// not finite.
    package init(
        _ sampler: RunSampler, configuration: RunConfiguration, count: Int, conditions given: [[Double]]? = nil,
        seed: UInt64, report: (Int) -> Void = { _ in }
    ) throws {
        let kind = PlainArrayKind(configuration)
        let transform = try sampler.transform ?? kind.transform() ?? kind.savedTransform()
        let conditions =
            try given.map { rows in (0..<count).map { rows[$0 % rows.count] } }
            ?? kind.someConditions(count: count, seed: seed)
        var examples: [Double] = []
        examples.reserveCapacity(count * kind.fields(of: transform).values.width)
        let condition = try transform.condition(conditions, seed: seed, sigmaData: kind.sigmaData)
        if let refusal = configuration.network.refusal(of: condition) {
            throw DMDError.argument("conditions: \(refusal)")
        }
        try sampler.forEachBatch(of: condition, seed: seed) { range, rows in
            let decoded = try transform.examples(
                rows.elements, conditions: conditions[range], seed: seed, sigmaData: kind.sigmaData)
            for example in decoded { examples += example }
            report(range.upperBound)
        }
        (networkCalls, doubt) = (sampler.networkCalls, given.flatMap(transform.doubt(aboutAny:)))
        let (fields, source) = (kind.fields(of: transform), kind.savedSource)
        let form = source?.form
        for (field, places) in zip(fields.values, fields.values.ranges) {
            for first in stride(from: places.lowerBound, to: examples.count, by: fields.values.width) {
                for place in (field.mask ?? []).joined() { examples[first + place] = .nan }
            }
        }
        func columns(_ fields: [Field], _ numbers: [Double], gapMarks: [Double?] = [], adjusting: (Field) -> Field)
            -> [TableFile.Column]
        {
            let width = fields.width
            return zip(fields, fields.ranges).map { (field: Field, places: Range<Int>) in
                let hasGaps: Bool = !gapMarks.isEmpty && !gapMarks[places].compactMap(\.self).isEmpty
                return TableFile.Column(adjusting(field), hasGaps: hasGaps) { rows in
                    var own: [Double] = []
                    for row in rows { for place in places { own.append(numbers[row * width + place]) } }
                    return own
                }
            }
        }
        let hasCurves = if case .columns = transform.scaling { true } else { transform.table != nil }
        let values = columns(fields.values, examples, gapMarks: transform.table?.gapMarks ?? []) {
            let kind = $0.mask == nil || $0.kind.isFloat ? $0.kind : .float64
            return Field(
                name: $0.name, sizes: $0.sizes, kind: hasCurves ? kind : .float32, words: $0.words, time: $0.time)
        }
        let known = columns(fields.conditions, Array(conditions.joined())) { field in
            // Beside a single array, each array of conditions has two dimensions, as the CaloChallenge's.
            let sizes =
                form == nil && field.words == nil && configuration.network.conditionArrays == nil
                ? [field.width] : field.sizes
            let places = zip(fields.conditions, fields.conditions.ranges).first { $0.0 == field }?.1 ?? 0..<0
            let own = (given ?? []).lazy.flatMap { $0[places] }
            return Field(
                name: field.name, sizes: sizes, kind: own.allSatisfy(field.kind.holds) ? field.kind : .float64,
                words: field.words, time: field.time)
        }
        table = TableFile(values + known, count: count, form: form, legends: source?.legends ?? [:])
    }

    /// Writes the file, whole or not at all, in the format of its extension.
    package func write(to path: String) throws(CheckpointError) { try table.write(to: path) }
}

extension ArrayKind {
    /// The extension of a file of samples that is like the data's.
    package var sampleEnding: String { savedSource?.form?.ending ?? "h5" }
}
