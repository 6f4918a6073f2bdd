package import DMDCoordination
import DMDFiles
import Foundation

/// The mpirun that starts the ranks: where it is, and which arguments it needs. It must be Open MPI's, as the workers
/// and the options are.
package struct MPIProgram: Sendable {
    package let path: String
    /// True from version 5 on, which starts ranks with PRRTE instead of ORTE.
    private let hasPRRTE: Bool

    /// Finds `launch.mpirun`: a path, or the name of a program beside this one or in PATH. `library` is what the workers' library
    /// calls itself. Under an mpirun of another major version, each of them would start as a job of its own.
    ///
    /// The archive of the programs brings the mpirun that fits its libraries.
    package init(_ setting: String, library: String) throws(MPIProgramError) {
        guard let path = (setting.contains("/") ? nil : try? Installation.program(setting)) ?? Self.findProgram(setting)
        else {
            let inside = ["\(setting)/mpirun", "\(setting)/bin/mpirun"].first { Self.findProgram($0) != nil }
            throw DurableFolder.isFolder(setting) ? .folder(setting, inside: inside) : .missing(setting)
        }
        if let other = Self.misfit(versionText: Self.version(path), library: library) {
            throw .other(path, maker: other, instead: Self.fitting(library, except: path))
        }
        (self.path, hasPRRTE) = (path, Self.release(in: library)?.major ?? 4 >= 5)
    }

    /// What an mpirun is that answers `--version` with this text; nil if it fits the library.
    package static func misfit(versionText text: String, library: String) -> String? {
        guard let own = release(in: text), let wanted = release(in: library), own.major != wanted.major else {
            return otherMaker(versionText: text)
        }
        return "that of Open MPI \(own.name), but dmd2-worker has the library of \(wanted.name)"
    }

    private static func release(in text: String) -> (name: Substring, major: Int?)? {
        text.firstMatch(of: /Open MPI\)? v?((\d+)[.\d]*)/).map { ($0.1, Int($0.2)) }
    }

    /// Whose mpirun answers `--version` with this text; nil if it is Open MPI's.
    package static func otherMaker(versionText text: String) -> String? {
        let text = text.lowercased()
        // IBM's is made from Open MPI.
        if text.contains("open mpi") || text.contains("spectrum mpi") { return nil }
        // MPICH's launcher is called Hydra.
        let makers = [("intel(r) mpi", "Intel MPI's"), ("mpich", "MPICH's"), ("hydra", "MPICH's")]
        return makers.first { text.contains($0.0) }?.1 ?? "not Open MPI's"
    }

    /// An mpirun of Open MPI, at the places where distributions put it.
    private static func fitting(_ library: String, except path: String) -> String? {
        let places = [
            "/usr/bin/mpirun", "/usr/bin/mpirun.openmpi", "/usr/lib64/openmpi/bin/mpirun", "/usr/local/bin/mpirun",
        ]
        return (searchPath.map { "\($0)/mpirun" } + places).first {
            $0 != path && findProgram($0) != nil && misfit(versionText: version($0), library: library) == nil
        }
    }

    private static func version(_ path: String) -> String { output(of: path, ["--version"]) }

    /// What a program of an MPI prints. It gets ten seconds; the text is empty if it cannot be started.
    static func output(of path: String, _ arguments: [String]) -> String {
        let (process, output) = (Process(), Pipe())
        process.executableURL = URL(fileURLWithPath: "/usr/bin/timeout")
        process.arguments = ["--kill-after=1", "10", path] + arguments
        process.standardInput = FileHandle.nullDevice
        process.standardOutput = output
        process.standardError = output
        guard (try? process.run()) != nil else { return "" }
        let text = output.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        return String(decoding: text, as: UTF8.self)
    }
}

/// `launch.mpirun` does not name Open MPI's mpirun.
package enum MPIProgramError: ErrorWithExitStatus, Equatable {
    case missing(String)
    /// It is a folder. The program may be inside.
    case folder(String, inside: String?)
    /// It is another MPI's, or of another version. `instead` is one that fits.
    case other(String, maker: String, instead: String?)

    package var problem: String {
        switch self {
        case .missing(let name): "\(name) not found"
        case .folder(let path, _): "\(path) is a folder"
        case .other(let path, let maker, _): "\(path) is \(maker)"
        }
    }

    package var advice: String {
        switch self {
        case .folder(_, let path?), .other(_, _, let path?): "set " + "launch.mpirun=\(path)".forShell
        case .folder: "set launch.mpirun to the program itself"
        case .missing, .other: MPIProgram.missingAdvice
        }
    }

    package var description: String { "\(problem): \(advice)" }

    package var exitStatus: ExitStatus { .unavailable }
}

extension MPIProgram {
    /// Reading another process's memory is forbidden in most containers. Open MPI 4 and 5 each ignore the other's parameter.
    package static let withoutSingleCopy = [
        (name: "btl_vader_single_copy_mechanism", value: "none"), (name: "smsc", value: "^cma"),
    ]

