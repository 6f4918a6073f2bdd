/// Chooses the hosts of a run, and decides when to change them. The caller looks them up and passes them to `found`.
///
/// A change in the list counts when two polls in a row agree on it. So a half-written list, or a script that fails
/// once, changes nothing. Hosts that have been there longer come first and keep the low ranks. A host that was lost, or
/// that caused two failures, is quarantined. The quarantine doubles with each failure and halves with each success. It
/// is shorter if the run cannot continue without the host. Times are seconds on a monotonic clock.
///
/// With fewer slots than microbatches, some ranks would compute one more while the others wait. If that is slower, the run has more ranks
/// than slots instead, and they take turns.
package struct HostPool: Equatable, Sendable {
    /// The limits for the number of ranks, and the wait before a restart for more of them.
    package struct Policy: Equatable, Sendable {
        /// What a launch may have, from the fewest ranks to the most.
        package var sizes: [LaunchSize]
        /// The memory of a host until its ranks have reported it; nil for enough.
        package var assumedBytes: Int?
        /// The memory of every host, whatever its ranks report.
        package var givenBytes: Int?
        /// True if hosts with more slots than the largest of the `sizes` get a rank in each.
        package var growsBeyond = false
        /// The parts of a batch; nil if ranks must not take turns.
        package var microbatches: Int?
        /// The seconds for which more ranks must have been possible before the run is restarted for them.
        package var growAfterSeconds: Double

        package init(sizes: [LaunchSize], growAfterSeconds: Double) {
            (self.sizes, self.growAfterSeconds) = (sizes, growAfterSeconds)
        }

        /// For any number of ranks in a range, whatever the memory.
        package init(minRanks: Int, maxRanks: Int, growAfterSeconds: Double) {
            self.init(sizes: (minRanks...maxRanks).map { LaunchSize(ranks: $0) }, growAfterSeconds: growAfterSeconds)
        }
    }

    /// Why ranks should move, and how many slots they will use.
    package enum Change: Equatable, Sendable {
        /// The run must give back hosts or slots at once.
        case shrink(to: Int)
        /// More ranks have been possible for long enough.
        case grow(to: Int)
    }

    /// The first quarantine of a host, seconds.
    package static let firstQuarantineSeconds = 30.0
    /// The longest quarantine, seconds. A run waits longer than this for hosts.
    package static let longestQuarantineSeconds = 300.0
    /// If the other hosts are too few, a host may return after this share of its quarantine.
    package static let shareWithoutOthers = 1.0 / 6
    /// Failures that lead to quarantine. The loss of the host itself does so at once.
    package static let strikesToQuarantine = 2
    /// A slow host is tried again after this time, seconds.
    package static let slowQuarantineSeconds = 1800.0
    /// Turns, and leaving out a slow host, must shorten a step to this share of its time.
    private static let worthwhileShare = 0.9
    /// A new cut changes the bits of the weights, so it needs this many slots for each microbatch.
    private static let slotsForNewCut = 1.05

    private struct Host: Equatable {
        let name: String
        /// Slots in force.
        var slots: Int
        /// Slots in the last poll, if they differ from those in force.
        var proposedSlots: Int?
        /// Its memory, as its ranks have reported it.
        var bytes: Int?
        var strikes = 0
        var nextQuarantineSeconds = HostPool.firstQuarantineSeconds
        var quarantinedUntil = -Double.infinity
        /// When it may be used if the others are too few.
        var neededFrom = -Double.infinity
    }

    private var policy: Policy
    private let isListed: Bool
    private var hosts: [Host]
    private var moreRanksSince: Double?

    /// This machine alone: the launches always have `ranks` ranks.
    package init(ranksHere ranks: Int) {
        policy = Policy(minRanks: ranks, maxRanks: ranks, growAfterSeconds: 0)
        isListed = false
        hosts = []
    }

    /// The hosts that were found first.
    package init(_ found: [HostSlots], policy: Policy) {
        self.policy = policy
        isListed = true
        hosts = Self.merged(found).map { Host(name: $0.name, slots: $0.slots) }
    }

    package var maxRanks: Int { policy.sizes.last?.ranks ?? 0 }

    package mutating func note(bytes: Int, of name: String) { change(name) { $0.bytes = bytes } }

    /// Takes in what the latest poll found. Hosts that are not in it have no slots.
    package mutating func found(_ list: [HostSlots]) {
        guard isListed else { return }
        let slots = Dictionary(uniqueKeysWithValues: Self.merged(list).map { ($0.name, $0.slots) })
        for index in hosts.indices {
            let now = slots[hosts[index].name] ?? 0
            if now == hosts[index].slots || now == hosts[index].proposedSlots {
                hosts[index].slots = now
                hosts[index].proposedSlots = nil
            } else {
                hosts[index].proposedSlots = now
            }
        }
        for host in Self.merged(list) where !hosts.contains(where: { $0.name == host.name }) {
            hosts.append(Host(name: host.name, slots: 0, proposedSlots: host.slots))
        }
        // Forget hosts that are gone and have no failures on record. If one returns, it is the youngest.
        hosts.removeAll { $0.slots == 0 && $0.proposedSlots == nil && $0.strikes == 0 && $0.quarantinedUntil < 0 }
    }

    /// A failure began on a host. `isLost` means that the whole host was lost.
    package mutating func blame(_ name: String, isLost: Bool, at now: Double) {
        change(name) { host in
            host.strikes += 1
            guard isLost || host.strikes >= Self.strikesToQuarantine else { return }
            host.strikes = 0
            host.quarantinedUntil = now + host.nextQuarantineSeconds
            host.neededFrom = now + Self.shareWithoutOthers * host.nextQuarantineSeconds
            host.nextQuarantineSeconds = min(2 * host.nextQuarantineSeconds, Self.longestQuarantineSeconds)
        }
    }

    /// A launch on these hosts has made progress. Forgets their failures, and halves their next quarantine.
    package mutating func succeeded(_ placement: RankPlacement) {
        for used in placement.hosts {
            change(used.name) { host in
                host.strikes = 0
                host.nextQuarantineSeconds = max(host.nextQuarantineSeconds / 2, Self.firstQuarantineSeconds)
            }
        }
    }

    private mutating func change(_ name: String, _ body: (inout Host) -> Void) {
        if let index = hosts.firstIndex(where: { $0.name == name }) { body(&hosts[index]) }
    }

    /// A launch trains. If it has more ranks than there were microbatches, it has one for each from now on.
    package mutating func trains(on placement: RankPlacement) {
        policy.microbatches = policy.microbatches.map { max($0, placement.rankCount) }
    }

    /// Quarantines a host that needs `slowdown` times as long as the others for a microbatch, if steps are shorter without it. The
    /// ranks move microbatches away from it by themselves, but each keeps one.
    package mutating func leaveOut(_ name: String, slowdown: Double, of current: RankPlacement, at now: Double) -> Bool
    {
        guard let microbatches = policy.microbatches,
            let other = fastest(on: trusted(at: now).filter { $0.name != name }),
            other.stepTime(microbatches: microbatches) < Self.worthwhileShare * slowdown * current.crowding
        else { return false }
        change(name) { ($0.quarantinedUntil, $0.neededFrom) = (now + Self.slowQuarantineSeconds, now) }
        return true
    }

    /// The hosts of the fastest launch for which they have slots and memory; nil if there is none.
    ///
    /// Hosts in quarantine come last, in the order in which it ends. Only as many of them are used as any launch needs.
    package func placement(at now: Double) -> RankPlacement? {
        guard isListed else { return RankPlacement(ranksHere: maxRanks) }
        let doubtful = hosts.filter { $0.quarantinedUntil > now && $0.neededFrom <= now }
            .sorted { $0.quarantinedUntil < $1.quarantinedUntil }
        return (0...doubtful.count).lazy.compactMap { fastest(on: trusted(at: now) + doubtful.prefix($0)) }.first
    }

    private func fastest(on hosts: [Host]) -> RankPlacement? {
        for size in sizes(on: hosts).reversed() {
            if let plain = place(size, on: hosts) { return inTurns(on: hosts, insteadOf: plain, size) ?? plain }
        }
        return nil
    }

    private func sizes(on hosts: [Host]) -> [LaunchSize] {
        guard policy.growsBeyond, let largest = policy.sizes.last else { return policy.sizes }
        var most = hosts.reduce(0) { $0 + room(on: $1, for: largest) }
        if let cut = policy.microbatches, Double(most) < Self.slotsForNewCut * Double(cut) { most = min(most, cut) }
        // More ranks need no more memory each.
        return most > largest.ranks
            ? policy.sizes + [LaunchSize(ranks: most, rankBytes: largest.rankBytes)]
            : policy.sizes.filter { $0.ranks <= most }
    }

    /// So many ranks that the busiest has one microbatch less than in `plain`; nil unless they fit and are faster.
    private func inTurns(on hosts: [Host], insteadOf plain: RankPlacement, _ size: LaunchSize) -> RankPlacement? {
        guard let microbatches = policy.microbatches, microbatches > plain.rankCount else { return nil }
        let each = (microbatches - 1) / plain.rankCount
        let ranks = (microbatches + each - 1) / each
        guard ranks > hosts.reduce(0, { $0 + $1.slots }), ranks <= maxRanks || policy.growsBeyond else { return nil }
        let turns = RankPlacement(ranks: ranks, sharing: hosts.map { HostSlots(name: $0.name, slots: $0.slots) })
        let fits = zip(turns.hosts, hosts).allSatisfy { $0.slots <= roomInMemory(on: $1, for: size) }
        let share = turns.stepTime(microbatches: microbatches) / plain.stepTime(microbatches: microbatches)
        return fits && share < Self.worthwhileShare ? turns : nil
    }

    private func place(_ size: LaunchSize, on hosts: [Host]) -> RankPlacement? {
        var (open, chosen) = (size.ranks, [HostSlots]())
        for host in hosts {
            let ranks = min(open, room(on: host, for: size))
            if ranks > 0 { chosen.append(HostSlots(name: host.name, slots: ranks)) }
            open -= ranks
        }
        return open == 0 && !chosen.isEmpty ? RankPlacement(hosts: chosen) : nil
    }

    private func trusted(at now: Double) -> [Host] { hosts.filter { $0.slots > 0 && $0.quarantinedUntil <= now } }

    private func bytes(of host: Host) -> Int { policy.givenBytes ?? host.bytes ?? policy.assumedBytes ?? .max }

    /// The ranks of such a launch that a host can take.
    private func room(on host: Host, for size: LaunchSize?) -> Int {
        min(host.slots, roomInMemory(on: host, for: size))
    }

    private func roomInMemory(on host: Host, for size: LaunchSize?) -> Int {
        bytes(of: host) / max(1, size?.rankBytes ?? 0)
    }

    /// What the run waits for while there is no ``placement(at:)``.
    package func lack(at now: Double) -> String {
        memoryShortage(at: now).map { "more hosts, because \($0)" }
            ?? "hosts with slots for \(counted(policy.sizes.first?.ranks ?? 1, "rank"))"
    }

    /// Why a launch has fewer ranks than the slots and the configuration allow; nil if it has not.
    package func reasonForSpareSlots(beside placement: RankPlacement, at now: Double) -> String? {
        let possible = min(maxRanks, trusted(at: now).reduce(0) { $0 + $1.slots })
        guard placement.rankCount < possible else { return nil }
        return memoryShortage(at: now)
            ?? "the busiest of \(possible) ranks would have as many microbatches as the busiest of \(placement.rankCount) (see launch.recuts)"
    }

    /// Why the largest launch that has slots does not fit; nil if it does, or if there is none.
    private func memoryShortage(at now: Double) -> String? {
        let hosts = trusted(at: now)
        let slots = hosts.reduce(0) { $0 + $1.slots }
        guard let size = policy.sizes.last(where: { $0.ranks <= slots }), place(size, on: hosts) == nil,
            let host = hosts.first(where: { room(on: $0, for: size) < $0.slots })
        else { return nil }
        return
            "in a launch of \(counted(size.ranks, "rank")), each needs \(size.rankBytes >> 20) MiB of memory, and \(host.name) has "
            + "\(bytes(of: host) >> 20) MiB for \(counted(host.slots, "slot")) (launch.memoryGiB)"
    }

    /// Whether a launch that runs well should give way to one on other hosts. Ask regularly while it runs.
    package mutating func change(from current: RankPlacement, at now: Double) -> Change? {
        guard isListed else { return nil }
        let available = placement(at: now)
        let size = policy.sizes.last { $0.ranks <= current.rankCount }
        let isOverfull = zip(current.hosts, current.sharedSlots ?? current.hosts.map(\.slots)).contains { used, slots in
            guard let host = hosts.first(where: { $0.name == used.name }) else { return true }
            return host.slots < slots || roomInMemory(on: host, for: size) < used.slots
        }
        if isOverfull {
            moreRanksSince = nil
            // Too few slots are left: the run is saved, and waits.
            return .shrink(to: available?.slotCount ?? 0)
        }
        guard let available, available.slotCount > current.slotCount else {
            moreRanksSince = nil
            return nil
        }
        let since = moreRanksSince ?? now
        moreRanksSince = since
        return now - since >= policy.growAfterSeconds ? .grow(to: available.slotCount) : nil
    }

    /// The seconds for which new slots must stay, while the run waits for that.
    var growthDelaySeconds: Double? { moreRanksSince.map { _ in policy.growAfterSeconds } }

    /// A launch has begun. The wait for more ranks starts again.
    package mutating func launched() { moreRanksSince = nil }

    /// A host that is listed twice has the slots of both lines. A host without slots does not count.
    private static func merged(_ list: [HostSlots]) -> [HostSlots] {
        list.reduce(into: []) { merged, host in
            guard host.slots > 0 else { return }
            if let index = merged.firstIndex(where: { $0.name == host.name }) {
                merged[index].slots += host.slots
            } else {
                merged.append(host)
            }
        }
    }
}
