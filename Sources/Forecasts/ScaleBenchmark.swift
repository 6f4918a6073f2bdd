package import DMDCommunication
package import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDJobs
import DMDKernels
package import DMDRuns
import DMDTensors
import DMDTraining

/// Takes the real steps of a rank in a launch on many machines, with a ``SimulatedLink`` in place of the other ranks.
///
/// The kernels either compute here, or are only traced and take the time that given rates say. Then a network of any size fits.
package struct ScaleBenchmark {
    /// One launch. Times are those of a cycle: RATIO critic updates and one student update.
    package struct Row: Encodable, Sendable {
        package let machines: Int, ranks: Int
        package let cycle_seconds: Double
        /// The time in which a rank adds up, updates, or waits for the link or for slower ranks.
        package let lost_seconds: Double
        /// The share of the cycle in which a rank computes its microbatches.
        package let efficiency: Double
        /// The operations that a machine does in a second, on average.
        package let machine_tflops: Double
        /// What a machine sends to others in a cycle.
        package let sent_gigabytes: Double
        /// The tensors and gradient buffers of a rank, without its copy for a checkpoint.
        package let rank_mebibytes: Int
    }

    private let configuration: RunConfiguration
    private let connection: Interconnect
    private let cycles: Int
    private let work: StepWork
    private let rates: KernelRates?

    /// `measured` has the speeds of a rank's kernels. Nil lets them compute.
    package init(
        _ configuration: RunConfiguration, _ connection: Interconnect, measured: KernelBenchmark.Measurement?,
        cycles: Int
    ) throws(CommandFailure) {
        let work = StepWork(configuration)
        let rates = try measured.map { measured throws(CommandFailure) in try KernelRates(measured, for: work) }
        self.init(configuration, connection, work, rates, cycles: cycles)
    }

    init(
        _ configuration: RunConfiguration, _ connection: Interconnect, _ work: StepWork, _ rates: KernelRates?,
        cycles: Int
    ) {
        (self.configuration, self.connection, self.cycles) = (configuration, connection, cycles)
        (self.work, self.rates) = (work, rates)
    }

    /// What a rank has done, step by step.
    private struct Record {
        var seconds: [Double] = [], passSeconds: [Double] = []
        var microbatches = 0
        var sentBytes = 0, tensorBytes = 0
    }

    /// Traps: if there are more ranks than microbatches.
    package func run(machines: Int) throws -> Row {
        let (ranks, settings) = (machines * connection.ranksPerNode, configuration.distil)
        let records = try records(ranks: ranks)
        let seconds = Self.slowest(records.map(\.seconds))
        let perMicrobatch =
            records.flatMap(\.passSeconds).reduce(0, +) / Double(records.map(\.microbatches).reduce(0, +))
        let (cycle, passes) = (
            seconds / Double(cycles), perMicrobatch * Double(settings.microbatches) / Double(ranks * cycles)
        )
        return Row(
            machines: machines, ranks: ranks, cycle_seconds: cycle, lost_seconds: cycle - passes,
            efficiency: passes / cycle, machine_tflops: work.operationsPerCycle / cycle / Double(machines) / 1e12,
            sent_gigabytes: Double(records[0].sentBytes * connection.ranksPerNode) / Double(cycles) / 1e9,
            rank_mebibytes: (records.map(\.tensorBytes).max() ?? 0) >> 20)
    }

    /// The time of a cycle beyond the passes of the slowest ranks: additions, updates, and waiting for the link.
    func secondsBetweenPasses(ranks: Int) throws -> Double {
        let records = try records(ranks: ranks)
        return (Self.slowest(records.map(\.seconds)) - Self.slowest(records.map(\.passSeconds))) / Double(cycles)
    }

    /// The time of all steps, if each ends with the slowest rank.
    private static func slowest(_ seconds: [[Double]]) -> Double {
        seconds[0].indices.reduce(0) { sum, step in sum + (seconds.map { $0[step] }.max() ?? 0) }
    }

    /// The last rank has the most microbatches. Those of a step train different calls of the student, which take different
    /// times. So the ranks before it are simulated too, until all calls occur.
    private func records(ranks: Int) throws -> [Record] {
        let settings = configuration.distil
        let own = MicrobatchTree(microbatchCount: settings.microbatches, rankCount: ranks).microbatches(of: ranks - 1)
            .count
        let kinds = settings.meanRolloutCalls > 0 ? (settings.trainedCallRange.count + own - 1) / own : 1
        return try (0..<ranks).suffix(kinds).map { try record(rank: $0, of: ranks) }
    }

    private func record(rank: Int, of ranks: Int) throws -> Record {
        guard let rates else {
            ThreadPool.configure(threadCount: configuration.launch.threadsPerRank)
            StoragePool.releaseUnused()
            return try record(SimulatedLink(rank: rank, of: ranks, connection, clock: WallClock()))
        }
        let clock = VirtualClock()
        var (result, known) = (Record(), [KernelCall: Double]())
        _ = try DryRun.calls {
            try KernelCall.observing { call in
                let seconds = known[call] ?? rates.seconds(call)
                known[call] = seconds
                clock.seconds += seconds
            } _: {
                result = try record(SimulatedLink(rank: rank, of: ranks, connection, clock: clock))
            }
        }
        return result
    }

    private func record(_ link: SimulatedLink) throws -> Record {
        let (training, ratio) = (CycleBenchmark(configuration, cycles: cycles), configuration.distil.ratio.typical)
        let factory = StageFactory(
            configuration, precision: configuration.precision, rank: link.rank, of: link.machines.rankCount)
        let stage = try training.makeStage(training.teacherWeights(factory.denoiser), factory)
        let steps = StageSteps(stage, configuration, link: link)
        func kind(_ step: Int) -> StepKind { step.isMultiple(of: ratio) ? .criticAndStudent : .criticOnly }
        // The first step also packs the teacher and fills the pool.
        _ = try steps.take(0, kind(0), next: kind(1))
        let sent = link.sentByteCount
        var record = Record(microbatches: steps.reduction.ownMicrobatches.count)
        for step in 1...ratio * cycles {
            let start = link.clock.seconds
            _ = try steps.take(step, kind(step), next: kind(step + 1))
            record.seconds.append(link.clock.seconds - start)
            record.passSeconds.append(steps.microbatchSeconds * Double(record.microbatches))
        }
        record.sentBytes = link.sentByteCount - sent
        record.tensorBytes = StoragePool.allocatedByteCount + steps.reduction.buffers.byteCount
        return record
    }
}

