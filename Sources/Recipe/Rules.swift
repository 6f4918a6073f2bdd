import DMDDiffusion
import DMDEvaluation
import DMDKernels
package import DMDModels
package import DMDRuns
import DMDTensors
package import DMDTraining
import Foundation

/// What somebody gives a run.
package struct Budget: Sendable, Equatable {
    package let seconds: Double
    /// The cores of all ranks together.
    package let cores: Int
    /// The network calls of the student.
    package let calls: Int

    package init(seconds: Double, cores: Int, calls: Int = 1) {
        (self.seconds, self.cores, self.calls) = (seconds, cores, calls)
    }

    /// The processor time as a multiple of ten minutes on two cores, where the rules were fitted.
    var scale: Double { seconds * Double(cores) / 1200 }
}

/// The seconds that the parts of a run take, on all its ranks together.
package struct Pace: Sendable, Equatable {
    /// One step of each stage that trains; for `imitate` without the teacher's samples.
    package var teacher = 0.0, classifier = 0.0, imitate = 0.0, distil = 0.0
    /// One call of the network for one example, and what the classifier takes to describe one.
    package var call = 0.0, judgement = 0.0
    /// What does not depend on the lengths of the stages: starting, and preparing the data.
    package var fixed = 0.0
    /// The evaluation's tests that belong to the kind of data: their time for one example, and the most that they read.
    package var comparison = 0.0, mostCompared = 0
    /// Nil if the data get no verdict.
    package var judging: JudgingPlan?

    package init() {}

    /// The time of so many steps of a stage; 0 for one that does not train in this run.
    package func seconds(of stage: RunStage, steps: Int, _ run: RunConfiguration) -> Double {
        let each =
            switch stage {
            case .teacher: teacher
            case .classifier: classifier
            case .imitate: imitate
            case .distil: distil
            default: 0.0
            }
        guard stage == .imitate, each > 0 else { return Double(steps) * each }
        // The teacher's last samples may serve fewer steps than the others.
        let samples = run.imitate.drawnBatches(inSteps: steps) * run.distil.batch
        return Double(steps) * each + Double(samples) * Double(run.imitationSampler.networkCalls) * call
    }
}

