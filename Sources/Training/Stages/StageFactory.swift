import DMDCommunication
package import DMDConfiguration
import DMDCoordination
package import DMDDatasets
package import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDModels
import DMDONNX
import DMDPublished
import DMDRuns
package import DMDTensors

/// Makes the stages of a configuration. Runs, benchmarks and forecasts all get theirs here, so they cannot differ.
package struct StageFactory {
    package let denoiser: Denoiser
    private let kind: any DataKind
    private let configuration: RunConfiguration
    private let precision: PrecisionConfiguration
    private let owner: Owner?

    /// The stages of one of `rankCount` ranks. Without a `precision`, it is that of a run of one rank on this processor.
    package init(
        _ kind: any DataKind, precision: PrecisionConfiguration? = nil, rank: Int = 0,
        of rankCount: Int = 1
    ) {
        (self.kind, configuration) = (kind, kind.configuration)
        self.precision = precision ?? configuration.precision.onThisProcessor
        (denoiser, owner) = (Denoiser(configuration.network), configuration.owner(rank: rank, of: rankCount))
    }

    /// Stands in for the observables of the run's kind, for examples that the run has not prepared.
    package var observables: (any ExampleObservables)?

    private var seed: UInt64 { configuration.run.seed }

    /// A run passes the result of ``describedForClusters(_:)``, which a timing can do without.
    package func teacher(_ examples: any ExampleSource, described: [[Float]] = []) -> TeacherStage {
        TeacherStage(
            configuration.teacher, denoiser: denoiser, precision: precision.teacher,
            data: TrainingExamples(examples, seed: seed), described: described, seed: seed, owner: owner)
    }

    /// With so many, the true frequency of a cluster is within about a tenth of the intended one.
    private static let examplesForEachCluster = 128

    /// The examples to which the network's clusters are fitted; none if it has no clusters. Throws: if the data cannot be read.
    package func describedForClusters(_ data: TrainingExamples) throws -> [[Float]] {
        guard let clusters = denoiser.clusters else { return [] }
        let count = min(data.count, Self.examplesForEachCluster * clusters.count)
        return try stride(from: 0, to: count, by: clusters.count).flatMap {
            clusters.descriptions(of: try data.batch(first: $0, count: min(clusters.count, count - $0)).examples)
        }
    }

    /// `images` are those that it may learn.
    package func classifier(_ data: TrainingExamples) -> ClassifierStage {
        let network = configuration.network
        return ClassifierStage(
            configuration.classifier,
            classifier: ImageClassifier(
                resolution: network.resolution, width: network.imageWidth, imageChannels: network.imageChannels,
                classes: network.classes),
            data: data, movesImages: configuration.data.autoencoder.isEmpty, seed: seed, owner: owner)
    }

    /// `trained` are the weights of the teacher's network.
    package func imitation(of trained: NetworkWeights, _ examples: any ExampleSource) -> ImitationStage {
        ImitationStage(
            configuration, denoiser: denoiser, trained: trained, precision: precision.student,
            data: TrainingExamples(examples, seed: seed), seed: seed, owner: owner)
    }

    /// `start` is the result of ``imitation(of:_:)``, if the run has that stage.
    ///
    /// Throws: if the data cannot be read.
    package func distillation(
        of trained: NetworkWeights, from start: NetworkWeights? = nil, _ examples: any ExampleSource
    ) throws -> DistillationStage {
        let data = TrainingExamples(examples, seed: seed)
        var inputs = LossInputs(configuration.distil, seed: seed)
        (inputs.labelCount, inputs.numberCount) = (configuration.network.labelCount, configuration.network.numberCount)
        let readsData = configuration.distil.usesGAN && !configuration.distil.usesHead
        if readsData || configuration.keepsBestStudent {
            inputs.observables = try realObservables(data, teacher: trained)
        }
        if readsData, let observables = inputs.observables { inputs.views = try views(data, observables) }
        if configuration.distil.featureShare > 0 { inputs.features = try features(data) }
        let regression = configuration.regressionSchedule.map {
            TeacherPairs(
                teacher: FrozenTeacher(configuration.distil, denoiser: denoiser, trained: trained),
                sampler: configuration.pairSampler, data: data,
                noise: RandomStream(seed: seed, purpose: .regressionNoise),
                schedule: $0, distance: meanSquaredDistance, settings: configuration.distil)
        }
        return DistillationStage(
            configuration.distil, denoiser: denoiser, trained: trained, start: start, precision: precision,
            classes: configuration.network.trainedLabelCount, data: data, regression: regression, inputs: inputs,
            evaluated: configuration.evaluate.student, seed: seed, owner: owner)
    }

    /// The student's start, trained in this process and in memory. Nil if the run has no stage `imitate`.
    package func imitated(_ trained: NetworkWeights, _ examples: any ExampleSource) throws -> NetworkWeights? {
        guard configuration.imitate.steps > 0 else { return nil }
        let steps = StageSteps(imitation(of: trained, examples), configuration, SelfCommunicator())
        for step in 0..<configuration.imitate.steps { _ = try steps.take(step, .single) }
        return try steps.result()
    }

    /// The way from the networks' numbers to examples as `distil.features` reads them.
    func decodingForOwner(_ data: TrainingExamples, _ decoder: TinyAutoencoder?) throws -> (Variable) -> Variable {
        if let decoding = try kind.decodingToUnits(of: data.source) {
            return { Observation.ofSamples($0) { example, _ in decoding(example) } }
        }
        let shades = configuration.network.learntShades
        // Pictures get their channels first, as in PyTorch.
        return { reorderAxes(decoder?.pictures(of: $0) ?? shades?.pictures(of: $0) ?? $0, [2, 0, 1]) }
    }

    /// The way from the networks' numbers to examples as people get them, in units of about their deviation.
    private func decoding(_ data: TrainingExamples) -> (Variable) -> Variable {
        let observables = observables ?? kind.observables(of: data.source, sample: [])
        return { Observation.ofSamples($0) { example, _ in observables.decoded(example) } }
    }

    /// A cell of the discriminator reads 4 cells along each axis.
    private static let mostAxesOfDetail = 3

    /// Detail is local, so the observables stand for the whole example and its condition. Where features lead, these see the whole.
    private func views(_ data: TrainingExamples, _ observables: RealObservables) throws -> [any DiscriminatorView] {
        if let parts = observables.viewOfParts { return [parts] }
        let (network, shape) = (configuration.network, configuration.network.exampleShape)
        // Numbers that a transform puts before the array lie on no grid.
        guard (1...Self.mostAxesOfDetail).contains(shape.gridSizes.count), shape.count == network.imageShape.count
        else { return [observables] }
        let detail = DetailView(
            shape, sample: try data.sample(mostValues: 1 << 18).batch.examples, decode: decoding(data))
        return configuration.distil.featuresLead && network.numberCount == 0 ? [detail] : [observables, detail]
    }

    private func features(_ data: TrainingExamples) throws -> any FrozenFeatures {
        let decoder = try configuration.loadFeatureDecoder()
        guard configuration.distil.features.isEmpty else {
            return DecodedFeatures(
                try FeatureGraph(path: configuration.distil.features), decode: try decodingForOwner(data, decoder))
        }
        let plain = decoding(data)
        func decoded(_ examples: Variable) -> Variable { decoder?.pictures(of: examples) ?? plain(examples) }
        let sample = try data.sample(mostValues: decoder == nil ? 1 << 20 : 1 << 16).batch.examples
        let values = (0..<sample.shape[0]).flatMap { decoded(Variable(sample.samples($0..<$0 + 1))).value.elements }
        let network = try ResNetFeatures(configuration.shapeForFeatures, sample: Tensor(values, Shape(values.count)))
        return DecodedFeatures(network, decode: decoded)
    }

    private static let mostObservedNumbers = 1 << 23, mostObservedExamples = 1 << 16, mostObservedClasses = 100

    private func realObservables(_ data: TrainingExamples, teacher: NetworkWeights) throws -> RealObservables {
        let (network, size) = (configuration.network, data.source.elementCount)
        let count = min(
            Self.mostObservedExamples, max(256, Self.mostObservedNumbers / size),
            configuration.mostSampledExamples(width: size + network.numberCount))
        let (examples, known) = try data.sample(mostValues: count * size).batch
        let condition = denoiser.condition(known, ofExamples: examples, teacher, seed: seed)
        let sample = (0..<min(32, condition.count)).map { examples.samples($0..<$0 + 1).elements }
        return RealObservables(
            observables ?? kind.observables(of: data.source, sample: sample), examples: examples,
            condition,
            classes: network.labelCount <= Self.mostObservedClasses ? network.labelCount : 0)
    }
}
