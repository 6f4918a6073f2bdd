import DMDCoordination
import Testing

@Suite struct HostPoolTests {
    private func pool(_ hosts: [(String, Int)], minRanks: Int = 1, maxRanks: Int = 4, grow: Double = 60) -> HostPool {
        HostPool(
            hosts.map { HostSlots(name: $0.0, slots: $0.1) },
            policy: .init(minRanks: minRanks, maxRanks: maxRanks, growAfterSeconds: grow))
    }

    private func slots(_ hosts: [(String, Int)]) -> [HostSlots] { hosts.map { HostSlots(name: $0.0, slots: $0.1) } }

    @Test("Ranks fill the hosts in order, up to the most that are wanted")
    func fills() throws {
        let placement = try #require(pool([("a", 3), ("b", 3)]).placement(at: 0))
        #expect(placement.description == "a:3,b:1")
        #expect((0..<5).map(placement.host(ofRank:)) == ["a", "a", "a", "b", nil])
    }

    @Test("A run that grows takes all slots, also beyond its first size")
    func growsBeyond() throws {
        var policy = HostPool.Policy(minRanks: 1, maxRanks: 4, growAfterSeconds: 0)
        policy.growsBeyond = true
        var pool = HostPool(slots([("a", 4)]), policy: policy)
        let first = try #require(pool.placement(at: 0))
        for _ in 0..<2 { pool.found(slots([("a", 4), ("b", 3)])) }
        #expect(pool.change(from: first, at: 1) == .grow(to: 7))
        #expect(pool.change(from: try #require(pool.placement(at: 1)), at: 2) == nil)
    }

    /// As `--minutes` and `--hosts` set it up for eight machines of 16 cores.
    private func cluster() -> HostPool {
        let ranks = LaunchSize.ranks(toChooseFor: nodes(8))
        let sizes = LaunchSize.evenCounts(in: 1...ranks, microbatches: ranks).map {
            LaunchSize(ranks: $0, rankBytes: 1 << 20)
        }
        var policy = HostPool.Policy(sizes: sizes, growAfterSeconds: 0)
        (policy.growsBeyond, policy.microbatches) = (true, ranks)
        return HostPool(nodes(8), policy: policy)
    }

    private func nodes(_ count: Int) -> [HostSlots] { (1...count).map { HostSlots(name: "n\($0)", slots: 16) } }

    @Test("A run that may choose leaves a few slots idle if its ranks then divide among one host less")
    func chosenRanks() {
        #expect([1, 2, 4, 6, 8, 64].map { LaunchSize.ranks(toChooseFor: nodes($0)) } == [16, 32, 63, 95, 126, 1008])
        #expect(LaunchSize.ranks(toChooseFor: slots([("a", 2), ("b", 2), ("c", 2), ("d", 2)])) == 8)
        #expect(LaunchSize.ranks(toChooseFor: nodes(8) + slots([("a", 1)])) == 129)
    }

    @Test("Lost hosts cost their share and at most a slot more on each of the others", arguments: 1...7)
    func lostHosts(count: Int) throws {
        var pool = cluster()
        let whole = try #require(pool.placement(at: 0))
        #expect(whole.rankCount == 126 && whole.stepTime(microbatches: 126) == 1)
        for lost in nodes(count) { pool.blame(lost.name, isLost: true, at: 0) }
        let rest = try #require(pool.placement(at: 1))
        let share = 8 / Double(8 - count)
        // Turns are taken only if they save a tenth.
        #expect(rest.stepTime(microbatches: 126) <= (count == 1 ? 1.125 : (share + 1 / 16) / 0.9))
        #expect(pool.change(from: rest, at: 1) == nil)
        #expect(pool.change(from: rest, at: 100) == .grow(to: 126))
    }

