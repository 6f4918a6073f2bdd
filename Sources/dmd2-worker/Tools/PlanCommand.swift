import ArgumentParser
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDFiles
import DMDForecasts
import DMDJobs
import DMDKernels
import DMDRuns
import DMDTraining
import Foundation

/// Forecasts the memory and the speed of a launch before it starts.
struct PlanCommand: ParsableCommand {
    static let configuration = ToolDescription.plan.configuration(
        discussion: """
            It measures the speed of this machine, or takes it from --rates or --tflops. The exit code is 69 if the run \
            does not fit into memory. With --ranks, it is 69 if the run does not fit with one of the numbers listed.

            With launch.device, it compiles the programs of the run, which takes minutes, and reports only the memory that \
            they need. For cuda, this machine needs no GPU.
            """)

    @Argument(help: "A configuration file, or a name that dmd2 config lists.")
    var config: String

    @OptionGroup var overrides: ConfigurationOverrides
    @OptionGroup var format: BenchmarkFormat

    @Option(
        help: "Numbers of ranks to compare, such as 1,2,4. Default: powers of two, and launch.ranks.")
    var ranks: String?

    @Option(help: "Ranks on each machine. Default: as many as fit its cores, and 1 with --tflops.")
    var ranksPerNode: Int?

    @Option(help: "Cores of each machine. Default: the cores of this one.")
    var cores: Int?

    @OptionGroup var cluster: ClusterOptions

    @Option(
        name: .customLong("memory-gib"),
        help: "Memory of each machine in GiB. Default: launch.memoryGiB, or the memory of this one.")
    var memoryGiB: Double?

    @Option(help: "A file with the output of dmd2 bench kernels --json from another machine.")
    var rates: String?

    func validate() throws {
        try checkCount("--ranks-per-node", ranksPerNode, most: 1_000_000)
        try checkCount("--cores", cores)
        if rates != nil, cluster.tflops != nil {
            throw ValidationError("--rates and --tflops describe the same; name one")
        }
        if let memoryGiB, !(memoryGiB > 0 && memoryGiB <= 1e6) {
            throw ValidationError("--memory-gib \(memoryGiB) is not greater than 0 and at most 1e6")
        }
        if let ranks, CountList(argument: ranks) == nil {
            throw ValidationError("--ranks \(ranks) is not a list of numbers of at least 1, such as 1,2,4")
        }
    }

    func run() throws {
        let given = try RunConfiguration.load(path: config, overrides: overrides.assignments)
        let listed = ranks.flatMap(CountList.init)?.counts
        // A run keeps the cut of its largest launch.
        let wanted = given.cut(forRanks: max(given.launch.ranks, listed?.max() ?? 1))
        // Measurements of another machine are about its processor, not about this one.
        let configuration = rates == nil && cluster.tflops == nil ? wanted.onThisProcessor : wanted
        let machineBytes = memoryGiB.map { Int($0 * Double(1 << 30)) } ?? wanted.launch.memoryBytes
        if !wanted.launch.usesOwnKernels {
            StandardError.write(line: "compiling the networks, which takes minutes")
            let dataBytes = try? configuration.kind.dataBytes(of: configuration.kind.open())
            guard let forecast = try DeviceForecast(wanted, dataBytes: dataBytes ?? DataBytes()) else { return }
            try format.show(forecast) { text(forecast, of: wanted) }
            let shortage = MemoryShortage(
                ranks: min(wanted.launch.ranks, ranksPerNode ?? .max), rankBytes: forecast.rank_mebibytes << 20,
                machineBytes: machineBytes ?? .max)
            if let shortage { throw shortage }
            return
        }
        let counts = listed ?? usualRankCounts(configuration)
        let threads = configuration.launch.threadsPerRank
        // A described machine has the cores for its ranks.
        let cores = self.cores ?? (cluster.tflops == nil ? ThisMachine.coreCount : threads * (ranksPerNode ?? 1))
        let together = ranksPerNode ?? (cluster.tflops == nil ? max(1, cores / threads) : 1)
        let measured =
            try cluster.describedRates(configuration, ranksPerNode: together) ?? measuredKernels(configuration)
        ThreadPool.configure(threadCount: measured.threads)
        // A plan is also possible on a machine without the data.
        let data = Result { try DataForecast(configuration) }
        let forecast = try LaunchForecast(
            configuration, ranks: counts, measured: measured,
            connection: cluster.interconnect(ranksPerNode: together, measuresMemory: false),
            nodeCores: cores, nodeBytes: machineBytes,
            data: (try? data.get()) ?? DataForecast(evaluated: configuration.evaluate.images))
        for doubt in configuration.doubts {
            StandardError.write(line: "\(doubt.fact); \(doubt.advice)")
        }
        try format.show(forecast) { text(forecast, of: configuration, data) }
        let judged = forecast.launches.filter { ranks != nil || $0.ranks == configuration.launch.ranks }
        if let row = judged.first(where: { !$0.fits }) {
            let machine = forecast.node_memory_mebibytes << 20
            let here = min(row.ranks, together)
            throw CommandFailure(
                .unavailable,
                MemoryShortage(ranks: here, rankBytes: row.rank_mebibytes << 20, machineBytes: machine)?.description
                    ?? "\(here) ranks need \(row.node_mebibytes) MiB, but the machine has \(machine >> 20) MiB")
        }
    }

