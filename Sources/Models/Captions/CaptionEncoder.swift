import DMDDiffusion
import DMDTensors
import Foundation

/// A small text encoder that is trained together with the network that reads it: word vectors, places, and two
/// transformer layers (`model.text.…`).
struct CaptionEncoder: Sendable {
    private let words: Int
    private let places: Int
    private let layers: [TransformerLayer]
    private let summary: LinearLayer
    private let channels: Int
    private let mostWords: Int

    /// Nil if the network reads no captions. `textChannels` is the width of a word's state, a multiple of ``channelsPerHead``;
    /// `embedding` that of the summary. Words after the first `textWords` are left out.
    init?(_ layout: inout ParameterLayout, _ configuration: NetworkConfiguration, embedding: Int) {
        let channels = configuration.textChannels
        guard channels != 0 else { return nil }
        (self.channels, mostWords) = (channels, configuration.textWords)
        words = layout.add("model.text.words", [CaptionWords.rowCount, channels], .normal(deviation: 0.25))
        places = layout.add("model.text.places", [mostWords, channels], .normal(deviation: 0.02))
        layers = (0..<2).map { index in
            TransformerLayer(
                &layout, "model.text.layers.\(index)", channels: channels, heads: channels / Self.channelsPerHead)
        }
        summary = LinearLayer(&layout, "model.text.summary", inputs: channels, outputs: embedding)
    }

    static let channelsPerHead = 32

    /// The states of the words, `[N, mostWords, channels]`, and a summary of the whole caption, `[N, embedding]`.
    ///
    /// After the last word come places without a word. A caption that is not known has only those.
    func callAsFunction(_ captions: [String], _ weights: BoundWeights) -> (states: Variable, summary: Variable) {
        let found = captions.map { CaptionWords($0).rows.prefix(mostWords) }
        let rows = found.flatMap { words in
            words + [[Int]](repeating: [], count: mostWords - words.count)
        }
        let table = weights[words]
        var states = reshape(rowSums(table, rows), Shape(captions.count, mostWords, channels))
        states = add(states, eachSample(weights[places], count: captions.count))
        for layer in layers { states = layer(states, weights) }
        return (states, summary(rowSums(table, found.map { $0.flatMap(\.self) }), weights))
    }
}

/// x + attention(norm1(x)), then x + mlp(norm2(x)), with SiLU between the two layers of the mlp.
private struct TransformerLayer: Sendable {
    private let norm1: LayerNormalizationLayer
    private let queries: LinearLayer
    private let keysAndValues: LinearLayer
    private let projection: LinearLayer
    private let norm2: LayerNormalizationLayer
    private let mlp0: LinearLayer
    private let mlp1: LinearLayer
    private let heads: Int

    init(_ layout: inout ParameterLayout, _ name: String, channels: Int, heads: Int) {
        norm1 = LayerNormalizationLayer(&layout, name + ".norm1", channels: channels)
        queries = LinearLayer(&layout, name + ".q", inputs: channels, outputs: channels)
        keysAndValues = LinearLayer(&layout, name + ".kv", inputs: channels, outputs: 2 * channels)
        projection = LinearLayer(&layout, name + ".proj", inputs: channels, outputs: channels)
        norm2 = LayerNormalizationLayer(&layout, name + ".norm2", channels: channels)
        mlp0 = LinearLayer(&layout, name + ".mlp0", inputs: channels, outputs: 2 * channels)
        mlp1 = LinearLayer(&layout, name + ".mlp1", inputs: 2 * channels, outputs: channels)
        self.heads = heads
    }

    /// Shapes: x and the result `[N, T, channels]`.
    func callAsFunction(_ x: Variable, _ weights: BoundWeights) -> Variable {
        let normed = norm1(x, weights)
        let found = attention(queries(normed, weights), keysAndValues(normed, weights), heads: heads)
        let attended = add(x, projection(found, weights))
        return add(attended, mlp1(silu(mlp0(norm2(attended, weights), weights)), weights))
    }
}

/// x plus attention from its pixels to the words of a caption: `name.text_norm`, `.text_q`, `.text_kv`, `.text_proj`.
struct CaptionAttentionBlock: Sendable {
    private let norm: NormalizationLayer
    private let queries: ConvolutionLayer
    private let keysAndValues: LinearLayer
    private let projection: ConvolutionLayer
    private let heads: Int

    /// `textChannels` is the width of a word's state.
    init(_ layout: inout ParameterLayout, _ name: String, channels: Int, textChannels: Int, heads: Int) {
        norm = NormalizationLayer(&layout, name + ".text_norm", channels: channels)
        queries = ConvolutionLayer(&layout, name + ".text_q", inputs: channels, outputs: channels, kernel: 1)
        keysAndValues = LinearLayer(&layout, name + ".text_kv", inputs: textChannels, outputs: 2 * channels)
        projection = ConvolutionLayer(
            &layout, name + ".text_proj", inputs: channels, outputs: channels, kernel: 1, startsAtZero: true
        )
        self.heads = heads
    }

