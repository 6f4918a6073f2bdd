import DMDFiles
import DMDMigrations
import Foundation
import Yams

/// The values given for keys, before their types are known. `--set` arguments replace values from the file.
struct ConfigurationSource {
    /// A value and where it was given.
    struct Entry {
        let node: Node
        let location: String

        /// True if the command line gave it.
        var isOverride: Bool { location == ConfigurationSource.commandLine }
    }

    private static let commandLine = "--set"

    /// The name of the file, for faults.
    let fileName: String
    /// The value of each key that was given, by `section.key`. Unknown keys are among them.
    private(set) var entries: [(key: String, entry: Entry)] = []
    /// The parts that do not have the form `section: {key: value}`.
    private(set) var faults: [ConfigurationFault] = []
    /// The file's `run.folder`, whatever the command line says; nil if it has none.
    private(set) var folderInFile: String?

    init(yaml: String, fileName: String, overrides: [String]) {
        self.fileName = fileName
        readFile(yaml)
        folderInFile = value("run.folder")
        for override in overrides { readOverride(override) }
    }

    private mutating func readFile(_ yaml: String) {
        let root: Node?
        do {
            root = try Yams.compose(yaml: yaml)
        } catch {
            // Web pages and word processors put no-break spaces where people see a space.
            if yaml.contains("\u{A0}") { return readFile(yaml.replacing("\u{A0}", with: " ")) }
            faults.append(Self.fault(of: error, fileName: fileName))
            return
        }
        guard let root, !root.isEmpty else { return }
        guard let sections = root.mapping else {
            return addFault(
                at: root, key: "",
                "the file has no sections; begin with \"run: {name: digits}\", or, if it holds data, add --minutes 10")
        }
        for (sectionNode, content) in sections {
            let section = sectionNode.scalar?.string ?? "?"
            if content.isEmpty { continue }
            guard let keys = content.mapping else {
                addFault(at: sectionNode, key: section, "is a section; put its keys below it, indented: \"key: value\"")
                continue
            }
            for (keyNode, value) in keys {
                let key = section + "." + (keyNode.scalar?.string ?? "?")
                entries.append((key, Entry(node: value, location: location(of: keyNode))))
            }
        }
    }

    private mutating func readOverride(_ text: String) {
        let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let key = String(parts[0])
        // A shell passes KEY="" on as KEY=, which is not a value in YAML.
        guard parts.count == 2, let node = try? Yams.compose(yaml: parts[1].isEmpty ? "''" : String(parts[1])) else {
            let problem =
                parts.count == 2
                ? "the value is not YAML; put names with brackets, colons or commas into quotes, as in [\"E [MeV]\", eta]"
                : "is not section.key=value; for example --set distil.ratio=5"
            faults.append(ConfigurationFault(location: "--set \(text)", key: "", problem: problem))
            return
        }
        entries.removeAll { $0.key == key }
        entries.append((key, Entry(node: node, location: Self.commandLine)))
    }

    /// The text of each value that is no list.
    private var settings: [String: String] {
        Dictionary(entries.map { ($0.key, $0.entry.node.scalar?.string ?? "") }) { $1 }
    }

    /// Nil if the file was written by hand and names none.
    var version: FormatVersion? { FormatVersion(ofSettings: settings) }

    /// Gives keys today's names and meanings, and omitted keys the values that they had in the returned version. That is the file's own, or else
    /// that of the run which it continues.
    mutating func convert(continuesRun: Bool) throws(ConfigurationError) -> FormatVersion {
        let version = self.version ?? (continuesRun ? FormatVersion(ofRunIn: folder) : nil) ?? .current
        if version.isUnknown {
            throw .newer(
                path: self.version == nil ? RunFolderLayout(folder).configuration : fileName,
                reason: "\(FormatVersion.key) is \(version), this one knows \(FormatVersion.current)")
        }
        entries = entries.map { (FormatVersion.name(ofKey: $0.key), $0.entry) }
        let typed = Set(entries.filter(\.entry.isOverride).map(\.key))
        let replacements = version.replacements(in: settings).filter { !typed.contains($0.key) }
        // Whoever begins a run with a key that is gone is told what to do.
        entries.removeAll {
            replacements[$0.key] != nil || version != .current && FormatVersion.cure(ofRemovedKey: $0.key) != nil
        }
        for (key, yaml) in version.defaults(beside: settings).merging(replacements, uniquingKeysWith: { $1 }).sorted(
            by: <)
        {
            entries.append((key, Entry(node: Node(yaml, .implicit, .plain), location: fileName)))
        }
        return version
    }

    /// The run folder.
    var folder: String { value("run.folder") ?? RunIdentity.defaultFolder(name: value("run.name") ?? "") }

    private func value<Value: ConfigurationValue>(_ key: String) -> Value? {
        entries.first { $0.key == key }.flatMap { Value(node: $0.entry.node) }
    }

    /// The place where the value of a key was given; the file for a default.
    func location(ofKey key: String) -> String { entries.first { $0.key == key }?.entry.location ?? fileName }

    private func location(of node: Node) -> String { node.mark.map { "\(fileName):\($0.line)" } ?? fileName }

    private mutating func addFault(at node: Node, key: String, _ problem: String) {
        faults.append(ConfigurationFault(location: location(of: node), key: key, problem: problem))
    }

    private static func fault(of error: any Error, fileName: String) -> ConfigurationFault {
        switch error as? YamlError {
        case .scanner(_, let problem, let mark, _), .parser(_, let problem, let mark, _),
            .composer(_, let problem, let mark, _):
            ConfigurationFault(
                location: "\(fileName):\(mark.line)", key: "",
                problem: "not YAML: \(problem); check indentation and quotes")
        case .duplicatedKeysInMapping(let duplicates, let context):
            ConfigurationFault(
                location: "\(fileName):\(context.mark.line)", key: "",
                problem: "given twice: \(duplicates.joined(separator: ", ")); keep one")
        default:
            ConfigurationFault(location: fileName, key: "", problem: "not a text file in YAML: \(firstLine(of: error))")
        }
    }

    private static func firstLine(of error: any Error) -> String { String("\(error)".prefix { !$0.isNewline }) }
}

extension FormatVersion {
    /// Nil if the folder has no run.
    init?(ofRunIn folder: String) {
        let path = RunFolderLayout(folder).configuration
        guard let yaml = FileManager.default.contents(atPath: path).flatMap({ UnicodeText.decode([UInt8]($0)) }),
            let version = ConfigurationSource(yaml: yaml, fileName: path, overrides: []).version
        else { return nil }
        self = version
    }
}

extension Node {
    /// True for a value left out: `section:` with nothing after it.
    fileprivate var isEmpty: Bool { scalar?.string.isEmpty ?? false }
}
