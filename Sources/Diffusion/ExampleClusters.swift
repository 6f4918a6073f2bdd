package import DMDTensors
import Glibc

/// Equally frequent groups of similar pictures, which a network without conditions gets in place of classes (Liu et al. 2020).
///
/// A single call is a smooth function of its noise. So between two kinds of picture it must draw mixtures, and these crowd out a
/// rare kind. With a cluster as its label, it can jump.
///
/// Formula: an example with the description d is in cluster k with the probability softmax(d · scores)ₖ. Chance spreads many equal
/// examples over several clusters. A sample's cluster is spelt by the signs of its first noise numbers, so it needs no further input.
package struct ExampleClusters: Sendable {
    /// A power of two.
    package let count: Int

    /// For each channel, the places of its pixels in an example, row by row.
    private let channels: [[Int]]
    private let columns: Int
    /// The square of each pixel, and the pixels of each square.
    private let squares: [Int], areas: [Float]

    /// The weight that holds the scores. It is fitted before the teacher learns, and is never trained.
    private static let scoresName = "model.cluster_scores"
    private static let squaresAlongSide = 8, mostChannels = 4

    /// Traps: unless `count` is a power of two.
    package init(count: Int, rows: Int, columns: Int, channelPlaces: [[Int]]) {
        precondition(count > 1 && count.nonzeroBitCount == 1, "ExampleClusters: \(count) of them")
        let (down, across) = (min(rows, Self.squaresAlongSide), min(columns, Self.squaresAlongSide))
        (self.count, self.columns, channels) = (count, columns, Array(channelPlaces.prefix(Self.mostChannels)))
        squares = (0..<rows * columns).map { $0 / columns * down / rows * across + $0 % columns * across / columns }
        areas = squares.reduce(into: [Float](repeating: 0, count: down * across)) { $0[$1] += 1 }
    }

    /// The numbers of a description: those of the thumbnail, and all.
    private var thumbnailWidth: Int { channels.count * areas.count }
    private var width: Int { thumbnailWidth + 2 * areas.count }

    /// The last row of the scores is their bias.
    package func addScores(to layout: inout ParameterLayout) {
        _ = layout.add(Self.scoresName, [width + 1, count], .zeros, isTrained: false)
    }

    private func scores(in weights: NetworkWeights) -> Tensor {
        guard let index = weights.layout.entries.firstIndex(where: { $0.name == Self.scoresName }) else {
            preconditionFailure("ExampleClusters: a network without scores")
        }
        return weights[index]
    }

    // MARK: - Samples

    /// The first so many numbers of the noise spell a cluster, the lowest bit first. One that is not negative is a 1.
    package var bits: Int { count.trailingZeroBitCount }

    func labels(ofNoise noise: Tensor) -> [Int] {
        (0..<noise.shape[0]).map { sample in
            (0..<bits).reduce(0) { $0 | (noise.buffer[sample * noise.shape.countPerSample + $1] >= 0 ? 1 << $1 : 0) }
        }
    }

    // MARK: - Real examples

    /// For each example, its mean colour in each square, and then the root of the mean difference between neighbours, down and across.
    package func descriptions(of examples: Tensor) -> [[Float]] {
        (0..<examples.shape[0]).map { index in
            let example = examples.samples(index..<index + 1).elements
            var sums = [Float](repeating: 0, count: width)
            for (channel, places) in channels.enumerated() {
                for (pixel, square) in squares.enumerated() {
                    let (value, edges) = (example[places[pixel]], thumbnailWidth + square)
                    sums[channel * areas.count + square] += value
                    if pixel >= columns { sums[edges] += abs(value - example[places[pixel - columns]]) }
                    if pixel % columns > 0 { sums[edges + areas.count] += abs(value - example[places[pixel - 1]]) }
                }
            }
            return sums.enumerated().map { place, sum in
                let mean = sum / areas[place % areas.count]
                return place < thumbnailWidth ? mean : mean.squareRoot()
            }
        }
    }

    /// `chance` gives each example a number from 0 to 1.
    func labels(of examples: Tensor, _ weights: NetworkWeights, chance: (_ example: Int) -> Float) -> [Int] {
        let scores = scores(in: weights).rows
        return descriptions(of: examples).enumerated().map { index, description in
            let odds = odds(of: weightedSum(of: scores, by: description + [1]))
            var rest = chance(index) * odds.reduce(0, +)
            return odds.firstIndex {
                rest -= $0
                return rest < 0
            } ?? odds.lastIndex(of: 1) ?? 0
        }
    }

    // MARK: - Fitting

    /// The edges count this much more than the thumbnail, because they tell more about the kind of a picture.
    private static let edgeWeight: Float = 2
    /// As a fraction of the mean squared distance to the nearest centre. Most examples are then sure of their cluster.
    private static let temperature: Float = 0.04
    /// That distance counts as at least this. The whole variance of the thumbnails is 1.
    private static let leastDistance: Float = 0.05
    private static let rounds = 10, balancingSteps = 100

    /// Writes the scores for examples in a random order: k-means, with prices that make all clusters equally frequent (Sinkhorn's
    /// algorithm, as in Asano et al. 2020). All sums have a fixed order, so every rank finds the same scores.
    package func fit(_ descriptions: [[Float]], in weights: NetworkWeights) {
        let (means, factors) = standardisation(of: descriptions)
        let points = descriptions.map { point in point.indices.map { factors[$0] * (point[$0] - means[$0]) } }
        var centres = (0..<count).map { points[$0 % points.count] }
        var (prices, temperature) = ([Float](repeating: 0, count: count), Float(1))
        for round in 1...Self.rounds {
            let (axes, lengths) = (centres.transposed, centres.map(squaredLength))
            let distances = points.map { point in
                let own = squaredLength(point)
                return zip(weightedSum(of: axes, by: point), lengths).map { own - 2 * $0 + $1 }
            }
            let nearest = distances.reduce(0) { $0 + ($1.min() ?? 0) } / Float(points.count)
            temperature = Self.temperature * max(nearest, Self.leastDistance)
            let kernel = distances.map { odds(of: zip(prices, $0).map { ($0 - $1) / temperature }) }
            let (boosts, shares) = balanced(kernel)
            prices = zip(prices, boosts).map { $0 + temperature * log($1) }
            if round < Self.rounds { centres = shares.map { weightedSum(of: points, by: $0) } }
        }
        // (price - |point - centre|²) / temperature, without the term that all clusters share.
        let scores = zip(centres, prices).map { centre, price in
            let slopes = zip(centre, factors).map { 2 * $0 * $1 }
            let bias = price - squaredLength(centre) - zip(slopes, means).reduce(0) { $0 + $1.0 * $1.1 }
            return (slopes + [bias]).map { $0 / temperature }
        }
        weights.update { _ in _ = self.scores(in: weights).buffer.update(fromContentsOf: scores.transposed.joined()) }
    }

    /// What gives the thumbnail as a whole the deviation 1, and the edges that of `edgeWeight`.
    private func standardisation(of descriptions: [[Float]]) -> (means: [Float], factors: [Float]) {
        let even = [Float](repeating: 1 / Float(descriptions.count), count: descriptions.count)
        let means = weightedSum(of: descriptions, by: even)
        let variances = weightedSum(of: descriptions.map { zip($0, means).map { ($0 - $1) * ($0 - $1) } }, by: even)
        let factors = [(0..<thumbnailWidth, 1), (thumbnailWidth..<width, Self.edgeWeight)].flatMap { places, weight in
            let deviation = variances[places].reduce(0, +).squareRoot()
            return places.map { _ in weight / max(deviation, 1e-3) }
        }
        return (means, factors)
    }

    /// For the odds `[examples][clusters]`, the factors that make the clusters equally frequent, and each example's share of each
    /// cluster, `[clusters][examples]`.
    private func balanced(_ kernel: [[Float]]) -> (boosts: [Float], shares: [[Float]]) {
        let (columns, size) = (kernel.transposed, Float(kernel.count) / Float(count))
        var (boosts, scales) = ([Float](repeating: 1, count: count), [Float]())
        for _ in 0..<Self.balancingSteps {
            scales = weightedSum(of: columns, by: boosts).map { 1 / $0 }
            boosts = weightedSum(of: kernel, by: scales).map { size / $0 }
        }
        return (
            boosts, zip(columns, boosts).map { column, boost in zip(column, scales).map { $0 * $1 * boost / size } }
        )
    }

    /// The greatest is 1. None is so small that float32 could not balance it.
    private func odds(of scores: [Float]) -> [Float] {
        let most = scores.max() ?? 0
        return scores.map { exp(max(-40, $0 - most)) }
    }
}

