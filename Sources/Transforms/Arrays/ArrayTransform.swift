import DMDDiffusion
package import DMDFiles
package import DMDModels
package import Foundation

/// Turns the numbers of a data set into those that a network learns well, and back.
///
/// It is stored with the weights, so that a student returns what the data set has: energies, and not standard
/// deviations.  A stored one may lack its ``fields`` and ``conditionColumns``.
package struct ArrayTransform: Sendable, Equatable, Codable {
    /// How the values become numbers of the same mean and deviation.
    package enum Scaling: Sendable, Equatable, Codable {
        /// Each number has its own curve.
        case columns(ColumnCurves)
        /// The numbers are different quantities, among them classes, times and gaps.
        indirect case table(TableCoding)
        /// The values are energies in parts of a detector: ``EnergyShares``.
        case shares(parts: [Int])
        /// The same numbers by their ranks, which are standard normal already.
        case quantiles(ShowerQuantiles)
        /// Values and conditions stay as they are, for a network that somebody else has trained.
        case unchanged(ValueLevels)
        /// x, and ln(1 + x / floor), with one threshold for all numbers. Only stored runs and students have these.
        case linear, logarithm(floor: Float)
    }

    /// How a configuration names the scaling.
    package enum Kind: String, Sendable, CaseIterable {
        case auto, table, linear, log, pixels, shares, sharesByEnergy, quantiles
        case unchanged = "none"

        /// True if the networks learn how a detector's parts share the energy of a particle.
        package var dividesEnergy: Bool { [.shares, .sharesByEnergy, .quantiles].contains(self) }
    }

    /// The names of the data's arrays or columns.
    package struct Fields: Sendable, Equatable, Codable {
        package let values: [Field], conditions: [Field]

        package init(values: [Field], conditions: [Field]) { (self.values, self.conditions) = (values, conditions) }
    }

    /// The sizes of one example in the data.
    package let sizes: [Int]
    /// How many numbers each array of conditions has for an example.
    package let conditionWidths: [Int]
    package internal(set) var fields: Fields?
    package internal(set) var scaling: Scaling
    /// What follows the curves of `columns`; nil if nothing does.
    package internal(set) var whitening: Whitening?
    /// Where an example has each cell of the detector, if its axes are in another order.
    package internal(set) var cellPlaces: [Int]?
    /// Smaller values in the network's examples become 0. This is half of the smallest positive value in the data. Nil
    /// for `columns`, and if the data have negative values.
    var threshold: Float?
    /// Smaller cells of the data count as empty, because float32 cannot hold their ratio to a shower.
    package internal(set) var negligible: Float?
    /// What ``Kind/sharesByEnergy`` does before the numbers get the same mean and deviation. Cells then enter as the roots of
    /// their shares. Nil for the other kinds.
    var energyDependence: EnergyDependence?
    let values: Spread
    /// The first step of the conditions, to float32.
    package internal(set) var conditionColumns: [ConditionColumn]?
    /// The second step: true for those that enter as their logarithms.
    var areLogarithms: [Bool]
    var conditions: Spread
    /// It reads the conditions in the units of the data. Our own networks have 0 in the entries that are not drawn.
    package private(set) var mask: EntryMask?
    /// True if the mask's known values are 0 in the entries that are drawn.  Nil if nobody has looked.
    private var hasEmptyHoles: Bool?

    /// Logarithms are at most this large. Only an untrained network goes further, and exponentials would overflow.
    static let mostLogarithm: Float = 40

    /// The mean and the standard deviation of each number.
    struct Spread: Sendable, Equatable, Codable {
        var means: [Float], deviations: [Float]

        init(width: Int, deviation: Float = 1) {
            (means, deviations) = (Array(repeating: 0, count: width), Array(repeating: deviation, count: width))
        }

        init(_ rows: [[Float]]) {
            let width = rows.first?.count ?? 0
            var (sums, squares) = ([Double](repeating: 0, count: width), [Double](repeating: 0, count: width))
            for row in rows { for index in 0..<width { sums[index] += Double(row[index]) } }
            let means = sums.map { $0 / Double(rows.count) }
            for row in rows {
                for index in 0..<width {
                    let difference = Double(row[index]) - means[index]
                    squares[index] += difference * difference
                }
            }
            self.means = means.map { Float($0) }
            // A number that never changes stays 0, and needs no scale.
            deviations = squares.map { Float(($0 / Double(rows.count)).squareRoot()) }.map { $0 > 0 ? $0 : 1 }
        }

        func standard(_ row: [Float]) -> [Float] { row.indices.map { (row[$0] - means[$0]) / deviations[$0] } }
        func original(_ row: [Float]) -> [Float] { row.indices.map { row[$0] * deviations[$0] + means[$0] } }
    }

    /// The numbers of an example, and the places of those that a network makes. The others are drawn.
    package var width: Int { values.means.count }
    package var networkPlaces: Range<Int> { (layerQuantiles?.order ?? 0)..<width }
    /// The standard normal numbers for a call of the student: the network's, then those for the drawn numbers.
    package var noiseCount: Int { networkPlaces.count + LayerChain.noiseCount * networkPlaces.lowerBound }
    /// How many numbers are known about an example, how many they are with one for each class, and how many a network reads.
    package var conditionCount: Int { conditionColumns?.count ?? encodedCount }
    private var encodedCount: Int { conditions.means.count }
    package var numberCount: Int { encodedCount + (layerQuantiles?.grid.map(LayerNumbers.count(in:)) ?? 0) }

    /// Nil unless the numbers of a shower's total and layers are drawn. The network then makes only those of the cells, and reads
    /// ``LayerNumbers`` after the conditions.
    package var layerQuantiles: ShowerQuantiles? {
        if case .quantiles(let quantiles) = scaling, quantiles.drawsLayers { quantiles } else { nil }
    }

    /// Nil unless the examples are coded as the rows of a table. Only these can have gaps, which are NaN.
    package var table: TableCoding? { if case .table(let coding) = scaling { coding } else { nil } }

    /// What unchanged values are clipped to; nil for other transforms.
    package var bounds: (least: Float, most: Float)? {
        if case .unchanged(let levels) = scaling { (levels.least, levels.most) } else { nil }
    }

    /// True if each number that a network learns has the mean 0 and the deviation `sigmaData`.
    package var standardises: Bool {
        switch scaling {
        case .columns(let curves): !curves.arePixels && mask == nil
        case .unchanged, .table: false
        case .shares, .quantiles, .linear, .logarithm: true
        }
    }

    /// The width for values of such sizes, before the transform is known.
    package static func width(_ kind: Kind, sizes: [Int], parts: [Int]) -> Int {
        sizes.reduce(1, *) + (kind.dividesEnergy ? 1 + parts.count : 0)
    }

    /// How many numbers such conditions are, with one for each class.
    package static func numberCount(of conditions: [Field]) -> Int {
        conditions.reduce(0) { $0 + ($1.words?.count ?? $1.width) }
    }

    /// True if the first condition is the energy that the values share.
    package var dividesEnergy: Bool {
        switch scaling {
        case .columns, .table, .unchanged, .linear, .logarithm: false
        case .shares, .quantiles: true
        }
    }

    /// True if float32 would change some values, or some conditions, of the data.
    package var needsFloat64: (values: Bool, conditions: Bool) {
        var values = table?.needsFloat64 ?? false
        if case .columns(let curves) = scaling, let fields = fields?.values {
            let areNarrow = inDetectorOrder(fields.flatMap { [Bool](repeating: $0.kind.fitsFloat32, count: $0.width) })
            values = areNarrow.indices.contains { !areNarrow[$0] && curves.needsFloat64(column: $0) }
        }
        return (values, conditionColumns?.contains(where: \.needsFloat64) ?? false)
    }

    /// What a student takes for each condition.
    package var conditionLimits: [ConditionLimits] {
        let names = fields?.conditions.columns
        let places = (conditionColumns?.map(\.width) ?? areLogarithms.map { _ in 1 }).consecutiveRanges
        return (0..<conditionCount).map { index in
            ConditionLimits(
                name: names?[index].name ?? "condition \(index)", words: names?[index].field.words,
                time: names?[index].field.time,
                conditionColumns?[index],
                needsPositive: areLogarithms[places[index].lowerBound] || index == 0 && dividesEnergy)
        }
    }

    /// The same transform with these names and ranges of the conditions, unless it has its own.
    package func completed(fields: Fields, conditionRanges: [ClosedRange<Double>]) -> Self {
        var transform = self
        transform.fields = self.fields ?? fields
        transform.conditionColumns = conditionColumns ?? conditionRanges.map { ConditionColumn(range: $0) }
        return transform
    }

    /// The same transform of pictures with these names for their classes, if it has as many.
    package func naming(classes: [String]?) -> Self {
        guard let fields, let label = fields.conditions.first, label.words?.count == classes?.count else { return self }
        var transform = self
        transform.fields = Fields(values: fields.values, conditions: [Field(name: label.name, words: classes)])
        return transform
    }

    /// The same transform under a mask, whose flags then reach the networks as they are. `sample` has rows of the data.
    package func masked(by mask: EntryMask?, sample: [Row] = []) -> Self {
        guard let mask, let columns = conditionColumns else { return self }
        var transform = self
        transform.mask = mask
        if let known = mask.known, let flags = mask.flagsOfKnown(entryCount: sizes.reduce(1, *)), !sample.isEmpty {
            transform.hasEmptyHoles = sample.allSatisfy { row in
                zip(known.places, flags).allSatisfy { row.conditions[$0] == 0 || row.conditions[$1] == 0 }
            }
        }
        let encodedPlaces = columns.map(\.width).consecutiveRanges
        for flag in mask.flags.places where columns[flag].classCount == nil {
            let place = encodedPlaces[flag].lowerBound
            transform.conditionColumns?[flag] = ConditionColumn(
                range: min(0, columns[flag].least)...max(1, columns[flag].most))
            (
                transform.areLogarithms[place], transform.conditions.means[place],
                transform.conditions.deviations[place]
            ) = (false, 0, 1)
        }
        return transform
    }

    /// The place of the flag for each known value, which counts as 0 where this is 1. Nil if the networks have learnt to read others.
    package var holeFlags: [Int]? {
        guard let mask, let known = mask.known,
            hasEmptyHoles ?? known.places.contains(where: { conditionColumns?[$0].least ?? 0 <= 0 })
        else { return nil }
        return mask.flagsOfKnown(entryCount: sizes.reduce(1, *))
    }

    /// The places that all examples of the data lack, such as the land in maps of the sea. Samples are NaN there.
    package var missingPlaces: [Int] {
        let values = fields?.values ?? []
        return zip(values, values.ranges).flatMap { field, own in
            (field.mask ?? []).joined().map { own.lowerBound + $0 }
        }
    }

    /// True if the transform belongs to a network that makes `width` numbers and reads `numberCount`.
    package func fits(width: Int, numberCount: Int) -> Bool {
        isIntact && networkPlaces.count == width && self.numberCount == numberCount
    }

    /// False in a damaged file.
    package var isIntact: Bool {
        guard mask?.fits(conditionCount: conditionCount) ?? true else { return false }
        let numberCount = encodedCount
        var valueCount = width
        switch scaling {
        case .unchanged, .linear, .logarithm: break
        case .columns(let curves):
            guard curves.fits(width: width), whitening?.fits(width: width) ?? true else { return false }
        case .table(let coding):
            guard coding.fits(width: width, conditionCount: conditionCount) else { return false }
            valueCount = coding.gapMarks.count
        case .shares(let parts):
            valueCount -= 1 + parts.count
            guard parts.allSatisfy({ 1...width ~= $0 }), parts.reduce(0, +) == valueCount else { return false }
        case .quantiles(let quantiles):
            guard quantiles.fits(width: width, conditionCount: numberCount) else { return false }
            valueCount -= quantiles.order
        }
        // In a damaged file, a product of sizes may be too large for an integer.
        func product(_ sizes: [Int]) -> Double { sizes.reduce(1) { $0 * Double(max(0, $1)) } }
        func fit(_ fields: [Field]?, count: Int) -> Bool {
            guard let fields else { return true }
            return fields.allSatisfy { product($0.sizes) > 0 && $0.words?.isEmpty != true }
                && fields.reduce(0) { $0 + product($1.sizes) } == Double(count)
                && fields.allSatisfy { field in (field.mask ?? []).allSatisfy { $0.clamped(to: 0..<field.width) == $0 }
                }
        }
        let columns = conditionColumns ?? areLogarithms.map { _ in ConditionColumn(range: 0...0) }
        return values.deviations.count == width && conditions.deviations.count == numberCount
            && areLogarithms.count == numberCount && energyDependence?.fits(width: width) ?? true
            && product(sizes) == Double(valueCount) && cellPlaces.map { $0.sorted() == Array(0..<valueCount) } ?? true
            && columns.allSatisfy { $0.least <= $0.most && 0 < $0.width && $0.width <= numberCount }
            && columns.reduce(0) { $0 + $1.width } == numberCount
            && fit(fields?.values, count: valueCount) && fit(fields?.conditions, count: columns.count)
    }

    /// The transform as JSON, always the same text.
    package var json: String { JSONEncoder.sorted().text(of: self) }

    package var jsonData: Data { Data(json.utf8) }

    /// An example's numbers in the order of the detector's cells: layer, angle, radius.
    package func inDetectorOrder<Number>(_ example: [Number]) -> [Number] { cellPlaces?.map { example[$0] } ?? example }
}

