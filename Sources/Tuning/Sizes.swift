package import DMDConfiguration
import DMDDiffusion
package import DMDFiles
package import DMDForecasts
import DMDJobs
import DMDKernels
package import DMDModels
package import DMDRules
import DMDRuns
import DMDTensors
import DMDTraining
import Foundation

/// The sizes of a run, as pure functions of its data and its budget: network, ranks, batches and stages. How it trains is
/// in its ``Regime``.
///
/// More processor time goes half into a larger network and half into more examples, as compute-optimal training has it (Hoffmann et
/// al. 2022). The examples in turn go half into larger batches.
package enum Sizes {

    // MARK: - Network

    /// The largest network of its kind that the time allows, and that `count` examples can fill without being learnt by heart.
    /// `network` has the sizes of the data. Without a `type`, their shape decides. The result has faults if the type cannot read them.
    package static func network(
        _ network: NetworkConfiguration, type: NetworkConfiguration.NetworkType? = nil, _ shape: ExampleShape,
        count: Int, _ budget: Budget, _ regime: Regime = .general
    ) -> NetworkConfiguration {
        let isRow = shape.gridSizes.isEmpty
        let mostOperations = regime.workload(isRow: isRow).callOperations * budget.scale.squareRoot()
        let mostWeights = max(4e4, Double(count) * Double(shape.count) / regime.numbersPerWeight)
        var data = network
        data.backbone = type ?? regime.network?.type ?? (isRow ? .mlp : .grid)
        let candidates = (0..<16).map { size in
            if let own = regime.network, own.type == data.backbone { return own.sized(data, size) }
            return switch data.backbone {
            case .mlp: mlp(data, size: size)
            case .grid: grid(data, shape, size: size, mostOperations: mostOperations, isCoarse: regime.hasCoarseCells)
            case .dit: transformer(data, size: size)
            default: uNet(data, size: size)
            }
        }
        let fitting = candidates.prefix { candidate in
            guard candidate.faults.isEmpty else { return false }
            let denoiser = Denoiser(candidate)
            return Double(denoiser.layout.parameterCount) <= mostWeights && denoiser.operationsPerCall <= mostOperations
        }
        return fitting.last ?? candidates[0]
    }

    private static func mlp(_ data: NetworkConfiguration, size: Int) -> NetworkConfiguration {
        var network = data
        (network.arraySizes, network.attentionResolutions) = ([], [])
        (network.channelMultipliers, network.channelMultiplierEmbedding) = ([1], 1)
        (network.channels, network.blocks) = ([32, 48][size % 2] << (size / 2), 2 + size / 6)
        return network
    }

    /// It chooses its own patches. Each size adds an attention head.
    private static func transformer(_ data: NetworkConfiguration, size: Int) -> NetworkConfiguration {
        var network = data
        (network.channelMultipliers, network.channelMultiplierEmbedding, network.attentionResolutions) = ([1], 1, [])
        (network.channels, network.blocks) = (32 * (1 + size), 3 + size)
        return network
    }

    /// Levels follow as long as both sides can be halved, down to 4. The coarsest has the 64 channels of one of ADM's attention heads.
    private static func uNet(_ data: NetworkConfiguration, size: Int) -> NetworkConfiguration {
        let sides = data.arraySizes.isEmpty ? [data.resolution] : Array(data.arraySizes.suffix(2))
        let halvings = (1...6).count { level in sides.allSatisfy { $0.isMultiple(of: 1 << level) && $0 >> level >= 4 } }
        var network = data
        (network.channelMultipliers, network.attentionResolutions) = ((0..<halvings).map { min(2, 1 + $0) } + [4], [])
        (network.channels, network.blocks) = (16 << (size / 2), 1 + size % 2)
        return network
    }

    /// Patches are as small as a narrow first level can afford, because single numbers decide whether an edge is sharp and a plain
    /// is flat. Levels follow until a few cells see the whole example.
    private static func grid(
        _ data: NetworkConfiguration, _ shape: ExampleShape, size: Int, mostOperations: Double, isCoarse: Bool
    )
        -> NetworkConfiguration
    {
        var patch = zip(shape.sizes, shape.areChannels).map { $1 ? $0 : 1 }
        func cells() -> [Int] { zip(shape.sizes, patch).map { ($0 + $1 - 1) / $1 } }
        let (mostCells, fewestNumbers) = (
            max(1024, Int(mostOperations / 3e4)) / (isCoarse ? 4 : 1), shape.gridSizes.count == 1 ? 8 : 1
        )
        while cells().reduce(1, *) > mostCells || patch.reduce(1, *) < fewestNumbers && cells().reduce(1, *) > 16 {
            let longest = cells().max() ?? 1
            // Axes of about one length keep patches of one size.
            for (axis, count) in cells().enumerated() where 2 * count > longest && count > 1 {
                patch[axis] = min(shape.sizes[axis], 2 * patch[axis])
            }
        }
        var (levels, coarsest) = (1, cells())
        while coarsest.reduce(1, *) > 16 || coarsest.max() ?? 0 > 4 {
            (levels, coarsest) = (levels + 1, coarsest.map { ($0 + 1) / 2 })
        }
        // Widths are multiples of 16, which the fastest convolutions need.
        // Depth comes first: a single call must decide in its layers what the teacher decides in its steps.
        let widths = size < 3 ? [[1, 2, 3], [2, 3, 4], [2, 3, 4]][size] : [[4, 6, 8], [3, 4, 6]][size % 2]
        var network = data
        network.attentionResolutions = []
        network.arraySizes = data.resolution == 1 ? shape.sizes : []
        network.patch = data.resolution == 1 ? patch : Array(patch.prefix(2))
        (network.channels, network.blocks) = (16 << max(0, (size - 3) / 2), size < 2 ? 1 : 2)
        // A single level is as wide as a coarsest one.
        let narrow = !isCoarse && 4 * cells().reduce(1, *) > mostCells ? [max(1, widths[0] / 2)] : []
        let others = levels - narrow.count
        network.channelMultipliers = narrow + (0..<others).map { widths[min(2, $0 + max(0, 3 - others))] }
        network.channelMultiplierEmbedding = widths[1]
        return network
    }

    // MARK: - Ranks

    /// The share of the cores that a launch must keep busy.
    private static let leastBusyShare = 0.9

    /// The ways to divide cores into ranks and their threads, down to a single rank. The first has the most ranks: they are faster than
    /// threads, but each needs its own memory. `threads` is nil unless the user has set them.
    package static func launches(cores: Int, threads: Int?) -> [(ranks: Int, threads: Int)] {
        if let threads { return (1...max(1, cores / threads)).reversed().map { ($0, threads) } }
        return (1...cores).reversed().map { (ranks: $0, threads: cores / $0) }.filter {
            $0.ranks == cores / $0.threads && Double($0.ranks * $0.threads) >= leastBusyShare * Double(cores)
        }
    }

    /// False if, in some stage, too many ranks would wait for those that have a microbatch more.
    package static func keepsRanksBusy(_ run: RunConfiguration) -> Bool {
        BatchCut.stages.filter(StagePlan(run).contains).map { run[cutOf: $0] }.allSatisfy {
            $0.microbatches >= run.launch.ranks && $0.keepsBusy(ranks: run.launch.ranks)
        }
    }

    private static func multiple(of factor: Int, atLeast least: Int) -> Int { (least + factor - 1) / factor * factor }

    /// Batches, and the parts in which ranks share them. All ranks get equally many. There are at least four parts, so that a run can take
    /// more ranks. If the batch of a stage or the number of its parts `isGiven`, the other is made to fit.
    ///
    /// A batch grows with the root of the examples that the time allows. A given teacher may be far larger than the rules would make it,
    /// or as cheap as a network for rows, so that a small batch would take less time than the optimiser.
    package static func setBatches(
        _ run: inout RunConfiguration, _ shape: ExampleShape, _ budget: Budget,
        isGiven: (_ key: String) -> Bool = { _ in false }
    ) {
        func powerOfTwo(atLeast number: Double) -> Int { 1 << max(0, Int(log2(number).rounded(.up))) }
        let parts = multiple(of: run.launch.ranks, atLeast: 4)
        let (work, regime) = (Denoiser(run.network).operationsPerCall, Regime(of: run.kind))
        let usual = regime.workload(isRow: shape.gridSizes.isEmpty || work < regime.cheapCallOperations)
        let (cost, leastPart) = (max(budget.scale.squareRoot(), work / usual.callOperations), usual.leastMicrobatch)
        let wanted = powerOfTwo(atLeast: 0.7 * usual.batch * (budget.scale / cost).squareRoot())
        func set(_ stage: RunStage, _ batch: inout Int, _ microbatches: inout Int, wanted: Int, leastPart: Int) {
            let keepsBatch = isGiven("\(stage.rawValue).batch")
            if !isGiven("\(stage.rawValue).microbatches") {
                microbatches = keepsBatch ? (min(parts, batch)...batch).first(where: batch.isMultiple) ?? batch : parts
            }
            if !keepsBatch { batch = microbatches * max(leastPart, (wanted + microbatches / 2) / microbatches) }
        }
        set(.teacher, &run.teacher.batch, &run.teacher.microbatches, wanted: wanted, leastPart: leastPart)
        set(.distil, &run.distil.batch, &run.distil.microbatches, wanted: wanted, leastPart: leastPart)
        if run.kind.hasClassifier {
            set(.classifier, &run.classifier.batch, &run.classifier.microbatches, wanted: 64, leastPart: 4)
        }
        run.evaluate.batch = max(leastPart, wanted / parts, min(500, max(8, (1 << 15) / shape.count)))
    }

    // MARK: - Time

    /// The share of the training time.
    private static let classifierShare = 0.05
    /// The classifier is small, and gains little from more.
    private static let mostClassifierSteps = 4000.0
    /// The share of all time for the evaluation. With what no pace covers, it stays below a tenth.
    private static let evaluationShare = 0.08
    /// With fewer examples, a verdict overlooks an AUC of 0.66.
    package static let fewestJudged = 300

    /// The lengths of the stages, so that the run ends with its budget. A stage whose key `isGiven` keeps its length, and the
    /// distillation gets the rest. `exampleCount` are those that the evaluation describes, and `mostInMemory` those that a rank can
    /// hold for a verdict.
    package static func setLengths(
        _ run: inout RunConfiguration, _ pace: Pace, exampleCount: Int, mostInMemory: Int = .max, _ budget: Budget,
        isGiven: (_ key: String) -> Bool
    ) {
        let fewestCompared = pace.data.comparison.fewest
        let judging = { [run] in pace.evaluationSeconds(examples: $0, run) }
        if !isGiven("evaluate.images") {
            let most = min(exampleCount, mostInMemory, run.network.exampleShape.gridSizes.isEmpty ? 50_000 : 5000)
            // People expect their field's own figures, so these may exceed the share by half.
            let compares =
                pace.data.comparison.seconds > 0 && judging(fewestCompared) <= 1.5 * evaluationShare * budget.seconds
            // A costly teacher would spend the student's time on its verdict.
            let isCostly = run.teacher.isGiven && judging(fewestJudged) > max(60, 2 * evaluationShare * budget.seconds)
            let least = compares && fewestCompared <= mostInMemory ? fewestCompared : fewestJudged / (isCostly ? 3 : 1)
            run.evaluate.images = max(least, min(most, steps(in: evaluationShare * budget.seconds, taking: judging)))
        }
        if !isGiven("evaluate.inLoopImages") { run.evaluate.inLoopImages = min(1000, run.evaluate.images / 2) }
        typealias Count = WritableKeyPath<RunConfiguration, Int>
        let intervals: [(stages: [RunStage], key: Count)] = [
            ([.teacher], \.teacher.checkpointEverySteps), ([.distil, .imitate], \.distil.checkpointEverySteps),
        ]
        for (stages, interval) in intervals where !isGiven("\(stages[0].rawValue).checkpointEverySteps") {
            // An imitation's first steps are its dearest, so no interval takes longer than this one.
            let seconds = { [run] count in stages.map { pace.seconds(of: $0, steps: count, run) }.max() ?? 0 }
            guard seconds(1) > 0 else { continue }
            run[keyPath: interval] = steps(in: min(600, max(20, budget.seconds / 20)), taking: seconds)
        }
        let before = run
        func seconds(_ stage: RunStage, _ length: Count, _ steps: Int) -> Double {
            var trial = before
            trial[keyPath: length] = steps
            return pace.seconds(of: stage, trial)
        }
        let fixed = [
            pace.startSeconds, pace.seconds(of: .prepare, run),
            seconds(.distil, \.distil.studentUpdates, 0), judging(run.evaluate.images),
        ]
        let training = max(0.2 * budget.seconds, fixed.reduce(budget.seconds, -))
        var rest = training
        func set(_ stage: RunStage, _ key: String, _ length: Count, share: Double) {
            func own(_ steps: Int) -> Double { seconds(stage, length, steps) - seconds(stage, length, 0) }
            guard own(1) > 0 else { return }
            if !isGiven(key) { run[keyPath: length] = share > 0 ? steps(in: share * training, taking: own) : 0 }
            rest -= own(run[keyPath: length])
        }
        let regime = Regime(of: run.kind)
        set(.teacher, "teacher.steps", \.teacher.steps, share: regime.teacherShare)
        // There is nothing to learn about a single class.
        let mostSteps = run.network.classes > 1 ? mostClassifierSteps : 1
        let classifying = min(classifierShare, mostSteps * pace.classifier / training)
        set(.classifier, "classifier.steps", \.classifier.steps, share: classifying)
        set(.imitate, "imitate.steps", \.imitate.steps, share: regime.imitationShare(run))
        set(.distil, "distil.studentUpdates", \.distil.studentUpdates, share: max(0.1, rest / training))
    }

    /// The steps that fit into a time, to two digits, and at least one. They can differ in length, hence the bisection.
    package static func steps(in seconds: Double, taking total: (_ steps: Int) -> Double) -> Int {
        let most = (0..<30).reversed().reduce(1) { total($0 + 1 << $1) <= seconds ? $0 + 1 << $1 : $0 }
        return Int(Double(most).readable())
    }
}
