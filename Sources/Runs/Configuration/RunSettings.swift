package import DMDCoordination
package import DMDFiles
package import DMDMigrations
import Foundation

/// The sections that `dmd2` and `dmd2-coordinator` read: name and folder of the run, launch, supervision, and which
/// checkpoints stay. Only the worker reads the others.
package struct RunSettings: RunnableConfiguration {
    package var run = RunIdentity()
    package var launch = LaunchConfiguration()
    package var coordinator = CoordinatorConfiguration()
    package var checkpoints = CheckpointConfiguration()

    package init(name: String) {
        run.name = name
        run.folder = RunIdentity.defaultFolder(name: name)
    }

    package static let example = RunSettings(name: "digits")
    package static let allowsOtherSections = true
    package static let schema = runKeys + launchKeys + coordinatorKeys + checkpointKeys

    // Only the worker opens the files that keys name.
    package mutating func readNamedFiles(continuesRun: Bool) {}
    package var missingFile: ConfigurationError? { nil }
    package func unchangedFiles(since earlier: Self) -> Set<String> { [] }

    /// Keys whose values do not change what is computed.
    private static func changeable(_ keys: [ConfigurationKey<Self>]) -> [ConfigurationKey<Self>] {
        keys.map(\.changeableOnResume)
    }

    private static let runKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey("run.name", \.run.name, .name, "name of the run", binding: .never),
        ConfigurationKey(
            "run.folder", \.run.folder, .notEmpty, "run folder; runs/NAME by default", mayChangeOnResume: true),
        ConfigurationKey("run.seed", \.run.seed, .any, "random seed"),
        ConfigurationKey(
            "run.stopAfter", \.run.stopAfter, .atLeast(0),
            "end each training stage after this many steps; 0 = train to the end", binding: .never),
        ConfigurationKey(
            FormatVersion.key, \.run.defaults, .any,
            "version of the defaults for omitted keys; a run keeps the version that it began with",
            mayChangeOnResume: true),
    ]

    private static let launchKeys =
        changeable([
            ConfigurationKey(
                "launch.ranks", \.launch.ranks, .atLeast(1),
                "number of ranks (worker processes); the maximum if hosts come and go, unless launch.grows is true"),
            ConfigurationKey(
                "launch.grows", \.launch.grows, .any,
                "true = use all slots of the hosts, also beyond launch.ranks; --hosts sets it"),
            ConfigurationKey(
                "launch.recuts", \.launch.recuts, .any,
                "true = cut the batches anew for ranks that would share them unevenly, as after a loss; the weights then depend on the ranks"
            ),
            ConfigurationKey(
                "launch.minRanks", \.launch.minRanks, .atLeast(1),
                "minimum number of ranks; with fewer slots, the run waits"),
            ConfigurationKey(
                "launch.hostFile", \.launch.hostFile, .any,
                "host file with lines NAME slots=N, reread every second; empty = none", files: []),
            ConfigurationKey(
                "launch.discoveryScript", \.launch.discoveryScript, .any,
                "program that prints NAME:SLOTS for each host, run every second; empty = none", files: []),
            ConfigurationKey(
                "launch.growAfterSeconds", \.launch.growAfterSeconds, .notNegative,
                "seconds that new slots must stay available before the run restarts on them"),
            ConfigurationKey("launch.threadsPerRank", \.launch.threadsPerRank, .atLeast(1), "threads per rank"),
            ConfigurationKey(
                "launch.memoryGiB", \.launch.memoryGiB, .within(0...1e6),
                "memory limit for all ranks of a machine together, in GiB; 0 = all its memory"),
            ConfigurationKey("launch.mpirun", \.launch.mpirun, .notEmpty, "mpirun program, as a name or path"),
            ConfigurationKey(
                "launch.device", \.launch.device, .notEmpty,
                "where the networks run: cpu, cuda (an NVIDIA GPU for each rank), or the path of a PJRT plugin; "
                    + "scripts/install-device installs plugins", files: ["cpu", "cuda"]),
            ConfigurationKey(
                "launch.deviceMemoryShare", \.launch.deviceMemoryShare, .within(0.1...1),
                "fraction of a GPU's memory that its rank reserves; the rest is left for the display and NVIDIA's "
                    + "libraries"
            ),
        ]) + [
            ConfigurationKey(
                "launch.reduction", \.launch.reduction, .any,
                "how gradients are summed: stable = bitwise identical at any number of ranks; fast = MPI's all-reduce")
        ]

    private static let coordinatorKeys = changeable([
        ConfigurationKey(
            "coordinator.endpoint", \.coordinator.endpoint, .endpoint,
            "address on which the coordinator listens; * = any free port; with other machines among the hosts, the default means all interfaces"
        ),
        ConfigurationKey(
            "coordinator.keys", \.coordinator.keys, .any,
            "folder of encryption keys (CURVE) from dmd2 keys; empty = the run creates its own", files: []),
        ConfigurationKey(
            "coordinator.address", \.coordinator.address, .hostOrEmpty,
            "host name or address at which workers reach the coordinator; empty = taken from the endpoint or the hosts"),
        ConfigurationKey(
            "coordinator.httpEndpoint", \.coordinator.httpEndpoint, .httpEndpointOrEmpty,
            "address of the HTTP pages such as /metrics, for example 127.0.0.1:9464; empty = none"),
        ConfigurationKey(
            "coordinator.httpToken", \.coordinator.httpToken, .any,
            "file with the bearer token for /metrics and /status; empty = none", files: []),
        ConfigurationKey(
            "coordinator.maxRestartsWithoutProgress", \.coordinator.maxRestartsWithoutProgress, .atLeast(0),
            "restarts without a new checkpoint before the run gives up"),
        ConfigurationKey(
            "coordinator.setbacks", \.coordinator.setbacks, .within(0...10),
            "how many times a stage may recover from a collapse by returning to its last healthy checkpoint "
                + "with a third of its learning rates"
        ),
        ConfigurationKey(
            "coordinator.windowSteps", \.coordinator.windowSteps, .atLeast(1),
            "maximum number of steps that the coordinator grants the workers at a time; dmd2 set takes effect "
                + "after them"),
    ])

    private static let checkpointKeys = changeable([
        ConfigurationKey(
            "checkpoints.keepLast", \.checkpoints.keepLast, .atLeast(2),
            "number of latest checkpoints to keep per stage"),
        ConfigurationKey(
            "checkpoints.keepEvery", \.checkpoints.keepEvery, .atLeast(0),
            "also keep checkpoints whose step is a multiple of this; 0 = none"),
        ConfigurationKey(
            "checkpoints.maximumStallShare", \.checkpoints.maximumStallShare, .within(0...1),
            "maximum fraction of the time that training may wait for checkpoints; slow saves become less "
                + "frequent; 0 = no limit"),
        ConfigurationKey(
            "checkpoints.nodeFolder", \.checkpoints.nodeFolder, .pathOnHostOrEmpty,
            "folder on each machine's local disk for extra checkpoints, such as /scratch/{host}; empty = none"),
        ConfigurationKey(
            "checkpoints.nodeEverySteps", \.checkpoints.nodeEverySteps, .atLeast(0),
            "steps between extra checkpoints in checkpoints.nodeFolder"),
    ])

    package static let relations: [ConfigurationRelation<Self>] = [
        ConfigurationRelation("launch.minRanks", ["launch.ranks"]) {
            $0.launch.minRanks > $0.launch.ranks
                ? "\($0.launch.minRanks) is greater than launch.ranks (\($0.launch.ranks)); lower it" : nil
        },
        ConfigurationRelation("checkpoints.nodeFolder", ["checkpoints.nodeEverySteps"]) {
            switch ($0.checkpoints.nodeFolder.isEmpty, $0.checkpoints.nodeEverySteps > 0) {
            case (false, false): "is never written to; set checkpoints.nodeEverySteps too, or leave it out"
            case (true, true): "is empty, but checkpoints.nodeEverySteps is above 0; set both, or neither"
            default: nil
            }
        },
        ConfigurationRelation("coordinator.endpoint", ["coordinator.keys"]) {
            guard let endpoint = try? Endpoint($0.coordinator.endpoint), !endpoint.isLoopback else { return nil }
            return $0.coordinator.keys.isEmpty && !$0.launch.findsHosts()
                ? MessagingError.notLoopback($0.coordinator.endpoint).description : nil
        },
        ConfigurationRelation("coordinator.address", ["coordinator.endpoint"]) {
            guard !$0.coordinator.address.isEmpty, let endpoint = try? Endpoint($0.coordinator.endpoint),
                endpoint.isLoopback, !($0.launch.findsHosts() && $0.coordinator.hasDefaultEndpoint)
            else { return nil }
            return "coordinator.endpoint (\(endpoint)) accepts connections only from this machine; "
                + "use tcp://0.0.0.0:* there, or leave coordinator.address out"
        },
        ConfigurationRelation("coordinator.httpEndpoint", ["coordinator.httpToken"]) {
            guard let endpoint = HTTPEndpoint($0.coordinator.httpEndpoint), !endpoint.isLoopback,
                $0.coordinator.httpToken.isEmpty
            else { return nil }
            return "\(endpoint) lets other machines read the pages without a token; use 127.0.0.1:PORT, or set "
                + "coordinator.httpToken (dmd2 keys new FOLDER makes FOLDER/http.token)"
        },
        ConfigurationRelation("coordinator.httpToken", ["coordinator.httpEndpoint"]) {
            $0.coordinator.httpEndpoint.isEmpty && !$0.coordinator.httpToken.isEmpty
                ? "has no effect, because coordinator.httpEndpoint is empty; set that, or leave this out" : nil
        },
    ]
}

