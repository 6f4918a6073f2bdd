package import DMDCommunication
package import DMDConfiguration
import DMDCoordination
import DMDDatasets
package import DMDDiffusion
import DMDFiles
import DMDJobs
package import DMDKernels
import DMDModels
import DMDRuns
package import DMDTensors
package import DMDTraining

/// Times training cycles (ratio critic updates and one student update) on random images, in one process or between the
/// ranks of a communicator.
package struct CycleBenchmark {
    /// The project's standard case: 8.0 million weights a network, 32x32 colour images, 32 at a time, the paper's ratio,
    /// noise levels and GAN weights.
    package static var standard: RunConfiguration {
        var configuration = RunConfiguration(name: "bench")
        configuration.data.source = .file(path: "not read")
        configuration.network = NetworkConfiguration(
            resolution: 32, imageChannels: 3, classes: 10, channels: 64, channelMultipliers: [1, 2, 2], blocks: 2,
            attentionResolutions: [16, 8])
        configuration.distil.batch = 32
        configuration.distil.microbatches = 1
        configuration.distil.ratio = 5
        configuration.distil.studentSigmas = [80]
        configuration.distil.headGroups = 32
        (configuration.distil.minIndex, configuration.distil.maxIndex) = (20, 980)
        (configuration.distil.ganWeight, configuration.distil.criticGanWeight) = (3e-3, 1e-2)
        (configuration.distil.studentLearningRate, configuration.distil.criticLearningRate) = (2e-6, 2e-6)
        configuration.launch.ranks = 1
        configuration.launch.threadsPerRank = 2
        return configuration
    }

    /// What was measured.
    package struct Measurement: Sendable {
        /// The processes that shared each batch, and the parts it was cut into.
        package let ranks: Int, microbatches: Int
        /// The median over the cycles. The slowest rank decides the time of each cycle.
        package let secondsPerCycle: Double
        /// The most memory that one of the processes ever held, MiB.
        package let peakResidentMebibytes: Int
        /// Weights of one network.
        package let parameters: Int
        /// The critic's loss at the last step, head included.
        package let lastCriticLoss: Double
        /// Floating-point operations of a cycle, by ``StepWork``.
        package let operationsPerCycle: Double
        /// The machine's peaks: the better of a measurement before the cycles and one after them.
        package let peak: MachinePeak
        /// The mean seconds of a cycle that rank 0 spends in each kind of operation.
        package let secondsByOperation: [OperationProfile.Kind: Double]
        /// The mean seconds of a cycle that rank 0 spends on everything else: losses, draws, the tape.
        package let secondsInTheRest: Double
    }

    private var configuration: RunConfiguration
    private let cycles: Int
    private let warmup: Int
    private let communicator: any Communicator

    /// - Parameters:
    ///   - configuration: network, batch, ratio, threads and kind of reduction are read.
    ///   - cycles: the cycles to time.
    ///   - warmup: the cycles before them, which make primitives and fill the memory pool.
    ///   - communicator: the ranks that share each batch; by default this process alone.
    ///   - microbatches: the parts of a batch, each computed alone: a number that divides the batch, at least one a rank.
    ///     By default those of the configuration.
    package init(
        _ configuration: RunConfiguration, cycles: Int, warmup: Int = 1,
        communicator: any Communicator = SelfCommunicator(), microbatches: Int? = nil
    ) {
        let microbatches = microbatches ?? configuration.distil.microbatches
        precondition(
            configuration.distil.batch.isMultiple(of: microbatches),
            "CycleBenchmark: \(microbatches) microbatches of a batch of \(configuration.distil.batch)")
        (self.configuration, self.cycles, self.warmup) = (configuration, cycles, warmup)
        self.configuration.distil.microbatches = microbatches
        self.communicator = communicator
    }

    /// Runs the cycles. Collective; the measurement is returned on rank 0.
    package func run() throws -> Measurement? {
        ThreadPool.configure(threadCount: configuration.launch.threadsPerRank)
        let settings = configuration.distil
        let stage = try makeStage()
        let steps = StageSteps(stage, configuration, communicator)
        var (step, lastCriticLoss) = (0, 0.0)
        func runCycle() throws {
            for turn in 0..<settings.ratio.typical {
                let measured = try steps.take(step, turn == 0 ? .criticAndStudent : .criticOnly)
                func value(_ name: String) -> Double { measured.first { $0.name == name }?.value ?? 0 }
                lastCriticLoss = value("loss.denoising") + settings.criticGanWeight * value("loss.head")
                step += 1
            }
        }
        let peakBefore = MachinePeak.measure()
        if settings.featureShare > 0 {
            // Only the first steps of a run compute real features.
            for _ in 0..<2 { try runCycle() }
            step = max(step, settings.realFeatureSteps)
        }
        for _ in 0..<warmup { try runCycle() }
        var seconds: [Double] = []
        func runCycles() throws {
            for _ in 0..<cycles {
                try communicator.barrier()
                seconds.append(try elapsedSeconds(runCycle))
            }
        }
        // Only the profile of rank 0 is shown. Ranks that are threads of one process cannot record at the same time.
        var profile: [OperationProfile.Kind: Double] = [:]
        if communicator.rank == 0 { profile = try OperationProfile.record(runCycles) } else { try runCycles() }
        let resident = ProcessMemory.peakResidentMebibytes
        let mean = seconds.reduce(0, +) / Double(cycles)
        let reports = try communicator.gather(value: [Double(resident)] + seconds)
        guard communicator.rank == 0 else { return nil }
        let slowest = (1...cycles).map { number in reports.map { $0[number] }.max() ?? 0 }
        let perCycle = profile.mapValues { $0 / Double(cycles) }
        return Measurement(
            ranks: communicator.size, microbatches: settings.microbatches, secondsPerCycle: median(slowest),
            peakResidentMebibytes: Int(reports.map { $0[0] }.max() ?? 0),
            parameters: stage.networks[0].optimizer.weights.layout.parameterCount, lastCriticLoss: lastCriticLoss,
            operationsPerCycle: StepWork(configuration).operationsPerCycle,
            peak: peakBefore.merged(with: .measure()), secondsByOperation: perCycle,
            secondsInTheRest: mean - perCycle.values.reduce(0, +))
    }

    /// The distillation of a random network, or of the teacher's folder, on a batch of random images. A dry run needs no files.
    func makeStage() throws -> DistillationStage {
        let factory = StageFactory(configuration, rank: communicator.rank, of: communicator.size)
        return try makeStage(teacherWeights(factory.denoiser), factory)
    }

    /// The same with these weights of the teacher's network.
    package func makeStage(_ trained: NetworkWeights, _ factory: StageFactory) throws -> DistillationStage {
        let stage = try factory.distillation(of: trained, data.source)
        stage.hasRealExamples = false
        return stage
    }

    /// The weights of the teacher's network: those of its folder, or random ones. A dry run reads no files.
    package func teacherWeights(_ denoiser: Denoiser) throws -> NetworkWeights {
        let precision = configuration.precision.onThisProcessor.teacher
        if KernelCall.areTraced { return configuration.dryTeacher(denoiser) }
        if configuration.teacher.model != nil { return try StoredTeacher(configuration, denoiser: denoiser).weights }
        return NetworkWeights(denoiser.layout, precision: precision, seed: configuration.run.seed)
    }

    /// A batch of random images. One of many microbatches repeats some.
    package var data: TrainingExamples {
        let (denoiser, network) = (Denoiser(configuration.network), configuration.network)
        let count = min(
            configuration.distil.batch, max(128, configuration.distil.batch / configuration.distil.microbatches))
        let pixels = RandomStream(seed: configuration.run.seed, purpose: .dataOrder).normal(
            denoiser.shape(count), step: 0, firstSample: 0)
        let texts = denoiser.backbone.exampleCondition(count: count).texts.compactMap(\.self)
        let images = LabelledExamples(
            pixels: pixels.elements, labels: (0..<count).map { $0 % network.classes },
            numbers: (0..<count).map { _ in [Float](repeating: 0, count: network.numberCount) },
            encodedCaptions: texts.first.map { text in
                EncodedCaptions(
                    states: texts.map { $0.states.tokens + $0.states.pooled },
                    nothing: text.nothing.tokens + text.nothing.pooled, pooledCount: text.nothing.pooled.count,
                    sizes: text.sizes)
            }, shape: network.imageShape,
            classCount: network.classes)
        return TrainingExamples(images, seed: configuration.run.seed)
    }
}
