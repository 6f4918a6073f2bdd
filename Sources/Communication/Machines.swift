/// Which ranks share a machine.
package struct Machines: Sendable, Equatable {
    /// The machine of each rank.
    package let names: [String]
    /// The neighbours on each machine. They sum first, because their microbatches are neighbours in the tree. A machine whose ranks
    /// do not follow each other is here several times.
    package let ranks: [Range<Int>]
    private let placeOfRank: [Int]

    package init(names: [String]) {
        let starts = names.indices.filter { $0 == 0 || names[$0] != names[$0 - 1] }
        (self.names, ranks) = (names, zip(starts, starts.dropFirst() + [names.count]).map { $0..<$1 })
        placeOfRank = ranks.enumerated().flatMap { repeatElement($0, count: $1.count) }
    }

    /// The last machine may have fewer ranks.
    package init(rankCount: Int, ranksPerMachine: Int) {
        self.init(names: (0..<rankCount).map { "\($0 / ranksPerMachine)" })
    }

    package var rankCount: Int { names.count }

    /// The neighbours of a rank, itself included.
    package func neighbours(of rank: Int) -> Range<Int> { ranks[placeOfRank[rank]] }

    /// The lowest rank on the machine of a rank. It looks after what they share.
    package func leader(of rank: Int) -> Int { names.firstIndex(of: names[rank]) ?? rank }

    /// The rank of a machine through which all passes that `owner` sums or sends. On its own machine it is `owner`.
    func proxy(of owner: Int, on machine: Range<Int>) -> Int {
        machine.lowerBound + (owner - neighbours(of: owner).lowerBound) % machine.count
    }

    /// For each rank, one on another machine that keeps a copy of its shard. Empty on a single machine.
    ///
    /// It is as many ranks ahead as the largest machine has. So no rank keeps two, unless one machine has most of the ranks.
    package var keepersOfCopies: [Int] {
        let machines = Dictionary(grouping: names.indices) { names[$0] }.values.sorted { $0[0] < $1[0] }
        guard machines.count > 1, let most = machines.map(\.count).max() else { return [] }
        var keepers = Array(names.indices)
        for (index, own) in machines.enumerated() {
            let others = Array((machines[(index + 1)...] + machines[..<index]).joined())
            for (place, rank) in own.enumerated() { keepers[rank] = others[(place + most - own.count) % others.count] }
        }
        return keepers
    }
}
