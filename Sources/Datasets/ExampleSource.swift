package import DMDFiles

/// A data set whose examples are read on demand.
package protocol ExampleSource: Sendable {
    var shape: ExampleShape { get }
    var classCount: Int { get }
    /// The class of each image, in `0..<classCount`. Known without reading the images.
    var labels: [Int] { get }
    /// The caption of each image; empty if there are no captions.
    var captions: [String] { get }
    /// False for a list of captions without images. The examples' pixels are then zeros.
    var hasImages: Bool { get }
    /// The deviation of the numbers if they have been standardised to the mean 0, as arrays are; otherwise nil.
    var standardisedDeviation: Float? { get }
    var count: Int { get }
    /// What the survey of a path with pictures found; nil for other data.
    var survey: PictureSurvey? { get }
    /// The memory that the source takes, in bytes.
    var memoryByteCount: Int { get }

    /// Reads the examples with the given numbers, in that order.
    ///
    /// Throws: if a file cannot be read any more, or has become shorter.
    func examples(_ indices: [Int]) throws(DatasetError) -> LabelledExamples
}

extension ExampleSource {
    package var classCount: Int { 1 }
    package var labels: [Int] { [Int](repeating: 0, count: count) }
    package var memoryByteCount: Int { 0 }
    package var captions: [String] { [String](repeating: "", count: count) }
    package var hasImages: Bool { true }
    package var standardisedDeviation: Float? { nil }
    package var survey: PictureSurvey? { nil }

    /// The number of values in one example.
    package var elementCount: Int { shape.count }
}

/// A data set in memory: examples of one shape, each with a class.
package struct LabelledExamples: ExampleSource, Equatable {
    /// The values of one example after the other. Those of pictures are in -1...1.
    package let pixels: [Float]
    /// The class of each image, in `0..<classCount`.
    package let labels: [Int]
    /// The numbers known about each image, such as an energy and an angle; empty if there are none.
    package let numbers: [[Float]]
    /// The caption of each image; empty if there are no captions.
    package let captions: [String]
    /// The captions for a network that reads them encoded; nil for others.
    package let encodedCaptions: EncodedCaptions?
    package let shape: ExampleShape
    package let classCount: Int

    /// Traps if the counts of values, labels, numbers and captions do not belong together.
    package init(
        pixels: [Float], labels: [Int], numbers: [[Float]]? = nil, captions: [String]? = nil,
        encodedCaptions: EncodedCaptions? = nil, shape: ExampleShape, classCount: Int = 1
    ) {
        precondition(pixels.count == labels.count * shape.count, "images: \(pixels.count) values of \(shape.sizes)")
        precondition(labels.allSatisfy { (0..<classCount).contains($0) }, "images: a label outside 0..<\(classCount)")
        let numbers = numbers ?? labels.map { _ in [] }
        let captions = captions ?? labels.map { _ in "" }
        precondition(
            numbers.count == labels.count && captions.count == labels.count,
            "images: numbers of \(numbers.count) and \(captions.count) captions for \(labels.count) images")
        precondition(
            encodedCaptions?.states.count ?? labels.count == labels.count,
            "images: \(encodedCaptions?.states.count ?? 0) encoded captions for \(labels.count) images")
        (self.pixels, self.labels, self.numbers, self.captions) = (pixels, labels, numbers, captions)
        (self.encodedCaptions, self.shape, self.classCount) = (encodedCaptions, shape, classCount)
    }

    package var count: Int { labels.count }
    package var memoryByteCount: Int { 4 * pixels.count }

    /// The values of one example.
    package func image(_ index: Int) -> ArraySlice<Float> { pixels[index * elementCount..<(index + 1) * elementCount] }

    package func examples(_ indices: [Int]) -> LabelledExamples {
        LabelledExamples(
            pixels: indices.flatMap(image), labels: indices.map { labels[$0] }, numbers: indices.map { numbers[$0] },
            captions: indices.map { captions[$0] }, encodedCaptions: encodedCaptions?[indices], shape: shape,
            classCount: classCount)
    }
}

/// Captions as pretrained text encoders give them to a network.
package struct EncodedCaptions: Sendable, Equatable {
    /// For each caption the states of its tokens, one after the other, and then the pooled state.
    package let states: [[Float]]
    /// The same for a missing caption.
    package let nothing: [Float]
    /// The length of the pooled state; 0 if the network reads none.
    package let pooledCount: Int
    /// Numbers that the network reads together with each caption.
    package let sizes: [Float]

    package init(states: [[Float]], nothing: [Float], pooledCount: Int, sizes: [Float]) {
        (self.states, self.nothing, self.pooledCount, self.sizes) = (states, nothing, pooledCount, sizes)
    }

    /// The encodings of some of the captions.
    package subscript(indices: [Int]) -> EncodedCaptions {
        EncodedCaptions(states: indices.map { states[$0] }, nothing: nothing, pooledCount: pooledCount, sizes: sizes)
    }
}
