import DMDKernels
import DMDTensors
import Testing

@Suite struct LayoutShardsTests {
    private static func layout(_ sizes: [Int]) -> ParameterLayout {
        var layout = ParameterLayout()
        for (index, size) in sizes.enumerated() { _ = layout.add("\(index)", [size], .zeros) }
        return layout
    }

    static let sizes = [[], [5], [16, 16, 16, 16], [3, 700, 16, 0, 90, 2000, 1, 1, 64, 33], Array(1...60)]

    @Test(
        "Every tensor belongs to exactly one part, and the parts fill the buffer", arguments: sizes, [1, 2, 3, 7, 64])
    func cover(sizes: [Int], rankCount: Int) {
        let layout = Self.layout(sizes)
        let parts = layout.shards(rankCount: rankCount)
        #expect(parts.count == rankCount)
        #expect(parts.flatMap(\.tensors) == Array(layout.entries.indices))
        #expect(parts.flatMap(\.elements) == Array(0..<layout.elementCount))
        for part in parts {
            for entry in layout.entries[part.tensors] {
                #expect(part.elements.contains(entry.offset) || entry.count == 0)
            }
        }
    }

    @Test("No part is larger than an equal one by more than the largest tensor", arguments: sizes, [1, 2, 3, 7, 64])
    func balance(sizes: [Int], rankCount: Int) {
        let layout = Self.layout(sizes)
        let largest = sizes.map { ($0 + 15) / 16 * 16 }.max() ?? 0
        for part in layout.shards(rankCount: rankCount) {
            #expect(part.elements.count <= layout.elementCount / rankCount + 1 + largest)
        }
    }

    @Test("Tensors of one size are shared out evenly, and a huge one leaves ranks without any")
    func byHand() {
        let even = Self.layout([Int](repeating: 32, count: 12))
        #expect(even.shards(rankCount: 4).map(\.tensors) == [0..<3, 3..<6, 6..<9, 9..<12])
        // The ends of equal parts are 272, 544, 816 and 1088. The nearest ends of tensors are 32, 1056, 1056 and 1088.
        let huge = Self.layout([32, 1024, 32])
        #expect(huge.shards(rankCount: 4).map(\.tensors) == [0..<1, 1..<2, 2..<2, 2..<3])
    }

    @Test("The owners' runs cover a network, evenly but for a piece of the norm", arguments: [1, 2, 3, 7, 64])
    func ownership(rankCount: Int) {
        for sizes in Self.sizes + [[70, 1_000_000, 5, 200_000]] {
            let layout = Self.layout(sizes)
            let ownership = Ownership(layout, rankCount: rankCount, partLength: 100)
            let runs = Array(ownership.buckets.joined())
            #expect(runs.elements == 0..<layout.elementCount)
            #expect(zip(runs, runs.dropFirst()).allSatisfy { $0.upperBound == $1.lowerBound })
            let piece = min(65_536, (sizes.max() ?? 0) + 15)
            #expect(runs.allSatisfy { $0.count <= layout.elementCount / runs.count + piece + 16 })
            for rank in 0..<rankCount {
                #expect(ownership.pieces(of: rank).allSatisfy { ownership.owners(of: $0).map(\.rank) == [rank] })
            }
        }
    }

    @Test("Ranks that sum the squares of their pieces get the bits of one that sums tensor by tensor", arguments: 1...5)
    func norm(rankCount: Int) {
        let layout = Self.layout([70, 300_000, 5, 140_000])
        let gradient = RandomStream(seed: 1, purpose: .teacherNoise)
            .normal(Shape(1, layout.elementCount), step: 0, firstSample: 0)
        let expected = layout.entries.reduce(0) {
            $0 + OptimizerStep.sumOfSquares(gradient.pointer + $1.offset, count: $1.count)
        }
        let ownership = Ownership(layout, rankCount: rankCount, partLength: 30_000)
        let sums = (0..<rankCount).map { OptimizerStep.sumsOfSquares(gradient.pointer, in: ownership.pieces(of: $0)) }
        #expect(ownership.total(ofPieces: sums) == expected)
    }
}