// MARK: - From the data to a network

extension ArrayTransform {
    /// The example with this `number` as the network learns it.
    package func encoded(_ example: [Double], conditions: [Double], number: Int = 0, sigmaData: Float) -> [Float] {
        let numbers = unwhitened(example, conditions: conditions, number: number, sigmaData: sigmaData)
        return whitening?.whitened(numbers) ?? numbers
    }

    /// The same before the ``whitening``.
    func unwhitened(_ example: [Double], conditions: [Double], number: Int, sigmaData: Float) -> [Float] {
        let (example, energy) = (inDetectorOrder(example), Float(conditions.first ?? 1))
        func standard(_ scale: ([Float]) -> [Float]) -> [Float] {
            let numbers = scale(Self.cells(example, negligible: negligible))
            return values.standard(energyDependence?.standard(numbers, energy: energy) ?? numbers).map {
                $0 * sigmaData
            }
        }
        switch scaling {
        case .unchanged: return example.map { Float($0) }
        case .table(let table): return table.encoded((example, conditions), number: number, sigmaData: sigmaData)
        case .columns(let curves):
            let numbers = curves.encoded(example, number: number, sigmaData: sigmaData)
            return mask?.cleared(numbers, conditions) ?? numbers
        case .linear: return standard(\.self)
        case .logarithm(let floor): return standard { $0.map { log(1 + $0 / floor) } }
        case .quantiles(let quantiles): return standard { quantiles.encoded($0, energy: energy) }
        case .shares(let parts): return standard { shares(parts).encoded($0, energy: energy) }
        }
    }

