import DMDFiles

/// The arrays of a file that `data.values` and `data.conditions` mean.
///
/// A name is that of an array or a column. In `values` it can also be that of a table or a group, and no name is the whole file:
/// these stand for all their columns that are no conditions.
struct ColumnChoice {
    /// Names for ``ArrayFile/open(_:array:hints:)``; conditions can be paths of npy files.
    private(set) var values: [String] = []
    let conditions: [String]
    /// What was left out, and why.
    private(set) var notes: [String] = []
    let contents: ArrayContents
    let hints: TableHints

    /// Throws: if a name is there twice, or if the file does not tell which arrays are the examples.
    init(in path: String, values asked: [String], conditions: [String], hints: TableHints) throws(DatasetError) {
        let contents = try ArrayFile.contents(of: path, hints: hints)
        (self.contents, self.hints) = (contents, hints)
        let (arrays, groups) = (Set(contents.arrays), contents.arrays.filter { $0.contains("/") })
        /// A column needs the name of its table only if another has the same.
        func full(_ name: String) -> String {
            if arrays.contains(name) { return name }
            let found = groups.filter { $0.hasSuffix("/" + name) }
            let inValues = found.filter { array in asked.contains { array == $0 + "/" + name } }
            return found.count == 1 ? found[0] : inValues.first ?? name
        }
        /// Times bring their offsets along.
        func withZone(_ name: String) -> [String] {
            [full(name)]
                + [Field.zoneName(of: name)].filter { arrays.contains($0) && !(asked + conditions).contains($0) }
        }
        self.conditions = conditions.flatMap { ArrayFile.isNPY($0) ? [$0] : withZone($0) }
        let given = Set(self.conditions)
        for name in asked.isEmpty ? [""] : asked {
            let members =
                arrays.contains(name)
                ? [] : name.isEmpty ? contents.arrays : groups.filter { $0.hasPrefix(name.drop { $0 == "/" } + "/") }
            if members.isEmpty {
                values += withZone(name)
            } else {
                values += try columns(among: members.filter { !given.contains($0) }, of: name, in: path)
            }
        }
        var seen: Set<String> = []
        if asked.count > 1, let twice = (values + self.conditions).first(where: { !seen.insert($0).inserted }) {
            throw .unusable(
                source: path, problem: "data.values and data.conditions name `\(twice.onOneLine)` twice; name it once")
        }
    }

    /// Those members of a table that can be learnt.
    private mutating func columns(
        among members: [String], of table: String, in path: String
    ) throws(DatasetError) -> [String] {
        var (found, refusal) = ([(name: String, sizes: [Int])](), nil as DatasetError?)
        for name in members where name == contents.convention?.values ?? name {
            let own = name.split(separator: "/").last.map(String.init) ?? ""
            guard !own.hasPrefix("Unnamed: ") else {
                notes.append("left out `\(own)`, a column without a name, such as the index of pandas")
                continue
            }
            do throws(DatasetError) {
                let array = try ArrayFile.openFile(path, array: name, hints: hints)
                if !array.isSingleNumber { found.append((name, array.sizes)) }
            } catch {
                guard case .badArray(_, let problem) = error else { throw error }
                notes.append("left out the column `\(name.onOneLine)`: \(problem)")
                refusal = refusal ?? error
            }
        }
        guard let first = found.first else {
            throw refusal
                ?? .unusable(source: path, problem: "it has nothing but conditions; name fewer in data.conditions")
        }
        let isOneTable = contents.tables.contains { own in
            found.allSatisfy { own.isEmpty || $0.name.hasPrefix(own + "/") }
        }
        func group(_ name: String) -> Substring { name[..<(name.lastIndex(of: "/") ?? name.startIndex)] }
        let areColumns = found.allSatisfy {
            $0.sizes.reduce(1, *) == first.sizes[0] && $0.sizes[0] == first.sizes[0]
                && group($0.name) == group(first.name)
        }
        guard found.count == 1 || isOneTable || areColumns else {
            throw .severalArrays(path: ArrayFile.name(of: table, in: path), found: found.map(\.name).listed(most: 40))
        }
        return found.map(\.name)
    }
}
