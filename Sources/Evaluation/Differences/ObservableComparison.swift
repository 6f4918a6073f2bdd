import DMDFiles
import Glibc

/// Compares how one observable is distributed in two sets.
struct ObservableComparison {
    /// The probability of a larger difference between two sets of one distribution.
    ///
    /// Formula: the test of Kolmogorov and Smirnov, with the approximation of Stephens 1970.
    let probability: Double
    /// See ``Histogram/separation(from:)``. The bins hold equal shares of the data.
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
        let bins = [-.infinity] + edges.map(Double.init) + [.infinity]
        let histograms = [data, other].map { Histogram($0, edges: bins) }
        let (expected, found) = (histograms[0].shares, histograms[1].shares)
        separation = histograms[0].separation(from: histograms[1])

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

        let (dataMoments, otherMoments) = (data.moments, other.moments)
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

    /// How the distribution differs, as the end of a sentence that begins with the observable.
    var text: String {
        if let gap {
            let share = Int((100 * gap.share).rounded())
            let range = Double(gap.range.lowerBound)...Double(gap.range.upperBound)
            let (low, high) = (range.coarseText(of: range.lowerBound), range.coarseText(of: range.upperBound))
            return "is hardly ever between \(low) and \(high), where \(share)% of the real ones are"
        }
        return change
    }

    /// The same without the observable's units.
    var change: String {
        if abs(shift) > 0.02 && abs(shift) > abs(spread - 1) {
            return "is too \(shift > 0 ? "high" : "low") by \(NumberText.figure(abs(shift))) standard deviations"
        }
        if abs(spread - 1) > 0.02 {
            let change = Int((100 * abs(spread - 1)).rounded())
            return "varies \(change)% too \(spread > 1 ? "much" : "little")"
        }
        return "has another shape"
    }
}
