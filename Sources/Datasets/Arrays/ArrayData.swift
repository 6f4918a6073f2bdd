package import DMDFiles
import Glibc
import Synchronization

/// Examples as arrays of numbers or as columns of a table, and what is known about each of them.
package struct ArrayData: Sendable {
    /// What the networks learn. An example has the numbers of all these arrays, side by side.
    package private(set) var values: [NumberArray]
    /// The conditions of each example, such as the energy of a particle. The networks read them.
    package private(set) var conditions: [NumberArray]
    /// The same arrays by the names that samples get.
    package private(set) var valueFields: [Field], conditionFields: [Field]
    /// Nil if all entries of all examples count.
    package private(set) var entryMask: EntryMask?
    /// True if values may be missing. They are then NaN.
    package var allowsGaps = false
    /// How the files hold a table; nil if an example is a single array.
    package private(set) var form: TableForm?
    /// See ``ArrayFile/textSettings(of:hints:)``.
    package private(set) var textSettings: String?

    /// It changes with the files; empty if there are none.
    package private(set) var fileStates = ""

    /// Arrays that are in no file.
    package init(values: NumberArray, conditions: [NumberArray]) {
        self.init(values: [(values.name, values)], conditions: conditions.map { ($0.name, $0) })
    }

    private typealias Named = (name: String, array: NumberArray)

    private init(values: [Named], conditions: [Named]) {
        (self.values, self.conditions) = (values.map(\.array), conditions.map(\.array))
        (valueFields, conditionFields) = (values.map(Self.field), conditions.map(Self.field))
    }

    private static func field(_ name: String, _ array: NumberArray) -> Field {
        Field(
            name: name, sizes: Array(array.sizes.dropFirst()), kind: array.kind, words: array.words, time: array.time,
            mask: array.mask?.places)
    }

    /// Opening thousands of files takes seconds, and a program needs them several times. So the last ones are kept.
    private static let kept = Mutex<(key: Key, data: ArrayData)?>(nil)
    private static let fewestKept = 100

    /// What the result of opening files depends on.
    private struct Key: Equatable {
        let files: [String], values: [String], conditions: [String], layout: ExampleLayout
        let hints: TableHints
        let states: [FileState?]
    }

    /// Opens a file, or several. `values` and `conditions` name their arrays, as ``ColumnChoice`` says. Conditions may also be
    /// paths of npy files.
    ///
    /// Throws: if an array cannot be used, or if they have different numbers of examples.
    package init(
        path: String, values: [String], conditions: [String], layout: ExampleLayout = .auto,
        hints: TableHints = TableHints()
    ) throws(DatasetError) {
        let files = try ArrayFile.files(at: path)
        var all = files
        for name in conditions where ArrayFile.isNPY(name) { all += try ArrayFile.files(at: name) }
        let key = Key(
            files: all, values: values, conditions: conditions, layout: layout, hints: hints,
            states: all.map(FileState.init))
        if let kept = Self.kept.withLock({ $0 }), kept.key == key {
            self = kept.data
            return
        }
        try self.init(files: files, values: values, conditions: conditions, layout: layout, hints: hints)
        if files.count >= Self.fewestKept { Self.kept.withLock { [self] in $0 = (key, self) } }
    }

    /// The same for files that are already known.
    package init(
        files all: [String], values: [String], conditions: [String], layout: ExampleLayout = .auto,
        hints: TableHints = TableHints()
    ) throws(DatasetError) {
        let files = try ArrayFile.withRows(all, hints: hints)
        let choice = try ColumnChoice(in: files[0], values: values, conditions: conditions, hints: hints)
        var series = try ArraySeries(files: files, array: choice.values[0], countsLast: layout == .last, hints: hints)
        var (chosen, other) = (layout, nil as ExampleLayout?)
        let sizes = series.first.sizes
        if layout == .auto && files.count == 1 && series.first.isReversed && sizes.count > 1 {
            (chosen, other) = sizes[sizes.count - 1] > sizes[0] ? (.last, .first) : (.first, .last)
            if chosen == .last {
                series = try ArraySeries(files: files, array: choice.values[0], countsLast: true, hints: hints)
            }
        }
        var (further, others): ([ArraySeries], [ArraySeries]) = ([], [])
        for name in choice.values.dropFirst() {
            further.append(try ArraySeries(files: files, array: name, countsLast: chosen == .last, hints: hints))
        }
        var notes = try ArrayFile.notes(on: files, hints: hints) + choice.notes
        for name in choice.conditions {
            let isFile = ArrayFile.isNPY(name)
            let own = isFile ? try ArrayFile.files(at: name) : files
            if isFile { try ArrayFile.checkNumbers(of: files, own) }
            if own.count == 1, let note = Self.noteOnOrder(of: files, list: name) { notes.append(note) }
            others.append(
                try ArraySeries(files: own, array: isFile ? "" : name, countsLast: chosen == .last, hints: hints))
        }
        if chosen == .auto && !further.isEmpty && sizes.count == 1 {
            chosen = .first
        } else if chosen == .auto {
            let (found, isCertain) = ArraySeries.layout(series, conditions: others)
            (chosen, other) = (found, isCertain ? nil : found == .files ? .first : .files)
        }
        if chosen == .files, let uneven = ([series] + further).first(where: { !$0.areEqual }) {
            throw .badArray(
                name: uneven.first.name,
                problem:
                    "it has another size than in other files, so a file is not one example; set data.examples to first")
        }
        // Equal sums could hide that the rows of each file are paired with those of another.
        for own in further + others where chosen != .files && own.files.count == files.count && own.singleNumbers == nil
        {
            guard files.count > 1, let file = files.indices.first(where: { own.counts[$0] != series.counts[$0] }) else {
                continue
            }
            throw .countsDiffer(
                first: ArrayFile.name(of: series.array, in: files[file]), firstCount: series.counts[file],
                second: ArrayFile.name(of: own.array, in: own.files[file]), secondCount: own.counts[file])
        }
        let form = try TableForm(of: files[0], choice)
        let known = Set(choice.contents.arrays)
        for file in files.dropFirst() where form != nil && values.isEmpty {
            let more = try ArrayFile.contents(of: file, hints: hints).arrays.filter { !known.contains($0) }
            guard let name = more.first(where: { !$0.hasPrefix("Unnamed: ") }) else { continue }
            throw .unusable(
                source: file,
                problem:
                    "it has a column `\(name.onOneLine)`, but \(files[0]) has none; name those to learn in data.values")
        }
        var named: [Named] = []
        for (own, name) in zip([series] + further + others, choice.values + choice.conditions) {
            let (array, note) = try own.joined(chosen, counts: series.counts)
            if let note { notes.append(note) }
            named.append((form?.column(name) ?? ArrayFile.fieldName(name), array))
        }
        self.init(
            values: named.dropLast(others.count).map { ($0, $1.masked) },
            conditions: named.suffix(others.count))
        if let other = (self.values + self.conditions).first(where: { $0.count != count }) {
            throw .countsDiffer(
                first: self.values[0].name, firstCount: count, second: other.name, secondCount: other.count)
        }
        if let note = choice.contents.convention?.note(files, conditions) { notes.append(note) }
        fileStates = "\(files) \(choice.conditions) \((files + choice.conditions).map(FileState.init))"
        textSettings = try ArrayFile.textSettings(of: files[0], hints: hints)
        (self.form, hasReversedAxes) = (form, choice.contents.convention?.hasReversedAxes == true)
        origin = Origin(
            fileCount: files.count, firstFile: files[0],
            arrays: chosen == .last ? [] : choice.values + choice.conditions,
            sizes: series.areEqual && !series.first.isSingleNumber && form == nil ? series.first.sizes : [],
            isReversed: files.count == 1, otherLayout: other, notes: notes)
    }

    /// One list has the conditions of all files. Whoever made it from a sorted list of their names has another order.
    private static func noteOnOrder(of files: [String], list: String) -> String? {
        guard files != files.sorted() else { return nil }
        let shown = files.prefix(3).map { $0.split(separator: "/").suffix(2).joined(separator: "/") }.listed()
        return "the files are in the order of their numbers (\(shown), …), which \(list) must have too"
    }

    /// True if the program that wrote the files stores the axes of an example in the reverse of their usual order.
    package private(set) var hasReversedAxes = false

    /// Where the examples come from.
    private struct Origin: Sendable {
        let fileCount: Int, firstFile: String
        /// The names of values and conditions there; empty if the examples are turned.
        var arrays: [String]
        /// The sizes of the values in each file; empty if they differ.
        let sizes: [Int]
        /// True if `otherLayout` follows from MATLAB's order of the dimensions.
        let isReversed: Bool
        /// The other layout that these files can have, if nobody has chosen one.
        let otherLayout: ExampleLayout?
        var notes: [String]
    }

    private var origin: Origin?

    /// The sizes of an example. Several arrays of equal sizes are its channels, and others lie in one row.
    package var sizes: [Int] {
        let first = valueFields[0]
        if valueFields.count == 1 { return first.sizes }
        let areChannels = first.width > 1 && valueFields.allSatisfy { $0.sizes == first.sizes }
        return areChannels ? [valueFields.count] + first.sizes : [valueFields.width]
    }

    /// What an example is: `64 events of 8 x 16 numbers, from 64 files`.
    package var summary: String {
        func numbers(_ sizes: some Sequence<Int>) -> String {
            let text = sizes.map(NumberText.count).joined(separator: " x ")
            return text.isEmpty || text == "1" ? "1 number" : "\(text) numbers"
        }
        let (fileCount, each) = (origin?.fileCount ?? 1, numbers(sizes))
        let files = fileCount == 1 ? "" : ", from \(NumberText.count(fileCount)) files"
        if count == fileCount && count > 1 { return "\(NumberText.count(count)) events of \(each)\(files)" }
        let sizes = fileCount == 1 ? [] : origin?.sizes ?? []
        return "\(NumberText.count(count)) example\(count == 1 ? "" : "s") of \(each)\(files)"
            + (sizes.isEmpty ? "" : " of \(numbers(sizes))")
    }

    /// What the files say about each field, by its name.
    package var legends: [String: ArrayLegend] {
        guard let origin, ArrayFile.expectedFormat(origin.firstFile) != .text else { return [:] }
        let found = zip(origin.arrays, zip(valueFields + conditionFields, values + conditions)).map { name, own in
            (own.0.name, ArrayLegend(of: name, in: origin.firstFile, unit: own.1.unit, sizes: own.0.sizes))
        }
        return Dictionary(found.filter { $1.unit != nil || !$1.axes.isEmpty }) { first, _ in first }
    }

    /// What to do if the files leave a doubt about their meaning, and what was left out.
    package var doubts: [String] {
        let withGaps = (values + conditions).filter { $0.words?.contains("") == true }
        return [doubtAboutLayout].compactMap(\.self) + (origin?.notes ?? [])
            + withGaps.map { "\($0.name): its empty cells are a class of their own" }
            + valueFields.compactMap { field in
                field.mask.map {
                    "\(field.name.onOneLine): \(NumberText.count($0.joined().count)) of its \(NumberText.count(field.width)) places "
                        + "are masked, as they will be in samples"
                }
            }
    }

    private var doubtAboutLayout: String? {
        guard let origin, let other = origin.otherLayout else { return nil }
        let cure = "set data.examples to \(other)"
        if other == .files { return "if each file is one example instead, \(cure)" }
        guard origin.isReversed else { return "if the \(other) dimension counts examples instead, \(cure)" }
        let (first, last) = other == .first ? ("first", "last") : ("last", "first")
        return "MATLAB's \(first) dimension counts the examples; if its \(last) one does, \(cure)"
    }

    package var count: Int { values[0].count }

    /// Takes the conditions with these names as an ``EntryMask``. The files may then have anything in the entries that are not drawn.
    ///
    /// Throws: if there are no such conditions, or if their axes do not fit.
    package mutating func useMask(_ flags: String, known: String) throws(DatasetError) {
        entryMask = try EntryMask(flags, known: known, among: conditionFields, exampleSizes: sizes)
        unmaskValues()
    }

    /// Reads the values as the files have them, also in the places that all examples lack.
    package mutating func unmaskValues() {
        for (place, array) in values.enumerated() {
            (values[place].examples, values[place].mask) = (array.mask?.unmasked ?? array.examples, nil)
            valueFields[place] = Self.field(valueFields[place].name, values[place])
        }
    }
}

