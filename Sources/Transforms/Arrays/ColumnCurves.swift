import DMDFiles
import DMDModels
import DMDTensors
import Foundation

/// For each number of an example, a rising curve from a standardised z to the numbers of the data. It has only values that the
/// column can have, so any output of a network keeps sign, bounds, decimals, exact zeros and classes.
///
/// A curve consists of segments. A z between two belongs to the nearer one, so the values between them never come out.
package struct ColumnCurves: Sendable, Equatable, Codable {
    /// z from `start` to `end` stands for the values from `low` to `high`.
    struct Segment: Sendable, Equatable, BitwiseCopyable {
        var start: Double, end: Double
        let low: Double, high: Double
    }

    struct Column: Sendable, Equatable, BitwiseCopyable {
        /// The places of its first and its last segment.
        let first: Int32, last: Int32
        /// Its values are multiples of 1 / stepsPerUnit: 1 for whole numbers, 100 for two decimals. 0 if they are not rounded.
        let stepsPerUnit: Double
        /// Segments are straight in ±ln(1 + |x| / floor), or in x if this is 0.
        let floor: Double
        let scale: ColumnScale

        var places: ClosedRange<Int> { Int(first)...Int(last) }

        func rounded(_ value: Double) -> Double {
            stepsPerUnit == 0 ? value : (value * stepsPerUnit + 0.5).rounded(.down) / stepsPerUnit
        }

        func warped(_ value: Double) -> Double { floor == 0 ? value : (value / floor).signedLogarithm }
        func unwarped(_ y: Double) -> Double { floor == 0 ? y : copysign(floor * (exp(abs(y)) - 1), y) }
    }

    let columns: Packed<Column>
    let segments: Packed<Segment>

    var width: Int { columns.numbers.count }

    /// The values that a number can have, in ascending order.
    package func ranges(at place: Int) -> [ClosedRange<Double>] {
        segments.numbers[columns.numbers[place].places].map { $0.low...$0.high }
    }

    /// False in a damaged file.
    func fits(width: Int) -> Bool {
        self.width == width
            && columns.numbers.allSatisfy { 0 <= $0.first && $0.first <= $0.last && $0.last < segments.numbers.count }
    }

    /// The z from which on a segment is taken instead of the one before it.
    private func boundary(before place: Int) -> Double {
        (segments.numbers[max(0, place - 1)].end + segments.numbers[place].start) / 2
    }

    func value(at z: Double, in column: Column) -> Double {
        let segment = segments.numbers[column.places.lastOrFirst { boundary(before: $0) <= z }]
        guard segment.low < segment.high else { return segment.high }
        let share = min(1, max(0, (z - segment.start) * segment.inverseWidth))
        let low = column.warped(segment.low)
        let value = column.unwarped(low + (column.warped(segment.high) - low) * share)
        return min(segment.high, max(segment.low, column.rounded(value)))
    }

    /// `chance` is uniform in 0..<1. It spreads a repeated value over its segment, so that its z are standard normal there.
    private func z(of value: Double, in column: Column, chance: Double) -> Double {
        var place = column.places.lastOrFirst { segments.numbers[$0].low <= value }
        if place < column.last, segments.numbers[place + 1].low - value < value - segments.numbers[place].high {
            place += 1
        }
        let segment = segments.numbers[place]
        guard segment.start < segment.end else { return segment.start }
        guard segment.low < segment.high else {
            let (low, high) = (
                NormalDistribution.share(below: segment.start), NormalDistribution.share(below: segment.end)
            )
            return min(segment.end, max(segment.start, NormalDistribution.quantile(low + (high - low) * chance)))
        }
        let (low, high) = (column.warped(segment.low), column.warped(segment.high))
        let share = high > low ? min(1, max(0, (column.warped(value) - low) / (high - low))) : 0
        return segment.start + (segment.end - segment.start) * share
    }

    /// The numbers that a network learns for the example with this `number`. They have the deviation `sigmaData`.
    func encoded(_ example: [Double], number: Int, sigmaData: Float) -> [Float] {
        columns.numbers.indices.map { encoded(example[$0], at: $0, number: number, sigmaData: sigmaData) }
    }

    /// The same for the column at one place.
    func encoded(_ value: Double, at index: Int, number: Int, sigmaData: Float) -> Float {
        let column = columns.numbers[index]
        let chance = Double(RandomStream(seed: 1, purpose: .latentNoise).uniform(step: index, sample: number))
        func encoded(_ value: Double) -> Float {
            Float(z(of: value, in: column, chance: chance) * Double(sigmaData))
        }
        guard column.stepsPerUnit > 0 else { return encoded(value) }
        // A rounded number stands for all that are rounded to it, if float32 can tell these from their neighbours.
        let spread = encoded(value + (chance - 0.5) / column.stepsPerUnit)
        let back = self.value(at: Double(spread) / Double(sigmaData), in: column)
        return column.rounded(back) == column.rounded(value) ? spread : encoded(value)
    }

    func decoded(_ row: [Float], sigmaData: Float) -> [Double] {
        zip(row, columns.numbers).map { value(at: Double($0) / Double(sigmaData), in: $1) }
    }

    /// The deviation of each column that is only standardised, after its logarithm if it has one: the slope of its widest
    /// segment. 0 for a column of one or two values.
    private var deviations: [Double] {
        columns.numbers.map { column in
            let widest = segments.numbers[column.places].max { $0.end - $0.start < $1.end - $1.start }
            return widest.map { (column.warped($0.high) - column.warped($0.low)) * $0.inverseWidth } ?? 0
        }
    }

    /// For each column, the root mean square of the deviations in its channel. Logarithms are compared only with logarithms.
    func channelDeviations(_ shape: ExampleShape) -> [Double] {
        let own = deviations
        var pooled = own
        for channel in shape.channelPlaces {
            for places in Dictionary(grouping: channel, by: { columns.numbers[$0].floor > 0 }).values {
                let root = places.reduce(0) { hypot($0, own[$1]) } / Double(places.count).squareRoot()
                for place in places { pooled[place] = root > 0 ? root : 1 }
            }
        }
        return pooled
    }

    /// The deviation of each column as a multiple of its channel's. A network must still see the places that hardly vary.
    func relativeDeviations(_ shape: ExampleShape) -> [Float] {
        zip(deviations, channelDeviations(shape)).map { $0 == 0 ? 1 : Float(max(0.1, $0 / $1)) }
    }

    /// How far the mean of each column is from that of its channel, in the channel's deviations.
    func relativeMeans(_ shape: ExampleShape) -> [Float] {
        var means = warpedValues([Float](repeating: 0, count: width), sigmaData: 1, units: channelDeviations(shape))
            .values
        for places in shape.channelPlaces {
            let mean = places.reduce(0) { $0 + Double(means[$1]) } / Double(places.count)
            for place in places { means[place] -= Float(mean) }
        }
        return means
    }

    /// The values of a row before their logarithms are undone, in the given units, and their derivatives. With `rounds`, those without
    /// a logarithm are rounded, which the derivatives ignore.
    func warpedValues(_ row: [Float], sigmaData: Float, units: [Double], rounds: Bool = false) -> (
        values: [Float], slopes: [Float]
    ) {
        var (values, slopes) = (row, row)
        for (index, column) in columns.numbers.enumerated() {
            let z = Double(row[index] / sigmaData)
            let segment = segments.numbers[column.places.lastOrFirst { boundary(before: $0) <= z }]
            let low = column.warped(segment.low)
            let (span, share) = (column.warped(segment.high) - low, (z - segment.start) * segment.inverseWidth)
            // float32 cannot hold a large offset.
            let origin = column.floor > 0 ? 0 : offset(of: column, unit: units[index])
            let value = low + span * min(1, max(0, share))
            values[index] = Float(
                ((rounds && column.floor == 0 ? column.rounded(value) : value) - origin) / units[index])
            slopes[index] = 0 < share && share < 1 ? Float(span * segment.inverseWidth / units[index]) / sigmaData : 0
        }
        return (values, slopes)
    }

    /// The values of a row in the units of the data, and their derivatives, which ignore the rounding.
    func observed(_ row: [Float], sigmaData: Float) -> (values: [Float], slopes: [Float]) {
        let values = decoded(row, sigmaData: sigmaData)
        var slopes = warpedValues(row, sigmaData: sigmaData, units: row.map { _ in 1 }).slopes
        for (index, column) in columns.numbers.enumerated() where column.floor > 0 {
            slopes[index] *= Float(column.floor + abs(values[index]))
        }
        return (values.map { Float($0) }, slopes)
    }

    private func offset(of column: Column, unit: Double) -> Double {
        abs(column.scale.centre) > 1000 * unit ? column.scale.centre : 0
    }

    /// The first number of an example that has not come back.
    func firstLost(of example: [Double], in decoded: [Double]) -> Int? {
        example.indices.first {
            !(abs(decoded[$0] - example[$0]) <= columns.numbers[$0].scale.tolerance(at: example[$0]))
        }
    }

    /// True if float32 would change what a column is: its range, its resolution, or its whole numbers.
    func needsFloat64(column index: Int) -> Bool {
        let column = columns.numbers[index]
        return column.places.contains { place in
            [segments.numbers[place].low, segments.numbers[place].high].contains {
                !column.scale.float32Holds($0, isWhole: column.stepsPerUnit == 1)
            }
        }
    }

    /// ``decoded(_:sigmaData:)`` as operations that other programs do, in float64. With `chosen`, each number
    /// goes by the curve at that place.
    func decoded(_ row: GraphValue, columns chosen: GraphValue? = nil, sigmaData: Float) -> GraphValue {
        let (columns, segments, graph) = (columns.numbers, segments.numbers, row.graph)
        let z = row.converted(toFloat64: true) / sigmaData
        func each(_ number: (Column) -> Double) -> GraphValue {
            let all = graph.constant(float64: columns.map(number))
            return chosen.map { all[$0] } ?? all
        }
        var place = each { Double($0.first) }
        let longest = columns.map { $0.places.count - 1 }.max() ?? 0
        if longest > 0 {
            let (last, boundaries) = (each { Double($0.last) }, graph.constant(float64: segments.indices.map(boundary)))
            place = boundaries.lastPlace(upTo: z, from: place, through: last, mostSteps: longest)
        }
        func own(_ number: (Segment, Column) -> Double) -> GraphValue {
            let table = columns.flatMap { column in column.places.map { number(segments[$0], column) } }
            return graph.constant(float64: table)[place]
        }
        let (start, inverseWidth) = (own { segment, _ in segment.start }, own { segment, _ in segment.inverseWidth })
        let (first, span) = (own { $1.warped($0.low) }, own { $1.warped($0.high) - $1.warped($0.low) })
        let (low, high) = (own { segment, _ in segment.low }, own { segment, _ in segment.high })
        let share = ((z - start) * inverseWidth).atLeast(0).atMost(1)
        var value = first + span * share
        if columns.contains(where: { $0.floor > 0 }) {
            let isWarped = each { $0.floor > 0 ? 1 : 0 }
            let exponent = (value * isWarped).absolute
            let size = each(\.floor) * (exponent.exponential - 1)
            value = isWarped.choosing(size.withSign(of: value), else: value)
        }
        if columns.contains(where: { $0.stepsPerUnit > 0 }) {
            let steps = each { max(1, $0.stepsPerUnit) }
            let rounded = (value * steps + 0.5).floor / steps
            value = each { min(1, $0.stepsPerUnit) }.choosing(rounded, else: value)
        }
        return value.atLeast(low).atMost(high)
    }
}

