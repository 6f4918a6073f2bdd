extension [Double] {
    /// The mean, and the unbiased estimate of the variance. That of a single value is 0.
    package var sampleMoments: (mean: Double, variance: Double) {
        let mean = reduce(0, +) / Double(count)
        return (mean, reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Double(Swift.max(count - 1, 1)))
    }
}
