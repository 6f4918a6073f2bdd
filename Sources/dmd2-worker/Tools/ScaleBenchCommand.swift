import ArgumentParser
import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDFiles
import DMDForecasts
import DMDRuns
import DMDTraining
import Foundation

/// Measures on this machine how well many machines would share a training.
struct ScaleBenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scale",
        abstract: "Time the training cycle of one rank among many machines, with a simulated network.",
        discussion: """
            The rank runs real training steps on random images, and each message takes as long as the network would need. With \
            --tflops, nothing is computed: each operation takes as long as on such a machine, and a model of any size fits.
            """)

    @OptionGroup var subject: BenchmarkSubject
    @OptionGroup var cluster: ClusterOptions
    @OptionGroup var format: BenchmarkFormat

    @Option(help: "Numbers of machines to compare, such as 4,16,64; each at least 1.")
    var machines: CountList

    @Option(help: "Ranks on each machine.")
    var ranksPerNode = 1

    @Option(help: "Cycles to time.")
    var cycles = 2

    func validate() throws {
        try checkCount("--ranks-per-node", ranksPerNode, most: CountList.range.upperBound)
        try checkCount("--cycles", cycles)
    }

    func run() throws {
        let wanted = try subject.configuration()
        guard wanted.launch.usesOwnKernels else {
            throw CommandFailure(.usage, "this simulates machines with CPUs: leave launch.device out")
        }
        var configuration = cluster.tflops == nil ? wanted.onThisProcessor : wanted
        // The standard case has one microbatch, and a batch that ranks can share.
        let needed = microbatchCount(ranks: (machines.counts.max() ?? 1) * ranksPerNode)
        if subject.config == nil, configuration.distil.batch.isMultiple(of: needed) {
            configuration.distil.microbatches = max(needed, configuration.distil.microbatches)
        }
        let microbatches = configuration.distil.microbatches
        if let count = machines.counts.first(where: { $0 * ranksPerNode > microbatches }) {
            throw CommandFailure(
                .usage,
                "\(count * ranksPerNode) ranks are more than the microbatches of a batch (\(microbatches)): "
                    + "use fewer machines, or --set distil.microbatches=\(needed) and a multiple of it as distil.batch"
            )
        }
        let benchmark = try ScaleBenchmark(
            configuration, cluster.interconnect(ranksPerNode: ranksPerNode),
            measured: cluster.describedRates(configuration, ranksPerNode: ranksPerNode), cycles: cycles)
        let rows = try machines.counts.map(benchmark.run)
        try format.show(["launches": rows]) {
            let header = [
                "machines", "ranks", "s a cycle", "s lost", "efficiency", "TFLOP/s a machine", "GB sent", "MiB a rank",
            ]
            return Columns.text(
                [header]
                    + rows.map { row in
                        [
                            "\(row.machines)", "\(row.ranks)", NumberText.figure(row.cycle_seconds),
                            NumberText.figure(row.lost_seconds), String(format: "%.0f%%", 100 * row.efficiency),
                            NumberText.figure(row.machine_tflops), NumberText.figure(row.sent_gigabytes),
                            "\(row.rank_mebibytes)",
                        ]
                    })
        }
    }
}

/// The network and the machines of a cluster that is not at hand.
struct ClusterOptions: ParsableArguments {
    @Option(help: "Speed of the network between machines, in Gbit/s.")
    var linkGbit = 10.0

    @Option(help: "Time that a message between machines takes, in microseconds.")
    var latencyUs = 30.0

    @Option(
        help:
            "TFLOP/s of a machine in convolutions and matrix products, which its ranks share. Default: those of this one."
    )
    var tflops: Double?

    @Option(help: "Speed of a machine's memory in GB/s. Default: \(Int(usualMemoryGbs)) with --tflops.")
    var memoryGbs: Double?

    private static let usualMemoryGbs = Interconnect.serverMemoryBytesPerSecond / 1e9

    func validate() throws {
        for case (let name, let value?) in [("link-gbit", linkGbit), ("tflops", tflops), ("memory-gbs", memoryGbs)]
        where !(value > 0) {
            throw ValidationError("--\(name) \(value) is not greater than 0")
        }
        for case (let name, let value?) in [("latency-us", latencyUs), ("tflops", tflops), ("memory-gbs", memoryGbs)]
        where value.isInfinite {
            throw ValidationError("--\(name) \(value) is not finite")
        }
        if !(latencyUs >= 0) { throw ValidationError("--latency-us \(latencyUs) is not at least 0") }
        if memoryGbs != nil, tflops == nil { throw ValidationError("--memory-gbs needs --tflops") }
    }

    /// Without `--tflops`, it measures the memory of this machine if ranks share it.
    func interconnect(ranksPerNode: Int, measuresMemory: Bool = true) -> Interconnect {
        let isMeasured = tflops == nil && ranksPerNode > 1 && measuresMemory
        let measured = isMeasured ? MachinePeak.measure(triadMebibytes: 256).memory_gigabytes_per_second : nil
        return Interconnect(
            ranksPerNode: ranksPerNode, linkBytesPerSecond: linkGbit * 1e9 / 8, latencySeconds: latencyUs * 1e-6,
            memoryBytesPerSecond: (measured ?? memoryGbs ?? Self.usualMemoryGbs) * 1e9)
    }

    /// What `--tflops` has described, after a comma; otherwise empty.
    var machineText: String {
        tflops.map {
            ", \(NumberText.figure($0)) TFLOP/s, memory \(NumberText.figure(memoryGbs ?? Self.usualMemoryGbs)) GB/s"
        }
            ?? ""
    }

    /// The rates of a rank; nil without `--tflops`.
    func describedRates(_ configuration: RunConfiguration, ranksPerNode: Int) -> KernelBenchmark.Measurement? {
        tflops.map {
            .init(
                configuration, gigaflops: 1e3 * $0, gigabytesPerSecond: memoryGbs ?? Self.usualMemoryGbs,
                sharedBy: ranksPerNode)
        }
    }
}

/// Numbers such as `1,2,4`.
struct CountList: ExpressibleByArgument {
    static let range = 1...1_000_000

    let counts: [Int]

    init?(argument: String) {
        guard let list = NumberList<Int>(argument: argument), list.values.allSatisfy(Self.range.contains) else {
            return nil
        }
        counts = list.values
    }
}
