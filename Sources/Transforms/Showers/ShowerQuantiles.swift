import DMDFiles
import DMDModels
import DMDTensors
import Glibc

/// A shower as standard normal numbers, by three steps of ``PartQuantiles``: the visible energy given the particle's, each
/// layer given the visible energy, each cell given its layer. The numbers of the first two steps come first. They are
/// decorrelated. Or else ``LayerChain``s draw them, and the layers are ``LayerRoots``.
///
/// Independent normal numbers therefore already make showers with the right profiles, spectrum and share of empty cells. A
/// network only learns how the numbers depend on each other.
package struct ShowerQuantiles: Sendable, Equatable, Codable {
    /// The cells of each layer, and the rings that they form. The ring runs fastest.
    private let cellCounts: [Int], ringCounts: [Int]
    /// The smallest energy of a cell in the data.
    let least: Float
    private let total: PartQuantiles, cells: PartQuantiles
    private let layers: PartQuantiles?
    /// For each knot of `total`, Cholesky's factor of the covariance of the first numbers: `[knots, 1 + layers, 1 + layers]`.
    private let factors: Packed<Float>?
    /// Nil if there are `layers` and `factors`.
    private let chains: Chains?

    /// Both know the particle's energy and the other conditions, and that of the layers the visible energy too.
    private struct Chains: Sendable, Equatable, Codable {
        /// Nil without other conditions: the number of the visible energy is then standard normal.
        let visible: LayerChain?
        let layers: LayerChain
        let roots: LayerRoots

        /// `sums` are the energies of each shower's layers, and `z` the numbers of the visible energies.
        init(_ sums: [[Float]], z: [Float], _ wholes: [LayerChain.Whole], least: Float) {
            let seen = sums.indices.filter { sums[$0].contains { $0 > 0 } }
            let roots = LayerRoots(seen.map { sums[$0] }, least: least)
            visible = wholes[0].known.count > 1 ? LayerChain(zip(wholes, z).map { ($0, [$1]) }) : nil
            layers = LayerChain(
                seen.map { shower in
                    let limits = roots.limits(visible: sums[shower].reduce(0, +))
                    return (
                        .init(known: wholes[shower].known + [z[shower]], limits: limits), roots.numbers(sums[shower])
                    )
                })
            self.roots = roots
        }
    }

    /// The covariance is drawn towards the identity as much as by this many showers.
    private static let priorCount = 5.0

    /// Learns from showers, and the energies of their particles. Some cell must be above 0, and all energies.
    ///
    /// With `others`, the standardised numbers of each shower's further conditions, it ``drawsLayers``.
    init(
        _ showers: [[Float]], energies: [Float], cellCounts: [Int], ringCounts: [Int], least: Float,
        others: [[Float]]? = nil
    ) {
        (self.cellCounts, self.ringCounts, self.least) = (cellCounts, ringCounts, least)
        let ranges = cellCounts.consecutiveRanges
        let sums = showers.map { shower in ranges.map { shower[$0].reduce(0, +) } }
        let totals = sums.map { $0.reduce(0, +) }
        func range(_ wholes: some Sequence<Float>) -> ClosedRange<Float> {
            let positive = wholes.filter { $0 > 0 }.map { max($0, least) }
            return (positive.min() ?? least)...(positive.max() ?? least)
        }
        /// `part` gives the energy of one of a shower's `count` parts.
        func observe(
            _ wholes: [Float], count: Int = 1, divides: Bool = true, _ part: (_ shower: Int, _ part: Int) -> Float
        ) -> PartQuantiles.Observations {
            var observed = PartQuantiles.Observations(partsPerWhole: count)
            for (shower, whole) in wholes.enumerated() where whole > 0 {
                for index in 0..<count where part(shower, index) > 0 {
                    // Multiples of the golden ratio are spread evenly.
                    let chance = Float((Double(shower) * 0.618_033_988_75).truncatingRemainder(dividingBy: 1))
                    let level = Self.level(part(shower, index), of: whole, least: least, chance: divides ? chance : nil)
                    observed.levels.append((level, observed.wholes.count))
                }
                observed.wholes.append(max(whole, least))
            }
            return observed
        }
        let total = PartQuantiles(groups: 1, wholes: range(energies), least: least) { _ in
            observe(energies, divides: false) { shower, _ in totals[shower] }
        }
        let layers =
            others != nil
            ? nil
            : PartQuantiles(groups: ranges.count, wholes: range(totals), least: least) { layer in
                observe(totals) { shower, _ in sums[shower][layer] }
            }
        let rings = ringCounts.enumerated().flatMap { layer, count in (0..<count).map { (layer, $0) } }
        cells = PartQuantiles(groups: rings.count, wholes: range(sums.joined()), least: least, recentres: others != nil)
        { group in
            let (layer, ring) = rings[group]
            return observe(sums.map { $0[layer] }, count: cellCounts[layer] / ringCounts[layer]) { shower, angle in
                showers[shower][ranges[layer].lowerBound + angle * ringCounts[layer] + ring]
            }
        }
        (self.total, self.layers) = (total, layers)
        let rows = zip(sums, energies).map { sums, energy in
            let noise = Self.noise(count: 1 + sums.count, sums: sums, energy: energy)
            return Self.firstNumbers(sums, energy: energy, noise, total, layers, least: least)
        }
        let places = energies.map { total.knots.place(max($0, least)) }
        factors = others == nil ? Packed(Self.factors(rows, at: places, total.knots)) : nil
        chains = others.map { others in
            let wholes = zip(energies, others).map {
                LayerChain.Whole(
                    known: [total.knots.standard($0)] + $1, limits: [total.curve(ofGroup: 0, whole: $0).limit])
            }
            return Chains(sums, z: rows.map { $0[0] }, wholes, least: least)
        }
    }

    /// For benchmarks: those of a shower with equal cells in these layers, angles and rings.
    init(standInFor grid: [Int]) {
        self.init(
            [[Float](repeating: 1, count: grid.reduce(1, *))], energies: [1],
            cellCounts: Array(repeating: grid[1] * grid[2], count: grid[0]),
            ringCounts: Array(repeating: grid[2], count: grid[0]), least: 1)
    }

    private static func factors(_ rows: [[Float]], at places: [(knot: Int, next: Float)], _ knots: LogarithmicKnots)
        -> [Float]
    {
        let order = rows[0].count
        return (0..<knots.count).flatMap { knot in
            var (matrix, count) = ([Double](repeating: 0, count: order * order), priorCount)
            for index in 0..<order { matrix[index * (order + 1)] = priorCount }
            for (row, place) in zip(rows, places) where place.knot == knot || place.knot == knot - 1 {
                let weight = Double(place.knot == knot ? 1 - place.next : place.next)
                count += weight
                for i in 0..<order { for j in 0...i { matrix[i * order + j] += weight * Double(row[i] * row[j]) } }
            }
            for i in 0..<order {
                for j in 0...i {
                    let rest = (0..<j).reduce(matrix[i * order + j] / count) {
                        $0 - matrix[i * order + $1] * matrix[j * order + $1]
                    }
                    matrix[i * order + j] = i == j ? rest.squareRoot() : rest / matrix[j * (order + 1)]
                }
            }
            return matrix.map { Float($0) }
        }
    }

    /// The numbers before those of the cells.
    var order: Int { 1 + cellCounts.count }
    /// The numbers of a shower.
    var width: Int { order + cellCounts.reduce(0, +) }
    /// Layers, angles and rings; nil if the layers differ.
    package var grid: [Int]? {
        guard let cells = cellCounts.first, let rings = ringCounts.first else { return nil }
        return cellCounts.allSatisfy { $0 == cells } && ringCounts.allSatisfy { $0 == rings }
            ? [cellCounts.count, cells / rings, rings] : nil
    }

    var drawsLayers: Bool { chains != nil }

    private func factor(at energy: Float) -> [Float]? {
        guard let factors else { return nil }
        let (knot, next) = total.knots.place(max(energy, least))
        let (size, numbers) = (order * order, factors.numbers)
        return (knot * size..<(knot + 1) * size).map { numbers[$0] + (numbers[$0 + size] - numbers[$0]) * next }
    }

    /// The curve of each ring of a layer.
    func curves(ofLayer layer: Int, energy: Float) -> [PartQuantiles.Curve] {
        let first = ringCounts[..<layer].reduce(0, +)
        return cells.curves(ofGroups: first..<first + ringCounts[layer], whole: energy)
    }

    /// False in a damaged file.
    func fits(width: Int, conditionCount: Int) -> Bool {
        let layersFit =
            if let chains {
                chains.layers.fits(layers: cellCounts.count, knownCount: conditionCount + 1)
                    && chains.visible?.fits(layers: 1, knownCount: conditionCount) != false
                    && chains.roots.fits(layers: cellCounts.count) && factors == nil && layers == nil
            } else {
                layers?.fits(groups: cellCounts.count) == true
            }
        return layersFit && cellCounts.count == ringCounts.count
            && zip(cellCounts, ringCounts).allSatisfy { 1...width ~= $0 && 1...$0 ~= $1 && $0.isMultiple(of: $1) }
            && self.width == width && least > 0 && total.fits(groups: 1)
            && cells.fits(groups: ringCounts.reduce(0, +))
            && (drawsLayers ? grid != nil : factors?.numbers.count == total.knots.count * order * order)
    }
}

