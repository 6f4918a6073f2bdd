import Glibc

/// Statistics of one quantity on a grid, and their gradient: its level, its spread, quantiles and extremes, its coarse shape, and how much
/// it varies over each distance along each axis (Kolmogorov 1941).
///
/// Sizes enter as logarithms, so a flat sea floor counts as much as a mountain.
struct StructureFunctions: Sendable {
    /// Numbers, and the gradient by them that has been found so far.
    final class Field {
        let values: [Float], sizes: [Int]
        var gradient: [Float] = []

        fileprivate init(_ values: [Float], sizes: [Int]) { (self.values, self.sizes) = (values, sizes) }
    }

    /// The statistics so far, and the steps that lead their gradient back to the fields, last step first.
    struct Record {
        private(set) var values: [Float] = []
        private var fields: [Field] = []
        private var steps: [(_ gradient: [Float]) -> Void] = []

        mutating func field(_ values: [Float], sizes: [Int]) -> Field {
            fields.append(Field(values, sizes: sizes))
            return fields[fields.count - 1]
        }

        /// `backward` gets the gradient by these values.
        mutating func add(_ new: [Float], backward: @escaping ([Float]) -> Void) {
            let range = values.count..<values.count + new.count
            values += new
            steps.append { backward(Array($0[range])) }
        }

        /// Sets the gradients of the fields.
        func backward(_ gradient: [Float]) {
            for field in fields { field.gradient = [Float](repeating: 0, count: field.values.count) }
            for step in steps.reversed() { step(gradient) }
        }
    }

    private let sizes: [Int]
    /// The block of each number, among about 16.
    private let blocks: [Int], blockSizes: [Float]

    /// The square of a difference that is too small to matter, in numbers of unit variance.
    private let floor: Float
    private static let quantiles: [Double] = [0, 0.03, 0.15, 0.5, 0.85, 0.97, 1]

    /// The block of each place of a grid.
    static func blocks(of sizes: [Int]) -> [Int] {
        let cuts = sizes.map { min($0, [16, 4, 2][min(sizes.count, 3) - 1]) }
        return zip(sizes, cuts).reduce([0]) { blocks, axis in
            blocks.flatMap { block in (0..<axis.0).map { block * axis.1 + $0 * axis.1 / axis.0 } }
        }
    }

    /// `sample` has some real fields. If their values lie on a grid, smaller differences than its step do not matter: a network never
    /// hits two equal values, and a discriminator would look at nothing else.
    init(sizes: [Int], sample: [[Float]]) {
        let steps = sample.compactMap { zip($0, $0.dropFirst()).map { abs($0 - $1) }.filter { $0 > 1e-4 }.min() }
            .sorted()
        let step = steps.isEmpty ? 0 : steps[steps.count / 2]
        floor = min(0.1, max(3e-6, step * step))
        let blocks = Self.blocks(of: sizes)
        (self.sizes, self.blocks) = (sizes, blocks)
        blockSizes = blocks.reduce(into: [Float](repeating: 0, count: 1 + (blocks.last ?? 0))) { $0[$1] += 1 }
    }

    /// Adds the statistics of a field to the record. Returns the field without its mean, divided by its deviation.
    func measure(_ field: Field, _ record: inout Record) -> Field {
        let unit = standardised(field, &record)
        let places = Self.placesOfQuantiles(in: unit.values)
        record.add(places.map { unit.values[$0] }) {
            for (place, slope) in zip(places, $0) { unit.gradient[place] += slope }
        }
        // Saturation and normalisation bound the values themselves.
        let ends = [places[0], places[places.count - 1]]
        record.add(ends.map { field.values[$0] }) {
            for (place, slope) in zip(ends, $0) { field.gradient[place] += slope }
        }
        var means = blockSizes.map { _ in Float(0) }
        for (block, value) in zip(blocks, unit.values) { means[block] += value }
        record.add(zip(means, blockSizes).map(/)) { gradient in
            let slopes = zip(gradient, blockSizes).map(/)
            unit.gradient.add { slopes[blocks[$0]] }
        }
        for (axis, size) in sizes.enumerated() {
            for lag in sequence(first: 1, next: { 2 * $0 }).prefix(while: { 4 * $0 <= size }) {
                let first = Self.differences(of: field, axis: axis, lag: lag, &record)
                addSize(of: first, &record)
                addSize(of: Self.differences(of: first, axis: axis, lag: lag, &record), &record)
                guard lag == 1 else { continue }
                addPowerMeans(of: first, &record)
                if axis > 0 { addSize(of: Self.differences(of: first, axis: axis - 1, lag: 1, &record), &record) }
            }
        }
        return unit
    }

