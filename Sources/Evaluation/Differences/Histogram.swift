/// Counts of values between edges. The last bin includes its upper edge, and values outside do not count.
package struct Histogram: Sendable, Equatable {
    package private(set) var counts: [Int]

    package init(_ values: [Float], edges: [Double]) {
        counts = edges.dropFirst().map { _ in 0 }
        for value in values.lazy.map(Double.init) where value >= edges[0] && value <= edges[counts.count] {
            var (low, high) = (0, counts.count)
            while high - low > 1 {
                if value < edges[(low + high) / 2] { high = (low + high) / 2 } else { low = (low + high) / 2 }
            }
            counts[low] += 1
        }
    }

    /// The share of each bin among the counted values.
    var shares: [Double] { counts.map { [total = max(1, counts.reduce(0, +))] in Double($0) / Double(total) } }

    /// The separation power ½ Σ (p - q)² / (p + q) of the bins' shares: 0 if they are equal, 1 if none has both.
    package func separation(from other: Histogram) -> Double {
        zip(shares, other.shares).reduce(0) { sum, pair in
            let (p, q) = pair
            return p + q > 0 ? sum + (p - q) * (p - q) / (p + q) / 2 : sum
        }
    }
}
