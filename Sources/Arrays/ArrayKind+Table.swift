import DMDConfiguration
import DMDDatasets
import DMDFiles
import DMDModels
import DMDRuns
import DMDTraining
import DMDTransforms
import Synchronization

/// The last layout that was found. A program asks several times, and the search reads all rows.
private let lastLayout = Mutex<(origin: String, fields: ArrayTransform.Fields, layout: TableLayout)?>(nil)

extension ArrayKind {
    /// Which numbers the networks draw for a row; nil unless they learn a table. A given teacher keeps its own.
    func tableLayout(for arrays: ArrayData) throws(DatasetError) -> TableLayout? {
        guard configuration.network.backbone == .mlp else { return nil }
        if let given = givenTransform { return given.table?.layout }
        guard configuration.data.transform == .table else { return nil }
        guard arrays.sizes.count <= 1 else {
            throw .unusable(
                source: "data.transform", problem: "an example has several axes, so it is no row of a table; use auto")
        }
        return try newLayout(for: arrays)
    }

    func newLayout(for arrays: ArrayData) throws(DatasetError) -> TableLayout {
        let fields = ArrayTransform.Fields(values: arrays.valueFields, conditions: arrays.conditionFields)
        let origin = "\(arrays.fileStates) \(configuration.data.fewestRows) \(configuration.tableHints)"
        if let last = lastLayout.withLock(\.self), last.origin == origin, last.fields == fields { return last.layout }
        let sampled = Array(arrays.sampledRuns(mostNumbers: 2_000_000).joined())
        do {
            let layout = try TableLayout.of(
                fields, sample: arrays.rows(sampled), sampled: Set(sampled),
                heldOut: Set(split(count: arrays.count).heldOut), fewestRows: configuration.data.fewestRows
            ) { try arrays.forEachRow(0..<arrays.count, visit: $0) }
            if !arrays.fileStates.isEmpty { lastLayout.withLock { $0 = (origin, fields, layout) } }
            return layout
        } catch {
            throw error as? DatasetError ?? .readFailed(path: "data.source", reason: "\(error)")
        }
    }

    /// Throws: if the conditions have more classes than a network can read with a number for each.
    func checkClasses(ofConditions fields: [Field]) throws(DatasetError) {
        let (count, most) = (fields.reduce(0) { $0 + ($1.words?.count ?? 0) }, 1000)
        guard count > most, ![.table, .unchanged].contains(configuration.data.transform)
        else { return }
        throw .unusable(
            source: "data.conditions",
            problem:
                "they have \(NumberText.count(count)) classes, but only a table with data.transform table can have more than "
                + "\(NumberText.count(most)); join some, or give numbers that describe them")
    }
}
