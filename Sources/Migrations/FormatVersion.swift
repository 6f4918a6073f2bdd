package import Foundation

/// The form of a run's settings and files: that of the release that began it. `run.defaults` names it.
///
/// Its number stays in this module. Others ask for settings and files, and get them in today's form.
package struct FormatVersion: Equatable, Sendable, LosslessStringConvertible {
    private let number: Int

    package static let current = Self(number: Migration.all.count + 1)
    /// Its key in a configuration.
    package static let key = "run.defaults"

    private init(number: Int) { self.number = number }

    package init?(_ text: String) {
        guard let number = Int(text), number >= 1 else { return nil }
        self.number = number
    }

    /// The version of a configuration with these values by key; nil if a person wrote it, and named none.
    package init?(ofSettings settings: [String: String]) {
        // The first two releases named none. A run records every key, but people never write all of these.
        let recorded = [
            "run.stopAfter", "launch.growAfterSeconds", "coordinator.windowSteps", "checkpoints.nodeEverySteps",
        ]
        if let named = settings[Self.key] {
            self.init(named)
        } else if recorded.allSatisfy(settings.keys.contains) {
            self.init(number: settings["distil.criticKnowsCall"] == nil ? 1 : 2)
        } else {
            return nil
        }
    }

    package var description: String { String(number) }

    /// True for the runs of a release that follows ours. We must leave them as they are.
    package var isUnknown: Bool { number > Self.current.number }

    private var steps: [Migration] { Migration.all.filter { $0.version >= number } }

    /// Today's name of a key of any release, since a person's file does not say for which it was written.
    package static func name(ofKey key: String) -> String { Migration.all.reduce(key) { $1.renamedKeys[$0] ?? $0 } }

    /// What to do instead of a key that is gone; nil for all others.
    package static func cure(ofRemovedKey key: String) -> String? {
        Migration.all.lazy.compactMap { $0.removedKeys[key] }.first
    }

    /// The values in YAML that replace those `given`.
    package func replacements(in given: [String: String]) -> [String: String] {
        steps.reduce([:]) { $0.merging($1.replacements(given)) { _, latest in latest } }
    }

    /// The values in YAML that the keys have which are not `given`, where they differ from today's defaults.
    package func defaults(beside given: [String: String]) -> [String: String] {
        let all = steps.reduce([:]) { $0.merging($1.defaults(given)) { earliest, _ in earliest } }
        return all.filter { given[$0.key] == nil }
    }

    /// False for a key of `run.yaml`, or a file in a run's folder, whose absence is no damage.
    package func records(_ name: String) -> Bool {
        // The runs that were begun since the last release may lack its successor's keys too.
        !(steps + Migration.all.suffix(1)).contains { $0.lacks(name) }
    }

    /// False if a lost file cannot be made again from the data.
    package func canMakeAgain(_ name: String) -> Bool { !steps.contains { $0.irreplaceableFiles.contains(name) } }

    /// The file of a run, or what stands in for it. Nothing is written, so the folder may be read-only, or that of a live run.
    package func contents(of name: String, inRun folder: String) -> Data? {
        FileManager.default.contents(atPath: "\(folder)/\(name)")
            ?? steps.lazy.compactMap { $0.standIn(name, folder) }.first.map { Data($0.utf8) }
    }

    /// The order in which a run has learnt these folders of classes, if it has recorded none.
    package func order(ofClassFolders sorted: [String]) -> [String] {
        // Only 0ee599d sorted them with the slash at their end, so that `dog house` came before `dog`.
        number == 3 ? sorted.sorted { $0 + "/" < $1 + "/" } : sorted
    }
}
