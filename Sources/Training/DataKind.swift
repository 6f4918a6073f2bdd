package import DMDConfiguration
package import DMDCoordination
package import DMDDatasets
package import DMDDiffusion
package import DMDFiles
package import DMDModels
package import DMDPublished
package import DMDRuns
package import DMDTensors
package import DMDTransforms

/// A kind of data, such as class images, captions or arrays: all that a run does differently for it.
///
/// Each kind has a module, or a folder in one. A new one conforms to this protocol and takes its place in `DataKinds`. The worker
/// and the stages then need no change.
package protocol DataKind: Sendable {
    /// True if a run with this configuration learns data of this kind.
    static func matches(_ configuration: RunConfiguration) -> Bool

    /// The rules about keys that this kind needs, or that only it understands. They are checked for every run.
    static var relations: [ConfigurationRelation<RunConfiguration>] { get }

    /// Sets the networks' input dimensions from the data files.
    static func readFiles(into configuration: inout RunConfiguration) throws(ConfigurationError)

    init(_ configuration: RunConfiguration)
    var configuration: RunConfiguration { get }

    /// What messages call an example.
    var noun: ExampleNoun { get }

    /// True if a classifier learns the labels in a stage of its own, and then measures the pictures.
    var hasClassifier: Bool { get }

    /// Opens the examples, and checks that they suit the run. It reads no more of them than it must.
    func open() throws -> any ExampleSource

    /// True if the run converts the data once, before it trains.
    var isPrepared: Bool { get }

    /// How the run converts `examples`, which ``open()`` returned. It writes nothing yet.
    func preparation(of examples: any ExampleSource) throws -> Preparation

    /// True if ``preparation(of:)`` leaves slow results in the ``RunCache``, so that the other ranks wait for the first.
    var cachesPreparation: Bool { get }

    /// The memory that `examples` take in a rank. By default, prepared ones stay in their files.
    func bytes(of examples: any ExampleSource) -> DataBytes

    /// What a restart passes to ``preparation(of:)`` instead of opening the data. By default nil, and it opens them.
    var outline: (any ExampleSource)? { get }
    /// Saves what ``outline`` needs beside the prepared files.
    func keepOutline(of examples: any ExampleSource)

    /// What people should know about the data before the networks learn them: a line for each thing.
    func notes(on examples: any ExampleSource) throws -> [Note]

    /// Tries a few examples, and throws if a run would stop while it prepares them.
    func tryExamples(_ examples: any ExampleSource) throws

    /// What `dmd2 doctor` finds out about data that are not prepared yet, and about what the networks learn.
    func findings(beforePreparationOf examples: any ExampleSource) -> [Finding]
    func findings(on examples: any ExampleSource) -> [Finding]

    /// True if all values lie between -1 and 1.
    var valuesAreBounded: Bool { get }

    /// The transform between array values and network inputs; nil for images.
    func transform() throws(CheckpointError) -> ArrayTransform?

    /// What the discriminator reads, and what chooses the best student. `examples` are those that the networks learn, and `sample` has a few of them. By
    /// default they follow from the shape.
    func observables(of examples: any ExampleSource, sample: [[Float]]) -> any ExampleObservables

    /// The way from the networks' numbers of these examples to the units of the data. By default nil: they are the same.
    func decodingToUnits(of examples: any ExampleSource) throws -> ShapeObservables.Decoding?

    /// Up to `count` of the `examples` that ``open()`` returned, spread over all, in the networks' numbers. It writes nothing.
    func sample(of examples: any ExampleSource, count: Int) throws -> DataSample

    /// The samples that show a run's progress; nil if people could not read them.
    func sampleSheet(of examples: any ExampleSource) throws -> SampleSheet?

    /// What turns the networks' examples into pictures; nil if they need nothing.
    func autoencoder() throws -> (any Autoencoder)?

    /// Turns images of the networks into pictures: an autoencoder decodes latents.
    func pictures(of images: Tensor) throws -> Tensor

    /// Arranges the pictures of a sheet.
    func raster(of pictures: Tensor, _ sheet: SampleSheet) -> Raster

    /// The number of examples that each generator draws for ``evaluate(_:)``, without those for the report. Forecasts need it.
    func evaluatedCount(of examples: any ExampleSource) -> Int

    /// Measures a part of the kind's own tests for data of `count` examples, and returns the seconds of the whole on one rank. Up to three ranks
    /// share them. The default is 0, for statistics that are quick.
    func comparisonSeconds(count: Int) throws -> Double

    /// The examples that these tests need.
    var fewestCompared: Int { get }

    /// The work of the verdict on the `examples` that ``open()`` returned; nil if this kind has none.
    func verdictCost(of examples: any ExampleSource) throws -> VerdictCost?

    /// Compares student and teacher. Collective.
    func evaluate(_ stage: EvaluationStage) throws
}

