import DMDFiles
import DMDModels
import Foundation

extension ColumnCurves {
    /// Learns the shape of each curve from `sample`, and its ends from all `count` examples, which `all` visits.
    ///
    /// In a row of different quantities (`isRow`), the columns go by their ranks: all with `auto`, and otherwise those that have
    /// few values or many zeros. Ranks draw random numbers for repeated values, which would hide the shapes in a map or a
    /// series. So other columns are only standardised, after a logarithm with `log`, and with `auto` if their tails need one.
    init(
        _ kind: ArrayTransform.Kind, isRow: Bool, sample: [[Double]], count: Int,
        all: (_ visit: ([Double]) -> Void) throws -> Void
    ) rethrows {
        func sorted(_ column: Int) -> [Double] {
            // Millions of columns take long enough to look like a rank that hangs.
            FileProgress.note()
            return sample.map { $0[column] }.sorted()
        }
        var surveys = sample[0].indices.map { column in
            let sorted = sorted(column)
            let tally = Tally(sorted)
            let goesByRanks = isRow && (kind == .auto || tally.isClosed() || 100 * tally.zeroCount >= sorted.count)
            guard goesByRanks else { return Survey(scale: ColumnScale(sorted: sorted), ranks: []) }
            let scale = ColumnScale(ranking: sorted)
            return Survey(scale: scale, ranks: tally.segments(scale))
        }
        try all { example in for column in surveys.indices { surveys[column].add(example[column]) } }
        // The numbers of a map are one quantity, whose resolution is that of its usual places.
        let usualSpread = isRow ? 0 : surveys.map(\.scale.spread).sorted()[surveys.count / 2]
        var (columns, segments) = ([Column](), [Segment]())
        columns.reserveCapacity(surveys.count)
        segments.reserveCapacity(surveys.count)
        for (index, survey) in surveys.enumerated() {
            let values = survey.ranks.isEmpty ? sorted(index) : []
            let floor = survey.ranks.isEmpty ? survey.floor(kind, sample: values) : 0
            var scale = survey.scale
            scale.spread = max(scale.spread, usualSpread)
            let first = Int32(segments.count)
            func column() -> Column {
                Column(
                    first: first, last: max(first, Int32(segments.count - 1)),
                    stepsPerUnit: survey.rounding.stepsPerUnit,
                    floor: floor,
                    scale: scale)
            }
            let own =
                survey.ranks.isEmpty
                ? survey.standardised(column(), sample: values, count: count) : survey.ranked(count: count)
            segments += own
            columns.append(column())
        }
        (self.columns, self.segments) = (Packed(columns), Packed(segments))
    }

    /// A curve of ranks for each of some `samples`, which are a `fraction` of the values that `all` visits. It keeps rarer repeated values
    /// than those of arrays do.
    init(ranking samples: [[Double]], fraction: Double, all: (_ visit: (_ column: Int, Double) -> Void) throws -> Void)
        rethrows
    {
        var surveys = samples.map { values in
            let sorted = values.sorted()
            let scale = ColumnScale(ranking: sorted)
            let ranks = Tally(sorted).segments(scale, mostValues: Tally.mostListed, isFine: true)
            return Survey(scale: scale, ranks: ranks)
        }
        try all { surveys[$0].add($1) }
        var (columns, segments) = ([Column](), [Segment]())
        for (survey, values) in zip(surveys, samples) {
            let first = Int32(segments.count)
            segments += survey.ranked(count: Int(Double(values.count) / fraction) + survey.uncovered.count)
            columns.append(
                Column(
                    first: first, last: Int32(segments.count - 1), stepsPerUnit: survey.rounding.stepsPerUnit, floor: 0,
                    scale: survey.scale))
        }
        (self.columns, self.segments) = (Packed(columns), Packed(segments))
    }

