import DMDDiffusion
import DMDTensors
import Testing

/// Points of two independent normal numbers, whose scores are known, as their own features.
struct FeatureMatchingTests {
    private struct Identity: FrozenFeatures {
        let layers = [FeatureLayer(places: 1, width: 2, hasOneUnit: false)]
        func callAsFunction(_ examples: Variable, chances: [Int]) -> [Variable] { [examples] }
    }

    private typealias Normal = (mean: Float, deviation: Float)
    private static let batch = 4000, steps = 20

    private func points(_ normals: [Normal], seed: UInt64, step: Int) -> Tensor {
        let unit = RandomStream(seed: seed, purpose: .checkNoise).normal(
            Shape(Self.batch, 2), step: step, firstSample: 0)
        return Tensor(
            unit.elements.enumerated().map { normals[$0 % 2].mean + normals[$0 % 2].deviation * $1 }, unit.shape)
    }

    private func unknown(_ count: Int) -> Condition { Condition(labels: Array(repeating: nil, count: count)) }

    /// The loss after some steps, with a microbatch for each trained call. Real examples after the first four batches are not numbers.
    private func matching(real: [Normal], calls: [[Normal]], untrainedCalls: Int = 0) -> FeatureMatching {
        var settings = DistillationConfiguration()
        (settings.batch, settings.microbatches, settings.featureShare) = (Self.batch * calls.count, calls.count, 1)
        (settings.studentSigmas, settings.featureExamples) = (calls.map { _ in 1 }, 3 * settings.batch)
        settings.studentSigmas += Array(repeating: 1, count: untrainedCalls)
        settings.trainedCalls = untrainedCalls > 0 ? .last : .all
        let matching = FeatureMatching(Identity(), settings, seed: 1)
        for step in 0..<Self.steps {
            let changes = calls.enumerated().map { call, normals in
                let change = Tensor(repeating: 0, matching.moments.values.shape)
                matching.propose(
                    change, generated: [points(normals, seed: 1, step: step)], call: untrainedCalls + call,
                    realExamples: points(step < 4 ? real : [(.nan, 1), (.nan, 1)], seed: 2, step: step),
                    unknown(Self.batch), step: step,
                    firstSample: 0)
                return change.elements
            }
            for change in changes {
                for index in change.indices {
                    matching.moments.values.pointer[index] += change[index] / Float(calls.count)
                }
            }
        }
        return matching
    }

    @Test("The gradient is the difference of the two scores, in any units", arguments: [1, 1e-6, 1e6] as [Float])
    func scores(unit: Float) {
        let loss = matching(real: [(0, 1), (1000 * unit, unit)], calls: [[(1, 1), (1000 * unit, 2 * unit)]])
        let found = loss.match(
            Tensor([0.5, 1002 * unit], Shape(1, 2)), unknown(1), call: 0, step: Self.steps, firstSample: 0)
        // (0.5 - 0) - (0.5 - 1) and 2 - 2 / 4, each over two features. The ridge takes a few percent.
        let slope = found.slope.elements
        #expect(abs(slope[0] - 0.5) < 0.06 && abs(slope[1] * unit - 0.75) < 0.06, "\(slope)")
        // The mean of 1 and (4 + 1/4 - 2) / 2.
        #expect(abs(found.divergence - 1.0625) < 0.1)
    }

    @Test("A student that ignores its condition is pulled towards the examples of each", arguments: [true, false])
    func conditions(areClasses: Bool) {
        var settings = DistillationConfiguration()
        (settings.batch, settings.microbatches, settings.featureShare) = (Self.batch, 1, 1)
        let loss = FeatureMatching(
            Identity(), settings, classes: areClasses ? 2 : 0, numberCount: areClasses ? 0 : 1, seed: 1)
        func condition(_ sides: [Int]) -> Condition {
            Condition(labels: sides, numbers: sides.map { areClasses ? [] : [Float($0)] })
        }
        /// Points around (-1, 0) or (1, 0).
        func clusters(_ sides: [Int], seed: UInt64, step: Int) -> Tensor {
            let noise = points([(0, 1), (0, 1)], seed: seed, step: step)
            return Tensor(zip(noise.elements, sides.flatMap { [Float(2 * $0 - 1), 0] }).map(+), noise.shape)
        }
        let (asked, drawn) = ((0..<Self.batch).map { $0 % 2 }, (0..<Self.batch).map { $0 / 2 % 2 })
        for step in 0..<Self.steps {
            let change = Tensor(repeating: 0, loss.moments.values.shape)
            let rows = loss.rows(of: clusters(drawn, seed: 1, step: step), condition(asked), step: step, firstSample: 0)
            loss.propose(
                change, generated: rows, call: 0, realExamples: clusters(asked, seed: 2, step: step), condition(asked),
                step: step, firstSample: 0)
            for index in 0..<change.count { loss.moments.values.pointer[index] += change.pointer[index] }
        }
        let slope = loss.match(
            Tensor(repeating: 0, Shape(2, 2)), condition([0, 1]), call: 0, step: Self.steps, firstSample: 0
        ).slope.elements
        // The real score at 0 is ∓1, and the student's 0; over two features and two examples.
        #expect(zip(slope, [0.25, 0, -0.25, 0] as [Float]).allSatisfy { abs($0 - $1) < 0.05 }, "\(slope)")
    }

    @Test("A last call that is trained alone has the moments of a student with one call")
    func lastCall() {
        let slopes = [0, 3].map { untrained in
            matching(real: [(0, 1), (0, 1)], calls: [[(2, 1), (0, 2)]], untrainedCalls: untrained)
                .match(Tensor([1, 1], Shape(1, 2)), unknown(1), call: untrained, step: Self.steps, firstSample: 0)
                .slope.elements
        }
        #expect(slopes[0] == slopes[1] && slopes[0][0] > 0.9)
    }

    @Test("A call that draws the data is not corrected for the faults of another")
    func calls() {
        let real: [Normal] = [(0, 1), (0, 1)]
        let loss = matching(real: real, calls: [[(2, 1), (0, 1)], real])
        let slopes = [0, 1].map {
            loss.match(Tensor([1, 1], Shape(1, 2)), unknown(1), call: $0, step: Self.steps, firstSample: 0).slope
                .elements[0]
        }
        #expect(abs(slopes[0] - 1) < 0.08 && abs(slopes[1]) < 0.04, "\(slopes)")
    }
}