// MARK: - From a shower to numbers

extension ShowerQuantiles {
    /// Empty parts get random numbers, always the same for a shower.
    func encoded(_ shower: [Float], energy: Float) -> [Float] {
        let ranges = cellCounts.consecutiveRanges
        let sums = ranges.map { shower[$0].reduce(0, +) }
        let noise = Self.noise(count: width, sums: sums, energy: energy)
        var numbers = Self.firstNumbers(sums, energy: energy, noise, total, layers, least: least)
        numbers += chains?.roots.numbers(sums) ?? []
        if let factor = factor(at: energy) {
            for i in 0..<order {
                numbers[i] =
                    (0..<i).reduce(numbers[i]) { $0 - factor[i * order + $1] * numbers[$1] } / factor[i * (order + 1)]
            }
        }
        for (layer, range) in ranges.enumerated() {
            let curves = curves(ofLayer: layer, energy: sums[layer])
            for (place, cell) in range.enumerated() {
                numbers.append(
                    Self.z(
                        shower[cell], of: sums[layer], curves[place % curves.count], least, noise: noise[order + cell]))
            }
        }
        return numbers
    }

    private static func noise(count: Int, sums: [Float], energy: Float) -> [Float] {
        let seed = UInt64(energy.bitPattern) << 32 | UInt64(sums.reduce(0, +).bitPattern)
        return RandomStream(seed: seed, purpose: .latentNoise).normal(Shape(1, count), step: 0, firstSample: 0).elements
    }

