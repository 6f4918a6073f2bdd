import DMDTensors

/// Observables of examples that consist of like parts in a row, such as the layers of a detector. Each part has the same ones.
///
/// A discriminator then judges each part, with the same weights, so an example teaches it as much as many would. It compares with
/// the real example that has the same condition.
package protocol PartObservables: ExampleObservables {
    var partCount: Int { get }
    /// The last so many observables of a part follow from the condition alone. The first of them is the part's *size*, on which the
    /// others depend most.
    var givenCount: Int { get }

    /// `[partCount, observables]`. `numbers` are those of the example's condition.
    func observeParts(_ example: [Float], numbers: [Float]) -> Observation
}

extension PartObservables {
    /// The means over the parts.
    package func observe(_ example: [Float], numbers: [Float]) -> Observation {
        let parts = observeParts(example, numbers: numbers)
        let (width, share) = (parts.values.count / partCount, 1 / Float(partCount))
        let means = (0..<width).map { column in
            stride(from: column, to: parts.values.count, by: width).reduce(0) { $0 + parts.values[$1] } * share
        }
        return Observation(means) { slopes in
            parts.gradient(Array(repeatElement(slopes.map { $0 * share }, count: partCount).joined()))
        }
    }
}

/// ``PartObservables`` in the units in which real parts of the same size have the mean 0 and the deviation 1.
///
/// The hits of a detector's layers differ eight times as much as those of layers with one energy. In a unit for all sizes, a
/// discriminator would hardly see what a student can get wrong.
struct StandardParts: Sendable, DiscriminatorView {
    private let observables: any PartObservables
    /// The observables of a part.
    private let count: Int
    private let leastSize: Float, knotsPerSize: Float
    /// `[knots, count]`, at evenly spaced sizes. The given observables have one unit for all sizes.
    private var means: [Float] = [], factors: [Float] = []
    /// The numbers of an example.
    let valueCount: Int

    private static let knotCount = 24
    /// No unit is below this share of the deviation over all sizes. An observable can be constant in small parts.
    private static let leastDeviation = 0.15
    /// It blurs counts, whose steps the student's gradient cannot follow.
    private static let noiseDeviation: Float = 0.1

    /// The numbers for a part. Zeros fill them up to a multiple of 16, which the fastest kernels need.
    var channelCount: Int { count + (-count & 15) }
    var lattice: Lattice { Lattice(sizes: [observables.partCount]) }

    init(_ observables: any PartObservables, examples: Tensor, _ condition: Condition) {
        let values = (0..<condition.count).flatMap {
            observables.observeParts(examples.samples($0..<$0 + 1).elements, numbers: condition.numbers[$0]).values
        }
        let count = values.count / (condition.count * observables.partCount)
        let firstGiven = count - observables.givenCount
        let sizes = stride(from: firstGiven, to: values.count, by: count).map { values[$0] }
        (self.observables, self.count, valueCount) = (observables, count, examples.shape.countPerSample)
        leastSize = sizes.min() ?? 0
        knotsPerSize = Float(Self.knotCount - 1) / max(1e-3, (sizes.max() ?? 0) - leastSize)

        // The sums of weight times 1, value and square.
        var sums = [SIMD3<Double>](repeating: .zero, count: Self.knotCount * count)
        for (part, size) in sizes.enumerated() {
            let (first, next) = place(of: size)
            for column in 0..<count {
                let value = Double(values[part * count + column])
                let powers = SIMD3(1, value, value * value)
                sums[first + column] += Double(1 - next) * powers
                sums[first + count + column] += Double(next) * powers
            }
        }
        func variance(_ sum: SIMD3<Double>) -> Double { max(0, sum.z / sum.x - sum.y * sum.y / (sum.x * sum.x)) }
        let totals = (0..<count).map {
            stride(from: $0, to: sums.count, by: count).reduce(SIMD3.zero) { $0 + sums[$1] }
        }
        for (index, sum) in sums.enumerated() {
            let total = totals[index % count]
            // A knot without parts gets the unit of all.
            let own = index % count < firstGiven ? sum + total / total.x : total
            let deviation = max(variance(own).squareRoot(), Self.leastDeviation * variance(total).squareRoot())
            means.append(Float(own.y / own.x))
            factors.append(Float(1 / (deviation + 1e-3)))
        }
    }

    /// Where the knot below a size begins in the tables, and the weight of the next one.
    private func place(of size: Float) -> (first: Int, next: Float) {
        let place = min(Float(Self.knotCount - 1), max(0, (size - leastSize) * knotsPerSize))
        let knot = min(Self.knotCount - 2, Int(place))
        return (knot * count, place - Float(knot))
    }

    /// A table's number for each of an example's observables.
    private func entries(of table: [Float], for values: [Float]) -> [Float] {
        var entries = values
        for row in stride(from: 0, to: values.count, by: count) {
            let (first, next) = place(of: values[row + count - observables.givenCount])
            for column in 0..<count {
                entries[row + column] = (1 - next) * table[first + column] + next * table[first + count + column]
            }
        }
        return entries
    }

    func callAsFunction(
        _ examples: Variable, _ condition: Condition, choose: (ClosedRange<Int>, Int) -> Int, noise: (Shape) -> Variable
    ) -> Variable {
        let places = (0..<observables.partCount).flatMap { $0 * channelCount..<$0 * channelCount + count }
        let rows = Observation.ofSamples(examples) { example, n in
            let own = observables.observeParts(example, numbers: condition.numbers[n])
            let (means, factors) = (entries(of: means, for: own.values), entries(of: factors, for: own.values))
            var row = [Float](repeating: 0, count: observables.partCount * channelCount)
            for (index, place) in places.enumerated() {
                row[place] = (own.values[index] - means[index]) * factors[index]
            }
            return Observation(row) { slopes in own.gradient(zip(places, factors).map { slopes[$0] * $1 }) }
        }
        return add(rows, scale(noise(rows.shape), by: Self.noiseDeviation))
    }
}
