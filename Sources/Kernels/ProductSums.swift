/// Sums of products of rows, element by element: each sum is Σ weight a b over its terms. The rows lie in one buffer, and may
/// overlap. Moments, counts and correlations of neighbours all have this form.
package struct ProductSums: Sendable {
    package struct Term: Sendable {
        /// The places in the buffer where the two rows begin.
        fileprivate let a: Int, b: Int
        fileprivate let weight: Float

        package init(_ a: Int, _ b: Int, weight: Float = 1) { (self.a, self.b, self.weight) = (a, b, weight) }
    }

    /// The numbers of a row: a multiple of 16.
    package let length: Int
    private let sums: [[Term]]
    /// The numbers of the buffer that the rows reach.
    private let reach: Int

    package init(_ sums: [[Term]], length: Int) {
        precondition(length.isMultiple(of: 16), "ProductSums: rows of \(length)")
        (self.sums, self.length) = (sums, length)
        reach = length + sums.joined().reduce(0) { max($0, $1.a, $1.b) }
    }

    /// Returns `[sums, length]`.
    package func callAsFunction(_ buffer: [Float]) -> [Float] {
        precondition(buffer.count >= reach, "ProductSums: \(buffer.count) numbers, not \(reach)")
        return [Float](unsafeUninitializedCapacity: sums.count * length) { result, count in
            count = sums.count * length
            guard let result = result.baseAddress else { return }
            compute(buffer, into: result)
        }
    }

    /// The gradient by the buffer, given that by the sums.
    package func gradient(_ buffer: [Float], bySums: [Float]) -> [Float] {
        precondition(
            buffer.count >= reach && bySums.count == sums.count * length, "ProductSums: \(bySums.count) gradients")
        var gradient = [Float](repeating: 0, count: buffer.count)
        addGradient(buffer, bySums, to: &gradient)
        return gradient
    }

    private func compute(_ rows: UnsafePointer<Float>, into result: UnsafeMutablePointer<Float>) {
        for (index, terms) in sums.enumerated() {
            for first in stride(from: 0, to: length, by: 16) {
                var sum = Lanes.zero
                for term in terms { sum += rows.lanes(term.a &+ first) * rows.lanes(term.b &+ first) * term.weight }
                result.store(sum, index * length + first)
            }
        }
    }

    private func addGradient(
        _ rows: UnsafePointer<Float>, _ bySums: UnsafePointer<Float>, to gradient: UnsafeMutablePointer<Float>
    ) {
        for (index, terms) in sums.enumerated() {
            for first in stride(from: 0, to: length, by: 16) {
                let (slope, rows, gradient) = (bySums.lanes(index * length + first), rows + first, gradient + first)
                // Two loops, because a load waits long for a store that it overlaps in part.
                for term in terms {
                    gradient.store(gradient.lanes(term.a) + slope * term.weight * rows.lanes(term.b), term.a)
                }
                for term in terms {
                    gradient.store(gradient.lanes(term.b) + slope * term.weight * rows.lanes(term.a), term.b)
                }
            }
        }
    }
}
