package import DMDFiles

/// Images of bytes that have one size and a class each, from IDX files or from LMDB. They are read on demand.
///
/// An image is padded with 0 to the smallest square whose side is a multiple of the resolution. The padding is even on
/// opposite sides, and an odd pixel goes to the end. Each pixel of the result is the mean over its box. So 28x28
/// becomes 32x32 for a resolution of 32, 16 or 8, and stays as it is for 28 or 14. Nothing is interpolated or cut off.
/// A value v becomes v / 127.5 - 1.
package struct ByteImages: ExampleSource {
    package let labels: [Int]
    package let classCount: Int
    package let memoryByteCount: Int
    package let channels: Int
    private let height: Int, width: Int, resolution: Int
    /// Returns an image as `[height, width, channels]`.
    private let read: @Sendable (Int) throws(DatasetError) -> [UInt8]

    /// `sizes` are height, width and channels, and `keptBytes` what `read` holds in memory. With nil for `classes`, there are as
    /// many as the largest label says.
    ///
    /// Throws: if a label is not in `0..<classes`. `source` names their file.
    init(
        labels: [Int], source: String, classes: Int?, sizes: [Int], resolution: Int, keptBytes: Int = 0,
        read: @escaping @Sendable (Int) throws(DatasetError) -> [UInt8]
    ) throws(DatasetError) {
        let classCount = classes ?? (labels.max() ?? 0) + 1
        if let index = labels.firstIndex(where: { !(0..<classCount).contains($0) }) {
            throw .labelOutOfRange(source: source, record: index + 1, label: labels[index], classes: classCount)
        }
        (self.labels, self.classCount, self.resolution, self.read) = (labels, classCount, resolution, read)
        (height, width, channels) = (sizes[0], sizes[1], sizes[2])
        memoryByteCount = keptBytes + 8 * labels.count
    }

    package var shape: ExampleShape { ExampleShape(pictureSide: resolution, channels: channels) }
    package var count: Int { labels.count }

    package func examples(_ indices: [Int]) throws(DatasetError) -> LabelledExamples {
        var pixels: [Float] = []
        pixels.reserveCapacity(indices.count * elementCount)
        for index in indices { pixels += boxMeans(try read(index)) }
        return LabelledExamples(
            pixels: pixels, labels: indices.map { labels[$0] }, shape: shape, classCount: classCount)
    }

    private func boxMeans(_ values: [UInt8]) -> [Float] {
        let side = (max(height, width) + resolution - 1) / resolution
        let (top, left) = ((side * resolution - height) / 2, (side * resolution - width) / 2)
        var sums = [Int](repeating: 0, count: resolution * resolution * channels)
        for y in 0..<height {
            for x in 0..<width {
                let source = (y * width + x) * channels
                let target = ((y + top) / side * resolution + (x + left) / side) * channels
                for channel in 0..<channels { sums[target + channel] += Int(values[source + channel]) }
            }
        }
        let scale = 1 / (Float(side * side) * 127.5)
        return sums.map { Float($0) * scale - 1 }
    }
}
