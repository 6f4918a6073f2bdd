package import DMDFiles

/// Images and labels in a pair of IDX files, like those of MNIST. Grey images are `[N, rows, columns]`, others `[N,
/// rows, columns, channels]`, and labels `[N]`.
///
/// ``BoxAverage`` scales the images to the resolution. A value v becomes v / 127.5 - 1. The images are read on demand.
/// Those of a compressed file are kept in memory, with a byte for each value.
package struct IDXImages: ExampleSource {
    package let classCount: Int
    private let resolution: Int
    private let pictures: IDXFile
    private let classes: [UInt8]
    private let rule: BoxAverage

    /// Looks at the headers and at all labels.
    ///
    /// Throws: if a file is missing, damaged or not an IDX file, their counts differ, or a label is not in 0..<classes.
    package init(images: String, labels: String, resolution: Int, classes: Int) throws(DatasetError) {
        try self.init(
            images: FileContent(path: images), labels: FileContent(path: labels), resolution: resolution,
            classes: classes)
    }

    package init(
        images: FileContent, labels: FileContent, resolution: Int, classes classCount: Int
    ) throws(DatasetError) {
        pictures = try IDXFile(images, dimensions: 3...4)
        let names = try IDXFile(labels, dimensions: 1...1)
        guard pictures.sizes[0] == names.sizes[0] else {
            throw .countsDiffer(
                first: images.name, firstCount: pictures.sizes[0], second: labels.name, secondCount: names.sizes[0])
        }
        classes = try names.values(0..<names.sizes[0])
        if let index = classes.firstIndex(where: { $0 >= classCount }) {
            throw .labelOutOfRange(
                source: labels.name, record: index + 1, label: Int(classes[index]), classes: classCount)
        }
        (self.classCount, self.resolution) = (classCount, resolution)
        rule = BoxAverage(
            height: pictures.sizes[1], width: pictures.sizes[2],
            channels: pictures.sizes.count == 4 ? pictures.sizes[3] : 1, resolution: resolution)
    }

    package var shape: ExampleShape { ExampleShape(pictureSide: resolution, channels: channels) }
    package var channels: Int { pictures.sizes.count == 4 ? pictures.sizes[3] : 1 }
    package var count: Int { classes.count }
    package var labels: [Int] { classes.map(Int.init) }
    package var memoryByteCount: Int { pictures.memoryByteCount + classes.count }

    package func examples(_ indices: [Int]) throws(DatasetError) -> LabelledImages {
        let stored = pictures.sizes.dropFirst().reduce(1, *)
        var pixels: [Float] = []
        pixels.reserveCapacity(indices.count * elementCount)
        for index in indices { pixels += rule.image(try pictures.values(index * stored..<(index + 1) * stored)) }
        return LabelledImages(
            pixels: pixels, labels: indices.map { Int(classes[$0]) }, shape: shape, classCount: classCount)
    }
}

/// An array of bytes in IDX, the format of MNIST's files (LeCun, Cortes and Burges 1998), gzip-compressed or not.
///
/// The file begins with two zero bytes and the type of the values. Only type 8 is read here: unsigned bytes. Then come
/// the number of dimensions and the size of each dimension. A size has four bytes, the highest first. The values come
/// last, and the last dimension runs fastest. Nothing follows them.
struct IDXFile: Sendable {
    /// The sizes of the dimensions.
    let sizes: [Int]
    private let content: FileContent
    private let headerCount: Int

    private static let unsignedBytes: UInt8 = 8

    /// True for the first bytes of an IDX file of unsigned bytes.
    static func isIDX(_ bytes: [UInt8]) -> Bool { bytes.starts(with: [0, 0, unsignedBytes]) }

    /// Reads the header of a file with this number of dimensions.
    ///
    /// Throws: `notIDX` if it does not begin like one. `truncatedFile`, `corruptFile` or `excess` if the content
    /// contradicts its header or checksum. `empty` if a size is zero.
    init(_ content: FileContent, dimensions: ClosedRange<Int>) throws(DatasetError) {
        let source = content.name
        if content.ending == .corrupt { throw .corruptFile(source: source) }
        let start = try content.bytes(0..<min(4, content.count))
        guard start.count == 4 else {
            throw content.ending == .truncated
                ? .truncatedFile(source: source, byteCount: content.count)
                : .notIDX(source: source, start: Self.text(start), dimensions: dimensions)
        }
        let dimensionCount = Int(start[3])
        guard Self.isIDX(start), dimensions.contains(dimensionCount) else {
            throw .notIDX(source: source, start: Self.text(start), dimensions: dimensions)
        }
        headerCount = 4 + 4 * dimensionCount
        guard content.count >= headerCount else { throw .truncatedFile(source: source, byteCount: content.count) }
        let header = try content.bytes(0..<headerCount)
        sizes = (0..<dimensionCount).map { dimension in
            header[4 + 4 * dimension..<8 + 4 * dimension].reduce(0) { $0 << 8 | Int($1) }
        }
        guard !sizes.contains(0) else { throw .empty(source: source) }
        let valueCount = FileContent.byteCount(sizes, valueSize: 1)
        guard content.ending == .complete, content.count - headerCount >= valueCount else {
            throw .truncatedFile(source: source, byteCount: content.count)
        }
        guard content.count - headerCount == valueCount else {
            throw .excess(source: source, byteCount: content.count - headerCount - valueCount)
        }
        self.content = content
    }

    /// The number of bytes that are kept in memory.
    var memoryByteCount: Int { content.memoryByteCount }

    /// Returns some of the values. The number of all values is the product of the sizes.
    func values(_ range: Range<Int>) throws(DatasetError) -> [UInt8] {
        try content.bytes(headerCount + range.lowerBound..<headerCount + range.upperBound)
    }

    private static func text(_ bytes: [UInt8]) -> String {
        bytes.isEmpty ? "nothing" : bytes.map(String.init).joined(separator: " ")
    }
}
