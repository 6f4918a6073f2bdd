import DMDTensors
import Glibc

/// Tries to tell two sets of examples apart with a small network (Lopez-Paz and Oquab 2017).
///
/// Two-fold cross-validation: each half of the examples is scored by a network that was trained on the other half.
package enum TwoSampleClassifier {
    private static let width = 64, batch = 256, steps = 400
    /// Each half of a set needs two examples.
    package static let fewestExamples = 4

    /// How well the sets can be told apart. Their rows hold the same numbers in the same order.
    ///
    /// Traps: if a set has fewer than ``fewestExamples``.
    package static func separability(_ first: [[Float]], _ second: [[Float]], seed: UInt64, mostSteps: Int = .max)
        -> Certificate.Separability
    {
        precondition(
            min(first.count, second.count) >= fewestExamples,
            "classifier of \(first.count) and \(second.count) examples")
        let scale = Standardisation(first + second)
        let rows = (
            shuffled(first.map(scale.callAsFunction), seed: seed),
            shuffled(second.map(scale.callAsFunction), seed: seed)
        )
        func half(_ rows: [[Float]], _ number: Int) -> [[Float]] {
            rows.indices.filter { $0 % 2 == number }.map { rows[$0] }
        }
        let areas = (0..<2).map { part in
            let learnt = (half(rows.0, 1 - part), half(rows.1, 1 - part))
            let judged = (half(rows.0, part), half(rows.1, part))
            let network = Network(learnt.0, learnt.1, steps: min(steps, mostSteps), seed: seed &+ UInt64(part))
            return ROCArea(negatives: network.scores(judged.0), positives: network.scores(judged.1))
        }
        let area = (areas[0].value + areas[1].value) / 2
        // Each network has learnt from the examples that the other one judges. So both areas may err in the same
        // direction.
        let error = (areas[0].variance.squareRoot() + areas[1].variance.squareRoot()) / 2
        return .init(auc: area, lowest: max(0, area - 1.96 * error), highest: min(1, area + 1.96 * error))
    }

    /// Puts examples into a random order. Otherwise, if classes take turns, each half could have other classes.
    private static func shuffled(_ rows: [[Float]], seed: UInt64) -> [[Float]] {
        let order = RandomStream(seed: seed, purpose: .dataOrder)
        // The steps before this one choose the batches.
        let places = rows.indices.map { order.integer(in: 0...Int.max - 1, step: steps, sample: $0) }
        return rows.indices.sorted { places[$0] < places[$1] }.map { rows[$0] }
    }

    /// Two hidden layers, trained to name the set of a row.
    private struct Network {
        private let layers: [LinearLayer]
        private let weights: NetworkWeights

        init(_ first: [[Float]], _ second: [[Float]], steps: Int, seed: UInt64) {
            var layout = ParameterLayout()
            let widths = [first[0].count, width, width, 2]
            layers = (0..<3).map { LinearLayer(&layout, "layer\($0)", inputs: widths[$0], outputs: widths[$0 + 1]) }
            weights = NetworkWeights(layout, seed: seed)
            // Too small to be worth a program.
            weights.device = nil
            let optimizer = NetworkOptimizer(weights, AdamWConfiguration(), keepsAverage: false)
            let schedule = LearningRateSchedule(peak: 3e-3, warmupUpdates: 20, totalUpdates: steps, decayFraction: 0.7)
            let choice = RandomStream(seed: seed, purpose: .dataOrder)
            for step in 0..<steps {
                // Each set fills half of the batch, whatever its size is.
                let batch = (0..<batch).map { place in
                    let set = place.isMultiple(of: 2) ? first : second
                    return set[choice.integer(in: 0...set.count - 1, step: step, sample: place)]
                }
                let tape = Tape()
                let gradient = Tensor(repeating: 0, Shape(layout.elementCount))
                let logits = logits(batch, .tracked(weights, on: tape, gradient: gradient))
                tape.backward([(logits, CrossEntropy(logits.value, labels: batch.indices.map { $0 % 2 }).gradient)])
                _ = optimizer.update(
                    gradient: gradient.pointer, scale: 1, learningRate: schedule.rate(update: step), averageKeep: 0)
            }
        }

        private func logits(_ rows: [[Float]], _ weights: BoundWeights) -> Variable {
            let input = Variable(Tensor(rows.flatMap(\.self), Shape(rows.count, rows[0].count)))
            return layers[2](silu(layers[1](silu(layers[0](input, weights)), weights)), weights)
        }

        /// A score for each row. It is higher if the network takes the row for one of the second set.
        func scores(_ rows: [[Float]]) -> [Float] {
            let logits = logits(rows, .frozen(weights)).value.elements
            return rows.indices.map { logits[2 * $0 + 1] - logits[2 * $0] }
        }
    }
}

/// The area under the ROC curve: the probability that a positive has a higher score than a negative.
package struct ROCArea {
    package let value: Double
    let variance: Double

    package init(negatives: [Float], positives: [Float]) {
        let (negatives, positives) = (negatives.sorted(), positives.sorted())
        var (below, notAbove, sum) = (0, 0, 0.0)
        for score in positives {
            while below < negatives.count && negatives[below] < score { below += 1 }
            while notAbove < negatives.count && negatives[notAbove] <= score { notAbove += 1 }
            // Equal scores count half.
            sum += Double(below + notAbove) / 2
        }
        value = sum / (Double(positives.count) * Double(negatives.count))
        variance = Self.variance(of: value, positives.count, negatives.count)
    }

    /// Formula: Hanley and McNeil 1982, equation 2.
    static func variance(of area: Double, _ positives: Int, _ negatives: Int) -> Double {
        let (m, n, square) = (Double(positives), Double(negatives), area * area)
        let terms: [Double] = [
            area * (1 - area), (m - 1) * (area / (2 - area) - square), (n - 1) * (2 * square / (1 + area) - square),
        ]
        return max(0, terms.reduce(0, +)) / (m * n)
    }
}
