import DMDConfiguration
package import DMDCoordination
package import DMDDatasets
import DMDFiles
package import DMDTraining
import DMDTransforms
import Foundation

// What a run and `dmd2 doctor` say about arrays before the networks learn them.
extension ArrayKind {
    package func notes(on source: any ExampleSource) throws -> [Note] {
        guard let arrays = source.arrayData else { return [] }
        // A fault in them must not wait for the evaluation.
        let doubt = try GivenSamples(self, ArrayExamples(arrays: arrays))?.doubt(beside: arrays)
        var bounds = ArrayBounds(arrays)
        let indices = slices(of: arrays, mostNumbers: 1 << 21)
        try arrays.forEachRow(indices) { bounds.add($1) }
        let lines =
            [bounds.text + (indices.count < arrays.count ? " (in a sample)" : "")] + arrays.doubts + bounds.doubts
            + [try noteOnFigures(of: source), doubt].compactMap(\.self)
        return Note.summaryAndWarnings(lines)
    }

    package func findings(on examples: any ExampleSource) -> [Finding] {
        let sizes = (examples as? PreparedArrays)?.sizes.map(NumberText.count).joined(separator: " x ")
        return [
            Finding(
                .ok, "arrays",
                "\(counted(examples.count, "example")) \(sizes.map { "of \($0.isEmpty ? "1" : $0) numbers " } ?? "")to learn from"
            )
        ]
    }

    /// Reads all examples, and finds what the stage `prepare` would throw about them.
    package func findings(beforePreparationOf source: any ExampleSource) -> [Finding] {
        do {
            guard let arrays = source.arrayData else { return findings(on: source) }
            let (transform, notes) = try newTransform(for: arrays)
            var (bounds, sample) = (ArrayBounds(arrays), [Double]())
            for batch in (0..<arrays.count).batches(ofRowsOf: transform.width) {
                let rows = try arrays.rows(batch)
                _ = try encoded(rows, first: batch.lowerBound, of: arrays, by: transform)
                for row in rows { bounds.add(row) }
                if sample.isEmpty { sample = rows.flatMap(\.values) }
            }
            return [
                DataCheck.arrays(
                    bounds.text, sample: sample, isLinear: configuration.data.transform == .linear,
                    doubts: arrays.doubts + bounds.doubts + notes.map(\.text))
            ] + (try noteOnFigures(of: source).map { [Finding(.warning, "evaluation", $0)] } ?? [])
        } catch {
            return [Finding(.failed, "arrays", "\(error)")]
        }
    }
}

/// The least and the greatest number of each array or column.
private struct ArrayBounds {
    private let arrays: ArrayData
    /// Of the values' fields, and then of the conditions'.
    private let places: [Range<Int>]
    private var ranges: [ClosedRange<Double>?]

    init(_ arrays: ArrayData) {
        (self.arrays, places) = (arrays, (arrays.valueFields + arrays.conditionFields).ranges)
        ranges = places.map { _ in nil }
    }

    mutating func add(_ row: ArrayData.Row) {
        let numbers = row.values + row.conditions
        for (field, places) in places.enumerated() {
            let own = numbers[places].lazy.filter { !$0.isNaN }
            guard let least = own.min(), let most = own.max() else { continue }
            ranges[field] =
                min(least, ranges[field]?.lowerBound ?? least)...max(most, ranges[field]?.upperBound ?? most)
        }
    }

    /// What an example is, with these numbers.
    var text: String {
        let fields = zip(arrays.valueFields + arrays.conditionFields, ranges).map { field, range in
            let content =
                field.words.map { "(\($0.listed(most: 5)))" } ?? field.time?.text(range ?? 0...0)
                ?? NumberText.range(range ?? 0...0, isWhole: !field.kind.isFloat)
            return (name: field.name + (field.width == 1 ? "" : " (\(field.width) numbers)"), content: content)
        }
        let named = fields.map { "\($0.name) \($0.content)" }
        let (values, conditions) = (named.prefix(arrays.values.count), named.suffix(arrays.conditions.count))
        return arrays.summary
            + (arrays.form == nil ? "; values \(fields[0].content)" : "; values: \(Array(values).listed(most: 20))")
            + (conditions.isEmpty ? "" : "; conditions: " + Array(conditions).listed(most: 20))
            + (arrays.textSettings.map { "; \($0)" } ?? "")
    }

    var doubts: [String] {
        zip(arrays.valueFields + arrays.conditionFields, ranges).compactMap { field, range in
            let spellings = Dictionary(grouping: field.words ?? []) {
                $0.precomposedStringWithCompatibilityMapping.lowercased().trimmingCharacters(in: [".", " "])
            }
            if let alike = spellings.values.filter({ $0.count > 1 }).min(by: { $0[0] < $1[0] }) {
                return
                    "\(field.name.onOneLine) has the separate classes \(alike.listed()); spell them alike if they are one"
            }
            guard let range, !field.kind.isFloat, max(-range.lowerBound, range.upperBound) > 0x1p53 else { return nil }
            return
                "\(field.name.onOneLine) has whole numbers of more than 16 digits, which float64 rounds; subtract an offset to keep them"
        }
    }
}

extension DataCheck {
    /// Checks whether arrays need a logarithm. Otherwise a few large values hide all others from the networks.
    ///
    /// `description` says what an example is. `doubts` say how to choose another meaning of the files, if they leave one.
    package static func arrays(_ description: String, sample: [Double], isLinear: Bool, doubts: [String] = [])
        -> Finding
    {
        let positive = sample.filter { $0 > 0 }.sorted()
        guard isLinear, let most = positive.last, !sample.contains(where: { $0 < 0 }),
            most > 1000 * positive[positive.count / 2]
        else {
            return Finding(
                doubts.isEmpty ? .ok : .warning, "arrays", description,
                advice: doubts.isEmpty ? nil : doubts.joined(separator: "; "))
        }
        return Finding(
            .warning, "arrays", "\(description); the largest value is more than 1,000 times the median",
            advice: (["set data.transform to auto"] + doubts).joined(separator: "; "))
    }
}
