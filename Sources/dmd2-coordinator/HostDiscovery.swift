import DMDCoordination
import DMDFiles
import DMDRuns
import Foundation
import Glibc
import Synchronization

/// Finds the hosts that a run may use: the union of a host file, a discovery script and, where neither is given, the
/// nodes of a Slurm job.
struct HostDiscovery: Sendable {
    private let hostFile: String
    private let script: DiscoveryScript?

    /// How often the hosts are looked up, seconds.
    private static let pollSeconds = 1.0

    /// Nil if the run has this machine only.
    init?(_ settings: LaunchConfiguration) {
        hostFile = settings.hostFile
        script = settings.discoveryScript.isEmpty ? nil : DiscoveryScript(settings.discoveryScript)
        guard settings.findsHosts() else { return nil }
    }

    /// The hosts there are now. Throws a `CommandFailure` that says which list cannot be read.
    func find() throws -> [HostSlots] {
        var hosts: [HostSlots] = []
        if !hostFile.isEmpty { hosts += try HostFile(hostFile).hosts() }
        if let script { hosts += try script.hosts() }
        guard hostFile.isEmpty, script == nil else { return hosts }
        return try BatchJob.slurmHosts()
    }

    /// Looks up the hosts regularly on a thread of its own, and posts the results.
    func watch(_ inbox: Inbox, leavingOut lost: LostHosts) {
        Thread.detachNewThread {
            while true {
                Thread.sleep(forTimeInterval: Self.pollSeconds)
                do { inbox.post(.hostsFound(lost.removed(from: try find()))) } catch {
                    inbox.post(.hostsUnknown(reason: "\(error)"))
                }
            }
        }
    }

    /// Ends a running script, because nobody waits for its answer any more.
    func stop() { script?.end() }
}

/// Keeps a lost host out of the list until it answers again. To try it in a launch would interrupt all ranks. Threading: free.
final class LostHosts: Sendable {
    private struct State {
        /// How often each host was lost, and after which of these losses it has answered.
        var losses: [String: Int] = [:], answered: [String: Int] = [:]
        var beingAsked: Set<String> = []
    }

    private let mpirun: MPIProgram?
    private let state = Mutex(State())
    private static let pauseSeconds = 10.0

    init(mpirun: MPIProgram?) { self.mpirun = mpirun }

    func note(_ losses: [String: Int]) { state.withLock { $0.losses = losses } }

    /// The list without the lost hosts. Those that it had are asked in the background.
    func removed(from hosts: [HostSlots]) -> [HostSlots] {
        state.withLock { state in
            hosts.filter { host in
                guard let loss = state.losses[host.name], loss != state.answered[host.name] else { return true }
                if state.beingAsked.insert(host.name).inserted {
                    Thread.detachNewThread { self.ask(host.name, after: loss) }
                }
                return false
            }
        }
    }

    private func ask(_ host: String, after loss: Int) {
        if mpirun?.reaches(host) == true {
            state.withLock { $0.answered[host] = loss }
        } else {
            Thread.sleep(forTimeInterval: Self.pauseSeconds)
        }
        state.withLock { _ = $0.beingAsked.remove(host) }
    }
}

/// `launch.discoveryScript`, which prints the hosts of the run. Threading: free.
final class DiscoveryScript: Sendable {
    private let path: String
    private let running = Mutex<pid_t?>(nil)

    /// How long it may take, seconds.
    private static let limitSeconds = 30
    /// The exit code of `timeout` if the program took longer. If it had to use SIGKILL, it ends by SIGKILL itself.
    private static let tooLongCode: Int32 = 124

    init(_ path: String) { self.path = path }

    /// Runs it and reads its answer. Throws a `CommandFailure` if the program fails or its answer is not a list of
    /// hosts.
    func hosts() throws -> [HostSlots] {
        let answer = try output()
        do {
            return try HostFile.hosts(in: answer)
        } catch {
            throw failure(.badConfiguration, "printed \(error)")
        }
    }

