package import DMDCoordination
import DMDKernels
package import DMDTensors

/// A network whose gradients are summed.
package struct SummedNetwork {
    let elementCount: Int
    let ownership: Ownership
    /// False if every rank needs the whole sum.
    let isShared: Bool
    let rounding: WeightRounding?
    let metricCount: Int
    let arithmetic: any ParameterArithmetic

    /// A network of which each of `rankCount` ranks gets the whole sum.
    package init(
        _ layout: ParameterLayout, rankCount: Int, metricCount: Int = 0,
        arithmetic: any ParameterArithmetic = HostArithmetic()
    ) {
        (elementCount, ownership) = (layout.elementCount, Ownership(layout, rankCount: rankCount))
        (isShared, rounding, self.metricCount, self.arithmetic) = (false, nil, metricCount, arithmetic)
    }

    /// The network of an optimiser. Each rank gets as much of the sum as it holds of the optimiser.
    package init(_ optimizer: NetworkOptimizer, rankCount: Int, metricCount: Int) {
        let layout = optimizer.weights.layout
        (elementCount, isShared, rounding) = (layout.elementCount, optimizer.isShared, optimizer.rounding)
        ownership = isShared ? optimizer.ownership : Ownership(layout, rankCount: rankCount)
        (self.metricCount, arithmetic) = (metricCount, optimizer.weights.arithmetic)
    }
}

/// The sums over all microbatches of a batch.
package struct GradientSum {
    /// For a shared network, only this rank's parts are valid.
    package let gradient: ParameterValues
    /// That of the whole gradient of a shared network; otherwise nil.
    package let sumOfSquares: Double?
    package let metrics: [Float]
}

