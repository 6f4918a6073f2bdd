/// Why a data set cannot be used. Rows, columns, lines and records count from 1.
package enum DatasetError: Error, Sendable, Equatable, CustomStringConvertible {
    case unreadable(path: String, reason: String)
    /// The file is open, but it can no longer be read.
    case readFailed(path: String, reason: String)
    case unknownKind(source: String)
    case badPicture(path: String, reason: String)
    case badPictures(count: Int, tried: Int, first: String)
    case empty(source: String)
    case wrongColumnCount(source: String, row: Int, count: Int, expected: Int)
    case badValue(source: String, row: Int, column: Int, text: String, range: ClosedRange<Int>)
    case labelsNotNamed(source: String)
    /// The file does not begin like an IDX file of bytes with this number of dimensions. `start` are its first bytes.
    case notIDX(source: String, start: String, dimensions: ClosedRange<Int>)
    /// A file ends before its header or its compression says so, after `byteCount` bytes of content.
    case truncatedFile(source: String, byteCount: Int)
    /// The compressed data of a file contradicts its own checksum or format.
    case corruptFile(source: String)
    case excess(source: String, byteCount: Int)
    /// Two files or arrays have different numbers of examples, so they do not belong together.
    case countsDiffer(first: String, firstCount: Int, second: String, secondCount: Int)
    case labelOutOfRange(source: String, record: Int, label: Int, classes: Int)
    /// There are no pictures that can be read. `found` is what there is instead.
    case noPictures(path: String, found: String)
    case noPrompts(path: String)
    case notTar(source: String)
    case notText(source: String, line: Int)
    case notCSV(source: String)
    case notJSON(source: String, line: Int)
    case missingText(source: String, line: Int, key: String)
    case unusable(source: String, problem: String)
    case noArray(path: String, wanted: String, found: String)
    /// No key says which of a file's arrays are the examples.
    case severalArrays(path: String, found: String)
    case badArray(name: String, problem: String)
    case noLayers(path: String)
    case unwritable(path: String)

    /// One line: what failed, where, and what to do next.
    package var description: String {
        switch self {
        case .unreadable(let path, let reason):
            "cannot read data \(path): \(reason); check the path and the file's permissions"
        case .readFailed(let path, let reason):
            "data \(path) can no longer be read: \(reason); look at its disk or its file server"
        case .unknownKind(let source):
            "\(source) is not a file that data.source can name; use a folder of pictures, or a file that ends in .zip, .tar, "
                + ".h5, .nc, .npy, .npz, .csv or .tsv (unpack .tar.gz with `gunzip`)"
        case .badPicture(let path, let reason):
            "\(path) is not a complete picture (\(reason)); replace it, or take it out of the data"
        case .badPictures(let count, let tried, let first):
            "\(count) of \(tried) pictures cannot be used, which is more than a tenth; `dmd2 data check` names them all; the first: "
                + first
        case .empty(let source):
            "\(source) has no lines; copy it again from its origin, or correct data.source"
        case .wrongColumnCount(let source, let row, let count, let expected):
            "\(source), row \(row): \(count) columns, expected \(expected); "
                + (Self.isTable(source)
                    ? "put texts with commas into quotation marks" : "correct or remove the row")
        case .badValue(let source, let row, let column, let text, let range):
            "\(source), row \(row), column \(column): `\(text)` is not a whole number in "
                + "\(range.lowerBound)...\(range.upperBound); correct or remove the row"
        case .labelsNotNamed(let source):
            "\(source) is an IDX file of images; name the file of their labels in data.labels"
        case .notIDX(let source, let start, let dimensions):
            "\(source) is not an IDX file of \(dimensions.count == 1 ? "labels" : "images"): it begins with \(start), "
                + "not with 0 0 8 \(dimensions.lowerBound); correct data.source and data.labels"
        case .truncatedFile(let source, let count):
            "\(source) is truncated: it ends after \(count) bytes of content; copy it again from its origin"
        case .corruptFile(let source):
            "\(source) is damaged: its checksum does not match; copy it again from its origin"
        case .excess(let source, let count):
            "\(source) has \(count) bytes more than its header says; copy it again from its origin"
        case .countsDiffer(let first, let firstCount, let second, let secondCount):
            "\(first) has \(firstCount) examples, but \(second) has \(secondCount); name two that belong together"
        case .labelOutOfRange(let source, let record, let label, let classes):
            "\(source), record \(record): label \(label) is not in 0...\(classes - 1); "
                + "correct data.classes or data.labels"
        case .noPictures(let path, let found):
            "\(path) has no pictures that can be read; it has \(found); save pictures as TIFF or PNG, or correct data.source"
        case .noPrompts(let path):
            "\(path) is empty; write a prompt on each line"
        case .notTar(let source):
            "\(source) is not a tar file; if it is compressed, unpack it with `gunzip`, or correct data.source"
        case .notText(let source, let line):
            "\(source) is not UTF-8 text in line \(line); save it as UTF-8 (in Excel: CSV UTF-8), or write a copy "
                + "with `iconv -f WINDOWS-1252 -t UTF-8 -o COPY FILE`"
        case .notCSV(let source):
            "\(source) has a quotation mark in a wrong place; write a text with such marks like \"a \"\"red\"\" house\""
        case .notJSON(let source, let line):
            "\(source), line \(line): not a JSON object; write it like \(Self.captionLine)"
        case .missingText(let source, let line, let key):
            Self.isTable(source)
                ? "\(source), line \(line): no text in the column `\(key)`; the first line must be like `file_name,text`, and "
                    + "the others like `1.png,a red house`"
                : "\(source), line \(line): no text for the key `\(key)`; write it like \(Self.captionLine)"
        case .unusable(let source, let problem):
            "\(source) cannot be used: \(problem)"
        case .noArray(let path, let wanted, let found):
            "\(path) has no array `\(wanted)`; it has: \(found.isEmpty ? "none" : found); "
                + (wanted.contains(",")
                    ? "write several names as a list: [\(wanted)]" : "correct data.values and data.conditions")
        case .severalArrays(let path, let found):
            "\(path) has arrays that are not the columns of one table: \(found); name those to learn in data.values, as in --set 'data.values=[a, b]'"
        case .badArray(let name, let problem):
            "\(name) cannot be used: \(problem)"
        case .noLayers(let path):
            "\(path) describes no detector; it needs lines such as "
                + #"<Layer id="1" r_edges="0,2,4" n_bin_alpha="10"/>"#
        case .unwritable(let path):
            "\(path) cannot be written; check the folder's permissions and the space on the disk"
        }
    }

    private static let captionLine = #"{"file_name": "1.png", "text": "a red house"}"#

    private static func isTable(_ source: String) -> Bool {
        (source.contains(".csv") || source.contains(".tsv")) && !source.hasSuffix(".gz")
    }
}
