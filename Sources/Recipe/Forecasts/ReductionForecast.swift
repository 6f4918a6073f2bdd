package import DMDCommunication
package import DMDCoordination
package import DMDTensors

/// The time of an update between the ranks: gradients go to their owners, and weights come back. Each exchange takes as long
/// as the ``Interconnect`` says for the busiest machine.
package struct ReductionForecast: Sendable {
    /// The time in which data travel, which other work can hide.
    package private(set) var transferSeconds = 0.0
    /// The time of additions and conversions, which take the threads of a rank.
    package private(set) var arithmeticSeconds = 0.0

    package var seconds: Double { transferSeconds + arithmeticSeconds }

    /// A sum of `mode` over `ranks` that share `microbatches`. `rounding` is that of the weights that come back.
    package init(
        _ mode: ReductionMode, of layout: ParameterLayout, rounding: WeightRounding? = nil, microbatches: Int,
        ranks: Int, _ connection: Interconnect
    ) {
        guard ranks > 1 else { return }
        let machines = Machines(rankCount: ranks, ranksPerMachine: connection.ranksPerNode).ranks
        func legs(local: Int, link: Int) -> Double {
            (machines.count < ranks ? connection.exchangeSeconds(ranks: ranks, localBytes: Double(local)) : 0)
                + (machines.count > 1 ? connection.exchangeSeconds(ranks: ranks, linkBytes: Double(link)) : 0)
        }
        // The metrics and the norm.
        transferSeconds = legs(local: 0, link: 0)
        guard mode == .stable else {
            transferSeconds += connection.allReduceSeconds(ranks: ranks, byteCount: 4 * layout.elementCount)
            return
        }
        let tree = MicrobatchTree(microbatchCount: microbatches, rankCount: ranks)
        let sums = machines.map { machine in
            (ofRanks: machine.reduce(0) { $0 + tree.subtrees(of: $1).count }, merged: tree.subtrees(of: machine).count)
        }
        let (allSums, members) = (sums.reduce(0) { $0 + $1.merged }, machines[0].count)
        func weightBytes(_ elements: Range<Int>) -> Int { rounding?.byteCount(of: elements) ?? 4 * elements.count }
        for bucket in Ownership(layout, rankCount: ranks).buckets {
            let (count, byteCount) = (bucket.elements.count, weightBytes(bucket.elements))
            var (local, out, back, added) = (0, 0, 0, 0)
            for (machine, sums) in zip(machines, sums) {
                let owned = Array(bucket[machine]).elements
                local = max(local, count * sums.ofRanks * (machine.count - 1) / machine.count)
                out = max(out, sums.merged * (count - owned.count), owned.count * (allSums - sums.merged))
                back = max(back, weightBytes(owned) * (machines.count - 1), byteCount - weightBytes(owned))
                added = max(added, (sums.ofRanks - sums.merged) * count + (allSums - 1) * owned.count)
            }
            transferSeconds +=
                legs(local: 4 * local, link: 4 * out) + legs(local: byteCount * (members - 1), link: back)
            // An addition reads two numbers and writes one. Every rank widens the weights that arrive rounded.
            let widened = rounding == nil ? 0 : members * (byteCount + 4 * count)
            arithmeticSeconds += Double(12 * added + widened) / connection.memoryBytesPerSecond
        }
    }
}