    /// None has more ranks than a stage has microbatches.
    private func usualRankCounts(_ configuration: RunConfiguration) -> [Int] {
        let stages = BatchCut.stages.filter(StagePlan(configuration).contains)
        let most = stages.map { configuration[cutOf: $0].microbatches }.min() ?? 1
        let powers = sequence(first: 1) { 2 * $0 }.prefix { $0 <= most }
        return Set(powers + [configuration.launch.ranks]).sorted()
    }

    /// The kernels at the shapes of one microbatch, with the threads of one rank.
    private func measuredKernels(_ configuration: RunConfiguration) throws -> KernelBenchmark.Measurement {
        let (images, threads) = (
            configuration.distil.batch / configuration.distil.microbatches, configuration.launch.threadsPerRank
        )
        guard let rates else {
            return try KernelBenchmark(configuration, batch: images, secondsPerKernel: 0.02, callsPerKernel: 3).run()
        }
        guard let data = FileManager.default.contents(atPath: rates) else {
            throw CommandFailure(.inputMissing, "\(rates): no such file, or it cannot be read")
        }
        guard let measured = try? JSONDecoder().decode(KernelBenchmark.Measurement.self, from: data) else {
            throw CommandFailure(.badData, "\(rates) is not the output of dmd2 bench kernels --json: write it again")
        }
        guard measured.batch == images, measured.threads == threads else {
            throw CommandFailure(
                .badData,
                "\(rates) was measured with \(counted(measured.batch, "image")) at a time and "
                    + "\(counted(measured.threads, "thread")), but a rank of this configuration computes \(images) with "
                    + "\(threads): write it again with dmd2 bench kernels \(config.pathForShell) --json")
        }
        return measured
    }

    private func text(_ forecast: DeviceForecast, of configuration: RunConfiguration) -> String {
        let settings = configuration.distil
        let facts: [(name: String, value: String)] = [
            ("device", forecast.device),
            ("batch", "\(settings.batch) images in \(settings.microbatches) microbatches"),
            ("rank", "\(forecast.rank_mebibytes) MiB on its machine, and on its device:"),
        ]
        let rows = forecast.stages.map { stage in
            [stage.name, NumberText.figure(stage.peak_mebibytes), NumberText.figure(stage.lasting_mebibytes)]
        }
        return Rows.text(facts) + "\n\n"
            + Columns.text([["stage", "MiB", "of it weights, optimiser"]] + rows, leftAligned: 1)
            + "\n\nSo a GPU must have \(NumberText.figure(forecast.gpu_mebibytes)) MiB; see launch.deviceMemoryShare."
    }