/// Sums the gradients of a stage's networks over all microbatches of a batch, whichever ranks they are on.
///
/// With `stable`, the sums have the same bits at any number of ranks. Gradients stay on the device where the network
/// computes; only sums for other ranks go through the host's memory. All networks use the same buffers in turns.
///
/// Calls that need other ranks only fill the ``agenda``. All ranks must make the same ones in the same order.
package final class GradientReduction {
    package let agenda: Agenda
    /// The microbatches that this rank computes.
    package var ownMicrobatches: Range<Int> { tree.microbatches(of: rank) }
    package private(set) var tree: MicrobatchTree
    package private(set) var buffers: ReductionBuffers
    private let mode: ReductionMode
    private let networks: [SummedNetwork]
    private let rank: Int
    private let machines: Machines
    private var routes: Routes
    /// For each network, the ranges whose squares this rank sums, and how many each rank has.
    private let pieces: [(own: [Range<Int>], counts: [Int])]
    private var free: [Storage] = []
    private var staging = Tensor(Storage(unpooled: 0), offset: 0, shape: Shape(0))

    /// A sum over some microbatches.
    private typealias PartialSum = (storage: Storage, values: ParameterValues)

    /// The rank's last microbatch, while it is computed. Its gradient is added to the sums before it, and leaves, bucket by
    /// bucket.
    private struct Departure {
        let network: Int
        /// The sums to add up, and those that leave: see ``sum(_:_:then:)``.
        let operands: [PartialSum], sums: [PartialSum]
        /// The buckets whose gradient is final, in the order in which it became so, and how many have left.
        var complete: [Int] = [], sentCount = 0
    }
    private var departure: Departure?
    /// For each network, the order in which its buckets leave. It must be the same on all ranks, so it is that in which they
    /// became complete in the sum before, on average.
    private var orders: [[Int]]

    /// Traps unless `microbatchCount` is at least the number of ranks.
    package init(_ mode: ReductionMode, of networks: [SummedNetwork], microbatchCount: Int, link: any Link) {
        let (rank, rankCount) = (link.rank, link.machines.rankCount)
        precondition(
            networks.allSatisfy { $0.ownership.rankCount == rankCount && (mode == .stable || !$0.isShared) },
            "GradientReduction: an optimiser is shared in another way than \(rankCount) ranks sum")
        (self.mode, self.networks, self.rank, agenda) = (mode, networks, rank, Agenda(link))
        tree = MicrobatchTree(microbatchCount: microbatchCount, rankCount: rankCount)
        (machines, routes) = (link.machines, Routes(rank: rank, link.machines, tree))
        pieces = networks.map { network in
            let all = (0..<rankCount).map { network.isShared ? network.ownership.pieces(of: $0) : [] }
            return (all[rank], all.map(\.count))
        }
        orders = networks.map { $0.ownership.buckets.indices.reversed() }
        buffers = ReductionBuffers(mode, of: networks.map { ($0.ownership, $0.rounding) }, rank: rank, machines, tree)
        allocateBuffers()
    }

    /// Shares the same microbatches in another way, which changes no bit of a `stable` sum. Nothing may be under way.
    package func reassign(_ tree: MicrobatchTree) {
        precondition(
            agenda.isEmpty && tree.microbatchCount == self.tree.microbatchCount, "GradientReduction: reassigned")
        (self.tree, routes) = (tree, Routes(rank: rank, machines, tree))
        buffers = ReductionBuffers(mode, of: networks.map { ($0.ownership, $0.rounding) }, rank: rank, machines, tree)
        allocateBuffers()
    }

    /// Those that are there already stay.
    private func allocateBuffers() {
        while free.count < buffers.sumCount { free.append(Storage(unpooled: buffers.sumLength)) }
        if staging.count < buffers.stagingLength {
            staging = Tensor(Storage(unpooled: buffers.stagingLength), offset: 0, shape: Shape(buffers.stagingLength))
        }
    }

    /// Computes this rank's microbatches of a network, and plans their sum with those of the other ranks.
    ///
    /// `accumulate` adds the gradient of a microbatch to zeros, and returns its metrics. `use` is called when its turn on the
    /// agenda comes, and must not keep the gradient.
    package func sum(
        _ index: Int, _ accumulate: (_ microbatch: Int, _ gradient: Tensor) throws -> [Float],
        then use: @escaping (GradientSum) -> Void
    ) throws {
        let network = networks[index]
        var (sums, pending, metrics) = ([PartialSum](), PendingSubtrees(of: tree), [Float]())
        defer { departure = nil }
        for microbatch in ownMicrobatches {
            // The sum of another network may still hold the buffers.
            try agenda.finish { !free.isEmpty }
            let storage = free.removeLast()
            let gradient = ParameterValues(Tensor(storage, offset: 0, shape: Shape(network.elementCount)))
            let mergeCount = mode == .stable ? pending.push(microbatch..<microbatch + 1) : sums.count
            sums.append((storage, gradient))
            let operands = Array(sums.suffix(mergeCount + 1))
            sums.removeLast(mergeCount)
            if microbatch == ownMicrobatches.last {
                departure = Departure(network: index, operands: operands, sums: sums)
            }
            try network.arithmetic.accumulate(in: gradient) { metrics += try accumulate(microbatch, $0) }
            if departure == nil {
                add(operands, in: 0..<network.elementCount, of: network)
            } else {
                send(except: RangeSet())
            }
            free += operands.dropFirst().map(\.storage)
        }
        precondition(
            metrics.count == ownMicrobatches.count * network.metricCount, "GradientReduction: \(metrics.count) metrics")

        let gradient = sums[0].values
        if tree.rankCount > 1, !network.isShared {
            if mode == .fast {
                agenda.append(.allReduceSum(gradient.onHost.buffer))
            } else {
                gather(gradient, of: index)
            }
        }
        share(metrics, of: index, gradient) { [unowned self, sums] sum in
            use(sum)
            gradient.forget()
            free += sums.map(\.storage)
        }
    }

    /// Learns that only some elements of the gradient that is being computed can still change.
    package func gradientIsComplete(of index: Int, except open: RangeSet<Int>) {
        if departure?.network == index, mode == .stable { send(except: open) }
    }

    /// Adds each operand to the one before it, from the last on.
    private func add(_ operands: [PartialSum], in elements: Range<Int>, of network: SummedNetwork) {
        for (left, right) in zip(operands, operands.dropFirst()).reversed() {
            network.arithmetic.add(right.values[elements], to: left.values[elements])
        }
    }

    /// Sends off the complete buckets whose turn it is.
    private func send(except open: RangeSet<Int>) {
        guard var leaving = departure else { return }
        let (network, order) = (networks[leaving.network], orders[leaving.network])
        let buckets = network.ownership.buckets
        leaving.complete += order.filter {
            !leaving.complete.contains($0) && open.isDisjoint(RangeSet(buckets[$0].elements))
        }
        let ready = order[leaving.sentCount...].prefix(while: leaving.complete.contains).map { buckets[$0] }
        leaving.sentCount += ready.count
        departure = leaving
        for elements in RangeSet(ready.map(\.elements)).ranges { add(leaving.operands, in: elements, of: network) }
        guard tree.rankCount > 1, !ready.isEmpty else { return }
        let own = leaving.sums.map { sum in
            defer { sum.values.hasChangedOnHost() }
            return sum.values.onHost.buffer
        }
        guard mode == .stable else { return }
        for (turn, bucket) in zip((leaving.sentCount - ready.count)..., ready) {
            // Buckets take turns at the two ends.
            let start = turn.isMultiple(of: 2) ? 0 : staging.count - routes.receivedCount(bucket)
            routes.sum(bucket, of: own, staging: .init(rebasing: staging.buffer[start...]), agenda)
        }
    }

    /// Plans that all ranks learn the metrics of all microbatches, the squares of all pieces and the turns of the buckets, and add
    /// them up.
    private func share(
        _ metrics: [Float], of index: Int, _ gradient: ParameterValues, then use: @escaping (GradientSum) -> Void
    ) {
        let (network, pieces, rank, tree) = (networks[index], pieces[index], rank, tree)
        let turns = orders[index].indices.map { Double(departure?.complete.firstIndex(of: $0) ?? 0) }
        let counts = pieces.counts.enumerated().map {
            $1 + tree.microbatches(of: $0).count * network.metricCount + turns.count
        }
        let memory = Tensor(uninitialized: Shape(2 * counts.reduce(0, +)))
        let parts = UnsafeMutableRawBufferPointer(memory.buffer).cut(into: counts.map { 8 * $0 })
        agenda.append {
            let squares = network.isShared ? network.arithmetic.sumsOfSquares(of: gradient, in: pieces.own) : []
            (squares + metrics.map(Double.init) + turns).withUnsafeBytes { parts[rank].copyMemory(from: $0) }
        }
        routes.gather(parts, agenda)
        agenda.append { [unowned self] in
            let figures = withExtendedLifetime(memory) { parts.map { Array($0.bindMemory(to: Double.self)) } }
            let sums = turns.indices.map { bucket in figures.reduce(0) { $0 + $1[$1.count - turns.count + bucket] } }
            orders[index].sort { sums[$0] < sums[$1] }
            let all = zip(figures, pieces.counts).flatMap { $0.dropFirst($1).dropLast(turns.count).map { Float($0) } }
            let leaves = (0..<tree.microbatchCount).map { $0..<$0 + 1 }
            let metrics = tree.merging(
                leaves, leaves.map { Array(all[($0.lowerBound * network.metricCount)...].prefix(network.metricCount)) }
            ) { left, right, _ in zip(left, right).map(+) }
            let squares = network.isShared ? network.ownership.total(ofPieces: figures) : nil
            use(GradientSum(gradient: gradient, sumOfSquares: squares, metrics: metrics[0]))
        }
    }

    /// Plans that every rank gets the other ranks' parts of a vector. With `rounding`, it must hold rounded values.
    package func gather(_ vector: ParameterValues, of index: Int, rounding: WeightRounding? = nil) {
        for bucket in networks[index].ownership.buckets {
            guard let rounding else {
                routes.gather(bucket.map { UnsafeMutableRawBufferPointer(vector[$0].onHost.buffer) }, agenda)
                continue
            }
            let parts = UnsafeMutableRawBufferPointer(staging.buffer).cut(into: bucket.map(rounding.byteCount))
            func forTensors(
                of owner: Int, _ convert: (_ value: ActivationPointer, _ sent: ActivationPointer, Int) -> Void
            ) {
                guard var place = parts[owner].baseAddress else { return }
                for (elements, type) in rounding.types(of: bucket[owner]) {
                    convert(vector[elements].onHost.activations, ActivationPointer(place, type), elements.count)
                    place += elements.count * type.byteCount
                }
            }
            agenda.append { [rank] in forTensors(of: rank) { Elementwise.convert($0, into: $1, count: $2) } }
            routes.gather(parts, agenda)
            agenda.append { [rank] in
                for owner in bucket.indices where owner != rank {
                    forTensors(of: owner) { Elementwise.convert($1, into: $0, count: $2) }
                }
            }
        }
    }

    /// The whole of a vector that the ranks share. It lies in a buffer of the gradients, so it is valid until the next sum or
    /// the next call. Collective.
    package func whole(_ values: OwnedValues, of index: Int) throws(CommunicationError) -> Tensor {
        try agenda.finish()
        let vector = ParameterValues(Tensor(free[0], offset: 0, shape: Shape(networks[index].elementCount)))
        values.copy(into: vector)
        gather(vector, of: index)
        try agenda.finish()
        return vector.onHost
    }
}

