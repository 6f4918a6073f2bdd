package import DMDEvaluation
import DMDKernels
import DMDTensors
import Glibc

/// The measures by which the CaloChallenge compares two sets of showers (Krause et al. 2024, arXiv 2410.21611). Each row
/// describes a shower. Where the challenge's program draws bootstrap samples, these are the limits that it estimates.
package enum ChallengeMeasures {
    /// Of a classifier.
    package static let epochs = 20
    /// With fewer showers in each set, the AUC of a classifier is uncertain by more than 0.04.
    package static let fewestShowers = 500

    /// The Fréchet physics distance (Kansal et al. 2023): that of features divided by their largest magnitude in the data.
    package static func frechetPhysicsDistance(data: [[Float]], _ other: [[Float]]) throws(EvaluationError) -> Double {
        let scales = scales(data)
        func statistics(_ rows: [[Float]]) -> FeatureStatistics {
            FeatureStatistics(rows.flatMap { zip($0, scales).map(/) }, featureCount: scales.count)
        }
        return try FrechetDistance.between(statistics(data), statistics(other))
    }

    /// The kernel physics distance (Kansal et al. 2023): the squared maximum mean discrepancy of the same features.
    ///
    /// Formula: mean k(x, x') + mean k(y, y') - 2 mean k(x, y) over all pairs, with k(x, y) = (x·y / features + 1)⁴.
    package static func kernelPhysicsDistance(data: [[Float]], _ other: [[Float]]) -> Double {
        let (scales, block) = (scales(data), 500)
        /// Each is `[features, rows]`.
        func blocks(_ rows: [[Float]]) -> [[Double]] {
            stride(from: 0, to: rows.count, by: block).map { first in
                scales.indices.flatMap { column in
                    rows[first...].prefix(block).map { Double($0[column] / scales[column]) }
                }
            }
        }
        func mean(_ first: [[Double]], _ second: [[Double]]) -> Double {
            var (sum, count) = (0.0, 0)
            for a in first {
                for b in second {
                    let products = matrixProduct(
                        a, b, rows: a.count / scales.count, inner: scales.count, columns: b.count / scales.count,
                        transposingLeft: true)
                    for product in products {
                        let base = product / Double(scales.count) + 1
                        sum += (base * base) * (base * base)
                    }
                    count += products.count
                }
            }
            return sum / Double(count)
        }
        let (x, y) = (blocks(data), blocks(other))
        return mean(x, x) + mean(y, y) - 2 * mean(x, y)
    }

    private static func scales(_ data: [[Float]]) -> [Float] {
        data.reduce(data[0].map { _ in 0 }) { zip($0, $1).map { max($0, abs($1)) } }.map { $0 > 0 ? $0 : 1 }
    }

    /// The AUC of the challenge's classifier with `--cls_n_hidden 512 --cls_n_epochs 20`, for sets of equal size.
    ///
    /// It learns from 60% of the rows, as they are. The epoch with the best accuracy on the next 20% judges the last 20%.
    package static func auc(data: [[Float]], _ other: [[Float]], seed: UInt64, epochs: Int = epochs) -> Double {
        // With a single update in each epoch, it would learn nothing.
        let (width, batch) = (512, min(1000, data.count))
        let random = RandomStream(seed: seed, purpose: .dataOrder)
        func shuffled<Row>(_ rows: [Row], step: Int) -> [Row] {
            let places = rows.indices.map { random.integer(in: 0...Int.max - 1, step: step, sample: $0) }
            return rows.indices.sorted { places[$0] < places[$1] }.map { rows[$0] }
        }
        // Row i of both sets may have the same energy. Equal orders keep such pairs together: a network that has learnt one
        // of them would judge the other wrongly.
        let sets = [shuffled(other, step: epochs), shuffled(data, step: epochs)]
        func fifths(_ range: Range<Int>) -> [(row: [Float], label: Int)] {
            sets.enumerated().flatMap { label, rows in
                rows[rows.count * range.lowerBound / 5..<rows.count * range.upperBound / 5].map { ($0, label) }
            }
        }
        var layout = ParameterLayout()
        let widths = [data[0].count, width, width, width, 1]
        let layers = (0..<4).map { LinearLayer(&layout, "layer\($0)", inputs: widths[$0], outputs: widths[$0 + 1]) }
        let weights = NetworkWeights(layout, seed: seed)
        weights.device = nil
        func logits(_ rows: [(row: [Float], label: Int)], _ weights: BoundWeights) -> Variable {
            let input = Variable(Tensor(rows.flatMap(\.row), Shape(rows.count, widths[0])))
            return layers[3](layers.dropLast().reduce(input) { leakyReLU($1($0, weights)) }, weights)
        }
        var adam = AdamWConfiguration()
        (adam.beta1, adam.beta2, adam.weightDecay, adam.maxGradientNorm) = (0.9, 0.999, 0, .greatestFiniteMagnitude)
        let optimizer = NetworkOptimizer(weights, adam, keepsAverage: false)
        let (learnt, tested, judged) = (fifths(0..<3), fifths(3..<4), fifths(4..<5))
        var best = (right: -1, weights: weights)
        for epoch in 0..<epochs {
            let rows = shuffled(learnt, step: epoch)
            for first in stride(from: 0, to: rows.count, by: batch) {
                let (rows, tape) = (Array(rows[first...].prefix(batch)), Tape())
                let gradient = Tensor(repeating: 0, Shape(layout.elementCount))
                let logits = logits(rows, .tracked(weights, on: tape, gradient: gradient))
                // Of the mean binary cross-entropy.
                let slopes = zip(logits.value.buffer, rows).map {
                    (1 / (1 + exp(-$0)) - Float($1.label)) / Float(rows.count)
                }
                tape.backward([(logits, Tensor(slopes, logits.shape))])
                _ = optimizer.update(gradient: gradient.pointer, scale: 1, learningRate: 2e-4, averageKeep: 0)
            }
            let right = zip(logits(tested, .frozen(weights)).value.elements, tested).count {
                ($0 > 0) == ($1.label == 1)
            }
            if right > best.right { best = (right, weights.copied()) }
        }
        let scores = logits(judged, .frozen(best.weights)).value.elements
        let negatives = judged.count { $0.label == 0 }
        return ROCArea(negatives: Array(scores[..<negatives]), positives: Array(scores[negatives...])).value
    }

    /// max(x, 0.01 x), as x times a constant.
    private static func leakyReLU(_ x: Variable) -> Variable {
        multiply(x, Variable(Tensor(x.value.buffer.map { $0 > 0 ? 1 : 0.01 }, x.shape)))
    }
}

/// Counts of values between edges. The last bin includes its upper edge, and values outside do not count.
package struct Histogram: Sendable, Equatable {
    package let edges: [Double]
    package private(set) var counts: [Int]

    package init(_ values: [Float], edges: [Double]) {
        (self.edges, counts) = (edges, edges.dropFirst().map { _ in 0 })
        for value in values.lazy.map(Double.init) where value >= edges[0] && value <= edges[counts.count] {
            var (low, high) = (0, counts.count)
            while high - low > 1 {
                if value < edges[(low + high) / 2] { high = (low + high) / 2 } else { low = (low + high) / 2 }
            }
            counts[low] += 1
        }
    }

    /// The separation power ½ Σ (p - q)² / (p + q) of the bins' shares: 0 if they are equal, 1 if none has both.
    package func separation(from other: Histogram) -> Double {
        let totals = [counts, other.counts].map { Double(max(1, $0.reduce(0, +))) }
        return zip(counts, other.counts).reduce(0) { sum, pair in
            let (p, q) = (Double(pair.0) / totals[0], Double(pair.1) / totals[1])
            return p + q > 0 ? sum + (p - q) * (p - q) / (p + q) / 2 : sum
        }
    }
}