    @Test("Ranks take turns only where they fit into the memory, and give slots back at once")
    func limitsOfTurns() throws {
        var pool = cluster()
        for _ in 0..<2 { pool.found(nodes(7)) }
        let turns = try #require(pool.placement(at: 0))
        #expect(turns.hosts.map(\.slots) == Array(repeating: 18, count: 7))
        var small = pool
        small.note(bytes: 17 << 20, of: "n1")
        #expect(small.change(from: turns, at: 0) == .shrink(to: 63))
        for _ in 0..<2 { pool.found(nodes(6) + slots([("n7", 15)])) }
        #expect(pool.change(from: turns, at: 0) == .shrink(to: 111))
    }

    @Test("A run that has grown takes turns for its new microbatches")
    func turnsAfterGrowth() throws {
        var pool = cluster()
        for _ in 0..<2 { pool.found(nodes(10)) }
        let grown = try #require(pool.placement(at: 0))
        pool.trains(on: grown)
        pool.blame("n3", isLost: true, at: 0)
        #expect(grown.rankCount == 160 && pool.placement(at: 1)?.stepTime(microbatches: 160) == 1.125)
    }

    @Test("A slow host is left out if steps are shorter without it, and is tried again later")
    func slowHost() throws {
        var pool = cluster()
        let whole = try #require(pool.placement(at: 0))
        let areLeftOut = [1.2, 2].map { pool.leaveOut("n2", slowdown: $0, of: whole, at: 0) }
        #expect(areLeftOut == [false, true])
        #expect(pool.placement(at: 1)?.stepTime(microbatches: 126) == 1.125)
        #expect(pool.placement(at: HostPool.slowQuarantineSeconds) == whole)
    }

    @Test("A run does not start with fewer slots than its smallest number of ranks")
    func tooFew() {
        #expect(pool([("a", 1)], minRanks: 2).placement(at: 0) == nil)
        #expect(pool([]).placement(at: 0) == nil)
    }

    @Test("A launch leaves out the ranks that would make no step shorter")
    func evenSizes() throws {
        let counts = LaunchSize.evenCounts(in: 20...64, microbatches: 128)
        #expect(counts == [20, 22, 26, 32, 43, 64])
        let pool = HostPool(
            slots([("a", 63)]), policy: .init(sizes: counts.map { .init(ranks: $0) }, growAfterSeconds: 0))
        let placement = try #require(pool.placement(at: 0))
        #expect(pool.reasonForSpareSlots(beside: placement, at: 0)?.contains("busiest of 43") == true)
    }

    @Test("A launch fits into the memory that its hosts have reported, or the run waits and says why")
    func memory() throws {
        let sizes = [(2, 90), (3, 70), (4, 50)].map { LaunchSize(ranks: $0, rankBytes: $1 << 20) }
        var pool = HostPool(slots([("a", 2), ("b", 1), ("c", 1)]), policy: .init(sizes: sizes, growAfterSeconds: 0))
        let first = try #require(pool.placement(at: 0))
        for (host, mebibytes) in [("a", 100), ("b", 60), ("c", 90)] { pool.note(bytes: mebibytes << 20, of: host) }
        #expect(first.rankCount == 4)
        #expect(pool.change(from: first, at: 0) == nil)
        pool.blame("c", isLost: true, at: 0)
        #expect(pool.placement(at: 1) == nil)
        #expect(pool.lack(at: 1).contains("3 ranks, each needs 70 MiB of memory, and a has 100 MiB for 2 slots"))
        #expect(pool.placement(at: 100) == first)
        pool.note(bytes: 40 << 20, of: "b")
        #expect(pool.change(from: first, at: 100) == .shrink(to: 2))
        #expect(pool.placement(at: 100)?.description == "a:1,c:1")
    }

    @Test("A change counts when two polls in a row agree on it")
    func debounce() {
        var pool = pool([("a", 2), ("b", 2)])
        pool.found(slots([("a", 2)]))
        #expect(pool.placement(at: 0)?.rankCount == 4, "one poll without b is no news")
        pool.found(slots([("a", 2), ("b", 2)]))
        pool.found(slots([("a", 2)]))
        #expect(pool.placement(at: 0)?.rankCount == 4)
        pool.found(slots([("a", 2)]))
        #expect(pool.placement(at: 0)?.description == "a:2")
    }