    /// One curve for all numbers, so that a shape has the same numbers wherever it lies. It is a straight line from the least value of
    /// `all` examples to the greatest, unless they have the ``Shades`` of masked pictures.
    init(pixelsLike sample: [[Double]], all: (_ visit: ([Double]) -> Void) throws -> Void) rethrows {
        let width = sample[0].count
        let scale = ColumnScale(sorted: sample.prefix(max(1, (1 << 18) / width)).joined().sorted())
        var (survey, shades) = (Survey(scale: scale, ranks: []), Shades.Survey())
        try all { example in
            for value in example {
                survey.add(value)
                shades.add(value)
            }
        }
        let (white, stepsPerUnit) = (ArrayTransform.whiteInSigmaData, survey.rounding.stepsPerUnit)
        let curve = Shades(shades.ranges(within: survey.least...survey.most)).pieces.map { shades, numbers in
            Segment(
                start: white * numbers.lowerBound, end: white * numbers.upperBound, low: shades.lowerBound,
                high: shades.upperBound)
        }
        segments = Packed(Array(repeatElement(curve, count: width).joined()))
        columns = Packed(
            (0..<width).map { place in
                let (first, last) = (Int32(place * curve.count), Int32((place + 1) * curve.count - 1))
                return Column(first: first, last: last, stepsPerUnit: stepsPerUnit, floor: 0, scale: scale)
            })
    }

    var arePixels: Bool {
        let white = ArrayTransform.whiteInSigmaData
        return columns.numbers.allSatisfy {
            segments.numbers[Int($0.first)].start == -white && segments.numbers[Int($0.last)].end == white
        }
    }

    var areMaskedPixels: Bool { segments.numbers.count > width && arePixels }
}

extension ArrayTransform {
    /// The number that a network learns for the greatest of ``Kind/pixels``. With the usual `sigmaData`, it is 1, as in pictures.
    package static let whiteInSigmaData = 2.0
}

typealias Segment = ColumnCurves.Segment

/// The least distance between two z that must stay apart. float32 moves a z by less than a twentieth of it.
private let clearance = 1e-5

/// The different values of a column's sample, ascending, and how often each occurs.
struct Tally {
    /// The most values that a column of a table keeps one by one.
    static let mostListed = 1000

    private(set) var values: [Double] = [], counts: [Int] = []
    private let total: Int

    init(_ sorted: [Double]) {
        total = sorted.count
        for value in sorted {
            if value != values.last {
                values.append(value + 0)  // without the sign of -0
                counts.append(0)
            }
            counts[counts.count - 1] += 1
        }
    }

    var zeroCount: Int { values.firstIndex(of: 0).map { counts[$0] } ?? 0 }

    /// True if the column has few values, and hardly any others are to be expected: classes, codes, small counts. The share of
    /// those that occur once estimates the chance of a new one (Good 1953).
    func isClosed(mostValues: Int = 100) -> Bool {
        values.count <= mostValues && 20 * zip(values, counts).count { $0 != 0 && $1 == 1 } <= total - zeroCount
    }

    /// The curve on which each value has the z of its rank among standard normal numbers.
    ///
    /// A value that is often repeated gets a flat segment as wide as its share. Between those, the fewest straight segments
    /// follow the ranks as closely as chance knows them (Douglas and Peucker 1973). A step is left out if it is so steep that the
    /// rounding of a z would move the values at its ends.
    ///
    /// A curve that `isFine` adds much less than chance to the error of a histogram, for several times as many segments.
    func segments(_ scale: ColumnScale, mostValues: Int = 100, isFine: Bool = false) -> [Segment] {
        let (isClosed, total) = (isClosed(mostValues: mostValues), Double(total))
        let tolerance = max(0.03, 2 / total.squareRoot()) / (isFine ? 6 : 1)
        var (below, last) = (0.0, -Double.infinity)
        func next(rank: Double) -> Double {
            last = max(last + clearance, NormalDistribution.quantile(min(total - 0.25, max(0.25, rank)) / total))
            return last
        }
        var (segments, run) = ([Segment](), [(z: Double, value: Double)]())
        for (value, count) in zip(values, counts.map(Double.init)) {
            if isClosed || value == 0 || count >= max(5, total / Double(2 * mostValues)) {
                segments += straightened(run, scale, tolerance: tolerance)
                run = []
                segments.append(
                    Segment(start: next(rank: below), end: next(rank: below + count), low: value, high: value))
            } else {
                run.append((next(rank: below + count / 2), value))
            }
            below += count
        }
        return segments + straightened(run, scale, tolerance: tolerance)
    }

