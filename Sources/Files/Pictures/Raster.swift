/// An image of 8-bit samples, as files and screens have it.
package struct Raster: Sendable, Equatable {
    package let width: Int, height: Int
    /// Samples per pixel: 1 (greyscale) or 3 (RGB).
    package let channels: Int
    /// The samples, `[height, width, channels]` row-major, sRGB.
    package var samples: [UInt8]

    /// Traps: if the sizes are not positive, the channels neither 1 nor 3, or the count differs from the shape.
    package init(width: Int, height: Int, channels: Int, samples: [UInt8]) {
        precondition(width > 0 && height > 0, "an image of \(width) x \(height) pixels")
        precondition(channels == 1 || channels == 3, "an image of \(channels) channels; 1 and 3 are supported")
        precondition(
            samples.count == width * height * channels,
            "\(samples.count) samples for \(width) x \(height) x \(channels)")
        (self.width, self.height, self.channels, self.samples) = (width, height, channels, samples)
    }

    /// Larger pictures are refused. A damaged header can claim terabytes.
    static let mostPixels = 1 << 29

    /// Undoes the multiplication of colours by their opacity, which follows the channels of each pixel and is `most` for an
    /// opaque one.
    static func divideByOpacity<Sample: FixedWidthInteger>(_ samples: inout [Sample], channels: Int, most: Int) {
        for pixel in stride(from: 0, to: samples.count, by: channels + 1) where samples[pixel + channels] > 0 {
            let opacity = Int(samples[pixel + channels])
            for place in pixel..<pixel + channels {
                samples[place] = Sample(min(most, (Int(samples[place]) * most + opacity / 2) / opacity))
            }
        }
    }

    /// Mixes samples with white; each pixel of `samples` has an alpha value after its channels.
    static func onWhite(_ samples: [UInt8], channels: Int) -> [UInt8] {
        var mixed: [UInt8] = []
        mixed.reserveCapacity(samples.count / (channels + 1) * channels)
        for pixel in stride(from: 0, to: samples.count, by: channels + 1) {
            let alpha = Int(samples[pixel + channels])
            for sample in samples[pixel..<pixel + channels] {
                mixed.append(UInt8((Int(sample) * alpha + 255 * (255 - alpha) + 127) / 255))
            }
        }
        return mixed
    }
}

extension UInt8 {
    /// The 8-bit sample of a training value in -1...1: (x + 1) · 127.5, rounded half up, clamped; 0 for NaN.
    package init(sampleOf value: Float) {
        let level = ((value + 1) * 127.5 + 0.5).rounded(.down)
        // A conversion of NaN would trap. The comparison is false for NaN, so it gives 0.
        self = level > 0 ? UInt8(Swift.min(level, 255)) : 0
    }
}

/// A contact sheet of images: one row per class, the first `columns` images of each, enlarged by whole pixels.
package struct ImageGrid: Sendable {
    package var columns: Int
    /// Pixels around and between cells.
    package var padding = 2
    /// The enlargement is the smallest whole factor that makes a cell at least this many pixels high and wide.
    package var minimumCellSize = 32
    /// The sample value of padding and of empty cells.
    package var background: UInt8 = 96

    ///
    /// Traps: if `columns` is not positive.
    package init(columns: Int) {
        precondition(columns > 0, "a grid of \(columns) columns")
        self.columns = columns
    }

    /// Draws images as a grid of `rows` rows.
    ///
    /// Shapes: `images` `[N, height, width, channels]`, values in -1...1, 1 or 3 channels; `labels` `[N]`. The label of
    /// an image is its row. If a row has too few images, the rest of it is background. If it has too many, the last
    /// ones are left out.
    /// Traps: if the counts do not match or a label is not in 0..<rows.
    package func draw(_ images: [Float], labels: [Int], rows: Int, height: Int, width: Int, channels: Int) -> Raster {
        let imageSize = height * width * channels
        precondition(
            images.count == labels.count * imageSize,
            "\(images.count) values for \(labels.count) images of \(height) x \(width) x \(channels)")
        let scale = max(1, (minimumCellSize + min(height, width) - 1) / min(height, width))
        let pitch = (row: height * scale + padding, column: width * scale + padding)
        let size = (height: rows * pitch.row + padding, width: columns * pitch.column + padding)
        var sheet = Raster(
            width: size.width, height: size.height, channels: channels,
            samples: [UInt8](repeating: background, count: size.height * size.width * channels))
        var filled = [Int](repeating: 0, count: rows)
        for (index, row) in labels.enumerated() {
            precondition((0..<rows).contains(row), "an image of row \(row) in a grid of \(rows) rows")
            guard filled[row] < columns else { continue }
            let image = Raster(
                width: width, height: height, channels: channels,
                samples: images[index * imageSize..<(index + 1) * imageSize].map(UInt8.init(sampleOf:)))
            sheet.paste(image, scale: scale, top: padding + row * pitch.row, left: padding + filled[row] * pitch.column)
            filled[row] += 1
        }
        return sheet
    }
}

extension Raster {
    /// Copies `image` in, each of its pixels as a square of `scale` x `scale`.
    fileprivate mutating func paste(_ image: Raster, scale: Int, top: Int, left: Int) {
        for y in 0..<image.height * scale {
            for x in 0..<image.width * scale {
                let from = ((y / scale) * image.width + x / scale) * channels
                let to = ((top + y) * width + left + x) * channels
                for channel in 0..<channels { samples[to + channel] = image.samples[from + channel] }
            }
        }
    }
}

/// A picture of sets of points in the plane, side by side. It is darker where there are more points.
package struct ScatterPlot: Sendable {
    /// The pixels of a panel's side.
    package var side = 320
    /// The coordinates that a panel shows run from minus to plus this.
    package var reach: Float = 1.2

    package init() {}

    /// Draws each set `[N, 2]` in a panel of its own; the second coordinate points up. Points outside are left out.
    ///
    /// Traps: without a set, or if a count is odd.
    package func draw(_ sets: [[Float]]) -> Raster {
        precondition(!sets.isEmpty, "a scatter plot of 0 sets")
        let margin = 8
        let (width, height) = (sets.count * (side + margin) + margin, side + 2 * margin)
        var sheet = Raster(
            width: width, height: height, channels: 1, samples: [UInt8](repeating: 208, count: width * height))
        for (index, points) in sets.enumerated() {
            precondition(points.count.isMultiple(of: 2), "a scatter plot of \(points.count) numbers in pairs")
            let left = margin + index * (side + margin)
            for (row, line) in panel(points).enumerated() {
                sheet.samples.replaceSubrange(
                    (margin + row) * width + left..<(margin + row) * width + left + side, with: line)
            }
        }
        return sheet
    }

    /// Returns the rows of a panel. Each point makes a square of 3 x 3 pixels darker: it multiplies their brightness by
    /// 2/3.
    private func panel(_ points: [Float]) -> [[UInt8]] {
        var rows = [[Float]](repeating: [Float](repeating: 1, count: side), count: side)
        func pixel(_ coordinate: Float) -> Int? {
            let place = (coordinate / reach + 1) / 2 * Float(side)
            return place >= 0 && place < Float(side) ? Int(place) : nil
        }
        for n in stride(from: 0, to: points.count, by: 2) {
            guard let x = pixel(points[n]), let y = pixel(-points[n + 1]) else { continue }
            for row in max(0, y - 1)...min(side - 1, y + 1) {
                for column in max(0, x - 1)...min(side - 1, x + 1) { rows[row][column] *= 2 / 3 }
            }
        }
        return rows.map { $0.map { UInt8(sampleOf: 2 * $0 - 1) } }
    }
}