    /// The conditions of an example as a network reads them: each number has a mean of 0 and a deviation of 1.
    package func encoded(conditions row: [Double]) -> [Float] {
        conditions.standard(Self.scaled(Self.narrowed(row, conditionColumns), areLogarithms))
    }

    /// All that a network reads about an example, whose `drawn` numbers are those before the ``networkPlaces``.
    package func known(conditions row: [Double], drawn: some Sequence<Float>, sigmaData: Float) -> [Float] {
        encoded(conditions: row)
            + (layerQuantiles?.layerNumbers(drawn.map { $0 / sigmaData }, energy: Float(row[0])) ?? [])
    }

    static func narrowed(_ conditions: [Double], _ columns: [ConditionColumn]?) -> [Float] {
        (columns.map { zip($0, conditions).flatMap { $0.narrowed($1) } } ?? conditions).map { Float($0) }
    }

    static func scaled(_ conditions: [Float], _ areLogarithms: [Bool]) -> [Float] {
        zip(conditions, areLogarithms).map { $1 ? log($0) : $0 }
    }

    static func cells(_ example: [Double], negligible: Float?) -> [Float] {
        example.map { Float($0) < negligible ?? -.infinity ? 0 : Float($0) }
    }

    func shares(_ parts: [Int]) -> EnergyShares { EnergyShares(parts: parts, hasRoots: energyDependence != nil) }
}

