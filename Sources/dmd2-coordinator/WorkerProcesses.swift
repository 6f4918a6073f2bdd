import DMDCoordination
import DMDRuns
import Foundation
import Glibc
import Subprocess
import SystemPackage

/// Starts launches, and watches them through the files of their monitors. Each launch has a monitor, which can live
/// longer than this process. Threading: one thread.
final class WorkerProcesses {
    private let plan: LaunchPlan
    private let endpoint: String
    private let layout: RunFolderLayout
    private let inbox: Inbox
    private var current: Current?

    private struct Current {
        var launchNumber: Int
        var logs: String
        var record: LaunchRecord?
        /// mpirun and its monitor, once they are known.
        var watched: [WatchedProcess] = []
        var lookedAt = 0.0
        var hasConnectionFailed = false

        mutating func begin(_ record: LaunchRecord) {
            self.record = record
            let mpirun = ProcessIdentity(pid: record.processGroup)
            watched =
                [WatchedProcess("the launch monitor", record.monitor)]
                + (mpirun.map { [WatchedProcess("mpirun", $0)] } ?? [])
        }
    }

    /// Launches whose ranks connect to an endpoint. Events of a launch are posted to the inbox.
    init(plan: LaunchPlan, endpoint: String, layout: RunFolderLayout, inbox: Inbox) {
        (self.plan, self.endpoint, self.layout, self.inbox) = (plan, endpoint, layout, inbox)
    }

    /// The process group of the current launch's mpirun; 0 without a launch.
    var processGroup: pid_t { current?.record?.processGroup ?? 0 }

    /// Starts a launch and returns at once.
    func launch(launchNumber: Int, on placement: RankPlacement, isRestart: Bool) {
        let logs = layout.logs(ofLaunch: launchNumber)
        current = Current(launchNumber: launchNumber, logs: logs)
        let order = plan.order(launchNumber: launchNumber, on: placement, endpoint: endpoint)
        do {
            try FileManager.default.createDirectory(atPath: logs, withIntermediateDirectories: true)
            try RecordFile.write(order, to: "\(logs)/launch-order.json")
        } catch {
            inbox.post(.launchImpossible(.runFolderUnusable, reason: "\(logs): \(error)"))
            return
        }
        let variables = plan.environment(
            endpoint: endpoint, launchNumber: launchNumber, on: placement, isRestart: isRestart)
        let (inbox, monitor) = (self.inbox, plan.monitor)
        Task.detached {
            var options = PlatformOptions()
            // The launch gets its own session, so that a signal such as Ctrl-C ends only this program.
            options.createSession = true
            do {
                let status = try await Subprocess.run(
                    .path(FilePath(monitor)),
                    arguments: ["launch", "--order", "\(logs)/launch-order.json"],
                    environment: .inherit.updating(
                        Dictionary(
                            uniqueKeysWithValues: variables.map { (Environment.Key(stringLiteral: $0.key), $0.value) })),
                    platformOptions: options, input: .none, output: .discarded, error: .discarded
                ).terminationStatus
                // If the monitor wrote no file, we would wait forever.
                let files = [LaunchRecord.path(inLogs: logs), LaunchRecord.endPath(inLogs: logs)]
                guard files.allSatisfy({ access($0, F_OK) != 0 }) else { return }
                inbox.post(
                    .processesEnded(
                        launchNumber: launchNumber, .unseen, detail: "\(status) before it had started mpirun"))
            } catch {
                inbox.post(.launchImpossible(.unavailable, reason: "cannot start a launch: \(error)"))
            }
        }
    }

    /// Goes on with a launch that another coordinator began.
    func adopt(_ record: LaunchRecord) {
        var launch = Current(
            launchNumber: record.order.launchNumber, logs: layout.logs(ofLaunch: record.order.launchNumber))
        launch.begin(record)
        current = launch
    }

    /// Checks the launch, and wakes its processes if a signal has stopped them. True if this is the first time that it
    /// finds mpirun.
    func look(at now: Double) -> Bool {
        guard var launch = current else { return false }
        // The monitor writes how the launch ended, and then ends. This check is frequent, so it uses the cheapest
        // system call. If another process has got the monitor's number, the next full check notices it.
        let isKept = launch.record.map { Glibc.kill($0.monitor.pid, 0) == 0 } ?? false
        guard !isKept || now - launch.lookedAt >= WatchedProcess.lookSeconds else { return false }
        launch.lookedAt = now
        let endPath = LaunchRecord.endPath(inLogs: launch.logs)
        if access(endPath, F_OK) == 0, let end = RecordFile.read(LaunchEnd.self, at: endPath) {
            current = nil
            report(end, of: launch)
            return false
        }
        defer { if current != nil { current = launch } }
        guard let record = launch.record else {
            guard let record = RecordFile.read(LaunchRecord.self, at: LaunchRecord.path(inLogs: launch.logs)) else {
                return false
            }
            launch.begin(record)
            return true
        }
        if !launch.hasConnectionFailed,
            let reason = RecordFile.read(String.self, at: LaunchRecord.connectionPath(inLogs: launch.logs))
        {
            launch.hasConnectionFailed = true
            inbox.post(.connectionFailed(launchNumber: launch.launchNumber, reason: reason))
        }
        for index in launch.watched.indices {
            guard let seconds = launch.watched[index].look(at: now) else { continue }
            inbox.post(.woken(launch.watched[index].name, stoppedSeconds: seconds))
        }
        // If the kernel still holds one of them, the next check tries again.
        if !record.monitor.isAlive, access(endPath, F_OK) != 0, MarkedProcesses.kill(mark: record.order.mark) == nil {
            current = nil
            LaunchMonitor.remove(record.order.scratchFolders)
            report(LaunchEnd(processEnd: .unseen, detail: "", culprit: .init()), of: launch)
        }
        return false
    }

    /// Kills mpirun and the ranks on this machine. The daemons on others lose their connection, and end their ranks.
    func kill(launchNumber: Int) {
        guard let current, current.launchNumber == launchNumber, let record = current.record else { return }
        Glibc.kill(-record.processGroup, SIGKILL)
        MarkedProcesses.kill(mark: record.order.mark)
    }

    private func report(_ end: LaunchEnd, of launch: Current) {
        guard let processEnd = end.processEnd else {
            inbox.post(.launchImpossible(.unavailable, reason: end.detail))
            return
        }
        inbox.post(
            .processesEnded(launchNumber: launch.launchNumber, processEnd, detail: end.detail, culprit: end.culprit))
    }
}
