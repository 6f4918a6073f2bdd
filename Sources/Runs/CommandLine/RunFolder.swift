package import DMDCoordination
import DMDFiles
import Foundation

/// A run folder, as named on the command line.
package struct RunFolder: Sendable {
    /// The folder, relative to the working directory unless it begins with a slash.
    package let path: String

    /// The folder of all runs whose configuration does not name another.
    package static let parent = "runs"

    /// The run in the folder `path`, which need not exist.
    package init(path: String) { self.path = path }

    /// The run that `argument` names: a run folder or a configuration file. Without an argument it is the only live
    /// run.
    package init(argument: String?) throws { self = try argument.map(Self.named) ?? Self.onlyLiveRun() }

    /// Like `init(argument:)`. But if no run is live, it is the run that last wrote to its journal.
    package init(argumentOrLatest argument: String?) throws {
        guard argument == nil, !Self.all.contains(where: { $0.liveCoordinator != nil }) else {
            try self.init(argument: argument)
            return
        }
        guard let latest = Self.latest else {
            throw CommandFailure(
                .unavailable,
                "no run under \(Self.parent)/; wait if one is just starting, start one with dmd2 run CONFIG, or name a run's folder"
            )
        }
        self = latest
    }

    private static func named(_ argument: String) throws -> RunFolder {
        guard
            FileManager.default.fileExists(atPath: argument)
                || Installation.configurations.contains(where: { $0.name == argument })
        else {
            throw CommandFailure(.inputMissing, "\(argument): there is no such file or folder")
        }
        return RunFolder(
            path: DurableFolder.isFolder(argument) ? argument : try RunSettings.load(path: argument).run.folder)
    }

    private static var latest: RunFolder? {
        let written = all.compactMap { folder -> (folder: RunFolder, date: Date)? in
            let attributes = try? FileManager.default.attributesOfItem(atPath: folder.layout.journal)
            return (attributes?[.modificationDate] as? Date).map { (folder, $0) }
        }
        return written.max { $0.date < $1.date }?.folder
    }

    private static func onlyLiveRun() throws -> RunFolder {
        let live = all.filter { $0.liveCoordinator != nil }
        guard let run = live.first else {
            throw CommandFailure(
                .unavailable,
                "no live run under \(parent)/; wait if one is just starting, start one with dmd2 run CONFIG, or name a run"
            )
        }
        guard live.count == 1 else {
            let names = live.map(\.path).joined(separator: ", ")
            throw CommandFailure(.usage, "several runs are live; name one of \(names)")
        }
        return run
    }

    package static var all: [RunFolder] {
        DurableFolder.sortedNames(in: parent).map { RunFolder(path: "\(parent)/\($0)") }
    }

    package var layout: RunFolderLayout { RunFolderLayout(path) }

    /// The coordinator of this run, if it lives. A coordinator holds the lock of its run as long as it lives. If it runs on this
    /// machine, its process must be there too.
    package var liveCoordinator: CoordinatorAddress? {
        guard let address = layout.recordedCoordinator, isLocked, !address.isOnThisMachine || isAlive(address.pid)
        else {
            return nil
        }
        return address
    }

    /// True if the run has a coordinator, or gets one within five seconds.
    ///
    /// A coordinator that was killed leaves its address behind, and `dmd2 run` replaces it at once.
    package func isStillLive() async throws -> Bool {
        for _ in 0..<50 {
            if liveCoordinator != nil { return true }
            guard FileManager.default.fileExists(atPath: layout.coordinatorAddress) else { return false }
            try await Task.sleep(for: .milliseconds(100))
        }
        return false
    }

    /// A process of another user cannot be signalled, but it lives. One that has ended and waits for its parent can be
    /// signalled, but does not live.
    private func isAlive(_ process: pid_t) -> Bool {
        kill(process, 0) == 0 ? ProcessIdentity(pid: process) != nil : errno == EPERM
    }

    private var isLocked: Bool { (try? RunLock.checkIsFree(path: layout.lock)) == nil }
}

extension RunFolder {
    /// The journal of the run, for reading. Throws a `CommandFailure` if it does not exist yet.
    package func journal() throws -> Journal {
        guard FileManager.default.fileExists(atPath: layout.journal) else {
            throw CommandFailure(.inputMissing, "\(layout.journal): no such file, so \(path) has no run")
        }
        return try Journal.reading(path: layout.journal)
    }
}