    /// The arguments before the program, for one process for each rank.
    package func arguments(_ placement: RankPlacement) -> [String] {
        let hosts = placement.hosts.isEmpty ? nil : placement.description
        var arguments = ["-n", "\(placement.rankCount)"]
        // Ranks fill one host after the other, as the control plane counts them.
        if let hosts {
            arguments += ["--host", hosts, "--map-by", "slot"]
            // By default, Open MPI cuts the domain off. The shorter name may be unknown, and we would not recognise it.
            arguments += daemonParameter("\(hasPRRTE ? "prte" : "orte")_keep_fqdn_hostnames", 1)
        }
        // Binding would put all threads of a rank on one core. We count the slots ourselves, so mpirun must not.
        arguments += ["--oversubscribe", "--bind-to", "none"]
        if geteuid() == 0 { arguments.append("--allow-run-as-root") }
        arguments += Self.withoutSingleCopy.flatMap { ["--mca", $0.name, $0.value] }
        // Ranks of one machine need only shared memory. With TCP, each would listen on all interfaces.
        if hosts == nil, getenv("OMPI_MCA_btl") == nil {
            arguments += ["--mca", "btl", hasPRRTE ? "self,sm" : "self,vader"]
        }
        // mpirun wants a remote shell even if it starts nothing on another machine.
        if hosts == nil, !hasPRRTE, Self.findProgram("ssh") == nil, Self.findProgram("rsh") == nil {
            arguments += ["--mca", "plm", "isolated"]
        }
        return arguments
    }

    /// The arguments with which it names the rank of each line, and ends a failed launch soon.
    package var supervisedArguments: [String] {
        // mpirun always waits between SIGTERM and SIGKILL, but a rank that must end has nothing to save.
        (hasPRRTE ? ["--output", "tag"] : ["--tag-output"] + daemonParameter("odls_base_sigkill_timeout", 0))
            + Self.keepaliveArguments(hasPRRTE: hasPRRTE, environment: ProcessInfo.processInfo.environment)
    }

    /// With these, a machine that was switched off is noticed after four seconds. The kernel of a busy one still answers.
    ///
    /// Open MPI 5 comes with PRRTE 3 or 4, and each ignores the other's names. A value in the environment counts for both.
    package static func keepaliveArguments(hasPRRTE: Bool, environment: [String: String]) -> [String] {
        let (variable, option) = daemonSyntax(hasPRRTE: hasPRRTE)
        return [("time", "1"), ("intvl", "1"), ("probes", "3")].flatMap { setting, usual in
            let names = (hasPRRTE ? ["oob_tcp", "prte"] : ["oob_tcp"]).map { "\($0)_keepalive_\(setting)" }
            let value = names.compactMap { environment[variable + $0] }.first ?? usual
            return names.filter { environment[variable + $0] == nil }.flatMap { [option, $0, value] }
        }
    }

    /// What comes before the name of a parameter of the daemons, in the environment and on the command line.
    private static func daemonSyntax(hasPRRTE: Bool) -> (variable: String, option: String) {
        hasPRRTE ? ("PRTE_MCA_", "--prtemca") : ("OMPI_MCA_", "--mca")
    }

    /// A value in the environment stays.
    private func daemonParameter(_ name: String, _ value: Int) -> [String] {
        let (variable, option) = Self.daemonSyntax(hasPRRTE: hasPRRTE)
        return getenv(variable + name) == nil ? [option, name, "\(value)"] : []
    }

    /// True if it can start a program on a host.
    package func reaches(_ host: String) -> Bool {
        let network = MPINetwork.variables(mpirun: path, hosts: [host, ThisMachine.name]).map { "\($0)=\($1)" }
        let command = [path] + arguments(RankPlacement(hosts: [HostSlots(name: host, slots: 1)])) + ["echo", "reached"]
        return Self.output(of: "/usr/bin/env", network + command).split(separator: "\n").contains("reached")
    }

    /// The variables that ranks on other machines need too. Over ssh, mpirun itself passes on only those of Open MPI.
    ///
    /// A path of Hugging Face's cache may name further variables. Tokens stay here.
    package static func forwardedVariables(of environment: [String: String]) -> [String] {
        let caches = ["HF_HOME", "HF_HUB_CACHE", "HUGGINGFACE_HUB_CACHE", "XDG_CACHE_HOME"]
        let names =
            caches + ["LD_LIBRARY_PATH"]
            + caches.flatMap { environment[$0, default: ""].matches(of: /\$\{?(\w+)/).map { String($0.1) } }
        let families = [
            "DMD2", "UCX", "FI", "PSM2", "PSM3", "OMP", "GOMP", "DNNL", "ONEDNN", "OPENBLAS", "HDF5", "XLA",
        ]
        return environment.keys.filter { name in names.contains(name) || families.contains { name.hasPrefix($0 + "_") }
        }.sorted()
    }

    /// Advice for the case that mpirun is missing.
    package static let missingAdvice = "install it (apt-get install openmpi-bin) or set launch.mpirun"

    /// Finds a program by its path or by its name in PATH; nil if it does not exist.
    package static func findProgram(_ name: String) -> String? {
        let folders = name.contains("/") ? [""] : searchPath.map { $0 + "/" }
        return folders.map { $0 + name }.first {
            DurableFolder.isFile($0) && FileManager.default.isExecutableFile(atPath: $0)
        }
    }

    /// The folders of PATH.
    static var searchPath: [String] {
        (ProcessInfo.processInfo.environment["PATH"] ?? "/usr/local/bin:/usr/bin:/bin").split(separator: ":").map(
            String.init)
    }
}
