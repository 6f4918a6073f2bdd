package import DMDTensors
import Glibc

/// Compares how one observable is distributed in two sets.
struct ObservableComparison {
    /// The probability of a larger difference between two sets of one distribution.
    ///
    /// Formula: the test of Kolmogorov and Smirnov, with the approximation of Stephens 1970.
    let probability: Double
    /// ½ Σ (p - q)² / (p + q) over bins that hold equal shares of the data: 0 for equal distributions, 1 for separate
    /// ones.
    let separation: Double
    /// The difference of the means in standard deviations of the data, and the ratio of the standard deviations.
    let shift: Double, spread: Double
    /// A range of values that the other set nearly lacks, and its share in the data. Nil if there is none.
    let gap: (range: ClosedRange<Float>, share: Double)?

    /// Small sets have fewer bins. Otherwise chance would leave some of them empty.
    private static let mostBins = 40, fewestInBin = 20
    /// In a gap, the other set has less than `gapFilling` of its expected examples. The gap has at least `gapShare` of
    /// the data.
    private static let gapFilling = 0.1, gapShare = 0.04

    /// Traps: if a set is empty, or has a NaN.
    init(data: [Float], other: [Float]) {
        precondition(!data.isEmpty && !other.isEmpty, "comparison of \(data.count) and \(other.count) values")
        precondition(!(data + other).contains(where: \.isNaN), "comparison of values with a NaN")
        let (data, other) = (data.sorted(), other.sorted())
        let (count, otherCount) = (Double(data.count), Double(other.count))

        var (i, j, distance) = (0, 0, 0.0)
        while i < data.count && j < other.count {
            let value = min(data[i], other[j])
            while i < data.count && data[i] == value { i += 1 }
            while j < other.count && other[j] == value { j += 1 }
            distance = max(distance, abs(Double(i) / count - Double(j) / otherCount))
        }
        let root = (count * otherCount / (count + otherCount)).squareRoot()
        let scaled = (root + 0.12 + 0.11 / root) * distance
        probability = Self.kolmogorov(scaled)

        // Equal values stay in one bin.
        var edges: [Float] = []
        let binCount = max(2, min(Self.mostBins, min(data.count, other.count) / Self.fewestInBin))
        for bin in 1..<binCount {
            let edge = data[bin * data.count / binCount]
            if edge > edges.last ?? data[0] { edges.append(edge) }
        }
        func shares(_ values: [Float]) -> [Double] {
            var shares = [Double](repeating: 0, count: edges.count + 1)
            var bin = 0
            for value in values {
                while bin < edges.count && value >= edges[bin] { bin += 1 }
                shares[bin] += 1 / Double(values.count)
            }
            return shares
        }
        let (expected, found) = (shares(data), shares(other))
        separation = zip(expected, found).reduce(0) { sum, pair in
            let total = pair.0 + pair.1
            return total > 0 ? sum + (pair.0 - pair.1) * (pair.0 - pair.1) / total / 2 : sum
        }

        var widest: (range: ClosedRange<Float>, share: Double)?
        var start = 0
        while start < expected.count {
            var end = start
            while end < expected.count && found[end] < Self.gapFilling * expected[end] { end += 1 }
            let share = expected[start..<end].reduce(0, +)
            if share >= Self.gapShare && share > widest?.share ?? 0 {
                let low = start == 0 ? data[0] : edges[start - 1]
                widest = (low...(end > edges.count ? data[data.count - 1] : edges[end - 1]), share)
            }
            start = max(end, start + 1)
        }
        gap = widest

        let (dataMoments, otherMoments) = (Self.moments(data), Self.moments(other))
        let deviation = max(dataMoments.deviation, .leastNormalMagnitude)
        shift = dataMoments.deviation == 0 ? 0 : (otherMoments.mean - dataMoments.mean) / deviation
        spread = dataMoments.deviation == 0 ? 1 : otherMoments.deviation / deviation
    }

    /// 2 Σ (-1)^(k-1) exp(-2 k² x²): the probability that the statistic is larger than x.
    private static func kolmogorov(_ x: Double) -> Double {
        if x < 0.2 { return 1 }
        let sum = (1...100).reduce(0.0) { sum, k in
            sum + (k.isMultiple(of: 2) ? -1 : 1) * exp(-2 * Double(k * k) * x * x)
        }
        return min(1, max(0, 2 * sum))
    }

    private static func moments(_ values: [Float]) -> (mean: Double, deviation: Double) {
        let mean = values.reduce(0) { $0 + Double($1) } / Double(values.count)
        let square = values.reduce(0) { $0 + (Double($1) - mean) * (Double($1) - mean) } / Double(values.count)
        return (mean, square.squareRoot())
    }
}

/// Simple measures of an image. A certificate uses them to say how generated images differ from real ones.
package struct ImageObservables: Sendable {
    package let names: [String]
    /// True if the images are not pictures but what an autoencoder makes of them. These have no colours and no bounds.
    package let areLatents: Bool

    /// Between 4 and 5 of 255 levels.
    private static let smoothStep: Float = 0.035

    package init(channels: Int, areLatents: Bool = false) {
        self.areLatents = areLatents
        names =
            areLatents
            ? ["mean of the latents", "contrast of the latents", "sharpness of the latents"]
            : ["brightness", "contrast", "sharpness", "smooth area"] + (channels > 1 ? ["colourfulness"] : [])
    }

    /// The measures of each image, next to each other: `[N, names]`.
    ///
    /// * brightness: the mean of all values
    /// * contrast: their standard deviation
    /// * sharpness: the mean difference between a value and its right and lower neighbours
    /// * smooth area: the share of these differences that the eye hardly sees; grain lowers it
    /// * colourfulness: the mean difference between the largest and the smallest channel of a pixel
    ///
    /// Shape: images `[N, height, width, channels]`.
    package func values(_ images: Tensor) -> [Float] {
        let (height, width, channels) = (images.shape[1], images.shape[2], images.shape[3])
        return (0..<images.shape[0]).flatMap { index in
            let image = images.samples(index..<index + 1).buffer
            let mean = image.reduce(0, +) / Float(image.count)
            let variance = image.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Float(image.count)
            var (steps, smooth, colour) = (Float(0), Float(0), Float(0))
            func add(step: Float) {
                steps += abs(step)
                smooth += abs(step) < Self.smoothStep ? 1 : 0
            }
            for y in 0..<height {
                for x in 0..<width {
                    let start = (y * width + x) * channels
                    let pixel = image[start..<start + channels]
                    colour += (pixel.max() ?? 0) - (pixel.min() ?? 0)
                    for place in start..<start + channels {
                        if x + 1 < width { add(step: image[place + channels] - image[place]) }
                        if y + 1 < height { add(step: image[place + width * channels] - image[place]) }
                    }
                }
            }
            let neighbours = Float(max(1, channels * (height * (width - 1) + width * (height - 1))))
            let measures = [
                mean, variance.squareRoot(), steps / neighbours, smooth / neighbours, colour / Float(height * width),
            ]
            return measures.prefix(names.count)
        }
    }
}
