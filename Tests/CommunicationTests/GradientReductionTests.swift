import DMDCommunication
import DMDCoordination
import DMDKernels
import DMDTensors
import Testing

struct GradientReductionTests {
    static let shapes = [8, 11, 12, 16].flatMap { microbatchCount in (1...8).map { (microbatchCount, $0) } }

    @Test("The stable sum has the bits of the naive tree on every rank, at any number of ranks", arguments: shapes)
    func stable(microbatchCount: Int, rankCount: Int) throws {
        // The parts of the ranks are uneven, and some are empty.
        for layout in [[1], [15, 64], [100, 3, 200, 30, 7]].map(MicrobatchGradients.layout) {
            let expected = (0..<3).map {
                MicrobatchGradients.naiveSum(
                    step: $0, microbatches: 0..<microbatchCount, elementCount: layout.elementCount + 1)
            }
            let sums = try InProcessCommunicator.run(rankCount: rankCount) { communicator in
                let reduction = MicrobatchGradients.reduction(
                    .stable, of: layout, microbatchCount: microbatchCount, CommunicatorLink(communicator))
                return try (0..<3).map { try MicrobatchGradients.reduce(step: $0, with: reduction) }
            }
            for (rank, sum) in sums.enumerated() {
                #expect(sum == expected, "rank \(rank), \(layout.elementCount) elements")
            }
        }
    }

