package import DMDArrays
package import DMDConfiguration
import DMDDatasets
import DMDFiles
import DMDLibrary
import DMDModels
import DMDTensors
import DMDTraining
import DMDTransforms

/// Arrays or a table of a run's student or teacher, in the units and the layout of the data. They are made while they are written.
package struct SampledArrays {
    /// Says that the given conditions lie outside the data; nil if they do not.
    package private(set) var doubt: String?
    private let table: TableFile

    /// The examples have the given conditions, or else those of some of the data. After each batch, `report` gets the number of examples
    /// so far.
    ///
    /// Throws: if the run has not prepared its data, if its files cannot be read, or if the conditions do not fit.
    package init(
        _ sampler: RunSampler, configuration: RunConfiguration, count: SampleCount,
        conditions given: ConditionRows? = nil,
        seed: UInt64, report: @escaping (Int) -> Void = { _ in }
    ) throws {
        let kind = PlainArrayKind(configuration)
        let transform = try sampler.transform ?? kind.transform() ?? kind.savedTransform()
        let (fields, source) = (kind.fields(of: transform), kind.savedSource)
        var kinds = fields.conditions.map(\.kind)
        let conditions: (Range<Int>) throws -> [[Double]]
        if let given {
            let batch = max(1, (1 << 18) / max(1, transform.conditionCount))
            let usable = BatchedRows(count: given.count, batch: batch) { try transform.usable(given.rows($0)) }
            // A file says in its header which types it has, and a mistake in the last row should not cost all the others.
            for first in stride(from: 0, to: min(given.count, count.total), by: batch) {
                let rows = try usable.rows(first..<min(given.count, first + batch))
                doubt = doubt ?? transform.doubt(aboutAny: rows)
                for (field, places) in fields.conditions.ranges.enumerated()
                where !rows.allSatisfy({ $0[places].allSatisfy(kinds[field].holds) }) { kinds[field] = .float64 }
            }
            conditions = { samples in
                try samples.map { count.row(ofSample: $0, among: given.count) }.flatMap { try usable.rows($0..<$0 + 1) }
            }
        } else {
            conditions = try kind.conditionsOfData(
                transform, seed: seed, neededFor: "samples without conditions of your own")
        }
        let samples = BatchedRows<ArrayData.Row>(count: count.total, batch: configuration.evaluate.batch) { range in
            let (conditions, first) = (try conditions(range), range.lowerBound)
            let condition = try transform.condition(conditions, first: first, seed: seed, sigmaData: kind.sigmaData)
            if let refusal = configuration.network.refusal(of: condition) {
                throw DMDError.argument("conditions: \(refusal)")
            }
            let values = try transform.examples(
                sampler.examples(of: condition, first: first, seed: seed).elements, conditions: conditions[...],
                first: first,
                seed: seed, sigmaData: kind.sigmaData)
            report(range.upperBound)
            return zip(values, conditions).map { ($0, $1) }
        }
        func column(
            _ field: Field, sizes: [Int], _ kind: NumberKind, hasGaps: Bool = false,
            numbers: @escaping (ArrayData.Row) -> ArraySlice<Double>
        ) -> TableFile.Column {
            TableFile.Column(
                Field(name: field.name, sizes: sizes, kind: kind, words: field.words, time: field.time),
                hasGaps: hasGaps
            ) { rows in
                var own: [Double] = []
                try samples.forEach(in: rows) { own += numbers($0) }
                return own
            }
        }
        let hasCurves = if case .columns = transform.scaling { true } else { transform.table != nil }
        let gapMarks = transform.table?.gapMarks
        let values = zip(fields.values, fields.values.ranges).map { field, places in
            let kind = !hasCurves ? .float32 : field.mask == nil || field.kind.isFloat ? field.kind : .float64
            return column(field, sizes: field.sizes, kind, hasGaps: gapMarks?[places].contains { $0 != nil } ?? false) {
                $0.values[places]
            }
        }
        // Beside a single array, each array of conditions has two dimensions, as the CaloChallenge's.
        let areFlat = source?.form == nil && configuration.network.conditionArrays == nil
        let known = fields.conditions.ranges.enumerated().map { index, places in
            let field = fields.conditions[index]
            return column(field, sizes: areFlat && field.words == nil ? [field.width] : field.sizes, kinds[index]) {
                $0.conditions[places]
            }
        }
        table = TableFile(values + known, count: count.total, form: source?.form, legends: source?.legends ?? [:])
    }

    /// Writes the file, whole or not at all, in the format of its extension. Throws: also if an example is not finite.
    package func write(to path: String) throws { try table.write(to: path) }

    /// Says which columns have another name in such a file; nil if none has.
    package func noteOnNames(in path: String) -> String? {
        let changed = table.names(in: path).filter { $0.own != $0.written }
        guard !changed.isEmpty else { return nil }
        return "the format of \(path) does not allow all names: "
            + changed.map { "\($0.own.onOneLine) is \($0.written)" }.listed(most: 10)
    }
}

extension ArrayKind {
    /// The extension of a file of samples that is like the data's.
    package var sampleEnding: String { savedSource?.form?.ending ?? "h5" }
}
