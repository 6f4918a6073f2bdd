/// A number of ranks that a launch may have, and the memory that each then needs. Fewer ranks need more, because they share the
/// optimisers.
package struct LaunchSize: Codable, Equatable, Sendable {
    package let ranks: Int, rankBytes: Int

    package init(ranks: Int, rankBytes: Int = 0) { (self.ranks, self.rankBytes) = (ranks, rankBytes) }

    /// The ranks for a run that may choose its batches. If that leaves at most 3% of the slots idle, they divide evenly among one host
    /// less, so that the loss of a host costs no more than its share.
    package static func ranks(toChooseFor hosts: [HostSlots]) -> Int {
        let slots = hosts.reduce(0) { $0 + $1.slots }
        guard hosts.count > 1, Set(hosts.map(\.slots)).count == 1 else { return slots }
        let idle = slots % (hosts.count - 1)
        return 100 * idle <= 3 * slots ? slots - idle : slots
    }

    /// The numbers in a range that share microbatches evenly: with one rank less, the busiest would have more of them. Any further
    /// rank would only wait and send. The ends of the range count too, because somebody has asked for them, and so do more ranks than
    /// microbatches, for which the batch is cut anew.
    package static func evenCounts(in range: ClosedRange<Int>, microbatches: Int) -> [Int] {
        func load(_ ranks: Int) -> Int { (microbatches + ranks - 1) / ranks }
        return range.filter {
            $0 == range.lowerBound || $0 == range.upperBound || $0 > microbatches || load($0) < load($0 - 1)
        }
    }
}
