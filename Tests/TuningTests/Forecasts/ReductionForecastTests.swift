import DMDCommunication
import DMDCoordination
import DMDForecasts
import DMDTensors
import DMDTraining
import Testing

/// Times worked out by hand: a link of 1 GB/s with 10 us, memory of 12 GB/s, a vector of 3 million floats (12 MB).
struct ReductionForecastTests {
    /// Sixty tensors of one size, so that two to five ranks have equal parts, in one bucket, or two ranks in two.
    private static let layout: ParameterLayout = {
        var layout = ParameterLayout()
        for index in 0..<60 { _ = layout.add("\(index)", [500, 100], .zeros) }
        return layout
    }()

    private func seconds(
        _ mode: ReductionMode, microbatches: Int, ranks: Int, ranksPerNode: Int, isRounded: Bool = false
    ) -> Double {
        ReductionForecast(
            mode, of: Self.layout, rounding: isRounded ? WeightRounding(Self.layout) : nil, microbatches: microbatches,
            ranks: ranks,
            Interconnect(
                ranksPerNode: ranksPerNode, linkBytesPerSecond: 1e9, latencySeconds: 1e-5, memoryBytesPerSecond: 12e9)
        ).seconds
    }

    /// The figures by hand leave out the few bytes of the norm.
    private func expect(_ value: Double, _ expected: Double) {
        #expect(abs(value - expected) < 2e-6, "\(value), by hand \(expected)")
    }

    @Test("One rank sends nothing")
    func alone() {
        expect(seconds(.stable, microbatches: 4, ranks: 1, ranksPerNode: 1), 0)
    }

    @Test("With two machines, half of the vector is sent, added and sent back")
    func twoMachines() {
        // Five exchanges of two latencies. 6 MB each way at 1 GB/s; one addition of 6 MB moves 18 MB, of which the
        // first bucket's half is hidden. The norm reads 6 MB.
        expect(seconds(.stable, microbatches: 2, ranks: 2, ranksPerNode: 1), 100e-6 + 12e-3 + 15e6 / 12e9)
        expect(seconds(.fast, microbatches: 2, ranks: 2, ranksPerNode: 1), 50e-6 + 12e-3 + 18e6 / 12e9)
        // Half the bytes come back, and 6 MB are widened to 12.
        expect(
            seconds(.stable, microbatches: 2, ranks: 2, ranksPerNode: 1, isRounded: true), 100e-6 + 9e-3 + 33e6 / 12e9)
    }

    @Test("Between two ranks of one machine, every byte crosses the memory four times")
    func oneMachine() {
        expect(
            seconds(.stable, microbatches: 2, ranks: 2, ranksPerNode: 2), 50e-6 + (2 * 4 * 12e6 + 36e6 + 12e6) / 12e9)
    }

    @Test("A second rank on each machine adds nothing to what its link carries")
    func twoRanksEach() {
        // Six exchanges of three latencies. A machine adds its ranks' 12 MB, and then 6 MB of the other.
        expect(
            seconds(.stable, microbatches: 4, ranks: 4, ranksPerNode: 2),
            180e-6 + 12e-3 + (2 * 4 * 12e6 + 3 * 18e6 + 6e6) / 12e9)
    }

    @Test("A rank with two subtrees sends twice as much")
    func fiveRanksOfEight() {
        // Rank 1 has microbatches 1 and 2. They are not siblings, so it has 2 sums. A part is 2.4 MB. The subtrees of
        // all ranks are 0 | 1, 2 | 3 | 4, 5 as one | 6, 7 as one. So there are 6 sums, and 5 additions of 2.4 MB.
        expect(
            seconds(.stable, microbatches: 8, ranks: 5, ranksPerNode: 1),
            120e-6 + 2 * 4 * 2.4e-3 + (5 * 3 + 1) * 2.4e6 / 12e9 + 4 * 2.4e-3)
    }
}
