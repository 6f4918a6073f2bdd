package import DMDFiles
import Foundation

/// Captions without pictures: a text file with one on each line. Empty lines do not count.
package struct PromptList: ExampleSource {
    package let shape: ExampleShape
    package let captions: [String]

    /// `side` and `channels` are the size of the images that the networks would learn.
    ///
    /// Throws: `unreadable` or `notText` if the file cannot be read, and `noPrompts` if it has no caption.
    package init(path: String, shape: ExampleShape) throws(DatasetError) {
        captions = try Self.captions(path: path)
        self.shape = shape
    }

    /// The captions in the file at `path`: at least one.
    package static func captions(path: String) throws(DatasetError) -> [String] {
        let text = try TextFile.decode(DataFile.bytes(path: path), source: path)
        let captions = text.split(whereSeparator: \.isNewline)
            .map { $0.trimmingCharacters(in: .whitespaces) }.filter { !$0.isEmpty }
        guard !captions.isEmpty else { throw .noPrompts(path: path) }
        return captions
    }

    package var hasImages: Bool { false }
    package var count: Int { captions.count }

    package func examples(_ indices: [Int]) -> LabelledExamples {
        LabelledExamples(
            pixels: [Float](repeating: 0, count: indices.count * elementCount), labels: indices.map { _ in 0 },
            captions: indices.map { captions[$0] }, shape: shape, classCount: classCount)
    }
}
