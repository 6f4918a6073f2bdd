import Foundation

/// The captions of pictures in a file: `metadata.jsonl` with a line of JSON for each picture, or a table
/// `metadata.csv`. This is the layout of Hugging Face's `imagefolder`.
///
/// `file_name` is the picture's path beside the file, and `text` or `caption` describes it. Other keys and columns do
/// not matter.
struct CaptionTable {
    private static let fileNames = ["metadata.jsonl", "metadata.csv", "metadata.tsv"]

    /// True for the name of such a file. Windows hides the end of `metadata.csv.txt`.
    static func isNamed(_ name: String) -> Bool { rank(name) != nil }

    /// The file to read in a folder with these files.
    static func name(among names: some Sequence<String>) -> String? {
        names.lazy.compactMap { name in rank(name).map { ($0, name) } }.min { $0 < $1 }?.1
    }

    private static func rank(_ path: String) -> Int? {
        // Most names are those of pictures, and this is quick for them.
        guard path.utf8.last != UInt8(ascii: "g"), let file = path.split(separator: "/").last?.lowercased() else {
            return nil
        }
        return fileNames.firstIndex(of: file.hasSuffix(".txt") ? String(file.dropLast(4)) : file)
    }

    struct Row: Equatable {
        let fileName: String
        /// Nil if the picture has none.
        let caption: String?
    }

    /// At least one, in the order of the file.
    let rows: [Row]

    /// `source` names the file in errors.
    ///
    /// Throws: `notJSON`, `notCSV`, `wrongColumnCount` or `missingText` if a line is wrong. `empty` without any line.
    init(_ text: String, source: String) throws(DatasetError) {
        let isJSON = source.contains(".jsonl") || text.first { !$0.isWhitespace } == "{"
        let lines = try isJSON ? Self.objects(text, source) : Self.table(text, source)
        guard let first = lines.first else { throw .empty(source: source) }
        guard lines.contains(where: { $0.text != nil }) else {
            throw .missingText(source: source, line: first.number, key: "text")
        }
        rows = try lines.map { line throws(DatasetError) in
            guard let name = (line.name as? String)?.trimmingCharacters(in: .whitespaces), !name.isEmpty else {
                throw .missingText(source: source, line: line.number, key: "file_name")
            }
            guard let text = line.text, !(text is NSNull) else { return Row(fileName: name, caption: nil) }
            guard let caption = text as? String else {
                throw .missingText(source: source, line: line.number, key: "text")
            }
            return Row(fileName: name, caption: caption.allSatisfy(\.isWhitespace) ? nil : caption)
        }
    }

    /// A line as it stands in the file, counted from 1.
    private struct Line {
        let number: Int, name: Any?, text: Any?
    }

    /// The keys and columns for names and texts, the best first. Capital letters, spaces and `_` in them do not matter.
    private static let nameKeys = ["filename", "file", "imagefile", "imagename", "image", "picture", "path"]
    private static let textKeys = ["text", "caption", "prompt", "description"]

    private static func find(_ wanted: [String], among keys: [String]) -> Int? {
        let keys = keys.map { $0.lowercased().filter { $0.isLetter || $0.isNumber } }
        return wanted.lazy.compactMap(keys.firstIndex).first
    }

    /// The objects of a file with a line of JSON for each.
    private static func objects(_ text: String, _ source: String) throws(DatasetError) -> [Line] {
        // JSON ignores the other half of a Windows line end.
        let lineEnd = text.utf8.contains(UInt8(ascii: "\n")) ? UInt8(ascii: "\n") : UInt8(ascii: "\r")
        let lines = text.utf8.split(separator: lineEnd, omittingEmptySubsequences: false)
        return try lines.enumerated().filter { !$1.allSatisfy(isSpace) }.map { index, line throws(DatasetError) in
            guard let values = (try? JSONSerialization.jsonObject(with: Data(line))) as? [String: Any] else {
                throw .notJSON(source: source, line: index + 1)
            }
            let keys = values.keys.sorted()
            func value(_ wanted: [String]) -> Any? { find(wanted, among: keys).flatMap { values[keys[$0]] } }
            return Line(number: index + 1, name: value(nameKeys), text: value(textKeys))
        }
    }

    private static func isSpace(_ byte: UInt8) -> Bool {
        byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") || byte == UInt8(ascii: "\r")
    }

    /// Lines above the one with the names of the columns, such as a title.
    private static let mostTitles = 20

    /// The rows of a table below the names of its columns.
    private static func table(_ text: String, _ source: String) throws(DatasetError) -> [Line] {
        let content = FileContent(Array(text.utf8), name: source)
        var hasNames = false
        // Spreadsheets separate columns as it is usual in their country.
        for separator in ",;\t|".utf8 {
            var records = TextRecords(content, separator: separator)
            // A run knows its captions by the hash of their bytes.
            (records.knowsComments, records.keepsBlanks) = (false, true)
            while records.place.line <= mostTitles, (try? records.next()) == true {
                let keys = records.cells.indices.map { records[$0].word }
                guard let name = find(nameKeys, among: keys) else { continue }
                hasNames = true
                guard let caption = find(textKeys, among: keys) else { continue }
                return try rows(&records, name: name, caption: caption, source)
            }
        }
        if text.allSatisfy(\.isWhitespace) { throw .empty(source: source) }
        throw .missingText(source: source, line: 1, key: hasNames ? "text" : "file_name")
    }

