import DMDFiles
import Foundation
import Glibc

/// Files of arrays, and tables, whose columns are arrays. The signature decides the format, and the name only if there is none.
package enum ArrayFile {
    enum Format: Equatable {
        /// HDF5, and so NetCDF-4 and MATLAB's newer files.
        case hdf5
        /// One array of NumPy, or several in a zip file.
        case npy, npz
        case netCDF3
        /// A ``TextTable``.
        case text
        /// A format that holds arrays, but is not read. The text says what it is, and what to do.
        case foreign(String)
    }

    private static let endings = ["h5", "hdf", "hdf5", "he5", "nc", "nc4", "npy", "npz", "root", "mat", "parquet"]

    /// True for files of arrays, whatever their name, for folders and patterns of them, and for paths with such an extension.
    package static func isAt(_ path: String) -> Bool {
        if DataFile.isFolder(path) { return areIn(path) }
        if isPattern(path) { return isNamed(path) || matches(of: path).min().map(isAt) == true }
        // The digits are a table too.
        if path.hasSuffix(".gz"), DigitsRecords.areAt(path) { return false }
        return isNamed(path) || format(path) != nil || mayBeTable(path) && areTables.value(path, read: isTable)
    }

    /// True for the names of files that hold a table or other text.
    package static func mayBeTable(_ path: String) -> Bool { ["txt", "dat"].contains(FileExtension.ofText(path)) }

    /// True for paths with the extension of a file of arrays, such as `.h5`, `.npy` and `.csv`.
    package static func isNamed(_ path: String) -> Bool {
        isNamedAsText(path) || endings.contains(FileExtension.of(path))
    }

    static func isNamedAsText(_ path: String) -> Bool { ["csv", "tsv", "tab"].contains(FileExtension.ofText(path)) }

    /// The format of a file that should hold arrays. If its signature does not tell, its name does, and the reader says
    /// what is wrong.
    static func expectedFormat(_ path: String) -> Format {
        if let format = format(path) { return format }
        if isNamedAsText(path) || mayBeTable(path) { return .text }
        return isNPY(path) ? .npy : FileExtension.of(path) == "npz" ? .npz : .hdf5
    }

    /// True for the path of a single NumPy array.
    package static func isNPY(_ path: String) -> Bool { path.lowercased().hasSuffix(".npy") }

    /// Nil if there is no such file, or if it has no known signature. `all` is a pattern of files like it.
    static func format(_ path: String, all: String? = nil) -> Format? {
        guard let file = try? OpenFile(path: path), let start = try? file.bytes(0..<min(512, file.byteCount)) else {
            return nil
        }
        if start.starts(with: NPYFile.signature) { return .npy }
        if NPZFile.isNPZ(start) { return .npz }
        if NetCDF3File.isNetCDF3(start) { return .netCDF3 }
        if let problem = foreignFormat(path, all: all, start: start) { return .foreign(problem) }
        return isHDF5(file) ? .hdf5 : nil
    }

    /// What a file is that is not read, and how to convert it, or `all` files of a pattern.
    private static func foreignFormat(_ path: String, all: String?, start: [UInt8]) -> String? {
        func begins(_ text: String) -> Bool { start.starts(with: text.utf8) }
        let quoted = "'" + (all ?? path).replacing("\\", with: "\\\\").replacing("'", with: "\\'").onOneLine + "'"
        let (one, files) = (all == nil ? quoted : "name", "sorted(glob.glob(\(quoted)))")
        func table(_ name: String, _ frame: String, readsAll: Bool = false) -> String {
            let whole = all == nil || readsAll ? frame : "pandas.concat(\(frame) for name in \(files))"
            return "it is \(name); save it as CSV in Python: import \(all == nil ? "" : "glob, ")pandas"
                + "\(frame.contains("uproot") ? ", uproot" : ""); \(whole).to_csv('events.csv', index=False)"
        }
        if LFSPointer.begins(start) && isNamed(path) {
            return "it is only a Git LFS pointer; run `git lfs pull` in its folder"
        }
        let isSheet = begins("PK\u{3}\u{4}") || start.starts(with: [0xD0, 0xCF, 0x11, 0xE0])
        if isSheet, ["xlsx", "xlsm", "xls", "ods", "csv"].contains(FileExtension.of(path)) {
            return "it is a spreadsheet; save its sheet as CSV"
        }
        // The first name of a table of text can begin like a signature.
        if isNamedAsText(path), !start.contains(0) { return nil }
        if begins("CDF") { return "it is a NetCDF file of an unknown version; convert it with `nccopy -k nc4`" }
        if begins("root") {
            return table("a ROOT file", "pandas.DataFrame(uproot.open(\(one))['TREE'].arrays(library='np'))")
        }
        // Read at once, the parts get the columns that the names of their folders hold.
        if begins("PAR1") {
            return table("a Parquet file", "pandas.read_parquet(\(all == nil ? quoted : files))", readsAll: true)
        }
        if begins("ARROW1") || begins("FEA1") { return table("a Feather file", "pandas.read_feather(\(one))") }
        if start.starts(with: [0x0E, 0x03, 0x13, 0x01]) { return "it is an HDF4 file; convert it with `h4toh5`" }
        if begins("MATLAB 5.0") { return "it is an old MATLAB file; save it with `save(name, '-v7.3')`" }
        return nil
    }

    /// HDF5's signature is at byte 0, 512, 1024 or a later power of two. Other programs may have written before it.
    private static func isHDF5(_ file: OpenFile) -> Bool {
        let signature: [UInt8] = [0x89, 0x48, 0x44, 0x46, 0x0D, 0x0A, 0x1A, 0x0A]
        var place = 0
        while place <= file.byteCount - signature.count {
            if (try? file.bytes(place..<place + signature.count)) == signature { return true }
            place = place == 0 ? 512 : 2 * place
        }
        return false
    }

    private static let areTables = FileCache<Bool>()

    private static func isTable(_ path: String) -> Bool {
        guard let bytes = try? OpenFile(path: path).start(1 << 21) else { return false }
        return (try? TextLayout.isTable(TextTable.text(of: FileContent(bytes, name: path)))) == true
    }

    /// Opens an array of a file, or joins those of all ``files(at:)``. `name` is its name inside the file, such as
    /// `maps` or `group/values`; it is empty for npy. The first dimension counts the examples.
    ///
    /// Throws: if there is no such array, or if it holds neither numbers nor classes.
    package static func open(_ path: String, array name: String, hints: TableHints = TableHints()) throws(DatasetError)
        -> NumberArray
    {
        let series = try ArraySeries(files: files(at: path), array: name, hints: hints)
        return series.files.count == 1 ? series.first : try series.joined(.first, counts: series.counts).array
    }

    /// What an array is called in messages.
    static func name(of array: String, in path: String) -> String {
        array.isEmpty ? path : "\(path), \(array.onOneLine)"
    }

    /// Opens an array of a single file.
    static func openFile(_ path: String, array name: String, hints: TableHints = TableHints()) throws(DatasetError)
        -> NumberArray
    {
        let array = try storedArray(name, in: path, hints)
        if !array.isLearnable, !hints.categorical.contains(name) {
            throw .badArray(name: array.name, problem: ArrayProblem.manyWords.text)
        }
        return array
    }

    static func storedArray(_ name: String, in path: String, _ hints: TableHints) throws(DatasetError)
        -> NumberArray
    {
        switch expectedFormat(path) {
        case .npy: try NPYFile.open(path).array(name)
        case .npz: try NPZFile.open(path).array(name)
        case .netCDF3: try NetCDF3File(path: path).array(name)
        case .text: try TextTable.open(path, hints).array(name)
        case .foreign(let problem): throw .badArray(name: path, problem: problem)
        case .hdf5: try openHDF5(path, array: name)
        }
    }

    /// Opens an array of the file, or else one that its arrays stand for: a column of a data frame, or one of a ``Par04File``.
    private static func openHDF5(_ path: String, array name: String) throws(DatasetError) -> NumberArray {
        let array: HDF5Array
        do throws(DatasetError) {
            array = try HDF5Array.open(path, array: name)
        } catch {
            guard case .noArray = error else { throw error }
            let stored = try HDF5Array.contents(of: path)
            for group in stored.frames where name.hasPrefix(group + "/") {
                let column = String(name.dropFirst(group.count + 1))
                if let found = try PandasFrame(group, in: path)?.array(column) { return found }
            }
            if let found = Par04File(path: path, arrays: stored.arrays)?.array(name) { return found }
            throw .noArray(path: path, wanted: name, found: try contents(of: path).arrays.listed(most: 40))
        }
        return array.holdsTexts
            ? try NumberArray(name: array.name, sizes: array.sizes, read: array.texts) : array.numbers
    }

    /// Lists what a file holds. Throws: if it is no file of arrays.
    package static func contents(of path: String, hints: TableHints = TableHints()) throws(DatasetError)
        -> ArrayContents
    {
        var contents = ArrayContents()
        switch expectedFormat(path) {
        case .npy: contents.add("", columns: try NPYFile.open(path).columns)
        case .npz: contents = try NPZFile.open(path).contents
        case .netCDF3: contents.arrays = try NetCDF3File(path: path).names
        case .text:
            let table = try TextTable.open(path, hints)
            guard table.rowCount > 0 else { throw .badArray(name: path, problem: "it has no rows") }
            contents.add("", columns: table.names)
        case .foreign(let problem): throw .badArray(name: path, problem: problem)
        case .hdf5:
            contents = try HDF5Array.contents(of: path)
            for group in contents.frames {
                if let frame = try PandasFrame(group, in: path) {
                    contents.add(group, columns: frame.names)
                } else {
                    contents.closed.append(
                        "\(group): its columns have several levels of names; save it with plain ones")
                }
            }
            if let file = Par04File(path: path, arrays: contents.arrays) {
                (contents.arrays, contents.convention) = (file.names, Par04File.convention)
            }
        }
        return contents
    }
}

