import ArgumentParser
import DMDCoordination
import DMDFiles
import DMDPages
import DMDRuns
import Foundation

/// Launches the workers of a run, schedules their steps, publishes their checkpoints and restarts them when a rank
/// dies. `dmd2 run` starts it; it also works alone.
@main
struct CoordinatorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dmd2-coordinator", abstract: "Supervise one run of dmd2-worker under mpirun.",
        subcommands: [SuperviseCommand.self, MonitorCommand.self], defaultSubcommand: SuperviseCommand.self)

    static func main() {
        Niceness.keep()
        do {
            var command = try parseAsRoot()
            try command.run()
        } catch {
            end(with: error)
        }
        endProcess(ExitStatus.done.rawValue)
    }

    static func end(with error: any Error) -> Never {
        CommandLineProgram(name: "dmd2-coordinator", root: Self.self).end(with: error)
    }
}

/// Runs a configuration to its end.
struct SuperviseCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "supervise", abstract: "Supervise one run of dmd2-worker under mpirun.")

    @OptionGroup var options: StartedProgramOptions

    @Flag(help: "Continue the run in the run folder, even if these options would start it over.")
    var goOn = false

    @Flag(help: "The configuration is what --minutes has chosen; store it in the run folder.")
    var chosen = false

    func run() throws {
        CoreBinding.switchOff()
        let lender = Launcher().flatMap { $0.lendsRanks ? $0 : nil }
        if lender == nil { Launcher.forget() }
        StandardStream.outliveReaders()
        if let problem = Failpoint.environmentProblem { throw CommandFailure(.usage, problem) }
        // mpirun starts its daemons with srun. The step of a launch that has lost a node keeps its cores, so the next must share them.
        setenv("SLURM_OVERLAP", "1", 0)
        let arguments = options.run.arguments(path: options.config, upTo: options.lastStage.until)
        let check = try RunCheck(asking: arguments + (goOn ? ["--go-on"] : []))
        var configuration = try RunSettings.parse(yaml: check.configuration, fileName: options.config)
        let fresh = !goOn && options.run.beginsAgain(configuration)
        let layout = RunFolderLayout(configuration.run.folder)
        // Nobody has typed the command that a restart or a requeued job repeats.
        let ratioIsTyped =
            !goOn && BatchJob()?.hasBegun(layout) != true
            && options.run.overrides.assignments.contains { $0.hasPrefix("distil.ratio=") }
        // A run that begins again from its own choices keeps them.
        let bringsChoices = chosen || options.config.isSame(as: layout.choices)
        let choices = bringsChoices ? RunChoices(in: RunFolderLayout(options.config.parentFolder)) : nil
        let hosts = lender == nil ? HostDiscovery(configuration.launch) : nil
        // The first look-up must succeed; later ones may fail.
        let found = try hosts?.find()
        let isAlone = !configuration.launch.findsHosts()
        if !isAlone { configuration.coordinator = configuration.coordinator.completed(for: found ?? []) }
        let ownKeys = layout.ownKeys
        if configuration.coordinator.keys.isEmpty { configuration.coordinator.keys = ownKeys }
        let makesKeys = configuration.coordinator.keys == ownKeys
        let endpoint = try Endpoint(configuration.coordinator.endpoint)
        // Only the ranks of another machine can see its disk.
        let nodeFolder = isAlone ? NodeFolder(configuration.checkpoints, machine: ThisMachine.name) : nil
        try nodeFolder?.check()
        StandardError.leaveChildrenPlain()
        let launch = try LaunchPlan(
            configuration: configuration, check, lender: lender,
            workerArguments: workerArguments(
                check, config: chosen ? layout.choices : options.config, keys: makesKeys ? ownKeys : nil))
        // The ranks would notice a fault in their keys only after their start.
        if isAlone, !makesKeys { _ = try configuration.coordinator.keyFolder?.clientKeys(.worker) }
        // A start that fails should leave no files, so the folder comes last. If the socket's keys are in it, the port is only tried.
        if makesKeys, endpoint.isLoopback { _ = try RouterSocket(Context(), bindingTo: endpoint) }
        let early: RouterSocket? = makesKeys ? nil : try Self.socket(configuration, fresh: fresh)
        let server = try statusServer(configuration.coordinator)
        try nodeFolder?.make()
        let folder = try OwnedRunFolder(configuration, check, choices: choices, fresh: fresh) {
            EarlierLaunch.end(in: layout)
        }
        check.readers.limitNewFiles()
        if chosen, !goOn { StandardError.write(.routine("\(layout.choices) has these choices")) }
        if makesKeys {
            try KeyFolder(ownKeys).createIfUnusable()
            if !endpoint.isLoopback { tell("other machines can connect, with the keys in \(ownKeys)") }
        }
        let socket = try early ?? Self.socket(configuration, fresh: fresh)
        if options.run.fresh, !fresh, !goOn { tell("--fresh was for the first start of this job; the run continues") }
        check.notices.forEach(tell)
        if let notice = try check.outgrown.flatMap(folder.makeRoom) { tell(notice) }
        let program = try CoordinatorProgram(
            configuration: configuration, hosts: hosts, folder: folder, launch: launch, socket: socket, server: server,
            finishesStop: goOn, ratioIsTyped: ratioIsTyped)
        tell(launch.summary(slotsPerMachine: found?.map(\.slots).max()))
        if let host = configuration.coordinator.hostOutOfReach(found ?? []) {
            tell(
                "\(host) cannot report to this machine, so the run will go on without it after two minutes; stop the run and \(CoordinatorConfiguration.reachAdvice)"
            )
        }
        let (status, message) = try program.run()
        // Nobody else has a copy of these keys, and the folder may be handed on.
        if makesKeys, endpoint.isLoopback { try? AtomicFile.remove(ownKeys) }
        withExtendedLifetime(folder) {}
        let advice =
            status == .collapsed
            ? "; dmd2 doctor \(layout.path.pathForShell) checks teacher and data, and the manual's Health.md says what else to change"
            : ""
        if status != .done { throw CommandFailure(status, "\(configuration.run.name): \(message)\(advice)") }
    }

    /// The pages' server; nil if none is asked for.
    private func statusServer(_ configuration: CoordinatorConfiguration) throws -> StatusServer? {
        guard let endpoint = HTTPEndpoint(configuration.httpEndpoint) else { return nil }
        let token = configuration.httpToken.isEmpty ? nil : try SecretFile.read(configuration.httpToken)
        return try StatusServer(endpoint: endpoint, pages: StatusPages(token: token))
    }

    /// A socket at the port where the ranks of a live launch look for their coordinator. Without such a launch, at the
    /// configured endpoint.
    private static func socket(_ configuration: RunSettings, fresh: Bool) throws -> RouterSocket {
        let keys = try configuration.coordinator.keyFolder?.coordinatorKeys()
        let configured = try Endpoint(configuration.coordinator.endpoint)
        if !fresh, let known = EarlierLaunch.endpoint(in: RunFolderLayout(configuration.run.folder)),
            let port = try? Endpoint(known).port, let endpoint = try? Endpoint("tcp://\(configured.host):\(port)"),
            // This has its own context, because a failed attempt to bind may leave something behind in it.
            let socket = try? RouterSocket(Context(), bindingTo: endpoint, keys: keys)
        {
            return socket
        }
        return try RouterSocket(Context(), bindingTo: configured, keys: keys)
    }

    /// The workers read the same configuration, and find the same teacher or end. They never begin again from the
    /// start, because this program has done that already.
    private func workerArguments(_ check: RunCheck, config: String, keys: String?) -> [String] {
        var run = options.run
        run.fresh = false
        run.overrides.assignments += check.workerSettings + (keys.map { ["coordinator.keys=\($0.yaml)"] } ?? [])
        return run.arguments(path: config, upTo: options.lastStage.until)
    }
}
