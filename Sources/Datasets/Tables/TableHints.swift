/// What somebody has stated about a table of text. The reader guesses the rest.
package struct TableHints: Sendable, Hashable {
    package enum Separator: String, Sendable, CaseIterable {
        case auto, comma, semicolon, tab, bar, spaces
        /// The table has a single column.
        case absent = "none"

        /// As ``TextRecords`` takes it; nil for `auto`.
        package var byte: UInt8? {
            switch self {
            case .auto: nil
            case .comma: UInt8(ascii: ",")
            case .semicolon: UInt8(ascii: ";")
            case .tab: UInt8(ascii: "\t")
            case .bar: UInt8(ascii: "|")
            case .spaces: TextRecords.blanks
            case .absent: TextRecords.noSeparator
            }
        }

        static func name(of byte: UInt8) -> String {
            allCases.first { $0.byte == byte }?.rawValue ?? String(Unicode.Scalar(byte))
        }
    }

    /// Where the names of the columns are.
    package enum Header: Sendable, Hashable {
        case auto, absent
        /// Lines count from 1.
        case line(Int)
    }

    package enum Mark: String, Sendable, CaseIterable {
        case auto, point, comma

        var stated: DecimalMark? { self == .auto ? nil : self == .point ? .point : .comma }
    }

    package enum DateOrder: String, Sendable, CaseIterable { case auto, ymd, dmy, mdy }

    package var separator = Separator.auto
    package var header = Header.auto
    package var decimalMark = Mark.auto
    package var dateOrder = DateOrder.auto
    /// The names of columns that hold classes, and of those that hold numbers, whatever their cells look like.
    package var categorical: [String] = []
    package var numeric: [String] = []
    /// True if a row whose cells are all empty is no row, since the run could not learn its gaps.
    package var dropsEmptyRows = false

    package init() {}

    /// What a configuration calls the hints.
    package static let keys = [
        "data.separator", "data.header", "data.decimalMark", "data.dateOrder", "data.categorical", "data.numeric",
    ]

    package var statedKeys: [String] {
        let areStated: [Bool] = [
            separator != .auto, header != .auto, decimalMark != .auto, dateOrder != .auto, !categorical.isEmpty,
            !numeric.isEmpty,
        ]
        return zip(Self.keys, areStated).filter(\.1).map(\.0)
    }

    /// Each column is looked up by the hints, so the hash must not read thousands of names.
    package func hash(into hasher: inout Hasher) { hasher.combine(categorical.count + numeric.count) }
}
