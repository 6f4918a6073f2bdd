package import DMDDiffusion
package import DMDFiles
import DMDTensors
import DMDTransforms

// What a student of arrays takes from its caller, and gives back.
extension ArrayTransform {
    /// The conditions as the student uses them: known values are 0 in the holes of their mask, as in its training.
    ///
    /// Throws: if there are none, or if they do not fit.
    package func usable(_ conditions: [[Double]]) throws(DMDError) -> [[Double]] {
        guard !conditions.isEmpty, conditions.allSatisfy({ $0.count == conditionCount }) else { throw wrongCount }
        let (limits, holes) = (conditionLimits, Array(zip(mask?.known?.places ?? 0..<0, holeFlags ?? [])))
        return try conditions.map { given throws(DMDError) in
            if let place = mask?.flags.places.first(where: { given[$0] != 0 && given[$0] != 1 }) {
                throw .argument(
                    "conditions: the mask \(limits[place].name.onOneLine) is \(NumberText.round(given[place])); "
                        + "it must be 1 for the entries that are generated, and 0 for the others")
            }
            var row = given
            for (known, flag) in holes where row[flag] == 1 { row[known] = 0 }
            if let refusal = zip(limits, row).lazy.compactMap({ $0.refusal(of: $1) }).first {
                throw .argument("conditions: \(refusal)")
            }
            return row
        }
    }

    /// What a network reads of conditions in the units of the data, for the examples from number `first` on.
    ///
    /// Throws: if they are not ``usable(_:)``.
    package func condition(_ conditions: [[Double]], first: Int = 0, seed: UInt64, sigmaData: Float) throws(DMDError)
        -> Condition
    {
        Condition(
            labels: conditions.map { _ in nil },
            numbers: zip(first..., try usable(conditions)).map {
                known(conditions: $1, drawn: drawn(for: $0, $1, seed: seed, sigmaData: sigmaData), sigmaData: sigmaData)
            })
    }

    /// The numbers of an example that no network makes. They follow the network's noise in its stream.
    private func drawn(for example: Int, _ conditions: [Double], seed: UInt64, sigmaData: Float) -> [Float] {
        guard networkPlaces.count < width else { return [] }
        let noise = RandomStream(seed: seed, purpose: .evaluationNoise).normal(
            Shape(1, noiseCount), step: 0, firstSample: example)
        return drawn(Array(noise.elements[networkPlaces.count...]), conditions: conditions, sigmaData: sigmaData)
    }

    private var wrongCount: DMDError {
        guard conditionCount > 0 else {
            return .argument("conditions: this student has learnt without data.conditions; give none")
        }
        let names = conditionLimits.map(\.name).listed()
        let numbers = conditionCount == 1 ? "one number" : "\(conditionCount) numbers"
        return .argument(
            "conditions: this student needs \(numbers) for each example: \(names)")
    }

    /// The conditions that somebody has typed: numbers, and for a class its word. Throws: if one is neither.
    package func conditions(named texts: [String]) throws(DMDError) -> [Double] {
        guard texts.count == conditionCount else { throw wrongCount }
        return try zip(texts, conditionLimits).map { text, limits throws(DMDError) in try number(named: text, limits) }
    }

    /// Conditions of a file with these fields. Its classes get the numbers of the data's. Throws: if one is unknown.
    package func conditions(_ rows: [[Double]], of fields: [Field]) throws(DMDError) -> [[Double]] {
        guard fields.width == conditionCount else { throw wrongCount }
        var rows = rows
        for (place, (column, limits)) in zip(fields.columns, conditionLimits).enumerated() {
            guard let words = column.field.words else { continue }
            for row in rows.indices { rows[row][place] = try number(named: words[Int(rows[row][place])], limits) }
        }
        return rows
    }

    private func number(named typed: String, _ limits: ConditionLimits) throws(DMDError) -> Double {
        let text = limits.words?.contains(typed) == true ? typed : String(typed.trimmingPrefix(while: \.isWhitespace))
        let seconds = limits.time.flatMap { own in
            let standard = TimeForm.all.filter { $0.pattern.hasPrefix("%Y-") && own.isDate }
            return ([own] + standard).lazy.compactMap { $0.seconds(text) }.first
        }
        guard let number = limits.words?.firstIndex(of: text).map(Double.init) ?? seconds ?? Double(text) else {
            throw .argument(
                "conditions: `\(text.onOneLine)` is not \(limits.time != nil ? "such a time" : limits.words == nil ? "a number" : "a class"); the data have \((conditionCount > 10 ? [limits] : conditionLimits).map(\.text).joined(separator: "; then "))"
            )
        }
        return number
    }

    /// Names the first condition that lies outside the range of the data; nil if there is none.
    package func doubt(aboutAny rows: [[Double]]) -> String? {
        let limits = conditionLimits
        return rows.lazy.flatMap { zip(limits, $0) }.compactMap { $0.doubt(about: $1) }.first
    }

    /// Decodes a network's finite numbers for some examples, which are numbered as their conditions, plus `first`. They are NaN in the
    /// ``missingPlaces``.
    ///
    /// Throws: if an example is not finite in the units of the data.
    package func examples(
        _ numbers: [Float], conditions: ArraySlice<[Double]>, first: Int = 0, seed: UInt64, sigmaData: Float
    ) throws(DMDError) -> [[Double]] {
        var (rows, made) = ([Float](), networkPlaces.count)
        for (index, own) in conditions.enumerated() {
            rows += drawn(for: first + conditions.startIndex + index, own, seed: seed, sigmaData: sigmaData)
            rows += numbers[index * made..<(index + 1) * made]
        }
        let examples = decoded(rows: rows, conditions: Array(conditions), sigmaData: sigmaData)
        guard table == nil else { return examples }
        for (index, example) in zip(conditions.indices, examples) {
            guard let place = example.firstIndex(where: { !$0.isFinite }) else { continue }
            throw .argument(
                "number \(place) of example \(first + index) is not finite; check its conditions, \(conditions[index])")
        }
        let missing = missingPlaces
        return examples.map { missing.reduce(into: $0) { $0[$1] = .nan } }
    }

    /// What a student makes of which conditions, as lines for people.
    var about: [String] {
        let values = (fields?.values ?? [Field(name: "examples", sizes: sizes)]).map { field in
            let words = field.words.map { ": " + $0.enumerated().map { "\($0) = \($1)" }.joined(separator: ", ") }
            let sizes = " (\(field.sizes.map(String.init).joined(separator: " x ")), the last dimension fastest)"
            let unit = field.time.map { $0.isDate ? ", in seconds since 1970-01-01" : ", in seconds" }
            return field.name + (words ?? unit ?? (field.sizes.isEmpty ? "" : sizes))
        }
        let gaps = table?.hasGaps == true || !missingPlaces.isEmpty ? ["NaN stands for a missing value"] : []
        let grid = cellPlaces == nil ? layerQuantiles?.grid : nil
        let order = grid.map { ["that is \($0[0]) layers x \($0[1]) angles x \($0[2]) radii"] } ?? []
        return ["Values:"] + (values + order + gaps).map { "  " + $0 } + [
            conditionCount == 0 ? "No conditions." : "Conditions:"
        ]
            + conditionLimits.map { "  " + $0.text }
    }
}
