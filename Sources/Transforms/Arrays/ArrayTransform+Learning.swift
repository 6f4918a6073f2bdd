import DMDFiles
package import DMDModels
import Foundation

extension ArrayTransform {
    /// An example of the data and its conditions.
    package typealias Row = (values: [Double], conditions: [Double])

    /// Learns the transform from a `sample` of finite examples.
    ///
    /// `all` visits all `count` examples, for the ends of each column; it may leave the values out unless it is asked for them.
    /// Without it, the sample is all.
    ///
    /// A `whitening` above 0 is the strength of ``Whitening``, for the kinds that do not divide an energy.
    ///
    /// ``Kind/table`` takes the `layout`, or else finds one in the sample. Its rows may have gaps.
    ///
    /// Throws: `ArrayFault` if the values cannot be scaled in this way, with the number of an example in the sample.
    package init(
        _ kind: Kind, sizes: [Int], fields: Fields, detector: Detector? = nil, sample: [Row], count: Int? = nil,
        whitening strength: Double = 0, layout: TableLayout? = nil,
        all: ((_ needsValues: Bool, _ visit: (Row) -> Void) throws -> Void)? = nil
    ) throws {
        precondition(detector != nil || !kind.dividesEnergy, "ArrayTransform: \(kind) without a detector")
        let places = try detector?.places(inExamplesOf: sizes)
        func ordered(_ example: [Double]) -> [Double] { places?.map { example[$0] } ?? example }
        (self.sizes, conditionWidths, self.fields, cellPlaces) = (
            sizes, fields.conditions.map(\.width), fields, places
        )
        let layout = kind == .table ? layout ?? TableLayout(fields, rows: sample) : nil
        var ranges = ConditionRanges()
        func survey(needsValues: Bool, visit: (Row) -> Void) throws {
            try (all ?? { _, visit in sample.forEach(visit) })(needsValues) { row in
                ranges.add(row.conditions)
                if needsValues { visit((ordered(row.values), row.conditions)) }
            }
        }
        /// It needs the survey.
        func learnConditions() -> (columns: [ConditionColumn], areLogarithms: [Bool], rows: [[Float]]) {
            let channels = ranges.all.joinedInChannels(ofArrays: fields.conditions.map(\.sizes))
            let columns = fields.conditions.columns.enumerated().map { place, column in
                let own = sample.map { $0.conditions[place] }
                if let order = layout?.conditionOrders?[place] { return ConditionColumn(places: order) }
                if let fewestRows = layout?.fewestRows, fewestRows > 1, column.field.words == nil {
                    return ConditionColumn(
                        of: column.field, range: ranges.all[place].coarse, channel: channels[place].coarse,
                        sample: own.sorted().hidingSingleRows(fewestRows: fewestRows))
                }
                return place == 0 && kind.dividesEnergy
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
            for (number, row) in sample.enumerated() { try Self.checkEnergies(row, number: number) }
            try survey(needsValues: false) { _ in }
            (threshold, negligible) = try Self.cellLimits(of: sample)
            let cells = sample.map { [negligible] in
                Self.cells(ordered($0.values), negligible: negligible)
            }
            (scaling, values, energyDependence) = Self.division(
                kind, of: cells, energies: sample.map { Float($0.conditions[0]) }, conditions: learnConditions().rows,
                in: detector)
        } else if let layout {
            let coding = try TableCoding(
                layout, fields: fields.values, sample: sample, count: count ?? sample.count, whitening: strength
            ) { try survey(needsValues: true, visit: $0) }
            (scaling, values) = (.table(coding), Spread(width: coding.layout.width))
        } else {
            let shape = ExampleShape(arraySizes: sizes)
            let isRow = fields.values.count > 1 && sizes.count == 1 || shape.gridSizes.isEmpty
            let examples = sample.map { ordered($0.values) }
            func visitAll(_ visit: ([Double]) -> Void) throws { try survey(needsValues: true) { visit($0.values) } }
            let curves =
                try kind == .pixels
                ? ColumnCurves(pixelsLike: examples, all: visitAll)
                : ColumnCurves(kind, isRow: isRow, sample: examples, count: count ?? sample.count, all: visitAll)
            (scaling, values) = (.columns(curves), Spread(width: curves.width))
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
        (conditionColumns, areLogarithms, conditions) = (learnt.columns, learnt.areLogarithms, Spread(learnt.rows))
    }

    /// That of ``Kind/unchanged``. `ranges` are those of the numbers of all conditions, which the network reads as `arrays`.
    package init(
        unchanged sample: [Row], sizes: [Int], fields: Fields, ranges: [ClosedRange<Double>], arrays: [ConditionArray]
    ) {
        (self.sizes, conditionWidths, self.fields) = (sizes, fields.conditions.map(\.width), fields)
        (scaling, values) = (.unchanged(ValueLevels(sample.map(\.values))), Spread(width: sizes.reduce(1, *)))
        let channels = ranges.joinedInChannels(ofArrays: arrays.map(\.sizes))
        conditionColumns = zip(arrays, arrays.map(\.width).consecutiveRanges).flatMap { array, places in
            channels[places].map { ConditionColumn(range: $0, classCount: array.classCount) }
        }
        (areLogarithms, conditions) = (ranges.map { _ in false }, Spread(width: ranges.count))
    }

    /// For the export of a network of pictures: it leaves the pixels as they are, and its condition is the class, if there are any.
    package init(picturesOf network: NetworkConfiguration) {
        let classes = network.clusters > 0 ? 0 : network.labelCount
        let labels = classes == 0 ? [] : [Field(name: "label", words: (0..<classes).map { "class \($0)" })]
        (sizes, conditionWidths) = (network.imageShape.sizes, labels.map(\.width))
        fields = Fields(values: [Field(name: "pixels from -1 to 1", sizes: sizes, kind: .float32)], conditions: labels)
        (scaling, values) = (.linear, Spread(width: sizes.reduce(1, *), deviation: Float(network.sigmaData)))
        conditionColumns = labels.map { ConditionColumn(of: $0, range: 0...Double(classes - 1), sample: []) }
        (areLogarithms, conditions) = (Array(repeating: false, count: classes), Spread(width: classes))
    }

    /// ``encoded(_:conditions:number:sigmaData:)`` of neighbouring examples, which begin with number `first`.
    ///
    /// Throws: if one cannot be transformed, and with `checksWayBack` if its numbers are not decoded to the example.
    package func encoded(_ rows: [Row], first: Int = 0, sigmaData: Float, checksWayBack: Bool = true) throws(ArrayFault)
        -> [[Float]]
    {
        var (all, moved) = ([[Float]](), 0.0)
        let limits = conditionLimits
        for (number, row) in zip(first..., rows) {
            if dividesEnergy { try Self.checkEnergies(row, number: number) }
            if let place = limits.indices.first(where: { !limits[$0].isUsable(row.conditions[$0]) }) {
                let problem = limits[place].classCount.map {
                    ArrayTransformError.noClass(row.conditions[place], count: $0)
                }
                throw ArrayFault(problem ?? .otherSign, example: number, place: .condition(place))
            }
            let numbers = unwhitened(row.values, conditions: row.conditions, number: number, sigmaData: sigmaData)
            guard numbers.allSatisfy(\.isFinite) else { throw ArrayFault(.beyondFloat32, example: number) }
            all.append(whitening?.whitened(numbers) ?? numbers)
            // The rules of a table may rightly change a rare row.
            guard checksWayBack, table == nil else { continue }
            let back = decoded(unwhitened: numbers, conditions: row.conditions, sigmaData: sigmaData)
            if case .columns(let curves) = scaling {
                guard let cell = curves.firstLost(of: inDetectorOrder(row.values), in: inDetectorOrder(back)) else {
                    continue
                }
                let place = cellPlaces?[cell] ?? cell
                throw ArrayFault(
                    .lost(value: row.values[place], back: back[place]), example: number, place: .value(place))
            }
            moved += Self.movedShare(from: row.values, to: back)
        }
        try Self.check(movedShares: moved, count: rows.count)
        return all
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

    init(_ problem: ArrayTransformError, example: Int? = nil, place: Place = .value(0)) {
        (self.problem, self.example, self.place) = (problem, example, place)
    }
}

/// Why a transform does not suit the data.
package enum ArrayTransformError: Error, Sendable, Equatable, CustomStringConvertible {
    case negative, nonePositive, otherSign, beyondFloat32
    case lost(value: Double, back: Double)
    case noClass(Double, count: Int)
    case detector(DetectorError)

    package var description: String {
        switch self {
        case .negative:
            "it has negative values, which this data.transform does not take; set them to 0, or use data.transform auto"
        case .nonePositive: "it has no value above 0; use data.transform auto"
        case .otherSign:
            "it has a sign that the transform has not seen in this condition; correct it, or leave the example out"
        case .noClass(let number, let count):
            "it is \(NumberText.round(number)), but the network has the classes 0 to \(count - 1); number them as in its training"
        case .beyondFloat32:
            "this data.transform computes in float32, which cannot hold its numbers; take another unit, or use "
                + "data.transform auto"
        case .lost(let value, let back):
            "its value \(value) would come back from the networks' float32 as \(back), because others are too far from it; "
                + "use data.transform auto, or leave the outliers out"
        case .detector(let error): error.description
        }
    }
}
