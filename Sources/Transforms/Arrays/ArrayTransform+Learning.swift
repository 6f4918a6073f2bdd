import DMDFiles
package import DMDModels
import Foundation

extension ArrayTransform {
    /// An example of the data and its conditions.
    package typealias Row = (values: [Double], conditions: [Double])

    /// The cells that the values are.
    package struct Detector: Sendable {
        /// The cells of each layer, and how many lie side by side along the radius; the others repeat them at other angles.
        let parts: [Int], rings: [Int]
        /// Layers, angles and radii; nil if the layers differ.
        let grid: [Int]?
        /// True if the files are known to have these axes in reverse.
        let isReversed: Bool

        package init(parts: [Int], rings: [Int]? = nil, grid: [Int]? = nil, isReversed: Bool = false) {
            (self.parts, self.rings, self.grid, self.isReversed) = (parts, rings ?? parts, grid, isReversed)
        }
    }

    /// Cells below this share of the mean cell count as empty.
    private static let negligibleShare = 1e-12

    /// Learns the transform from a `sample` of finite examples.
    ///
    /// `all` visits all `count` examples, for the ends of each column; it may leave the values out unless it is asked for them.
    /// Without it, the sample is all.
    ///
    /// A `whitening` above 0 is the strength of ``Whitening``, for the kinds that do not divide an energy. `drawsLayers` is for
    /// `quantiles`, see ``layerQuantiles``.
    ///
    /// With `isEarlier`, it is the transform that versions up to 4662535 have learnt, to the bit. It knows neither the nature of
    /// a column nor the order of axes.
    ///
    /// Throws: `ArrayFault` if the values cannot be scaled in this way, with the number of an example in the sample.
    package init(
        _ kind: Kind, sizes: [Int], fields: Fields, detector: Detector? = nil, sample: [Row], count: Int? = nil,
        whitening strength: Double = 0, drawsLayers: Bool = false, isEarlier: Bool = false,
        all: ((_ needsValues: Bool, _ visit: (Row) -> Void) throws -> Void)? = nil
    ) throws {
        precondition(detector != nil || !kind.dividesEnergy, "ArrayTransform: \(kind) without a detector")
        let places = isEarlier ? nil : try detector?.places(inExamplesOf: sizes)
        func ordered(_ example: [Double]) -> [Double] { places?.map { example[$0] } ?? example }
        (self.sizes, conditionWidths, self.fields, cellPlaces) = (
            sizes, fields.conditions.map(\.width), isEarlier ? nil : fields, places
        )
        var ranges = ConditionRanges()
        func survey(needsValues: Bool, visit: ([Double]) -> Void) throws {
            try (all ?? { _, visit in sample.forEach(visit) })(needsValues) { row in
                ranges.add(row.conditions)
                if needsValues { visit(ordered(row.values)) }
            }
        }
        /// It needs the survey.
        func learnConditions() -> (columns: [ConditionColumn], areLogarithms: [Bool], rows: [[Float]]) {
            let channels = isEarlier ? [] : ranges.all.joinedInChannels(ofArrays: fields.conditions.map(\.sizes))
            let columns = fields.conditions.columns.enumerated().map { place, column in
                let own = sample.map { $0.conditions[place] }
                return isEarlier
                    ? ConditionColumn(range: (own.min() ?? 0)...(own.max() ?? 0))
                    : place == 0 && kind.dividesEnergy
                        ? ConditionColumn(range: ranges.all[0])
                        : ConditionColumn(
                            of: column.field, range: ranges.all[place], channel: channels[place], sample: own)
            }
            let narrowed = sample.map { Self.narrowed($0.conditions, columns) }
            let areLogarithms = zip(columns, columns.map(\.width).consecutiveRanges).flatMap { column, places in
                places.map { place in
                    column.form == .plain && column.least > 0
                        && ConditionColumn.spansMagnitudes(narrowed.map { $0[place] }.sorted())
                }
            }
            return (columns, areLogarithms, narrowed.map { Self.scaled($0, areLogarithms) })
        }
        if let detector, kind.dividesEnergy {
            for (number, row) in sample.enumerated() { try Self.checkShower(row, number: number) }
            try survey(needsValues: false) { _ in }
            let positive = sample.lazy.flatMap(\.values).filter { $0 > 0 }
            let (sum, hits) = positive.reduce((0.0, 0.0)) { ($0.0 + $1, $0.1 + 1) }
            let limit =
                isEarlier
                ? .leastNonzeroMagnitude : max(.leastNormalMagnitude, Float(Self.negligibleShare * sum / max(1, hits)))
            guard let least = positive.map({ Float($0) }).filter({ $0 >= limit }).min() else {
                throw ArrayFault(.nonePositive)
            }
            (threshold, negligible) = (least / 2, isEarlier ? nil : limit)
            let showers = sample.map { Self.cells(ordered($0.values), negligible: limit) }
            let energies = sample.map { Float($0.conditions[0]) }
            if kind == .quantiles {
                let rows = learnConditions().rows
                let spread = Spread(rows)
                let quantiles = ShowerQuantiles(
                    showers, energies: energies, cellCounts: detector.parts, ringCounts: detector.rings, least: least,
                    others: drawsLayers ? rows.map { Array(spread.standard($0)[1...]) } : nil)
                (scaling, values, energyDependence) = (.quantiles(quantiles), Spread(width: quantiles.width), nil)
            } else {
                let (scaling, hasRoots) = (Scaling.shares(parts: detector.parts), kind == .sharesByEnergy)
                let rows = zip(showers, energies).map { Self.scaled($0, scaling, energy: $1, hasRoots: hasRoots) }
                let dependence =
                    hasRoots ? EnergyDependence(rows, energies: energies, firstCell: 1 + detector.parts.count) : nil
                values = Spread(dependence.map { zip(rows, energies).map($0.standard) } ?? rows)
                (self.scaling, energyDependence) = (scaling, dependence)
            }
        } else if isEarlier {
            let examples = sample.map { $0.values.map { Float($0) } }
            if let number = examples.firstIndex(where: { !$0.allSatisfy(\.isFinite) }) {
                throw ArrayFault(.beyondFloat32, example: number)
            }
            let (positive, negative) = (
                examples.joined().filter { $0 > 0 }.sorted(), examples.firstIndex { $0.contains { $0 < 0 } }
            )
            var scaling = Scaling.linear
            if kind == .log {
                guard negative == nil, !positive.isEmpty else {
                    throw ArrayFault(negative == nil ? .nonePositive : .negative, example: negative)
                }
                let mean = positive.reduce(0) { $0 + Double($1) } / Double(positive.count)
                scaling = .logarithm(
                    floor: Float(max(mean * 1e-9, min(mean / 1000, Double(positive[positive.count / 100])))))
            }
            (self.scaling, values) = (
                scaling, Spread(examples.map { Self.scaled($0, scaling, energy: 1, hasRoots: false) })
            )
            (threshold, negligible, energyDependence) = (
                negative == nil ? positive.first.map { $0 / 2 } : nil, nil, nil
            )
        } else {
            let shape = ExampleShape(arraySizes: sizes)
            let isRow = fields.values.count > 1 && sizes.count == 1 || shape.gridSizes.isEmpty
            let curves = try ColumnCurves(
                kind, isRow: isRow,
                sample: sample.map { ordered($0.values) }, count: count ?? sample.count
            ) { try survey(needsValues: true, visit: $0) }
            (scaling, values) = (.columns(curves), Spread(width: curves.width))
            (threshold, negligible, energyDependence) = (nil, nil, nil)
            if strength > 0 {
                whitening = Whitening(
                    sample.enumerated().map { curves.encoded(ordered($1.values), number: $0, sigmaData: 1) },
                    sizes: places == nil ? sizes : detector?.grid ?? [curves.width],
                    scales: isRow ? [Float](repeating: 1, count: curves.width) : curves.relativeDeviations(shape),
                    means: isRow ? [Float](repeating: 0, count: curves.width) : curves.relativeMeans(shape),
                    strength: strength)
            }
        }
        let learnt = learnConditions()
        (conditionColumns, areLogarithms, conditions) = (
            isEarlier ? nil : learnt.columns, learnt.areLogarithms, Spread(learnt.rows)
        )
    }

