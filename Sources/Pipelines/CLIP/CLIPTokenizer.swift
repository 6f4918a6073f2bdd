package import DMDPublished
import Foundation

/// The tokenizer of CLIP's text encoders, as the pipelines of Stable Diffusion use it: byte pair encoding (Sennrich et
/// al. 2016) of UTF-8.
package struct CLIPTokenizer: Sendable {
    /// The number of ids for a prompt.
    package static let length = 77

    /// All ids are below it.
    package let idCount: Int
    private let start: Int, end: Int, padding: Int
    /// Texts that are one token wherever a prompt has them.
    private let specialTokens: [(text: String, id: Int)]
    /// The ids of the 256 bytes inside a word, and at its end.
    private let innerBytes: [Int], lastBytes: [Int]
    private let merges: [Pair: Merge]

    private struct Pair: Hashable {
        let left: Int, right: Int
    }

    /// Two neighbours become the token `id`. The pair of the lowest rank goes first.
    private struct Merge {
        let rank: Int, id: Int
        static let none = Merge(rank: .max, id: 0)
    }

    /// Reads the files of a `tokenizer` folder.
    package init(folder: String) throws(ModelFolderError) {
        let files = try TokenizerFiles(folder: folder)
        func id(_ token: some StringProtocol) throws(ModelFolderError) -> Int {
            guard let id = files.vocabulary[String(token)] else {
                throw .damaged(path: files.vocabularyPath, reason: "it lacks the token \(token)")
            }
            return id
        }
        idCount = (files.vocabulary.values.max() ?? 0) + 1
        start = try id("<|startoftext|>")
        end = try id("<|endoftext|>")
        let paddingToken = try Self.paddingToken(folder: folder)
        padding = try id(paddingToken)
        // SDXL's second tokenizer pads with `!`. That makes each `!` of a prompt a token, which no merge touches.
        specialTokens = [("<|startoftext|>", start), ("<|endoftext|>", end), (paddingToken, padding)]

        innerBytes = try Self.byteSymbols.map(id)
        lastBytes = try Self.byteSymbols.map { symbol throws(ModelFolderError) in try id(symbol + "</w>") }

        var merges: [Pair: Merge] = [:]
        for (rank, parts) in files.merges.enumerated() {
            guard parts.count == 2 else {
                throw .damaged(path: files.mergesPath, reason: "merge \(rank + 1) is not a pair of tokens")
            }
            let pair = Pair(left: try id(parts[0]), right: try id(parts[1]))
            merges[pair] = Merge(rank: rank, id: try id(parts.joined()))
        }
        self.merges = merges
    }

    /// The text of the token that fills up short prompts.
    private static func paddingToken(folder: String) throws(ModelFolderError) -> String {
        // transformers takes it from the map if there is one.
        let map = "\(folder)/special_tokens_map.json"
        let file = try JSONFile(
            FileManager.default.fileExists(atPath: map) ? map : "\(folder)/tokenizer_config.json")
        var token = file["pad_token"]
        if case .object(let described) = token { token = described["content"] }
        guard case .text(let text) = token else { throw file.refusal("pad_token", supported: "the text of a token") }
        return text
    }

    /// The characters that stand for the 256 bytes in the files. A printable one stands for itself; U+0100 and those
    /// after it stand for the other bytes.
    private static let byteSymbols: [String] = {
        var next: UInt16 = 0x100
        return (0...0xFF).map { (byte: UInt16) in
            switch byte {
            case 33...126, 161...172, 174...255: return String(decoding: [byte], as: UTF16.self)
            default:
                defer { next += 1 }
                return String(decoding: [next], as: UTF16.self)
            }
        }
    }()
}

extension CLIPTokenizer {
    /// The ids of a prompt: start, at most 75 of its text, end, padding.
    package func ids(_ prompt: String) -> [Int] {
        let ids = startAndText(prompt).prefix(Self.length - 1) + [end]
        return ids + Array(repeating: padding, count: Self.length - ids.count)
    }

    /// True if the ids leave out the end of the prompt.
    package func isTooLong(_ prompt: String) -> Bool { startAndText(prompt).count >= Self.length }

    /// The ids of start and text, until there are enough.
    private func startAndText(_ prompt: String) -> [Int] {
        var ids = [start]
        var rest = prompt.unicodeScalars[...]
        while let (place, token) = firstSpecialToken(rest), ids.count < Self.length {
            append(rest[..<place], to: &ids)
            ids.append(token.id)
            rest = rest[place...].dropFirst(token.text.unicodeScalars.count)
        }
        append(rest, to: &ids)
        return ids
    }