    /// Ends it if it runs.
    func end() {
        // `timeout` passes the signal on to all that the script has started.
        running.withLock { if let process = $0 { kill(process, SIGTERM) } }
    }

    private func output() throws -> Data {
        guard access(path, X_OK) == 0 else {
            throw failure(.inputMissing, "cannot be started: \(systemErrorText()); name an executable program")
        }
        let process = Process()
        let output = Pipe()
        // A script may hang in a program that it has started, which holds the pipe. `timeout` puts both into a process
        // group and ends that.
        process.executableURL = URL(fileURLWithPath: "/usr/bin/timeout")
        process.arguments = ["--kill-after=1", "\(Self.limitSeconds)", path.contains("/") ? path : "./\(path)"]
        process.standardInput = FileHandle.nullDevice
        process.standardOutput = output
        do {
            try process.run()
        } catch {
            throw failure(.unavailable, "cannot be started by /usr/bin/timeout: \(error.localizedDescription)")
        }
        running.withLock { $0 = process.processIdentifier }
        let answer = output.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        running.withLock { $0 = nil }
        let (reason, code) = (process.terminationReason, process.terminationStatus)
        if reason == .exit ? code == Self.tooLongCode : code == SIGKILL {
            throw failure(.unavailable, "has not ended within \(Self.limitSeconds) s")
        }
        guard reason == .exit, code == 0 else {
            throw failure(.unavailable, "ended with code \(code); it must print lines NAME:SLOTS and end with 0")
        }
        return answer
    }

    private func failure(_ status: ExitStatus, _ what: String) -> CommandFailure {
        CommandFailure(status, "launch.discoveryScript: \(path) \(what)")
    }
}

/// Asks the machines of a launch which of them cannot be used. mpirun often says only that one of them cannot.
struct HostProbe {
    /// The machines in the launch.
    let hosts: [String]
    /// The mpirun program. Its daemon lies beside it, on all machines.
    let mpirun: String

    private static let connectSeconds = 10
    /// The exit codes of a shell that cannot start a program, and of ssh. The daemon's own code for `--help` is
    /// another.
    private static let failures: Set<Int32> = [126, 127, 255]

    /// Returns the first other machine on which ssh cannot start Open MPI's daemon, and the reason. Nil if there is
    /// none, or if mpirun reaches the machines in another way than by ssh.
    func firstUnusable() -> (host: String, reason: String)? {
        let environment = ProcessInfo.processInfo.environment
        guard ["SLURM_JOBID", "OMPI_MCA_plm", "OMPI_MCA_plm_rsh_agent"].allSatisfy({ environment[$0] == nil }),
            let ssh = MPIProgram.findProgram("ssh")
        else { return nil }
        let daemon = MPIProgram.findProgram(mpirun.parentFolder + "/prted") ?? mpirun.parentFolder + "/orted"
        let calls = hosts.filter { !ThisMachine.answers(to: $0) }.compactMap { host -> (String, Process, Pipe)? in
            let (process, errors) = (Process(), Pipe())
            process.executableURL = URL(fileURLWithPath: ssh)
            let options = ["BatchMode=yes", "ConnectTimeout=\(Self.connectSeconds)"].flatMap { ["-o", $0] }
            process.arguments = ["-n", "-x"] + options + [host, daemon, "--help"]
            process.standardOutput = FileHandle.nullDevice
            process.standardError = errors
            return (try? process.run()) == nil ? nil : (host, process, errors)
        }
        let outcomes = calls.map { host, process, errors in
            let words = String(decoding: errors.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
            process.waitUntilExit()
            let reason = words.split(whereSeparator: \.isNewline).last.map(String.init) ?? "ssh cannot start \(daemon)"
            return (host: host, reason: reason, isUsable: !Self.failures.contains(process.terminationStatus))
        }
        return outcomes.first { !$0.isUsable }.map { ($0.host, $0.reason) }
    }
}
