import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation
import Glibc

/// What the launch monitor records once mpirun runs, so that a later coordinator can take over the launch.
struct LaunchRecord: Codable, Sendable {
    var monitor: ProcessIdentity
    /// mpirun's process group.
    var processGroup: pid_t
    /// The order that the monitor carries out.
    var order: LaunchOrder

    static func path(inLogs folder: String) -> String { "\(folder)/launch.json" }
    /// The path of a note about a connection that failed between the ranks.
    static func connectionPath(inLogs folder: String) -> String { "\(folder)/connection-failed.json" }
    /// The path of the record of the launch's end, a ``LaunchEnd``.
    static func endPath(inLogs folder: String) -> String { "\(folder)/launch-end.json" }
}

/// The launch that a monitor is to start.
struct LaunchOrder: Codable, Equatable, Sendable {
    var launchNumber: Int
    var placement: RankPlacement
    /// The coordinator's endpoint, which the ranks were told.
    var endpoint: String
    /// The mpirun program and its arguments.
    var command: [String]
    /// The mark in the environment of every process of the launch on this machine.
    var mark: String
    /// Folders that only this launch uses, for mpirun's sessions and shared memory. They are removed when it has ended.
    var scratchFolders: [String]
    /// True if the command is rank 0 itself, and not mpirun.
    var isRankZero: Bool?
}

/// How a launch ended.
struct LaunchEnd: Codable, Equatable, Sendable {
    /// How mpirun ended; nil if it could not be started.
    var processEnd: Supervisor.ProcessEnd?
    /// Which rank mpirun found ended, and the last error any rank reported.
    var detail: String
    /// The rank or host that mpirun blames.
    var culprit: Supervisor.Culprit
}

/// A JSON file. Readers find it complete or not at all.
enum RecordFile {
    static func read<Value: Decodable>(_ type: Value.Type, at path: String) -> Value? {
        FileManager.default.contents(atPath: path).flatMap { try? JSONDecoder().decode(type, from: $0) }
    }

    static func write(_ value: some Encodable, to path: String) throws {
        try AtomicFile.write([UInt8](WireFormat.encode(value)), to: path)
    }
}

/// The processes of a launch on this machine. A mark in their environment identifies them, whoever started them.
enum MarkedProcesses {
    /// Kills them, and those they start meanwhile, until none is left. The kernel may hold a process, for example
    /// because a file server does not answer. This waits for it, and calls `waiting` once.
    static func end(mark: String, waiting: (pid_t) -> Void = { _ in }) {
        var pauseMilliseconds = 5
        while let process = kill(mark: mark) {
            usleep(UInt32(1000 * pauseMilliseconds))
            if pauseMilliseconds >= 1000 { continue }
            pauseMilliseconds *= 2
            if pauseMilliseconds >= 1000 { waiting(process) }
        }
    }

    /// Kills those that there are, and returns one of them; nil if there was none.
    @discardableResult
    static func kill(mark: String) -> pid_t? {
        let marked = living(mark: mark)
        for process in marked {
            Glibc.kill(process, SIGKILL)
            // If this process has become their parent, it must reap them.
            waitpid(process, nil, WNOHANG)
        }
        return marked.first
    }

    private static func living(mark: String) -> [pid_t] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
        return names.compactMap { pid_t($0) }.filter { process in
            guard process != getpid(),
                let environment = FileManager.default.contents(atPath: "/proc/\(process)/environ"),
                environment.split(separator: 0).contains(where: { $0.elementsEqual(mark.utf8) })
            else { return false }
            return ProcessIdentity(pid: process) != nil
        }
    }
}

/// The launch that a killed coordinator has left running.
enum EarlierLaunch {
    /// The endpoint that the ranks of the last launch know, if its coordinator never saw it end. A coordinator that
    /// listens there can take over the launch. Call this before taking the run folder.
    static func endpoint(in layout: RunFolderLayout) -> String? { record(in: layout)?.order.endpoint }

    /// Returns the last launch if this coordinator can take it over. For this it must listen where the ranks look for
    /// it, and it must be one that would start them in the same way. Ends any other launch.
    ///
    /// Also ends a launch that was asked to stop, unless `finishesStop`. A user who continues the run does not want it
    /// to stop. Call this while holding the run folder's lock, which proves that the earlier coordinator is dead.
    static func adoptable(
        in layout: RunFolderLayout, reachedAt endpoint: String, plan: LaunchPlan, journal: Journal, finishesStop: Bool
    ) throws -> LaunchRecord? {
        guard let record = record(in: layout) else { return nil }
        let logs = layout.logs(ofLaunch: record.order.launchNumber)
        let hasEnd = FileManager.default.fileExists(atPath: LaunchRecord.endPath(inLogs: logs))
        let last = try journal.launches().last
        if last?.launchNumber == record.order.launchNumber, last?.endedUTC == nil, record.monitor.isAlive || hasEnd,
            record.order.endpoint == endpoint, plan.wouldOrder(record.order),
            try finishesStop
                || journal.liveLaunch(record.order.launchNumber, on: record.order.placement).stopCause == nil
        {
            return record
        }
        end(record)
        return nil
    }

    /// Ends the last launch if it lives. Call this only if no coordinator owns the run folder.
    static func end(in layout: RunFolderLayout) { if let record = record(in: layout) { end(record) } }

    private static func end(_ record: LaunchRecord) {
        if record.monitor.isAlive { kill(record.monitor.pid, SIGKILL) }
        MarkedProcesses.end(mark: record.order.mark) { process in
            tell("process \(process) of the previous launch was killed; waiting for its end")
        }
        LaunchMonitor.remove(record.order.scratchFolders)
    }

    /// The record of the launch that `coordinator.json` names. Waits up to two seconds for a monitor that
    /// has just been started.
    private static func record(in layout: RunFolderLayout) -> LaunchRecord? {
        guard let address = layout.recordedCoordinator, address.isOnThisMachine, address.launchNumber > 0 else {
            return nil
        }
        let logs = layout.logs(ofLaunch: address.launchNumber)
        for _ in 0..<100 {
            if let record = RecordFile.read(LaunchRecord.self, at: LaunchRecord.path(inLogs: logs)) { return record }
            if RecordFile.read(LaunchEnd.self, at: LaunchRecord.endPath(inLogs: logs)) != nil { return nil }
            usleep(20_000)
        }
        return nil
    }
}
