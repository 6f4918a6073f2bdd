import ArgumentParser
import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDFiles
import DMDForecasts
import DMDKernels
import DMDPipelines
import DMDPublished
import DMDRuns
import DMDTraining
import Foundation
import Subprocess
import SystemPackage

/// The benchmarks.
struct BenchCommand: ParsableCommand {
    static let configuration = ToolDescription.bench.configuration(
        subcommands: [
            StepBenchCommand.self, StepRankCommand.self, KernelsBenchCommand.self, ScaleBenchCommand.self,
            SampleBenchCommand.self, ModelBenchCommand.self,
        ])
}

/// The least power of two that gives each rank a microbatch.
func microbatchCount(ranks: Int) -> Int { ranks > 1 ? 2 * microbatchCount(ranks: (ranks + 1) / 2) : 1 }

/// The subject of a benchmark: the standard case or a configuration, and the number of threads.
struct BenchmarkSubject: ParsableArguments {
    @Argument(help: "A configuration to measure. Default: a standard case, which the manual describes.")
    var config: String?

    @OptionGroup var overrides: ConfigurationOverrides

    @Option(help: "Threads of each process. Default: launch.threadsPerRank, and 2 in the standard case.")
    var threads: Int?

    func validate() throws { try checkCount("--threads", threads) }

    /// The configuration to measure. `settings` are further overrides, which take precedence. Throws a
    /// `ConfigurationError`.
    func configuration(settings: [String] = []) throws -> RunConfiguration {
        let assignments = overrides.assignments + settings
        var configuration =
            if let config {
                try RunConfiguration.load(path: config, overrides: assignments)
            } else {
                try RunConfiguration.parse(
                    yaml: CycleBenchmark.standard.yaml, fileName: "the standard case", overrides: assignments)
            }
        if let threads { configuration.launch.threadsPerRank = threads }
        return configuration
    }

    /// The command line that hands these options to another process.
    var arguments: [String] {
        var arguments = (config.map { [$0] } ?? []) + overrides.arguments
        if let threads { arguments += ["--threads", "\(threads)"] }
        return arguments
    }
}

/// A benchmark's answer: a table, or one JSON object.
struct BenchmarkFormat: ParsableArguments {
    @Flag(help: "Print JSON, on one line.")
    var json = false

    /// Prints the measurement.
    func show(_ measurement: some Encodable, text: () -> String) throws {
        print(json ? try Self.line(measurement) : text())
    }

    /// The measurement on one line, its keys in order.
    static func line(_ measurement: some Encodable) throws -> String {
        String(decoding: try JSONEncoder.sorted(.withoutEscapingSlashes).encode(measurement), as: UTF8.self)
    }
}

/// The processes of a benchmark: this program under mpirun, on this machine.
enum BenchmarkRanks {
    /// Runs `dmd2 bench ARGUMENTS` with this number of ranks, to their end. Their output is the output of this program.
    ///
    /// - Throws: a `CommandFailure` if mpirun is missing or a rank fails.
    static func run(_ arguments: [String], ranks: Int, _ settings: LaunchConfiguration) async throws {
        let program = try MPIProgram(settings.mpirun, library: MPICommunicator.libraryVersion)
        let mpirun = program.path
        let own = try Installation.ownPath()
        let launch = program.arguments(RankPlacement(ranksHere: ranks))
        let result = try await Subprocess.run(
            .path(FilePath(mpirun)), arguments: Arguments(launch + [own, "bench"] + arguments),
            environment: .inherit.updating(["OMP_NUM_THREADS": "\(settings.threadsPerRank)"]), input: .none,
            output: .string(limit: 1 << 24), error: .currentStandardError)
        // mpirun would not say if it could not write.
        print(result.standardOutput, terminator: "")
        guard result.terminationStatus.isSuccess else {
            throw CommandFailure(.unexpectedFailure, "the ranks of the benchmark failed: \(result.terminationStatus)")
        }
    }
}

/// Measures how many images per second student and teacher draw.
struct SampleBenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sample",
        abstract: "Time the sampling of student and teacher. The teacher makes 35 and 511 network calls.")

    @OptionGroup var subject: BenchmarkSubject
    @OptionGroup var format: BenchmarkFormat

    @Option(help: "Images per batch.")
    var batch = 4

    func validate() throws { try checkCount("--batch", batch) }

    func run() throws {
        let configuration = try subject.configuration()
        try configuration.launch.deviceChoice.start()
        let measured = SamplingBenchmark(configuration, batch: batch).run()
        try format.show(measured) {
            let rows = measured.samplers.map { row in
                [
                    row.sampler, "\(row.network_calls)", NumberText.figure(row.seconds),
                    NumberText.figure(row.images_per_second), NumberText.figure(row.student_is_times_faster),
                ]
            }
            let header = ["", "network calls", "s a batch of \(batch)", "images/s", "student is times faster"]
            return Columns.text([header] + rows)
        }
    }
}

