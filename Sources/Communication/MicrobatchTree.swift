/// The balanced binary tree over the logical microbatches of a batch, and how any number of ranks shares it.
///
/// A sum of floats depends on the order of its additions. This tree fixes the order, and it depends only on the number
/// of microbatches. So the sum has the same bits at any number of ranks. Each rank adds up the complete subtrees of its
/// own microbatches. Then the sums of all ranks are merged up to the root. Where a number is odd, the right half is
/// the larger one.
///
///     L = 8, n = 3            root
///                        /            \
///                    0..<4            4..<8
///                   /     \          /     \
///               0..<2    2..<4    4..<6    6..<8
///               /  \     /  \     /  \     /  \
///     microbatch    0    1   2    3   4    5   6    7
///     rank     0    0 | 1    1   1 |  2   2    2      subtrees: 0..<2 | 2..<4, 4 | 5, 6..<8
package struct MicrobatchTree: Sendable, Equatable {
    /// The first microbatch of each rank, and last their number.
    private var starts: [Int]

    /// The number of logical microbatches, L.
    package var microbatchCount: Int { starts[rankCount] }
    /// The number of ranks, n: at most L.
    package var rankCount: Int { starts.count - 1 }

    /// Rank r gets r L / n ..< (r + 1) L / n. Traps unless `rankCount` is in `1...microbatchCount`.
    package init(microbatchCount: Int, rankCount: Int) {
        precondition(
            (1...microbatchCount).contains(rankCount),
            "microbatch tree: \(rankCount) ranks for \(microbatchCount) microbatches")
        starts = (0...rankCount).map { $0 * microbatchCount / rankCount }
    }

    /// The microbatches that `rank` computes: at least one.
    package func microbatches(of rank: Int) -> Range<Int> { starts[rank]..<starts[rank + 1] }

    /// The time of the busiest rank, if each takes its own `seconds` for a microbatch.
    package func busiestSeconds(_ seconds: [Double]) -> Double {
        seconds.enumerated().map { Double(microbatches(of: $0).count) * $1 }.max() ?? 0
    }

    /// The same tree, shared so that ranks with these positive `seconds` for a microbatch end as early as they can.
    package func balanced(_ seconds: [Double]) -> Self {
        let spareSeconds = Double(microbatchCount - rankCount) / seconds.reduce(0) { $0 + 1 / $1 }
        var counts = seconds.map { max(1, Int(spareSeconds / $0)) }
        for _ in counts.reduce(0, +)..<microbatchCount {
            let next = counts.indices.min {
                Double(counts[$0] + 1) * seconds[$0] < Double(counts[$1] + 1) * seconds[$1]
            }
            counts[next ?? 0] += 1
        }
        var tree = self
        tree.starts = counts.reduce(into: [0]) { $0.append($0[$0.count - 1] + $1) }
        return tree
    }

    /// The largest complete subtrees that lie within the microbatches of `rank`, from left to right.
    package func subtrees(of rank: Int) -> [Subtree] { subtrees(of: rank..<rank + 1) }

    /// The same for the microbatches of neighbouring ranks together.
    package func subtrees(of ranks: Range<Int>) -> [Subtree] {
        var pending = PendingSubtrees(of: self)
        for microbatch in ranks.map(microbatches(of:)).joined() {
            _ = pending.push(microbatch..<microbatch + 1)
        }
        return pending.subtrees
    }

    /// The most partial sums `rank` holds at once while it goes through its microbatches from left to right.
    package func partialSumCountMax(of rank: Int) -> Int {
        var pending = PendingSubtrees(of: self)
        return microbatches(of: rank).reduce(0) { highest, microbatch in
            let mergeCount = pending.push(microbatch..<microbatch + 1)
            return max(highest, pending.subtrees.count + mergeCount)
        }
    }

    /// Merges neighbouring subtrees as far as possible, and returns the sums of those that remain. `sums` has one for each
    /// subtree. `add` gets a left and a right sibling, and their parent.
    func merging<Sum>(
        _ subtrees: [Subtree], _ sums: [Sum], _ add: (_ left: Sum, _ right: Sum, _ parent: Subtree) -> Sum
    ) -> [Sum] {
        var (pending, merged) = (PendingSubtrees(of: self), [(first: Int, sum: Sum)]())
        for (subtree, sum) in zip(subtrees, sums) {
            var right = (first: subtree.lowerBound, sum: sum)
            for _ in 0..<pending.push(subtree) {
                let left = merged.removeLast()
                right = (left.first, add(left.sum, right.sum, left.first..<subtree.upperBound))
            }
            merged.append(right)
        }
        return merged.map(\.sum)
    }

    /// True if these are all the microbatches below one node.
    package func isSubtree(_ microbatches: Range<Int>) -> Bool {
        var node = 0..<microbatchCount
        while node.count > microbatches.count {
            let middle = node.lowerBound + node.count / 2
            node = microbatches.lowerBound < middle ? node.lowerBound..<middle : middle..<node.upperBound
        }
        return node == microbatches
    }
}

/// A complete subtree, as the microbatches below it.
package typealias Subtree = Range<Int>

/// Neighbouring subtrees in order of arrival, from left to right. Two siblings merge as soon as both are there, like the carries in
/// a binary counter.
struct PendingSubtrees {
    private let tree: MicrobatchTree
    private(set) var subtrees: [Subtree] = []

    init(of tree: MicrobatchTree) { self.tree = tree }

    /// Appends a subtree, and returns how many times the last two entries were then merged.
    mutating func push(_ subtree: Subtree) -> Int {
        var carried = subtree
        var mergeCount = 0
        while let left = subtrees.last, tree.isSubtree(left.lowerBound..<carried.upperBound) {
            subtrees.removeLast()
            carried = left.lowerBound..<carried.upperBound
            mergeCount += 1
        }
        subtrees.append(carried)
        return mergeCount
    }
}