    private func text(
        _ forecast: LaunchForecast, of configuration: RunConfiguration, _ data: Result<DataForecast, any Error>
    ) -> String {
        let machine = forecast.node_memory_mebibytes
        let facts: [(name: String, value: String)] = [
            (
                "batch",
                "\(forecast.batch) images in \(forecast.microbatches) microbatches, \(forecast.reduction) reduction"
            ),
            ("rank", counted(forecast.threads, "thread")),
            (
                "node",
                "\(counted(forecast.ranks_per_node, "rank")), \(counted(forecast.node_cores, "core")), \(machine > 0 ? "\(machine) MiB" : "unknown memory"), "
                    + "link \(NumberText.figure(cluster.linkGbit)) Gbit/s, \(NumberText.figure(cluster.latencyUs)) us"
                    + cluster.machineText
            ),
        ]
        let uses = forecast.memory.filter { $0.mebibytes > 0 }.map { part in
            [part.network, part.use, NumberText.figure(part.mebibytes)]
        }
        let rows = forecast.launches.map { row in
            [
                "\(row.ranks)", "\(row.nodes)", "\(row.rank_mebibytes)", "\(row.node_mebibytes)",
                row.fits ? "yes" : "NO", NumberText.figure(row.cycle_seconds), NumberText.figure(row.passes_seconds),
                NumberText.figure(row.update_seconds), NumberText.figure(row.reduction_seconds),
                String(format: "%.0f%%", 100 * row.efficiency), NumberText.figure(row.images_per_second),
            ]
        }
        let header = [
            "ranks", "nodes", "MiB a rank", "MiB a node", "fits", "s a cycle", "passes", "updates", "sums",
            "efficiency", "images/s",
        ]
        var notes: [String] = []
        if case .failure(let error) = data {
            notes.append("The data cannot be read, so their memory and their preparation are not counted: \(error)")
        }
        let crowded = forecast.launches.filter { !$0.fits_cores }.map { "\($0.ranks)" }
        if !crowded.isEmpty {
            notes.append(
                "With \(crowded.joined(separator: ", ")) ranks, a node has more threads than cores "
                    + "(\(forecast.node_cores)), so they wait for each other: lower launch.threadsPerRank or "
                    + "--ranks-per-node.")
        }
        let planned = forecast.launches.first { $0.ranks == configuration.launch.ranks } ?? forecast.launches.first
        if let planned, planned.fits {
            notes.append(
                "The run takes about \(Self.duration(planned.run_seconds)) with \(counted(planned.ranks, "rank")).")
        }
        return Rows.text(facts) + "\n\n"
            + Columns.text(
                [["", "a rank of \(forecast.launches.map(\.ranks).min() ?? 1)", "MiB"]] + uses, leftAligned: 2) + "\n\n"
            + Columns.text([header] + rows) + "\n\n" + Columns.text(stageRows(forecast)) + "\n\n"
            + notes.joined(separator: "\n\n")
    }

    /// A row for each stage and one for the whole run, a column for each number of ranks.
    private func stageRows(_ forecast: LaunchForecast) -> [[String]] {
        let launches = forecast.launches
        let stages = (launches.first?.stages ?? []).enumerated().map { index, stage in
            [stage.stage] + launches.map { Self.duration($0.stages[index].seconds) }
        }
        return [["stage"] + launches.map { counted($0.ranks, "rank") }] + stages
            + [["whole run"] + launches.map { Self.duration($0.run_seconds) }]
    }

    private static func duration(_ seconds: Double) -> String {
        let days = seconds / 86400
        return days < 3 ? NumberText.duration(seconds: seconds) : "\(NumberText.figure(days)) days"
    }
}
