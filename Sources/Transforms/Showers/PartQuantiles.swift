import Foundation

/// The distribution of a part's energy, given that of its whole: of a cell given its layer, for example. It turns the energy
/// into a standard normal number z of the same rank, and back.
///
/// * The part is empty if z is below a limit. So an empty part gets a random z, and nobody has to learn an exact 0.
/// * Otherwise its *level* v = ln(part / least) / ln(whole / least) is a piecewise linear function of z. `least` is the
///   smallest energy in the data, so v lies between 0 and 1 for any whole.
///
/// Parts with one distribution form a group, such as the cells of a ring. Each group has a curve at each of some knots, and
/// curves are linear in ln(whole) between them.
struct PartQuantiles: Sendable, Equatable, Codable {
    private let least: Float
    let knots: LogarithmicKnots
    /// `[groups, knots, Curve.count]`.
    private let table: Packed<Float>

    /// The function from z to the level.
    struct Curve {
        let limit: Float
        /// The z of the lowest level, and the distance from there to the highest.
        private let start: Float, width: Float
        /// From `first` on it has those three numbers and the levels, then the same for the knot that has the weight `next`.
        private let table: [Float]
        private let first: Int, next: Float

        /// Level j is at z = start + width (j / segments)². The steps are short at the start, where most of a rarely hit
        /// part's energies are.
        static let segments = 24
        static let count = 4 + segments

        fileprivate init(_ table: [Float], first: Int, next: Float) {
            func number(_ place: Int) -> Float { table[place] + (table[place + Self.count] - table[place]) * next }
            (limit, start, width) = (number(first), number(first + 1), number(first + 2))
            (self.table, self.first, self.next) = (table, first, next)
        }

        private func level(_ index: Int) -> Float {
            let place = first + 3 + index
            return table[place] + (table[place + Self.count] - table[place]) * next
        }

        private func place(of z: Float) -> (place: Float, segment: Int) {
            let place = min(Self.lastPlace, (max(0, z - start) / width).squareRoot() * Float(Self.segments))
            return (place, min(Self.segments - 1, Int(place)))
        }

        func level(at z: Float) -> Float {
            let (place, segment) = place(of: z)
            let (low, high) = (level(segment), level(segment + 1))
            return low + (high - low) * (place - Float(segment))
        }

        /// The derivative of the level. It has no bound at the start, so there it is that of the first segment's middle.
        func slope(at z: Float) -> Float {
            let (place, segment) = place(of: z)
            guard 0 < place, place < Self.lastPlace else { return 0 }
            return (level(segment + 1) - level(segment)) * Float(Self.segments * Self.segments)
                / (2 * width * max(0.5, place))
        }

        func z(ofLevel level: Float) -> Float {
            let segment = (1..<Self.segments).last { self.level($0) <= level } ?? 0
            let (low, high) = (self.level(segment), self.level(segment + 1))
            let place = min(Self.lastPlace, max(0, Float(segment) + (level - low) / max(high - low, 1e-9)))
            return max(start + width * pow(place / Float(Self.segments), 2), limit + 1e-4)
        }

        /// Beyond the highest level, the last segment goes on up to here.
        static let lastPlace = Float(segments + 3)
    }

    /// The share of a part's energies that lies below the lowest level or above the highest.
    private static let tail = 2e-4
    /// The limit of a part that was never empty. One that always was has the opposite.
    private static let lowestLimit = -5.0
    /// Knots with fewer wholes near them get the curve of the next one.
    private static let fewestWholes = 3.0
    /// Keeps the level finite in a whole that has the least energy.
    private static let leastSpan: Float = 1e-3

    /// The energies of a group's parts: for each whole its own energy, and the levels of the parts that are not empty.
    struct Observations {
        var partsPerWhole = 1
        var wholes: [Float] = []
        var levels: [(level: Float, whole: Int)] = []
    }

    /// `observe` is called for each group. `range` has the energies of all wholes. For `recentres`, see ``recentred(_:at:)``.
    init(
        groups: Int, wholes range: ClosedRange<Float>, least: Float, recentres: Bool = false,
        observe: (_ group: Int) -> Observations
    ) {
        let knots = LogarithmicKnots(range)
        (self.least, self.knots) = (least, knots)
        table = Packed((0..<groups).flatMap { Self.curves(observe($0), knots, recentres: recentres).joined() })
    }

