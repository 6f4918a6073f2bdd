import DMDDatasets
import DMDFiles
import DMDLibrary
import DMDRuns
import DMDTraining
import DMDTransforms

// The conditions for which somebody wants samples.
extension ArrayKind {
    /// Numbers, and words of classes.
    package func conditions(typed texts: [String]) throws -> [Double] {
        let transform = try transform() ?? savedTransform()
        let columns = fields(of: transform).conditions.columns
        var texts = texts
        for (place, column) in zip(texts.indices, columns) {
            if let words = column.field.words, let own = try numberedClass(texts[place], of: column.field) {
                texts[place] = words[own]
            }
        }
        return try transform.conditions(named: texts)
    }

    /// The rows of a file that has the conditions under their names in the data, or without names in their order. Arrays have the
    /// data's axes, or are flat.
    package func conditions(inFile path: String) throws -> [[Double]] {
        let transform = try transform() ?? savedTransform()
        let wanted = fields(of: transform).conditions
        let arrays = try Self.conditionArrays(wanted, in: path)
        let expected =
            arrays.valueFields.count == wanted.count ? wanted : [Field(name: "conditions", sizes: [wanted.width])]
        for (found, own) in zip(arrays.valueFields, expected) where !wanted.isEmpty {
            let (axes, name) = (found.sizes.filter { $0 > 1 }, own.name.onOneLine)
            guard found.width == own.width, axes.count < 2 || axes == own.sizes.filter({ $0 > 1 }) else {
                throw DatasetError.unusable(
                    source: path,
                    problem:
                        "an example has \(name) \(found.sizes), but in the data \(own.sizes); give it those axes, after that of the examples"
                )
            }
            if found.mask != nil {
                throw DatasetError.unusable(
                    source: path, problem: "\(name) has missing values; put numbers in their place")
            }
        }
        let given = try arrays.rows(0..<arrays.count).map(\.values)
        var rows = try transform.conditions(given, of: arrays.valueFields)
        for (place, (found, own)) in zip(arrays.valueFields.columns, wanted.columns).enumerated()
        where own.field.words != nil {
            for (number, members) in Dictionary(grouping: rows.indices, by: { given[$0][place] }) {
                guard let meant = try numberedClass(found.field.words?[Int(number)] ?? "\(number)", of: own.field)
                else { continue }
                for row in members { rows[row][place] = Double(meant) }
            }
        }
        return rows
    }

    /// A number usually counts the classes. Among classes such as `01`, `02` or `1`, `2`, `3+`, it means the one with its value, whose
    /// place this returns. Nil for other texts and fields.
    ///
    /// Throws: if no single class has that value.
    private func numberedClass(_ text: String, of field: Field) throws(DatasetError) -> Int? {
        guard configuration.run.defaults > 5, let words = field.words, !words.contains(text),
            let number = Double(text.trimmingPrefix(while: \.isWhitespace)),
            words.contains(where: { Double($0)?.isFinite == true })
        else { return nil }
        let places = words.indices.filter { Double(words[$0]) == number }
        guard places.count == 1 else {
            throw .unusable(
                source: "the condition \(field.name.onOneLine)",
                problem: "\(NumberText.round(number)) is not a class; give one of \(words.listed(most: 40))")
        }
        return places[0]
    }

    /// The columns get the types of the data's, since a few rows do not show them.
    private static func conditionArrays(_ wanted: [Field], in path: String) throws(DatasetError) -> ArrayData {
        let names = wanted.map(\.name)
        let found = try ArrayFile.contents(of: ArrayFile.files(at: path)[0]).arrays
        var hints = TableHints()
        hints.numeric = wanted.filter { $0.words == nil && $0.time == nil }.map(\.name).filter(found.contains)
        hints.categorical = wanted.filter { $0.words != nil || $0.time != nil }.map(\.name).filter(found.contains)
        do {
            // A structured array has its columns by name, in any order.
            let isPlain = ArrayFile.isNPY(path) && !names.allSatisfy(found.contains)
            return try ArrayData(path: path, values: isPlain ? [] : names, conditions: [], hints: hints)
        } catch {
            guard case .noArray = error else { throw error }
        }
        // What numpy.savez calls arrays without names. A single one can hold all conditions.
        let unnamed = found.indices.map { "arr_\($0)" }
        let areUnnamed = Set(found) == Set(unnamed)
        guard areUnnamed, [1, names.count].contains(found.count) else {
            let given = areUnnamed ? "\(found.count) arrays" : found.listed(most: 40)
            throw .unusable(
                source: path,
                problem: "it has \(given), but the student's conditions are \(names.listed(most: 40)); give these")
        }
        hints.categorical = unnamed
        return try ArrayData(path: path, values: unnamed, conditions: [], hints: hints)
    }
}
