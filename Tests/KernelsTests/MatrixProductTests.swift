import DMDKernels
import Testing

private struct Sizes: Sendable, CustomTestStringConvertible {
    let rows: Int, inner: Int, columns: Int
    var testDescription: String { "\(rows) x \(inner) x \(columns)" }
}

@Test(
    "The float product equals the definition, however its factors are stored",
    arguments: [
        Sizes(rows: 1, inner: 1, columns: 1), Sizes(rows: 3, inner: 7, columns: 17),
        Sizes(rows: 16, inner: 65, columns: 3), Sizes(rows: 17, inner: 16, columns: 64),
        Sizes(rows: 259, inner: 3, columns: 5),  // more than one tile of rows
        Sizes(rows: 130, inner: 64, columns: 259),  // and of columns
        Sizes(rows: 264, inner: 48, columns: 80), Sizes(rows: 8, inner: 21, columns: 16),  // made of panels
        Sizes(rows: 261, inner: 19, columns: 259),  // large enough for OpenBLAS
    ], [false, true])
private func matrixProductEqualsDefinition(sizes: Sizes, transposes: Bool) {
    let (rows, inner, columns) = (sizes.rows, sizes.inner, sizes.columns)
    let (a, b, start) = (
        numbers(rows * inner, seed: 1), numbers(inner * columns, seed: 2), numbers(rows * columns, seed: 3)
    )
    for (transposedA, transposedB) in [(transposes, false), (transposes, true)] {
        var c = start
        MatrixProduct.multiply(
            a, transposedA: transposedA, b, transposedB: transposedB, into: &c, rows: rows, inner: inner,
            columns: columns, alpha: 0.5, beta: 2, isGradient: true)
        var expected = start.map { 2 * Double($0) }
        for r in 0..<rows {
            for c in 0..<columns {
                for i in 0..<inner {
                    let left = a[transposedA ? i * rows + r : r * inner + i]
                    let right = b[transposedB ? c * inner + i : i * columns + c]
                    expected[r * columns + c] += 0.5 * Double(left) * Double(right)
                }
            }
        }
        // At most 65 products of magnitude 1, each rounded to 6e-8.
        #expect(largestError(c, expected) < 1e-6)
    }
}

@Test(
    "The products of several pairs are those of each pair, small or not",
    arguments: [
        Sizes(rows: 9, inner: 9, columns: 9), Sizes(rows: 32, inner: 3, columns: 16),
        Sizes(rows: 5, inner: 32, columns: 1), Sizes(rows: 3, inner: 7, columns: 17),
    ], [false, true])
private func productsOfPairs(sizes: Sizes, adds: Bool) {
    let (rows, inner, columns) = (sizes.rows, sizes.inner, sizes.columns)
    let (a, b) = (numbers(3 * rows * inner, seed: 1), numbers(3 * inner * columns, seed: 2))
    let start = numbers(3 * rows * columns, seed: 3)
    for (transposedA, transposedB) in [(false, false), (false, true), (true, false), (true, true)] {
        var c = start
        MatrixProduct.multiply(
            pairs: 3, a, transposedA: transposedA, b, transposedB: transposedB, into: &c, rows: rows, inner: inner,
            columns: columns, adds: adds)
        let expected = (0..<3).flatMap { pair in
            var one = Array(start[(pair * rows * columns)...].prefix(rows * columns))
            MatrixProduct.multiply(
                Array(a[(pair * rows * inner)...]), transposedA: transposedA, Array(b[(pair * inner * columns)...]),
                transposedB: transposedB, into: &one, rows: rows, inner: inner, columns: columns, beta: adds ? 1 : 0)
            return one.map(Double.init)
        }
        #expect(largestError(c, expected) < 1e-6)
    }
}

@Test("With beta 0, the old contents of the result do not matter, even if they are not numbers")
func matrixProductIgnoresOldContents() {
    var c: [Float] = [.nan, .infinity]
    MatrixProduct.multiply([1, 2], [3, 4], into: &c, rows: 2, inner: 1, columns: 1)
    #expect(c == [3, 6])
}
