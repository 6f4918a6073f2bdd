/// A part of a run.
package enum RunStage: String, Sendable, CaseIterable {
    case prepare, teacher, classifier, imitate, distil, evaluate

    /// Names of stages in the order of a run. Names that are not stages come last, in alphabetical order.
    package static func inOrder(_ names: [String]) -> [String] {
        func key(_ name: String) -> (Int, String) { (Self(rawValue: name)?.place ?? allCases.count, name) }
        return names.sorted { key($0) < key($1) }
    }

    /// True if a run that ends with `last` has this stage.
    package func isAtMost(_ last: Self) -> Bool { place <= last.place }

    private var place: Int { Self.allCases.firstIndex(of: self) ?? 0 }
}
