import DMDKernels

/// What updates the weight matrices. All other weights are always AdamW's.
package enum MatrixOptimizer: String, Sendable, CaseIterable {
    case adamW, muon
}

/// The constants of an AdamW optimiser (Loshchilov and Hutter 2019).
package struct AdamWConfiguration: Sendable, Equatable {
    /// Muon's momentum is `beta1`.
    package var matrices = MatrixOptimizer.adamW
    /// Decay rates of the two moments.
    package var beta1: Float = 0.9
    package var beta2: Float = 0.999
    /// Added to the root of the second moment.
    package var epsilon: Float = 1e-8
    /// Decoupled weight decay per unit of learning rate.
    package var weightDecay: Float = 0.01
    /// A gradient with a larger norm is scaled down to this norm.
    package var maxGradientNorm: Float = 10
    /// True for running statistics. An update then adds the batch's mean "gradient" to the weights, and no other constant counts.
    package var addsGradient = false

    package init() {}
}

/// Updates the weights of a network. It holds the moments, the moving averages, and the number of updates done.
///
/// Ranks may share it. Then each holds and updates only what it owns, and must get the other weights from their owners.
package final class NetworkOptimizer {
    package let weights: NetworkWeights
    package let configuration: AdamWConfiguration
    package let ownership: Ownership
    /// This rank's parts, and the ranges that AdamW changes.
    private let parts, trainedRanges: [Range<Int>]
    /// Those of this rank's parts.
    private let muonBlocks: [Muon.Block]
    /// Nil if `weights` are exact.
    package let rounding: WeightRounding?
    /// `weights` as a vector, and the exact weights. Without rounding they are the same.
    package let computed: OwnedValues, master: OwnedValues
    package let firstMoment: OwnedValues, secondMoment: OwnedValues
    /// The moving average of the weights, which is the network to use in the end; nil if none is kept.
    package let average: OwnedValues?
    /// A second average, and the share of it that is kept at an update.
    package let furtherAverage: (decay: Double, values: OwnedValues)?
    /// The updates done so far.
    package var updateCount = 0

    /// Averages start at the weights. Without an `owner`, it holds everything.
    ///
    /// Traps: if a network on a device has an owner.
    package init(
        _ weights: NetworkWeights, _ configuration: AdamWConfiguration, keepsAverage: Bool,
        furtherDecay: Double? = nil, owner: Owner? = nil
    ) {
        precondition(owner == nil || weights.device == nil, "NetworkOptimizer: a device holds whole vectors")
        let usesMuon = configuration.matrices == .muon
        (self.weights, self.configuration) = (weights, configuration)
        let ownership = Ownership(
            weights.layout, rankCount: owner?.rankCount ?? 1,
            partLength: owner?.partLength ?? Ownership.usualPartLength,
            keepsMuonBlocks: usesMuon)
        let parts = ownership.parts(of: owner?.rank ?? 0)
        func zeros() -> OwnedValues { OwnedValues(like: weights, parts: ownership.rankCount > 1 ? parts : nil) }
        func copy() -> OwnedValues {
            let copy = zeros()
            copy.copy(from: weights.parameters)
            return copy
        }
        let blocks = usesMuon ? weights.layout.entries.flatMap(Muon.blocks) : []
        (self.ownership, self.parts) = (ownership, parts)
        trainedRanges = RangeSet(weights.layout.trainedRanges).subtracting(RangeSet(blocks.map(\.elements))).ranges.map(
            \.self)
        muonBlocks = blocks.filter { parts.contains(where: $0.elements.overlaps) }
        // Adapters are small.
        let rounds = owner?.roundedPrecision == weights.precision && weights.adapted == nil
        rounding = rounds ? WeightRounding(weights.layout) : nil
        computed = OwnedValues(weights)
        master = rounds ? zeros() : computed
        (firstMoment, secondMoment, average) = (zeros(), zeros(), keepsAverage ? copy() : nil)
        furtherAverage = furtherDecay.map { ($0, copy()) }
        takeOverWeights()
    }

    /// Another vector of which this rank holds the same parts. It starts as the average, or as the weights.
    package func newVector() -> OwnedValues {
        let vector = OwnedValues(like: weights, parts: isShared ? parts : nil)
        vector.copy(from: average ?? master)
        return vector
    }

    /// True if other ranks hold parts of it.
    package var isShared: Bool { ownership.rankCount > 1 }

    /// Goes on from the exact weights that somebody has written to `weights`.
    package func takeOverWeights() {
        guard let rounding else { return }
        master.copy(from: weights.parameters)
        rounding.round(0..<weights.layout.elementCount, of: computed, into: computed)
        computed.hasChangedOnHost()
    }

    /// Clips the gradient by its norm, takes one step and moves the averages. Only trained weights change. Returns
    /// the norm before clipping.
    ///
    /// `gradient` is the sum over microbatches, flat in the weights' layout. `scale` turns the sum into the mean.
    /// `averageKeep` is the share of the moving average that is kept. A shared optimiser reads only its own parts of the
    /// gradient, and needs the `sumOfSquares` of all.
    ///
    /// Formula of the clipping: g * min(1, max norm / (|g| + 1e-6)), as in PyTorch.
    package func update(
        gradient: ParameterValues, sumOfSquares: Double? = nil, scale: Float, learningRate: Float, averageKeep: Float
    ) -> Float {
        precondition(sumOfSquares != nil || !isShared, "NetworkOptimizer.update: a part has no norm")
        // A device has no Muon, so its vectors come to the host for the update.
        let arithmetic = configuration.matrices == .muon ? HostArithmetic() : weights.arithmetic
        let squares =
            sumOfSquares
            ?? ownership.total(ofPieces: [arithmetic.sumsOfSquares(of: gradient, in: ownership.pieces(of: 0))])
        let norm = Float(squares.squareRoot()) * abs(scale)
        let clip = min(1, configuration.maxGradientNorm / (norm + 1e-6))
        updateCount += 1
        if configuration.addsGradient {
            precondition(!isShared, "NetworkOptimizer: each rank holds all of its statistics")
            let change = DMDTensors.scale(Variable(gradient.onHost), by: scale).value
            weights.update { values in
                withExtendedLifetime(change) {
                    Elementwise.add(values.pointer, $0.pointer, into: values.pointer, count: values.count)
                }
            }
            return norm
        }
        let step = OptimizerStep.AdamW(
            learningRate: learningRate, beta1: configuration.beta1, beta2: configuration.beta2,
            epsilon: configuration.epsilon, weightDecay: configuration.weightDecay, gradientScale: scale * clip,
            update: updateCount)
        for block in muonBlocks {
            let elements = block.elements
            Muon.update(
                block, weights: master[elements].onHost, gradient: gradient[elements].onHost,
                momentum: firstMoment[elements].onHost, step)
            if let average { arithmetic.move(average[elements], towards: master[elements], keep: averageKeep) }
        }
        for part in parts {
            let trained = trainedRanges.filter(part.overlaps).map { $0.clamped(to: part) }
            arithmetic.adamW(
                master[part], gradient: gradient[part], firstMoment: firstMoment[part],
                secondMoment: secondMoment[part],
                average: average?[part], averageKeep: averageKeep,
                in: trained.map { $0.lowerBound - part.lowerBound..<$0.upperBound - part.lowerBound }, step)
            if let (decay, values) = furtherAverage {
                arithmetic.move(values[part], towards: master[part], keep: Float(decay))
            }
            rounding?.round(part, of: master, into: computed)
        }
        for values in [computed, master, average, furtherAverage?.values] { values?.whole?.removePackedForms() }
        return norm
    }

    /// The same with a gradient in the host's memory, `[layout.elementCount]`.
    package func update(
        gradient: UnsafePointer<Float>, scale: Float, learningRate: Float, averageKeep: Float
    ) -> Float {
        let count = weights.layout.elementCount
        let memory = Storage(borrowing: UnsafeMutablePointer(mutating: gradient), capacity: count)
        return update(
            gradient: ParameterValues(Tensor(memory, offset: 0, shape: Shape(count))), scale: scale,
            learningRate: learningRate, averageKeep: averageKeep)
    }
}

