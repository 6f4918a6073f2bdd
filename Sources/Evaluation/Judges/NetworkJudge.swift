package import DMDTensors

/// The judges that train a ``SmallNetwork``.
package enum NetworkJudge {
    /// Two hidden layers for standardised rows.
    static func scores(_ input: JudgeInput, seed: UInt64) -> [Float] {
        let network = SmallNetwork(widths: [input.width, 128, 128], seed: seed)
        return scores(input, network, batch: 128, epochs: input.width > 150 ? 10 : 30, seed: seed)
    }

    /// Convolutions for windows of this height, width and channels.
    static func scores(_ input: JudgeInput, window: [Int], seed: UInt64) -> [Float] {
        let network = SmallNetwork(widths: [32], window: window, seed: seed)
        return scores(input, network, batch: 32, epochs: window[0] == 1 ? 16 : 6, seed: seed)
    }

    /// The AUC for rows that only one kind of data has. Each half of the pairs is scored by a network that has learnt from the other.
    package static func auc(real: [[Float]], samples: [[Float]], seed: UInt64) -> Double {
        let pairs = RandomStream(seed: seed, purpose: .checkNoise).shuffled(
            zip(real, samples).map { [$0, $1] }, step: 0)
        let halves = [pairs[..<(pairs.count / 2)], pairs[(pairs.count / 2)...]].map { Array($0.joined()) }
        let areas = [0, 1].map {
            ROCArea(
                takingTurns: scores(JudgeInput(learnt: halves[$0], tested: halves[1 - $0]).standardised, seed: seed))
        }
        return (areas[0].value + areas[1].value) / 2
    }

    /// The sum of the logits after each third of the training. Early ones are better if the network learns its rows by heart.
    private static func scores(_ input: JudgeInput, _ network: SmallNetwork, batch: Int, epochs: Int, seed: UInt64)
        -> [Float]
    {
        let third = max(2, min(2000, epochs * input.learnt.count / (3 * batch)))
        let schedule = LearningRateSchedule(
            peak: 5e-3, warmupUpdates: 1 + third / 10, totalUpdates: 3 * third, decayFraction: 0.7)
        let choice = RandomStream(seed: seed, purpose: .dataOrder)
        var scores = input.tested.map { _ in Float(0) }
        for step in 0..<3 * third {
            // A sample stays beside the real example whose conditions it has.
            let rows = (0..<batch / 2).flatMap { place in
                let pair = choice.integer(in: 0...input.learnt.count / 2 - 1, step: step, sample: place)
                return input.learnt[2 * pair...2 * pair + 1]
            }
            network.learn(rows, labels: rows.indices.map { $0 % 2 }, learningRate: schedule.rate(update: step))
            if (step + 1).isMultiple(of: third) {
                scores = zip(scores, network.scores(input.tested, batch: batch)).map(+)
            }
        }
        return scores
    }
}

extension RandomStream {
    /// The elements in a random order, which depends only on the stream, the step and their number.
    package func shuffled<Element>(_ elements: [Element], step: Int) -> [Element] {
        let keys = elements.indices.map { integer(in: 0...Int.max - 1, step: step, sample: $0) }
        return elements.indices.sorted { keys[$0] < keys[$1] }.map { elements[$0] }
    }
}
