import DMDCoordination
import DMDFiles
import DMDMigrations
import Foundation
import Yams

extension ConfigurationFile {
    /// Reads the keys that the run in a folder has recorded. They were checked when it began, and files that they name may
    /// be gone.
    package static func loadRecorded(inRunFolder folder: String) throws(ConfigurationError) -> Self {
        let path = RunFolderLayout(folder).configuration
        var source = ConfigurationSource(yaml: try text(ofFile: path), fileName: path, overrides: [])
        let version = try source.convert(continuesRun: false)
        try checkIsWhole(source, version, inRunFolder: folder)
        // Only programs write this file, so an unknown key is no typing error.
        if let key = source.entries.map(\.key).first(where: { key in
            !isOtherSection(key) && !schema.contains { $0.name == key }
        }) {
            throw .newer(path: path, reason: "this one does not know \(key)")
        }
        return try withoutFaults(read(source, version, of: RecordedRun(folder: folder)))
    }

    fileprivate static func text(ofFile path: String) throws(ConfigurationError) -> String {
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

    /// The keys of a text and of overrides, without the files that they name, and without asking whether they fit together.
    ///
    /// Throws: `faulty` if a key or a value is wrong.
    package static func draft(yaml: String, overrides: [String]) throws(ConfigurationError) -> Self {
        var source = ConfigurationSource(yaml: yaml, fileName: "--set", overrides: overrides)
        let version = try source.convert(continuesRun: false)
        return try withoutFaults(read(source, version, of: nil))
    }

    private static func withoutFaults(_ read: (Self, faults: [ConfigurationFault])) throws(ConfigurationError) -> Self {
        guard read.faults.isEmpty else { throw .faulty(read.faults) }
        return read.0
    }

    /// Reads the keys, and opens no file that they name. `run` is the run whose `run.yaml` this is; nil for other files.
    fileprivate static func read(_ source: ConfigurationSource, _ version: FormatVersion, of run: RecordedRun?) -> (
        Self, faults: [ConfigurationFault]
    ) {
        var configuration = Self(name: "")
        var faults = source.faults
        var following = Set(schema.filter(\.followsByDefault).map(\.name))

        for (key, entry) in source.entries where !isOtherSection(key) {
            let known = schema.first { $0.name == key }
            if let known, known.isFollowing(entry.node) {
                following.insert(known.name)
                continue
            }
            if let known { following.remove(known.name) }
            let problem = known.map { $0.read(entry.node, &configuration) } ?? unknownKeyProblem(key)
            guard let problem else { continue }
            faults.append(ConfigurationFault(location: entry.location, key: key, problem: problem))
        }
        for key in schema where following.contains(key.name) { key.follow?(&configuration) }
        let given = Set(source.entries.map(\.key))
        let preset = configuration.withPresets
        for key in schema where !given.contains(key.name) { key.copy(preset, &configuration) }
        if !given.contains("run.name") && source.faults.isEmpty {
            let problem = "is missing; name the run, for example \"run: {name: digits}\""
            faults.append(ConfigurationFault(location: source.fileName, key: "run.name", problem: problem))
        }
        if !given.contains("run.folder") {
            configuration.run.folder = RunIdentity.defaultFolder(name: configuration.run.name)
        }
        if let run { configuration.take(run, asWrittenIn: source) }
        configuration.run.defaults = version
        return (configuration, faults)
    }
    /// A run records all its keys. With a default in place of a lost one, its weights would be called otherwise than they were trained.
    private static func checkIsWhole(
        _ source: ConfigurationSource, _ version: FormatVersion, inRunFolder folder: String
    ) throws(ConfigurationError) {
        // The last key shows that the file is not cut short.
        let wanted = (schema.filter { $0.binding != .never }.map(\.name) + ["evaluate.inLoopImages"]).filter(
            version.records)
        let given = Set(source.entries.map(\.key))
        guard let lost = wanted.first(where: { !given.contains($0) }), RunFolderLayout(folder).hasSaved(.teacher)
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

    /// True if a key belongs to a section that another program reads.
    private static func isOtherSection(_ key: String) -> Bool {
        allowsOtherSections && !schema.contains { $0.section == key.prefix { $0 != "." } }
    }

    private static func unknownKeyProblem(_ key: String) -> String {
        if let cure = FormatVersion.cure(ofRemovedKey: key) { return "is gone since 2.0.0; \(cure)" }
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

extension RunnableConfiguration {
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
            yaml: text(ofFile: path), fileName: path, overrides: overrides, of: run, fresh: fresh)
    }

    /// The run that an earlier version has begun with one of its own configurations. These change from version to version, so such
    /// a run goes on as it has recorded.
    private static func runOfEarlierVersion(named name: String, overrides: [String]) -> RecordedRun? {
        let path = NamedConfiguration.path(of: name, among: Installation.configurations)
        let isShipped = Installation.configurations.contains { $0.path.isSame(as: path) }
        guard isShipped, let yaml = try? text(ofFile: path) else { return nil }
        let folder = ConfigurationSource(yaml: yaml, fileName: path, overrides: overrides).folder
        return FormatVersion(ofRunIn: folder) ?? .current == .current ? nil : RecordedRun(folder: folder)
    }

    /// Reads a configuration from text; `fileName` names it in faults.
    ///
    /// - Throws: `faulty` with all that is wrong, or `unusableFile`.
    package static func parse(
        yaml: String, fileName: String, overrides: [String] = []
    ) throws(ConfigurationError) -> Self {
        try parse(yaml: yaml, fileName: fileName, overrides: overrides, of: nil, fresh: true)
    }

    private static func parse(yaml: String, fileName: String, overrides: [String], of run: RecordedRun?, fresh: Bool)
        throws(ConfigurationError) -> Self
    {
        var source = ConfigurationSource(yaml: yaml, fileName: fileName, overrides: overrides)
        let version = try source.convert(continuesRun: !fresh)
        var (configuration, faults) = read(source, version, of: run)
        let faultyKeys = Set(faults.dropFirst(source.faults.count).map(\.key))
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
}
