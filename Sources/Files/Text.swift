import Foundation

/// Human-readable numbers.
package enum NumberText {
    /// A count with commas between the thousands: 12,345.
    package static func count(_ value: Int) -> String {
        let digits = String(value.magnitude)
        let grouped = digits.enumerated().map { index, digit in
            index > 0 && (digits.count - index).isMultiple(of: 3) ? ",\(digit)" : "\(digit)"
        }
        return (value < 0 ? "-" : "") + grouped.joined()
    }

    /// A value with about three significant digits: 0.0123, 1.06, 35.2, 1234; with an exponent only below 0.001 and from 1e15.
    package static func figure(_ value: Double) -> String {
        guard value.isFinite, value != 0 else { return value == 0 ? "0" : "\(value)" }
        let magnitude = Int(log10(abs(value)).rounded(.down))
        return (-3..<15).contains(magnitude)
            ? String(format: "%.\(max(2 - magnitude, 0))f", value) : String(format: "%.2e", value)
    }

    /// `from 1.00 to 200`, with more digits if the ends are close together.
    package static func range(_ range: ClosedRange<Double>, isWhole: Bool = false) -> String {
        let ends = [range.lowerBound, range.upperBound]
        let isNarrow =
            ends[0] < ends[1] && ends[1] - ends[0] < min(1, 0.05 * abs(ends[0]))
            || abs(ends[0]) >= 1e15 && figure(ends[0]) == figure(ends[1])
        let texts = ends.map { isNarrow || isWhole ? String(format: "%.15g", $0) : figure($0) }
        return "from \(texts[0]) to \(texts[1])"
    }

    /// A share or ratio with three decimals: 0.985.
    package static func share(_ value: Double) -> String { String(format: "%.3f", abs(value) < 5e-4 ? 0 : value) }

    /// A duration: 8.4 s, 3 min 07 s, 2 h 05 min.
    package static func duration(seconds: Double) -> String {
        let whole = Int(seconds.rounded())
        return switch whole {
        case ..<60: String(format: "%.1f s", seconds)
        case ..<3600: String(format: "%d min %02d s", whole / 60, whole % 60)
        default: String(format: "%d h %02d min", whole / 3600, whole / 60 % 60)
        }
    }

    /// A round number without trailing zeros: 35, 0.02, 1500, 1e-05.
    package static func round(_ value: Double) -> String { String(format: "%g", value) }
}

package enum Columns {
    /// Returns the lines, without a line end after the last. The first `leftAligned` columns are aligned left, the
    /// others right. Each column is as wide as its widest cell.
    package static func text(_ rows: [[String]], leftAligned: Int = 1) -> String {
        let widths = (rows.first ?? []).indices.map { column in rows.map { $0[column].count }.max() ?? 0 }
        let lines = rows.map { row in
            let cells = row.indices.map { column in
                let space = String(repeating: " ", count: widths[column] - row[column].count)
                return column < leftAligned ? row[column] + space : space + row[column]
            }
            return cells.joined(separator: "   ")
        }
        return lines.map { line in String(line.reversed().drop { $0 == " " }.reversed()) }.joined(separator: "\n")
    }
}

/// Decodes text in the common Unicode encodings.
package enum UnicodeText {
    /// Reads UTF-8, and UTF-16 and UTF-32 as Windows programs write them, with or without a byte-order mark. The text
    /// does not contain the mark.
    ///
    /// - Returns: nil for other encodings. The bytes do not say which it is, so a guess could give wrong letters.
    package static func decode(_ bytes: [UInt8]) -> String? {
        // Files that were joined have marks in the middle, too.
        withMarks(bytes).map { String($0.unicodeScalars.filter { $0 != "\u{FEFF}" }) }
    }

    private static func withMarks(_ bytes: [UInt8]) -> String? {
        func text(_ encoding: String.Encoding) -> String? {
            // Foundation would drop the half of a letter at which a file is cut off.
            bytes.count.isMultiple(of: encoding == .utf32 ? 4 : 2) ? String(data: Data(bytes), encoding: encoding) : nil
        }
        if bytes.starts(with: [0xFF, 0xFE, 0, 0]) || bytes.starts(with: [0, 0, 0xFE, 0xFF]) { return text(.utf32) }
        if bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) { return text(.utf16) }
        // In UTF-16, every Latin letter has a zero byte. It is the first of the two if the highest byte comes first.
        var zeros = [0, 0]
        for (index, byte) in bytes.enumerated() where byte == 0 { zeros[index % 2] += 1 }
        if 4 * (zeros[0] + zeros[1]) > bytes.count && zeros[0] != zeros[1] {
            let text = text(zeros[0] > zeros[1] ? .utf16BigEndian : .utf16LittleEndian)
            return text?.unicodeScalars.contains("\0") == true ? nil : text
        }
        return String(validating: bytes, as: UTF8.self)
    }
}

extension String {
    /// The text with signs in the place of characters that would do something to a terminal, such as `\n`.
    package var onOneLine: String {
        unicodeScalars.map { $0.properties.generalCategory == .control ? $0.escaped(asASCII: true) : String($0) }
            .joined()
    }

    /// The folders of a pattern of paths up to its first wildcard, with their last slash: `jobs/` of `jobs/*/out.h5`. Signs in the
    /// name of a folder that exists are no wildcards.
    package var folderOfPattern: String {
        let folders = indices.filter { self[$0] == "/" }.map { String(self[...$0]) }
        return folders.last { !$0.contains(where: "*?[".contains) || FileManager.default.fileExists(atPath: $0) } ?? ""
    }
}

extension [String] {
    /// The first texts for a message: `a, b, c and 7 more`.
    package func listed(most: Int = 12) -> String {
        prefix(most).map(\.onOneLine).joined(separator: ", ")
            + (count > most ? " and \(NumberText.count(count - most)) more" : "")
    }
}