// MARK: - Leaving out

extension ArrayData {
    /// Joins the classes of fewer than `fewestRows` rows or people in each column, but for some. Returns their shares of the rows.
    /// Columns go by their places among the values and then the conditions.
    package mutating func joinRareClasses(fewestRows: Int, people: Int?, except: Set<Int>) throws(DatasetError) -> [Int:
        Double]
    {
        var (all, fields, shares) = (values + conditions, valueFields + conditionFields, [Int: Double]())
        let skipped = except.union(fields.indices.compactMap(fields.zoneColumn))
        for place in all.indices where !skipped.contains(place) {
            guard let joined = try JoinedClasses(all[place], fewestRows: fewestRows, people: people.map { all[$0] })
            else { continue }
            (all[place], shares[place]) = (joined.array, joined.share)
            fields[place] = Self.field(fields[place].name, joined.array)
            guard joined.share <= 0.5 else { continue }
            origin?.notes.append(
                "\(fields[place].name.onOneLine): classes of fewer than \(fewestRows) \(people == nil ? "rows" : "people") "
                    + "(\(joined.joinedCount)) are learnt as one, \(Field.rareClasses); data.fewestRows decides")
        }
        (conditions, conditionFields) = (all.suffix(conditions.count), fields.suffix(conditions.count))
        (values, valueFields) = (all.dropLast(conditions.count), fields.dropLast(conditions.count))
        return shares
    }

