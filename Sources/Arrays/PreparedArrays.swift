package import DMDDatasets
package import DMDFiles
import DMDTraining
import DMDTransforms

/// Transformed arrays. They stay in the run's files until somebody asks for them.
///
/// A row of these files is an example as the networks learn it, and then its conditions in the units of the data.
package struct PreparedArrays: ExampleSource {
    let files: BatchFiles
    let transform: ArrayTransform
    /// The deviation of each number.
    let sigmaData: Float
    package let standardisedDeviation: Float?
    /// The places of the examples in the files; nil for all.
    private let members: Subset?

    init(_ files: BatchFiles, _ transform: ArrayTransform, sigmaData: Float, members: Subset? = nil) {
        (self.files, self.transform, self.sigmaData, self.members) = (files, transform, sigmaData, members)
        standardisedDeviation = transform.standardises ? sigmaData : nil
    }

    /// That of the data, unless the transform adds numbers or changes their order.
    package var shape: ExampleShape {
        let count = transform.networkPlaces.count
        if transform.table != nil { return ExampleShape(rowWidth: count) }
        return ExampleShape(arraySizes: count == sizes.reduce(1, *) && transform.cellPlaces == nil ? sizes : [count])
    }
    /// The sizes of an example in the data.
    var sizes: [Int] { transform.sizes }
    package var count: Int { members?.count ?? files.count }

    /// The same files with only some of their examples.
    func only(_ members: Subset) -> Self { Self(files, transform, sigmaData: sigmaData, members: members) }

    /// The floats for one condition. The files hold only float32, so a float64 is cut into three whole numbers of 22 bits.
    /// Under a transform without ``ArrayTransform/conditionColumns``, it is rounded to one.
    private static func pieceCount(for transform: ArrayTransform) -> Int { transform.conditionColumns == nil ? 1 : 3 }
    private var pieceCount: Int { Self.pieceCount(for: transform) }

    static func rowWidth(for transform: ArrayTransform) -> Int {
        transform.width + pieceCount(for: transform) * transform.conditionCount
    }
    var rowWidth: Int { Self.rowWidth(for: transform) }

    /// The row for an example's encoded numbers.
    func row(_ numbers: [Float], conditions: [Double]) -> [Float] {
        guard pieceCount > 1 else { return numbers + conditions.map { Float($0) } }
        return numbers
            + conditions.flatMap { number in (0..<3).map { Float(number.bitPattern >> (22 * $0) & 0x3F_FFFF) } }
    }

    private func conditions(ofPieces pieces: ArraySlice<Float>) -> [Double] {
        guard pieceCount > 1 else { return pieces.map(Double.init) }
        return stride(from: pieces.startIndex, to: pieces.endIndex, by: 3).map { first in
            Double(bitPattern: (0..<3).reduce(0) { $0 | (UInt64(exactly: pieces[first + $1]) ?? 0) << (22 * $1) })
        }
    }

    /// The same places of some rows, one row after the other.
    func rows(_ indices: [Int], places: Range<Int>) throws(DatasetError) -> [Float] {
        do {
            return try files.values(indices.map { members?[$0] ?? $0 }, elementCount: rowWidth, places: places)
        } catch {
            throw .readFailed(path: files.folder, reason: "\(error)")
        }
    }

    /// Returns the conditions of some examples, in the units of the data.
    func conditions(_ indices: [Int]) throws(DatasetError) -> [[Double]] {
        let size = rowWidth - transform.width
        let pieces = size == 0 ? [] : try rows(indices, places: transform.width..<rowWidth)
        return indices.indices.map { conditions(ofPieces: pieces[$0 * size..<($0 + 1) * size]) }
    }

    package func examples(_ indices: [Int]) throws(DatasetError) -> LabelledExamples {
        let (size, made) = (rowWidth, transform.networkPlaces)
        let rows = try rows(indices, places: 0..<size)
        let starts = stride(from: 0, to: rows.count, by: size)
        var pixels: [Float] = []
        pixels.reserveCapacity(indices.count * made.count)
        for start in starts { pixels += rows[start + made.lowerBound..<start + made.upperBound] }
        return LabelledExamples(
            pixels: pixels, labels: indices.map { _ in 0 },
            numbers: starts.map {
                transform.known(
                    conditions: conditions(ofPieces: rows[$0 + made.upperBound..<$0 + size]),
                    drawn: rows[$0..<$0 + made.lowerBound], sigmaData: sigmaData)
            },
            shape: shape)
    }

    /// Some examples as the transform gives them back.
    package func decoded(_ indices: [Int]) throws(DatasetError) -> [ArrayData.Row] {
        let (numbers, conditions) = (try rows(indices, places: 0..<transform.width), try conditions(indices))
        return Array(zip(transform.decoded(rows: numbers, conditions: conditions, sigmaData: sigmaData), conditions))
    }
}

/// The arrays of a run before it has prepared them.
protocol OriginalArrays: ExampleSource {
    /// Some examples in the units of the data.
    func rows(_ indices: [Int]) throws -> [ArrayData.Row]
}

extension OriginalArrays {

    func examples(_ indices: [Int]) throws(DatasetError) -> LabelledExamples {
        let rows: [ArrayData.Row]
        do { rows = try self.rows(indices) } catch {
            throw error as? DatasetError ?? .readFailed(path: "data.source", reason: "\(error)")
        }
        return LabelledExamples(
            pixels: rows.flatMap { $0.values.map { Float($0) } }, labels: indices.map { _ in 0 },
            numbers: rows.map { $0.conditions.map { Float($0) } }, shape: shape)
    }
}

/// The arrays of the data's files.
struct ArrayExamples: OriginalArrays {
    let arrays: ArrayData

    var shape: ExampleShape { ExampleShape(arraySizes: arrays.sizes) }
    var count: Int { arrays.count }

    func rows(_ indices: [Int]) throws -> [ArrayData.Row] { try arrays.rows(indices) }
}

/// The arrays of a run whose files are gone or not needed, as the run has kept them.
struct KeptArrays: OriginalArrays {
    let prepared: PreparedArrays
    /// Why the files cannot be opened.
    let absence: DatasetError

    var shape: ExampleShape { ExampleShape(arraySizes: prepared.sizes) }
    var count: Int { prepared.count }

    func rows(_ indices: [Int]) throws -> [ArrayData.Row] { try prepared.decoded(indices) }
}

extension ExampleSource {
    /// The open files of arrays; nil for other examples.
    package var arrayData: ArrayData? { (self as? ArrayExamples)?.arrays }
}
