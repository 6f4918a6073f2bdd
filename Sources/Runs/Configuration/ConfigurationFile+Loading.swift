package import DMDCoordination
import DMDFiles
import Foundation
import Yams

/// What is done with a file beside reading its keys.
private enum Reading {
    /// Everything is checked.
    case whole
    /// Nothing. An unknown key is a mistake in a draft, and in a run's record one of a later version.
    case draft, record
}

extension ConfigurationFile {
    /// Reads a configuration file.
    ///
    /// Keys that are not given have the defaults of the run that the configuration continues. The folder of a run, or
    /// `run.yaml` in it, is the configuration that continues this run, wherever it lies now.
    ///
    /// - Parameters:
    ///   - path: The file, a run folder, or the name of a configuration that comes with the programs.
    ///   - overrides: `section.key=value` each, with the value in YAML. They win over the file.
    ///   - fresh: True if the configuration begins a new run, even if there is one in the run folder.
    /// - Returns: The configuration. Every value is valid, and they fit together.
    /// - Throws: `unreadable` if the file is missing, `newer` if a later version wrote it, otherwise `faulty` with all
    ///   mistakes, or `unusableFile`.
    package static func load(
        path: String, overrides: [String] = [], fresh: Bool = false
    ) throws(ConfigurationError) -> Self {
        let run = RecordedRun(at: path) ?? (fresh ? nil : runOfEarlierVersion(named: path, overrides: overrides))
        let path =
            run.map { RunFolderLayout($0.folder).configuration }
            ?? NamedConfiguration.path(of: path, among: Installation.configurations)
        return try parse(
            yaml: text(ofFile: path), fileName: path, overrides: overrides, of: run, reading: .whole, fresh: fresh)
    }

    /// The run that an earlier version has begun with one of its own configurations. These change from version to version, so such
    /// a run goes on as it has recorded.
    private static func runOfEarlierVersion(named name: String, overrides: [String]) -> RecordedRun? {
        let path = NamedConfiguration.path(of: name, among: Installation.configurations)
        let isShipped = Installation.configurations.contains { $0.path.isSame(as: path) }
        guard isShipped, let yaml = try? text(ofFile: path) else { return nil }
        let folder = ConfigurationSource(yaml: yaml, fileName: path, overrides: overrides).folder
        return defaultsVersion(ofRunIn: folder) ?? .max < DefaultsVersion.current ? RecordedRun(folder: folder) : nil
    }

    /// Reads the keys that the run in a folder has recorded. They were checked when it began, and files that they name may
    /// be gone.
    package static func loadRecorded(inRunFolder folder: String) throws(ConfigurationError) -> Self {
        let path = RunFolderLayout(folder).configuration
        return try parse(
            yaml: text(ofFile: path), fileName: path, overrides: [], of: RecordedRun(folder: folder), reading: .record,
            fresh: true)
    }

    private static func text(ofFile path: String) throws(ConfigurationError) -> String {
        let bytes: Data
        do {
            bytes = try Data(contentsOf: URL(fileURLWithPath: path))
        } catch {
            let reason = DurableFolder.isFile(path) ? "cannot be read" : "no such file"
            throw .unreadable(path: path, reason: DurableFolder.isFolder(path) ? "is a folder" : reason)
        }
        guard let yaml = UnicodeText.decode([UInt8](bytes)) else {
            throw .faulty([
                ConfigurationFault(
                    location: path, key: "",
                    problem: "not UTF-8 text; save it as UTF-8, or, if it holds data, add --minutes 10")
            ])
        }
        return yaml
    }

    /// Reads a configuration from text; `fileName` names it in faults.
    ///
    /// - Throws: `faulty` with all that is wrong, or `unusableFile`.
    package static func parse(
        yaml: String, fileName: String, overrides: [String] = []
    ) throws(ConfigurationError) -> Self {
        try parse(yaml: yaml, fileName: fileName, overrides: overrides, of: nil, reading: .whole, fresh: true)
    }

    /// The keys of a text and of overrides, without the files that they name, and without asking whether they fit together.
    ///
    /// Throws: `faulty` if a key or a value is wrong.
    package static func draft(yaml: String, overrides: [String]) throws(ConfigurationError) -> Self {
        try parse(yaml: yaml, fileName: "--set", overrides: overrides, of: nil, reading: .draft, fresh: true)
    }