extension ArrayFile {
    /// Of several arrays that are no table, those with the most numbers, and the others that have as many examples and are no
    /// coordinates. Nil if the files need no such choice.
    ///
    /// Throws: if several are the largest, unless they have the same named dimensions. Equal sizes alone may be chance.
    package static func largestArrays(at path: String, conditions: [String], hints: TableHints = TableHints())
        throws(DatasetError) -> (
            names: [String], others: [String]
        )?
    {
        let file = try withRows(files(at: path), hints: hints)[0]
        do throws(DatasetError) {
            _ = try ColumnChoice(in: file, values: [], conditions: conditions, hints: hints)
            return nil
        } catch {
            guard case .severalArrays = error else { throw error }
            let arrays = try contents(of: file).arrays.filter { !conditions.contains($0) }.compactMap { name in
                (try? openFile(file, array: name)).map {
                    (name: name, examples: $0.count, numbers: $0.count * $0.width)
                }
            }
            let most = arrays.map(\.numbers).max()
            let largest = arrays.filter { $0.numbers == most }
            let (names, axes) = (largest.map(\.name), Set(largest.map { dimensions(of: $0.name, in: file) }))
            guard axes.count == 1, let shared = axes.first, names.count == 1 || !shared.isEmpty else { throw error }
            let others = arrays.filter { $0.examples == largest[0].examples && !(names + shared).contains($0.name) }
            return (names, others.map(\.name))
        }
    }

    /// The numbers of an example in an array of the first file with rows; nil if it cannot be opened.
    package static func width(of array: String, at path: String) -> Int? {
        try? withRows(files(at: path)).first.map { try openFile($0, array: array).width }
    }
}

extension TableHints {
    /// Throws: if something is stated about a file that is no text, where it would have no effect.
    package func checkApply(to path: String) throws(DatasetError) {
        guard let key = statedKeys.first, let file = try ArrayFile.files(at: path).first, FileState(file) != nil,
            ArrayFile.expectedFormat(file) != .text
        else { return }
        throw .unusable(
            source: key,
            problem: "it is for tables of text, but \(file) has names and types of its own; leave the key out")
    }
}
