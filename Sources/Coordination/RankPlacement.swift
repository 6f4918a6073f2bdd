/// A machine and the number of ranks it takes.
package struct HostSlots: Codable, Equatable, Hashable, Sendable {
    /// Its name, as mpirun reaches it.
    package var name: String
    package var slots: Int

    package init(name: String, slots: Int) { (self.name, self.slots) = (name, slots) }
}

/// The hosts on which the ranks of one launch run. Ranks are numbered through the hosts in order.
package struct RankPlacement: Codable, Equatable, Sendable {
    /// The hosts with the number of ranks on each; empty: this machine, without a list of hosts.
    package let hosts: [HostSlots]
    package let rankCount: Int
    /// The slots of each host, if its ranks are more and take turns on them.
    package private(set) var sharedSlots: [Int]?

    /// So many ranks on this machine.
    package init(ranksHere: Int) {
        hosts = []
        rankCount = ranksHere
    }

    /// The ranks of the hosts named.
    package init(hosts: [HostSlots]) {
        self.hosts = hosts
        rankCount = hosts.reduce(0) { $0 + $1.slots }
    }

    /// More ranks than these hosts have slots, spread so that the most crowded host is as little crowded as can be.
    package init(ranks: Int, sharing hosts: [HostSlots]) {
        let slots = hosts.reduce(0) { $0 + $1.slots }
        var counts = hosts.map { $0.slots * ranks / slots }
        let crowdingWithOneMore = zip(counts, hosts).map { Double($0 + 1) / Double($1.slots) }
        let roomiest = hosts.indices.sorted { crowdingWithOneMore[$0] < crowdingWithOneMore[$1] }
        for index in roomiest.prefix(ranks - counts.reduce(0, +)) { counts[index] += 1 }
        self.init(hosts: zip(hosts, counts).map { HostSlots(name: $0.name, slots: $1) })
        sharedSlots = hosts.map(\.slots)
    }

    /// The slots that are in use.
    package var slotCount: Int { sharedSlots?.reduce(0, +) ?? rankCount }

    /// Ranks for each slot on the most crowded host. A step takes so many times as long as with a slot for each.
    package var crowding: Double { zip(hosts, sharedSlots ?? []).map { Double($0.slots) / Double($1) }.max() ?? 1 }

    /// The time of a step, if a microbatch takes 1.
    package func stepTime(microbatches: Int) -> Double { crowding * Double((microbatches + rankCount - 1) / rankCount) }

    var noteOnTurns: String? {
        sharedSlots.map { _ in
            "\(rankCount) ranks take turns on \(slotCount) slots, so that none waits for a busier one"
        }
    }

    /// The host of a rank; nil for this machine, and for a rank that does not exist.
    package func host(ofRank rank: Int) -> String? {
        var end = 0
        for host in hosts {
            end += host.slots
            if rank < end { return host.name }
        }
        return nil
    }

    /// `node1:2,node2:2`; empty on this machine.
    package var description: String { hosts.map { "\($0.name):\($0.slots)" }.joined(separator: ",") }
}

/// How gradients are summed over microbatches.
package enum ReductionMode: String, Sendable, CaseIterable, Codable {
    /// Adds along the tree over microbatches, which gives the same bits at any number of ranks. Moves (n - 1) / n of
    /// the vector for each subtree of a rank, and as much again for the result.
    case stable
    /// A local sum, then the library's all-reduce: less traffic, but the bits depend on the number of ranks.
    case fast
}
