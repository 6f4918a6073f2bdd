import DMDFiles

// A column of words that are repeated. They are classes, and the number of a row is the place of its word among all.
extension NumberArray {
    /// Throws: if the words are too many to be classes.
    init(name: String, _ coder: WordCoder) throws(DatasetError) {
        guard !coder.isFull else {
            throw .badArray(name: name, problem: ArrayProblem.manyWords.text)
        }
        let sorted = coder.places.sorted { $0.key < $1.key }
        var places = [UInt16](repeating: 0, count: sorted.count)
        for (place, word) in sorted.enumerated() { places[Int(word.value)] = UInt16(place) }
        let (codes, kind) = (coder.codes.map { places[Int($0)] }, sorted.count > 256 ? NumberKind.uint16 : .uint8)
        self.init(name: name, sizes: [codes.count], kind: kind, firstDimension: .counts) { codes[$0].map(Double.init) }
        (words, isLearnable) = (sorted.map(\.key), coder.areClasses)
    }

    /// Reads all words of an array with these sizes. Throws: if it is no column, or has too many different words.
    init(name: String, sizes: [Int], read: (Range<Int>) throws(DatasetError) -> [String]) throws(DatasetError) {
        guard let count = sizes.first, sizes.reduce(1, *) == count else {
            throw .badArray(name: name, problem: ArrayProblem.words.text)
        }
        var coder = WordCoder()
        for batch in (0..<count).batches(ofRowsOf: 16) where !coder.isFull {
            for word in try read(batch) { coder.add(word) }
        }
        try self.init(name: name, coder)
    }
}

/// Numbers the words of a column as they come.
struct WordCoder {
    static let mostWords = 50_000

    fileprivate private(set) var places: [String: UInt16] = [:]
    fileprivate private(set) var codes: [UInt16] = []

    /// True once there are too many different words. Further ones are dropped.
    var isFull: Bool { places.count > Self.mostWords }

    var areFew: Bool { places.count <= Field.mostFewClasses }

    /// False for names, which few rows share. Many words are classes if at most a fifth of the filled cells are unique.
    var areClasses: Bool {
        guard !isFull, codes.count < 20 || 2 * places.count <= codes.count else { return false }
        var counts = [Int](repeating: 0, count: places.count)
        for code in codes { counts[Int(code)] += 1 }
        if let empty = places[""] { counts[Int(empty)] = 0 }
        return areFew || 5 * counts.count { $0 == 1 } <= counts.reduce(0, +)
    }

    mutating func add(_ word: String) {
        guard !isFull else { return }
        if places[word] == nil { places[word] = UInt16(places.count) }
        codes.append(places[word, default: 0])
    }

    /// Texts that are filled up with zeros or spaces to a length.
    static func texts(_ bytes: [UInt8], each length: Int) -> [String] {
        stride(from: 0, to: bytes.count, by: length).map { start in
            var text = bytes[start..<start + length].prefix { $0 != 0 }
            while text.last == UInt8(ascii: " ") { text.removeLast() }
            return String(utf8OrLatin1: text)
        }
    }
}
