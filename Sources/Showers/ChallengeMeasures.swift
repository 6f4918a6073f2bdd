package import DMDEvaluation
import DMDKernels
import DMDTensors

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
        return try FrechetDistance.between(real: data, samples: other) { $0 / scales[$1] }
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
        // Row i of both sets may have the same energy. Equal orders keep such pairs together: a network that has learnt one
        // of them would judge the other wrongly.
        let sets = [random.shuffled(other, step: epochs), random.shuffled(data, step: epochs)]
        func fifths(_ range: Range<Int>) -> [(row: [Float], label: Int)] {
            sets.enumerated().flatMap { label, rows in
                rows[rows.count * range.lowerBound / 5..<rows.count * range.upperBound / 5].map { ($0, label) }
            }
        }
        var adam = AdamWConfiguration()
        (adam.beta1, adam.beta2, adam.weightDecay, adam.maxGradientNorm) = (0.9, 0.999, 0, .greatestFiniteMagnitude)
        let network = SmallNetwork(
            widths: [data[0].count, width, width, width], activation: leakyReLU, adam: adam, seed: seed)
        let (learnt, tested, judged) = (fifths(0..<3), fifths(3..<4), fifths(4..<5))
        var best = (right: -1, scores: [Float]())
        for epoch in 0..<epochs {
            let shuffled = random.shuffled(learnt, step: epoch)
            for first in stride(from: 0, to: shuffled.count, by: batch) {
                let rows = shuffled[first...].prefix(batch)
                network.learn(rows.map(\.row), labels: rows.map(\.label), learningRate: 2e-4)
            }
            let right = zip(network.scores(tested.map(\.row), batch: batch), tested).count {
                ($0 > 0) == ($1.label == 1)
            }
            if right > best.right { best = (right, network.scores(judged.map(\.row), batch: batch)) }
        }
        let negatives = judged.count { $0.label == 0 }
        return ROCArea(negatives: Array(best.scores[..<negatives]), positives: Array(best.scores[negatives...])).value
    }

    /// max(x, 0.01 x), as x times a constant.
    private static func leakyReLU(_ x: Variable) -> Variable {
        multiply(x, Variable(Tensor(x.value.buffer.map { $0 > 0 ? 1 : 0.01 }, x.shape)))
    }
}