    /// Those of the visible energy and, with their quantiles, of the layers, still correlated.
    private static func firstNumbers(
        _ sums: [Float], energy: Float, _ noise: [Float], _ total: PartQuantiles, _ layers: PartQuantiles?, least: Float
    ) -> [Float] {
        let visible = sums.reduce(0, +)
        let curves = layers?.curves(ofGroups: sums.indices, whole: visible) ?? []
        return [z(visible, of: energy, total.curve(ofGroup: 0, whole: energy), least, noise: noise[0], divides: false)]
            + curves.enumerated().map { z(sums[$0], of: visible, $1, least, noise: noise[1 + $0]) }
    }

    /// `divides` is true if the parts add up to the whole.
    private static func z(
        _ part: Float, of whole: Float, _ curve: PartQuantiles.Curve, _ least: Float, noise: Float, divides: Bool = true
    ) -> Float {
        if whole == 0 || part == 0 && noise < curve.limit { return noise }
        let above = NormalDistribution.share(below: Double(-noise))
        if part > 0 {
            return curve.z(ofLevel: level(part, of: whole, least: least, chance: divides ? Float(above) : nil))
        }
        // The rank of the noise above the limit becomes a rank below it.
        let empty = NormalDistribution.share(below: Double(curve.limit))
        return min(Float(NormalDistribution.quantile(empty * min(1, above / (1 - empty)))), curve.limit - 1e-4)
    }