    /// The rows below the present record, which has the names. `name` and `caption` are the places of their columns.
    private static func rows(_ records: inout TextRecords, name: Int, caption: Int, _ source: String)
        throws(DatasetError) -> [Line]
    {
        let columnCount = records.cells.count
        var lines: [Line] = []
        while try records.next() {
            let (line, count) = (records.place.line, records.cells.count)
            if records.hadStrayQuotation { throw .notCSV(source: source) }
            guard records.cells.dropFirst(columnCount).allSatisfy(\.isEmpty) else {
                throw .wrongColumnCount(source: source, row: line, count: count, expected: columnCount)
            }
            func cell(_ place: Int) -> String { place < count ? String(decoding: records[place], as: UTF8.self) : "" }
            if !records.text[...].word.allSatisfy(\.isWhitespace) {
                lines.append(Line(number: line, name: cell(name), text: cell(caption)))
            }
        }
        return lines
    }
}

/// What a file beside a picture can say about it, as `1.txt` and `1.cls` do beside `1.jpg`.
package enum PictureMeaning: Sendable, CaseIterable {
    case captions, classes

    /// The endings of files that say it, the best first. `json` is what JSON files say.
    func endings(json: Set<Self>) -> [String] {
        (self == .captions ? ["txt", "caption"] : ["cls"]) + (json.contains(self) ? [Self.json] : [])
    }

    /// The ending of files that may say both.
    static let json = "json"

    /// The keys in such a file, the best first.
    private var keys: [String] { self == .captions ? ["caption", "text"] : ["cls", "label", "class"] }

    /// What a file says; nil if it does not say it.
    ///
    /// Throws: `unreadable` and similar errors of the file, `notJSON` if a file `.json` holds something else.
    func read(_ file: StoredFile, named name: String) throws(DatasetError) -> String? {
        let text = try TextFile.decode(file.bytes(), source: file.name)
        guard FileExtension.of(name) == Self.json else { return Self.trimmed(text) }
        guard let values = try? JSONSerialization.jsonObject(with: Data(text.utf8)) else {
            throw .notJSON(source: file.name, line: 1)
        }
        // Other programs write lists beside their pictures, such as the places of objects.
        guard let values = values as? [String: Any] else { return nil }
        return keys.lazy.compactMap { key in
            switch values[key] {
            case let text as String: Self.trimmed(text)
            case let number as NSNumber: number.stringValue
            default: nil
            }
        }.first
    }

    private static func trimmed(_ text: String) -> String? {
        let text = text.trimmingCharacters(in: .whitespacesAndNewlines)
        return text.isEmpty ? nil : text
    }
}

/// The classes of pictures that other files name, each by a number from 0 or by a word.
struct NamedClasses {
    /// The class of each text.
    let numbers: [String: Int]
    /// The words, in the order of their classes; empty if the texts are numbers.
    let words: [String]

    /// Larger numbers are names, such as those of a catalogue.
    private static let mostClasses = 1 << 20

    /// If all texts are whole numbers, they are the classes, and negative ones mean no class. Otherwise, the classes have the
    /// order of the words.
    init(_ texts: some Sequence<String>) {
        let distinct = Set(texts)
        let parsed = distinct.compactMap { text in Int(text).map { (text, $0) } }.filter { $1 < Self.mostClasses }
        let areNumbers = parsed.count == distinct.count
        words = areNumbers ? [] : distinct.sorted()
        numbers = Dictionary(
            uniqueKeysWithValues: areNumbers
                ? parsed.filter { $1 >= 0 } : words.enumerated().map { ($0.element, $0.offset) })
    }
}

/// The file `dataset.json` of EDM and StyleGAN: `{"labels": [["00000/img00000000.png", 6], …]}`.
struct ClassList {
    static let fileName = "dataset.json"

    /// The class of each picture, by its name. Nil if the file says that the pictures have no classes.
    let labels: [String: Int]?

    /// `source` names the file in errors.
    ///
    /// Throws: `unusable` if there is no list of whole numbers.
    init(_ text: String, source: String) throws(DatasetError) {
        let decoder = JSONDecoder()
        let content = Data(text.utf8)
        if let description = try? decoder.decode(Description.self, from: content) {
            labels = description.labels?.classes
        } else if let classes = try? decoder.decode(Labels.self, from: content), !classes.classes.isEmpty {
            // Written by hand: names and classes without the key.
            labels = classes.classes
        } else {
            throw .unusable(
                source: source, problem: "it has no list of labels; write it like {\"labels\": [[\"00000/1.png\", 6]]}")
        }
        if let wrong = labels?.first(where: { $0.value < 0 }) {
            throw .unusable(
                source: source, problem: "the label of \(wrong.key) is no whole number from 0; number the classes")
        }
    }

    private struct Description: Decodable {
        let labels: Labels?

        init(from decoder: any Decoder) throws {
            // The key must be there, even if its value is null.
            labels = try decoder.container(keyedBy: CodingKeys.self).decode(Labels?.self, forKey: .labels)
        }

        private enum CodingKeys: CodingKey { case labels }
    }

    /// Pairs of a name and a class, or an object with the names as keys. A class that is no whole number becomes -1.
    private struct Labels: Decodable {
        let classes: [String: Int]

        init(from decoder: any Decoder) throws {
            if let object = try? decoder.singleValueContainer().decode([String: Label].self) {
                classes = object.mapValues(\.number)
            } else {
                let pairs = try decoder.singleValueContainer().decode([Pair].self)
                classes = Dictionary(pairs.map { ($0.name, $0.label.number) }) { first, _ in first }
            }
        }
    }

    private struct Pair: Decodable {
        let name: String
        let label: Label

        init(from decoder: any Decoder) throws {
            var values = try decoder.unkeyedContainer()
            (name, label) = (try values.decode(String.self), try values.decode(Label.self))
        }
    }

    private struct Label: Decodable {
        let number: Int
        init(from decoder: any Decoder) throws { number = (try? decoder.singleValueContainer().decode(Int.self)) ?? -1 }
    }
}
