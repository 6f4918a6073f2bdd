import DMDDiffusion
import DMDFiles
import DMDTensors
import Foundation

/// Turns the rows of a table into the numbers of their ``TableLayout``, and any such numbers into a row that the table could have.
package struct TableCoding: Sendable, Equatable, Codable {
    package let layout: TableLayout
    /// For each column, a number a little below its values, which stands for a gap where NaN cannot. Nil if it has no gaps.
    package let gapMarks: [Double?]
    let needsFloat64: Bool
    /// One for each piece of each quantity.
    var curves: ColumnCurves
    /// The first curve of each quantity.
    let firstCurves: [Int]
    /// The share of the rows in each piece, by the places of the curves.
    let shares: Packed<Float>
    /// What a network's probability of each piece is multiplied by. They are 1 unless the coding is calibrated for a student.
    var factors: Packed<Float>
    /// What is added to it before; nil stands for 0.
    var offsets: Packed<Float>?
    /// Nil unless the coding belongs to a student that needs one.
    var chooser: RowChooser?
    /// Of the data.
    let rowCount: Int
    /// Of the numbers, not of the entries for pieces.
    private(set) var whitening: Whitening?

    static let height = ClassEntries.heightInSigmaData
    /// Scores are cut to this size, and an excluded piece loses more than their range.
    private static let largestScore: Float = 100, penalty: Float = 1000

    /// Learns the curves from `sample`, and their ends from all `count` rows, which `all` visits.
    init(
        _ layout: TableLayout, fields: [Field], sample: [ArrayTransform.Row], count: Int, whitening strength: Double,
        all: (_ visit: (ArrayTransform.Row) -> Void) throws -> Void
    ) rethrows {
        let ranges = layout.quantities.map(\.pieces.count).consecutiveRanges
        let pieces = layout.quantities.flatMap(\.pieces)
        func forEachValue(of row: ArrayTransform.Row, _ visit: (_ curve: Int, _ value: Double) -> Void) {
            let numbers = layout.rules.quantities(of: row)
            for (quantity, own) in zip(layout.quantities, ranges) {
                let value = numbers[quantity.place]
                let curve = own.lowerBound + quantity.piece(of: value)
                if pieces[curve].contains(value) { visit(curve, value) }
            }
        }
        // The numbers of classes tell nothing, and rare classes are joined already.
        let classPlaces = Set(fields.columns.enumerated().filter { $1.field.words != nil }.map(\.offset))
        let fewestRows = layout.quantities.flatMap { quantity in
            quantity.pieces.map { _ in classPlaces.contains(quantity.place) ? 1 : layout.fewestRows ?? 1 }
        }
        var values = pieces.map { _ in [Double]() }
        for row in sample { forEachValue(of: row) { values[$0].append($1) } }
        // The sample can miss the rows of a rare piece.
        let areScarce = zip(values, fewestRows).map { $0.count < $1 }
        for curve in pieces.indices where areScarce[curve] { values[curve] = [] }
        var bounds = [ClosedRange<Double>?](repeating: nil, count: layout.rules.columnCount)
        var hasGaps = bounds.map { _ in false }
        try all { row in
            forEachValue(of: row) { if areScarce[$0], values[$0].count < 100 { values[$0].append($1) } }
            for (column, value) in row.values.enumerated() where bounds[column]?.contains(value) != true {
                hasGaps[column] = hasGaps[column] || value.isNaN
                guard !value.isNaN else { continue }
                bounds[column] =
                    min(value, bounds[column]?.lowerBound ?? value)...max(value, bounds[column]?.upperBound ?? value)
            }
        }
        let samples = pieces.indices.map { curve in
            values[curve].isEmpty
                ? [max(pieces[curve].lowerBound, min(0, pieces[curve].upperBound))]
                : values[curve].sorted().hidingSingleRows(fewestRows: fewestRows[curve])
        }
        curves = try ColumnCurves(ranking: samples, fraction: Double(sample.count) / Double(count)) { visit in
            for curve in pieces.indices { for value in samples[curve] { visit(curve, value) } }
            guard
                pieces.indices.contains(where: { fewestRows[$0] == 1 && pieces[$0].lowerBound < pieces[$0].upperBound })
            else { return }
            try withoutActuallyEscaping(visit) { visit in
                try all { forEachValue(of: $0) { if fewestRows[$0] == 1 { visit($0, $1) } } }
            }
        }
        var known = layout.classShares.makeIterator()
        shares = Packed(layout.quantities.flatMap { $0.entryCount > 0 ? known.next() ?? [] : [1] })
        (self.layout, firstCurves) = (layout, ranges.map(\.lowerBound))
        (factors, rowCount) = (Packed(pieces.map { _ in 1 }), count)
        gapMarks = zip(bounds, hasGaps).map { range, hasGaps in
            let (least, most) = (range?.coarse.lowerBound ?? 0, range?.coarse.upperBound ?? 0)
            return hasGaps ? least - (most > least ? (most - least) / 10 : max(1, abs(least))) : nil
        }
        needsFloat64 = fields.columns.enumerated().contains { column, own in
            let values =
                (sample.map { $0.values[column] }
                + [bounds[column]?.lowerBound, bounds[column]?.upperBound].compactMap(\.self))
                .filter { !$0.isNaN }.sorted()
            guard !own.field.kind.fitsFloat32, !values.isEmpty else { return false }
            let (scale, areWhole) = (ColumnScale(ranking: values), values.allSatisfy { $0 == $0.rounded() })
            return own.field.time != nil || !values.allSatisfy { scale.float32Holds($0, isWhole: areWhole) }
        }
        let width = layout.numberCount
        guard strength > 0, width > 1 else { return }
        let numbers = sample.enumerated().map { Array(encoded($1, number: $0, sigmaData: 1)[..<width]) }
        whitening = Whitening(
            numbers, sizes: [width], scales: numbers[0].map { _ in 1 }, means: numbers[0].map { _ in 0 },
            strength: strength)
    }

    /// False in a damaged file.
    func fits(width: Int, conditionCount: Int) -> Bool {
        let counts = layout.quantities.map(\.pieces.count)
        return layout.isIntact(conditionCount: conditionCount) && layout.width == width
            && curves.fits(width: counts.reduce(0, +)) && shares.numbers.count == curves.width
            && [factors, offsets ?? factors].allSatisfy { $0.numbers.count == curves.width } && rowCount > 0
            && firstCurves == counts.consecutiveRanges.map(\.lowerBound) && gapMarks.count == layout.rules.columnCount
            && whitening?.fits(width: layout.numberCount) != false
            && chooser?.fits(quantityCount: counts.count) != false
    }

    package var hasGaps: Bool { gapMarks.contains { $0 != nil } }

    /// A row with its ``gapMarks`` in place of NaN.
    package func marked(_ row: [Double]) -> [Double] { zip(row, gapMarks).map { $0.isNaN ? $1 ?? 0 : $0 } }

    /// What the coding has found in the data, for people.
    package func notes(_ fields: ArrayTransform.Fields) -> [String] {
        let (findings, columns) = (layout.findings(fields), fields.values.columns)
        let gaps = zip(columns, gapMarks).filter { $1 != nil }.map(\.0.name.onOneLine)
        return [
            findings.isEmpty ? nil : "in the samples as in the data, " + findings.prefix(20).joined(separator: "; "),
            gaps.isEmpty ? nil : "samples have gaps in \(gaps.listed(most: 20)), as the data do",
        ].compactMap(\.self)
    }

    /// The numbers that a network learns for the row with this `number`.
    func encoded(_ row: ArrayTransform.Row, number: Int, sigmaData: Float) -> [Float] {
        let values = layout.rules.quantities(of: row)
        var (numbers, entries) = ([Float](), [Float]())
        for (quantity, first) in zip(layout.quantities, firstCurves) {
            let value = values[quantity.place]
            let piece = quantity.piece(of: value)
            if quantity.hasNumber {
                // Any number would do for a piece of one value. A network would spend its weights on learning random ones by heart.
                let isSingle = quantity.pieces[piece].lowerBound == quantity.pieces[piece].upperBound
                numbers.append(
                    isSingle && quantity.entryCount > 0
                        ? 0
                        : quantity.direction(of: piece)
                            * curves.encoded(value, at: first + piece, number: number, sigmaData: sigmaData))
            }
            for own in 0..<quantity.entryCount {
                entries.append(((own == piece ? 1 : 0) - shares.numbers[first + own]) * Self.height * sigmaData)
            }
        }
        return (whitening?.whitened(numbers) ?? numbers) + entries
    }

    /// The probability of each of these pieces whose entry is 0, with its offset.
    private func baselines(_ pieces: Range<Int>) -> [Float] {
        pieces.map { shares.numbers[$0] + (offsets?.numbers[$0] ?? 0) }
    }

    /// The score of each piece of a quantity, `[rows, pieces]`. It is far below 0 for those that do not go with a row's `conditions`, or
    /// with its pieces of `earlier` quantities, which are `[quantities][rows]`.
    func scores(
        of index: Int, in rows: [Float], places: Range<Int>, earlier: [[Int]], conditions: [[Double]], sigmaData: Float
    ) -> [Float] {
        let (count, width, height) = (places.count, rows.count / max(1, conditions.count), Self.height * sigmaData)
        let curves = firstCurves[index]..<firstCurves[index] + count
        let (baselines, factors) = (baselines(curves), Array(factors.numbers[curves]))
        var scores = [Float](repeating: 0, count: conditions.count * count)
        var all = scores.mutableSpan
        for row in conditions.indices {
            for piece in 0..<count {
                let entry = rows[row &* width &+ places.lowerBound &+ piece]
                let score = (entry / height + baselines[piece]) * factors[piece]
                all[row &* count &+ piece] = min(Self.largestScore, max(-Self.largestScore, score))
            }
        }
        for exclusion in layout.exclusions[index] {
            let pairs = exclusion.pairs.numbers
            let causes =
                switch exclusion.cause {
                case .condition(let other): conditions.map { Int($0[other]) }
                case .quantity(let other): earlier[other]
                }
            for (row, cause) in causes.enumerated() where cause >= 0 && (cause + 1) * count <= pairs.count {
                for piece in 0..<count {
                    all[row &* count &+ piece] -= Self.penalty * Float(pairs[cause &* count &+ piece])
                }
            }
        }
        return scores
    }

    /// For each of `count` rows, the last piece whose `adjusted` score is the highest.
    static func winners(_ scores: [Float], count: Int, _ adjusted: (_ score: Float, _ piece: Int) -> Float) -> [Int] {
        let pieces = scores.count / max(1, count)
        return (0..<count).map { row in
            var (winner, highest) = (0, -Float.infinity)
            for piece in 0..<pieces {
                let score = adjusted(scores[row &* pieces &+ piece], piece)
                (winner, highest) = (score >= highest ? piece : winner, max(highest, score))
            }
            return winner
        }
    }

    /// Visits each quantity of each row with the curve of its piece, and its z on that curve. `pieces` is `[quantities][rows]`.
    func forEachNumber(
        of rows: [Float], pieces: [[Int]], sigmaData: Float,
        _ visit: (_ row: Int, _ place: Int, _ curve: Int, _ z: Double) -> Void
    ) {
        let (width, count) = (layout.width, layout.numberCount)
        var (numbers, column) = ([Float](), 0)
        for first in stride(from: 0, to: rows.count, by: max(1, width)) {
            let drawn = Array(rows[first..<first + count])
            numbers += whitening?.restored(drawn) ?? drawn
        }
        for (index, quantity) in layout.quantities.enumerated() {
            let (directions, hasNumber) = (quantity.pieces.indices.map(quantity.direction), quantity.hasNumber)
            for (row, piece) in pieces[index].enumerated() {
                let z = hasNumber ? directions[piece] * numbers[row * count + column] : 0
                visit(row, quantity.place, firstCurves[index] + piece, Double(z) / Double(sigmaData))
            }
            if hasNumber { column += 1 }
        }
    }

    /// `[rows, the rules' places]`. Each quantity in turn takes the piece with the highest score.
    func quantities(_ rows: [Float], conditions: [[Double]], sigmaData: Float) -> [Double] {
        var pieces: [[Int]] = []
        for (index, places) in layout.entryPlaces.enumerated() {
            let scores = scores(
                of: index, in: rows, places: places, earlier: pieces, conditions: conditions, sigmaData: sigmaData)
            pieces.append(Self.winners(scores, count: conditions.count) { score, _ in score })
        }
        let count = layout.rules.quantityCount
        var values = [Double](repeating: 0, count: conditions.count * count)
        forEachNumber(of: rows, pieces: pieces, sigmaData: sigmaData) { row, place, curve, z in
            values[row * count + place] = curves.value(at: z, in: curves.columns.numbers[curve])
        }
        return values
    }

    /// A row of the table for each of the `conditions`.
    func decoded(_ rows: [Float], conditions: [[Double]], sigmaData: Float) -> [[Double]] {
        let (values, count) = (
            quantities(rows, conditions: conditions, sigmaData: sigmaData), layout.rules.quantityCount
        )
        let given = layout.rules.conditionPlaces
        return conditions.enumerated().map { row, known in
            var quantities = Array(values[row * count..<(row + 1) * count])
            quantities.replaceSubrange(given, with: known.prefix(given.count))
            return layout.rules.row(of: quantities)
        }
    }

    /// The layout's quantities, as operations that other programs do, in float64.
    func quantities(_ row: GraphValue, _ conditions: GraphValue, sigmaData: Float) -> GraphValue {
        var pieces: [GraphValue] = []
        let none = row[0] * 0
        for (index, places) in layout.entryPlaces.enumerated() {
            guard !places.isEmpty else {
                pieces.append(none)
                continue
            }
            let (count, first) = (places.count, firstCurves[index])
            let probabilities = row[places] / (Self.height * sigmaData) + baselines(first..<first + count)
            var scores = (probabilities * Array(factors.numbers[first..<first + count]))
                .atLeast(-Self.largestScore).atMost(Self.largestScore)
            for exclusion in layout.exclusions[index] {
                let (pairs, causes) = (exclusion.pairs.numbers, exclusion.pairs.numbers.count / count)
                let cause =
                    switch exclusion.cause {
                    case .condition(let own): conditions[own]
                    case .quantity(let own): pieces[own]
                    }
                let losses = (0..<count).flatMap { own in
                    (0..<causes).map { Self.penalty * Float(pairs[$0 * count + own]) }
                }
                let oneHot = cause.converted(toFloat64: false).oneHot(count: causes).joined()
                scores = scores - oneHot.linear(weight: Tensor(losses, Shape(count, causes)))
            }
            let areHighest = (scores - scores.reduced(.maximum, length: count)).step
            pieces.append((areHighest * (0..<count).map(Float.init)).reduced(.maximum, length: count))
        }
        let numbered = layout.quantities.indices.filter { layout.quantities[$0].hasNumber }
        var numbers = none
        if !numbered.isEmpty {
            // A linear layer needs an array of its own, not a part of another.
            let drawn = row[Array(numbered.indices)]
            numbers = whitening?.restored(drawn) ?? drawn
        }
        // A piece without a number has one value for every z.
        var z = numbers[layout.quantities.indices.map { numbered.firstIndex(of: $0) ?? 0 }]
        let chosen = curves.width == 1 ? nil : pieces.joined().converted(toFloat64: true) + firstCurves.map(Double.init)
        let directions = layout.quantities.flatMap { $0.pieces.indices.map($0.direction) }
        if let chosen, directions.contains(-1) {
            z = z.converted(toFloat64: true) * row.graph.constant(float64: directions.map(Double.init))[chosen]
        }
        return curves.decoded(z, columns: chosen, sigmaData: sigmaData)
    }

    func decoded(_ row: GraphValue, _ conditions: GraphValue, sigmaData: Float) -> GraphValue {
        let values = quantities(row, conditions, sigmaData: sigmaData)
        var places = [Int](repeating: 0, count: layout.rules.quantityCount)
        for (index, quantity) in layout.quantities.enumerated() { places[quantity.place] = index }
        let given = layout.rules.conditionPlaces
        places.replaceSubrange(given, with: values.count..<values.count + given.count)
        return layout.rules.row(of: (given.isEmpty ? values : [values, conditions].joined())[places])
    }
}