/// Measures the speed of the networks of a published model.
struct ModelBenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "model",
        abstract: "Time the networks of a published model.",
        discussion: """
            forward   one call of the U-Net or transformer
            lora      the same, and the gradients of adapters with rank 64
            train     the same, and the gradients of all weights
            decode    the autoencoder, from latents to pixels
            """)

    @Argument(help: "A folder that diffusers wrote.")
    var folder: String

    @Option(help: "What to time: forward, lora, train or decode. Default: forward, lora and decode.")
    var part: [ModelBenchmark.Part] = []

    @Option(help: "Network calls to time.")
    var repeats = 3

    @Option(help: "Threads. Default: the processor's cores.")
    var threads: Int?

    @Flag(help: "Compute in float32, even if the processor supports bfloat16.")
    var float32 = false

    @OptionGroup var format: BenchmarkFormat

    func validate() throws {
        try checkCount("--threads", threads)
        try checkCount("--repeats", repeats)
    }

    func run() throws {
        ThreadPool.configure(threadCount: threads ?? ThisMachine.coreCount)
        let benchmark = ModelBenchmark(
            try ModelFolder(path: folder), precision: Processor.hasBFloat16 && !float32 ? .bfloat16 : .float32,
            repeats: repeats)
        let rows = try (part.isEmpty ? [.forward, .lora, .decode] : part).map { try benchmark.run($0) }
        if format.json {
            for row in rows { print(try BenchmarkFormat.line(row)) }
            return
        }
        let header = ["", "precision", "s", "TFLOP/s", "of peak", "MiB"]
        let cells = rows.map { row in
            [
                row.part, row.precision, NumberText.figure(row.seconds), NumberText.figure(row.tflops_per_second),
                String(format: "%.0f%%", 100 * row.share_of_peak), "\(row.peak_mib)",
            ]
        }
        print(Columns.text([header] + cells, leftAligned: 2))
    }
}

extension ModelBenchmark.Part: ExpressibleByArgument {}

/// Measures the speed of each kernel, and compares it with the peak of the machine.
struct KernelsBenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kernels",
        abstract: "Time each operation of a network, and compare it with the peak of the machine.",
        discussion: """
            Operations are timed on a microbatch if you name a configuration, and otherwise on a whole batch.
            """)

    @OptionGroup var subject: BenchmarkSubject
    @OptionGroup var format: BenchmarkFormat

    func run() throws {
        let configuration = try subject.configuration()
        guard configuration.launch.usesOwnKernels else {
            throw CommandFailure(
                .usage, "this times the kernels for CPUs: leave launch.device out, or use dmd2 bench step")
        }
        let microbatch = configuration.distil.batch / configuration.distil.microbatches
        let measured = try KernelBenchmark(configuration, batch: subject.config == nil ? nil : microbatch).run()
        try format.show(measured) { Self.text(measured) }
    }

    private static func text(_ measured: KernelBenchmark.Measurement) -> String {
        let peak = measured.peak
        var facts: [(name: String, value: String)] = [
            ("threads", "\(measured.threads)"), ("batch", "\(measured.batch)"), ("built for", Processor.builtFor),
            ("float32 peak", "\(NumberText.figure(peak.float32_gflops)) GFLOP/s, multiply-adds from registers"),
        ]
        let bfloat16 = peak.bfloat16_gflops.map { "\(NumberText.figure($0)) GFLOP/s, " } ?? "none: "
        facts.append(("bfloat16 peak", bfloat16 + peak.bfloat16_source))
        if let memory = peak.memory_gigabytes_per_second {
            facts.append(("memory peak", "\(NumberText.figure(memory)) GB/s, triad over 768 MiB"))
        }
        let rows = measured.kernels.map { row in
            [
                row.kernel, row.shape, row.precision, NumberText.figure(row.milliseconds),
                NumberText.figure(row.rate), row.unit, String(format: "%.0f%%", 100 * row.share_of_peak),
            ]
        }
        let header = ["kernel", "shape", "precision", "ms", "rate", "", "of peak"]
        return Rows.text(facts) + "\n\n" + Columns.text([header] + rows, leftAligned: 3)
    }
}
