import ArgumentParser
import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation
import Subprocess
import SystemPackage

/// Stays with one launch from its start to its end, even if the coordinator dies. It starts mpirun, sorts its output,
/// writes down how it ended and removes its leftovers.
struct LaunchMonitor: Sendable {
    let order: LaunchOrder
    let logFolder: String

    /// Runs the launch to its end.
    func run() async throws {
        // Ranks may outlive mpirun.
        Orphans.adopt()
        var end = LaunchEnd(detail: "", culprit: .init())
        do {
            let output = try RankOutput(folder: logFolder, hosts: Set(hosts))
            for folder in order.scratchFolders { try DurableFolder.create(folder, mode: 0o700) }
            let memoryKills = ControlGroups().memoryKills
            let processEnd = try await launch(output)
            let report = output.report
            // mpirun's code for a program that it cannot start looks like that of a signal. The shell's code is 127.
            end.processEnd = report.obstacle != nil ? nil : report.isProgramMissing ? .exited(code: 127) : processEnd
            end.detail = report.obstacle ?? report.words
            end.culprit = report.culprit
            if report.isDaemonMissing, end.culprit.host == nil,
                let found = HostProbe(hosts: hosts, mpirun: order.command[0]).firstUnusable()
            {
                (end.culprit.host, end.detail) = found
            }
            if [.exited(code: 128 + SIGKILL), .signalled(number: SIGKILL)].contains(end.processEnd),
                let reason = ControlGroups().memoryKill(since: memoryKills)
            {
                end.detail += end.detail.isEmpty ? reason : "; \(reason)"
            }
        } catch let error as CheckpointError {
            end.detail = error.description
        } catch {
            end.detail = "cannot start \(order.command[0]): \(error)"
        }
        MarkedProcesses.end(mark: order.mark)
        Self.remove(order.scratchFolders)
        try RecordFile.write(end, to: LaunchRecord.endPath(inLogs: logFolder))
    }

    private var hosts: [String] { order.placement.hosts.map(\.name) }

    static func remove(_ folders: [String]) {
        for folder in folders { try? FileManager.default.removeItem(atPath: folder) }
    }

    private func launch(_ output: RankOutput) async throws -> Supervisor.ProcessEnd {
        var options = PlatformOptions()
        options.processGroupID = 0
        guard access(order.command[0], X_OK) == 0 else { throw Errno(rawValue: errno) }
        // mpirun would end its ranks at a signal that all processes of the run get, before they have saved.
        let command = TerminationSignals.command(order.command, blocking: TerminationSignals.numbers)
        let status = try await Subprocess.run(
            .path(FilePath(command[0])), arguments: Arguments(Array(command.dropFirst())),
            environment: .inherit.updating(environment), platformOptions: options, input: .none, output: .sequence,
            error: .combinedWithOutput
        ) { execution in
            if let monitor = ProcessIdentity(pid: getpid()) {
                try RecordFile.write(
                    LaunchRecord(monitor: monitor, processGroup: execution.processIdentifier.value, order: order),
                    to: LaunchRecord.path(inLogs: logFolder))
            }
            var isConnected = true
            for try await line in execution.standardOutput.strings(bufferingPolicy: .unbounded) {
                if order.isRankZero == true { output.take(line, ofRank: 0, isError: true) } else { output.take(line) }
                guard isConnected, let problem = output.report.networkProblem else { continue }
                isConnected = false
                try? RecordFile.write(
                    MPINetwork.explanation(of: problem, hosts: hosts),
                    to: LaunchRecord.connectionPath(inLogs: logFolder))
            }
        }.terminationStatus
        switch status {
        case .exited(let code): return .exited(code: code)
        case .signaled(let number): return .signalled(number: number)
        }
    }

    /// Each launch has its own folders for mpirun's sessions and the ranks' shared memory. A launch that is killed
    /// leaves them behind.
    private var environment: [Environment.Key: String?] {
        let parts = order.mark.split(separator: "=", maxSplits: 1).map(String.init)
        var variables: [Environment.Key: String?] = [Environment.Key(stringLiteral: parts[0]): parts[1]]
        if let sessions = order.scratchFolders.first { variables["TMPDIR"] = sessions }
        if order.scratchFolders.count > 1 {
            variables["OMPI_MCA_btl_vader_backing_directory"] = order.scratchFolders[1]
        }
        let network = MPINetwork.variables(mpirun: order.command[0], hosts: hosts)
        for (name, value) in network { variables[Environment.Key(stringLiteral: name)] = value }
        return variables
    }
}

/// `dmd2-coordinator launch`: the launch monitor. Only the coordinator starts it.
struct MonitorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "launch", abstract: "Monitor one launch of the workers.", shouldDisplay: false)

    @Option(help: "A file with the launch's order; its folder takes the logs.")
    var order: String

    func run() throws {
        guard let content = RecordFile.read(LaunchOrder.self, at: order) else {
            throw CommandFailure(.inputMissing, "\(order) does not have the order of a launch")
        }
        // The coordinator decides when the launch ends, also if all processes get a signal.
        TerminationSignals.ignore()
        let monitor = LaunchMonitor(
            order: content, logFolder: URL(fileURLWithPath: order).deletingLastPathComponent().path)
        let isOver = DispatchSemaphore(value: 0)
        Task.detached {
            do { try await monitor.run() } catch { CoordinatorCommand.end(with: error) }
            isOver.signal()
        }
        isOver.wait()
    }
}