    /// Many parts have all of their whole. `chance`, uniform in 0...1, spreads their levels, so that their z are spread too.
    private static func level(_ part: Float, of whole: Float, least: Float, chance: Float?) -> Float {
        if let chance, part >= whole { return 1 + 0.05 * chance }
        return log(part / least) / PartQuantiles.span(of: whole, least: least)
    }
}

// MARK: - From numbers to a shower

extension ShowerQuantiles {
    func decoded(_ numbers: [Float], energy: Float) -> [Float] {
        let sums = layerEnergies(numbers, energy: energy)
        return cellCounts.consecutiveRanges.enumerated().flatMap { layer, range in
            divided(
                sums[layer], numbers[order + range.lowerBound..<order + range.upperBound],
                curves(ofLayer: layer, energy: sums[layer]))
        }
    }

    /// The ``LayerNumbers`` for the first numbers of a shower.
    func layerNumbers(_ numbers: [Float], energy: Float) -> [Float] {
        let sums = layerEnergies(numbers, energy: energy)
        let limits = sums.indices.flatMap { curves(ofLayer: $0, energy: sums[$0]).map(\.limit) }
        return LayerNumbers.numbers(energies: sums, limits: limits, least: least)
    }

    /// The first numbers of a shower for standard normal noise, `[order, LayerChain.noiseCount]`. Traps: unless it ``drawsLayers``.
    func drawn(_ noise: [Float], energy: Float, others: ArraySlice<Float>) -> [Float] {
        guard let chains else { preconditionFailure("ShowerQuantiles: a network makes the layers") }
        let (known, limit) = ([total.knots.standard(energy)] + others, total.curve(ofGroup: 0, whole: energy).limit)
        let first = chains.visible?.numbers(noise, .init(known: known, limits: [limit])) ?? [noise[0]]
        let limits = chains.roots.limits(visible: visibleEnergy(first[0], energy: energy))
        return first
            + chains.layers.numbers(Array(noise[LayerChain.noiseCount...]), .init(known: known + first, limits: limits))
    }

    private func visibleEnergy(_ z: Float, energy: Float) -> Float {
        let curve = total.curve(ofGroup: 0, whole: energy)
        return z < curve.limit ? 0 : least * exp(curve.level(at: z) * PartQuantiles.span(of: energy, least: least))
    }

    private func layerEnergies(_ numbers: [Float], energy: Float) -> [Float] {
        let first =
            factor(at: energy).map { factor in
                (0..<order).map { i in (0...i).reduce(0) { $0 + factor[i * order + $1] * numbers[$1] } }
            } ?? Array(numbers[..<order])
        let visible = visibleEnergy(first[0], energy: energy)
        if let chains, visible > 0 { return filled(visible, chains.roots.energies(first[1...], visible: visible)) }
        return divided(visible, first[1...], layers?.curves(ofGroups: cellCounts.indices, whole: visible) ?? [])
    }

    /// The parts of a whole, scaled so that they add up to it. The curves take turns.
    ///
    /// If all parts would be empty, the one that is nearest to its limit is not.
    func divided(_ whole: Float, _ z: ArraySlice<Float>, _ curves: [PartQuantiles.Curve]) -> [Float] {
        var parts = [Float](repeating: 0, count: z.count)
        guard whole > 0 else { return parts }
        var largestMargin = -Float.infinity
        for (turn, curve) in curves.enumerated() {
            for place in stride(from: z.startIndex + turn, to: z.endIndex, by: curves.count) {
                largestMargin = max(largestMargin, z[place] - curve.limit)
            }
        }
        let (lowest, span) = (min(0, largestMargin), PartQuantiles.span(of: whole, least: least))
        for (turn, curve) in curves.enumerated() {
            for place in stride(from: z.startIndex + turn, to: z.endIndex, by: curves.count)
            where z[place] - curve.limit >= lowest {
                parts[place - z.startIndex] = least * exp(curve.level(at: z[place]) * span)
            }
        }
        return filled(whole, parts)
    }

