package import DMDDatasets
import DMDFiles
import DMDTraining
import Foundation

/// All that a run needs of its pictures once they are prepared. A restart reads this instead of their folders and captions.
struct SourceOutline: ExampleSource, Codable {
    let count: Int, shape: ExampleShape, classCount: Int
    let labels: [Int], captions: [String]
    let hasImages: Bool

    init(_ source: any ExampleSource) {
        (count, shape, classCount) = (source.count, source.shape, source.classCount)
        (labels, captions, hasImages) = (source.labels, source.captions, source.hasImages)
    }

    func examples(_ indices: [Int]) throws(DatasetError) -> LabelledExamples { throw .notOpen }
}

extension PictureKind {
    /// It hashes the encoders.
    package var cachesPreparation: Bool { true }

    package var outline: (any ExampleSource)? {
        RunCache(configuration)["outline"].flatMap { try? JSONDecoder().decode(SourceOutline.self, from: Data($0)) }
    }

    package func keepOutline(of examples: any ExampleSource) {
        RunCache(configuration)["outline"] = (try? JSONEncoder().encode(SourceOutline(examples))).map(Array.init)
    }
}
