/// A number of ranks that a launch may have, and the memory that each then needs. Fewer ranks need more, because they share the
/// optimisers.
package struct LaunchSize: Codable, Equatable, Sendable {
    package let ranks: Int, rankBytes: Int

    package init(ranks: Int, rankBytes: Int = 0) { (self.ranks, self.rankBytes) = (ranks, rankBytes) }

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