/// How much memory of the host a rank's reduction takes. The reduction itself goes by it.
package struct ReductionBuffers: Sendable, Equatable {
    /// The sums over some of a rank's own microbatches that exist at one time, and the floats of each.
    package let sumCount: Int, sumLength: Int
    /// The floats of the parts that arrive from other ranks.
    package let stagingLength: Int

    package init(
        _ mode: ReductionMode, of networks: [(ownership: Ownership, rounding: WeightRounding?)], rank: Int,
        _ machines: Machines, _ tree: MicrobatchTree
    ) {
        let own = mode == .stable ? tree.partialSumCountMax(of: rank) : min(tree.microbatches(of: rank).count, 2)
        // Between machines, one network's sum travels while the next is computed.
        sumCount = max(own, machines.ranks.count > 1 ? min(networks.count, 2) : 1)
        sumLength = networks.map { $0.ownership.buckets.map(\.elements).elements.count }.max() ?? 0
        let routes = Routes(rank: rank, machines, tree)
        let lengths = networks.flatMap { ownership, rounding in
            let underWay = min(2, machines.ranks.count, ownership.buckets.count)
            return ownership.buckets.map {
                max(underWay * routes.receivedCount($0), (rounding?.byteCount(of: $0.elements) ?? 0) / 4)
            }
        }
        stagingLength = mode == .stable && tree.rankCount > 1 ? lengths.max() ?? 0 : 0
    }

    package var byteCount: Int { 4 * (sumCount * sumLength + stagingLength) }
}

extension UnsafeMutableRawBufferPointer {
    /// Parts of these lengths, one after the other.
    fileprivate func cut(into byteCounts: [Int]) -> [Self] {
        var start = 0
        return byteCounts.map { count in
            defer { start += count }
            return Self(rebasing: self[start..<start + count])
        }
    }
}
