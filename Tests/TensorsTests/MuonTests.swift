import DMDKernels
import Testing

@testable import DMDTensors

struct MuonTests {
    private static func normal(_ shape: Shape, seed: UInt64 = 1) -> Tensor {
        RandomStream(seed: seed, purpose: .checkNoise).normal(shape, step: 0, firstSample: 0)
    }

    @Test(
        "The result is that of the published iteration, in double precision",
        arguments: [[16, 80], [48, 20], [32, 32], [128, 256], [112, 80]])
    func publishedIteration(sizes: [Int]) {
        let (rows, columns, matrix) = (sizes[0], sizes[1], Self.normal(Shape(sizes)))
        let norm = matrix.elements.reduce(0) { $0 + Double($1 * $1) }.squareRoot()
        var x = matrix.elements.map { Double($0) / norm }
        for _ in 0..<5 {
            let a = matrixProduct(x, x, rows: columns, inner: rows, columns: columns, transposingLeft: true)
            let square = matrixProduct(a, a, rows: columns, inner: columns, columns: columns)
            let b = zip(a, square).map { -4.775 * $0 + 2.0315 * $1 }
            x = zip(x, matrixProduct(x, b, rows: rows, inner: columns, columns: columns)).map { 3.4445 * $0 + $1 }
        }
        #expect(zip(Muon.orthogonalised(matrix).elements, x).allSatisfy { abs(Double($0) - $1) < 2e-3 })
    }

    @Test("Zeros stay zeros, and a gradient of rank one keeps a singular value near 1")
    func degenerate() {
        #expect(Muon.orthogonalised(Tensor(repeating: 0, Shape(16, 32))).elements.allSatisfy { $0 == 0 })
        let (u, v) = (Self.normal(Shape(1, 128)).elements, Self.normal(Shape(1, 600), seed: 2).elements)
        let result = Muon.orthogonalised(Tensor(u.flatMap { a in v.map { a * $0 } }, Shape(128, 600)))
        #expect((0.4...1.6).contains(result.elements.reduce(0) { $0 + $1 * $1 }))
    }

    @Test("No rank owns a part of a block", arguments: 1...7)
    func wholeBlocks(rankCount: Int) {
        var layout = ParameterLayout()
        _ = ConvolutionLayer(&layout, "wide", inputs: 100, outputs: 300, kernel: 3)
        _ = LinearLayer(&layout, "head.0", inputs: 64, outputs: 64)
        _ = LinearLayer(&layout, "narrow", inputs: 64, outputs: 4)
        let blocks = layout.entries.flatMap(Muon.blocks)
        #expect(blocks.map(\.rows) == [100, 100, 100])
        let ownership = Ownership(layout, rankCount: rankCount, partLength: 1000, keepsMuonBlocks: true)
        #expect(blocks.allSatisfy { ownership.owners(of: $0.elements).count == 1 })
    }
}