// The sections with their defaults. The schema above has the meaning of each key.

extension FormatVersion: ConfigurationValue {
    package static let kind = "a whole number from 1 to \(current)"
}

/// The section `run`.
package struct RunIdentity: Sendable, Equatable {
    package var name = ""
    /// Relative to the working directory unless it begins with a slash.
    package var folder = ""
    package var seed: UInt64 = 1
    package var defaults = FormatVersion.current
    /// A run that stops early is not evaluated.
    package var stopAfter = 0

    /// The default folder of a run.
    package static func defaultFolder(name: String) -> String { "runs/\(name)" }
}

/// The section `launch`. All but `reduction` may differ between two launches of one run.
package struct LaunchConfiguration: Sendable, Equatable {
    package var ranks = 2
    package var minRanks = 1
    package var grows = false
    package var recuts = false
    package var hostFile = ""
    package var discoveryScript = ""
    package var growAfterSeconds = 60.0
    /// The bits of the weights depend on this, because oneDNN splits sums between threads. They do not depend on
    /// `ranks`.
    package var threadsPerRank = 1
    package var memoryGiB = 0.0
    package var mpirun = "mpirun"
    package var device = "cpu"
    package var deviceMemoryShare = 0.9
    package var reduction = ReductionMode.stable

    package init() {}

    package var usesOwnKernels: Bool { device == "cpu" }

    /// The threads of all ranks together, for a command that does their work in one process.
    package var threadsOfAllRanks: Int { ranks * threadsPerRank }
    /// Those of a tool that works alone. It may run on a smaller machine than the run did.
    package var threadsOfTool: Int { min(threadsOfAllRanks, ThisMachine.coreCount) }

    /// True if the run may have other machines: from a file, a script, its Slurm job or its launcher.
    package func findsHosts() -> Bool {
        let environment = ProcessInfo.processInfo.environment
        if let launcher = Launcher(environment: environment), launcher.lendsRanks { return launcher.spansMachines }
        return !hostFile.isEmpty || !discoveryScript.isEmpty || (Int(environment["SLURM_JOB_NUM_NODES"] ?? "") ?? 0) > 1
    }

    /// The bytes of memory that the ranks of this machine may use together; nil if unknown.
    package var memoryBytes: Int? { memoryGiB > 0 ? Int(memoryGiB * Double(1 << 30)) : MachineMemory.byteCount }
}

