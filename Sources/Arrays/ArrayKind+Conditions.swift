import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDFiles
import DMDLibrary
import DMDRuns
import DMDTraining
package import DMDTransforms

/// Rows of conditions in the units of the data, which are read when they are needed.
package struct ConditionRows {
    package let count: Int
    package let rows: (Range<Int>) throws -> [[Double]]
}

extension ConditionRows {
    package init(_ all: [[Double]]) { self.init(count: all.count) { Array(all[$0]) } }
}

// The conditions for which somebody wants samples.
extension ArrayKind {
    /// Reads conditions of the data, in an endless order that the seed decides.
    ///
    /// Throws: unless all prepared examples are there. The message says what they are `neededFor`.
    package func conditionsOfData(_ transform: ArrayTransform, seed: UInt64 = 0, neededFor purpose: String) throws
        -> (Range<Int>) throws -> [[Double]]
    {
        guard transform.conditionCount > 0 else { return { $0.map { _ in [] } } }
        let (prepared, failure) = (try preparedExamples(neededFor: purpose), missingExamples(purpose))
        let order = SampleOrder(seed: seed, count: prepared.count)
        return { range in
            do { return try prepared.conditions(range.map { order.sample(at: $0).index }) } catch { throw failure }
        }
    }

    /// Throws: unless all of them are there.
    func preparedExamples(neededFor purpose: String) throws -> PreparedArrays {
        guard let prepared = try? preparedExamples(), prepared.count == savedSource?.count ?? prepared.count else {
            throw missingExamples(purpose)
        }
        return prepared
    }

    private func missingExamples(_ purpose: String) -> CommandFailure {
        CommandFailure(
            .badData,
            "\(RunFolderLayout(configuration.run.folder).latents): prepared examples are missing or damaged, and they "
                + "are needed for \(purpose); continue the run, which prepares them again from the data")
    }

    /// Numbers, and words of classes.
    package func conditions(typed texts: [String]) throws -> [Double] {
        let transform = try transform() ?? savedTransform()
        let columns = fields(of: transform).conditions.columns
        let own = fields(of: transform).conditions.withoutZones.columns
        var texts =
            texts.count != own.count
            ? texts
            : zip(texts, own).flatMap { text, column in
                column.field.time?.hasOwnZones == true ? [text, TimeForm.zone(of: text)] : [text]
            }
        for (place, column) in zip(texts.indices, columns) {
            if let words = column.field.words, let own = try numberedClass(texts[place], of: column.field) {
                texts[place] = words[own]
            }
        }
        return try transform.conditions(named: texts)
    }

    /// The rows of a file that has the conditions under their names in the data, or without names in their order. Arrays have the
    /// data's axes, or are flat. Without the axis of the examples, they are a single row.
    package func conditions(inFile path: String) throws -> ConditionRows {
        let transform = try transform() ?? savedTransform()
        let wanted = fields(of: transform).conditions.withoutZones
        var opened = try Self.conditionArrays(wanted, in: path)
        // Known values may be missing in the holes of their mask. The transform refuses all other gaps by name.
        opened.unmaskValues()
        opened.allowsGaps = transform.holeFlags != nil
        let (arrays, found) = (opened, opened.valueFields)
        let expected = found.count == wanted.count ? wanted : [Field(name: "conditions", sizes: [wanted.width])]
        func misfit(_ sizes: [Int], _ own: Field) -> Bool {
            let axes = sizes.filter { $0 > 1 }
            return sizes.reduce(1, *) != own.width || axes.count > 1 && axes != own.sizes.filter { $0 > 1 }
        }
        if arrays.count > 1, found.count == expected.count,
            !zip(found, expected).contains(where: { misfit([arrays.count] + $0.sizes, $1) })
        {
            let whole = found.map {
                Field(name: $0.name, sizes: [arrays.count * $0.width], words: $0.words, time: $0.time)
            }
            let row = try arrays.values.flatMap { try $0.examples(0..<arrays.count) }
            return ConditionRows(try conditions([row], of: whole, transform))
        }
        if !wanted.isEmpty, let (other, own) = zip(found, expected).first(where: { misfit($0.sizes, $1) }) {
            throw DatasetError.unusable(
                source: path,
                problem:
                    "an example has \(own.name.onOneLine) \(other.sizes), but in the data \(own.sizes); give it those axes, after that of the examples"
            )
        }
        return ConditionRows(count: arrays.count) {
            try conditions(arrays.rows($0).map(\.values), of: found, transform)
        }
    }

    /// The conditions for rows of a file with these fields.
    private func conditions(_ given: [[Double]], of found: [Field], _ transform: ArrayTransform) throws -> [[Double]] {
        let wanted = fields(of: transform).conditions
        var (given, found) = (given, found)
        for zone in wanted.indices.compactMap(wanted.zoneColumn) where found.count < wanted.count && zone <= found.count
        {
            let place = wanted.ranges[zone].lowerBound
            found.insert(Field(name: wanted[zone].name, words: found[zone - 1].words?.map(TimeForm.zone)), at: zone)
            for row in given.indices { given[row].insert(given[row][place - 1], at: place) }
        }
        var rows = try transform.conditions(given, of: found)
        for (place, (found, own)) in zip(found.columns, wanted.columns).enumerated()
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
        guard let words = field.words, !words.contains(text),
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

extension [Field] {
    /// People give a time with its offset from UTC, in one text.
    fileprivate var withoutZones: Self {
        let zones = indices.compactMap(zoneColumn)
        return indices.filter { !zones.contains($0) }.map { self[$0] }
    }
}
