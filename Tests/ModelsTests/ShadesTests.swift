import DMDModels
import DMDTensors
import Testing

struct ShadesTests {
    private let masked = Shades([(-1)...(-1), 0.05...1])

    @Test("The ranges lie side by side from -1 to 1, and a shade comes back from its number")
    func wayBack() {
        let shades = Tensor([-1, 0.05, 0.525, 1], Shape(1, 4))
        let numbers = masked.numbers(of: shades)
        #expect(zip(numbers.elements, [-1, -0.9, 0.05, 1]).allSatisfy { abs($0 - $1) < 1e-6 })
        let back = numbers.elements.map(masked.shade)
        #expect(zip(back, shades.elements).allSatisfy { abs($0 - $1) < 1e-6 })
    }

    @Test("A number goes to the nearest range, and has a slope only within one")
    func nearestRange() {
        let tape = Tape()
        let numbers = tape.input(Tensor([-3, -0.96, -0.94, 0.05, 2, .infinity], Shape(1, 6)))
        let pictures = masked.pictures(of: numbers)
        tape.backward([(pictures, Tensor(repeating: 1, Shape(1, 6)))])
        #expect(pictures.value.elements == [-1, -1, 0.05, 0.525, 1, .infinity])
        #expect(numbers.slot?.gradient?.elements == [0, 0, 0, 0.5, 0, 0])
    }

    @Test(
        "A mask is a frequent shade at either end, with a wide gap beside it",
        arguments: [
            ([0, 0], 100...200, 1, [0...0, 100...255]), ([255, 255], 10...150, 1, [0...150, 255...255]),
            ([0, 0, 255, 255], 100...200, 1, [0...0, 100...200, 255...255]),
            // Too rare, too near, few shades, and only two.
            ([0], 50...250, 1, [0...255]), ([0, 0], 20...120, 1, [0...255]), ([0, 255], 51...204, 51, [0...255]),
            ([0, 0], 255...255, 1, [0...255]),
        ] as [([Double], ClosedRange<Int>, Int, [ClosedRange<Double>])])
    func survey(ends: [Double], others: ClosedRange<Int>, step: Int, expected: [ClosedRange<Double>]) {
        var survey = Shades.Survey()
        let inner = stride(from: others.lowerBound, through: others.upperBound, by: step).map(Double.init)
        for shade in inner.reversed() + ends { survey.add(shade) }
        #expect(survey.ranges(within: 0...255) == expected)
    }

    @Test(
        "Ranges that do not ascend from -1 to 1 are refused",
        arguments: [[[0]], [[0.5, 0]], [[0, 1], [-1, -1]], [[0, 255]], [[-1, -1], [1, 1]]] as [[[Double]]])
    func refusals(shades: [[Double]]) {
        var network = NetworkConfiguration(backbone: .grid, attentionResolutions: [])
        network.shades = shades
        #expect(network.faults.map(\.key) == ["network.shades"])
    }
}
