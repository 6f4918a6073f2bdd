/// Finds the rank that holds up the others. All finish a step together, so it shows only in the time that each computes.
package struct Stragglers: Equatable, Sendable {
    /// A rank is slow if it has needed so many times as long as the others, for so many seconds.
    private static let leastSlowdown = 1.3, leastSeconds = 15.0

    /// Each rank's time for a microbatch, over the median of the other ranks.
    package private(set) var slowdowns: [Int: Double] = [:]
    /// The slowest of the slow ranks.
    package private(set) var slowest: Int?
    private var slowSince: [Int: Double] = [:]

    package init() {}

    package mutating func note(microbatchSeconds seconds: [Int: Double], at now: Double) {
        let sorted = seconds.filter { $0.value > 1e-9 }.sorted { $0.value < $1.value }
        let middle = sorted.count / 2 - 1
        slowdowns = [:]
        for (place, (rank, own)) in sorted.enumerated() where sorted.count > 1 {
            slowdowns[rank] = own / sorted[place <= middle ? middle + 1 : middle].value
        }
        let slow = sorted.map(\.key).filter { slowdowns[$0, default: 1] >= Self.leastSlowdown }
        slowSince = Dictionary(uniqueKeysWithValues: slow.map { ($0, slowSince[$0] ?? now) })
        slowest = slow.last { now - slowSince[$0, default: now] >= Self.leastSeconds }
    }
}