    /// Removes the values at some places, with a note of each reason.
    package mutating func leaveOut(_ reasons: [Int: String]) {
        func kept<Element>(_ all: [Element]) -> [Element] { all.indices.filter { reasons[$0] == nil }.map { all[$0] } }
        let notes = reasons.sorted(by: <).map { "left out the column `\(valueFields[$0].name.onOneLine)`: \($1)" }
        (values, valueFields) = (kept(values), kept(valueFields))
        guard let own = origin else { return }
        origin?.arrays = kept(own.arrays)
        origin?.notes += notes
    }
}

// MARK: - Reading

extension ArrayData {
    /// An example and its conditions, in the units of the data.
    package typealias Row = (values: [Double], conditions: [Double])

    /// Sums and squares of larger numbers overflow. Only marks of missing numbers are that large.
    private static let largest = 1e300

    /// Passes some examples to `visit`, with their numbers. Ascending numbers are read in long runs, so that a compressed file is
    /// inflated once.
    ///
    /// Throws: if a number is infinite, or missing where it must not be, with its place.
    package func forEachRow(
        _ indices: some RandomAccessCollection<Int>, readsValues: Bool = true, visit: (_ index: Int, Row) throws -> Void
    ) throws {
        let width = max(1, (readsValues ? valueFields.width : 0) + conditionFields.width)
        var rest = indices[...]
        while let first = rest.first {
            var last = first - 1
            let run = rest.prefix { index in
                guard index > last, (index - last - 1) * width <= 1 << 12, (index - first) * width < 1 << 20 else {
                    return false
                }
                last = index
                return true
            }
            let (values, conditions) = (
                try Run(readsValues ? values : [], first...last, allowsGaps: allowsGaps),
                try Run(conditions, first...last)
            )
            for index in run {
                guard let entryMask else {
                    try visit(index, (try values.row(index), try conditions.row(index)))
                    continue
                }
                let known = try conditions.row(index)
                try visit(
                    index, (entryMask.completed(try values.row(index) { entryMask.isDrawn($0, known) }, known), known))
            }
            rest = rest[run.endIndex...]
            FileProgress.note()
        }
    }

