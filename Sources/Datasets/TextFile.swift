import DMDFiles
import Foundation

/// Decodes text files of any origin: captions, prompts, tables.
enum TextFile {
    /// The text in the bytes of a file. `source` names it in errors.
    ///
    /// Reads UTF-8, and UTF-16 and UTF-32 as Windows programs write them, with or without a byte-order mark. Letters
    /// with accents get the form with one character, which most programs write; names of files from a Mac have two.
    ///
    /// Throws: `notText` for other encodings. The bytes do not say which it is, so a guess could give wrong letters.
    static func decode(_ bytes: [UInt8], source: String) throws(DatasetError) -> String {
        guard let text = UnicodeText.decode(bytes) else { throw .notText(source: source, line: firstWrongLine(bytes)) }
        if text.utf8.allSatisfy({ 0 < $0 && $0 < 0x80 }) { return text }
        // Old databases fill their columns with zeros.
        return text.replacing("\0", with: "").precomposedStringWithCanonicalMapping
    }

    /// The first line that is not UTF-8, from 1.
    private static func firstWrongLine(_ bytes: [UInt8]) -> Int {
        let lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        return (lines.firstIndex { String(validating: $0, as: UTF8.self) == nil } ?? 0) + 1
    }
}

extension String {
    /// Each byte is the letter of that number.
    init(latin1 bytes: some Sequence<UInt8>) { self.init(UnicodeScalarView(bytes.map(Unicode.Scalar.init))) }

    /// The text before the first zero byte. Names in old encodings at least stay different.
    init(utf8OrLatin1 field: ArraySlice<UInt8>) {
        let bytes = field.prefix { $0 != 0 }
        self = String(validating: bytes, as: UTF8.self) ?? String(latin1: bytes)
    }
}
