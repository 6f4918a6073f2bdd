/// What a file of arrays holds.
package struct ArrayContents: Sendable {
    /// The names of the arrays, for ``ArrayFile/open(_:array:hints:)``. A column of a table in the file is `table/column`.
    package var arrays: [String] = []
    /// The names of those tables. The empty one is the file itself.
    package var tables: [String] = []
    /// The names of what cannot be opened, each with the reason.
    package var closed: [String] = []
    /// The groups in which pandas has saved a data frame.
    var frames: [String] = []
    /// What the program that wrote the file implies, if the file's form tells it.
    var convention: Convention?

    struct Convention {
        /// The array of the examples. The others can only be conditions.
        let values: String
        let hasReversedAxes: Bool
        /// What users should know if they read several such files with these conditions.
        let note: @Sendable (_ files: [String], _ conditions: [String]) -> String?
    }

    /// Adds an array, or a table if it has columns.
    mutating func add(_ name: String, columns: [String]) {
        guard !columns.isEmpty else { return arrays.append(name) }
        tables.append(name)
        arrays += columns.map { name.isEmpty ? $0 : name + "/" + $0 }
    }
}
