import DMDTensors
import Testing

@testable import DMDDiffusion

struct CoverageTests {
    @Test("The energy distance has the value and the gradient of its definition")
    func definition() {
        // Between the sets: 5, 4, 3 and 0 apart; the last is counted as 0.01. Within: 3.
        let loss = energyDistance(Tensor([0, 0, 3, 0], Shape(2, 2)), to: Tensor([3, 4, 3, 0], Shape(2, 2)))
        #expect(abs(loss.loss - (2 * 12.01 / 4 - 3)) < 1e-4)
        let expected: [Float] = [(-0.6 - 1) / 2 + 1, -0.8 / 2, -1, -1.0 / 2]
        #expect(zip(loss.gradient.elements, expected).allSatisfy { abs($0 - $1) < 1e-4 }, "\(loss.gradient.elements)")
    }

    @Test("A share gives a gradient its part of the matching gradient, whatever its own size")
    func shares() {
        var configuration = DistillationConfiguration()
        #expect(GradientShares(configuration).losses.isEmpty)
        (configuration.ganWeight, configuration.ganShare) = (.byShare, 0.5)
        var shares = GradientShares(configuration)
        #expect(shares.weight(of: .gan, among: [.matching: 2, .gan: 100]) == 0.01)
        #expect(shares.weight(of: .matching, among: [.matching: 2, .gan: 100]) == nil)
        shares.note(4, of: .matching)
        shares.note(10, of: .gan)
        #expect(shares.weight(of: .gan, among: [.matching: 2, .gan: 12]) == 0.2)
        #expect(shares.weight(of: .gan, among: [.matching: 2, .gan: 100]) == 0.04, "a leap does not wait for the mean")
    }

    @Test("The discriminator on observables gets its whole share only once it has found something")
    func earnedShare() {
        var configuration = DistillationConfiguration()
        configuration.observableShare = 3
        let (shares, loss) = (GradientShares(configuration), FurtherLossKind.observables.name)
        let norms: [StudentLoss: Float] = [.matching: 2, loss: 4]
        var record = DiscriminatorRecord()
        #expect(shares.weight(of: loss, among: norms, strength: record.strength) == 0.25)
        for _ in 0..<100 { record.note([loss.metric: 0.8]) }
        #expect(shares.weight(of: loss, among: norms, strength: record.strength) == 1.5)
    }
}