    /// That of ``Kind/unchanged``. `ranges` are those of the numbers of all conditions, which the network reads as `arrays`.
    package init(
        unchanged sample: [Row], sizes: [Int], fields: Fields, ranges: [ClosedRange<Double>], arrays: [ConditionArray]
    ) {
        (self.sizes, conditionWidths, self.fields) = (sizes, fields.conditions.map(\.width), fields)
        (scaling, values) = (.unchanged(ValueLevels(sample.map(\.values))), Spread(width: sizes.reduce(1, *)))
        (cellPlaces, threshold, negligible, energyDependence) = (nil, nil, nil, nil)
        let channels = ranges.joinedInChannels(ofArrays: arrays.map(\.sizes))
        conditionColumns = zip(arrays, arrays.map(\.width).consecutiveRanges).flatMap { array, places in
            channels[places].map { ConditionColumn(range: $0, classCount: array.classCount) }
        }
        (areLogarithms, conditions) = (ranges.map { _ in false }, Spread(width: ranges.count))
    }

    /// For the export of a network of pictures: it leaves the pixels as they are, and its condition is the class, if there are any.
    package init(picturesOf network: NetworkConfiguration) {
        let (side, classes) = (network.resolution, network.labelCount)
        let labels = classes == 0 ? [] : [Field(name: "label", words: (0..<classes).map { "class \($0)" })]
        (sizes, conditionWidths) = ([side, side, network.imageChannels], labels.map(\.width))
        fields = Fields(values: [Field(name: "pixels from -1 to 1", sizes: sizes, kind: .float32)], conditions: labels)
        (scaling, cellPlaces, threshold, negligible, energyDependence) = (.linear, nil, nil, nil, nil)
        values = Spread(width: sizes.reduce(1, *), deviation: Float(network.sigmaData))
        conditionColumns = labels.map { ConditionColumn(of: $0, range: 0...Double(classes - 1), sample: []) }
        (areLogarithms, conditions) = (Array(repeating: false, count: classes), Spread(width: classes))
    }

