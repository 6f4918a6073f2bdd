import DMDPublished
import Foundation

/// T5's unigram tokenizer (Kudo 2018), as transformers runs it. SentencePiece itself differs on rare strings.
struct T5Tokenizer: Sendable {
    private typealias Bytes = [UInt8]

    private static let padding = 0, end = 1, unknown = 2
    /// Stands for the space before a word.
    private static let wordMark: Unicode.Scalar = "▁"
    private static let sentinels = (0..<100).map { Bytes("<extra_id_\($0)>".utf8) }
    /// These are one token wherever a prompt has them.
    private static let specialTokens = ["<pad>", "</s>", "<unk>"].map { Bytes($0.utf8) } + sentinels

    /// All ids are below it.
    let idCount: Int
    /// By their UTF-8, since Swift's strings are equal even if they are composed differently.
    private let pieces: [Bytes: (id: Int, score: Double)]
    private let longestPiece: Int
    private let unknownScore: Double
    private let normalizer: CharacterTable

    /// Reads `spiece.model`, or else `tokenizer.json`.
    init(folder: String) throws(ModelFolderError) {
        let (model, json) = ("\(folder)/spiece.model", "\(folder)/tokenizer.json")
        let isJSON = !FileManager.default.fileExists(atPath: model) && FileManager.default.fileExists(atPath: json)
        let content = isJSON ? try Self.read(json: json) : try Self.read(model: model)
        guard content.pieces.map(\.text).starts(with: Self.specialTokens.prefix(3)),
            let table = CharacterTable(content.table)
        else { throw .damaged(path: isJSON ? json : model, reason: "it is not the tokenizer of a T5") }
        let known = Set(content.pieces.map(\.text))
        let all = content.pieces + Self.sentinels.reversed().filter { !known.contains($0) }.map { ($0, 0) }
        (idCount, normalizer) = (all.count, table)
        pieces = Dictionary(all.enumerated().map { ($1.text, ($0, $1.score)) }) { $1 }
        longestPiece = all.map(\.text.count).max() ?? 0
        unknownScore = (all.map(\.score).min() ?? 0) - 10
    }

    /// The ids of a prompt and its end. It is cut to at most `length`, and with `isPadded` filled up to it.
    func ids(_ prompt: String, length: Int = .max, isPadded: Bool = false) -> [Int] {
        let bytes = Bytes(prompt.utf8)
        var (ids, start) = ([Int](), 0)
        for index in bytes.indices where index >= start && bytes[index] == UInt8(ascii: "<") {
            guard let token = Self.specialTokens.first(where: bytes[index...].starts), let piece = pieces[token] else {
                continue
            }
            ids += self.ids(ofText: bytes[start..<index]) + [piece.id]
            start = index + token.count
        }
        ids = (ids + self.ids(ofText: bytes[start...])).prefix(length - 1) + [Self.end]
        return ids + [Int](repeating: Self.padding, count: isPadded ? length - ids.count : 0)
    }

    private func ids(ofText text: ArraySlice<UInt8>) -> [Int] {
        let normalized = normalizer(String(decoding: text, as: UTF8.self))
        return normalized.unicodeScalars.split(whereSeparator: \.properties.isWhitespace).flatMap { word in
            word.dropFirst(word.first == Self.wordMark ? 1 : 0).split(
                separator: Self.wordMark, omittingEmptySubsequences: false
            )
            .flatMap { ids(ofWord: [Self.wordMark] + $0) }
        }
    }

    /// The pieces with the largest sum of scores, by Viterbi's algorithm. Neighbouring unknown characters are one token.
    private func ids(ofWord word: [Unicode.Scalar]) -> [Int] {
        var best = [(score: Double, start: Int, id: Int)](repeating: (-.infinity, 0, 0), count: word.count + 1)
        best[0].score = 0
        for start in word.indices {
            var text = Bytes()
            for end in start + 1...word.count {
                text += word[end - 1].utf8
                if text.count > longestPiece { break }
                guard let piece = pieces[text] ?? (end == start + 1 ? (Self.unknown, unknownScore) : nil) else {
                    continue
                }
                let score = best[start].score + piece.score
                if score > best[end].score { best[end] = (score, start, piece.id) }
            }
        }
        var (ids, end) = ([Int](), word.count)
        while end > 0 {
            if best[end].id != Self.unknown || ids.last != Self.unknown { ids.append(best[end].id) }
            end = best[end].start
        }
        return ids.reversed()
    }

    // MARK: Files

    private typealias Content = (pieces: [(text: Bytes, score: Double)], table: Bytes)