    private func firstSpecialToken(
        _ text: Substring.UnicodeScalarView
    ) -> (place: String.Index, token: (text: String, id: Int))? {
        for place in text.indices {
            if let token = specialTokens.first(where: { text[place...].starts(with: $0.text.unicodeScalars) }) {
                return (place, token)
            }
        }
        return nil
    }

    /// Adds the ids of a text without special tokens, word by word, until there are enough.
    private func append(_ text: Substring.UnicodeScalarView, to ids: inout [Int]) {
        let normal = String(text).precomposedStringWithCanonicalMapping.lowercased()
        var rest = normal.unicodeScalars[...]
        while let first = rest.first, ids.count < Self.length {
            let kind = ScalarKind(first)
            let word =
                if let ending = Self.endings.first(where: { rest.starts(with: $0.unicodeScalars) }) {
                    rest.prefix(ending.unicodeScalars.count)
                } else if kind == .number {
                    rest.prefix(1)
                } else {
                    rest.prefix { ScalarKind($0) == kind }
                }
            if kind != .space { ids += self.ids(word: Substring(word).utf8) }
            rest = rest[word.endIndex...]
        }
    }

    /// English endings that are words of their own.
    private static let endings = ["'s", "'t", "'re", "'ve", "'m", "'ll", "'d"]

    /// Joins neighbours until no pair of them is in the list.
    private func ids(word: Substring.UTF8View) -> [Int] {
        var ids = word.dropLast().map { innerBytes[Int($0)] } + word.suffix(1).map { lastBytes[Int($0)] }
        func merge(at place: Int) -> Merge { merges[Pair(left: ids[place], right: ids[place + 1])] ?? .none }
        // The merge of each id with the next one.
        var open = ids.indices.dropLast().map(merge)
        while let place = open.indices.min(by: { open[$0].rank < open[$1].rank }), open[place].rank < .max {
            ids[place] = open[place].id
            ids.remove(at: place + 1)
            open.remove(at: place)
            if place > 0 { open[place - 1] = merge(at: place - 1) }
            if place < open.count { open[place] = merge(at: place) }
        }
        return ids
    }
}

/// A word has characters of one kind; white space is in none.
private enum ScalarKind {
    case letter, number, space, other

    init(_ scalar: Unicode.Scalar) {
        switch scalar.properties.generalCategory {
        case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter: self = .letter
        case .decimalNumber, .letterNumber, .otherNumber: self = .number
        default: self = scalar.properties.isWhitespace ? .space : .other
        }
    }
}

/// The tokens and merges in the files of a folder.
private struct TokenizerFiles {
    let vocabularyPath: String, mergesPath: String
    /// The id of each token.
    let vocabulary: [String: Int]
    /// Pairs of tokens that become one; the first ones go first.
    let merges: [[String]]

    /// Reads `vocab.json` and `merges.txt` or, without the first, the one file that transformers 5 writes.
    init(folder: String) throws(ModelFolderError) {
        let (vocabularyPath, mergesPath) = ("\(folder)/vocab.json", "\(folder)/merges.txt")
        let singlePath = "\(folder)/tokenizer.json"
        if !FileManager.default.fileExists(atPath: vocabularyPath), FileManager.default.fileExists(atPath: singlePath) {
            let file: SingleFile = try JSONFile.decode(singlePath)
            (self.vocabularyPath, self.mergesPath) = (singlePath, singlePath)
            (vocabulary, merges) = (file.model.vocab, file.model.merges.map(\.parts))
            return
        }
        vocabulary = try JSONFile.decode(vocabularyPath)
        let text = try ModelFiles.contents(of: mergesPath)
        // The first line is a version.
        merges = String(decoding: text, as: UTF8.self).split(whereSeparator: \.isNewline).dropFirst().map {
            $0.split(separator: " ").map(String.init)
        }
        (self.vocabularyPath, self.mergesPath) = (vocabularyPath, mergesPath)
    }

    private struct SingleFile: Decodable {
        struct Model: Decodable {
            let vocab: [String: Int]
            let merges: [Merge]
        }
        let model: Model
    }

    /// `["a", "b"]` or, in older files, `"a b"`.
    private struct Merge: Decodable {
        let parts: [String]

        init(from decoder: any Decoder) throws {
            let value = try decoder.singleValueContainer()
            if let text = try? value.decode(String.self) {
                parts = text.split(separator: " ").map(String.init)
            } else {
                parts = try value.decode([String].self)
            }
        }
    }
}
