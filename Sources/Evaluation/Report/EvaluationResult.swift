import DMDCoordination
import DMDFiles
import Foundation

/// The result of an evaluation for any kind of data: the fields of `evaluation.json`, and what the terminal and the report show.
package struct EvaluationResult: Sendable {
    /// A figure that the report shows large.
    package struct Highlight: Sendable {
        package let value: String, meaning: String

        package init(_ value: String, _ meaning: String) { (self.value, self.meaning) = (value, meaning) }
    }

    /// A question, its answer in words, and the figures behind it.
    package struct Section: Sendable {
        let title: String
        let sentences: [String]
        /// Findings, of which a terminal shows only the first.
        let items: [String]
        /// The first line has the titles. A line that begins with a space is a detail of one above.
        let table: [[String]]
        /// Tells the reader of the report how to read the table.
        let note: String
        /// Those of the sentences that nobody should miss.
        package let warnings: [String]

        package init(
            title: String, sentences: [String] = [], items: [String] = [], table: [[String]], note: String = "",
            warnings: [String] = []
        ) {
            (self.title, self.sentences, self.items, self.table, self.note) = (title, sentences, items, table, note)
            self.warnings = warnings
        }

        var text: String {
            let lines = sentences.prefix(1) + items.prefix(3).map { "- " + $0 } + sentences.dropFirst()
            return ([title, Columns.text(table)] + lines).joined(separator: "\n")
        }
    }

    /// A line of the ``table``. Other data are real examples in the place of samples, and show what chance alone gives.
    package enum Row: String, CaseIterable, Sendable {
        case otherData = "other data"
        case teacher, student
        case ratio = "student / teacher"
    }

    package typealias Value = any Encodable & Sendable

    /// The fields of `evaluation.json`, by paths such as `student.network_calls`.
    package var fields: [String: Value] = [:]
    private var columns: [(title: String, cells: [Row: String])] = []
    /// The verdict, and whether the distillation was worth it. Empty if no judge was asked.
    package var sections: [Section] = []
    package var highlights: [Highlight] = []
    /// A sentence for the top of the report, and one for the end of the table; empty: none.
    package var introduction = "", note = ""
    /// Sentences with further figures.
    package var remarks: [String] = []
    /// Sentences about figures that could not be computed, and what they need.
    package var omissions: [String] = []

    package init() {}

    /// Sets the fields `teacher.FIELD` and `student.FIELD`. A nil becomes null.
    package mutating func set(_ field: String, _ values: TeacherAndStudent<some Encodable & Sendable>) {
        fields["teacher." + field] = values.teacher as Value
        fields["student." + field] = values.student as Value
    }

    /// Sets such fields, and shows them as a column. `further` has the cells of other rows.
    package mutating func add<Figure: Encodable & Sendable>(
        _ title: String, field: String, _ figures: TeacherAndStudent<Figure?>, further: [Row: Figure?] = [:],
        text: (Figure) -> String
    ) {
        set(field, figures)
        let all = further.merging([.teacher: figures.teacher, .student: figures.student]) { $1 }
        addColumn(title, all.mapValues { $0.map(text) ?? "–" })
    }

    /// The same with the student's figure divided by the teacher's, in `student_to_teacher`. That is null if a figure is, or if the
    /// teacher's is 0.
    package mutating func addWithRatio(
        _ title: String, field: String, _ figures: TeacherAndStudent<Double?>, ofData: Double? = nil,
        text: (Double) -> String = { NumberText.figure($0) }
    ) {
        let ratio = figures.teacher.flatMap { divisor in divisor == 0 ? nil : figures.student.map { $0 / divisor } }
        fields["student_to_teacher." + field] = OrNull(wrappedValue: ratio)
        let further: [Row: Double?] = ofData == nil ? [.ratio: ratio] : [.ratio: ratio, .otherData: ofData]
        add(title, field: field, figures, further: further, text: text)
    }

    package mutating func addColumn(_ title: String, _ cells: [Row: String]) { columns.append((title, cells)) }

    /// The figures of the kind of data. The first line has the titles.
    package var table: [[String]] {
        let rows = Row.allCases.filter { row in columns.contains { $0.cells[row] != nil } }
        return [[""] + columns.map(\.title)] + rows.map { row in [row.rawValue] + columns.map { $0.cells[row] ?? "" } }
    }

    /// The table with aligned columns, the omissions, and last the sections, which so stay on the screen. No line end after the last
    /// line.
    package var text: String {
        let parts =
            [[Columns.text(table)] + remarks, omissions].map { $0.joined(separator: "\n") } + sections.map(\.text)
        return parts.filter { !$0.isEmpty }.joined(separator: "\n\n")
    }

    /// The text of `evaluation.json`: keys in snake case and sorted, one per line, and a line end at the end.
    ///
    /// Traps: if a figure is not finite.
    package var json: String {
        let encoder = JSONEncoder.sorted([.prettyPrinted, .withoutEscapingSlashes])
        encoder.keyEncodingStrategy = .convertToSnakeCase
        return encoder.text(of: NestedFields(entries: fields.map { ($0.split(separator: ".")[...], $1) })) + "\n"
    }
}

/// Fields as JSON objects within each other, one for each part of their paths.
private struct NestedFields: Encodable {
    let entries: [(path: ArraySlice<Substring>, value: EvaluationResult.Value)]

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        if let leaf = entries.first(where: \.path.isEmpty) { return try container.encode(leaf.value) }
        let objects = Dictionary(grouping: entries) { String($0.path[$0.path.startIndex]) }
        try container.encode(objects.mapValues { Self(entries: $0.map { ($0.path.dropFirst(), $0.value) }) })
    }
}
