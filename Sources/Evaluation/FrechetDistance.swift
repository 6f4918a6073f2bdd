import DMDFiles
import DMDKernels

/// The Fréchet distance between two sets of examples, each seen as a Gaussian in feature space.
///
/// Formula: |m₁ - m₂|² + tr(C₁ + C₂ - 2 (C₁ C₂)^½), Heusel et al. 2017, equation 6.
/// Unlike there, the features come from our classifier and not from Inception. So only values of the same classifier
/// can be compared. We take the trace of (C₁^½ C₂ C₁^½)^½, which has the same eigenvalues. It is symmetric, so no
/// complex numbers appear, and the diagonal needs no small addition.
package enum FrechetDistance {
    /// The fewest vectors of `featureCount` features that give a covariance of full rank.
    package static func minimumSamples(featureCount: Int) -> Int { featureCount + 1 }

    /// Why a distance of pictures is left out; nil if there is one. `drawn` is how many a generator draws, as the key `key` says.
    package static func omission(_ name: String, featureCount: Int, real: Int, drawn: Int, key: String) -> String? {
        let fewest = minimumSamples(featureCount: featureCount)
        guard min(real, drawn) < fewest else { return nil }
        return "\(name) left out: it needs \(NumberText.count(fewest)) images in the data and in \(key); there are "
            + "\(NumberText.count(real)) and \(NumberText.count(drawn))"
    }

    /// The distance between two sets of rows, after `scaled` has changed each number, given its column.
    package static func between(
        real: [[Float]], samples: [[Float]], scaled: (Float, _ column: Int) -> Float
    ) throws(EvaluationError) -> Double {
        let sets = [real, samples].map { rows in
            FeatureStatistics(rows.flatMap { zip($0, 0...).map(scaled) }, featureCount: real[0].count)
        }
        return try between(sets[0], sets[1])
    }

    /// The same in standard deviations of the real rows. Columns that do not vary there, apart from rounding, do not count.
    package static func standardised(real: [[Float]], samples: [[Float]]) throws(EvaluationError) -> Double {
        let moments = real[0].indices.map { column in real.map { $0[column] }.moments }
        return try between(real: real, samples: samples) { value, column in
            let (mean, deviation) = moments[column]
            return deviation > 1e-6 * abs(mean) ? Float((Double(value) - mean) / deviation) : 0
        }
    }

    /// The distance between two sets, in squared units of the features; 0 for equal sets.
    ///
    /// Traps: if the numbers of features differ.
    /// Throws: when a set has too few samples, or features that are not finite.
    package static func between(
        _ first: FeatureStatistics, _ second: FeatureStatistics
    ) throws(EvaluationError) -> Double {
        let order = first.featureCount
        precondition(second.featureCount == order, "distance between \(order) and \(second.featureCount) features")
        try check(first)
        try check(second)
        let meanTerm = zip(first.mean, second.mean).reduce(0) { $0 + ($1.0 - $1.1) * ($1.0 - $1.1) }
        let covariances = (first.covariance, second.covariance)
        let spread = trace(covariances.0, order) + trace(covariances.1, order)
        let overlap = traceOfProductRoot(covariances.0, covariances.1, order)
        // Rounding may leave a tiny negative number if the sets are equal.
        return max(0, meanTerm + spread - 2 * overlap)
    }

    private static func check(_ statistics: FeatureStatistics) throws(EvaluationError) {
        let needed = minimumSamples(featureCount: statistics.featureCount)
        guard statistics.count >= needed else {
            throw .tooFewSamples(count: statistics.count, needed: needed, features: statistics.featureCount)
        }
        guard statistics.mean.allSatisfy(\.isFinite), statistics.scatter.allSatisfy(\.isFinite) else {
            throw .featuresNotFinite
        }
    }

    private static func trace(_ matrix: [Double], _ order: Int) -> Double {
        (0..<order).reduce(0) { $0 + matrix[$1 * (order + 1)] }
    }

    /// tr (C₁ C₂)^½ = tr (C₁^½ C₂ C₁^½)^½.
    private static func traceOfProductRoot(_ first: [Double], _ second: [Double], _ order: Int) -> Double {
        let root = squareRoot(first, order)
        let half = matrixProduct(root, second, rows: order, inner: order, columns: order)
        let product = matrixProduct(half, root, rows: order, inner: order, columns: order)
        // Rounding can make eigenvalues of zero negative.
        return symmetricEigen(product, order: order).values.reduce(0) { $0 + max(0, $1).squareRoot() }
    }

    /// The symmetric square root of a covariance: Vᵀ diag(√λ) V, with the eigenvectors in the rows of V.
    private static func squareRoot(_ matrix: [Double], _ order: Int) -> [Double] {
        let (values, vectors) = symmetricEigen(matrix, order: order)
        let scaled = vectors.indices.map { max(0, values[$0 / order]).squareRoot() * vectors[$0] }
        return matrixProduct(vectors, scaled, rows: order, inner: order, columns: order, transposingLeft: true)
    }
}

/// Mean and scatter of feature vectors, in double precision. They are centred first, so a large mean costs no precision.
package struct FeatureStatistics: Sendable, Equatable {
    package let count: Int
    /// The mean vector, `[D]`.
    package let mean: [Double]
    /// Σ (x - mean)(x - mean)ᵀ, `[D, D]`.
    package let scatter: [Double]

    /// Shape: features `[N, D]`, row-major.
    package init(_ features: [Float], featureCount width: Int) {
        precondition(features.count.isMultiple(of: width), "\(features.count) values in rows of \(width) features")
        let count = features.count / width
        var mean = [Double](repeating: 0, count: width)
        for (index, value) in features.enumerated() { mean[index % width] += Double(value) }
        for column in 0..<width { mean[column] /= Double(max(1, count)) }
        let centred = features.indices.map { Double(features[$0]) - mean[$0 % width] }
        (self.count, self.mean) = (count, mean)
        scatter =
            count == 0
            ? [] : matrixProduct(centred, centred, rows: width, inner: count, columns: width, transposingLeft: true)
    }

    package var featureCount: Int { mean.count }

    /// The unbiased covariance, scatter / (N - 1), `[D, D]`.
    ///
    /// Traps: if fewer than two vectors were seen.
    package var covariance: [Double] {
        precondition(count >= 2, "covariance of \(count) vectors")
        return scatter.map { $0 / Double(count - 1) }
    }
}

/// A failure of an evaluation that is not a mistake of the program.
package enum EvaluationError: Error, Sendable, Equatable, CustomStringConvertible {
    /// There are `count` images. A covariance of `features` features needs at least `needed`.
    case tooFewSamples(count: Int, needed: Int, features: Int)
    /// Features, and so their statistics, are NaN or infinite.
    case featuresNotFinite

    /// One line: what failed, where, and what to do next.
    package var description: String {
        switch self {
        case .tooFewSamples(let count, let needed, let features):
            "Fréchet distance: \(count) images are too few for \(features) features; "
                + "use at least \(needed) (evaluate.images, and as many real images)"
        case .featuresNotFinite:
            "Fréchet distance: the features contain NaN or infinity; "
                + "the generator or the classifier has diverged, lower its learning rate"
        }
    }
}