// MARK: - From a network to the data

extension ArrayTransform {
    /// The numbers before the ``networkPlaces``, for the noise after the network's.
    package func drawn(_ noise: [Float], conditions: [Double], sigmaData: Float) -> [Float] {
        layerQuantiles?.drawn(noise, energy: Float(conditions[0]), others: encoded(conditions: conditions)[1...]).map {
            $0 * sigmaData
        } ?? []
    }

    /// Turns a network's numbers into an example with the units and the order of the data. `conditions` have these units too.
    package func decoded(_ row: [Float], conditions: [Double], sigmaData: Float) -> [Double] {
        decoded(unwhitened: whitening?.restored(row) ?? row, conditions: conditions, sigmaData: sigmaData)
    }

    /// The same for an example for each of the `conditions`, which is faster for a table.
    package func decoded(rows: [Float], conditions: [[Double]], sigmaData: Float) -> [[Double]] {
        if let table, mask == nil { return table.decoded(rows, conditions: conditions, sigmaData: sigmaData) }
        return conditions.enumerated().map {
            decoded(Array(rows[$0 * width..<($0 + 1) * width]), conditions: $1, sigmaData: sigmaData)
        }
    }

    /// The way from a network's numbers to values that can be compared between places; nil if they are such already.
    package func decoding(sigmaData: Float) -> ShapeObservables.Decoding? {
        if case .unchanged(let levels) = scaling {
            return ExampleShape(arraySizes: sizes).gridSizes.isEmpty ? nil : levels.observe
        }
        if let table { return table.decoding(sigmaData: sigmaData) }
        guard case .columns(let curves) = scaling else { return nil }
        // No gradient leads over a gap, so it could not move the edge of a mask.
        if curves.areMaskedPixels {
            let white = Float(Self.whiteInSigmaData) * sigmaData
            return decoding { row in
                (row.map { min(max($0, -white), white) / sigmaData }, row.map { abs($0) < white ? 1 / sigmaData : 0 })
            }
        }
        let units = curves.channelDeviations(ExampleShape(arraySizes: sizes))
        return decoding { curves.warpedValues($0, sigmaData: sigmaData, units: units, rounds: true) }
    }