    private static func curves(_ observed: Observations, _ knots: LogarithmicKnots, recentres: Bool) -> [[Float]] {
        let places = observed.wholes.map(knots.place)
        var wholes = [Double](repeating: 0, count: knots.count)
        var offsets = wholes
        for (knot, next) in places {
            offsets[knot] += Double((1 - next) * next)
            offsets[knot + 1] -= Double((1 - next) * next)
            wholes[knot] += Double(1 - next)
            wholes[knot + 1] += Double(next)
        }
        // For each knot: the levels, ascending, with the weight of all that are lower.
        var ranked = [[(level: Float, rank: Double)]](repeating: [], count: knots.count)
        var hits = wholes.map { _ in 0.0 }
        for (level, whole) in observed.levels.sorted(by: { $0.level < $1.level }) {
            let (first, next) = places[whole]
            for knot in first...first + 1 {
                let weight = Double(knot == first ? 1 - next : next)
                guard weight > 0 else { continue }
                ranked[knot].append((level, hits[knot] + weight / 2))
                hits[knot] += weight
            }
        }
        let enough = min(fewestWholes, wholes.max() ?? 0)
        let known = wholes.indices.filter { wholes[$0] >= enough }
        var curves = known.map { curve(ranked[$0], hits: hits[$0], parts: wholes[$0] * Double(observed.partsPerWhole)) }
        if recentres {
            let centres = known.map { Float($0) + Float(offsets[$0] / max(1, wholes[$0])) }
            curves = known.map { recentred(Array(zip(centres, curves)), at: Float($0)) }
        }
        return wholes.indices.map { knot in
            curves[known.indices.min { abs(known[$0] - knot) < abs(known[$1] - knot) } ?? 0]
        }
    }

    /// The curve at a knot. The one that is measured around a knot belongs to the centre of the wholes there, which lies on the side
    /// where they are more frequent. Taken for the knot's own, it gives the brightest layers too few hits, and the faintest too many.
    ///
    /// Beyond the first and the last centre only the limit goes on, so that the levels still rise.
    private static func recentred(_ measured: [(centre: Float, curve: [Float])], at knot: Float) -> [Float] {
        guard measured.count > 1 else { return measured[0].curve }
        let first = measured.dropLast().lastIndex { $0.centre <= knot } ?? 0
        let (low, high) = (measured[first], measured[first + 1])
        let next = min(2.5, max(-1.5, (knot - low.centre) / max(0.1, high.centre - low.centre)))
        var curve = zip(low.curve, high.curve).map { $0 + ($1 - $0) * min(1, max(0, next)) }
        // The limit of a part that was always or never empty is no measurement.
        if max(abs(low.curve[0]), abs(high.curve[0])) < Float(-lowestLimit) {
            let step = low.curve[0] + (high.curve[0] - low.curve[0]) * next - curve[0]
            (curve[0], curve[1]) = (curve[0] + step, curve[1] + step)
        }
        return curve
    }

    private static func curve(_ ranked: [(level: Float, rank: Double)], hits: Double, parts: Double) -> [Float] {
        let segments = Curve.segments
        guard !ranked.isEmpty else {
            return [Float(-lowestLimit), Float(-lowestLimit), 1] + (0...segments).map { Float($0) / Float(segments) }
        }
        let share = min(1, hits / parts)
        let limit = max(lowestLimit, -NormalDistribution.quantile(min(share, 1 - 1e-9)))
        let start = max(limit, NormalDistribution.quantile(tail))
        let width = -NormalDistribution.quantile(share * tail) - start
        var (levels, next) = ([Float](), 0)
        for index in 0...segments {
            let z = start + width * pow(Double(index) / Double(segments), 2)
            let rank = hits * (1 - NormalDistribution.share(below: -z) / share)
            while next < ranked.count - 1, ranked[next].rank < rank { next += 1 }
            let (low, high) = (ranked[max(0, next - 1)], ranked[next])
            let between = high.rank > low.rank ? min(1, max(0, (rank - low.rank) / (high.rank - low.rank))) : 0
            // The curve must rise, or it has no inverse.
            levels.append(
                max(low.level + (high.level - low.level) * Float(between), (levels.last ?? -.infinity) + 1e-6))
        }
        return [Float(limit), Float(start), Float(width)] + levels
    }

    func curves(ofGroups groups: Range<Int>, whole: Float) -> [Curve] {
        let (knot, next) = knots.place(max(whole, least))
        return groups.map { Curve(table.numbers, first: ($0 * knots.count + knot) * Curve.count, next: next) }
    }

    func curve(ofGroup group: Int, whole: Float) -> Curve { curves(ofGroups: group..<group + 1, whole: whole)[0] }

    /// ln(whole / least), by which levels are divided.
    static func span(of whole: Float, least: Float) -> Float { max(leastSpan, log(max(whole, least) / least)) }

    /// False in a damaged file.
    func fits(groups: Int) -> Bool {
        knots.areValid && table.numbers.count == groups * knots.count * Curve.count && least > 0
    }

