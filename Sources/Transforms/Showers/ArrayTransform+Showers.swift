// How a transform learns and checks the energies of a detector's cells.
extension ArrayTransform {
    /// The cells that the values are.
    package struct Detector: Sendable {
        /// The cells of each layer, and how many lie side by side along the radius; the others repeat them at other angles.
        let parts: [Int], rings: [Int]
        /// Layers, angles and radii; nil if the layers differ.
        let grid: [Int]?
        /// True if the files are known to have these axes in reverse.
        let isReversed: Bool
        /// For `quantiles`: see ``ArrayTransform/layerQuantiles``.
        package var drawsLayers: Bool

        package init(
            parts: [Int], rings: [Int]? = nil, grid: [Int]? = nil, isReversed: Bool = false, drawsLayers: Bool = false
        ) {
            (self.parts, self.rings, self.grid, self.isReversed) = (parts, rings ?? parts, grid, isReversed)
            self.drawsLayers = drawsLayers
        }
    }

    /// Cells below this share of the mean cell count as empty.
    private static let negligibleShare = 1e-12

    /// Squares of the energies and of their ratios must stay within float32.
    private static let energies = 1e-15...1e15

    /// Showers are not meant to come back exactly: their rarest cells are cut. On average, less of their energy moves than this.
    private static let mostMovedEnergy = 0.2

    static func checkEnergies(_ row: Row, number: Int) throws(ArrayFault) {
        if let place = row.values.firstIndex(where: { $0 < 0 || $0 > energies.upperBound }) {
            throw ArrayFault(row.values[place] < 0 ? .negative : .beyondFloat32, example: number, place: .value(place))
        }
        guard energies.contains(row.conditions[0]) else {
            throw ArrayFault(
                row.conditions[0] > 0 ? .beyondFloat32 : .detector(.noEnergy), example: number, place: .condition(0))
        }
    }

    /// The ``threshold`` and what is ``negligible``. Throws: if all cells are empty.
    static func cellLimits(of sample: [Row]) throws(ArrayFault) -> (Float?, Float?) {
        let positive = sample.lazy.flatMap(\.values).filter { $0 > 0 }
        let (sum, hits) = positive.reduce((0.0, 0.0)) { ($0.0 + $1, $0.1 + 1) }
        let limit =
            max(.leastNormalMagnitude, Float(negligibleShare * sum / max(1, hits)))
        guard let least = positive.map({ Float($0) }).filter({ $0 >= limit }).min() else {
            throw ArrayFault(.nonePositive)
        }
        return (least / 2, limit)
    }

    /// Learns how showers divide their energies. Their negligible cells are 0, and their `conditions` are scaled.
    static func division(
        _ kind: Kind, of showers: [[Float]], energies: [Float], conditions: [[Float]], in detector: Detector
    ) -> (Scaling, Spread, EnergyDependence?) {
        if kind == .quantiles {
            let (spread, least) = (Spread(conditions), showers.lazy.joined().filter { $0 > 0 }.min() ?? 0)
            let quantiles = ShowerQuantiles(
                showers, energies: energies, cellCounts: detector.parts, ringCounts: detector.rings, least: least,
                others: detector.drawsLayers ? conditions.map { Array(spread.standard($0)[1...]) } : nil)
            return (.quantiles(quantiles), Spread(width: quantiles.width), nil)
        }
        let shares = EnergyShares(parts: detector.parts, hasRoots: kind == .sharesByEnergy)
        let rows = zip(showers, energies).map(shares.encoded)
        let dependence =
            shares.hasRoots ? EnergyDependence(rows, energies: energies, firstCell: 1 + detector.parts.count) : nil
        let spread = Spread(dependence.map { zip(rows, energies).map($0.standard) } ?? rows)
        return (.shares(parts: detector.parts), spread, dependence)
    }

    /// The share of a shower's energy that lies elsewhere after the transform and its inverse.
    static func movedShare(from shower: [Double], to back: [Double]) -> Double {
        let (distance, energy) = (zip(back, shower).reduce(0) { $0 + abs($1.0 - $1.1) }, shower.reduce(0, +))
        return distance == 0 ? 0 : distance < energy ? distance / energy : 1
    }

