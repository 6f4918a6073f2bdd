import DMDDiffusion
import DMDFiles
import DMDModels

extension TableCoding {
    /// A slope is taken over this distance of z on either side, since the curve of a rounded column has steps.
    private static let reach = 0.2
    /// In spreads. It keeps outliers within float32.
    private static let farthest = 1e4

    /// The way from a network's row to the values of its numbers, in units of their spread. A gap is 0.
    ///
    /// Columns that are proportional show it here, and not in the ranks that a network draws.
    func decoding(sigmaData: Float) -> ShapeObservables.Decoding {
        @Sendable func value(_ curve: Int, at z: Double) -> Double {
            curves.value(at: z, in: curves.columns.numbers[curve])
        }
        let numbered = zip(layout.quantities, zip(firstCurves, layout.entryPlaces)).filter(\.0.hasNumber).map {
            quantity, own in
            let (first, entries) = own
            let wide = quantity.pieces.indices.filter {
                quantity.pieces[$0].lowerBound < quantity.pieces[$0].upperBound
            }
            let usual = first + (wide.max { shares.numbers[first + $0] < shares.numbers[first + $1] } ?? 0)
            let spread = (value(usual, at: 1) - value(usual, at: -1)) / 2
            return (
                quantity: quantity, first: first, entries: entries, centre: value(usual, at: 0),
                unit: spread > 0 ? spread : 1
            )
        }
        return { row in
            let drawn = Array(row[..<numbered.count])
            let numbers = whitening?.restored(drawn) ?? drawn
            var (values, slopes) = (numbers, numbers)
            for (column, own) in numbered.enumerated() {
                func score(_ piece: Int) -> Float {
                    row[own.entries.lowerBound + piece] / (Self.height * sigmaData) + shares.numbers[own.first + piece]
                }
                let piece = (0..<own.entries.count).max { score($0) < score($1) } ?? 0
                let direction = own.quantity.direction(of: piece)
                func standard(_ step: Double) -> Float {
                    let found = value(own.first + piece, at: Double(direction * numbers[column] / sigmaData) + step)
                    guard found < ColumnRules.mostValue else { return 0 }
                    return Float(min(Self.farthest, max(-Self.farthest, (found - own.centre) / own.unit)))
                }
                values[column] = standard(0)
                slopes[column] =
                    direction * (standard(Self.reach) - standard(-Self.reach)) / (2 * Float(Self.reach) * sigmaData)
            }
            return Observation(values) { [slopes] in
                let gradient = zip($0, slopes).map(*)
                return (whitening?.gradient(ofRestored: gradient) ?? gradient) + row[slopes.count...].map { _ in 0 }
            }
        }
    }
}
