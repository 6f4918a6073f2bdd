import DMDKernels
import Glibc
import Testing

/// The rows have two numbers behind their choices, which must stay as they are.
struct RowChoicesTests {
    private let choices = RowChoices([0..<2, 2..<21, 21..<22, 22..<35])
    private let count = 35, width = 37

    /// `given` with each choice of each row replaced.
    private func replacing(
        _ given: [Float], _ change: (_ choice: [Double], _ row: Int, _ places: Range<Int>) -> [Double]
    ) -> [Double] {
        var result = given.map(Double.init)
        for row in 0..<given.count / width {
            for places in choices.places {
                let own = row * width + places.lowerBound..<row * width + places.upperBound
                result.replaceSubrange(own, with: change(Array(result[own]), row, places))
            }
        }
        return result
    }

    @Test("The softmax equals its definition, also for huge logits", arguments: [1, 16, 21])
    func softmax(rows: Int) {
        var x = numbers(rows * width, seed: 1).map { 1000 + 4 * $0 }
        let expected = replacing(x) { logits, _, _ in
            let weights = logits.map { exp($0 - 1000) }
            return weights.map { $0 / weights.reduce(0, +) }
        }
        choices.softmax(&x, stride: width, rows: rows)
        #expect(zip(x, expected).allSatisfy { abs(Double($0) - $1) < 1e-6 })
    }

    @Test("Its gradient is p (slope - Σ p slope)", arguments: [1, 21])
    func gradient(rows: Int) {
        var slopes = numbers(rows * width, seed: 2)
        let p = numbers(rows * count, seed: 3).map(abs)
        let expected = replacing(slopes) { slopes, row, places in
            let own = places.map { Double(p[row * count + $0]) }
            let mean = zip(own, slopes).map(*).reduce(0, +)
            return zip(own, slopes).map { $0 * ($1 - mean) }
        }
        choices.softmaxBackward(&slopes, stride: width, rows: rows, probabilities: p)
        #expect(largestError(slopes, expected) < 1e-6)
    }

    @Test("Of equal numbers only the first is marked, and NaN stays")
    func largest() {
        var x = numbers(21 * width, seed: 4).map { (3 * $0).rounded() }
        let expected = replacing(x) { own, _, _ in
            own.indices.map { $0 == own.firstIndex(of: own.max() ?? 0) ? 1 : 0 }
        }
        choices.markLargest(&x, stride: width, rows: 21)
        #expect(x.map(Double.init) == expected)
        x[5] = .nan
        choices.markLargest(&x, stride: width, rows: 21)
        #expect(x[5].isNaN)
    }
}
