/// The machine of each rank, and the ranks that write second copies.
///
/// A rank's share of a checkpoint is stored on its own machine and on the next one, so any one machine may be lost. The
/// copy takes the weights from the memory of its own machine, so equal hashes show that both machines agree.
struct NodeGroups: Equatable, Sendable {
    /// The machine of each rank.
    let nodes: [String]
    /// The ranks of each machine, ascending; machines in the order of their first rank.
    private let groups: [[Int]]
    /// The group of each rank.
    private let groupOfRank: [Int]

    /// Groups the ranks; `nodes` has the name of the machine of each.
    init(nodes: [String]) {
        self.nodes = nodes
        var groups: [[Int]] = []
        var groupOfNode: [String: Int] = [:]
        groupOfRank = nodes.enumerated().map { rank, node in
            let group = groupOfNode[node] ?? groups.count
            if group == groups.count { groups.append([]) }
            groupOfNode[node] = group
            groups[group].append(rank)
            return group
        }
        self.groups = groups
    }

    /// The ranks on the machine of `rank`, ascending.
    func neighbours(of rank: Int) -> [Int] { groups[groupOfRank[rank]] }

    /// True for the lowest rank of a machine, which looks after its folder.
    func isLeader(_ rank: Int) -> Bool { neighbours(of: rank).first == rank }

    /// The ranks whose shares a rank writes: its own and then, in ascending order, those that it copies. The ranks of a
    /// machine take turns to copy the shares of the machine before. A single machine keeps no copies.
    func shares(writtenBy rank: Int) -> [Int] {
        let group = groupOfRank[rank]
        guard groups.count > 1 else { return [rank] }
        let before = groups[(group + groups.count - 1) % groups.count]
        let own = groups[group]
        let copies = before.enumerated().filter { own[$0.offset % own.count] == rank }.map(\.element)
        return [rank] + copies
    }

    /// The shares that the machine of `rank` writes.
    func sharesOnNode(of rank: Int) -> [Int] { neighbours(of: rank).flatMap(shares(writtenBy:)) }
}