    /// Some examples, in this order.
    package func rows(_ indices: some RandomAccessCollection<Int>) throws -> [Row] {
        var rows: [Row] = []
        try forEachRow(indices) { rows.append($1) }
        return rows
    }

    /// Neighbouring examples of some arrays.
    private struct Run {
        private var parts: [(array: NumberArray, width: Int, numbers: [Double])] = []
        private let first: Int, width: Int, allowsGaps: Bool

        init(_ arrays: [NumberArray], _ range: ClosedRange<Int>, allowsGaps: Bool = false) throws(DatasetError) {
            self.allowsGaps = allowsGaps
            for array in arrays { parts.append((array, array.width, try array.examples(Range(range)))) }
            (first, width) = (range.lowerBound, parts.reduce(0) { $0 + $1.width })
        }

        /// Under a mask, it checks only the numbers whose place `isDrawn`.
        func row(_ example: Int, isDrawn: ((Int) -> Bool)? = nil) throws(DatasetError) -> [Double] {
            var row: [Double] = []
            row.reserveCapacity(width)
            for part in parts.indices {
                let width = parts[part].width
                let numbers = parts[part].numbers[(example - first) * width..<(example - first + 1) * width]
                for place in numbers.indices
                where !(abs(numbers[place]) <= ArrayData.largest || allowsGaps && numbers[place].isNaN) {
                    let own = place - numbers.startIndex
                    guard isDrawn?(row.count + own) ?? true else { continue }
                    throw fault(numbers[place], part, example, own, isUnderMask: isDrawn != nil)
                }
                row += numbers
            }
            return row
        }