    /// Squares of the energies and of their ratios must stay within float32.
    private static let energies = 1e-15...1e15

    private static func checkShower(_ row: Row, number: Int) throws(ArrayFault) {
        if let place = row.values.firstIndex(where: { $0 < 0 || $0 > energies.upperBound }) {
            throw ArrayFault(row.values[place] < 0 ? .negative : .beyondFloat32, example: number, place: .value(place))
        }
        guard energies.contains(row.conditions[0]) else {
            throw ArrayFault(row.conditions[0] > 0 ? .beyondFloat32 : .noEnergy, example: number, place: .condition(0))
        }
    }

    /// Showers are not meant to come back exactly: their rarest cells are cut. On average, less of their energy moves than this.
    private static let mostMovedEnergy = 0.2

    /// ``encoded(_:conditions:number:sigmaData:)`` of neighbouring examples, which begin with number `first`.
    ///
    /// Throws: if one cannot be transformed, and with `checksWayBack` if its numbers are not decoded to the example.
    package func encoded(_ rows: [Row], first: Int = 0, sigmaData: Float, checksWayBack: Bool = true) throws(ArrayFault)
        -> [[Float]]
    {
        var (all, moved) = ([[Float]](), 0.0)
        let limits = conditionLimits
        for (number, row) in zip(first..., rows) {
            if dividesEnergy { try Self.checkShower(row, number: number) }
            if let place = limits.indices.first(where: { !limits[$0].isUsable(row.conditions[$0]) }) {
                let problem = limits[place].classCount.map {
                    ArrayTransformError.noClass(row.conditions[place], count: $0)
                }
                throw ArrayFault(problem ?? .otherSign, example: number, place: .condition(place))
            }
            let numbers = unwhitened(row.values, conditions: row.conditions, number: number, sigmaData: sigmaData)
            guard numbers.allSatisfy(\.isFinite) else { throw ArrayFault(.beyondFloat32, example: number) }
            all.append(whitening?.whitened(numbers) ?? numbers)
            guard checksWayBack else { continue }
            let back = decoded(unwhitened: numbers, conditions: row.conditions, sigmaData: sigmaData)
            if case .columns(let curves) = scaling {
                guard let cell = curves.firstLost(of: inDetectorOrder(row.values), in: inDetectorOrder(back)) else {
                    continue
                }
                let place = cellPlaces?[cell] ?? cell
                throw ArrayFault(
                    .lost(value: row.values[place], back: back[place]), example: number, place: .value(place))
            }
            let (distance, energy) = (
                zip(back, row.values).reduce(0) { $0 + abs($1.0 - $1.1) }, row.values.reduce(0, +)
            )
            moved += distance == 0 ? 0 : distance < energy ? distance / energy : 1
        }
        // A few odd showers say nothing about the transform.
        guard moved <= Self.mostMovedEnergy * Double(max(20, rows.count)) else {
            throw ArrayFault(.movedEnergy(share: moved / Double(rows.count)))
        }
        return all
    }
}

