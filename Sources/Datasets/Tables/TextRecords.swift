import DMDFiles

/// Reads the records of a text table one after the other, as RFC 4180 has them, with any separator and line ending. It keeps
/// one record in memory.
struct TextRecords {
    /// Stands for any run of spaces and tabs.
    static let blanks = UInt8(ascii: " ")
    /// For files of one column.
    static let noSeparator = UInt8(ascii: "\n")

    /// Where a record begins: its byte, and its line from 1.
    struct Place: Sendable {
        var byte = 0, line = 1
    }

    /// Where the present record begins.
    private(set) var place: Place
    /// The text of its cells without quotation marks and outer spaces, and where each is in it.
    private(set) var text: [UInt8] = []
    private(set) var cells: [Range<Int>] = []
    /// True if it begins with `#`, outside of quotation marks.
    private(set) var beginsWithHash = false
    /// True if a cell is in quotation marks.
    private(set) var hasQuotation = false
    /// True once a cell has had more text right behind its closing quotation mark.
    private(set) var hadStrayQuotation = false
    /// False if a record that begins with `#` is like any other.
    var knowsComments = true
    /// True if the blanks around a cell belong to it.
    var keepsBlanks = false

    private let content: FileContent
    private let separator: UInt8
    private var buffer: [UInt8] = []
    /// The place of the buffer in the file, and of the next byte in the buffer.
    private var bufferStart: Int, index = 0
    private var line: Int
    /// True if the last line ended with a carriage return alone.
    private var isAfterReturn = false

    private static let bufferSize = 1 << 16
    /// No text in a table is longer. A quotation mark that is never closed would take the rest of the file.
    private static let longestQuotation = 1 << 20
    private static let quote = UInt8(ascii: "\""), lineFeed = UInt8(ascii: "\n"), carriageReturn = UInt8(ascii: "\r")

    init(_ content: FileContent, separator: UInt8, from place: Place = Place()) {
        (self.content, self.separator, self.place) = (content, separator, place)
        (bufferStart, line) = (place.byte, place.line)
    }

    subscript(cell: Int) -> ArraySlice<UInt8> { text[cells[cell]] }

    /// True if no cell has anything in it.
    var isEmpty: Bool { text.isEmpty }

    private mutating func peek() throws(DatasetError) -> UInt8? {
        if index == buffer.count {
            bufferStart += buffer.count
            (buffer, index) = (try content.bytes(bufferStart..<min(content.count, bufferStart + Self.bufferSize)), 0)
            if buffer.isEmpty { return nil }
        }
        return buffer[index]
    }

    /// Old programs end a file with Ctrl-Z, and fill it up with zeros.
    private func isBlank(_ byte: UInt8) -> Bool {
        !keepsBlanks && (byte == Self.blanks || byte == UInt8(ascii: "\t")) || byte == 0 || byte == 0x1A
    }

    /// Goes to the next record; false at the end. Throws: if a quotation does not end.
    mutating func next() throws(DatasetError) -> Bool {
        text.removeAll(keepingCapacity: true)
        cells.removeAll(keepingCapacity: true)
        guard try peek() != nil else { return false }
        (place, beginsWithHash, hasQuotation) = (Place(byte: bufferStart + index, line: line), false, false)
        // The cell begins at `start`, and has something other than blanks up to `end`.
        var (start, end, isBegun) = (0, 0, false)
        while let byte = try peek() {
            index += 1
            if byte == Self.lineFeed || byte == Self.carriageReturn {
                let isPair = try peek() == Self.lineFeed && byte == Self.carriageReturn
                // Python's csv on Windows ends lines with CR CR LF, which has no cell between the two.
                let isDoubled = isPair && isAfterReturn && bufferStart + index == place.byte + 1
                (index, line, isAfterReturn) = (index + (isPair ? 1 : 0), line + 1, byte != Self.lineFeed && !isPair)
                if isDoubled { return true }
                break
            } else if separator == Self.blanks ? isBlank(byte) && isBegun : byte == separator {
                text.removeLast(text.count - end)
                cells.append(start..<end)
                (start, isBegun) = (end, false)
            } else if isBlank(byte) {
                if isBegun { text.append(byte) }
            } else if byte == Self.quote, !isBegun, !beginsWithHash {
                try readQuotation()
                if let next = try peek(), next != separator, next > Self.blanks { hadStrayQuotation = true }
                (end, isBegun, hasQuotation) = (text.count, true, true)
            } else {
                if !isBegun, cells.isEmpty, byte == UInt8(ascii: "#") { beginsWithHash = knowsComments }
                text.append(byte)
                (end, isBegun) = (text.count, true)
                // Each of several files that were joined can begin with a byte-order mark.
                if end == 3, cells.isEmpty, text == [0xEF, 0xBB, 0xBF] { (text, end, isBegun) = ([], 0, false) }
            }
        }
        text.removeLast(text.count - end)
        if isBegun || separator != Self.blanks { cells.append(start..<end) }
        return true
    }

    private mutating func readQuotation() throws(DatasetError) {
        let first = text.count
        while let byte = try peek(), text.count - first < Self.longestQuotation {
            index += 1
            if byte == Self.quote {
                guard try peek() == Self.quote else { return }
                index += 1
            }
            if byte == Self.lineFeed { line += 1 }
            text.append(byte)
        }
        throw .unusable(
            source: "\(content.name), line \(place.line)",
            problem: "a quotation mark is never closed; close it, or remove it")
    }
}
