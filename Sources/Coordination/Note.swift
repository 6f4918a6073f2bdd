/// A line for the user. It is a warning unless it is said to be routine, so that no new kind of doubt can go unseen.
package struct Note: Codable, Equatable, Sendable, ExpressibleByStringInterpolation {
    package let text: String
    /// True for what a run says when all is well.
    package let isRoutine: Bool

    package init(_ text: String, isRoutine: Bool) { (self.text, self.isRoutine) = (text, isRoutine) }
    package init(stringLiteral text: String) { self = .warning(text) }

    package static func routine(_ text: String) -> Self { Self(text, isRoutine: true) }
    package static func warning(_ text: String) -> Self { Self(text, isRoutine: false) }

    /// Takes the first line for a summary of something, and the others for doubts about it.
    package static func summaryAndWarnings(_ lines: [String]) -> [Self] {
        lines.enumerated().map { Self($1, isRoutine: $0 == 0) }
    }
}