extension DataKind {
    package static var relations: [ConfigurationRelation<RunConfiguration>] { [] }
    package static func readFiles(into configuration: inout RunConfiguration) {}

    package var noun: ExampleNoun { .image }
    package var hasClassifier: Bool { false }
    package var isPrepared: Bool { false }
    package func preparation(of examples: any ExampleSource) -> Preparation { Preparation { examples } }
    package var cachesPreparation: Bool { false }
    package func bytes(of examples: any ExampleSource) -> DataBytes {
        DataBytes(kept: isPrepared ? 0 : examples.memoryByteCount)
    }
    package var outline: (any ExampleSource)? { nil }
    package func keepOutline(of examples: any ExampleSource) {}
    package func notes(on examples: any ExampleSource) -> [Note] { [] }
    package func tryExamples(_ examples: any ExampleSource) {}
    package func findings(beforePreparationOf examples: any ExampleSource) -> [Finding] { findings(on: examples) }
    package func findings(on examples: any ExampleSource) -> [Finding] {
        let network = configuration.network
        return [DataCheck.labels(examples.labels, classes: network.classes, isConditional: network.conditional)]
    }
    package var valuesAreBounded: Bool { false }
    package func transform() -> ArrayTransform? { nil }
    package func decodingToUnits(of examples: any ExampleSource) -> ShapeObservables.Decoding? { nil }
    package func sample(of examples: any ExampleSource, count: Int) -> DataSample {
        // Broken pictures are left out later too.
        let pixels = (0..<examples.count).spread(atMost: count).compactMap { try? examples.examples([$0]).pixels }
        return (pixels, observables(of: examples, sample: []), nil)
    }
    package func observables(of examples: any ExampleSource, sample: [[Float]]) -> any ExampleObservables {
        ShapeObservables(
            configuration.network, decoding: valuesAreBounded ? ShapeObservables.clipping : nil, sample: sample)
    }

    package func sampleSheet(of examples: any ExampleSource) -> SampleSheet? { nil }
    package func evaluatedCount(of examples: any ExampleSource) -> Int { configuration.evaluate.images }

    package func verdictCost(of examples: any ExampleSource) throws -> VerdictCost? { nil }
    package func comparisonSeconds(count: Int) throws -> Double { 0 }
    package var fewestCompared: Int { 0 }
    package func autoencoder() -> (any Autoencoder)? { nil }
    package func pictures(of images: Tensor) throws -> Tensor { try autoencoder()?.decode(images) ?? images }
    package func raster(of pictures: Tensor, _ sheet: SampleSheet) -> Raster {
        ImageGrid(columns: sheet.columns).draw(
            pictures.elements, labels: sheet.rows, rows: sheet.rowCount, height: pictures.shape[1],
            width: pictures.shape[2], channels: pictures.shape[3])
    }
}

/// Some examples in the networks' numbers, and observables that take as long as those of the run will. It has the run's
/// preparation if they needed one, because learning a transform again takes seconds.
package typealias DataSample = (examples: [[Float]], observables: any ExampleObservables, preparation: Preparation?)