extension ColumnCurves.Segment {
    fileprivate var inverseWidth: Double { end > start ? 1 / (end - start) : 0 }
}

extension GraphValue {
    /// The last place of these ascending numbers that does not exceed `value`, by a binary search; `first` if there is none. `last` is at
    /// most `mostSteps` behind `first`.
    func lastPlace(upTo value: Self, from first: Self, through last: Self, mostSteps: Int) -> Self {
        (0..<Int.bitWidth - mostSteps.leadingZeroBitCount).reversed().reduce(first) { place, bit in
            let next = (place + Float(1 << bit)).atMost(last)
            return (value - self[next]).step.choosing(next, else: place)
        }
    }
}

extension ClosedRange<Int> {
    /// The last place for which a condition holds that is true up to some place and false after it. The first if there is none.
    func lastOrFirst(where holds: (Int) -> Bool) -> Int {
        var (low, high) = (lowerBound, upperBound)
        while low < high {
            let middle = (low + high + 1) / 2
            if holds(middle) { low = middle } else { high = middle - 1 }
        }
        return low
    }
}

/// Where a column's numbers lie, unmoved by outliers and by values that are repeated.
package struct ColumnScale: Sendable, Equatable, BitwiseCopyable {
    /// The median of the different values, and the distance between their quartiles.
    package let centre: Double
    package internal(set) var spread: Double
    /// From this size on, values keep their leading digits too, however small they are beside the others.
    var leastSize = Double.infinity

    /// `sorted` has at least one number.
    package init(sorted: [Double]) {
        let distinct = sorted.indices.filter { $0 == 0 || sorted[$0] != sorted[$0 - 1] }.map { sorted[$0] }
        centre = distinct[distinct.count / 2]
        spread = distinct[3 * distinct.count / 4] - distinct[distinct.count / 4]
    }

    /// That of a column that goes by its ranks, in which small values keep their digits.
    init(ranking sorted: [Double]) {
        self.init(sorted: sorted)
        // A column with both signs passes through 0, and comes as near to it as chance has it.
        let sizes = sorted.map(abs).filter { $0 > 0 }.sorted()
        let hasSigns = sorted[0] < 0 && sorted[sorted.count - 1] > 0
        if !sizes.isEmpty { leastSize = sizes[hasSigns ? sizes.count / 100 : 0] }
    }

    /// The size of the differences that matter at a value.
    func unit(at value: Double) -> Double { min(max(spread, abs(value - centre)), max(leastSize, abs(value))) }

    /// The smallest such size in a range.
    func unit(in range: ClosedRange<Double>) -> Double {
        [centre, 0].reduce(.infinity) { min($0, unit(at: min(range.upperBound, max(range.lowerBound, $1)))) }
    }

    /// A value that changes by no more than this is the same for all statistics of the column.
    func tolerance(at value: Double) -> Double { 1e-3 * unit(at: value) }

    /// True if some values are so far out that a deviation says nothing about the others.
    func hasHeavyTail(in range: ClosedRange<Double>) -> Bool {
        max(range.upperBound - centre, centre - range.lowerBound) > 50 * spread
    }

    /// True if float32 has such a value with enough digits, and exactly if the column has whole numbers.
    package func float32Holds(_ value: Double, isWhole: Bool = false) -> Bool {
        let narrow = Float(value)
        guard narrow.isNormal else { return value == 0 }
        return isWhole ? abs(value) <= 0x1p24 : spread == 0 || Double(narrow.ulp) <= tolerance(at: value)
    }
}
