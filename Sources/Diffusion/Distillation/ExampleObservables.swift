import DMDKernels
package import DMDTensors

/// A few numbers that describe an example as people get it, such as its spectrum. The discriminator reads them, and they choose the best student.
package protocol ExampleObservables: Sendable {
    /// The observables of an example in the networks' numbers. All examples have equally many. `numbers` are those of its condition.
    func observe(_ example: [Float], numbers: [Float]) -> Observation

    /// True if they stand for the condition too. By default they do not.
    var describeCondition: Bool { get }

    /// The example as people get it, but in units of about its deviation. By default it is the example itself.
    func decoded(_ example: [Float]) -> Observation
}

extension ExampleObservables {
    package var describeCondition: Bool { false }
    package func decoded(_ example: [Float]) -> Observation { Observation(example) { $0 } }
}

/// Numbers that follow from an example, and the way back for a gradient.
package struct Observation {
    package let values: [Float]
    /// The gradient by the example, given that by the values.
    package let gradient: ([Float]) -> [Float]

    package init(_ values: [Float], gradient: @escaping ([Float]) -> [Float]) {
        (self.values, self.gradient) = (values, gradient)
    }

    /// Observes each sample of `x`, as an operation on its tape. The result is `[N, values]`.
    package static func ofSamples(_ x: Variable, _ observe: (_ sample: [Float], _ index: Int) -> Self) -> Variable {
        let all = (0..<x.shape[0]).map { observe(x.value.samples($0..<$0 + 1).elements, $0) }
        return result(of: [x], Tensor(all.flatMap(\.values), Shape(all.count, all[0].values.count))) { slopes in
            x.slot?.add(Tensor(all.enumerated().flatMap { $1.gradient(slopes.samples($0..<$0 + 1).elements) }, x.shape))
        }
    }
}