/// The section `coordinator`. It may differ between two launches of one run.
package struct CoordinatorConfiguration: Sendable, Equatable {
    /// Other machines can reach it only with `keys`.
    package var endpoint = "tcp://127.0.0.1:*"
    /// A folder from `dmd2 keys new`, on every host of the run.
    package var keys = ""
    /// Empty: the host in `endpoint`, or this machine's name if `endpoint` means every interface.
    package var address = ""
    /// Other machines can reach it only with `httpToken`.
    package var httpEndpoint = ""
    /// Only the owner may be able to read this file.
    package var httpToken = ""
    package var maxRestartsWithoutProgress = 3
    package var setbacks = 3
    /// A change such as `dmd2 set ratio=10` takes effect after the steps already granted.
    package var windowSteps = 32

    /// The folder that `keys` names; nil without keys.
    package var keyFolder: KeyFolder? { keys.isEmpty ? nil : KeyFolder(keys) }

    var hasDefaultEndpoint: Bool { endpoint == Self().endpoint }

    /// These settings with what a run on these hosts needs, and nobody has set: an endpoint and an address that the hosts reach.
    /// This may ask the network.
    package func completed(for hosts: [HostSlots]) -> Self {
        var settings = self
        // An empty list will get hosts later.
        if hasDefaultEndpoint, hosts.isEmpty || !hosts.allSatisfy({ Endpoint.isLoopback($0.name) }) {
            settings.endpoint = "tcp://0.0.0.0:*"
        }
        guard let endpoint = try? Endpoint(settings.endpoint), !endpoint.isLoopback else { return settings }
        if address.isEmpty, endpoint.isEveryInterface { settings.address = ThisMachine.address(for: hosts.map(\.name)) }
        return settings
    }

    /// How clients reach a coordinator that listens at `bound`.
    package func reached(bound: Endpoint) -> Endpoint {
        if bound.isLoopback { return bound }
        if !address.isEmpty { return bound.reached(at: address) }
        return bound.isEveryInterface ? bound.reached(at: ThisMachine.name) : bound
    }

    /// Names the first host whose ranks cannot reach the coordinator, because it listens only on this machine. Nil if
    /// all can. This may ask the network.
    package func hostOutOfReach(_ hosts: [HostSlots]) -> String? {
        guard !hasDefaultEndpoint, let endpoint = try? Endpoint(endpoint), endpoint.isLoopback else { return nil }
        return hosts.first { $0.slots > 0 && !ThisMachine.answers(to: $0.name) }?.name
    }

    /// What lets the ranks of other machines reach the coordinator.
    package static let reachAdvice =
        "set coordinator.endpoint=tcp://0.0.0.0:*"
}

/// The section `checkpoints`.
package struct CheckpointConfiguration: Sendable, Equatable {
    /// Only intact checkpoints count.
    package var keepLast = 3
    package var keepEvery = 0
    package var maximumStallShare = 0.0
    /// `{host}` stands for the machine's name.
    package var nodeFolder = ""
    package var nodeEverySteps = 0

    package var retention: RetentionPolicy { RetentionPolicy(keepLast: keepLast, keepEvery: keepEvery) }
}
