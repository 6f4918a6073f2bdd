package import DMDConfiguration
package import DMDDatasets
package import DMDDiffusion
package import DMDEvaluation
import DMDFiles
import DMDModels
import DMDPublished
package import DMDTensors
package import DMDTraining

/// Pictures of the data before the judges, with 8 bits as in people's files. Latents are decoded, real ones too.
///
/// The networks learn all pictures, so only the search for copies can find a student that remembers them.
package struct JudgedPictures: JudgedData {
    package let reader: EvidenceReader
    package let indices: [Int], testingPlaces: [Int]
    package let originals: (searched: [Int], others: [Int])
    let shape: ExampleShape

    private let data: TrainingExamples, autoencoder: (any Autoencoder)?
    private let labels: [Int], captions: [String]?
    private let describe: (_ values: [Double], _ label: Int) -> EvidenceReader.Example

    /// Decoding latents takes far longer than judging them.
    static func mostExamples(_ configuration: RunConfiguration) -> Int {
        configuration.data.autoencoder.isEmpty ? 5000 : 600
    }

    package init(_ data: TrainingExamples, indices all: [Int], _ configuration: RunConfiguration) throws {
        let (network, indices) = (configuration.network, Array(all.prefix(Self.mostExamples(configuration))))
        let choosing = Set(BestStudent.choosingExamples(of: data, configuration))
        (self.indices, testingPlaces) = (indices, indices.indices.filter { !choosing.contains(indices[$0]) })
        let others = HeldOutSplit(count: data.count, holdingOutEvery: 10, seed: 1).heldOut.spread(atMost: 500)
        originals = (Set(0..<data.count).subtracting(others).sorted(), others)
        (self.data, autoencoder) = (data, try configuration.loadAutoencoder())
        labels = indices.map { [all = data.source.labels] in all[$0] }
        captions = network.readsCaptions ? indices.map { [all = data.source.captions] in all[$0] } : nil

        let some = try data.gather(indices.spread(atMost: configuration.data.autoencoder.isEmpty ? 100 : 16)).examples
        let sample = autoencoder?.decode(some) ?? some
        shape = ExampleShape(pictureSide: sample.shape[1], width: sample.shape[2], channels: sample.shape[3])
        let observables = PictureObservables(shape)
        let hasClasses = network.conditional && network.classes > 1
        let toldClasses = network.conditional && network.classes <= 100 ? network.classes : 0
        describe = { values, label in
            // The first pixel is among the statistics, because a picture of one pixel has no others.
            let statistics = values.prefix(3).map { Float($0) } + (0..<toldClasses).map { $0 == label ? 1 : 0 }
            return .init(
                values: values, observables: observables.values(values), statistics: statistics, group: Float(label))
        }
        reader = try .withResNet(
            names: observables.names, shape: shape, grouping: hasClasses ? Grouping(name: "class") : nil,
            sample: Self.values(sample).map { [describe] in describe($0, 0) })
    }

    /// For each of some labels, another image of this class, until a class has none left.
    static func indices(with wanted: [Int], among labels: [Int]) -> [Int] {
        var members = Dictionary(grouping: PictureMeasures.scattered(labels.count)) { labels[$0] }
        return wanted.map { members[$0]?.popLast() }.prefix { $0 != nil }.compactMap(\.self)
    }

    package func condition(of places: [Int]) -> Condition {
        captions.map { all in Condition(captions: places.map { all[$0] }) }
            ?? Condition(labels: places.map { labels[$0] })
    }

    package func values(ofExamples indices: [Int]) throws -> [[Double]] { decoded(try data.gather(indices).examples) }

    package func values(of samples: Tensor, byStudent: Bool, _ range: Range<Int>, among places: [Int]) -> [[Double]] {
        decoded(samples)
    }

    package func example(_ values: [Double], at place: Int, of origin: String) -> EvidenceReader.Example {
        describe(values, labels[place])
    }

    package func searchedNumbers(of samples: Tensor, byStudent: Bool) -> Tensor { samples }

    package func searchedNumbers(ofExamples indices: [Int]) throws -> Tensor {
        try data.gather(indices).examples.reshaped(Shape(indices.count, data.source.elementCount))
    }

    private func decoded(_ images: Tensor) -> [[Double]] { Self.values(autoencoder?.decode(images) ?? images) }

    private static func values(_ pictures: Tensor) -> [[Double]] {
        (0..<pictures.shape[0]).map {
            pictures.samples($0..<$0 + 1).elements.map { Double(UInt8(sampleOf: $0)) / 127.5 - 1 }
        }
    }

    /// The sheet of samples and their nearest training pictures.
    package func nearestSheet(_ judged: JudgedSamples) throws -> [ReportContents.Grid] {
        try MapSheets(pictures: shape)?.grids(of: judged.neighbours) ?? []
    }

    /// Nil if there are only captions.
    package static func cost(_ configuration: RunConfiguration, _ examples: any ExampleSource) -> VerdictCost? {
        guard examples.hasImages else { return nil }
        return VerdictCost(
            configuration, shape: examples.shape, width: examples.elementCount,
            mostExamples: min(examples.count, mostExamples(configuration)))
    }
}
