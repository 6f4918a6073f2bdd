/// What people call an example of their data.
package enum ExampleNoun: String, Codable, Sendable {
    case image, row, series, map, volume, shower, point

    package var plural: String { self == .series ? rawValue : rawValue + "s" }
    package var withArticle: String { (self == .image ? "an " : "a ") + rawValue }
}