    /// The way from a network's numbers to the units of the data; nil for transforms without a gradient.
    package func decodingToUnits(sigmaData: Float) -> ShapeObservables.Decoding? {
        if case .unchanged = scaling { return { Observation($0) { $0 } } }
        guard case .columns(let curves) = scaling, cellPlaces == nil else { return nil }
        return decoding { curves.observed($0, sigmaData: sigmaData) }
    }

    /// Undoes the whitening, and then applies a curve to each number.
    private func decoding(by curves: @escaping @Sendable ([Float]) -> (values: [Float], slopes: [Float]))
        -> ShapeObservables.Decoding
    {
        { row in
            let (values, slopes) = curves(whitening?.restored(row) ?? row)
            return Observation(values) {
                let gradient = zip($0, slopes).map(*)
                return whitening?.gradient(ofRestored: gradient) ?? gradient
            }
        }
    }

    func decoded(unwhitened row: [Float], conditions: [Double], sigmaData: Float) -> [Double] {
        let cells = unscaled(row, conditions: conditions, sigmaData: sigmaData)
        var example = cells
        for (cell, place) in zip(cells, cellPlaces ?? []) { example[place] = cell }
        return mask?.completed(example, conditions) ?? example
    }

    /// In the order of the detector.
    private func unscaled(_ row: [Float], conditions: [Double], sigmaData: Float) -> [Double] {
        let energy = Float(conditions.first ?? 1)
        func original(_ unscale: ([Float]) -> [Float]) -> [Double] {
            let standard = values.original(row.map { $0 / sigmaData })
            return unscale(energyDependence?.original(standard, energy: energy) ?? standard).map(Double.init)
        }
        func cut(_ value: Float) -> Float { threshold.map { value < $0 ? 0 : value } ?? value }
        return switch scaling {
        case .unchanged(let levels): levels.clipped(row).map(Double.init)
        case .table(let table): table.decoded(row, conditions: [conditions], sigmaData: sigmaData)[0]
        case .columns(let curves): curves.decoded(row, sigmaData: sigmaData)
        case .linear: original { $0.map(cut) }
        case .logarithm(let floor): original { $0.map { cut(floor * (exp(min(Self.mostLogarithm, $0)) - 1)) } }
        case .quantiles(let quantiles): original { quantiles.decoded($0, energy: energy) }
        case .shares(let parts): original { shares(parts).decoded($0, energy: energy, cut: cut) }
        }
    }
}
