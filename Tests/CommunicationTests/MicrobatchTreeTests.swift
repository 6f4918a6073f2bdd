import DMDCommunication
import Testing

struct MicrobatchTreeTests {
    static let shapes = [1, 2, 3, 8, 12, 16].flatMap { microbatchCount in
        (1...microbatchCount).map { (microbatchCount, $0) }
    }

    @Test("With seven microbatches a rank, a lost, a slow or an added machine of 16 ranks counts for about its share")
    func elastic() {
        func seconds(machines: Int, slow: Int = 0) -> Double {
            let own = (0..<16 * machines).map { $0 < 16 * slow ? 2.0 : 1 }
            return MicrobatchTree(microbatchCount: 7 * 128, rankCount: own.count).balanced(own).busiestSeconds(own)
        }
        #expect([8, 7, 10].map { seconds(machines: $0) } == [7, 8, 6] && seconds(machines: 8, slow: 1) == 8)
    }

    @Test("However slow a rank is, it keeps a microbatch", arguments: shapes)
    func balanced(microbatchCount: Int, rankCount: Int) {
        let (even, seconds) = (
            MicrobatchTree(microbatchCount: microbatchCount, rankCount: rankCount),
            (0..<rankCount).map { Double(1 + $0 % 3 * 20) }
        )
        let owned = (0..<rankCount).map(even.balanced(seconds).microbatches(of:))
        #expect(owned.flatMap { $0 } == Array(0..<microbatchCount) && !owned.contains { $0.isEmpty })
        #expect(even.balanced(seconds).busiestSeconds(seconds) <= even.busiestSeconds(seconds))
    }

    @Test("Every microbatch belongs to exactly one rank, and the counts differ by at most one", arguments: shapes)
    func partition(microbatchCount: Int, rankCount: Int) {
        let tree = MicrobatchTree(microbatchCount: microbatchCount, rankCount: rankCount)
        let owned = (0..<rankCount).map(tree.microbatches(of:))
        #expect(owned.flatMap { $0 } == Array(0..<microbatchCount))
        let counts = owned.map(\.count)
        #expect((counts.max() ?? 0) - (counts.min() ?? 0) <= 1)
    }

    @Test("A rank's subtrees cover its microbatches in order and none could be larger", arguments: shapes)
    func subtrees(microbatchCount: Int, rankCount: Int) {
        let tree = MicrobatchTree(microbatchCount: microbatchCount, rankCount: rankCount)
        for rank in 0..<rankCount {
            let subtrees = tree.subtrees(of: rank)
            #expect(subtrees.flatMap { Array($0) } == Array(tree.microbatches(of: rank)))
            for (left, right) in zip(subtrees, subtrees.dropFirst()) {
                #expect(!tree.isSubtree(left.lowerBound..<right.upperBound))
            }
        }
    }

    @Test("A single rank holds at most log2(L) + 1 partial sums at once", arguments: [1, 2, 8, 64, 256])
    func partialSums(microbatchCount: Int) {
        let tree = MicrobatchTree(microbatchCount: microbatchCount, rankCount: 1)
        #expect(tree.partialSumCountMax(of: 0) == microbatchCount.trailingZeroBitCount + 1)
    }
}