/// The settings of a run, as pure functions of its data and its budget. Each rule changes only its own keys.
///
/// More processor time goes half into a larger network and half into more examples, as compute-optimal training has it (Hoffmann et
/// al. 2022). The examples in turn go half into larger batches.
package enum Rules {
    // MARK: - Data

    /// The side to which pictures are scaled. Twice the side takes eight times the time. None is enlarged.
    package static func pictureSide(ofPicturesWith shortestSide: Int, _ budget: Budget) -> Int {
        let doublings = min(4, max(0, Int(log2(max(1, budget.scale)) / 3)))
        return min(shortestSide, 32 << doublings)
    }

    /// The strength of the whitening. Columns of a table can be mixed freely, but sharp events in a series or a map would drown in
    /// the noise that full whitening raises. It also turns empty regions into ripples, which a network must then draw exactly.
    package static func whitening(of shape: ExampleShape, shareOfZeros: Double) -> Double {
        shape.gridSizes.isEmpty ? 1 : (60 * (1 - shareOfZeros)).rounded() / 100
    }

    // MARK: - Network

    /// The largest network of its kind that the time allows, and that `count` examples can fill without being learnt by heart.
    /// `network` has the sizes of the data. Without a `type`, their shape decides. The result has faults if the type cannot read them.
    package static func network(
        _ network: NetworkConfiguration, type: NetworkConfiguration.NetworkType? = nil, _ shape: ExampleShape,
        count: Int, _ budget: Budget
    ) -> NetworkConfiguration {
        let isRow = shape.gridSizes.isEmpty
        let mostOperations = usualOperations(network, isRow: isRow) * budget.scale.squareRoot()
        let mostWeights = max(4e4, Double(count) * Double(shape.count) / 3)
        var data = network
        data.backbone = type ?? (network.backbone == .rings ? .rings : isRow ? .mlp : .grid)
        let candidates = (0..<16).map { size in
            switch data.backbone {
            case .rings: rings(data, size: size)
            case .mlp: mlp(data, size: size)
            case .grid: grid(data, shape, size: size, mostOperations: mostOperations)
            case .dit: transformer(data, size: size)
            default: uNet(data, size: size)
            }
        }
        let fitting = candidates.prefix { candidate in
            guard candidate.faults.isEmpty else { return false }
            let denoiser = Denoiser(candidate)
            return Double(denoiser.layout.parameterCount) <= mostWeights && operations(of: denoiser) <= mostOperations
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

    /// Each block lets a cell see one layer further, so depth comes before width.
    private static func rings(_ data: NetworkConfiguration, size: Int) -> NetworkConfiguration {
        var network = data
        (network.channelMultipliers, network.channelMultiplierEmbedding, network.attentionResolutions) = ([1], 2, [])
        let small = [(16, 2), (16, 4), (32, 3), (32, 4), (32, 6)]
        (network.channels, network.blocks) = size < small.count ? small[size] : (16 * (size - 2), 6)
        return network
    }

    /// Patches are as small as a narrow first level can afford, because single numbers decide whether an edge is sharp and a plain
    /// is flat. Levels follow until a few cells see the whole example.
    private static func grid(_ data: NetworkConfiguration, _ shape: ExampleShape, size: Int, mostOperations: Double)
        -> NetworkConfiguration
    {
        var patch = zip(shape.sizes, shape.areChannels).map { $1 ? $0 : 1 }
        func cells() -> [Int] { zip(shape.sizes, patch).map { ($0 + $1 - 1) / $1 } }
        let (mostCells, fewestNumbers) = (max(1024, Int(mostOperations / 3e4)), shape.gridSizes.count == 1 ? 8 : 1)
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
        let narrow = 4 * cells().reduce(1, *) > mostCells ? [max(1, widths[0] / 2)] : []
        let others = levels - narrow.count
        network.channelMultipliers = narrow + (0..<others).map { widths[min(2, $0 + max(0, 3 - others))] }
        network.channelMultiplierEmbedding = widths[1]
        return network
    }

    /// What one call for one example may cost in ten minutes on two cores.
    private static func usualOperations(_ network: NetworkConfiguration, isRow: Bool) -> Double {
        network.backbone == .rings ? 7e7 : isRow ? 6e5 : 3.8e7
    }

    /// The floating-point operations of one call for one example.
    private static func operations(of denoiser: Denoiser) -> Double {
        DryRun.calls {
            _ = denoiser(
                Variable(Tensor(uninitialized: denoiser.shape(1))), sigma: [1],
                condition: denoiser.backbone.exampleCondition(count: 1), .frozen(NetworkWeights(denoiser.layout)))
        }.sum(\.operations)
    }

    /// bfloat16 only pays for wide layers. A processor without it computes in float32 anyway.
    package static func precision(of network: NetworkConfiguration, weightCount: Int) -> PrecisionConfiguration {
        PrecisionConfiguration(
            all: network.backbone.family.hasBFloat16 && weightCount >= 5_000_000 ? .bfloat16 : .float32)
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
        let (ranks, plan) = (run.launch.ranks, StagePlan(run))
        let stages: [RunStage: Int] = [
            .teacher: run.teacher.microbatches, .classifier: run.classifier.microbatches,
            .distil: run.distil.microbatches,
        ]
        return stages.filter { plan.contains($0.key) }.values.allSatisfy {
            $0 >= ranks && Double($0) >= leastBusyShare * Double(multiple(of: ranks, atLeast: $0))
        }
    }

    private static func multiple(of factor: Int, atLeast least: Int) -> Int { (least + factor - 1) / factor * factor }

    // MARK: - Training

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
        let work = operations(of: Denoiser(run.network))
        let isRow = shape.gridSizes.isEmpty || run.teacher.isONNX && work < 5e6
        let (usual, leastPart) = run.network.backbone == .rings ? (16.0, 4) : isRow ? (512.0, 32) : (32.0, 4)
        let cost = max(budget.scale.squareRoot(), work / usualOperations(run.network, isRow: isRow))
        let wanted = powerOfTwo(atLeast: 0.7 * usual * (budget.scale / cost).squareRoot())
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

    /// Latents do not exist before the run, and the bounds of their pictures say nothing about them.
    package static func setStudentRange(_ run: inout RunConfiguration, examples: [[Float]]) {
        guard run.network.backbone == .onnx, run.data.autoencoder.isEmpty,
            let bounds = ValueLevels(examples).bounds
        else { return }
        run.network.studentRange = bounds.map { rounded(Double($0), digits: 9) }
    }

    /// A baseline is used if it leaves less than a third of the deviation, or if the user has set it.
    package static func setBaseline(
        _ run: inout RunConfiguration, _ channels: [Baseline.Channel], leaving rest: Spectrum, of whole: Spectrum
    ) {
        guard rest.deviation < whole.deviation / 3 || !run.network.baseline.channels.isEmpty else { return }
        run.network.baseline.channels = channels.map {
            .init(map: $0.map, factor: rounded($0.factor, digits: 6), offset: rounded($0.offset, digits: 6))
        }
        run.network.baseline.deviation = rounded(max(rest.deviation, 3e-3 * whole.deviation))
    }

    /// Noise levels span from well below the data's deviation to well above their strongest pattern. Rare events can be stronger
    /// than any principal component, so the span is wide even for data without one. With a baseline, `spectrum` is that of the rest.
    package static func setNoiseLevels(_ run: inout RunConfiguration, _ spectrum: Spectrum, calls: Int) {
        let (hasBaseline, schedule) = (!run.network.baseline.channels.isEmpty, run.network.noiseSchedule)
        let deviation = run.network.drawnDeviation
        // An error in predicted noise enters the image times sigma.
        let highestStart: Double = run.network.prediction == .epsilon ? 5 : 80
        let (low, high) = (0.06 * deviation, max(3 * min(spectrum.leadingDeviation, highestStart), 16 * deviation))
        run.teacher.logSigmaMean = rounded(log(low * high) / 2)
        run.teacher.logSigmaDeviation = rounded(log(high / low) / 4)
        func index(_ sigma: Double) -> Int {
            (0..<NoiseSchedule.levels).first { Double(schedule.sigma($0)) >= sigma } ?? NoiseSchedule.levels - 1
        }
        (run.distil.minIndex, run.distil.maxIndex) = (index(low), index(high))
        run.distil.ganMaxIndex = index(high / 8) + 1
        // Far above the data's patterns a teacher has nothing to say, and may have silenced its units for good.
        let first = min(2 * max(spectrum.leadingDeviation, deviation), highestStart)
        run.distil.studentSigmas = studentSigmas(from: first, calls: calls, deviation: deviation)
        let cancelsInput = [.epsilon, .flow, .reverseFlow].contains(run.network.prediction)
        run.network.directStudent = run.network.backbone == .onnx && calls == 1 && (cancelsInput || hasBaseline)
    }

    private static func studentSigmas(from first: Double, calls: Int, deviation: Double) -> [Double] {
        let last = min(0.2 * deviation, first / 5)
        return (0..<calls).map { rounded(first * pow(last / first, Double($0) / Double(max(3, calls - 1)))) }
    }

    /// The rates of `distil.recipe: short` suit a quarter of a million weights. Wider layers have smaller ones. A student of several
    /// calls has half, because each call learns from a part of the batch, and their errors add up.
    package static func setRates(_ run: inout RunConfiguration, weightCount: Int) {
        let (factor, usual) = (min(1, cbrt(2.5e5 / Double(weightCount))), run.withPresets)
        for rate: WritableKeyPath<RunConfiguration, Double> in [
            \.teacher.learningRate, \.imitate.learningRate, \.distil.studentLearningRate, \.distil.criticLearningRate,
        ] {
            let isHalved = rate == \.distil.studentLearningRate && run.distil.studentSigmas.count > 1
            run[keyPath: rate] = rounded(usual[keyPath: rate] * factor / (isHalved ? 2 : 1))
        }
    }

    /// Somebody else's network sees data that are not whitened. Matching is then slow to find their fine structure, so a student of
    /// one call learns that by imitation.
    package static func setImitationOfONNXTeacher(_ run: inout RunConfiguration) {
        (run.teacher.sampler, run.evaluate.teacherHeunSteps) = (.dpmSolver, 20)
        run.imitate.teacherSteps = 12
        guard run.distil.studentSigmas.count == 1 else { return }
        (run.imitate.distance, run.imitate.teacherSteps, run.imitate.reuse) = (.detail, 20, 6)
    }

    /// A large network for pictures gets few updates, so its student must start near to what it knows. `strongest` finds waves.
    package static func setStartWaves(
        _ run: inout RunConfiguration, weightCount: Int, strongest: (_ count: Int) -> [Wave]
    ) {
        let network = run.network
        guard network.backbone == .onnx, weightCount >= 5_000_000, network.exampleShape.gridSizes.count == 2,
            !network.hasMapConditions, run.data.autoencoder.isEmpty
        else { return }
        run.network.startWaves = strongest(64).map {
            Wave(frequencies: $0.frequencies, mean: rounded($0.mean, digits: 3), deviation: rounded($0.deviation))
        }
    }

    /// Such a student starts where only a few waves stand out of the noise, and higher if it has more calls. The teacher's denoiser
    /// is a fair student there, so a short imitation will do. Observables would take grain for detail. With several calls,
    /// matching soon reaches the teacher, and only the discriminator leads further.
    package static func setTrainingFromWaves(_ run: inout RunConfiguration, calls: Int) {
        let deviations = run.network.startWaves.map(\.deviation).sorted(by: >)
        guard let level = deviations.prefix(1 + 24 / calls).last else { return }
        let first = min(max(level, 2 * run.network.drawnDeviation), run.distil.studentSigmas[0])
        run.distil.studentSigmas = studentSigmas(from: first, calls: calls, deviation: run.network.drawnDeviation)
        run.network.directStudent = false
        (run.imitate.distance, run.imitate.teacherSteps, run.imitate.reuse) = (.detail, 12, 4)
        (run.distil.observableShare, run.distil.coverageShare) = (0, 0)
        (run.distil.ganShare, run.distil.levelShift) = (calls == 1 ? 0.3 : 1.5, 0.6)
    }

    /// The cells of a shower are nearly independent once the layers are known. What is left shows only at noise levels near their
    /// deviation, and is too little for the critic's own head. The discriminator of layers leads, and matching keeps the rest in place.
    package static func setShowerLosses(_ run: inout RunConfiguration) {
        (run.teacher.logSigmaMean, run.teacher.logSigmaDeviation) = (-0.6, 1)
        (run.distil.minIndex, run.distil.maxIndex) = (210, 475)
        run.distil.studentSigmas = studentSigmas(
            from: 2.5, calls: run.distil.studentSigmas.count, deviation: run.network.drawnDeviation)
        (run.distil.ganWeight, run.distil.criticGanWeight) = (0, 1)
        (run.distil.observableShare, run.distil.coverageShare) = (18, 0)
        run.distil.matchedFraction = 0.25
        // Clusters of hits need a high rate, and the means of single layers a long end in which the discriminator is faster.
        run.distil.studentLearningRate = rounded(1.5 * run.distil.studentLearningRate)
        (run.distil.decayFraction, run.distil.criticDecayFraction) = (0.95, 0.2)
    }

    /// At the rates of a short run, the discriminator of layers wins after 4,000 updates, and the student swings until they decay.
    package static func lowerRatesOfLongShowerRun(_ run: inout RunConfiguration) {
        let factor = showerRateFactor(updates: run.distil.studentUpdates)
        run.distil.studentLearningRate = rounded(factor * run.distil.studentLearningRate)
        run.distil.criticLearningRate = rounded(factor * run.distil.criticLearningRate)
    }

    /// The `distil.learningRateFactor` of a run whose rates were chosen for `planned` updates of the student, and that now gets `updates`.
    package static func learningRateFactor(of run: RunConfiguration, planned: Int, updates: Int) -> Double {
        run.network.backbone == .rings
            ? rounded(showerRateFactor(updates: updates) / showerRateFactor(updates: planned)) : 1
    }

    private static func showerRateFactor(updates: Int) -> Double { min(1, pow(6000 / Double(updates), 0.55)) }

    // MARK: - Time

    /// The shares of the training time. The student has the harder task, and a better teacher than it can follow is of no use.
    private static let teacherShare = 0.15, imitationShare = 0.1, classifierShare = 0.05
    /// A student of showers only has to learn that its noise passes through.
    private static let showerImitationShare = 0.03
    private static let detailImitationShare = 0.5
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
        let drawing = pace.call * Double(run.teacherSampler.networkCalls + budget.calls) + 2 * pace.judgement
        let showers = ChallengeMeasures.fewestShowers
        let judging = { [ranks = run.launch.ranks] (images: Int) -> Double in
            let verdict = pace.judging.map {
                $0.seconds(images: images, ranks: ranks) + Double($0.furtherCalls(images: images)) * pace.call
            }
            let own = Double(images < showers ? 0 : min(images, pace.mostCompared)) * pace.comparison
            return Double(images) * drawing + (verdict ?? 0) + own + Double(exampleCount) * pace.judgement
        }
        if !isGiven("evaluate.images") {
            let most = min(exampleCount, mostInMemory, run.network.exampleShape.gridSizes.isEmpty ? 50_000 : 5000)
            // People expect the figures of the CaloChallenge, so these may exceed the share by half.
            let hasChallenge = pace.comparison > 0 && judging(showers) <= 1.5 * evaluationShare * budget.seconds
            let least = hasChallenge && showers <= mostInMemory ? showers : fewestJudged
            run.evaluate.images = max(least, min(most, steps(in: evaluationShare * budget.seconds, taking: judging)))
        }
        if !isGiven("evaluate.inLoopImages") { run.evaluate.inLoopImages = min(1000, run.evaluate.images / 2) }
        let evaluation =
            judging(run.evaluate.images) + Double(10 * run.evaluate.inLoopImages * budget.calls) * pace.call
        let training = max(0.2 * budget.seconds, budget.seconds - pace.fixed - evaluation)
        var rest = training
        typealias Count = WritableKeyPath<RunConfiguration, Int>
        func set(_ stage: RunStage, _ key: String, _ length: Count, _ interval: Count?, share: Double) {
            let seconds = { [run] in pace.seconds(of: stage, steps: $0, run) }
            guard seconds(1) > 0 else { return }
            if !isGiven(key) { run[keyPath: length] = steps(in: share * training, taking: seconds) }
            rest -= seconds(run[keyPath: length])
            // An imitation's first steps are its dearest, so no interval takes longer than this one.
            if let interval {
                run[keyPath: interval] = steps(in: min(600, max(20, budget.seconds / 20)), taking: seconds)
            }
        }
        set(.teacher, "teacher.steps", \.teacher.steps, \.teacher.checkpointEverySteps, share: teacherShare)
        let classifying = min(classifierShare, mostClassifierSteps * pace.classifier / training)
        set(.classifier, "classifier.steps", \.classifier.steps, nil, share: classifying)
        let imitatesLong = run.imitate.distance == .detail && run.network.startWaves.isEmpty
        let imitating =
            run.network.backbone == .rings
            ? showerImitationShare : imitatesLong ? detailImitationShare : imitationShare
        set(.imitate, "imitate.steps", \.imitate.steps, \.imitate.checkpointEverySteps, share: imitating)
        set(
            .distil, "distil.studentUpdates", \.distil.studentUpdates, \.distil.checkpointEverySteps,
            share: max(0.1, rest / training))
    }

    /// The steps that fit into a time, to two digits, and at least one. They can differ in length, hence the bisection.
    package static func steps(in seconds: Double, taking total: (_ steps: Int) -> Double) -> Int {
        let most = (0..<30).reversed().reduce(1) { total($0 + 1 << $1) <= seconds ? $0 + 1 << $1 : $0 }
        return Int(rounded(Double(most)))
    }

    /// So that people can read and type it.
    package static func rounded(_ number: Double, digits: Int = 2) -> Double {
        Double(String(format: "%.\(digits)g", number)) ?? number
    }
}