    /// A protobuf message. Field 1 repeats a piece (1 its text, 2 its score); field 2 of field 3 is the character table.
    private static func read(model path: String) throws(ModelFolderError) -> Content {
        let data = try ModelFiles.contents(of: path)
        let message = fields(of: Bytes(data)[...])
        let pieces = message[1, default: []].map(fields).map { piece in
            let bits = piece[2]?.first.map { UInt32(littleEndianBytes: $0) } ?? 0
            return (Bytes(piece[1]?.first ?? []), Double(Float(bitPattern: bits)))
        }
        return (pieces, Bytes(fields(of: message[3]?.first ?? [])[2]?.first ?? []))
    }

    /// The fields of a protobuf message by their numbers, without whole numbers. A damaged message has none.
    private static func fields(of message: ArraySlice<UInt8>) -> [Int: [ArraySlice<UInt8>]] {
        var (rest, fields) = (message, [Int: [ArraySlice<UInt8>]]())
        func varint() -> Int? {
            var value = 0
            for shift in stride(from: 0, to: 70, by: 7) {
                guard let byte = rest.popFirst() else { break }
                value |= Int(byte & 127) << shift
                if byte < 128 { return value }
            }
            return nil
        }
        while !rest.isEmpty {
            guard let tag = varint() else { return [:] }
            let count: Int? =
                switch tag & 7 {
                case 0: varint().map { _ in 0 }
                case 1: 8
                case 2: varint()
                case 5: 4
                default: nil
                }
            guard let count, (0...rest.count).contains(count) else { return [:] }
            fields[tag >> 3, default: []].append(rest.prefix(count))
            rest = rest.dropFirst(count)
        }
        return fields
    }

    private static func read(json path: String) throws(ModelFolderError) -> Content {
        struct File: Decodable {
            struct Model: Decodable { let vocab: [Piece] }
            struct Piece: Decodable {
                let text: String, score: Double

                init(from decoder: any Decoder) throws {
                    var pair = try decoder.unkeyedContainer()
                    (text, score) = (try pair.decode(String.self), try pair.decode(Double.self))
                }
            }
            /// One, or a sequence.
            struct Normalizer: Decodable {
                let precompiled_charsmap: Data?
                let normalizers: [Normalizer]?
                var table: Data? { precompiled_charsmap ?? normalizers?.lazy.compactMap(\.table).first }
            }
            let model: Model
            let normalizer: Normalizer?
        }
        let file: File = try JSONFile.decode(path)
        return (file.model.vocab.map { (Bytes($0.text.utf8), $0.score) }, Bytes(file.normalizer?.table ?? Data()))
    }
}

/// SentencePiece's precompiled normalisation: a double-array trie of UTF-8, whose values point to the replacements.
private struct CharacterTable: Sendable {
    private let units: [UInt32]
    /// Each ends with a zero.
    private let replacements: [UInt8]

    /// The bytes are the length of the trie, the trie, and the replacements. Nil if there is no trie.
    init?(_ bytes: [UInt8]) {
        let length = Int(UInt32(littleEndianBytes: bytes.prefix(4)))
        guard length >= 4, length.isMultiple(of: 4), 4 + length <= bytes.count else { return nil }
        units = stride(from: 4, to: 4 + length, by: 4).map { UInt32(littleEndianBytes: bytes[$0..<$0 + 4]) }
        replacements = Array(bytes[(4 + length)...])
    }

    /// Replaces each short grapheme cluster as a whole if it can, and otherwise its characters.
    func callAsFunction(_ text: String) -> String {
        var result: [UInt8] = []
        for cluster in text {
            if cluster.utf8.count < 6, let whole = replacement(ofPrefix: cluster.utf8) {
                result += whole
                continue
            }
            for scalar in cluster.unicodeScalars {
                result += replacement(ofPrefix: scalar.utf8) ?? ArraySlice(scalar.utf8)
            }
        }
        return String(decoding: result, as: UTF8.self)
    }

    /// The replacement of the shortest prefix that has one.
    private func replacement(ofPrefix bytes: some Sequence<UInt8>) -> ArraySlice<UInt8>? {
        func offset(_ unit: UInt32) -> Int { Int(unit >> 10) << Int((unit & 512) >> 6) }
        var place = offset(units[0])
        for byte in bytes {
            place ^= Int(byte)
            guard place < units.count, units[place] & 0x8000_00ff == byte else { return nil }
            let unit = units[place]
            place ^= offset(unit)
            if unit & 256 != 0, place < units.count {
                return replacements.dropFirst(Int(units[place] & 0x7fff_ffff)).prefix { $0 != 0 }
            }
        }
        return nil
    }
}

extension UInt32 {
    fileprivate init(littleEndianBytes bytes: ArraySlice<UInt8>) {
        self = bytes.reversed().reduce(0) { $0 << 8 | UInt32($1) }
    }
}