/// The observables of real examples, and the units in which others are compared with them.
///
/// A *row* has the observables of an example, standardised and with shortened tails, and then what is known about the example.
/// ``PartObservables`` contain that already.
package struct RealObservables: Sendable {
    private let observables: any ExampleObservables
    /// Nil unless they are ``PartObservables``.
    let parts: StandardParts?
    private let classes: Int
    private var medians: [Float] = [], spreads: [Float] = []
    /// `[width, width]` and `[width]`. For wide rows, the first is only the diagonal, `[width]`.
    private var decorrelation = Tensor(uninitialized: Shape(0)), offsets = Tensor(uninitialized: Shape(0))
    /// The numbers of a row.
    private var width = 0

    /// Added to each variance, as a share of 1. It limits how much a relation that holds exactly is magnified.
    private static let ridge = 2e-3
    /// Wider rows are only standardised, since the correlations would cost the cube of their width.
    private static let mostCorrelated = 512

    /// `classes` is the number of labels that a row tells apart; 0 leaves them out.
    package init(_ observables: any ExampleObservables, examples: Tensor, _ condition: Condition, classes: Int) {
        (self.observables, self.classes) = (observables, classes)
        parts = (observables as? any PartObservables).map { StandardParts($0, examples: examples, condition) }
        let all = values(of: examples, condition)
        let count = all.count / condition.count
        for column in 0..<count {
            let own = stride(from: column, to: all.count, by: count).map { all[$0] }
            let mean = own.reduce(0, +) / Float(own.count)
            medians.append(own.sorted()[own.count / 2])
            spreads.append(
                max(1e-2, (own.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Float(own.count)).squareRoot()))
        }
        let real = rows(values: all, condition)
        width = real.shape[1]
        (decorrelation, offsets) = Self.decorrelation(of: real)
    }

    /// The observables of an example.
    package var count: Int { medians.count }

    /// The observables of examples `[N, ...]`, as `[N, count]`.
    package func values(of examples: Tensor, _ condition: Condition) -> [Float] {
        (0..<condition.count).flatMap {
            observables.observe(examples.samples($0..<$0 + 1).elements, numbers: condition.numbers[$0]).values
        }
    }

    package func rows(of examples: Tensor, _ condition: Condition) -> Tensor {
        rows(values: values(of: examples, condition), condition)
    }

    /// Formula: 2 asinh(z / 2) of each standardised value z.
    package func rows(values: [Float], _ condition: Condition) -> Tensor {
        let (own, count) = (halves(values), count)
        VectorMath.inverseHyperbolicSines(own.pointer, count: own.count)
        let doubled = scale(Variable(own), by: 2).value
        var numbers: [Float] = []
        numbers.reserveCapacity(values.count)
        for n in 0..<condition.count {
            numbers += UnsafeBufferPointer(start: doubled.pointer + n * count, count: count)
            if parts == nil, !observables.describeCondition { numbers += condition.numbers[n] }
            for label in 0..<classes { numbers.append(label == condition.labels[n] ? 2 : 0) }
        }
        return Tensor(numbers, Shape(condition.count, numbers.count / condition.count))
    }

    /// z / 2 for the observables of some examples.
    private func halves(_ values: [Float]) -> Tensor {
        let (result, count) = (Tensor(values, Shape(values.count)), count)
        let (medians, spreads) = (medians.span, spreads.span)
        for first in stride(from: 0, to: values.count, by: max(1, count)) {
            let row = result.pointer + first
            for column in 0..<count {
                row[column] = (row[column] - medians[unchecked: column]) / (2 * spreads[unchecked: column])
            }
        }
        return result
    }

    /// Rows in the units in which the real ones have the mean 0 and no correlations. There a small difference between two
    /// observables that nearly agree counts as much as each of them.
    private func decorrelated(_ rows: Variable) -> Variable {
        guard width > Self.mostCorrelated else {
            return linear(rows, weight: Variable(decorrelation), bias: Variable(offsets))
        }
        func each(_ row: Tensor) -> Variable {
            Variable(Tensor(Array(repeatElement(row.elements, count: rows.shape[0]).joined()), rows.shape))
        }
        return add(multiply(rows, each(decorrelation)), each(offsets))
    }

    /// Each row beside its ``decorrelated(_:)`` form.
    package func withDecorrelated(_ rows: Variable) -> Variable {
        let pixel = Shape(rows.shape[0], 1, 1, width)
        return reshape(
            concatenate(reshape(rows, pixel), reshape(decorrelated(rows), pixel)), Shape(rows.shape[0], 2 * width))
    }

    /// The rows of examples, as an operation on their tape.
    private func rows(of examples: Variable, _ condition: Condition) -> Variable {
        let values = Observation.ofSamples(examples) { observables.observe($0, numbers: condition.numbers[$1]) }
        return result(of: [values], rows(values: values.value.elements, condition)) { byRows in
            let (slopes, count, spreads) = (halves(values.value.elements), count, spreads.span)
            for n in 0..<condition.count {
                let (own, given) = (slopes.pointer + n * count, byRows.pointer + n * width)
                for column in 0..<count {
                    own[column] =
                        given[column] / (spreads[unchecked: column] * (1 + own[column] * own[column]).squareRoot())
                }
            }
            values.slot?.add(slopes.reshaped(values.shape))
        }
    }

    /// L⁻¹ and -L⁻¹ mean, where L Lᵀ is the covariance of the rows plus the ridge.
    private static func decorrelation(of rows: Tensor) -> (matrix: Tensor, offsets: Tensor) {
        let (count, order, numbers) = (rows.shape[0], rows.shape[1], rows.elements.map(Double.init))
        if order > mostCorrelated {
            let moments = (0..<order).map { column in
                let own = stride(from: column, to: numbers.count, by: order).map { numbers[$0] }
                let mean = own.reduce(0, +) / Double(count)
                let gain = 1 / (own.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Double(count) + ridge).squareRoot()
                return (gain: Float(gain), offset: Float(-mean * gain))
            }
            return (Tensor(moments.map(\.gain), Shape(order)), Tensor(moments.map(\.offset), Shape(order)))
        }
        var (factor, means) = ([Double](repeating: 0, count: order * order), [Double](repeating: 0, count: order))
        for first in stride(from: 0, to: numbers.count, by: order) {
            for i in 0..<order {
                means[i] += numbers[first + i] / Double(count)
                for j in 0...i { factor[i * order + j] += numbers[first + i] * numbers[first + j] }
            }
        }
        var inverse = [Double](repeating: 0, count: order * order)
        for i in 0..<order {
            for j in 0...i {
                let covariance = factor[i * order + j] / Double(count) - means[i] * means[j] + (i == j ? ridge : 0)
                let rest = (0..<j).reduce(covariance) { $0 - factor[i * order + $1] * factor[j * order + $1] }
                factor[i * order + j] = i == j ? rest.squareRoot() : rest / factor[j * order + j]
            }
            for j in 0...i {
                let sum = (j..<i).reduce(i == j ? 1 : 0) { $0 - factor[i * order + $1] * inverse[$1 * order + j] }
                inverse[i * order + j] = sum / factor[i * order + i]
            }
        }
        let offsets = (0..<order).map { i in (0...i).reduce(0) { $0 - inverse[i * order + $1] * means[$1] } }
        return (Tensor(inverse.map { Float($0) }, Shape(order, order)), Tensor(offsets.map { Float($0) }, Shape(order)))
    }
}

extension RealObservables: DiscriminatorView {
    package var lattice: Lattice { Lattice(sizes: []) }
    package var channelCount: Int { 2 * width }

    package func callAsFunction(
        _ examples: Variable, _ condition: Condition, choose: (ClosedRange<Int>, Int) -> Int, noise: (Shape) -> Variable
    ) -> Variable {
        withDecorrelated(rows(of: examples, condition))
    }

    /// The view that takes the place of all others, if these are ``PartObservables``.
    package var viewOfParts: (any DiscriminatorView)? { parts }
}
