import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDKernels
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining

/// How long the parts of a run take at any number of ranks: its passes, and what happens between them.
struct RunTimes {
    /// The seconds of a step, or of several.
    struct Step {
        /// Forward and backward passes, with the packing of weights.
        var passes = 0.0
        /// Adding up the gradients of a rank, and the optimiser.
        var updates = 0.0
        /// Sums over the ranks, as far as no pass hides them.
        var reductions = 0.0

        var seconds: Double { passes + updates + reductions }

        mutating func add(_ other: Step, times count: Double = 1) {
            passes += count * other.passes
            updates += count * other.updates
            reductions += count * other.reductions
        }
    }

    private let configuration: RunConfiguration
    private let work: StepWork
    private let rates: KernelRates
    private let connection: Interconnect
    private let threads: Int, nodeCores: Int
    /// The seconds of a pass, without packing that serves several.
    private let seconds: [Pass: Double]
    /// For launches on several machines, where updates travel behind the passes: what a simulated cycle does not hide, by ranks.
    private var secondsBetweenPasses: [Int: Double] = [:]

    /// Each rank of a machine reads memory as fast as the measured one, until together they reach the speed in `connection`.
    ///
    /// Throws: `CommandFailure` if a kernel is missing among the measured ones.
    init(
        _ configuration: RunConfiguration, _ work: StepWork, _ measured: KernelBenchmark.Measurement,
        _ connection: Interconnect, nodeCores: Int, ranks: [Int] = []
    ) throws(CommandFailure) {
        let rates = try KernelRates(measured, for: work)
        var connection = connection
        let together = rates.memoryBytesPerSecond * Double(min(connection.ranksPerNode, nodeCores / measured.threads))
        connection.memoryBytesPerSecond = max(
            rates.memoryBytesPerSecond, min(together, connection.memoryBytesPerSecond))
        (self.configuration, self.work, self.rates, self.connection) = (configuration, work, rates, connection)
        (threads, self.nodeCores) = (measured.threads, nodeCores)
        let packsEachPass = configuration.packsEachPass
        var seconds = work.passes.mapValues { $0.sum { $0.isPacking && !packsEachPass ? 0 : rates.seconds($0) } }
        for row in measured.passes ?? [] {
            // A processor without bfloat16 computes everything in float32.
            guard let calls = work.passes[row.pass],
                row.precision == work.precisions[row.pass]?.rawValue || measured.peak.bfloat16_gflops == nil
            else {
                continue
            }
            // The network may have changed since the measurement. A closed form has no kernels, and depends on the images.
            let growth =
                row.gigaflop > 0
                ? calls.sum(\.operations) / 1e9 / row.gigaflop
                : Double(configuration.evaluate.batch) / Double(row.images)
            seconds[row.pass] = row.milliseconds / 1e3 * growth
        }
        self.seconds = seconds
        for count in ranks where count > connection.ranksPerNode {
            // More than four microbatches on a rank take long to simulate, and hide little more.
            var smaller = configuration
            while smaller.distil.microbatches > 4 * count { smaller.distil.microbatches /= 2 }
            smaller.distil.batch =
                configuration.distil.batch / configuration.distil.microbatches * smaller.distil.microbatches
            let simulation = ScaleBenchmark(smaller, connection, work, rates, cycles: 1)
            secondsBetweenPasses[count] = try? simulation.secondsBetweenPasses(ranks: count)
        }
    }

    /// The seconds of the steps and calls on so many ranks.
    func pace(ranks: Int, _ data: DataForecast) -> Pace {
        let (distil, batch) = (configuration.distil, configuration.evaluate.batch)
        func step(_ stage: RunStage, microbatches: Int) -> Double {
            guard work.stages.contains(where: { $0.name == stage.rawValue }) else { return 0 }
            return steps(of: stage, [.single: 1], microbatches: microbatches, ranks: ranks).seconds + Pace.updateSeconds
        }
        func updates(student: Int, critic: Int) -> Double {
            distillation(studentUpdates: student, criticUpdates: critic, ranks: ranks).seconds
                + Double(student + critic) * Pace.updateSeconds
        }
        func example(_ pass: Pass, of count: Int) -> Double {
            crowding(ranks) * seconds[pass, default: 0] / Double(count * ranks)
        }
        var pace = Pace()
        (pace.ranks, pace.crowding, pace.data) = (ranks, crowding(ranks), data)
        pace.teacher = step(.teacher, microbatches: configuration.teacher.microbatches)
        pace.classifier = step(.classifier, microbatches: configuration.classifier.microbatches)
        pace.imitate = step(.imitate, microbatches: distil.microbatches)
        pace.distil = updates(student: 1, critic: distil.ratio.typical)
        pace.criticStep = updates(student: 0, critic: 1)
        (pace.call, pace.judgement) = (example(.teacherCall, of: batch), example(.judgement, of: batch))
        pace.studentCall = example(.studentCall, of: distil.batch / distil.microbatches)
        return pace
    }

