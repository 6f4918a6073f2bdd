import DMDFiles
import Foundation

/// What `--minutes` has chosen. It reaches the run folder only through the process that holds the lock.
package struct RunChoices: Codable, Sendable, Equatable {
    /// The texts of `choices.yaml` and `choices.json`.
    package let configuration: String
    private let budget: String

    package init(configuration: String, budget: String) { (self.configuration, self.budget) = (configuration, budget) }

    /// Nil if the folder has none.
    package init?(in layout: RunFolderLayout) {
        guard let configuration = try? String(contentsOfFile: layout.choices, encoding: .utf8),
            let budget = try? String(contentsOfFile: layout.budget, encoding: .utf8)
        else { return nil }
        self.init(configuration: configuration, budget: budget)
    }

    package func write(to layout: RunFolderLayout) throws {
        try AtomicFile.write(configuration, to: layout.choices)
        try AtomicFile.write(budget, to: layout.budget)
    }
}
