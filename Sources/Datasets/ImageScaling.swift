package import DMDFiles

/// Brings pictures of any size to one size.
///
/// ``BoxAverage`` keeps whole pictures and pads them; this cuts off what is beside the wanted proportions.
package enum CentreCrop {
    /// The largest centred part of a picture that has the proportions of `shape`, scaled to it. The levels say what becomes -1 and 1.
    ///
    /// Shape of the result: `[height, width, channels]`, with 1 or 3 channels. Grey pictures get equal colours, and colours
    /// become grey as in television: 0.299 red, 0.587 green, 0.114 blue. If the part shrinks, a pixel is the mean over the
    /// area that it covers, with parts of pixels at the borders. If it grows, a pixel is interpolated bilinearly between the
    /// nearest centres, as PyTorch does without `align_corners`.
    package static func scaled(_ picture: Picture, to shape: ExampleShape, levels: PictureLevels) -> [Float] {
        precondition(shape.count > 0 && [1, 3].contains(shape.sizes[2]), "CentreCrop: a picture of \(shape.sizes)")
        let (size, channels) = ((height: shape.sizes[0], width: shape.sizes[1]), shape.sizes[2])
        let range = levels.range(of: picture)
        let values =
            switch picture.samples {
            case .bytes(let samples): scaled(samples, picture, size, range) { Double($0) }
            case .words(let samples, _): scaled(samples, picture, size, range) { Double($0) }
            case .numbers(let samples): scaled(samples, picture, size, range) { Double($0) }
            }
        if channels == picture.channels { return values.map { Float($0) } }
        if channels == 3 { return values.flatMap { [Float](repeating: Float($0), count: 3) } }
        return stride(from: 0, to: values.count, by: 3).map { pixel in
            // Equal colours stay exactly as they are.
            let (red, green, blue) = (values[pixel], values[pixel + 1], values[pixel + 2])
            return Float(green + 0.299 * (red - green) + 0.114 * (blue - green))
        }
    }

    /// Whole numbers make the result exact except for the last rounding.
    private static func scaled<Sample>(
        _ samples: [Sample], _ picture: Picture, _ size: (height: Int, width: Int), _ range: ClosedRange<Double>,
        number: (Sample) -> Double
    ) -> [Double] {
        let (width, height, channels) = (picture.width, picture.height, picture.channels)
        let keptRows = max(1, min(height, width * size.height / size.width))
        let keptColumns = max(1, min(width, height * size.width / size.height))
        let (top, left) = ((height - keptRows) / 2, (width - keptColumns) / 2)
        let (rows, columns) = (sources(keptRows, to: size.height), sources(keptColumns, to: size.width))
        // The rows of the result that each kept row is a part of.
        var targets = [[(row: Int, weight: Double)]](repeating: [], count: keptRows)
        for (row, source) in rows.enumerated() {
            for (offset, weight) in source.weights.enumerated() {
                targets[source.first + offset].append((row, Double(weight)))
            }
        }
        var sums = [Double](repeating: 0, count: size.height * size.width * channels)
        for y in 0..<keptRows {
            var row = [Double](repeating: 0, count: size.width * channels)
            for (x, source) in columns.enumerated() {
                for (offset, weight) in source.weights.enumerated() {
                    let pixel = ((top + y) * width + left + source.first + offset) * channels
                    for channel in 0..<channels {
                        let value = min(max(number(samples[pixel + channel]), range.lowerBound), range.upperBound)
                        row[x * channels + channel] += Double(weight) * value
                    }
                }
            }
            for target in targets[y] {
                let first = target.row * row.count
                for index in row.indices { sums[first + index] += target.weight * row[index] }
            }
        }
        let weightSum = Double(rows[0].weights.reduce(0, +)) * Double(columns[0].weights.reduce(0, +))
        let black = weightSum * range.lowerBound
        let scale = weightSum * ((range.upperBound - range.lowerBound) / 2)
        return sums.map { ($0 - black) / scale - 1 }
    }

    /// The neighbouring pixels that one pixel of the result is made of. All pixels of a result have the same sum of
    /// weights.
    private struct Source {
        let first: Int
        let weights: [Int]
    }

    private static func sources(_ length: Int, to side: Int) -> [Source] {
        length < side ? interpolated(length, to: side) : averaged(length, to: side)
    }

    /// Means over areas. The unit is 1/side of an old pixel: an old pixel is `side` long and a new one `length`.
    private static func averaged(_ length: Int, to side: Int) -> [Source] {
        (0..<side).map { index in
            let (start, end) = (index * length, (index + 1) * length)
            let pixels = start / side...(end - 1) / side
            return Source(
                first: pixels.lowerBound, weights: pixels.map { min(($0 + 1) * side, end) - max($0 * side, start) })
        }
    }

    /// Interpolation between centres. The unit is 1/(2 side) of an old pixel, counted from the centre of the first.
    private static func interpolated(_ length: Int, to side: Int) -> [Source] {
        let pixel = 2 * side
        return (0..<side).map { index in
            let position = min(max((2 * index + 1) * length - side, 0), (length - 1) * pixel)
            let rest = position % pixel
            return Source(first: position / pixel, weights: rest == 0 ? [pixel] : [pixel - rest, rest])
        }
    }
}

/// Brings images of bytes to a square resolution.
///
/// An image is padded with 0 to the smallest square whose side is a multiple of the resolution. The padding is even on
/// opposite sides, and an odd pixel goes to the end. Each pixel of the result is the mean over its box. So 28x28
/// becomes 32x32 for a resolution of 32, 16 or 8, and stays as it is for 28 or 14. Nothing is interpolated or cut off.
struct BoxAverage {
    private let height: Int, width: Int, channels: Int
    private let resolution: Int
    /// The side of a box.
    private let factor: Int
    /// The rows and columns of padding before the first row and column.
    private let top: Int, left: Int

    /// The rule for images of one size. Traps if a size is not positive.
    init(height: Int, width: Int, channels: Int, resolution: Int) {
        precondition(
            height > 0 && width > 0 && channels > 0 && resolution > 0,
            "box average: \(height) x \(width) x \(channels) to resolution \(resolution)")
        (self.height, self.width, self.channels, self.resolution) = (height, width, channels, resolution)
        factor = (max(height, width) + resolution - 1) / resolution
        (top, left) = ((factor * resolution - height) / 2, (factor * resolution - width) / 2)
    }

    /// Returns an image whose values 0...255 have become -1...1. Shapes: `values` `[height, width, channels]`, result
    /// `[resolution, resolution, channels]`.
    func image(_ values: [UInt8]) -> [Float] {
        let scale = 1 / (Float(factor * factor) * 127.5)
        var sums = [Int](repeating: 0, count: resolution * resolution * channels)
        for y in 0..<height {
            for x in 0..<width {
                let source = (y * width + x) * channels
                let target = ((y + top) / factor * resolution + (x + left) / factor) * channels
                for channel in 0..<channels { sums[target + channel] += Int(values[source + channel]) }
            }
        }
        return sums.map { Float($0) * scale - 1 }
    }
}
