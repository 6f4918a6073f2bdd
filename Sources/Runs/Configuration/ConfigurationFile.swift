import Foundation

/// A configuration that a file describes: sections, and keys in them.
///
/// ``RunSettings`` has the keys that the supervising programs need. The worker's configuration has those and its own.
package protocol ConfigurationFile: Sendable, Equatable {
    /// Every key of the file, in the order in which it is written.
    static var schema: [ConfigurationKey<Self>] { get }
    /// The values that an error message suggests.
    static var example: Self { get }
    /// True if the file may have sections that the schema lacks: another program reads them.
    static var allowsOtherSections: Bool { get }

    /// Name, folder and seed of the run.
    var run: RunIdentity { get set }
    var checkpoints: CheckpointConfiguration { get }

    /// A run named `name`, everything else at its default.
    init(name: String)

    /// The same configuration with the values that a key such as `distil.recipe` proposes for others. Those that a file does not
    /// name get them.
    var withPresets: Self { get }
}

/// A configuration that a program runs: its keys must fit together, and fit the files that they name.
package protocol RunnableConfiguration: ConfigurationFile {
    /// Every condition on several keys.
    static var relations: [ConfigurationRelation<Self>] { get }

    /// Reads the files and folders that keys name, and stores what they say about the run. Called after all keys are
    /// read. If the configuration `continuesRun`, what this run has kept can stand in for files that are gone.
    ///
    /// Throws: `unusableFile`.
    mutating func readNamedFiles(continuesRun: Bool) throws(ConfigurationError)

    /// The error about a named file that is not there. It replaces errors about keys that do not fit together, because
    /// the file may be the reason.
    var missingFile: ConfigurationError? { get }

    /// The keys whose files are those that the run in `run.folder` began with, wherever they are now. `earlier` are the
    /// settings that the run has recorded.
    ///
    /// Throws `RunFolderError.changedFile` if a file has changed since.
    func unchangedFiles(since earlier: Self) throws(RunFolderError) -> Set<String>
}

extension ConfigurationFile {
    package static var allowsOtherSections: Bool { false }
    package var withPresets: Self { self }
}

extension RunnableConfiguration {
    /// Reads a configuration for a program that takes `--stop-after`.
    ///
    /// A run that stops early is only a test. So it gets a folder of its own, `FOLDER-stop-N`, and leaves the real run
    /// alone. A folder from the command line is used as it is.
    package static func load(
        path: String, overrides: [String], stopAfter: Int?, fresh: Bool = false
    ) throws(ConfigurationError) -> Self {
        guard let stopAfter else { return try load(path: path, overrides: overrides, fresh: fresh) }
        let isProbe = isProbe(overrides: overrides, stopAfter)
        var configuration = try load(
            path: path, overrides: overrides + ["run.stopAfter=\(stopAfter)"], fresh: fresh || isProbe)
        if isProbe { configuration.run.folder += "-stop-\(stopAfter)" }
        return configuration
    }

    /// True if the run is a test in a folder of its own, which begins again each time it is started.
    package static func isProbe(overrides: [String], _ stopAfter: Int?) -> Bool {
        stopAfter != nil && !overrides.contains { $0.hasPrefix("run.folder=") }
    }
}

extension ConfigurationFile {
    /// The whole configuration as a file that `load` reads back to an equal value, with a comment per key.
    package var yaml: String { yaml(of: Self.schema) }

    /// A file with only these keys. Those without an entry in `comments` have their meaning as a comment.
    package func yaml(of keys: [ConfigurationKey<Self>], comments: [String: String] = [:]) -> String {
        var lines: [String] = []
        var section = ""
        for key in keys {
            if key.section != section {
                if !section.isEmpty { lines.append("") }
                section = key.section
                lines.append("\(section):")
            }
            lines.append("  \(key.shortName): \(key.write(self))  # \(comments[key.name] ?? key.meaning)")
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// Takes the values of some keys from another configuration.
    package mutating func take(_ names: (String) -> Bool, from other: Self) {
        for key in Self.schema where names(key.name) { key.copy(other, &self) }
    }

    /// The keys that a file must name to give this configuration: those that have neither their default nor their preset.
    package func specialKeys(beside always: Set<String>) -> [ConfigurationKey<Self>] {
        var usual = Self(name: run.name)
        usual.take(always.contains, from: self)
        usual = usual.withPresets
        return Self.schema.filter { always.contains($0.name) || !$0.isSame(self, usual) }
    }

    /// The same file as `run.yaml` records it. There, a relative path can only be found again if that of the run folder is
    /// relative too; see ``RecordedRun``. Otherwise the file names what is there by absolute paths.
    package var recordedYAML: String {
        guard run.folder.hasPrefix("/") || run.folder.hasPrefix("..") else { return yaml }
        let start = FileManager.default.currentDirectoryPath
        var recorded = self
        for key in Self.schema { key.replacePaths?(&recorded) { RecordedRun.place(of: $0, from: start) } }
        return recorded.yaml
    }

    /// One `section.key: value` line for each key that decides what is computed, in a fixed order.
    ///
    /// Two runs with the same text compute the same weights from the same data.
    package var canonicalText: String {
        Self.schema.filter { !$0.mayChangeOnResume }
            .map { "\($0.name): \($0.write(self))\n" }.joined()
    }
}

extension ConfigurationFile {
    /// The manual's page about all keys, in Markdown: a table for each section.
    package static var manual: String {
        let defaults = Self(name: "NAME")
        var lines = [
            "# All configuration keys",
            "",
            "This page lists what each key does, which values it takes and what its default is.",
            "[Configuration](Configuration.md) explains how to set a key and which keys belong together.",
            "",
            "Only `run.name` must be set. The last column says which keys may change when you continue a run. *Yes* means at any "
                + "time, *before* a stage means until that stage has saved a checkpoint, and an empty cell means never.",
        ]
        var section = ""
        for key in schema {
            if key.section != section {
                section = key.section
                lines += [
                    "", "## \(section)", "", "| key | default | value | meaning | may change |",
                    "|---|---|---|---|---|",
                ]
            }
            let value = key.requirement.isEmpty ? key.kind : "\(key.kind): \(key.requirement)"
            lines.append(
                "| `\(key.name)` | `\(key.followsByDefault ? "auto" : key.write(defaults))` | \(value) | \(key.meaning) "
                    + "| \(key.binding.text) |")
        }
        return lines.joined(separator: "\n") + "\n"
    }
}

/// A key whose value differs between two configurations.
package struct ConfigurationDifference: Sendable, Equatable, CustomStringConvertible {
    /// The key, `section.key`.
    package let key: String
    /// When a run can no longer change it.
    package let binding: SettingBinding
    /// The value in the other configuration, in YAML.
    package let other: String
    /// The value in this configuration, in YAML.
    package let value: String

    /// `distil.ratio: 10 now, 5 before`.
    package var description: String { "\(key): \(value) now, \(other) before" }
}

extension ConfigurationFile {
    /// The keys that may forbid this configuration to continue a run made with `other`: those that bind at some time.
    package func differences(from other: Self) -> [ConfigurationDifference] {
        Self.schema.filter { $0.binding != .never && !$0.isSame(self, other) }.map {
            ConfigurationDifference(key: $0.name, binding: $0.binding, other: $0.write(other), value: $0.write(self))
        }
    }
}
