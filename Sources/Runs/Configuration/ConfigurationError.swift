package import DMDCoordination
import DMDFiles
import Foundation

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
            let run = DurableFolder.sortedNames(in: path).first { RecordedRun(at: "\(path)/\($0)") != nil }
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
