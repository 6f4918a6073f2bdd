/// What people call an example of their data. A kind of data may bring a word of its own.
package struct ExampleNoun: RawRepresentable, Codable, Sendable, Equatable {
    package static let image = Self("image"), row = Self("row"), series = Self("series")
    package static let map = Self("map"), volume = Self("volume"), point = Self("point")

    package let rawValue: String

    package init(_ word: String) { rawValue = word }

    /// Nil unless it is a short word in small letters, because it comes in a message and goes to a terminal.
    package init?(rawValue: String) {
        guard rawValue.count < 24, rawValue.isPlainWord(), rawValue.allSatisfy(\.isLowercase) else { return nil }
        self.init(rawValue)
    }

    package var plural: String { self == .series ? rawValue : rawValue + "s" }
    package var withArticle: String { (rawValue.prefix(1).contains(where: "aeiou".contains) ? "an " : "a ") + rawValue }
}
