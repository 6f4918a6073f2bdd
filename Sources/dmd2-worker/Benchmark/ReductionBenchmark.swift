package import DMDCommunication
import DMDCoordination
import DMDDiffusion
import DMDForecasts
import DMDModels
import DMDRuns
package import DMDTensors
package import DMDTraining

/// Times the all-reduce of a gradient between the ranks of a communicator, and compares its bits.
package struct ReductionBenchmark {
    /// One kind of reduction at one size.
    package struct Row: Encodable, Sendable {
        package let reduction: String
        package let elements: Int
        /// The median over the rounds. The slowest rank decides the time of each round.
        package let milliseconds: Double
        /// Billions of bytes of the vector in a second, however many bytes the ranks exchange for it.
        package let gigabytes_per_second: Double
        package let same_bits_on_all_ranks: Bool
        /// True if a single rank that sums all microbatches gets the same bits.
        package let same_bits_as_one_rank: Bool
    }

    /// What was measured.
    package struct Measurement: Encodable, Sendable {
        package let ranks: Int
        package let microbatches: Int
        /// The name of `microbatches` in earlier versions.
        package let shards: Int
        package let rounds: Int
        package let reductions: [Row]
    }

    private let communicator: any Communicator
    private let microbatches: Int
    private let rounds: Int

    /// Measures `rounds` sums of each kind and size. The number of microbatches is a power of two, and each rank has
    /// one or more.
    package init(_ communicator: any Communicator, rounds: Int) {
        self.communicator = communicator
        self.rounds = rounds
        microbatches = Self.microbatchCount(ranks: communicator.size)
    }

    /// The least power of two that gives each rank a microbatch.
    package static func microbatchCount(ranks: Int) -> Int {
        var count = 1
        while count < ranks { count *= 2 }
        return count
    }

    /// Short gradients, and those of a configuration's student and critic.
    package static func sizes(_ configuration: RunConfiguration) -> [ParameterLayout] {
        let critic = CriticNetwork(
            Denoiser(configuration.network), configuration.distil)
        return [4_096, 65_536, 1_048_576].map(evenLayout) + [critic.denoiser.layout, critic.layout]
    }

    /// A network of `count` weights in 64 tensors of the same size. `count` is a multiple of 1,024.
    package static func evenLayout(_ count: Int) -> ParameterLayout {
        var layout = ParameterLayout()
        for index in 0..<64 { _ = layout.add("\(index)", [count / 64], .zeros) }
        return layout
    }

    /// Measures both kinds of reduction at every size. Collective; the measurement is returned on rank 0.
    package func run(sizes: [ParameterLayout]) throws -> Measurement? {
        var rows: [Row] = []
        for mode in ReductionMode.allCases {
            for layout in sizes {
                if let row = try measure(mode, layout) { rows.append(row) }
            }
        }
        guard communicator.rank == 0 else { return nil }
        return Measurement(
            ranks: communicator.size, microbatches: microbatches, shards: microbatches, rounds: rounds, reductions: rows
        )
    }

    private func measure(_ mode: ReductionMode, _ layout: ParameterLayout) throws -> Row? {
        let count = layout.elementCount
        var seconds: [Double] = []
        var hash: UInt64 = 0
        let reduction = makeReduction(mode, layout, communicator)
        for round in 0...rounds {
            var end = 0.0
            try Self.sum(reduction) { sum in
                end = monotonicSeconds()
                if round == rounds { hash = Self.hash(sum.gradient) }
            }
            try communicator.barrier()
            let start = monotonicSeconds()
            try reduction.agenda.finish()
            // The first round also creates memory pages and connections, so it does not count.
            if round > 0 { seconds.append(end - start) }
        }
        let reports = try communicator.gather(value: [hash] + seconds.map(\.bitPattern))
        guard communicator.rank == 0 else { return nil }
        let slowest = (1...rounds).map { round in reports.map { Double(bitPattern: $0[round]) }.max() ?? 0 }
        let alone = makeReduction(mode, layout, SelfCommunicator())
        var expected: UInt64 = 0
        try Self.sum(alone) { expected = Self.hash($0.gradient) }
        try alone.agenda.finish()
        return Row(
            reduction: mode.rawValue, elements: count, milliseconds: median(slowest) * 1e3,
            gigabytes_per_second: Double(4 * count) / median(slowest) / 1e9,
            same_bits_on_all_ranks: reports.allSatisfy { $0[0] == hash }, same_bits_as_one_rank: hash == expected)
    }

    private func makeReduction(
        _ mode: ReductionMode, _ layout: ParameterLayout, _ communicator: any Communicator
    ) -> GradientReduction {
        GradientReduction(
            mode, of: [SummedNetwork(layout, rankCount: communicator.size)], microbatchCount: microbatches,
            link: CommunicatorLink(communicator))
    }

    /// Fills the vectors of this rank's microbatches, and plans their sum. They depend only on the microbatch's number, and
    /// their sums are inexact.
    private static func sum(_ reduction: GradientReduction, then use: @escaping (GradientSum) -> Void) throws {
        try reduction.sum(
            0,
            { microbatch, gradient in
                var state = UInt32(truncatingIfNeeded: microbatch &+ 1) &* 0x9E37_79B9
                for index in 0..<gradient.count {
                    state = state &* 1_664_525 &+ 1_013_904_223
                    gradient.buffer[index] = Float(Int32(bitPattern: state)) * 0x1p-31
                }
                return []
            }, then: use)
    }

    /// FNV-1a over the bit patterns.
    private static func hash(_ values: ParameterValues) -> UInt64 {
        values.onHost.buffer.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1.bitPattern)) &* 0x100_0000_01B3 }
    }
}
