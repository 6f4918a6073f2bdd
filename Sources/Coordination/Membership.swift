/// The failure detector: which ranks of a launch are alive, dead or hung.
///
/// A rank whose heartbeats stop is first suspected, then declared dead. Heartbeats come from a thread of their own, so
/// they only prove that the process is alive. A rank is hung if its progress counter stalls although it does not wait
/// for another rank. Times are seconds on a monotonic clock.
package struct Membership: Equatable, Sendable {
    /// Timeouts, seconds.
    package struct Limits: Equatable, Sendable {
        /// Time for all ranks to say hello after the launch, as long as no launch of the run has been complete.
        package var arrival = 120.0
        /// The shortest such time after a launch has been complete.
        package var knownArrival = 30.0
        /// The same as a multiple of the longest time until a launch was complete.
        package var knownArrivals = 10.0
        /// Silence after which a rank is suspected. The status shows this, and nothing else follows.
        package var suspicion = 3.0
        /// Silence after which a rank is dead.
        package var death = 10.0
        /// Shortest time without progress that counts as hung while training.
        package var standstill = 30.0
        /// The same as a multiple of the slowest step so far.
        package var standstillSteps = 3.0
        /// The same for all phases except training. Their single operations take longer.
        package var longStandstill = 300.0
        /// The same for a start during which Open MPI has complained about a connection.
        package var troubledStandstill = 15.0
        /// The same while the coordinator reads and publishes a checkpoint, because the ranks may wait for it.
        package var publicationStandstill = 3600.0

        package init() {}

        /// The limits of a run whose launches were all complete after at most this many seconds. With them, a process
        /// that hangs before it says hello is found sooner.
        package func knowing(slowestArrivalSeconds seconds: Double) -> Limits {
            var limits = self
            limits.arrival = min(arrival, max(knownArrival, knownArrivals * seconds))
            return limits
        }
    }

    package struct Member: Equatable, Sendable {
        package var host: String
        package var pid: Int32
        package var heartbeat: Heartbeat
        package var heardAt: Double
        /// When its progress counter last moved.
        package var progressedAt: Double
    }

    /// A rank that must be given up, and why.
    package struct Loss: Equatable, Sendable {
        package var rank: Int
        /// One clause for messages.
        package var reason: String
        /// The host, if all of its ranks are lost and ranks elsewhere are not.
        package var host: String?
        /// For how long it had shown no sign of progress, seconds.
        package var silentSeconds: Double
    }

    /// How many ranks the launch has.
    package let size: Int
    package let limits: Limits
    /// What Open MPI has said about a connection that failed, or nil.
    package var networkProblem: String?
    /// The ranks that have said hello.
    package private(set) var members: [Int: Member] = [:]
    private let launchedAt: Double

    /// A launch of `size` ranks, launched now.
    package init(size: Int, launchedAt: Double, limits: Limits = Limits()) {
        (self.size, self.launchedAt, self.limits) = (size, launchedAt, limits)
    }

    package func secondsSinceLaunch(at now: Double) -> Double { now - launchedAt }

    /// True once every rank has said hello.
    package var isComplete: Bool { members.count == size }

    /// A rank says hello; saying it again changes nothing but the time it was heard.
    package mutating func hello(rank: Int, host: String, pid: Int32, at now: Double) {
        if let member = members[rank], member.pid == pid, member.host == host {
            members[rank]?.heardAt = now
        } else {
            members[rank] = Member(host: host, pid: pid, heartbeat: Heartbeat(), heardAt: now, progressedAt: now)
        }
    }

    /// A rank reports. False if it never said hello. A report older than the last changes nothing.
    package mutating func heartbeat(rank: Int, _ heartbeat: Heartbeat, at now: Double) -> Bool {
        guard var member = members[rank] else { return false }
        guard heartbeat.progressCounter >= member.heartbeat.progressCounter else { return true }
        if heartbeat.progressCounter != member.heartbeat.progressCounter || heartbeat.phase != member.heartbeat.phase {
            member.progressedAt = now
        }
        member.heartbeat = heartbeat
        member.heartbeat.metrics = []
        member.heardAt = now
        members[rank] = member
        return true
    }

    /// Seconds since any rank made progress, or since the launch if none has.
    package func secondsSinceProgress(at now: Double) -> Double {
        now - (members.values.map(\.progressedAt).max() ?? launchedAt)
    }

    /// The rank to blame if the launch cannot continue; nil if all is well. `isPublishing`: the coordinator publishes a
    /// checkpoint.
    package func loss(at now: Double, isPublishing: Bool = false) -> Loss? {
        missing(at: now) ?? silent(at: now) ?? hung(at: now, isPublishing: isPublishing)
    }

    private func missing(at now: Double) -> Loss? {
        guard now - launchedAt > limits.arrival, let rank = (0..<size).first(where: { members[$0] == nil }) else {
            return nil
        }
        return Loss(
            rank: rank, reason: "rank \(rank) did not report within \(Int(limits.arrival)) s of the launch",
            silentSeconds: now - launchedAt)
    }

    private func silent(at now: Double) -> Loss? {
        let silent = members.min { $0.value.heardAt < $1.value.heardAt }
        guard let silent, now - silent.value.heardAt > limits.death else { return nil }
        let (rank, member) = silent
        let silence = now - member.heardAt
        let neighbours = members.filter { $0.value.host == member.host }
        if neighbours.count < members.count, neighbours.allSatisfy({ now - $0.value.heardAt > limits.suspicion }),
            members.contains(where: { now - $0.value.heardAt <= limits.suspicion })
        {
            let ranks = neighbours.keys.sorted().map(String.init).joined(separator: ", ")
            return Loss(
                rank: rank, reason: "host \(member.host) (ranks \(ranks)) has been silent for \(Int(silence)) s",
                host: member.host, silentSeconds: silence)
        }
        return Loss(
            rank: rank,
            reason: "rank \(rank) (\(member.host), pid \(member.pid)) has been silent for \(Int(silence)) s",
            silentSeconds: silence)
    }

    /// All ranks wait for the one that has entered the fewest collectives. So only the progress of this one counts.
    private func hung(at now: Double, isPublishing: Bool) -> Loss? {
        func order(_ member: (key: Int, value: Member)) -> (Int, Double, Int, Int) {
            let heartbeat = member.value.heartbeat
            return (heartbeat.collectives, member.value.progressedAt, heartbeat.progressCounter, member.key)
        }
        guard let (rank, member) = members.min(by: { order($0) < order($1) }),
            now - member.progressedAt > limit(for: member.heartbeat, isPublishing: isPublishing)
        else { return nil }
        let waiting = members.filter { $0.value.heartbeat.collectives > member.heartbeat.collectives }
        return Loss(
            rank: rank,
            reason: "rank \(rank) (\(member.host), pid \(member.pid)) has made no progress for "
                + "\(Int(now - member.progressedAt)) s while \(member.heartbeat.phase.rawValue)"
                + (waiting.isEmpty ? "" : "; \(waiting.count) of \(members.count) ranks wait for it")
                + (networkProblem.map { "; \($0)" } ?? ""),
            silentSeconds: now - member.progressedAt)
    }

    private func limit(for heartbeat: Heartbeat, isPublishing: Bool) -> Double {
        if isPublishing { return limits.publicationStandstill }
        return switch heartbeat.phase {
        case .training: max(limits.standstill, limits.standstillSteps * heartbeat.slowestStepSeconds)
        case .starting where networkProblem != nil: limits.troubledStandstill
        case .starting, .saving, .evaluating:
            max(limits.longStandstill, limits.standstillSteps * heartbeat.slowestStepSeconds)
        }
    }
}
