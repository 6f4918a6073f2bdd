import Foundation

/// The sign between a number's whole part and its fraction.
package enum DecimalMark: UInt8, Sendable, Codable {
    case point = 0x2E, comma = 0x2C

    var other: Self { self == .point ? .comma : .point }
}

/// Reads the cells of a text table as numbers: `-1.5e3`, `1,234.5`, `1.234,5`, `1 234,5`, `−2`, `1.0D+03`.
struct NumberCell {
    /// The last number as C reads it.
    private var plain: [CChar] = []

    /// What programs and people write for a number that is not there, in lower case.
    private static let missing: Set<String> = [
        "", "nan", "-nan", "na", "n/a", "n.a.", "<na>", "null", "none", "missing", "?", "-", "--", "–", "—", ".",
        "#n/a", "#nv", "#num!", "#div/0!", "#value!", "#ref!",
    ]
    private static let infinite: Set<String> = ["inf", "+inf", "-inf", "infinity", "-infinity", "∞", "-∞"]
    /// Signs between groups of three digits, beside the other mark: apostrophes, and spaces that do not break.
    private static let groupSigns = ["'", " ", "’", "\u{A0}", "\u{202F}", "\u{2009}"].map { Array($0.utf8) }
    private static let minus = Array("−".utf8)

    /// True if the cell stands for a number, but has no finite one.
    static func isMissing(_ cell: ArraySlice<UInt8>) -> Bool { isAmong(missing, cell) || isAmong(infinite, cell) }

    private static func isAmong(_ words: Set<String>, _ cell: ArraySlice<UInt8>) -> Bool {
        cell.count < 10 && words.contains(String(decoding: cell, as: UTF8.self).lowercased())
    }

    /// The number, correctly rounded; nil if the cell has none with this mark.
    mutating func value(_ cell: ArraySlice<UInt8>, _ mark: DecimalMark) -> Double? {
        guard isNumber(cell, mark) else { return Self.isAmong(Self.infinite, cell) ? .infinity : nil }
        plain.append(0)
        return strtod(plain, nil)
    }

    /// True if the number that was last recognised is whole, and an `Int64` has it.
    var wasWhole: Bool {
        if plain.count <= 18,
            !plain.contains(where: { $0 == CChar(DecimalMark.point.rawValue) || $0 == CChar(UInt8(ascii: "e")) })
        {
            return true
        }
        return Int64(exactly: strtod(plain + [0], nil)) != nil
    }

    mutating func isNumber(_ cell: ArraySlice<UInt8>) -> Bool { isNumber(cell, .point) || isNumber(cell, .comma) }

    mutating func isNumber(_ cell: ArraySlice<UInt8>, _ mark: DecimalMark) -> Bool {
        plain.removeAll(keepingCapacity: true)
        var place = cell.startIndex
        func next(is letter: Unicode.Scalar) -> Bool { place < cell.endIndex && cell[place] == letter.value }
        func take(as letter: Unicode.Scalar? = nil, count: Int = 1) {
            plain.append(CChar(truncatingIfNeeded: letter?.value ?? UInt32(cell[place])))
            place += count
        }
        func digits() -> Int {
            let start = place
            while place < cell.endIndex, cell[place] &- UInt8(ascii: "0") < 10 { take() }
            return place - start
        }
        func sign() {
            if next(is: "-") || next(is: "+") { return take() }
            if next(is: "\u{E2}"), cell[place...].starts(with: Self.minus) { take(as: "-", count: Self.minus.count) }
        }
        sign()
        let isPadded = next(is: "0")
        var count = digits()
        let mayGroup = (1...3).contains(count) && !isPadded
        while mayGroup, place < cell.endIndex, cell[place] != mark.rawValue,
            let length = cell[place] == mark.other.rawValue
                ? 1 : Self.groupSigns.first(where: { cell[place...].starts(with: $0) })?.count
        {
            place += length
            guard digits() == 3 else { return false }
        }
        if place < cell.endIndex, cell[place] == mark.rawValue {
            take(as: ".")
            count += digits()
        }
        guard count > 0 else { return false }
        // Fortran's exponent always has a sign, unlike a name such as 1D2.
        let isFortran = next(is: "D") || next(is: "d")
        if next(is: "e") || next(is: "E") || isFortran {
            take(as: "e")
            let before = place
            sign()
            guard place > before || !isFortran, digits() > 0 else { return false }
        }
        return place == cell.endIndex
    }
}