    /// The curves of some parts as operations that other programs do. Each part has a group, and the place of its whole.
    private struct GraphCurves {
        /// Where each part's curve begins in the table, and the weight of the next knot.
        let firsts: GraphValue, next: GraphValue
        let table: GraphValue

        init(_ quantiles: PartQuantiles, groups: [Int], wholes: GraphValue, owners: [Int]) {
            let place = quantiles.knots.place(wholes)
            next = place.next[owners]
            firsts = (place.knot * Curve.count)[owners] + groups.map { Float($0 * quantiles.knots.count * Curve.count) }
            table = wholes.graph.constant(quantiles.table.numbers)
        }

        func number(_ offset: Int, after firsts: GraphValue) -> GraphValue {
            let low = table[firsts + offset]
            let high = table[firsts + (offset + Curve.count)]
            return low.moved(towards: high, by: next)
        }
    }

    /// The limit of each group, which has the place of its whole in `owners`.
    func limits(wholes: GraphValue, owners: [Int]) -> GraphValue {
        let curves = GraphCurves(self, groups: Array(owners.indices), wholes: wholes.atLeast(least), owners: owners)
        return curves.number(0, after: curves.firsts)
    }

    /// How far each z is above its limit, and the energy that it stands for if the part is not empty.
    func energies(
        _ z: GraphValue, groups: [Int], wholes: GraphValue, owners: [Int]
    ) -> (margins: GraphValue, energies: GraphValue) {
        let wholes = wholes.atLeast(least)
        let spans = (wholes / least).logarithm.atLeast(Self.leastSpan)
        let curves = GraphCurves(self, groups: groups, wholes: wholes, owners: owners)
        let (firsts, number) = (curves.firsts, curves.number)
        let distance = (z - number(1, firsts)).atLeast(0)
        let root = (distance / number(2, firsts)).applying(.squareRoot)
        let position = (root * Curve.segments).atMost(Curve.lastPlace)
        let segment = position.floor.atMost(Curve.segments - 1)
        let levels = firsts + segment
        let level = number(3, levels).moved(towards: number(4, levels), by: position - segment)
        let factor = (level * spans[owners]).exponential
        return (z - number(0, firsts), factor * least)
    }
}

/// Energies that are evenly spaced in their logarithm.
struct LogarithmicKnots: Sendable, Equatable, Codable {
    let count: Int
    /// The logarithm of the first energy, and the distance between two.
    private let first: Float, step: Float

    private static let usualStep: Float = 0.6
    private static let counts = 2...48

    /// At least two.
    init(_ range: ClosedRange<Float>) {
        first = log(range.lowerBound)
        let length = max(log(range.upperBound) - first, Self.usualStep)
        count = min(Self.counts.upperBound, Int((length / Self.usualStep).rounded(.up)) + 1)
        step = length / Float(count - 1)
    }

    /// A single one if all energies are equal.
    init(nineAmong energies: [Float]) {
        let (least, most) = (log(energies.min() ?? 1), log(energies.max() ?? 1))
        (count, first, step) = most > least ? (9, least, (most - least) / 8) : (1, least, 1)
    }

    var areValid: Bool { Self.counts.contains(count) && step > 0 }

    /// In steps from the first knot. Outside the knots, it is that of the nearest.
    func position(_ energy: Float) -> Float { min(Float(count - 1), max(0, (log(energy) - first) / step)) }
    func position(_ energy: GraphValue) -> GraphValue {
        ((energy.logarithm - first) / step).atLeast(0).atMost(count - 1)
    }

    /// The knots beside an energy. The weight of each is 1 - its distance in steps.
    func beside(_ energy: Float) -> [(knot: Int, weight: Float)] {
        let place = position(energy)
        return (0..<count).map { ($0, 1 - abs(place - Float($0))) }.filter { $0.weight > 0 }
    }

    /// The knot before an energy, and the weight of the next one.
    func place(_ energy: Float) -> (knot: Int, next: Float) {
        let place = position(energy)
        let knot = min(count - 2, Int(place))
        return (knot, place - Float(knot))
    }

    func place(_ energies: GraphValue) -> (knot: GraphValue, next: GraphValue) {
        let place = position(energies)
        let knot = place.floor.atMost(count - 2)
        return (knot, place - knot)
    }

    /// From -1.7 at the first knot to 1.7 at the last. Evenly spread energies then have the deviation 1.
    func standard(_ energy: Float) -> Float { position(energy) * (3.4 / Float(count - 1)) - 1.7 }
    func standard(_ energy: GraphValue) -> GraphValue { position(energy) * (3.4 / Float(count - 1)) - 1.7 }
}