    /// The places that a stable sort of standardised values would bring to the quantiles. Only the bins that hold these are sorted.
    static func placesOfQuantiles(in values: [Float]) -> [Int] {
        let bins = values.map { Int(max(0, min(255, 128 + 32 * $0))) }
        var starts = [Int](repeating: 0, count: 257)
        for bin in bins { starts[bin + 1] += 1 }
        for bin in 0..<256 { starts[bin + 1] += starts[bin] }
        var (order, next) = (bins, starts)
        for (place, bin) in bins.enumerated() { (order[next[bin]], next[bin]) = (place, next[bin] + 1) }
        return quantiles.map { quantile in
            let rank = Int((quantile * Double(values.count - 1)).rounded())
            let bin = bins[order[rank]]
            return order[starts[bin]..<starts[bin + 1]].sorted { values[$0] < values[$1] }[rank - starts[bin]]
        }
    }

    /// Adds the mean and the logarithm of the deviation.
    private func standardised(_ field: Field, _ record: inout Record) -> Field {
        let count = Float(field.values.count)
        let mean = field.values.reduce(0, +) / count
        let deviation = (field.values.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / count + floor).squareRoot()
        let unit = record.field(field.values.changed { ($0 - mean) / deviation }, sizes: sizes)
        record.add([mean, log(deviation)]) { slopes in
            let constant = (slopes[0] - unit.gradient.reduce(0, +) / deviation) / count
            let factor = (slopes[1] - zip(unit.gradient, unit.values).reduce(0) { $0 + $1.0 * $1.1 }) / count
            field.gradient.add(unit.gradient, unit.values) { constant + ($0 + factor * $1) / deviation }
        }
        return unit
    }

    /// x[i + lag] - x[i] along an axis.
    private static func differences(of field: Field, axis: Int, lag: Int, _ record: inout Record) -> Field {
        var sizes = field.sizes
        sizes[axis] -= lag
        let stride = sizes[(axis + 1)...].reduce(1, *)
        let (lines, length, shift) = (sizes[..<axis].reduce(1, *), sizes[axis] * stride, lag * stride)
        var values = [Float](repeating: 0, count: lines * length)
        field.values.withUnsafeBufferPointer { x in
            values.add(lines: lines, of: length, every: length) { line, place in
                let first = line &* (length &+ shift) &+ place
                return x[first &+ shift] - x[first]
            }
        }
        let result = record.field(values, sizes: sizes)
        record.add([]) { _ in
            result.gradient.withUnsafeBufferPointer { slopes in
                field.gradient.add(lines: lines, of: length, every: length + shift) { -slopes[$0 &* length &+ $1] }
                field.gradient.add(lines: lines, of: length, every: length + shift, from: shift) {
                    slopes[$0 &* length &+ $1]
                }
            }
        }
        return result
    }

    /// Adds the logarithm of the root mean square.
    private func addSize(of field: Field, _ record: inout Record) {
        let (x, count) = (field.values, Float(field.values.count))
        let square = x.reduce(0) { $0 + $1 * $1 } / count + floor
        record.add([log(square) / 2]) { slopes in
            let factor = slopes[0] / (count * square)
            field.gradient.add(x, x) { x, _ in factor * x }
        }
    }

    /// Adds the logarithms of the power means of |x| with the exponents 1/2, 1 and 4. Beside that with 2, they tell evenly rough
    /// fields from smooth ones with a few edges.
    private func addPowerMeans(of field: Field, _ record: inout Record) {
        let x = field.values
        let squares = x.changed { [floor] in $0 * $0 + floor }
        let roots = squares.changed { $0.squareRoot() }
        for (exponent, powers) in [
            (Float(0.5), roots.changed { $0.squareRoot() }), (1, roots), (4, squares.changed { $0 * $0 }),
        ] {
            let sum = powers.reduce(0, +)
            record.add([log(sum / Float(x.count)) / exponent]) { slopes in
                let factor = slopes[0] / sum
                powers.withUnsafeBufferPointer { powers in
                    x.withUnsafeBufferPointer { x in
                        squares.withUnsafeBufferPointer { squares in
                            field.gradient.add { factor * powers[$0] * x[$0] / squares[$0] }
                        }
                    }
                }
            }
        }
    }
}

// Without checks of indices and capacity, the compiler makes vectors of these loops.
extension [Float] {
    /// Adds a term to each element.
    @inline(always)
    mutating func add(_ term: (_ place: Int) -> Float) { add(lines: 1, of: count, every: 0) { term($1) } }

    /// The same with the elements of two arrays that are as long.
    @inline(always)
    mutating func add(_ a: Self, _ b: Self, _ term: (Float, Float) -> Float) {
        a.withUnsafeBufferPointer { a in b.withUnsafeBufferPointer { b in add { term(a[$0], b[$0]) } } }
    }

    /// The same for some runs of `length` elements.
    @inline(always)
    fileprivate mutating func add(
        lines: Int, of length: Int, every step: Int, from first: Int = 0, _ term: (_ line: Int, _ place: Int) -> Float
    ) {
        withUnsafeMutableBufferPointer { sums in
            for line in 0..<lines {
                for place in 0..<length { sums[first &+ line &* step &+ place] += term(line, place) }
            }
        }
    }

    @inline(always)
    fileprivate func changed(by function: (Float) -> Float) -> Self {
        var result = self
        result.withUnsafeMutableBufferPointer { x in for place in x.indices { x[place] = function(x[place]) } }
        return result
    }
}