/// The learning rate by a network's own updates: linear warm-up, constant, linear decay to zero over the last part.
package struct LearningRateSchedule: Sendable, Equatable {
    /// The rate between warm-up and decay.
    package let peak: Float
    /// The updates of the warm-up, of the whole run, and of the decay at its end.
    package let warmupUpdates: Int, totalUpdates: Int, decayUpdates: Int

    package init(peak: Float, warmupUpdates: Int, totalUpdates: Int, decayFraction: Float) {
        (self.peak, self.warmupUpdates, self.totalUpdates) = (peak, warmupUpdates, totalUpdates)
        decayUpdates = Int(Float(totalUpdates) * decayFraction)
    }

    /// The rate of update `update`, counted from 0. Updates past the total get the last one's.
    package func rate(update: Int) -> Float { rate(update: update, decayUpdate: update) }

    /// The rate if warm-up and decay count different updates, each from 0. `totalUpdates` then belongs to the decay.
    package func rate(update: Int, decayUpdate: Int) -> Float {
        var factor: Float = 1
        if update < warmupUpdates { factor = Float(update + 1) / Float(warmupUpdates) }
        if decayUpdates > 0 {
            let left = max(1, totalUpdates - decayUpdate)
            factor = min(factor, Float(left) / Float(decayUpdates))
        }
        return peak * factor
    }
}
