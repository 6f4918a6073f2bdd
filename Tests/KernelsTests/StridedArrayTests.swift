import DMDKernels
import Testing

struct StridedArrayTests {
    /// Arrays of random sizes in random layouts.
    private struct Layouts {
        private var draws: ArraySlice<Float>
        private(set) var sizes: [Int] = []

        init(seed: UInt64) {
            draws = numbers(100, seed: seed)[...]
            // Around the length of a vector, and too short for one.
            for _ in 0...below(3) { sizes.append([1, 2, 4, 9, 16, 17, 35][below(7)]) }
        }

        mutating func below(_ count: Int) -> Int { Int((draws.removeFirst() + 1) / 2 * Float(count)) }

        /// Its axes are in any order, and some have gaps or repeat one element.
        mutating func strides(repeats: Bool) -> Strides? {
            var order = Array(sizes.indices)
            for axis in order.indices { order.swapAt(axis, below(axis + 1)) }
            let (own, steps) = (sizes.map { repeats && below(4) == 0 ? 1 : $0 }, sizes.map { _ in 1 + below(5) / 4 })
            return sizes.indices.reduce(Strides(zip(own, steps).map(*), order: order)) {
                $0.sliced(axis: $1, from: steps[$1] - 1, count: own[$1], step: steps[$1])
            }.broadcast(to: sizes)
        }
    }

    @Test(
        "In any layouts, an update is that of a plain loop, and leaves the gaps of its target alone",
        arguments: [ElementFunction.identity, .multiply, .elu], [StridedArray.Update.replace, .add, .maximum])
    func plainLoop(function: ElementFunction, update: StridedArray.Update) throws {
        for seed in 1...60 as ClosedRange<UInt64> {
            var layouts = Layouts(seed: seed)
            let drawn = [update != .replace, true, true].map { layouts.strides(repeats: $0) }
            let strides = try drawn.map { try #require($0) }
            let places = strides.map(\.places)
            let values = (0..<3).map { numbers((places[$0].max() ?? 0) + 17, seed: 3 * seed + UInt64($0)) }
            var expected = values[0].map(Double.init)
            for (index, place) in places[0].enumerated() {
                let new = function(Double(values[1][places[1][index]]), Double(values[2][places[2][index]]))
                expected[place] =
                    update == .replace ? new : update == .add ? expected[place] + new : max(expected[place], new)
            }
            let memory = values.map { Activations($0) }
            defer { for array in memory { array.pointer.address.deallocate() } }
            let arrays = zip(memory, strides).map { StridedArray($0.pointer.floats, $1) }
            arrays[0].update(update, with: function, arrays[1], arrays[2])
            #expect(largestError(memory[0].values, expected) < 1e-5, "seed \(seed): \(strides)")
        }
    }
}
