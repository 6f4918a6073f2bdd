import DMDKernels
import DMDTensors

/// The ways of a rank's bytes: partial sums go to the owner of their part, and what it makes of them comes back to all.
///
/// Both ways have two legs, one within a machine and one between machines. So a machine's link carries each element once
/// in each direction, however many ranks it has. All additions are those of the ``MicrobatchTree``.
struct Routes {
    typealias Floats = UnsafeMutableBufferPointer<Float>

    private let rank: Int
    private let machines: Machines
    private let tree: MicrobatchTree
    /// The ranks of this machine, and the other machines.
    private let here: Range<Int>, others: [Range<Int>]
    /// The ranks whose proxy on this machine is this rank.
    private let represented: [Int]
    /// The partial sums that each rank of this machine has, and each machine.
    private let subtreesOfRanks: [[Subtree]], subtreesOfMachines: [[Subtree]]

    init(rank: Int, _ machines: Machines, _ tree: MicrobatchTree) {
        let here = machines.neighbours(of: rank)
        (self.rank, self.machines, self.tree) = (rank, machines, tree)
        (self.here, others) = (here, machines.ranks.filter { $0 != here })
        represented = (0..<machines.rankCount).filter { machines.proxy(of: $0, on: here) == rank }
        subtreesOfRanks = here.map { tree.subtrees(of: $0) }
        subtreesOfMachines = machines.ranks.map { tree.subtrees(of: $0) }
    }

    /// The floats that this rank receives for the sum of a bucket.
    func receivedCount(_ bucket: [Range<Int>]) -> Int {
        let fromNeighbours = zip(here, subtreesOfRanks).reduce(0) { $0 + ($1.0 == rank ? 0 : $1.1.count) }
        let fromOthers = zip(machines.ranks, subtreesOfMachines).reduce(0) { $0 + ($1.0 == here ? 0 : $1.1.count) }
        return represented.reduce(fromOthers * bucket[rank].count) { $0 + fromNeighbours * bucket[$1].count }
    }

    /// Plans the sum of a bucket. `own` are this rank's partial sums of the whole network. Afterwards the first has the total of
    /// this rank's part, and the rest of the bucket holds anything. `staging` has room for ``receivedCount(_:)``.
    ///
    /// Between machines, a bucket already travels during the last additions of the one before it, so it needs another `staging`.
    func sum(_ bucket: [Range<Int>], of own: [Floats], staging: Floats, _ agenda: Agenda) {
        var (free, leg) = (staging[...], Leg())
        func receive(_ subtrees: [Subtree], _ part: Range<Int>, from peer: Int) -> [Floats] {
            subtrees.map { _ in
                let values = Floats(rebasing: free.prefix(part.count))
                free = free.dropFirst(part.count)
                leg.receiving.append(Transfer(peer: peer, values: values))
                return values
            }
        }
        func ownSums(_ part: Range<Int>) -> [Floats] { own.map { Floats(rebasing: $0[part]) } }
        func merge(_ subtrees: [[Subtree]], _ sums: [Floats], of part: Range<Int>) -> [Floats] {
            tree.merging(Array(subtrees.joined()), sums) { left, right, parent in
                // What was in the place of the total is an operand of this addition, or an earlier one has used it.
                let sum = parent.count == tree.microbatchCount ? ownSums(part)[0] : left
                leg.additions.append((left, right, sum))
                return sum
            }
        }

        for (owner, part) in bucket.enumerated() {
            let proxy = machines.proxy(of: owner, on: here)
            if proxy != rank { leg.sending += ownSums(part).map { Transfer(peer: proxy, values: $0) } }
        }
        let ofMachine = represented.map { owner in
            let part = bucket[owner]
            let sums = zip(here, subtreesOfRanks).flatMap { $0 == rank ? ownSums(part) : receive($1, part, from: $0) }
            return (owner: owner, sums: merge(subtreesOfRanks, sums, of: part))
        }
        if hasNeighbours { leg.append(to: agenda, overtakes: true) }
        guard !others.isEmpty else { return }

        leg = Leg()
        for (owner, sums) in ofMachine where owner != rank {
            leg.sending += sums.map { Transfer(peer: owner, values: $0) }
        }
        let kept = ofMachine.filter { $0.owner == rank }.flatMap(\.sums)
        let sums = zip(machines.ranks, subtreesOfMachines).flatMap { machine, subtrees in
            machine == here ? kept : receive(subtrees, bucket[rank], from: machines.proxy(of: rank, on: machine))
        }
        _ = merge(subtreesOfMachines, sums, of: bucket[rank])
        leg.append(to: agenda, overtakes: true, yields: true)
    }

    /// Plans that every rank gets the part of every other.
    func gather(_ parts: [UnsafeMutableRawBufferPointer], _ agenda: Agenda) {
        if !others.isEmpty {
            Leg(
                sending: others.map { Transfer(peer: machines.proxy(of: rank, on: $0), bytes: parts[rank]) },
                receiving: represented.filter { $0 != rank }.map { Transfer(peer: $0, bytes: parts[$0]) }
            ).append(to: agenda)
        }
        guard hasNeighbours else { return }
        Leg(
            sending: represented.flatMap { owner in
                here.filter { $0 != rank }.map { Transfer(peer: $0, bytes: parts[owner]) }
            },
            receiving: parts.indices.map { Transfer(peer: machines.proxy(of: $0, on: here), bytes: parts[$0]) }
                .filter { $0.peer != rank }
        ).append(to: agenda)
    }

    /// True if any machine has several ranks. An exchange needs all ranks, also those with nothing to say.
    private var hasNeighbours: Bool { machines.ranks.count < machines.rankCount }
}

/// An exchange, and the additions of what has arrived.
private struct Leg {
    var sending: [Transfer] = [], receiving: [Transfer] = []
    var additions: [(left: Routes.Floats, right: Routes.Floats, sum: Routes.Floats)] = []

    func append(to agenda: Agenda, overtakes: Bool = false, yields: Bool = false) {
        agenda.append(.exchange(sending: sending, receiving: receiving), overtakes: overtakes)
        guard !additions.isEmpty else { return }
        agenda.append(yields: yields) { [additions] in
            let timer = OperationProfile.start(.reduction)
            defer { timer.stop() }
            for (left, right, sum) in additions where !sum.isEmpty {
                guard let left = left.baseAddress, let right = right.baseAddress, let start = sum.baseAddress else {
                    continue
                }
                Elementwise.add(left, right, into: start, count: sum.count)
            }
        }
    }
}
