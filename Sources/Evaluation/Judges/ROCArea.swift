/// The area under the ROC curve: the probability that a positive has a higher score than a negative.
package struct ROCArea {
    package let value: Double

    package init(negatives: [Float], positives: [Float]) {
        let (negatives, positives) = (negatives.sorted(), positives.sorted())
        var (below, notAbove, sum) = (0, 0, 0.0)
        for score in positives {
            while below < negatives.count && negatives[below] < score { below += 1 }
            while notAbove < negatives.count && negatives[notAbove] <= score { notAbove += 1 }
            // Equal scores count half.
            sum += Double(below + notAbove) / 2
        }
        value = sum / (Double(positives.count) * Double(negatives.count))
    }

    /// For the scores of a ``JudgeInput``, in which real examples and samples take turns.
    init(takingTurns scores: [Float]) {
        let sides = [0, 1].map { stride(from: $0, to: scores.count, by: 2).map { scores[$0] } }
        self.init(negatives: sides[0], positives: sides[1])
    }

    /// Formula: Hanley and McNeil 1982, equation 2.
    static func variance(of area: Double, _ positives: Int, _ negatives: Int) -> Double {
        let (m, n, square) = (Double(positives), Double(negatives), area * area)
        let terms: [Double] = [
            area * (1 - area), (m - 1) * (area / (2 - area) - square), (n - 1) * (2 * square / (1 + area) - square),
        ]
        return max(0, terms.reduce(0, +)) / (m * n)
    }
}