    /// Some updates of the distillation.
    func distillation(studentUpdates: Int, criticUpdates: Int, ranks: Int) -> Step {
        let settings = configuration.distil
        let criticOnly = Double(criticUpdates - studentUpdates)
        let counts: [StepKind: Double] = [.criticAndStudent: Double(studentUpdates), .criticOnly: criticOnly]
        var sum = steps(of: .distil, counts, microbatches: settings.microbatches, ranks: ranks)
        // The student also draws the images of critic-only steps, and the input of its later calls.
        let (own, call) = (own(settings.microbatches, ranks), crowding(ranks) * seconds[.studentCall, default: 0])
        let rollouts = rolloutCalls(ranks: ranks)
        sum.passes += (criticOnly * own + Double(criticUpdates) * rollouts) * call
        if let between = secondsBetweenPasses[ranks] {
            let optimisers = work.needs(of: .distil).updates(counts).reduce(0) {
                $0 + $1.1 * rates.updateSeconds(byteCount: updatedByteCount(of: $1.0, ranks: ranks))
            }
            sum.reductions = max(0, between * Double(criticUpdates) / Double(settings.ratio.typical) - optimisers)
        }
        return sum
    }

    private func updatedByteCount(of network: StageNeeds.Network, ranks: Int) -> Int {
        network.updateByteCount / (configuration.sharesOptimizers ? ranks : 1)
    }

    /// The mean number of calls in a step that make the input of the student's trained call, on the rank that has the most.
    private func rolloutCalls(ranks: Int) -> Double {
        let settings = configuration.distil
        guard settings.meanRolloutCalls > 0 else { return 0 }
        let (tree, calls) = (
            MicrobatchTree(microbatchCount: settings.microbatches, rankCount: ranks), settings.trainedCallRange
        )
        let most = (0..<calls.count).map { start in
            (0..<ranks).map { rank in
                tree.microbatches(of: rank).reduce(0) {
                    $0 + DistillationDraws.call(among: calls, microbatch: $1, start: start)
                }
            }.max() ?? 0
        }
        return Double(most.reduce(0, +)) / Double(calls.count)
    }

    /// So many steps of each kind.
    private func steps(of stage: RunStage, _ counts: [StepKind: Double], microbatches: Int, ranks: Int) -> Step {
        var sum = Step()
        for (network, count) in work.needs(of: stage).updates(counts) {
            sum.add(update(of: network, microbatches: microbatches, ranks: ranks), times: count)
        }
        return sum
    }

    private func update(of network: StageNeeds.Network, microbatches: Int, ranks: Int) -> Step {
        let (pass, own) = (Pass.update(of: network.name), own(microbatches, ranks))
        let packing =
            configuration.packsEachPass
            ? 0 : work.passes[pass, default: [:]].sum { $0.isPacking ? rates.seconds($0) : 0 }
        // The gradients of microbatches are set to zero, and added up.
        let gathering = 4 * network.layout.elementCount * Int(own + 3 * (own - 1))
        let updated = updatedByteCount(of: network, ranks: ranks)
        let crowding = crowding(ranks)
        let reduction = ReductionForecast(
            configuration.launch.reduction, of: network.layout, rounding: network.rounding, microbatches: microbatches,
            ranks: ranks, connection)
        return Step(
            passes: crowding * (own * seconds[pass, default: 0] + packing),
            updates: crowding * rates.updateSeconds(byteCount: updated + gathering),
            reductions: reduction.seconds)
    }

    /// The threads of a machine for each of its cores, but at least 1.
    private func crowding(_ ranks: Int) -> Double {
        max(1, Double(min(ranks, connection.ranksPerNode) * threads) / Double(nodeCores))
    }

    /// The microbatches of the rank that has the most.
    private func own(_ microbatches: Int, _ ranks: Int) -> Double { Double((microbatches + ranks - 1) / ranks) }

}

extension RunConfiguration {
    /// True if nearly all packing of weights happens again in each pass: no form is kept, or only a frozen model's forward one.
    fileprivate var packsEachPass: Bool { teacher.model != nil && (network.savesMemory || distil.loraRank > 0) }
}