    /// `run` is the run whose `run.yaml` this is; nil for other files.
    private static func parse(
        yaml: String, fileName: String, overrides: [String], of run: RecordedRun?, reading: Reading, fresh: Bool
    ) throws(ConfigurationError) -> Self {
        let source = ConfigurationSource(yaml: yaml, fileName: fileName, overrides: overrides)
        if let version = source.defaultsVersion, version > DefaultsVersion.current {
            throw .newer(
                path: fileName,
                reason: "\(DefaultsVersion.key) is \(version), this one knows \(DefaultsVersion.current)")
        }
        if reading == .record, let run { try checkIsWhole(source, of: run) }
        var configuration = Self(name: "")
        var faults = source.faults
        var faultyKeys: Set<String> = []
        var following = Set(schema.filter(\.followsByDefault).map(\.name))

        for (key, entry) in source.entries where !isOtherSection(key) {
            let known = schema.first { $0.name == key || $0.formerName == key }
            // Only programs write this file, so it is not a typing error.
            if known == nil, reading == .record {
                throw .newer(path: fileName, reason: "this one does not know \(key)")
            }
            if let known, known.isFollowing(entry.node) {
                following.insert(known.name)
                continue
            }
            if let known { following.remove(known.name) }
            let problem = known.map { $0.read(entry.node, &configuration) } ?? unknownKeyProblem(key)
            guard let problem else { continue }
            faults.append(ConfigurationFault(location: entry.location, key: key, problem: problem))
            faultyKeys.insert(key)
        }
        for key in schema where following.contains(key.name) { key.follow?(&configuration) }
        let given = Set(source.entries.map(\.key))
        let preset = configuration.withPresets
        for key in schema where !given.contains(key.name) && !given.contains(key.formerName ?? key.name) {
            key.copy(preset, &configuration)
        }
        if !given.contains("run.name") && source.faults.isEmpty {
            let problem = "is missing; name the run, for example \"run: {name: digits}\""
            faults.append(ConfigurationFault(location: fileName, key: "run.name", problem: problem))
        }
        if !given.contains("run.folder") {
            configuration.run.folder = RunIdentity.defaultFolder(name: configuration.run.name)
        }
        if let run { configuration.take(run, asWrittenIn: source) }
        configuration.run.defaults =
            source.defaultsVersion ?? (fresh ? nil : defaultsVersion(ofRunIn: configuration.run.folder))
            ?? DefaultsVersion.current
        for former in formerDefaults where former.lastVersion >= configuration.run.defaults {
            guard let key = schema.first(where: { $0.name == former.key }),
                !given.contains(key.name), !given.contains(key.formerName ?? key.name),
                let node = try? Yams.compose(yaml: former.value(configuration))
            else { continue }
            _ = key.read(node, &configuration)
        }
        if reading != .whole && faults.isEmpty { return configuration }
        if reading == .draft { throw .faulty(faults) }
        do {
            try configuration.readNamedFiles(continuesRun: !fresh)
        } catch {
            // A wrong key may be the reason for the wrong file, so the faults of the keys come first.
            throw faults.isEmpty ? error : .faulty(faults)
        }
        for relation in relations where faultyKeys.isDisjoint(with: relation.others + [relation.key]) {
            guard let problem = relation.problem(configuration) else { continue }
            faults.append(
                ConfigurationFault(location: source.location(ofKey: relation.key), key: relation.key, problem: problem))
        }
        guard faults.isEmpty else { throw (faultyKeys.isEmpty ? configuration.missingFile : nil) ?? .faulty(faults) }
        return configuration
    }

    /// A run records all its keys. With a default in place of a lost one, its weights would be called otherwise than they were trained.
    private static func checkIsWhole(_ source: ConfigurationSource, of run: RecordedRun) throws(ConfigurationError) {
        // Every version has written this key after all that decide a sample.
        var wanted = ["evaluate.inLoopImages"]
        if source.defaultsVersion ?? 0 >= 6 {
            wanted = schema.filter { $0.binding != .never && $0.valueBefore == nil }.map(\.name) + wanted
        }
        let given = Set(source.entries.map(\.key))
        guard let lost = wanted.first(where: { !given.contains($0) }), RunFolderLayout(run.folder).hasSaved(.teacher)
        else { return }
        let damage = source.faults.first.map { "\($0)" } ?? "it lacks \(lost)"
        throw .unusableFile(
            key: source.fileName,
            reason: "it is damaged (\(damage)); restore it from a copy of the run, or begin again with --fresh",
            status: .badData)
    }

    /// Replaces the places that `run.yaml` has recorded by those of today. The command line has the last word.
    private mutating func take(_ run: RecordedRun, asWrittenIn source: ConfigurationSource) {
        let typed = Set(source.entries.filter(\.entry.isOverride).map(\.key))
        if !typed.contains("run.folder") { self.run.folder = run.folder }
        guard let recorded = source.folderInFile else { return }
        for key in Self.schema where !typed.contains(key.name) {
            key.replacePaths?(&self) { run.place(of: $0, recorded: recorded) }
        }
    }

    /// The version of the defaults of the run in a folder; nil if there is none.
    private static func defaultsVersion(ofRunIn folder: String) -> Int? {
        let path = RunFolderLayout(folder).configuration
        return (try? text(ofFile: path)).flatMap {
            ConfigurationSource(yaml: $0, fileName: path, overrides: []).defaultsVersion
        }
    }

