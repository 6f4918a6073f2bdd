package import DMDCommunication
package import DMDCoordination
import DMDKernels
package import DMDTensors

/// The time of an update between the ranks, if nothing hides it: gradients go to their owners, and weights come back. The rank
/// with the most partial sums takes its real steps on a ``SimulatedLink``.
package struct ReductionForecast: Sendable {
    package private(set) var seconds = 0.0

    /// A sum of `mode` over `ranks` that share `microbatches`. `rounding` is that of the weights that come back.
    package init(
        _ mode: ReductionMode, of layout: ParameterLayout, rounding: WeightRounding? = nil, microbatches: Int,
        ranks: Int, _ connection: Interconnect
    ) {
        let (tree, clock) = (MicrobatchTree(microbatchCount: microbatches, rankCount: ranks), VirtualClock())
        guard ranks > 1, let rank = (0..<ranks).max(by: { tree.subtrees(of: $0).count < tree.subtrees(of: $1).count })
        else { return }
        let bytesPerSecond = connection.memoryBytesPerSecond / Double(min(ranks, connection.ranksPerNode))
        // A simulated link does not fail.
        _ = try? DryRun.calls {
            let weights = NetworkWeights(layout, precision: rounding == nil ? .float32 : .bfloat16)
            weights.device = nil
            let optimizer = NetworkOptimizer(
                weights, AdamWConfiguration(), keepsAverage: false,
                owner: mode == .stable ? Owner(rank: rank, of: ranks) : nil)
            let reduction = GradientReduction(
                mode, of: [SummedNetwork(optimizer, rankCount: ranks, metricCount: 0)], microbatchCount: microbatches,
                link: SimulatedLink(rank: rank, of: ranks, connection, clock: clock))
            try reduction.sum(0, { _, _ in [] }, then: { _ in })
            if optimizer.isShared { reduction.gather(ParameterValues(weights.values), of: 0, rounding: rounding) }
            try KernelCall.observing(
                { clock.seconds += Double($0.byteCount) / bytesPerSecond }, { try reduction.agenda.finish() })
        }
        seconds = clock.seconds
    }
}