    private func straightened(_ points: [(z: Double, value: Double)], _ scale: ColumnScale, tolerance: Double)
        -> [Segment]
    {
        func segment(_ first: Int, _ last: Int) -> Segment {
            Segment(start: points[first].z, end: points[last].z, low: points[first].value, high: points[last].value)
        }
        var (segments, open) = ([Segment](), points.isEmpty ? [] : [(0, points.count - 1)])
        while let (first, last) = open.popLast() {
            let line = segment(first, last)
            let (span, width) = (line.high - line.low, line.end - line.start)
            let isSteep = span > 1000 * scale.unit(in: line.low...line.high) * width
            func distance(_ place: Int) -> Double {
                abs(line.start + width * ((points[place].value - line.low) / span) - points[place].z)
            }
            let farthest = (first..<last).dropFirst().max { distance($0) < distance($1) }
            if let farthest, isSteep || distance(farthest) > tolerance {
                open += [(farthest, last), (first, farthest)]
            } else if isSteep {
                if segments.last?.high != line.low { segments.append(segment(first, first)) }
                segments.append(segment(last, last))
            } else {
                if segments.last == segment(first, first) { segments.removeLast() }
                segments.append(line)
            }
        }
        return segments
    }
}

/// The coarsest step of up to six decimals of which all values are multiples, in float64 or in float32.
struct Rounding {
    private var steps = 1.0, largestSize = 0.0

    private static let divisors = (0...6).flatMap { twos in
        (0...6).map { fives in pow(2, Double(twos)) * pow(5, Double(fives)) }
    }.sorted()

    /// See ``ColumnCurves/Column/stepsPerUnit``. float64 must be able to count the steps.
    var stepsPerUnit: Double { steps > 1 && largestSize * steps > 0x1p50 ? 0 : steps }

    init(_ values: [Double] = []) { for value in values { add(value) } }

    mutating func add(_ value: Double) {
        func fits(_ steps: Double) -> Bool {
            let nearest = (value * steps).rounded() / steps
            return value == nearest || value == Double(Float(nearest))
        }
        largestSize = max(largestSize, abs(value))
        guard steps > 0, !fits(steps) else { return }
        steps = Self.divisors.first { $0.truncatingRemainder(dividingBy: steps) == 0 && fits($0) } ?? 0
    }
}

/// What all values of a column are like.
private struct Survey {
    let scale: ColumnScale
    /// The curve of the sample's ranks; empty for a column that is only standardised.
    let ranks: [Segment]
    private(set) var rounding = Rounding()
    /// The values that no segment of `ranks` has.
    private(set) var uncovered: Set<Double> = []
    private(set) var least = Double.infinity, most = -Double.infinity
    /// The values next to 0.
    private var leastPositive = Double.infinity, mostNegative = -Double.infinity
    private var zeroCount = 0
    /// True if the column has three different values or more.
    private var hasInnerValues = false

    init(scale: ColumnScale, ranks: [Segment]) { (self.scale, self.ranks) = (scale, ranks) }

    mutating func add(_ value: Double) {
        rounding.add(value)
        guard ranks.isEmpty else {
            let segment = ranks[(0...ranks.count - 1).lastOrFirst { ranks[$0].low <= value }]
            if value < segment.low || value > segment.high { uncovered.insert(value + 0) }
            return
        }
        hasInnerValues = hasInnerValues || least < most && value != least && value != most
        (least, most) = (min(least, value), max(most, value))
        if value > 0 {
            leastPositive = min(leastPositive, value)
        } else if value < 0 {
            mostNegative = max(mostNegative, value)
        } else {
            zeroCount += 1
        }
    }

