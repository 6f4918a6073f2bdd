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
struct StandardParts: Sendable {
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

    /// The numbers for a part. Zeros fill them up to a multiple of 16, which the fastest kernels need.
    var width: Int { count + (-count & 15) }
    var partCount: Int { observables.partCount }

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

    /// The rows `[N, parts, 1, width]` of examples, and the gradient by the examples for one by the rows.
    func observe(_ examples: Tensor, _ condition: Condition) -> (rows: Tensor, gradient: (Tensor) -> Tensor) {
        let (count, width, parts) = (count, width, partCount)
        let rows = Tensor(repeating: 0, Shape(condition.count, parts, 1, width))
        let observations = (0..<condition.count).map { n in
            let own = observables.observeParts(examples.samples(n..<n + 1).elements, numbers: condition.numbers[n])
            let (means, factors) = (entries(of: means, for: own.values), entries(of: factors, for: own.values))
            for part in 0..<parts {
                let row = rows.pointer + (n * parts + part) * width
                for column in 0..<count {
                    row[column] =
                        (own.values[part * count + column] - means[part * count + column])
                        * factors[part * count + column]
                }
            }
            return (gradient: own.gradient, factors: factors)
        }
        return (
            rows,
            { byRows in
                let (result, size) = (Tensor(uninitialized: examples.shape), examples.shape.countPerSample)
                for (n, observation) in observations.enumerated() {
                    var slopes = observation.factors
                    for part in 0..<parts {
                        let row = byRows.pointer + (n * parts + part) * width
                        for column in 0..<count { slopes[part * count + column] *= row[column] }
                    }
                    (result.pointer + n * size).update(from: observation.gradient(slopes), count: size)
                }
                return result
            }
        )
    }
}

/// What the discriminator of parts needs for one microbatch, besides the student's examples.
package struct PartDraws {
    /// The rows of the real examples whose conditions the student gets, with noise; and the noise for the student's.
    let real: Tensor, generatedNoise: Tensor

    /// It blurs counts, whose steps the student's gradient cannot follow.
    private static let noiseDeviation: Float = 0.1

    init(
        _ parts: StandardParts, real examples: Tensor, _ condition: Condition, seed: UInt64, step: Int, firstSample: Int
    ) {
        let rows = parts.observe(examples, condition).rows
        func noise(draw: Int) -> Variable {
            let stream = RandomStream(seed: seed, purpose: .observableNoise, draw: draw)
            return scale(
                Variable(stream.normal(rows.shape, step: step, firstSample: firstSample)), by: Self.noiseDeviation)
        }
        (real, generatedNoise) = (add(Variable(rows), noise(draw: 2)).value, noise(draw: 3).value)
    }
}

/// A discriminator that reads the rows of parts. It has a logit for each part, which sees four parts on either side, and one
/// for the whole example.
struct PartHead: Sendable {
    private let near: Selection, far: Selection
    private let first: LinearLayer, second: LinearLayer, third: LinearLayer, output: LinearLayer
    private let wholeHidden: LinearLayer, wholeOutput: LinearLayer

    private static let channels = 96, lastChannels = 64
    /// Means over the parts vary less than the parts do, and an example has only one of them to teach with.
    private static let meanScale: Float = 3, wholeWeight: Float = 0.3

    /// Adds `head.parts.0.weight` and so on to the layout.
    init(_ layout: inout ParameterLayout, _ parts: StandardParts) {
        let (count, channels, last) = (parts.partCount, Self.channels, Self.lastChannels)
        func neighbours(distance: Int) -> Selection {
            let places = (0..<count).flatMap { [$0 - distance, $0, $0 + distance] }
            return Selection(places.map { (0..<count).contains($0) ? $0 : nil }, of: count, width: channels)
        }
        (near, far) = (neighbours(distance: 1), neighbours(distance: 3))
        first = LinearLayer(&layout, "head.parts.0", inputs: parts.width, outputs: channels)
        second = LinearLayer(&layout, "head.parts.2", inputs: 3 * channels, outputs: channels)
        third = LinearLayer(&layout, "head.parts.4", inputs: 3 * channels, outputs: last)
        output = LinearLayer(&layout, "head.parts.6", inputs: last, outputs: 1)
        wholeHidden = LinearLayer(&layout, "head.whole.0", inputs: channels + last, outputs: 2 * last)
        wholeOutput = LinearLayer(&layout, "head.whole.2", inputs: 2 * last, outputs: 1)
    }

    /// By how much it prefers the real rows to the generated ones, part by part and as wholes (Jolicoeur-Martineau 2019, "The
    /// relativistic discriminator").
    func margins(of generated: Variable, _ draws: PartDraws, _ weights: BoundWeights) -> [Variable] {
        let rows = [Variable(draws.real), add(generated, Variable(draws.generatedNoise))]
        return weights.ofOwnLayers.compute("parts", rows) { rows, weights in
            zip(logits(rows[0], weights), logits(rows[1], weights)).map { add($0, scale($1, by: -1)) }
        }
    }

    /// Shapes: rows `[N, parts, 1, width]`, results `[N parts, 1]` and `[N, 1]`.
    private func logits(_ rows: Variable, _ weights: BoundWeights) -> [Variable] {
        let (count, parts) = (rows.shape[0], rows.shape[1])
        let threes = Shape(count, parts, 1, 3 * Self.channels)
        let own = silu(first(rows, weights))
        let last = silu(third(reshape(far(silu(second(reshape(near(own), threes), weights))), threes), weights))
        let means = reshape(
            concatenate(meanOfPixels(own), meanOfPixels(last)), Shape(count, Self.channels + Self.lastChannels))
        return [
            output(reshape(last, Shape(count * parts, Self.lastChannels)), weights),
            wholeOutput(silu(wholeHidden(scale(means, by: Self.meanScale), weights)), weights),
        ]
    }

    /// The mean of the losses for parts and wholes, and the seeds of the gradient. The discriminator's `target` is `real`, and
    /// the student's `generated`.
    static func loss(_ margins: [Variable], _ target: AdversarialTarget, weight: Float) -> (
        loss: Float, seeds: [(Variable, Tensor)]
    ) {
        let losses = zip(margins, [1, wholeWeight]).map { adversarialLoss($0.value, target, weight: weight * $1) }
        return (losses.reduce(0) { $0 + $1.loss } / Float(losses.count), Array(zip(margins, losses.map(\.gradient))))
    }
}