        private func fault(_ number: Double, _ part: Int, _ example: Int, _ place: Int, isUnderMask: Bool)
            -> DatasetError
        {
            let array = parts[part].array
            let position = array.width > 1 ? ", first at \(array.position(place))" : ""
            let kind =
                number.isFinite ? "values beyond 1e300" : allowsGaps ? "infinite values" : "missing or infinite values"
            return .badArray(
                name: array.place(of: example),
                problem: array.mask != nil && number.isNaN
                    ? "it lacks other places than other examples do\(position); put numbers in the gaps, or mask the same places in all, or name a mask in data.mask"
                    : "it has \(kind)\(position); "
                        + (isUnderMask
                            ? "data.mask must be 0 there, and 1 only for the entries that are generated"
                            : "put numbers in their place, or leave such examples out"
                                + (number.isNaN && array.width == 1
                                    ? "; data.transform table learns gaps, except in conditions" : ""))
            )
        }
    }

    /// The place of an example's value or condition, for messages.
    package func place(of example: Int, number: Int, isCondition: Bool) -> String {
        let (arrays, fields) = isCondition ? (conditions, conditionFields) : (values, valueFields)
        return arrays[fields.ranges.firstIndex { $0.contains(number) } ?? 0].place(of: example)
    }
}

extension EntryMask {
    /// That of `data.mask` and `data.known`, which may be empty.
    package init(_ flags: String, known: String, among conditions: [Field], exampleSizes sizes: [Int])
        throws(DatasetError)
    {
        func source(_ name: String, key: String) throws(DatasetError) -> Source {
            guard let place = conditions.firstIndex(where: { $0.name == ArrayFile.fieldName(name) && $0.words == nil })
            else {
                throw .unusable(
                    source: key, problem: "\(name.onOneLine) is no condition with numbers; name one of data.conditions")
            }
            let own = conditions[place].sizes
            guard let source = Source(first: conditions.ranges[place].lowerBound, sizes: own, inExampleOf: sizes) else {
                throw .unusable(
                    source: key,
                    problem:
                        "\(name.onOneLine) has the sizes \(own), but an example \(sizes); give it the same axes, or the first of them"
                )
            }
            return source
        }
        self.init(
            flags: try source(flags, key: "data.mask"),
            known: known.isEmpty ? nil : try source(known, key: "data.known"))
    }
}

extension ArrayFile {
    /// Leaves out tables without rows, as threads of Geant4 without events write them, unless all are such.
    package static func withRows(_ files: [String], hints: TableHints = TableHints()) throws(DatasetError) -> [String] {
        var kept: [String] = []
        for file in files {
            if isNamedAsText(file), expectedFormat(file) == .text, try TextTable.open(file, hints).rowCount == 0 {
                continue
            }
            kept.append(file)
        }
        return kept.isEmpty ? files : kept
    }

    /// What people should know about how some files are read. Only the first few that have notes are quoted.
    package static func notes(on files: [String], hints: TableHints) throws(DatasetError) -> [String] {
        guard expectedFormat(files[0]) == .text else { return [] }
        var noted: [TextTable] = []
        for file in files where expectedFormat(file) == .text {
            let table = try TextTable.open(file, hints)
            if !table.notes.isEmpty { noted.append(table) }
        }
        let others = noted.dropFirst(3).map(\.path)
        return noted.prefix(3).flatMap(\.notes)
            + (others.isEmpty ? [] : ["dmd2 data check has notes on \(others.listed(most: 3)) too"])
    }

    /// Says how a table of text is read, by the keys that change this; nil for other files.
    package static func textSettings(of file: String, hints: TableHints) throws(DatasetError) -> String? {
        expectedFormat(file) == .text ? "read with \(try TextTable.open(file, hints).settings)" : nil
    }

    /// What samples call an array. A file of conditions is called the same from every folder.
    package static func fieldName(_ name: String) -> String {
        name.isEmpty ? "examples" : isNPY(name) ? String(name.split(separator: "/").last ?? "") : name
    }
}