    /// Throws if the sum of those shares is too large. A few odd showers say nothing about the transform.
    static func check(movedShares sum: Double, count: Int) throws(ArrayFault) {
        guard sum <= mostMovedEnergy * Double(max(20, count)) else {
            throw ArrayFault(.detector(.movedEnergy(share: sum / Double(count))))
        }
    }

    /// ``drawn(_:conditions:sigmaData:)`` before its scale, and ``known(conditions:drawn:sigmaData:)``, as operations. `noise` is all of
    /// the first call, and `encoded` are the conditions as a network reads them. Nil if nothing is drawn.
    func drawn(
        _ noise: GraphValue, _ conditions: GraphValue, encoded: GraphValue?
    ) -> (numbers: GraphValue, known: GraphValue)? {
        guard let quantiles = layerQuantiles, let encoded else { return nil }
        let own = noise[networkPlaces.count..<noiseCount]
        let energy = conditions[0].converted(toFloat64: false)
        let others = encoded.count > 1 ? encoded[1..<encoded.count] : nil
        let finite = own.isFinite.choosing(own, else: 0)
        let numbers = quantiles.drawn(finite, energy: energy, others: others)
        return (numbers, [encoded, quantiles.layerNumbers(numbers, energy: energy)].joined())
    }
}

extension ArrayTransform.Detector {
    /// Where an example of these sizes has each cell; nil if it has them in the detector's order.
    ///
    /// Throws: if the sizes are not the detector's, or do not tell the order of its axes.
    package func places(inExamplesOf sizes: [Int]) throws(ArrayFault) -> [Int]? {
        let (cells, width) = (parts.reduce(0, +), sizes.reduce(1, *))
        guard cells == width else { throw ArrayFault(.detector(.otherDetector(cells: cells, values: width))) }
        /// Where an axis ends, counted in cells. Axes that are joined into one leave an end out.
        func ends(_ sizes: [Int]) -> Set<Int> { Set(sizes.indices.map { sizes[$0...].reduce(1, *) } + [1]) }
        let own = grid ?? (Set(parts).count == 1 ? [parts.count, parts[0]] : [cells])
        if !isReversed, ends(sizes).isSubset(of: ends(own)) { return nil }
        let long = sizes.count > 3 ? sizes.filter { $0 > 1 } : sizes
        let axes = long.reversed() == grid ? [2, 1, 0] : isReversed ? [] : own.compactMap(long.firstIndex)
        guard grid != nil, long.count == 3, Set(axes).count == 3 else {
            throw ArrayFault(.detector(.otherAxes(sizes, grid: grid)))
        }
        return long.transposition(axes)
    }
}

/// Why showers do not suit their detector.
package enum DetectorError: Sendable, Equatable, CustomStringConvertible {
    case noEnergy
    case movedEnergy(share: Double)
    case otherDetector(cells: Int, values: Int)
    case otherAxes([Int], grid: [Int]?)

    package var description: String {
        func text(_ sizes: [Int]) -> String { sizes.map(String.init).joined(separator: " x ") }
        return switch self {
        case .noEnergy:
            "a calorimeter needs an energy above 0 for each example, as the first of data.conditions; correct it, or "
                + "leave the example out"
        case .movedEnergy(let share):
            "the transform and its inverse move \(Int(100 * share))% of the showers' energy; check data.calorimeter and the "
                + "units, or use data.transform auto"
        case .otherDetector(let cells, let values):
            "the detector has \(cells) cells, but an example has \(values) values; correct data.calorimeter"
        case .otherAxes(let sizes, let grid):
            "an example has \(text(sizes)) values, but the detector has "
                + (grid.map { "\(text($0)) layers, angles and radii" } ?? "layers of different sizes")
                + "; save the cells in the order layer, angle, radius (numpy.transpose), or correct data.calorimeter"
        }
    }
}
