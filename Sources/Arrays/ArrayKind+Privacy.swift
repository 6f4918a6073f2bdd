import DMDConfiguration
import DMDDatasets
import DMDFiles
import DMDRuns
import DMDTraining

extension ArrayKind {
    /// Takes out of a table what a student must not learn unasked: the columns that name people or single things, and the classes of
    /// very few rows.
    ///
    /// Throws: if nothing is left, or if a column that the configuration names has hardly any other classes.
    func protect(_ arrays: inout ArrayData) throws(DatasetError) {
        let (data, fields) = (configuration.data, arrays.valueFields + arrays.conditionFields)
        if let unknown = data.keep.first(where: { name in !fields.contains { $0.name == name } }) {
            throw .unusable(
                source: "data.keep",
                problem:
                    "`\(unknown.onOneLine)` is none of the columns that can be learnt: \(fields.map(\.name).listed(most: 40))"
            )
        }
        // Somebody's network needs the columns and classes of its training.
        guard !configuration.teacher.isONNX else { return }
        let names = data.values.names + data.keep + data.table.categorical + data.table.numeric
        let named = Set(names + names.map { String($0.split(separator: "/").last ?? "") })
        func isNamed(_ place: Int) -> Bool { place >= arrays.values.count || named.contains(fields[place].name) }
        var (reasons, people): ([Int: String], Int?) = ([:], nil)
        if arrays.form != nil, !arrays.values.indices.allSatisfy(isNamed) {
            let identities = try Identities(arrays)
            people = identities.people.flatMap { isNamed($0) ? nil : $0 }
            reasons = identities.found.filter { !isNamed($0.key) }.mapValues {
                "it holds \($0), which samples and exports would give away; to learn it, name it in data.keep"
            }
        }
        for (place, share) in try arrays.joinRareClasses(
            fewestRows: data.fewestRows, people: people, except: Set(reasons.keys))
        where share > 0.5 {
            let problem =
                "most of its rows have classes of fewer than \(data.fewestRows) \(people == nil ? "rows" : "people"), which a student would give away; "
                + "to learn these, set data.fewestRows to 1"
            if isNamed(place) {
                throw .badArray(name: (arrays.values + arrays.conditions)[place].name, problem: problem)
            }
            reasons[place] = problem
        }
        if reasons.count == arrays.values.count, let first = reasons[0] {
            throw .badArray(name: arrays.values[0].name, problem: first)
        }
        arrays.leaveOut(reasons)
    }
}
