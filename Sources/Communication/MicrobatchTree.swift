/// The balanced binary tree over the logical microbatches of a batch, and how any number of ranks shares it.
///
/// A sum of floats depends on the order of its additions. This tree fixes the order, and it depends only on the number
/// of microbatches. So the sum has the same bits at any number of ranks. Each rank adds up the complete subtrees of its
/// own microbatches. Then the sums of all ranks are merged up to the root.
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
    /// The number of logical microbatches, L: a power of two.
    package let microbatchCount: Int
    /// The number of ranks, n: at most L.
    package let rankCount: Int

    /// Makes the tree. Traps unless `microbatchCount` is a power of two and `rankCount` is in `1...microbatchCount`.
    package init(microbatchCount: Int, rankCount: Int) {
        precondition(
            microbatchCount > 0 && microbatchCount & (microbatchCount - 1) == 0,
            "microbatch tree: \(microbatchCount) is not a power of two")
        precondition(
            (1...microbatchCount).contains(rankCount),
            "microbatch tree: \(rankCount) ranks for \(microbatchCount) microbatches")
        self.microbatchCount = microbatchCount
        self.rankCount = rankCount
    }

    /// The microbatches that `rank` computes: r L / n ..< (r + 1) L / n. Counts differ by at most one.
    package func microbatches(of rank: Int) -> Range<Int> {
        precondition((0..<rankCount).contains(rank), "microbatch tree: rank \(rank) of \(rankCount)")
        return rank * microbatchCount / rankCount..<(rank + 1) * microbatchCount / rankCount
    }

    /// The largest complete subtrees that lie within the microbatches of `rank`, from left to right.
    package func subtrees(of rank: Int) -> [Subtree] { subtrees(of: rank..<rank + 1) }

    /// The same for the microbatches of neighbouring ranks together.
    package func subtrees(of ranks: Range<Int>) -> [Subtree] {
        var pending = PendingSubtrees()
        for microbatch in ranks.map(microbatches(of:)).joined() {
            _ = pending.push(Subtree(level: 0, index: microbatch))
        }
        return pending.subtrees
    }

    /// The most partial sums `rank` holds at once while it goes through its microbatches from left to right.
    package func partialSumCountMax(of rank: Int) -> Int {
        var pending = PendingSubtrees()
        return microbatches(of: rank).reduce(0) { highest, microbatch in
            let mergeCount = pending.push(Subtree(level: 0, index: microbatch))
            return max(highest, pending.subtrees.count + mergeCount)
        }
    }
}

/// A complete subtree: 2^level neighbouring microbatches.
package struct Subtree: Sendable, Equatable {
    /// The height: 0 for one microbatch.
    package var level: Int
    /// The position among the subtrees of this height.
    package var index: Int

    /// Makes the subtree of the given height and position.
    package init(level: Int, index: Int) { (self.level, self.index) = (level, index) }

    /// The microbatches below.
    package var microbatches: Range<Int> { index << level..<(index + 1) << level }

    var parent: Subtree { Subtree(level: level + 1, index: index >> 1) }

    func isLeftSibling(of other: Subtree) -> Bool {
        level == other.level && index & 1 == 0 && other.index == index + 1
    }
}

/// Subtrees in order of arrival, from left to right. Two siblings merge as soon as both are there, like the carries in
/// a binary counter.
struct PendingSubtrees {
    private(set) var subtrees: [Subtree] = []

    /// Appends a subtree, and returns how many times the last two entries were then merged.
    mutating func push(_ subtree: Subtree) -> Int {
        var carried = subtree
        var mergeCount = 0
        while let left = subtrees.last, left.isLeftSibling(of: carried) {
            subtrees.removeLast()
            carried = left.parent
            mergeCount += 1
        }
        subtrees.append(carried)
        return mergeCount
    }
}

extension [Subtree] {
    /// Merges neighbouring subtrees as far as possible, and returns the sums of those that remain. `sums` has one for each
    /// subtree. `add` gets a left and a right sibling, and their parent.
    func merging<Sum>(_ sums: [Sum], _ add: (_ left: Sum, _ right: Sum, _ parent: Subtree) -> Sum) -> [Sum] {
        var (pending, merged) = (PendingSubtrees(), [Sum]())
        for (var subtree, var sum) in zip(self, sums) {
            for _ in 0..<pending.push(subtree) {
                subtree = subtree.parent
                sum = add(merged.removeLast(), sum, subtree)
            }
            merged.append(sum)
        }
        return merged
    }
}
