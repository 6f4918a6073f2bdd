package import DMDCoordination
package import DMDFiles
import DMDMigrations
import Foundation

/// A run folder that this process owns until the value goes away: locked, and made with this configuration.
package final class OwnedRunFolder {
    package let layout: RunFolderLayout
    private let lock: RunLock
    private let retention: RetentionPolicy
    /// The settings of a run that continues, until they are in `run.yaml`.
    private var unrecordedSettings: String?

    /// The checkpoints of one stage, with the policy that says which ones stay. Their files are in the run folder, or
    /// on the machines of the ranks.
    package func checkpoints(of stage: String, onNodes: Bool) -> CheckpointStore {
        onNodes ? layout.nodeCheckpoints(of: stage) : layout.checkpoints(of: stage, retention: retention)
    }

    /// Takes a run folder, creating it if it is missing. Only `readers` can then read the run's files.
    ///
    /// With `fresh`, the files of an earlier run are moved to `previous` inside the folder. Otherwise that run must
    /// have the same settings, as far as they decide what is computed. Throws `CheckpointError.locked` if a live run
    /// owns the folder, and `RunFolderError` if it has other settings, or files of the user that are in the way.
    package convenience init(configuration: some RunnableConfiguration, fresh: Bool, readers: Readers = .everybody)
        throws
    {
        try self.init(locking: configuration.run.folder, configuration.checkpoints.retention, readers)
        if !fresh { try Self.checkSettings(configuration) }
        try begin(configuration.recordedYAML, configuration.run, choices: nil, fresh: fresh, readers)
    }

    /// The same for a configuration that the worker has checked, without the lock. Throws if the folder has changed since, or
    /// if a run continues that did not begin with these `choices`. `endEarlierLaunch` is called before a run is set aside.
    package convenience init(
        _ settings: RunSettings, _ check: RunCheck, choices: RunChoices?, fresh: Bool, endEarlierLaunch: () -> Void
    ) throws {
        try self.init(locking: settings.run.folder, settings.checkpoints.retention, check.readers)
        let continues = !fresh && DurableFolder.isFile(layout.configuration)
        guard layout.revision == check.folderRevision, !continues || choices == nil || choices == RunChoices(in: layout)
        else { throw RunFolderError.overtaken(folder: layout.path) }
        if fresh { endEarlierLaunch() }
        try begin(check.configuration, settings.run, choices: continues ? nil : choices, fresh: fresh, check.readers)
    }

    private init(locking path: String, _ retention: RetentionPolicy, _ readers: Readers) throws {
        layout = RunFolderLayout(path)
        self.retention = retention
        try layout.checkHoldsNothingInTheWay()
        try DurableFolder.create(path, mode: 0o777 & ~readers.deniedMode)
        lock = try RunLock(path: layout.lock)
    }

    /// A new run records its settings at once, so that no other run takes the folder. One that continues may fail to
    /// start, and must then leave the file as it is.
    private func begin(_ settings: String, _ run: RunIdentity, choices: RunChoices?, fresh: Bool, _ readers: Readers)
        throws
    {
        // The folder may be the user's, so its own permissions stay.
        func limitReaders() {
            for entry in layout.ownEntriesWithKeptRuns + [RunFolderLayout.lockName] {
                readers.limit("\(layout.path)/\(entry)")
            }
        }
        if fresh {
            limitReaders()
            try layout.setAside()
            readers.limit(RunFolderLayout(layout.previous).configuration)
            try BatchJob()?.noteBeginning(layout)
        } else {
            try dropTornJournal()
        }
        try choices?.write(to: layout)
        unrecordedSettings = settings
        if !layout.holdsRun { try recordSettings() }
        limitReaders()
    }

    /// The folder may be a copy of a live run. If its journal was copied in the middle of a change, a new one begins, because the
    /// checkpoints do not need it.
    private func dropTornJournal() throws(CheckpointError) {
        let isCopyOfLiveRun =
            FileManager.default.fileExists(atPath: layout.coordinatorAddress) && layout.recordedCoordinator == nil
        guard isCopyOfLiveRun else { return }
        if FileManager.default.fileExists(atPath: layout.journal), !Journal.isSound(path: layout.journal) {
            try AtomicFile.remove(layout.journal)
            try AtomicFile.remove(layout.journal + "-journal")
            StandardError.write(
                line: "\(layout.journal) was damaged when the folder was copied; a new one begins")
        }
        try AtomicFile.remove(layout.coordinatorAddress)
    }

    /// Writes the run's settings to `run.yaml`, if they are not there yet. Call this as soon as the run works.
    package func recordSettings() throws(CheckpointError) {
        guard let settings = unrecordedSettings else { return }
        try AtomicFile.write(settings, to: layout.configuration)
        unrecordedSettings = nil
    }

    /// Throws the same errors as taking the folder if another run owns it or it has other settings. Also throws if a
    /// later version of the program wrote to it. Changes nothing.
    ///
    /// Programs call this first, then look for everything else that may be missing, and take the folder last. So a run
    /// that cannot begin leaves no files.
    package static func checkAvailability(configuration: some RunnableConfiguration, fresh: Bool) throws {
        let layout = RunFolderLayout(configuration.run.folder)
        try checkIsFree(layout, fresh: fresh)
        if fresh { return }
        try checkSettings(configuration)
        for store in RunStage.allCases.flatMap(layout.stores(of:)) { try store.checkVersion() }
        if FileManager.default.fileExists(atPath: layout.journal) { _ = try Journal.reading(path: layout.journal) }
    }

    /// The part of this check that needs no configuration.
    package static func checkIsFree(_ layout: RunFolderLayout, fresh: Bool) throws {
        try layout.checkHoldsNothingInTheWay()
        try RunLock.checkIsFree(path: layout.lock)
        if fresh, !layout.ownEntries.isEmpty { try layout.checkCanSetAside() }
    }

    private static func checkSettings<Configuration: RunnableConfiguration>(_ configuration: Configuration) throws {
        let layout = RunFolderLayout(configuration.run.folder)
        guard layout.holdsRun else { return }
        let earlier = try Configuration.loadRecorded(inRunFolder: layout.path)
        let unchanged = try configuration.unchangedFiles(since: earlier)
        let refused = configuration.differences(from: earlier)
            .filter { !unchanged.contains($0.key) && !layout.allows($0) }
        guard refused.isEmpty else {
            let canKeepTeacher = refused.allSatisfy { $0.binding.isAfterTeacher }
            throw RunFolderError.otherSettings(
                folder: layout.path, differences: refused.map(\.description),
                hasTeacher: canKeepTeacher && layout.savedUpdates(of: .teacher) > 0)
        }
    }
}

extension RunFolderLayout {
    /// True if the run here can continue with a changed setting.
    fileprivate func allows(_ difference: ConfigurationDifference) -> Bool {
        switch difference.binding {
        case .never: true
        case .start: false
        case .stage(let stage): !hasSaved(stage)
        }
    }
}

extension SettingBinding {
    /// True if a teacher that is trained already stays the same whatever the setting says.
    fileprivate var isAfterTeacher: Bool {
        switch self {
        case .stage(let stage): !stage.isAtMost(.teacher)
        case .never, .start: false
        }
    }
}

extension CheckpointError: ErrorWithExitStatus {
    package var exitStatus: ExitStatus {
        switch self {
        case .locked, .noLocks, .newer, .system, .noSpace: .runFolderUnusable
        case .damaged, .notFinite, .mismatch, .incomplete, .notDownloaded: .badData
        case .unknownStep, .noAverage: .inputMissing
        case .superseded: .stoppedResumable
        }
    }
}