    @Test("New hosts come last, even if the list begins with them")
    func order() {
        var pool = pool([("b", 1)])
        for _ in 0..<2 { pool.found(slots([("a", 1), ("b", 1)])) }
        #expect(pool.placement(at: 0)?.description == "b:1,a:1")
    }

    @Test("A run shrinks at once, and grows when more slots have been there for long enough")
    func hysteresis() throws {
        var pool = pool([("a", 2), ("b", 2)], grow: 60)
        let full = try #require(pool.placement(at: 0))
        #expect(pool.change(from: full, at: 0) == nil)
        for _ in 0..<2 { pool.found(slots([("a", 2), ("b", 1)])) }
        #expect(pool.change(from: full, at: 1) == .shrink(to: 3))
        let small = try #require(pool.placement(at: 1))
        for _ in 0..<2 { pool.found(slots([("a", 2), ("b", 2)])) }
        #expect(pool.change(from: small, at: 10) == nil)
        #expect(pool.change(from: small, at: 69) == nil)
        // What goes away in between begins anew.
        for _ in 0..<2 { pool.found(slots([("a", 2), ("b", 1)])) }
        #expect(pool.change(from: small, at: 70) == nil)
        for _ in 0..<2 { pool.found(slots([("a", 2), ("b", 2)])) }
        #expect(pool.change(from: small, at: 80) == nil)
        #expect(pool.change(from: small, at: 140) == .grow(to: 4))
    }

    @Test("A lost host is left out for 30 s, then for 60 s, and a success halves the time again")
    func quarantine() throws {
        var pool = pool([("a", 2), ("b", 2)])
        pool.blame("b", isLost: true, at: 0)
        #expect(pool.placement(at: 29)?.description == "a:2")
        #expect(pool.placement(at: 30)?.description == "a:2,b:2")
        pool.blame("b", isLost: true, at: 30)
        #expect(pool.placement(at: 89)?.description == "a:2")
        let both = try #require(pool.placement(at: 90))
        #expect(both.description == "a:2,b:2")
        pool.succeeded(both)
        pool.blame("b", isLost: true, at: 100)
        #expect(pool.placement(at: 159)?.description == "a:2")
        #expect(pool.placement(at: 160)?.description == "a:2,b:2")
    }

    @Test("A host is left out after the second failure that began there, unless progress lies between them")
    func strikes() throws {
        var pool = pool([("a", 2), ("b", 2)])
        pool.blame("b", isLost: false, at: 0)
        #expect(pool.placement(at: 0)?.rankCount == 4)
        pool.succeeded(try #require(pool.placement(at: 0)))
        pool.blame("b", isLost: false, at: 1)
        #expect(pool.placement(at: 1)?.rankCount == 4)
        pool.blame("b", isLost: false, at: 2)
        #expect(pool.placement(at: 2)?.description == "a:2")
    }

    @Test("If too few ranks are left, the host that was lost first comes back after a sixth of its time")
    func lastResort() {
        var pool = pool([("a", 2), ("b", 2)])
        pool.blame("a", isLost: true, at: 0)
        pool.blame("b", isLost: true, at: 2)
        #expect(pool.placement(at: 4.9) == nil)
        #expect(pool.placement(at: 5)?.description == "a:2")
        // Both may come, but one is enough, and the other has its time to serve.
        #expect(pool.placement(at: 8)?.description == "a:2")
        pool.blame("a", isLost: true, at: 8)
        #expect(pool.placement(at: 8)?.description == "b:2")
        #expect(pool.placement(at: 32)?.description == "b:2")
        #expect(pool.placement(at: 68)?.description == "a:2,b:2")
    }

    @Test("One machine without a list always takes its ranks")
    func oneMachine() {
        var pool = HostPool(ranksHere: 3)
        pool.found([])
        pool.blame("here", isLost: true, at: 0)
        #expect(pool.placement(at: 0) == RankPlacement(ranksHere: 3))
        #expect(pool.change(from: RankPlacement(ranksHere: 3), at: 0) == nil)
    }
}
