import DMDFiles
import Foundation

// A run folder may hold files of its user too, such as exports. A run moves, replaces and removes only what has one of its names.
extension RunFolderLayout {
    /// True if a run may write this path, which is relative to its folder. That includes the runs that it keeps.
    package static func owns(_ path: String) -> Bool {
        let names = path.split(separator: "/").map(String.init).drop { $0 == previousName || isNameOfKeptRun($0) }
        guard let first = names.first else { return false }
        return first == lockName || isOwn(first) || names.dropFirst().first.map { isOwn($0, in: first) } == true
    }

    /// The files and whole folders of the run, relative to its folder and without the lock and the kept runs. `run.yaml` is the last.
    var ownEntries: [String] {
        let entries = DurableFolder.sortedNames(in: path).flatMap { name in
            if Self.isOwn(name) { return [name] }
            guard Self.namesInSharedFolder(name) != nil else { return [] }
            return DurableFolder.sortedNames(in: "\(path)/\(name)").filter { Self.isOwn($0, in: name) }
                .map { "\(name)/\($0)" }
        }
        return entries.filter { $0 != Self.configurationName } + entries.filter { $0 == Self.configurationName }
    }

    /// The same, after those of the kept runs.
    var ownEntriesWithKeptRuns: [String] {
        keptRuns.flatMap { kept in kept.ownEntries.map { "\(kept.path.dropFirst(path.count + 1))/\($0)" } } + ownEntries
    }

    /// The earlier states of this run with a finished student. One with a lock has been started by itself, and is the user's.
    package var keptRuns: [RunFolderLayout] {
        DurableFolder.sortedNames(in: path).filter(Self.isNameOfKeptRun).map { RunFolderLayout("\(path)/\($0)") }
            .filter { $0.isOfRun && !DurableFolder.isFile($0.lock) }
    }

    /// Throws if no run has used the folder, and it has files whose names a run needs.
    package func checkHoldsNothingInTheWay() throws(RunFolderError) {
        guard !isOfRun else { return }
        // A device makes its folder before the run begins, and a lock is empty for a moment.
        let files =
            ownEntries.filter { "\(path)/\($0)" != programs } + (Self.start(of: lock).isEmpty ? [] : [Self.lockName])
        guard files.isEmpty else { throw .foreignFiles(folder: path, names: files) }
    }

    private var isOfRun: Bool {
        let hasConfiguration = DurableFolder.isFile(configuration)
        // Only a run's record has every key. Choices alone are those of a run that did not begin.
        return Self.start(of: lock).hasPrefix("pid ") || hasConfiguration && DurableFolder.isFile(journal)
            || Self.start(of: configuration).contains("\n  windowSteps: ")
            || !hasConfiguration && Self.start(of: budget).contains("\"secondsPerStudentUpdate\"")
    }

    private static func isOwn(_ name: String) -> Bool {
        let run = RunFolderLayout("")
        let paths = [
            run.configuration, run.choices, run.budget, run.journal, run.journal + "-journal", run.evaluation,
            run.evaluationTable, run.report, run.realExamples, run.network, run.graph, run.classes,
            run.dataFiles, run.coordinatorAddress, run.job, run.latents, run.nodeCheckpoints, run.ownKeys, run.programs,
            run.batches,
        ]
        let final = finalName(of: name)
        return paths.contains("/" + final) || copyNames.contains(final) || final != name && isNameOfKeptRun(final)
    }

    private static func isOwn(_ name: String, in folder: String) -> Bool {
        namesInSharedFolder(folder).flatMap { finalName(of: name).wholeMatch(of: $0) } != nil
    }

    /// What a run writes to those of its folders in which people put files too. Nil for other folders.
    private static func namesInSharedFolder(_ name: String) -> Regex<Substring>? {
        let run = RunFolderLayout("")
        return switch "/" + name {
        case run.samples: /(?:step-\d+|teacher|student|points|data|nearest)\.png/
        case run.logs: /coordinator\.log|launch-\d+/
        case run.checkpoints, run.tensorBoard: try? Regex(RunStage.allCases.map(\.rawValue).joined(separator: "|"))
        case run.texts: /batch-\d+\.safetensors|checksums/
        case run.cache: /[0-9a-f]{64}/
        default: nil
        }
    }

    private static func isNameOfKeptRun(_ name: String) -> Bool {
        name.wholeMatch(of: /(?:teacher|student)-\d+(?:-\d+)?/) != nil
    }

    /// The name that a temporary file of ``AtomicFile`` was to get; any other name as it is.
    private static func finalName(of name: String) -> String {
        name.wholeMatch(of: /\.(.+)\.\d+/).map { String($0.1) } ?? name
    }

    /// Empty if the file cannot be read.
    private static func start(of file: String) -> String {
        String(decoding: (try? FileHandle(forReadingAtPath: file)?.read(upToCount: 1 << 20)) ?? Data(), as: UTF8.self)
    }
}

extension RunFolderLayout {
    /// Throws if ``setAside()`` would touch somebody's files, or a live run.
    func checkCanSetAside() throws {
        try RunLock.checkIsFree(path: RunFolderLayout(previous).lock)
        try RunFolderLayout(previous).checkHoldsNothingInTheWay()
    }

    /// Moves the run to `previous`, and removes the run that was there. Call this with the lock.
    ///
    /// Both folders have a `run.yaml` as long as they have other files of a run, so a fresh start can follow an interrupted one.
    func setAside() throws {
        let (entries, earlier) = (ownEntriesWithKeptRuns, RunFolderLayout(previous))
        guard !entries.isEmpty else { return }
        try checkCanSetAside()
        try earlier.remove([Self.lockName] + earlier.ownEntriesWithKeptRuns)
        try DurableFolder.create(previous)
        if DurableFolder.isFile(configuration) { try AtomicFile.copy(configuration, to: earlier.configuration) }
        for entry in entries where entry != Self.configurationName {
            let target = "\(previous)/\(entry)"
            try DurableFolder.create(target.parentFolder)
            do {
                try FileManager.default.moveItem(atPath: "\(path)/\(entry)", toPath: target)
            } catch {
                throw RunFolderError.unusable(folder: path, reason: "\(entry): \(error.localizedDescription)")
            }
        }
        try remove(entries)
    }

    /// Removes entries, and the folders above them that are empty then.
    func remove(_ entries: [String]) throws(CheckpointError) {
        for entry in entries {
            try AtomicFile.remove("\(path)/\(entry)")
            var folder = entry.parentFolder
            while folder != ".", rmdir("\(path)/\(folder)") == 0 { folder = folder.parentFolder }
        }
    }
}