    /// Shapes: x and the result `[N, H, W, channels]`, states `[N, T, textChannels]` in float32. Overwrites x if
    /// nothing else uses it.
    func callAsFunction(_ x: consuming Variable, states: Variable, _ weights: BoundWeights) -> Variable {
        let pixels = queries(x, after: norm.arguments(weights, activates: false), weights)
        let words = convert(keysAndValues(states, weights), to: weights.precision)
        return projection(attention(pixels, words, heads: heads), weights, adding: x)
    }
}

/// A caption as the numbers that a ``CaptionEncoder`` looks up: a list for each word.
///
/// A word is looked up whole and by its pieces of three letters, each hashed to a row of a table (Bojanowski et al.
/// 2017, "Enriching Word Vectors with Subword Information"). So there is no vocabulary to store. A word that the
/// training never saw resembles those that share its pieces: "foxes" is close to "fox".
struct CaptionWords {
    /// The words in lower case, without the punctuation between them.
    let words: [Substring]

    static let rowCount = 4096

    private static let separators = Set<Character>(":,;.-()\"!?")

    init(_ caption: String) {
        // Some people type two apostrophes for a quotation mark.
        let text = Self.plain(caption).lowercased().replacing("''", with: "\"")
        words = Self.withoutQuotes(text.split { $0.isWhitespace || Self.separators.contains($0) })
    }

    /// The rows of each word, in order.
    var rows: [[Int]] { words.map { Self.rows(of: String($0)) } }

    private static func rows(of word: String) -> [Int] {
        // The ends are marked, so that the whole word "<cat>" is another piece than the letters "cat" in "location".
        let letters = Array("<" + word + ">")
        let pieces = letters.indices.dropLast(2).map { String(letters[$0...$0 + 2]) }
        return Set(pieces + [String(letters)]).map(row).sorted()
    }

    /// FNV-1a of the UTF-8 bytes, modulo the rows.
    private static func row(_ piece: String) -> Int {
        let hash = piece.utf8.reduce(0xCBF2_9CE4_8422_2325 as UInt64) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        return Int((hash ^ hash >> 32) % UInt64(rowCount))
    }
}

extension NetworkConfiguration {
    /// The captions of which the network's own text encoder reads only the first `textWords` words.
    ///
    /// The encoders of published models have their own limits, see ``TextEncoders``.
    package func tooLong(_ captions: [String]) -> [String] {
        textChannels == 0 ? [] : captions.filter { CaptionWords($0).words.count > textWords }
    }
}

// Phones, Macs and Word replace some characters while people type. A caption has the same words with them and without.
extension CaptionWords {
    /// The caption with the characters of a plain keyboard where there is a choice, in the form NFKC.
    private static func plain(_ caption: String) -> String {
        if caption.utf8.allSatisfy({ $0 < 0x80 && $0 != UInt8(ascii: "`") }) { return caption }
        var plain = String.UnicodeScalarView()
        // Before NFKC, because that takes some of the marks apart.
        for scalar in caption.unicodeScalars {
            if apostrophes.contains(scalar) {
                plain.append("'")
            } else if scalar.properties.isQuotationMark && scalar != "'" || scalar == "″" {
                plain.append("\"")
            } else if scalar.properties.isDash {
                plain.append("-")
            } else if scalar.properties.isSentenceTerminal || otherPunctuation.contains(scalar) {
                plain.append(".")
            } else if scalar == zeroWidthSpace {
                plain.append(" ")
            } else if !invisible.contains(scalar) {
                plain.append(scalar)
            }
        }
        // Foundation's NFKC leaves some marks apart from their letters, which NFC then joins. And it turns "½" into 1,
        // U+2044 and 2.
        return String(plain).precomposedStringWithCompatibilityMapping.precomposedStringWithCanonicalMapping
            .replacing("\u{2044}", with: "/")
    }

    /// Single quotation marks, accents without a letter, primes, and the letters that look like an apostrophe.
    private static let apostrophes = Set<Unicode.Scalar>("‘’‚‛‹›＇`´′ʹʻʼʽˈ׳ꞌ᾽".unicodeScalars)
    /// Marks of other languages that belong to no word.
    private static let otherPunctuation = Set<Unicode.Scalar>("¿¡、､،؛".unicodeScalars)
    private static let zeroWidthSpace: Unicode.Scalar = "\u{200B}"
    /// The soft hyphen, the word joiner, the mark at the start of a file, and the marks for the direction of writing.
    private static let invisible = Set<Unicode.Scalar>(
        "\u{AD}\u{2060}\u{FEFF}\u{61C}\u{200E}\u{200F}\u{202A}\u{202B}\u{202C}\u{202D}\u{202E}\u{2066}\u{2067}\u{2068}\u{2069}"
            .unicodeScalars)

    /// The words without single quotes around one or several of them. The apostrophe of "dogs'" stays.
    private static func withoutQuotes(_ words: [Substring]) -> [Substring] {
        var words = words
        var opening: Int?
        for index in words.indices {
            if words[index].first == "'" && words[index].count > 1 { opening = index }
            guard let start = opening, words[index].last == "'" else { continue }
            words[start].removeFirst()
            words[index].removeLast()
            opening = nil
        }
        return words.filter { !$0.isEmpty }
    }
}
