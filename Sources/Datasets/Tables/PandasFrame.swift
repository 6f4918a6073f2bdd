import DMDFiles

/// A data frame that pandas has saved with `to_hdf`. It stores columns of one type together as a block, and their names apart.
///
/// * The format `fixed` has the arrays `block0_values` and `block0_items`, and all names in `axis0`.
/// * The format `table` has a table `table`. The names are pickled attributes, and categories are tables below `meta`.
struct PandasFrame {
    private let path: String, group: String
    /// In the order of the frame.
    private(set) var names: [String] = []
    /// The block of each column, and its place there.
    private var places: [String: (block: String, column: Int)] = [:]
    private let isTable: Bool

    /// Nil if the group is no frame, or one with several levels of names.
    init?(_ group: String, in path: String) throws(DatasetError) {
        (self.path, self.group) = (path, group)
        let type = try HDF5Array.attribute("pandas_type", of: group, in: path).map { String(latin1: $0) }
        guard type == "frame" || type == "frame_table" else { return nil }
        isTable = type == "frame_table"
        if isTable {
            // The list of names follows the number of their axis.
            names = Array(try pickled("non_index_axes", of: group).dropFirst())
            for block in names + names.indices.map({ "values_block_\($0)" }) where places.count < names.count {
                for (column, name) in try pickled(block + "_kind", of: group + "/table").enumerated() {
                    places[name] = (block, column)
                }
            }
        } else {
            guard let all = try? labels(group + "/axis0") else { return nil }
            names = all
            for block in names.indices.map({ "block\($0)" }) where places.count < names.count {
                guard let items = try? labels("\(group)/\(block)_items") else { return nil }
                for (column, name) in items.enumerated() { places[name] = (block, column) }
            }
        }
    }

    /// The texts and whole numbers in a pickle of protocol 0: lines such as `Venergy` and `aI3`.
    private func pickled(_ attribute: String, of object: String) throws(DatasetError) -> [String] {
        let text = try HDF5Array.attribute(attribute, of: object, in: path).map { String(latin1: $0) } ?? ""
        return text.split(separator: "\n").compactMap { (line: Substring) -> String? in
            guard let item = line.wholeMatch(of: /[(la]*[VI](.*)/) else { return nil }
            return String(item.1).replacing(/\\u([0-9a-f]{4})/) { (escape) -> String in
                let code = UInt32(escape.1, radix: 16) ?? 0
                return String(Unicode.Scalar(code) ?? " ")
            }
        }
    }

    /// A list of texts or numbers, as texts.
    private func labels(_ name: String) throws(DatasetError) -> [String] {
        let array = try HDF5Array.open(path, array: name)
        if array.holdsTexts { return try array.texts(0..<array.numbers.count) }
        return try array.examples(0..<array.numbers.count).map { Int(exactly: $0).map(String.init) ?? "\($0)" }
    }

    /// The names of the columns in the block that an array of the file is; empty if it is none.
    func columns(ofBlock array: String) -> [String] {
        places.filter { array == self.array(ofBlock: $1.block) }.sorted { $0.value.column < $1.value.column }.map(\.key)
    }

    private func array(ofBlock block: String) -> String {
        isTable ? "\(group)/table/\(block)" : "\(group)/\(block)_values"
    }

    /// Nil if there is no such column.
    func array(_ name: String) throws(DatasetError) -> NumberArray? {
        guard let (block, column) = places[name] else { return nil }
        let own = "\(path), \(group)/\(name.onOneLine)"
        let array: HDF5Array
        do throws(DatasetError) {
            array = try HDF5Array.open(path, array: self.array(ofBlock: block))
        } catch {
            guard case .badArray(_, ArrayProblem.lists.text) = error else { throw error }
            throw .badArray(name: own, problem: "pandas has pickled it; save the frame with to_hdf(…, format='table')")
        }
        let (all, sizes) = (array.numbers, [array.numbers.count])
        if array.holdsTexts {
            return try NumberArray(name: own, sizes: sizes) { range throws(DatasetError) in
                let texts = try array.texts(range)
                return stride(from: column, to: texts.count, by: all.width).map { texts[$0] }
            }
        }
        let numbers = NumberArray(name: own, sizes: sizes, kind: all.kind, firstDimension: .counts) {
            range throws(DatasetError) in
            var own: [Double] = []
            for batch in range.batches(ofRowsOf: all.width) {
                let numbers = try all.examples(batch)
                own += stride(from: column, to: numbers.count, by: all.width).map { numbers[$0] }
            }
            return own
        }
        guard try HDF5Array.attribute(block + "_meta", of: group + "/table", in: path) == Array("category".utf8) else {
            return numbers
        }
        let categories = try labels("\(group)/meta/\(block)/meta/table/values")
        return try NumberArray(name: own, sizes: sizes) { range throws(DatasetError) in
            try numbers.examples(range).map { categories.indices.contains(Int($0)) ? categories[Int($0)] : "" }
        }
    }
}
