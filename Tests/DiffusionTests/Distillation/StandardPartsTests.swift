import DMDTensors
import Testing

@testable import DMDDiffusion

struct StandardPartsTests {
    /// A part has one observable, whose mean and deviation grow with the size in the condition.
    private struct Growing: PartObservables {
        let partCount = 1, givenCount = 1

        func observeParts(_ example: [Float], numbers: [Float]) -> Observation {
            let size = numbers[0]
            return Observation([size * (3 + example[0]), size]) { [size * $0[0]] }
        }
    }

    @Test("Parts of every size have the mean 0 and the deviation 1, and the gradient has the same unit")
    func units() {
        let count = 6000
        let examples = RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(count, 1), step: 0, firstSample: 0)
        let condition = Condition(
            labels: Array(repeating: nil, count: count), numbers: (0..<count).map { [Float(1 + $0 % 3)] })
        let parts = StandardParts(Growing(), examples: examples, condition)
        let tape = Tape()
        let input = tape.input(examples)
        let rows = parts(input, condition, choose: { range, _ in range.lowerBound }) {
            Variable(Tensor(repeating: 0, $0))
        }
        let values = rows.value.elements
        tape.backward([(rows, Tensor(repeating: 1, rows.shape))])
        #expect(examples.elements.enumerated().allSatisfy { abs(values[$0 * parts.channelCount] - $1) < 0.25 })
        #expect(abs(values[1] + 1.22) < 0.01, "the size keeps one unit")
        #expect(input.slot?.gradient?.elements.allSatisfy { abs($0 - 1) < 0.06 } == true)
    }
}
