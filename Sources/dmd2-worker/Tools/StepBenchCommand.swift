import ArgumentParser
import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDForecasts
import DMDRuns
import DMDTraining

/// Times one training cycle. The keys of its line are those of the PyTorch benchmark, so that both can be compared.
struct StepBenchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "step",
        abstract: "Time a training cycle: some updates of the critic and one of the student.",
        discussion: "The images are random. With --ranks, the ranks share each batch as in a run."
    )

    @OptionGroup var cycle: CycleOptions

    @Option(
        help: "Number of processes on this machine that share each batch. Default: only this one.")
    var ranks: Int?

    func validate() throws { try checkCount("--ranks", ranks) }

    func run() async throws {
        let configuration = try cycle.configuration()
        guard let ranks else {
            try configuration.launch.deviceChoice.start()
            if let measured = try CycleBenchmark(configuration, cycles: cycle.cycles, warmup: cycle.warmup).run() {
                try cycle.show(measured, configuration)
            }
            return
        }
        _ = try cycle.microbatches(configuration, ranks: ranks)
        try await BenchmarkRanks.run([StepRankCommand.name] + cycle.arguments, ranks: ranks, configuration.launch)
    }
}

/// One rank of the benchmark; rank 0 prints.
struct StepRankCommand: ParsableCommand {
    static let name = "step-rank"
    static let configuration = CommandConfiguration(commandName: name, shouldDisplay: false)

    @OptionGroup var cycle: CycleOptions

    func run() throws {
        let configuration = try cycle.configuration()
        try configuration.launch.deviceChoice.start()
        let communicator = try MPICommunicator()
        let benchmark = CycleBenchmark(
            configuration, cycles: cycle.cycles, warmup: cycle.warmup, communicator: communicator,
            microbatches: try cycle.microbatches(configuration, ranks: communicator.size))
        if let measured = try benchmark.run() { try cycle.show(measured, configuration) }
        try communicator.finish()
    }
}

/// The subject of the timing, and the number of cycles.
struct CycleOptions: ParsableArguments {
    @OptionGroup var subject: BenchmarkSubject

    @Option(help: "Cycles to time.")
    var cycles = 3

    @Option(help: "Cycles to run first, without timing them.")
    var warmup = 1

    @Option(help: "How ranks sum their gradients: stable or fast. Default: launch.reduction.")
    var reduction: String?

    func validate() throws {
        try checkCount("--cycles", cycles)
        if warmup < 0 { throw ValidationError("--warmup \(warmup) is negative") }
    }

    /// The configuration to measure, in the number types of this processor or device. Throws a `ConfigurationError`.
    func configuration() throws -> RunConfiguration {
        try subject.configuration(settings: reduction.map { ["launch.reduction=\($0)"] } ?? []).onThisProcessor
    }

    /// The number of microbatches for these ranks. Throws a `CommandFailure` if they would not be equal.
    func microbatches(_ configuration: RunConfiguration, ranks: Int) throws -> Int {
        let own = configuration.distil.microbatches
        let microbatches = own >= ranks ? own : microbatchCount(ranks: ranks)
        guard configuration.distil.batch.isMultiple(of: microbatches) else {
            throw CommandFailure(
                .usage,
                "a batch of \(configuration.distil.batch) cannot be cut into \(microbatches) equal microbatches for \(ranks) ranks; "
                    + "use fewer ranks, or --set distil.batch=\(microbatches * ((configuration.distil.batch / microbatches) + 1))"
            )
        }
        return microbatches
    }

    /// Prints what was measured, on one line.
    func show(_ measured: CycleBenchmark.Measurement, _ configuration: RunConfiguration) throws {
        print(try BenchmarkFormat.line(CycleBenchmarkLine(configuration, cycles: cycles, warmup: warmup, measured)))
    }

    /// The command line that hands these options to a rank.
    var arguments: [String] {
        subject.arguments + ["--cycles", "\(cycles)", "--warmup", "\(warmup)"]
            + (reduction.map { ["--reduction", $0] } ?? [])
    }
}
