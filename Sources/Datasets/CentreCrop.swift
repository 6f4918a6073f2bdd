package import DMDFiles

/// Brings pictures of any size to one size.
///
/// ``ByteImages`` stay whole and are padded; this cuts off what is beside the wanted proportions.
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
