/// A named part of each example: a column of a table, or an array with a row for each example.
package struct Field: Sendable, Equatable, Codable {
    package let name: String
    /// The sizes of one example's part; empty for a column.
    package let sizes: [Int]
    /// The type in which the data have it.
    package let kind: NumberKind
    /// The classes of a column of words, sorted. Its number is the place of its word. Nil for numbers.
    package let words: [String]?
    /// How a column of dates, times or durations writes them; nil for others.
    package let time: TimeForm?
    /// The places that are missing in all examples; nil if there are none.
    package let mask: [Range<Int>]?

    package init(
        name: String, sizes: [Int] = [], kind: NumberKind = .float64, words: [String]? = nil, time: TimeForm? = nil,
        mask: [Range<Int>]? = nil
    ) {
        (self.name, self.sizes, self.kind, self.words, self.mask) = (name, sizes, kind, words, mask)
        self.time = time
    }

    /// So many classes are still shown and judged one by one, and need not be repeated often.
    package static let mostFewClasses = 100

    /// The class that stands for all those of too few rows.
    package static let rareClasses = "(rare)"

    /// If the times of a column have different offsets from UTC, these are the classes of a column with this name.
    package static func zoneName(of name: String) -> String { name + " (UTC offset)" }

    /// How many numbers an example has in it.
    package var width: Int { sizes.reduce(1, *) }

    /// What one of its numbers is called: `energy`, or `position[2]`.
    package func name(ofNumber place: Int) -> String { width == 1 ? name : "\(name)[\(place)]" }

    /// One of its numbers for people: a word, a time or a rounded number.
    package func text(_ number: Double) -> String {
        words?[Int(number)] ?? time?.text(number) ?? NumberText.round(number)
    }
}

extension [Field] {
    /// The numbers of all fields, which lie side by side in a row.
    package var width: Int { reduce(0) { $0 + $1.width } }

    /// The places of each field's numbers in a row.
    package var ranges: [Range<Int>] { map(\.width).consecutiveRanges }

    /// The place of the field that has the offsets from UTC for the times at `place`; nil if they need none.
    package func zoneColumn(of place: Int) -> Int? {
        guard self[place].time?.hasOwnZones == true else { return nil }
        return firstIndex { [name = Field.zoneName(of: self[place].name)] in $0.name == name && $0.words != nil }
    }

    /// The field of each number of a row, and the number's name.
    package var columns: [(field: Field, name: String)] {
        flatMap { field in (0..<field.width).map { (field, field.name(ofNumber: $0)) } }
    }
}

extension [Int] {
    /// Ranges of these lengths, one after the other from 0.
    package var consecutiveRanges: [Range<Int>] {
        reduce(into: []) { ranges, count in
            let first = ranges.last?.upperBound ?? 0
            ranges.append(first..<first + count)
        }
    }
}

/// A type of stored numbers, by NumPy's name.
package enum NumberKind: String, Sendable, Codable {
    case float16 = "f2", float32 = "f4", float64 = "f8", float80 = "f16"
    case uint8 = "u1", int8 = "i1", bool = "b1"
    case int16 = "i2", int32 = "i4", int64 = "i8", uint16 = "u2", uint32 = "u4", uint64 = "u8"

    package var byteCount: Int { Int(rawValue.dropFirst()) ?? 1 }
    package var isFloat: Bool { self == .float16 || self == .float32 || self == .float64 || self == .float80 }
    package var isSigned: Bool { isFloat || rawValue.hasPrefix("i") }
    /// True if float32 holds every number of this type.
    package var fitsFloat32: Bool { byteCount <= 2 || self == .float32 }
}
