import DMDArrays
import DMDTraining
import Testing
import dmd2_worker

struct DataCheckTests {
    private func labels(_ labels: [Int], classes: Int = 3, isConditional: Bool = true) -> Finding {
        DataCheck.labels(labels, classes: classes, isConditional: isConditional)
    }

    @Test("Labels pass if all are classes and none is rare")
    func sound() {
        let finding = labels([0, 1, 2, 2, 1, 0, 0])
        #expect(finding == Finding(.ok, "labels", "7 images, labels 0 to 2, 2 to 3 images each"))
    }

    @Test("A label outside the classes fails, and the finding names its image", arguments: [3, -1])
    func outside(label: Int) {
        let finding = labels([0, 1, 2, label])
        #expect(finding.outcome == .failed)
        #expect(finding.measured == "image 4 has label \(label), not one of 0 to 2")
    }

    @Test("A class without an image fails, but is only a warning if the network reads no labels")
    func emptyClass() {
        #expect(labels([0, 2, 2]).outcome == .failed)
        #expect(labels([0, 2, 2]).measured.hasSuffix("labels without images: 1"))
        #expect(labels([0, 0], classes: 4).measured.hasSuffix("labels without images: 1 and 2 more"))
        #expect(labels([0, 2, 2], isConditional: false).outcome == .warning)
    }

    @Test("A class with less than a tenth of its share is a warning")
    func rare() {
        // An even share of 60 images is 20: a tenth of it is 2.
        let others = (0..<58).map { 1 + $0 % 2 }
        #expect(labels([0, 0] + others).outcome == .ok)
        #expect(labels([0] + others + [1]).outcome == .warning)
    }

    private func pixels(_ pixels: [Float], isBounded: Bool = true, sigmaData: Double = 0.5) -> Finding {
        DataCheck.pixels(pixels, isBounded: isBounded, sigmaData: sigmaData)
    }

    @Test("Pixels within -1 to 1 pass, with the mean and deviation that were computed by hand")
    func range() {
        // The mean of 0.5, 0.5, -0.5, -0.5 is 0. Each value is 0.5 away from it, so the standard deviation is 0.5.
        let finding = pixels([0.5, 0.5, -0.5, -0.5])
        #expect(finding.outcome == .ok)
        #expect(
            finding.measured == "-0.500 to 0.500, mean 0, standard deviation 0.500, network.sigmaData 0.500")
    }

    @Test("Pixels outside -1 to 1, not numbers, or all the same fail; points may lie anywhere")
    func faults() {
        #expect(pixels([0, 1.01]).outcome == .failed)
        #expect(pixels([-255, 255]).outcome == .failed)
        #expect(pixels([-2, 2], isBounded: false, sigmaData: 2).outcome == .ok)
        #expect(pixels([0, .nan, 1]).measured == "value 2 of 3 is nan")
        #expect(pixels([0, .infinity], isBounded: false).outcome == .failed)
        #expect(pixels([0.3, 0.3, 0.3]).outcome == .failed)
    }

    @Test("A deviation that differs from the network's by more than a factor of two is a warning")
    func deviation() {
        #expect(pixels([1, -1], sigmaData: 0.51).outcome == .ok)
        #expect(pixels([1, -1], sigmaData: 0.49).outcome == .warning)
        #expect(pixels([0.1, -0.1], sigmaData: 0.5).outcome == .warning)
    }

    @Test("Arrays with values of many magnitudes need a logarithm")
    func arrays() {
        func outcome(_ sample: [Double], isLinear: Bool = true) -> Finding.Outcome {
            DataCheck.arrays("10 examples", sample: sample, isLinear: isLinear).outcome
        }
        let energies: [Double] = [0, 1, 2, 3, 5000]
        #expect(outcome(energies) == .warning)
        #expect(outcome(energies, isLinear: false) == .ok)
        #expect(outcome([0, 1, 2, 3, 50]) == .ok && outcome([-1, 1, 5000]) == .ok && outcome([]) == .ok)
    }
}