extension ArrayTransform.Detector {
    /// Where an example of these sizes has each cell; nil if it has them in the detector's order.
    ///
    /// Throws: if the sizes are not the detector's, or do not tell the order of its axes.
    package func places(inExamplesOf sizes: [Int]) throws(ArrayFault) -> [Int]? {
        let (cells, width) = (parts.reduce(0, +), sizes.reduce(1, *))
        guard cells == width else { throw ArrayFault(.otherDetector(cells: cells, values: width)) }
        /// Where an axis ends, counted in cells. Axes that are joined into one leave an end out.
        func ends(_ sizes: [Int]) -> Set<Int> { Set(sizes.indices.map { sizes[$0...].reduce(1, *) } + [1]) }
        let own = grid ?? (Set(parts).count == 1 ? [parts.count, parts[0]] : [cells])
        if !isReversed, ends(sizes).isSubset(of: ends(own)) { return nil }
        let long = sizes.count > 3 ? sizes.filter { $0 > 1 } : sizes
        let axes = long.reversed() == grid ? [2, 1, 0] : isReversed ? [] : own.compactMap(long.firstIndex)
        guard let grid, long.count == 3, Set(axes).count == 3 else { throw ArrayFault(.otherAxes(sizes, grid: grid)) }
        return zip(grid, axes).reduce([0]) { places, axis in
            let stride = long[(axis.1 + 1)...].reduce(1, *)
            return places.flatMap { place in (0..<axis.0).map { place + $0 * stride } }
        }
    }
}

/// Why the data cannot be transformed, and where.
package struct ArrayFault: Error, Equatable {
    /// The place of a number in an example.
    package enum Place: Equatable, Sendable { case value(Int), condition(Int) }

    package let problem: ArrayTransformError
    /// The number of the example, from 0. Nil if the fault concerns all.
    package let example: Int?
    package let place: Place

    fileprivate init(_ problem: ArrayTransformError, example: Int? = nil, place: Place = .value(0)) {
        (self.problem, self.example, self.place) = (problem, example, place)
    }
}

/// Why a transform does not suit the data.
package enum ArrayTransformError: Error, Sendable, Equatable, CustomStringConvertible {
    case negative, nonePositive, noEnergy, otherSign, beyondFloat32
    case lost(value: Double, back: Double)
    case noClass(Double, count: Int)
    case movedEnergy(share: Double)
    case otherDetector(cells: Int, values: Int)
    case otherAxes([Int], grid: [Int]?)

    package var description: String {
        func text(_ sizes: [Int]) -> String { sizes.map(String.init).joined(separator: " x ") }
        return switch self {
        case .negative:
            "it has negative values, which this data.transform does not take; set them to 0, or use data.transform auto"
        case .nonePositive: "it has no value above 0; use data.transform auto"
        case .otherSign:
            "it has a sign that the transform has not seen in this condition; correct it, or leave the example out"
        case .noClass(let number, let count):
            "it is \(NumberText.round(number)), but the network has the classes 0 to \(count - 1); number them as in its training"
        case .noEnergy:
            "a calorimeter needs an energy above 0 for each example, as the first of data.conditions; correct it, or "
                + "leave the example out"
        case .beyondFloat32:
            "this data.transform computes in float32, which cannot hold its numbers; take another unit, or use "
                + "data.transform auto"
        case .lost(let value, let back):
            "its value \(value) would come back from the networks' float32 as \(back), because others are too far from it; "
                + "use data.transform auto, or leave the outliers out"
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