    /// `ranks` with a point for each value that the sample has missed. Those beyond its ends get the z of their rank.
    func ranked(count: Int) -> [Segment] {
        let points = uncovered.sorted()
        var (segments, next, shift) = ([Segment](), 0, 0.0)
        func addPoint(near z: Double) {
            let z = max(z, (segments.last?.end ?? -.infinity) + clearance)
            segments.append(Segment(start: z, end: z, low: points[next], high: points[next]))
            next += 1
        }
        func z(rank: Int) -> Double { NormalDistribution.quantile((Double(rank) + 0.5) / Double(count)) }
        while next < points.count, points[next] < ranks[0].low {
            addPoint(near: min(z(rank: next), ranks[0].start - clearance))
        }
        for var segment in ranks {
            while next < points.count, points[next] < segment.low { addPoint(near: -.infinity) }
            if let before = segments.last, before.high < segment.low {
                shift = max(shift, before.end + clearance - segment.start)
            }
            (segment.start, segment.end) = (segment.start + shift, segment.end + shift)
            segments.append(segment)
        }
        while next < points.count { addPoint(near: -z(rank: points.count - 1 - next)) }
        return segments
    }

    /// See ``ColumnCurves/Column/floor``. A column of one sign over several magnitudes gets a logarithm for all but a hundredth of
    /// its values. Others get it for the larger half.
    func floor(_ kind: ArrayTransform.Kind, sample: [Double]) -> Double {
        guard kind != .linear, hasInnerValues else { return 0 }
        // A small sample can miss the least size by many magnitudes.
        let sizes = [min(leastPositive, -mostNegative)] + sample.map(abs).filter { $0 > 0 }.sorted().dropFirst()
        let spansMagnitudes = kind == .log || sizes[3 * sizes.count / 4] > 30 * sizes[sizes.count / 4]
        guard spansMagnitudes || scale.hasHeavyTail(in: least...most) else { return 0 }
        let floor = sizes[sizes.count / (spansMagnitudes && (least >= 0 || most <= 0) ? 100 : 2)]
        // The exponential must stay finite.
        return max(floor, 1e-300 * max(most, -least))
    }

    /// A straight line with mean 0 and deviation 1. If 0 is a bound, or has a twentieth of the values, it is a point of its
    /// own, half a deviation from the others. So a network need not hit it exactly.
    func standardised(_ column: ColumnCurves.Column, sample: [Double], count: Int) -> [Segment] {
        let hasZero = hasInnerValues && zeroCount > 0 && (least == 0 || most == 0 || 20 * zeroCount >= count)
        /// Mean and deviation of a rising function. An outlier that the sample has missed counts too.
        func standard(_ function: @escaping (Double) -> Double) -> (Double) -> Double {
            let (low, span) = (function(least), function(most) - function(least))
            guard span > 0 else { return { _ in 0 } }
            let shares = sample.map { (function($0) - low) / span }
            let mean = shares.reduce(0, +) / Double(shares.count)
            let variance = shares.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Double(shares.count)
            let deviation = max(variance, 0.25 / Double(count)).squareRoot()
            return { ((function($0) - low) / span - mean) / deviation }
        }
        var z = standard(column.warped)
        var pieces = hasInnerValues ? [least...most] : Set([least + 0, most + 0]).sorted().map { $0...$0 }
        if hasZero {
            let (above, below) = (leastPositive, mostNegative)
            let closed = standard { $0 == 0 ? 0 : column.warped($0) - column.warped($0 > 0 ? above : below) }
            z = standard { closed($0) + ($0 == 0 ? 0 : copysign(0.5, $0)) }
            pieces = (least < 0 ? [least...below] : []) + [0...0] + (most > 0 ? [above...most] : [])
        }
        return pieces.map {
            Segment(start: z($0.lowerBound), end: z($0.upperBound), low: $0.lowerBound, high: $0.upperBound)
        }
    }
}
