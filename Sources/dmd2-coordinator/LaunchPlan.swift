import DMDCoordination
import DMDRuns
import Foundation

/// How mpirun is called to start one launch of workers.
struct LaunchPlan: Sendable {
    /// The mpirun program, looked up once. Nil if a launcher lends the ranks: only rank 0 is then started, and only once.
    let mpirun: MPIProgram?
    /// From the fewest ranks to the most.
    let sizes: [LaunchSize]
    /// See ``HostPool/Policy/microbatches``.
    let microbatches: Int?
    /// This program's file, which also runs as the monitor. It is looked up once, because it may be replaced while it
    /// runs.
    let monitor: String
    private let worker: String
    private let workerArguments: [String]
    private let settings: LaunchConfiguration

    /// Finds mpirun and the worker beside this program. Throws an `MPIProgramError` or `CommandFailure`.
    init(configuration: RunSettings, _ check: RunCheck, lender: Launcher?, workerArguments: [String]) throws {
        (settings, sizes, microbatches) = (configuration.launch, check.sizes, check.microbatches)
        self.workerArguments = workerArguments
        mpirun = lender == nil ? try MPIProgram(settings.mpirun, library: check.mpiLibrary) : nil
        monitor = try Installation.ownPath()
        worker = try Installation.program("dmd2-worker")
    }

    /// Describes the launch in one line. `slotsPerMachine` is
    /// the largest number of ranks that a machine takes; nil if all ranks run here.
    func summary(slotsPerMachine: Int?) -> Note {
        let (ranks, threads, rankBytes) = (settings.ranks, settings.threadsPerRank, sizes.last?.rankBytes ?? 0)
        guard mpirun != nil else {
            return
                "mpirun's \(ranks) tasks are the ranks, with \(counted(threads, "thread")) and about \(rankBytes >> 20) MiB each; if one fails, the same command continues the run"
        }
        let cores = ThisMachine.coreCount
        let memory = settings.memoryBytes.map { " of \($0 >> 20) MiB" } ?? ""
        let ranksHere = min(ranks, slotsPerMachine ?? ranks)
        let crowd = ranksHere * threads > cores ? "; there are more threads than cores, so this will be slow" : ""
        let place = slotsPerMachine == nil ? "on" : "and up to \(ranksHere) on a machine, of which this one has"
        let text =
            "\(counted(ranks, "rank")) with \(counted(threads, "thread")) each \(place) \(cores) cores, "
            + "not bound to any; a rank needs about \(rankBytes >> 20) MiB\(memory)\(crowd)"
        return Note(text, isRoutine: crowd.isEmpty)
    }

    /// Tells the monitor of a launch what to start.
    func order(launchNumber: Int, on placement: RankPlacement, endpoint: String) -> LaunchOrder {
        let identity = UUID().uuidString
        // In containers that share a folder, processes and launches may have the same numbers.
        let name = "dmd2-\(identity.prefix(8))-\(launchNumber)"
        let temporary = ProcessInfo.processInfo.environment["TMPDIR"] ?? "/tmp"
        var scratch = ["\(temporary)/\(name)"]
        // Other machines do not have this folder, but the variable would go to all of them.
        let isHere = placement.hosts.allSatisfy { ThisMachine.names.contains($0.name) }
        if isHere, FileManager.default.isWritableFile(atPath: "/dev/shm"),
            ProcessInfo.processInfo.environment["OMPI_MCA_btl_vader_backing_directory"] == nil
        {
            scratch.append("/dev/shm/\(name)")
        }
        return LaunchOrder(
            launchNumber: launchNumber, placement: placement, endpoint: endpoint,
            command: command(for: placement),
            mark: "\(ControlEnvironment.launch)=\(identity)", scratchFolders: mpirun == nil ? [] : scratch,
            isRankZero: mpirun == nil)
    }

    /// True if a launch that was ordered earlier is one that this plan would order.
    func wouldOrder(_ order: LaunchOrder) -> Bool { order.command == command(for: order.placement) }

    private func command(for placement: RankPlacement) -> [String] {
        guard let mpirun else { return [worker] + workerArguments }
        let own = environment(endpoint: "", launchNumber: 0, on: placement, isRestart: false).keys
        let forwarded =
            placement.hosts.isEmpty ? [] : MPIProgram.forwardedVariables(of: ProcessInfo.processInfo.environment)
        let variables = Set(own + forwarded + [ControlEnvironment.launch]).sorted()
        return [mpirun.path] + mpirun.arguments(placement) + mpirun.supervisedArguments
            + variables.flatMap { ["-x", $0] } + [worker]
            + workerArguments
    }

    /// Variables that every rank needs.
    func environment(
        endpoint: String, launchNumber: Int, on placement: RankPlacement, isRestart: Bool
    ) -> [String: String] {
        [
            ControlEnvironment.endpoint: endpoint, ControlEnvironment.launchNumber: "\(launchNumber)",
            ControlEnvironment.hosts: placement.description,
            "OMP_NUM_THREADS": "\(settings.threadsPerRank)", Niceness.variable: "\(Niceness.own)",
            ControlEnvironment.restart: isRestart ? "1" : "0", ControlEnvironment.crowding: "\(placement.crowding)",
            // This overrules any ``CoreBinding`` in the login scripts of other machines.
            "OMP_PROC_BIND": "false",
        ]
    }
}
