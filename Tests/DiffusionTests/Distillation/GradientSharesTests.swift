import DMDTensors
import Testing

@testable import DMDDiffusion

struct GradientSharesTests {
    @Test("The energy distance has the value of its definition")
    func definition() {
        // Between the sets: 5, 4, 3 and 0 apart. Within: 3.
        let loss = energyDistance(Tensor([0, 0, 3, 0], Shape(2, 2)), to: Tensor([3, 4, 3, 0], Shape(2, 2)))
        #expect(abs(loss - (2 * 12 / 4 - 3)) < 1e-4)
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

    @Test(
        "The GAN loss has one discriminator, which gets its share",
        arguments: DistillationConfiguration.DiscriminatorKind.allCases)
    func oneDiscriminator(kind: DistillationConfiguration.DiscriminatorKind) {
        var configuration = DistillationConfiguration()
        (configuration.discriminator, configuration.ganWeight) = (kind, .byShare)
        #expect(
            GradientShares(configuration).losses.map(\.name) == ["matching", kind == .data ? "discriminator" : "gan"])
        #expect(configuration.usesHead == configuration.furtherLosses.isEmpty)
    }
}