    /// Scales parts so that they add up to a whole. Those that fall below the least energy give theirs to the others.
    private func filled(_ whole: Float, _ unscaled: consuming [Float]) -> [Float] {
        var parts = consume unscaled
        func fill() {
            let factor = whole / parts.reduce(0, +)
            for place in parts.indices { parts[place] *= factor }
        }
        fill()
        let smallest = min(least, parts.max() ?? 0)
        for place in parts.indices { parts[place] = parts[place] < smallest ? 0 : parts[place] }
        fill()
        return parts
    }

    /// ``decoded(_:energy:)`` as operations that other programs do.
    func decoded(_ numbers: GraphValue, energy: GraphValue) -> GraphValue {
        let sums = layerEnergies(numbers, energy: energy)
        let groups = zip(ringCounts.consecutiveRanges, cellCounts).flatMap { rings, count in
            (0..<count).map { rings.lowerBound + $0 % rings.count }
        }
        let found = cells.energies(numbers[order..<width], groups: groups, wholes: sums, owners: cellCounts.owners)
        return divided(sums, found, counts: cellCounts)
    }

    func layerNumbers(_ numbers: GraphValue, energy: GraphValue) -> GraphValue {
        let sums = layerEnergies(numbers, energy: energy)
        let limits = cells.limits(wholes: sums, owners: ringCounts.owners)
        return LayerNumbers.numbers(energies: sums, limits: limits, least: least)
    }

    func drawn(_ noise: GraphValue, energy: GraphValue, others: GraphValue?) -> GraphValue {
        guard let chains else { preconditionFailure("ShowerQuantiles: a network makes the layers") }
        var (known, first) = (total.knots.standard(energy), noise[0])
        if let others { known = [known, others].joined() }
        if let chain = chains.visible {
            first = chain.numbers(noise, known: known, limits: total.limits(wholes: energy, owners: [0]))
        }
        let limits = chains.roots.limits(visible: visibleEnergy(first, energy: energy))
        let own = chains.layers.numbers(
            noise[LayerChain.noiseCount..<noise.count], known: [known, first].joined(), limits: limits)
        return [first, own].joined()
    }

    private func visibleEnergy(_ z: GraphValue, energy: GraphValue) -> GraphValue {
        let found = total.energies(z, groups: [0], wholes: energy, owners: [0])
        return found.margins.step * found.energies
    }

    private func layerEnergies(_ numbers: GraphValue, energy: GraphValue) -> GraphValue {
        var first = numbers
        if let factors {
            let (knot, next) = total.knots.place(energy.atLeast(least))
            let (size, table) = (order * order, numbers.graph.constant(factors.numbers))
            let places = knot * size + (0..<size).map { Float($0) }
            let factor = table[places].moved(towards: table[places + size], by: next)
            first = (factor * numbers[0..<order].repeated(each: 1, times: order)).reduced(.sum, length: order)
        }
        let visible = visibleEnergy(first[0], energy: energy)
        let (z, counts) = (first[1..<order], [cellCounts.count])
        let found =
            chains?.roots.energies(z, visible: visible)
            ?? layers?.energies(z, groups: Array(cellCounts.indices), wholes: visible, owners: counts.owners)
        guard let found else { preconditionFailure("ShowerQuantiles: neither roots nor quantiles of the layers") }
        return divided(visible, found, counts: counts)
    }

    /// `counts` has the number of parts in each whole.
    private func divided(
        _ wholes: GraphValue, _ found: (margins: GraphValue, energies: GraphValue), counts: [Int]
    ) -> GraphValue {
        let owners = counts.owners
        /// Keeps the parts whose key reaches the limit, or else the largest of their whole, and scales them.
        func filled(_ parts: GraphValue, keys: GraphValue, limit: Float) -> GraphValue {
            let limits = keys.reduced(.maximum, lengths: counts).atMost(limit)
            let kept = parts * (keys - limits[owners]).step
            let sums = kept.reduced(.sum, lengths: counts).atLeast(Float.leastNormalMagnitude)
            return kept * (wholes / sums)[owners]
        }
        let parts = filled(found.energies, keys: found.margins, limit: 0)
        return filled(parts, keys: parts, limit: least)
    }
}
