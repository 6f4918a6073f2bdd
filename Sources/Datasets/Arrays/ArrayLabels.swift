import DMDFiles

/// What a file says about the places and the classes of an array. The same array of further files is compared with it.
///
/// The names and coordinates of dimensions, and the columns of a block of pandas, belong to an axis: another order of them is undone.
/// Other lists of words, beside the array or in attributes, may mean anything, so files that contradict them are refused.
struct ArrayLabels {
    private struct Axis {
        var name: String
        /// A word or a number for each place; empty if the file has none.
        var labels: [String] = [], coordinates: [Double] = []
    }

    private let name: String, hints: TableHints, array: NumberArray
    /// Empty if the file does not name all.
    private var axes: [Axis] = []
    private var lists: [String: [String]] = [:]

    /// Each array asks for those beside it.
    private static let siblings = FileCache<[String: [String]]>()

    /// Nil if the file says nothing.
    init?(of name: String, in path: String, _ hints: TableHints) throws(DatasetError) {
        guard ArrayFile.expectedFormat(path) != .text else { return nil }
        let siblings = Self.siblings.value(path) { Self.lists((try? ArrayFile.contents(of: $0))?.arrays ?? [], in: $0) }
        try self.init(name, in: path, hints, siblings: siblings)
        if axes.isEmpty && lists.isEmpty && !array.isReversed { return nil }
    }

    private init(_ name: String, in path: String, _ hints: TableHints, siblings: [String: [String]])
        throws(DatasetError)
    {
        (self.name, self.hints, array) = (name, hints, try ArrayFile.openFile(path, array: name, hints: hints))
        lists = siblings.merging(array.hdf5?.lists ?? [:]) { own, _ in own }
        for (dimension, size) in zip(ArrayFile.dimensions(of: name, in: path), array.sizes) {
            var axis = Axis(name: dimension, labels: lists.removeValue(forKey: dimension) ?? [])
            if let own = try? ArrayFile.openFile(path, array: dimension), own.sizes == [size], own.words == nil {
                axis.coordinates = try own.examples(0..<size)
                // One file may have them in float32, and longitudes from -180 or from 0.
                let turn = own.unit?.hasSuffix("east") == true ? 360.0 : 0
                axis.labels = axis.coordinates.map { "\(Float($0 < 0 ? $0 + turn : $0))" }
            }
            axes.append(axis)
        }
        let absolute = name.drop { $0 == "/" }
        if array.hdf5 != nil, let block = absolute.firstMatch(of: /^(.+)\/(block\d+_values|table\/values_block_\d+)$/),
            let frame = try PandasFrame(String(block.1), in: path)
        {
            axes = [Axis(name: "rows"), Axis(name: "columns", labels: frame.columns(ofBlock: String(absolute)))]
        }
        if axes.count != array.sizes.count { axes = [] }
    }

    /// Those of some arrays that list different words.
    private static func lists(_ names: [String], in path: String) -> [String: [String]] {
        names.reduce(into: [:]) { lists, name in
            guard let list = try? ArrayFile.storedArray(name, in: path, TableHints()), let words = list.words,
                words.count == list.count
            else { return }
            lists[name] = try? list.examples(0..<list.count).map { words[Int($0)] }
        }
    }

    /// How another file's array gets the order of this one; nil if it has that. `counting` is the axis that counts the examples.
    ///
    /// Throws: if its places or classes mean other things. A grid that is only shifted, as tiles of a map are, gets a `note`.
    func order(in path: String, counting: Int?, note: inout String?) throws(DatasetError) -> AxisOrder? {
        func fitsAxis(_ list: [String]) -> Bool {
            list.count > 1 && array.sizes.indices.contains { $0 != counting && array.sizes[$0] == list.count }
        }
        let mayBeClasses = !array.kind.isFloat && array.words == nil
        let lists = lists.filter { fitsAxis($1) || mayBeClasses && $1.count != array.count }
        let siblings = Self.lists(Array(lists.keys) + axes.map(\.name), in: path)
        let other = try Self(name, in: path, hints, siblings: siblings)
        func refusal(_ what: String, _ own: [String], _ theirs: [String]) -> DatasetError {
            .badArray(
                name: other.array.name,
                problem: "its \(what.onOneLine) are \(theirs.listed(most: 6)), but those of \(array.name) are "
                    + "\(own.listed(most: 6)); save the same in all files, in one order")
        }
        let (sizes, names, otherNames) = (other.array.sizes, axes.map(\.name), other.axes.map(\.name))
        for (list, own) in lists.sorted(by: { $0.key < $1.key }) {
            guard let theirs = other.lists[list], theirs != own else { continue }
            let words = Set(own)
            let isRenumbered = theirs.indices.contains {
                words.contains(theirs[$0]) && own.dropFirst($0).first != theirs[$0]
            }
            if fitsAxis(own) || isRenumbered { throw refusal("words in `\(list)`", own, theirs) }
        }
        if array.isReversed != other.array.isReversed, sizes.count > 1 {
            let texts = [array, other.array].map { [$0.isReversed ? "in MATLAB's order" : "not in MATLAB's order"] }
            throw refusal("dimensions", texts[0], texts[1])
        }
        guard axes.count == other.axes.count, !axes.isEmpty else { return nil }
        let isNamedAlike = Set(names) == Set(otherNames) && Set(names).count == names.count
        let matched = isNamedAlike ? names.compactMap(otherNames.firstIndex) : Array(names.indices)
        guard matched.map({ sizes[$0] }) == sizes, counting.map({ matched[$0] == $0 }) != false,
            names.indices.allSatisfy({ names[$0] == otherNames[matched[$0]] || !otherNames.contains(names[$0]) })
        else { throw refusal("dimensions", names, otherNames) }
        var places = sizes.map { Array(0..<$0) }
        for axis in axes.indices where axis != counting {
            let (own, theirs) = (axes[axis], other.axes[matched[axis]])
            guard own.labels != theirs.labels, [own, theirs].allSatisfy({ $0.labels.count == sizes[axis] }) else {
                continue
            }
            let found = Dictionary(zip(theirs.labels, places[axis])) { first, _ in first }
            let same = own.labels.compactMap { found[$0] }
            if Set(same).count == sizes[axis] {
                places[axis] = same
            } else if let shifted = [places[axis], places[axis].reversed()].first(where: { order in
                !theirs.coordinates.isEmpty && Self.isShift(own.coordinates, order.map { theirs.coordinates[$0] })
            }) {
                places[axis] = shifted
                note =
                    note
                    ?? "\(other.array.name) lies at other \(own.name.onOneLine) than \(array.name); samples get the latter's"
            } else {
                throw refusal(own.coordinates.isEmpty ? own.name : "coordinates \(own.name)", own.labels, theirs.labels)
            }
        }
        guard matched != Array(names.indices) || places != sizes.map({ Array(0..<$0) }) else { return nil }
        return zip(places, matched).map { places, axis in places.map { $0 * sizes[(axis + 1)...].reduce(1, *) } }
    }

    /// True if two lists of coordinates have the same steps, to a twentieth.
    private static func isShift(_ first: [Double], _ second: [Double]) -> Bool {
        !first.isEmpty
            && first.indices.dropFirst().allSatisfy {
                abs((second[$0] - second[$0 - 1]) / (first[$0] - first[$0 - 1]) - 1) < 0.05
            }
    }
}