    /// True if a key belongs to a section that another program reads.
    private static func isOtherSection(_ key: String) -> Bool {
        allowsOtherSections && !schema.contains { $0.section == key.prefix { $0 != "." } }
    }

    private static func unknownKeyProblem(_ key: String) -> String {
        let section = String(key.prefix { $0 != "." })
        let siblings = schema.filter { $0.section == section }
        if let suggestion = nearest(to: key, among: schema.map(\.name)) {
            return "unknown key; did you mean \(suggestion)?"
        }
        if siblings.isEmpty {
            var sections: [String] = []
            for known in schema where sections.last != known.section { sections.append(known.section) }
            return "unknown section; there are \(sections.joined(separator: ", "))"
        }
        return "unknown key; \(section) has \(siblings.map(\.shortName).joined(separator: ", "))"
    }
}

/// One thing wrong with a configuration, and the cure.
package struct ConfigurationFault: Sendable, Equatable, CustomStringConvertible {
    /// The file and line, or `--set`.
    package let location: String
    /// The key, `section.key`; empty if the fault concerns the whole file.
    package let key: String
    /// The fault and its remedy.
    package let problem: String

    package init(location: String, key: String, problem: String) {
        (self.location, self.key, self.problem) = (location, key, problem)
    }

    package var description: String { ([location] + (key.isEmpty ? [] : [key]) + [problem]).joined(separator: ": ") }
}

/// Why no configuration was loaded.
package enum ConfigurationError: ErrorWithExitStatus, Equatable {
    /// The file is missing or cannot be read.
    case unreadable(path: String, reason: String)
    /// The file and the overrides were read, but they have faults. The list has all of them, at least one.
    case faulty([ConfigurationFault])
    /// A later version of the program wrote the file. `reason` says how this is known.
    case newer(path: String, reason: String)
    /// A key names a file or folder that cannot be used. Without it the other keys have no meaning.
    case unusableFile(key: String, reason: String, status: ExitStatus)

    package var description: String {
        switch self {
        case .unreadable(let path, let reason): "\(path): \(reason); \(Self.advice(instead: path))"
        case .faulty(let faults): faults.map(\.description).joined(separator: "\n")
        case .newer(let path, let reason): "\(path): a later version of dmd2 wrote it (\(reason)); use that version"
        case .unusableFile(let key, let reason, _): "\(key): \(reason)"
        }
    }

    /// What to type instead of a path without a configuration.
    private static func advice(instead path: String) -> String {
        if DurableFolder.isFolder(path) {
            let names = ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []).sorted()
            let run = names.first { RecordedRun(at: "\(path)/\($0)") != nil }
            return "it holds no run; to continue one, name its folder"
                + (run.map { ", such as \(path)/\($0)" } ?? "; if it holds data, add --minutes 10")
        }
        let typed = URL(fileURLWithPath: path).deletingPathExtension().lastPathComponent
        let similar = nearest(to: typed, among: Installation.configurations.map(\.name))
        return similar.map { "did you mean \($0)?" } ?? "give a file, a run folder, or a name that dmd2 config lists"
    }

    /// True if a file that a key names is not there.
    package var isAboutMissingFile: Bool { if case .unusableFile(_, _, .inputMissing) = self { true } else { false } }

    /// The exit status of a program that cannot go on without the configuration.
    package var exitStatus: ExitStatus {
        switch self {
        case .unreadable: .inputMissing
        case .faulty: .badConfiguration
        case .newer: .runFolderUnusable
        case .unusableFile(_, _, let status): status
        }
    }
}

/// The least number of insertions, deletions and replacements of a character that turn one text into the other
/// (Levenshtein 1965).
func editDistance(_ a: String, _ b: String) -> Int {
    let b = Array(b)
    var row = Array(0...b.count)
    for (i, character) in a.enumerated() {
        var diagonal = row[0]
        row[0] = i + 1
        for j in b.indices {
            let replaced = diagonal + (character == b[j] ? 0 : 1)
            diagonal = row[j + 1]
            row[j + 1] = min(replaced, row[j] + 1, diagonal + 1)
        }
    }
    return row[b.count]
}

/// The candidate that is most similar to `text`, or nil if none is similar.
package func nearest(to text: String, among candidates: [String]) -> String? {
    let completions = candidates.filter { text.count >= 3 && $0.lowercased().hasPrefix(text.lowercased()) }
    if completions.count == 1 { return completions[0] }
    let scored = candidates.map { (distance: editDistance(text.lowercased(), $0.lowercased()), candidate: $0) }
    guard let best = scored.min(by: { $0.distance < $1.distance }), best.distance <= max(2, text.count / 3) else {
        return nil
    }
    return best.candidate
}