extension Denoiser {
    /// The condition of the samples that start from this noise. It has their clusters, if the network reads any.
    package func condition(_ given: Condition, ofNoise noise: Tensor) -> Condition {
        clusters.map { Condition(labels: $0.labels(ofNoise: noise)) } ?? given
    }

    /// The same for real examples. `weights` are the teacher's.
    package func condition(
        _ given: Condition, ofExamples examples: Tensor, _ weights: NetworkWeights, seed: UInt64, step: Int = 0,
        firstSample: Int = 0
    ) -> Condition {
        guard let clusters else { return given }
        let stream = RandomStream(seed: seed, purpose: .mixtureComponent)
        return Condition(
            labels: clusters.labels(of: examples, weights) { stream.uniform(step: step, sample: firstSample + $0) })
    }
}

private func squaredLength(_ point: [Float]) -> Float { point.reduce(0) { $0 + $1 * $1 } }

/// Unlike a product of matrices, it has the same bits on all processors.
private func weightedSum(of rows: [[Float]], by weights: [Float]) -> [Float] {
    var sum = [Float](repeating: 0, count: rows[0].count)
    sum.withUnsafeMutableBufferPointer { sum in
        for (row, weight) in zip(rows, weights) {
            row.withUnsafeBufferPointer { row in for place in sum.indices { sum[place] += weight * row[place] } }
        }
    }
    return sum
}
