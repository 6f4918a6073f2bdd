package import DMDDatasets
import DMDFiles
import DMDTransforms
import Foundation

/// The numbers by which the evaluation judges an example of an array.
package protocol ArrayObservables {
    var names: [String] { get }
    /// Those of an example. Its values and conditions are in the units of the data, cells in the detector's order.
    func values(_ example: ArrayData.Row) -> [Double]
    /// What else the judges get to know of it.
    func statistics(_ example: ArrayData.Row) -> [Float]
    /// The places of the numbers of a row that the observables have only in sums.
    var summedPlaces: [Int] { get }
}

/// For a table and for up to 40 values, the values themselves, and for each of a few classes whether the example has it. Otherwise the sum of all, and
/// the sums of 16 parts. An array that a U-Net reads has two more for each of its first 8 channels: how much the values vary, and how
/// much neighbours in a row differ.
struct PlainObservables: ArrayObservables {
    let names: [String]
    /// The values that are added up, or the place and the number of a class.
    private let parts: [(places: Range<Int>, class: Double?)]
    private let channels: [Range<Int>]
    private let rowLength: Int

    private static let mostValues = 40, mostColumns = 1000, partCount = 16, mostChannels = 8

    /// `sizes` are those of a U-Net's arrays, and otherwise empty.
    init(fields: [Field], sizes: [Int]) {
        let width = fields.width
        var parts: [(name: String, places: Range<Int>, class: Double?)] = []
        for (field, places) in zip(fields, fields.count > Self.mostColumns ? [] : fields.ranges) {
            parts += Self.parts(of: field, at: places, isAlone: fields.count == 1)
        }
        if parts.isEmpty { parts = Self.parts(of: Field(name: "", sizes: [width]), at: 0..<width, isAlone: true) }
        let size = sizes.suffix(2).reduce(1, *)
        let channels =
            sizes.isEmpty ? [] : (0..<min(Self.mostChannels, width / size)).map { $0 * size..<($0 + 1) * size }
        names =
            parts.map(\.name.onOneLine)
            + channels.indices.flatMap { channel in
                ["deviation of the values", "difference between neighbouring values"].map {
                    channels.count > 1 ? "\($0) in channel \(channel)" : $0
                }
            }
        (self.channels, rowLength) = (channels, sizes.last ?? 1)
        self.parts = parts.map { ($0.places, $0.class) }
    }

    private static func parts(of field: Field, at places: Range<Int>, isAlone: Bool) -> [(String, Range<Int>, Double?)]
    {
        if let words = field.words, words.count <= Field.mostFewClasses {
            return words.enumerated().map { ("\(field.name) = \($1)", places, Double($0)) }
        }
        let (width, first) = (field.width, places.lowerBound)
        guard width > mostValues else {
            return (0..<width).map {
                (isAlone && width > 1 ? "value \($0)" : field.name(ofNumber: $0), first + $0..<first + $0 + 1, nil)
            }
        }
        return ([0..<width] + (0..<partCount).map { $0 * width / partCount..<($0 + 1) * width / partCount }).map {
            (
                "sum of values \($0.lowerBound) to \($0.upperBound - 1)" + (isAlone ? "" : " of \(field.name)"),
                first + $0.lowerBound..<first + $0.upperBound, nil
            )
        }
    }

    func values(_ example: ArrayData.Row) -> [Double] {
        parts.map { part in
            let sum = example.values[part.places].reduce(0, +)
            return part.class.map { $0 == sum ? 1 : 0 } ?? sum
        } + channels.flatMap { variation(example.values[$0]) }
    }

    var summedPlaces: [Int] { Set(parts.filter { $0.places.count > 1 }.flatMap(\.places)).sorted() }

    func statistics(_ example: ArrayData.Row) -> [Float] { [] }

    /// The standard deviation of some values, and the mean difference between neighbours in a row.
    private func variation(_ values: ArraySlice<Double>) -> [Double] {
        let mean = values.reduce(0, +) / Double(values.count)
        let distance = values.reduce(0) { hypot($0, $1 - mean) }
        let pairs = zip(values, values.dropFirst()).enumerated().filter { !($0.offset + 1).isMultiple(of: rowLength) }
        let difference = pairs.reduce(0) { $0 + abs($1.element.0 - $1.element.1) }
        return [distance / Double(values.count).squareRoot(), difference / Double(max(1, pairs.count))]
    }
}

/// An origin and a unit in which float32 holds a quantity and its square. The tests compute in float32.
struct ObservableUnit {
    /// The quantity's name, with origin and unit if it needs them: `time - 1.7e+09`.
    let name: String
    private let origin: Double, unit: Double

    /// `values` are those of real examples.
    init(_ name: String, values: [Double]) {
        let sorted = values.sorted()
        let scale = ColumnScale(sorted: sorted)
        let step = pow(10, log10(scale.spread).rounded(.down))
        let origin =
            0 < scale.spread && scale.spread < 1e-3 * abs(scale.centre) ? (scale.centre / step).rounded() * step : 0
        let largest = max(abs(sorted[0] - origin), abs(sorted[sorted.count - 1] - origin))
        let unit =
            largest == 0 || (1e-12...1e12).contains(largest) ? 1 : pow(10, max(-300, log10(largest).rounded(.down)))
        let shifted = origin == 0 ? name : "\(name) \(origin < 0 ? "+" : "-") " + String(format: "%.15g", abs(origin))
        self.name = unit == 1 ? shifted : "\(shifted) in units of \(NumberText.round(unit))"
        (self.origin, self.unit) = (origin, unit)
    }

    /// What is not finite stays so.
    func callAsFunction(_ value: Double) -> Float {
        Float(value.isFinite ? min(1e15, max(-1e15, (value - origin) / unit)) : value)
    }
}