extension KernelBenchmark.Measurement {
    /// The rates of one of `ranks` on a machine that only its data describe. Products run at `gigaflops`, and all other kernels
    /// at the speed of the memory.
    package init(
        _ configuration: RunConfiguration, gigaflops: Double, gigabytesPerSecond: Double, sharedBy ranks: Int
    ) {
        let products: Set<Kernel> = [
            .convolutionForward, .convolutionBackwardData, .convolutionBackwardWeights, .attentionForward,
            .attentionBackward, .matrixProduct,
        ]
        self.init(
            threads: configuration.launch.threadsPerRank,
            batch: configuration.distil.batch / configuration.distil.microbatches,
            peak: MachinePeak(
                float32_gflops: gigaflops, bfloat16_gflops: gigaflops, bfloat16_source: "given",
                memory_gigabytes_per_second: gigabytesPerSecond),
            kernels: Kernel.allCases.map { kernel in
                let isProduct = products.contains(kernel)
                return KernelBenchmark.Row(
                    kernel: kernel.rawValue, shape: "", precision: "", milliseconds: 0,
                    rate: (isProduct ? gigaflops : gigabytesPerSecond) / Double(ranks),
                    unit: isProduct ? "GFLOP/s" : "GB/s", share_of_peak: 1, kernel_side: nil, inputs: nil, outputs: nil,
                    side: nil)
            }, passes: nil)
    }
}