    // The number of threads belongs to the whole process, so this runs in one of its own.
    @Test("The sums have equal bits at one, two and three threads", arguments: ReductionMode.allCases)
    func threads(mode: ReductionMode) async {
        await #expect(processExitsWith: .success) { [mode = mode as ReductionMode] in
            // Several pieces of the thread pool, the last one not full.
            let reduction = MicrobatchGradients.reduction(
                mode, of: MicrobatchGradients.layout([50_001]), microbatchCount: 4, CommunicatorLink(SelfCommunicator())
            )
            let one = try MicrobatchGradients.reduce(step: 0, with: reduction)
            for threads in 2...3 {
                ThreadPool.configure(threadCount: threads)
                // The buffers hold the last step's sums: a piece that is not set to zero shows.
                #expect(try MicrobatchGradients.reduce(step: 0, with: reduction) == one)
            }
        }
    }

    @Test("The order of the sum matters for these values, so equal bits are not an accident")
    func orderMatters() {
        let tree = MicrobatchGradients.naiveSum(step: 0, microbatches: 0..<8, elementCount: 64)
        let sequential = (0..<64).map { element in
            (0..<8).reduce(Float(0)) { $0 + MicrobatchGradients.value(step: 0, microbatch: $1, element: element) }
        }
        #expect(tree != sequential)
    }

    @Test("The fast sum is the same on all ranks, and the naive sum up to rounding", arguments: 1...4)
    func fast(rankCount: Int) throws {
        let expected = MicrobatchGradients.naiveSum(step: 0, microbatches: 0..<8, elementCount: 113)
        let sums = try InProcessCommunicator.run(rankCount: rankCount) { communicator in
            let reduction = MicrobatchGradients.reduction(
                .fast, of: MicrobatchGradients.layout([100]), microbatchCount: 8, CommunicatorLink(communicator))
            return try MicrobatchGradients.reduce(step: 0, with: reduction)
        }
        #expect(sums.allSatisfy { $0 == sums[0] })
        // Seven additions of values below 2^15, each rounded to within half an ulp of a partial sum below 2^18.
        let tolerance = 2 * 7 * Float(1 << 17).ulp
        for (value, reference) in zip(sums[0], expected) { #expect(abs(value - reference) <= tolerance) }
    }

    /// Runs of one tensor make several buckets.
    private static let even = MicrobatchGradients.layout([Int](repeating: 32, count: 24))

    private static func shared(
        _ layout: ParameterLayout, _ precision: ElementType = .float32, microbatchCount: Int = 16, on link: any Link
    ) -> (optimizer: NetworkOptimizer, reduction: GradientReduction) {
        var owner = Owner(rank: link.rank, of: link.machines.rankCount)
        owner.partLength = 32
        let optimizer = NetworkOptimizer(
            NetworkWeights(layout, precision: precision), AdamWConfiguration(), keepsAverage: false, owner: owner)
        let network = SummedNetwork(optimizer, rankCount: owner.rankCount, metricCount: 1)
        return (optimizer, GradientReduction(.stable, of: [network], microbatchCount: microbatchCount, link: link))
    }

    @Test(
        "Each owner gets the bits of the naive tree, however ranks are spread and whenever buckets leave",
        arguments: ["aaaa", "aabb", "abcd", "abb", "aaabc", "abab", "aabbbcdd"],
        [(16, false), (16, true), (9, true), (12, false)])
    func machines(names: String, way: (Int, Bool)) throws {
        let (microbatchCount, isEarly) = way
        let layout = MicrobatchGradients.layout([100, 3, 200, 30, 7, 64, 64, 20, 90])
        let expected = MicrobatchGradients.naiveSum(
            step: 0, microbatches: 0..<microbatchCount, elementCount: layout.elementCount + 1)
        let found = try InProcessCommunicator.run(rankCount: names.count) { communicator in
            let (optimizer, reduction) = Self.shared(
                layout, microbatchCount: microbatchCount,
                on: CommunicatorLink(communicator, Machines(names: names.map(String.init))))
            #expect(optimizer.ownership.buckets.count > 1)
            let sum = try MicrobatchGradients.reduce(step: 0, with: reduction, isEarly: isEarly)
            let own = Array(optimizer.ownership.parts(of: communicator.rank).joined()) + [layout.elementCount]
            return own.allSatisfy { sum[$0] == expected[$0] }
        }
        #expect(!found.contains(false))
    }

    /// Counts what real ranks send to other machines.
    private final class CountingLink: Link {
        private let link: CommunicatorLink
        private(set) var sentByteCount = 0

        init(_ link: CommunicatorLink) { self.link = link }

        var rank: Int { link.rank }
        var machines: Machines { link.machines }
        var clock: any LinkClock { link.clock }
        var isBusy: Bool { link.isBusy }
        func wait() throws(CommunicationError) { try link.wait() }
        func begin(_ operation: LinkOperation) { link.begin(counted(operation)) }
        func perform(_ operation: LinkOperation) throws(CommunicationError) { try link.perform(counted(operation)) }

        private func counted(_ operation: LinkOperation) -> LinkOperation {
            guard case .exchange(let sending, _) = operation else { return operation }
            for transfer in sending where !machines.neighbours(of: rank).contains(transfer.peer) {
                sentByteCount += transfer.bytes.count
            }
            return operation
        }
    }

    @Test(
        "A machine sends its gradient once and its weights to each other machine, with any number of ranks on it",
        arguments: [1, 2], [ElementType.float32, .bfloat16])
    func bytes(ranksPerMachine: Int, precision: ElementType) throws {
        var layout = ParameterLayout()
        for index in 0..<24 { _ = layout.add("\(index)", [4, 8], .zeros) }
        @Sendable func update(_ layout: ParameterLayout, on link: any Link) throws {
            let (optimizer, reduction) = Self.shared(layout, precision, on: link)
            _ = try MicrobatchGradients.reduce(step: 0, with: reduction)
            reduction.gather(ParameterValues(optimizer.weights.values), of: 0, rounding: optimizer.rounding)
            try reduction.agenda.finish()
        }
        let ranks = 4 * ranksPerMachine
        let sent = try InProcessCommunicator.run(rankCount: ranks) { [layout] communicator in
            let link = CountingLink(
                CommunicatorLink(communicator, Machines(rankCount: ranks, ranksPerMachine: ranksPerMachine)))
            try update(layout, on: link)
            return link.sentByteCount
        }
        // A machine owns 192 of 768 elements, in 6 tensors, and has 4 microbatches. Squares, metrics and the turns of its 6 parts have 8 bytes.
        let ofMachine = 4 * (768 - 192) + 3 * 192 * precision.byteCount + 3 * 8 * (6 + 4 + 6)
        #expect(sent == [Int](repeating: ofMachine / ranksPerMachine, count: ranks))

        // The simulated link counts the same. Without latency, and at one byte a second, so is the time.
        let connection = Interconnect(
            ranksPerNode: ranksPerMachine, linkBytesPerSecond: 1, latencySeconds: 0, memoryBytesPerSecond: .infinity)
        let simulated = SimulatedLink(rank: 1, of: ranks, connection, clock: VirtualClock())
        try update(layout, on: simulated)
        #expect(simulated.sentByteCount == sent[1])
        #expect(simulated.clock.seconds == Double(ofMachine))
    }

    @Test("Ranks whose buckets become complete in different orders send them in the same one", arguments: [1, 2])
    func orders(ranksPerMachine: Int) throws {
        let sums = try InProcessCommunicator.run(rankCount: 4) { communicator in
            let link = CommunicatorLink(communicator, Machines(rankCount: 4, ranksPerMachine: ranksPerMachine))
            let (optimizer, reduction) = { ($0.optimizer, $0.reduction) }(Self.shared(Self.even, on: link))
            var areRight: [Bool] = []
            for step in 0..<3 {
                try reduction.sum(0) { _, gradient in
                    var open = RangeSet(0..<gradient.count)
                    for turn in 0..<gradient.count {
                        let element = (turn + 100 * (link.rank + step)) % gradient.count
                        gradient.buffer[element] = Float(element)
                        open.remove(contentsOf: element..<element + 1)
                        reduction.gradientIsComplete(of: 0, except: open)
                        reduction.agenda.advance()
                    }
                    return [1]
                } then: { sum in
                    let own = optimizer.ownership.parts(of: link.rank).joined()
                    areRight.append(own.allSatisfy { sum.gradient.onHost.buffer[$0] == sum.metrics[0] * Float($0) })
                }
                try reduction.agenda.finish()
            }
            return areRight
        }
        #expect(sums.allSatisfy { $0 == [true, true, true] })
    }

    @Test("Buckets that leave during the backward pass take none of the rank's time")
    func early() throws {
        func lostSeconds(isEarly: Bool) throws -> Double {
            let (clock, connection) = (
                VirtualClock(),
                Interconnect(ranksPerNode: 1, linkBytesPerSecond: 1, latencySeconds: 0, memoryBytesPerSecond: .infinity)
            )
            let reduction = Self.shared(Self.even, on: SimulatedLink(rank: 0, of: 2, connection, clock: clock))
                .reduction
            try reduction.sum(0) { _, gradient in
                for element in (0..<gradient.count).reversed() {
                    clock.seconds += 4
                    if isEarly { reduction.gradientIsComplete(of: 0, except: RangeSet(0..<element)) }
                    reduction.agenda.advance()
                }
                return [0]
            } then: { _ in
            }
            try reduction.agenda.finish()
            return reduction.agenda.seconds
        }
        // Of 12 buckets, each sends 128 bytes. Only the last cannot hide. Then 12 squares, 8 metrics and 12 turns follow.
        #expect(try lostSeconds(isEarly: false) == 12 * 128 + 8 * 32)
        #expect(try lostSeconds(isEarly: true) == 128 + 8 * 32)
    }
}
