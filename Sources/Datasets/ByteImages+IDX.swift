extension ByteImages {
    /// Opens a pair of IDX files, like those of MNIST. Grey images are `[N, rows, columns]`, others `[N, rows, columns,
    /// channels]`, and labels `[N]`. The images of a compressed file are kept in memory, with a byte for each value.
    ///
    /// Throws: if a file is damaged or not an IDX file, their counts differ, or a label is not in `0..<classes`.
    package init(idx images: FileContent, labels: FileContent, resolution: Int, classes: Int) throws(DatasetError) {
        let (pictures, names) = (try IDXFile(images, dimensions: 3...4), try IDXFile(labels, dimensions: 1...1))
        let (count, sizes) = (pictures.sizes[0], Array((pictures.sizes + [1])[1...3]))
        guard count == names.sizes[0] else {
            throw .countsDiffer(first: images.name, firstCount: count, second: labels.name, secondCount: names.sizes[0])
        }
        let stored = sizes.reduce(1, *)
        try self.init(
            labels: names.values(0..<count).map(Int.init), source: labels.name, classes: classes, sizes: sizes,
            resolution: resolution, keptBytes: images.memoryByteCount
        ) { index throws(DatasetError) in try pictures.values(index * stored..<(index + 1) * stored) }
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
        try content.checkIsWhole()
        let start = try content.bytes(0..<min(4, content.count))
        guard start.count == 4, Self.isIDX(start), case let dimensionCount = Int(start[3]),
            dimensions.contains(dimensionCount)
        else {
            let text = start.isEmpty ? "nothing" : start.map(String.init).joined(separator: " ")
            throw .notIDX(source: source, start: text, dimensions: dimensions)
        }
        headerCount = 4 + 4 * dimensionCount
        guard content.count >= headerCount else { throw .truncatedFile(source: source, byteCount: content.count) }
        let header = try content.bytes(0..<headerCount)
        sizes = (0..<dimensionCount).map { dimension in
            header[4 + 4 * dimension..<8 + 4 * dimension].reduce(0) { $0 << 8 | Int($1) }
        }
        guard !sizes.contains(0) else { throw .empty(source: source) }
        let valueCount = FileContent.byteCount(sizes, valueSize: 1)
        guard content.count - headerCount >= valueCount else {
            throw .truncatedFile(source: source, byteCount: content.count)
        }
        guard content.count - headerCount == valueCount else {
            throw .excess(source: source, byteCount: content.count - headerCount - valueCount)
        }
        self.content = content
    }

    /// Returns some of the values. The number of all values is the product of the sizes.
    func values(_ range: Range<Int>) throws(DatasetError) -> [UInt8] {
        try content.bytes(headerCount + range.lowerBound..<headerCount + range.upperBound)
    }
}
