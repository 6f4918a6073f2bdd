package import DMDCoordination

/// What the output of mpirun says about how a launch ended: the rank or host to blame, and why.
///
/// mpirun prints its own messages as paragraphs between two lines of dashes. Lines outside of them come from the remote
/// shell. Open MPI has the texts in its files `help-*.txt`.
package struct MPIRunReport: Sendable {
    /// The rank that ended first and the host that was lost or not reached, as far as the output says so.
    package private(set) var culprit = Supervisor.Culprit()
    /// Why no launch is possible here, or nil.
    package private(set) var obstacle: String?
    /// Why ranks may wait for each other forever, or nil.
    package private(set) var networkProblem: String?
    /// True if mpirun could not start its daemon on a machine.
    package private(set) var isDaemonMissing = false
    /// True if mpirun could not start the program on a machine. Its exit code then looks like that of a signal.
    package private(set) var isProgramMissing = false

    private let hosts: Set<String>
    private var endedOn = ""
    private var complaint = ""
    private var complainingRank: Int?
    private var hasHeardRanks = false
    /// The lines of the message that mpirun is printing.
    private var message: [String]?
    /// The last line of the remote shell before mpirun gives up.
    private var shellWords = ""
    /// The first message of mpirun that is not a warning, or the words of the shell if they say more.
    private var reason = ""

    /// A report of a launch on these hosts.
    package init(hosts: Set<String>) { self.hosts = hosts }

    /// The reason for the end in one line: the words of a rank, of the remote shell, or of mpirun.
    package var words: String {
        let own = [endedOn, complaint].filter { !$0.isEmpty }.joined(separator: ": ")
        guard own.isEmpty, !hasHeardRanks || culprit.host != nil else { return own }
        return reason.isEmpty ? shellWords : reason
    }

    /// Takes a line that a rank wrote on standard error.
    package mutating func take(_ line: some StringProtocol, fromErrorsOf rank: Int) {
        hasHeardRanks = true
        guard complainingRank == nil || complainingRank == rank, let words = Self.complaint(in: line) else { return }
        let isFirst = complainingRank == nil
        complainingRank = rank
        let ownPrefix = "rank \(rank): "
        let text = words.hasPrefix(ownPrefix) ? words.dropFirst(ownPrefix.count) : words[...]
        complaint = isFirst ? shortened(text) : shortened("\(complaint); \(text)")
        if culprit.rank == nil || culprit.rank == rank { (culprit.rank, culprit.reason) = (rank, complaint) }
    }

    package mutating func heardRank() { hasHeardRanks = true }

    /// Takes a line that is not a rank's.
    package mutating func take(_ line: String) {
        if line.count >= 20, line.allSatisfy({ $0 == "-" }) {
            if let message { read(message) }
            message = message == nil ? [] : nil
        } else if message != nil {
            message?.append(line)
        } else {
            readShell(line)
        }
    }

    /// The text after the name of our worker, with or without its folder. The dynamic linker writes the folder too.
    private static func complaint(in line: some StringProtocol) -> String? {
        let name = "dmd2-worker: "
        guard let range = line.firstRange(of: name) else { return nil }
        let folder = line[..<range.lowerBound].drop { $0 == " " }
        guard folder.isEmpty || folder.hasSuffix("/") && folder.hasPrefix("/") else { return nil }
        return String(line[range.upperBound...])
    }

    private mutating func readShell(_ line: String) {
        guard reason.isEmpty, line.contains(where: \.isLetter) else { return }
        // A shell may print a greeting first. The reason comes last.
        shellWords = shortened(line)
        guard let host = unreachedHost(line) else { return }
        culprit.host = host
        reason = shellWords
    }

    /// B, from `ssh: connect to host B port 22: …`, `ssh: Could not resolve hostname B: …`, `A@B: Permission denied …`,
    /// `Connection to B closed by remote host.`, `Timeout, server B not responding.` or `Read from remote host B: …`.
    private func unreachedHost(_ line: String) -> String? {
        let beginnings = ["ssh: ", "Connection ", "Timeout, server ", "Read from remote host "]
        guard beginnings.contains(where: line.hasPrefix) || line.contains(": Permission denied") else { return nil }
        let words = line.split(whereSeparator: { " :@".contains($0) }).map(String.init)
        return words.first(where: hosts.contains)
    }

    private mutating func read(_ message: [String]) {
        let lines = message.map { $0.split(separator: " ").joined(separator: " ") }
        let text = lines.prefix { !$0.isEmpty }.joined(separator: " ")
        func value(_ name: String) -> String? {
            lines.first { $0.hasPrefix(name) }.map { String($0.dropFirst(name.count)) }
        }
        if text.hasPrefix("WARNING: Open MPI"), text.contains("TCP connect") {
            let host = value("Local host: ").map { " (\($0))" } ?? ""
            let what = value("Message: ") ?? "a connection came from the wrong machine"
            networkProblem = networkProblem ?? what + host
        }
        guard !text.hasPrefix("WARNING") else { return }
        if reason.isEmpty {
            let saysLittle = text.contains("ORTE") || text.contains("PRTE") || text.hasPrefix("Primary job")
            reason = saysLittle && !shellWords.isEmpty ? shellWords : shortened(text)
        }
        if text.contains(" was unable to reliably start") { isDaemonMissing = true }
        if text.contains("locate a usable \"srun\"") {
            obstacle =
                "in a job of Slurm, mpirun starts ranks on other machines with srun, which is not in PATH: add its folder, or "
                + "set OMPI_MCA_plm=rsh to use ssh"
        }
        if let host = value("Node: "), let program = value("Executable: ") {
            isProgramMissing = true
            culprit.host = host
            reason = "cannot find or run \(program)"
        }
        if let host = lines.lazy.compactMap(Self.lostHost).first { culprit.host = host }
        if endedOn.isEmpty, let (rank, host) = Self.endedRank(text) {
            endedOn = "on \(host)"
            culprit.rank = rank
            culprit.reason = nil
        } else if culprit.rank == nil, let rank = value("Process name: ")?.split(separator: ",").last?.dropLast() {
            // [[24194,1],3] is rank 3 of job 1.
            culprit.rank = Int(rank)
        }
    }

    /// 1 and A, from `mpirun noticed that process rank 1 with PID 7 on node A exited on signal 9 (Killed).`
    private static func endedRank(_ line: String) -> (rank: Int, host: String)? {
        let words = line.split(separator: " ")
        guard words.dropFirst().starts(with: ["noticed", "that", "process", "rank"]), words.count > 11,
            let rank = Int(words[5])
        else {
            return nil
        }
        return (rank, String(words[11]))
    }

    /// B, from `Remote daemon: [[30,0],2] on node B`.
    private static func lostHost(_ line: String) -> String? {
        let words = line.split(separator: " ")
        guard words.starts(with: ["Remote", "daemon:"]), words.count >= 6, words[3] == "on" else { return nil }
        return String(words[5])
    }
}

/// The beginning of a text, cut between two words.
private func shortened(_ text: some StringProtocol, to limit: Int = 400) -> String {
    guard text.count > limit else { return String(text) }
    let start = text.prefix(limit)
    return (start.lastIndex(of: " ").map { String(start[..<$0]) } ?? String(start)) + " …"
}
