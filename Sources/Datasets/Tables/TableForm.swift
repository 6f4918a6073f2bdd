import DMDFiles

/// How files hold a table, so that samples can be written in the same way.
package struct TableForm: Sendable, Equatable, Codable {
    enum Container: Sendable, Equatable, Codable {
        case text(TextDialect)
        /// A structured array, or an array for each column.
        case npy, npz(isStructured: Bool), hdf5(isStructured: Bool)
    }

    let container: Container
    /// The name of the table or group in the file; empty if the columns are at its top.
    let group: String
    /// The names of the columns, in the order of the file.
    private(set) var columns: [String] = []
    /// The extension for such a file, such as `csv.gz`.
    package let ending: String

    /// Nil if an example is a single array of a file that can hold others.
    init?(of path: String, _ choice: ColumnChoice) throws(DatasetError) {
        let (contents, own) = (choice.contents, choice.values + choice.conditions.filter { !ArrayFile.isNPY($0) })
        guard choice.values.count > 1 || contents.tables == [""] else { return nil }
        let table = contents.tables.first { table in own.allSatisfy { table.isEmpty || $0.hasPrefix(table + "/") } }
        let folder = own[0].split(separator: "/").dropLast().joined(separator: "/")
        group = table ?? (own.allSatisfy { $0.hasPrefix(folder + "/") } ? folder : "")
        switch ArrayFile.expectedFormat(path) {
        case .text:
            container = .text(try TextTable.open(path, choice.hints).dialect)
            ending = FileExtension.ofText(path) + (FileExtension.of(path) == "gz" ? ".gz" : "")
        case .npy: (container, ending) = (.npy, "npy")
        case .npz: (container, ending) = (.npz(isStructured: table != nil), "npz")
        case .hdf5, .netCDF3, .foreign: (container, ending) = (.hdf5(isStructured: table != nil), "h5")
        }
        columns = contents.arrays.filter(Set(own).contains).map(column)
    }

    /// The name of an array within the table.
    func column(_ name: String) -> String {
        !group.isEmpty && name.hasPrefix(group + "/")
            ? String(name.dropFirst(group.count + 1)) : ArrayFile.fieldName(name)
    }
}
