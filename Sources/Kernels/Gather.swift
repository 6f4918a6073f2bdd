import DMDDevices

/// Each element of a sample's result is the sum of some elements of the sample. Its gradient is such a sum again.
package struct Gather: Sendable {
    /// The elements of a sample, and of its result.
    package let sourceCount: Int, count: Int
    /// The neighbouring numbers that make an element.
    package let width: Int
    /// The most terms in a sum.
    private let termCount: Int
    /// `[termCount, count]`. A shorter sum has `sourceCount` for its missing terms.
    private let places: [Int32]

    /// `terms` has the places that each element of the result adds up.
    ///
    /// Traps: if there is no such place.
    package init(_ terms: [[Int]], of sourceCount: Int, width: Int = 1) {
        precondition(
            terms.joined().allSatisfy { (0..<sourceCount).contains($0) }, "Gather: a place outside 0..<\(sourceCount)")
        (self.sourceCount, count, self.width) = (sourceCount, terms.count, width)
        termCount = terms.reduce(1) { max($0, $1.count) }
        places = (0..<termCount).flatMap { term in terms.map { Int32(term < $0.count ? $0[term] : sourceCount) } }
    }

    /// Shapes: `x` `[samples, sourceCount, width]`, `result` `[samples, count, width]`, of one type.
    package func callAsFunction(_ x: ActivationPointer, into result: ActivationPointer, samples: Int) {
        func run<Element: VectorElement>(_ type: Element.Type, _ places: UnsafeBufferPointer<Int32>) {
            let (x, result) = (UnsafePointer(x.elements(type)), result.elements(type))
            ThreadPool.forEach(samples, serial: samples * places.count < 16_384, scratchCount: sourceCount + 1) {
                sample, source in
                for index in 0..<sourceCount { source[index] = x[sample &* sourceCount &+ index].float }
                source[sourceCount] = 0
                let target = result + sample * count
                if termCount == 1 {
                    for index in 0..<count { target[index] = Element(source[Int(places[index])]) }
                    return
                }
                for index in 0..<count {
                    var sum: Float = 0
                    for term in 0..<termCount { sum += source[Int(places[term &* count &+ index])] }
                    target[index] = Element(sum)
                }
            }
        }
        func runWide<Element: VectorElement>(_ type: Element.Type, _ places: UnsafeBufferPointer<Int32>) {
            let (x, result) = (UnsafePointer(x.elements(type)), result.elements(type))
            ThreadPool.forEach(samples, serial: samples * places.count * width < 16_384) { sample in
                let (source, target) = (x + sample * sourceCount * width, result + sample * count * width)
                for index in 0..<count {
                    Chunk.forEach(width) { offset, lanes in
                        var sum = Lanes.zero
                        for term in 0..<termCount {
                            let place = Int(places[term &* count &+ index])
                            if place < sourceCount { sum += Chunk.load(source + place &* width + offset, lanes) }
                        }
                        Chunk.store(sum, target + index &* width + offset, lanes)
                    }
                }
            }
        }
        kernel(.gather, byteCount: samples * (sourceCount + places.count) * width * 4) { memory in
            var source = memory.readFloats(x, [samples, sourceCount * width])
            if places.contains(Int32(sourceCount)) {
                source = memory.module.concatenate(
                    [source, memory.module.constant(0, ArrayType([samples, width]))], axis: 1)
            }
            let terms = source.gather(columns: places.flatMap { Int32(width) * $0..<Int32(width) * ($0 + 1) })
            memory.write(
                termCount == 1 ? terms : terms.reshape([samples, termCount, count * width]).reduce(.add, over: [1]),
                to: result)
        } computed: {
            places.withUnsafeBufferPointer { places in
                x.type.withElements { width == 1 ? run($0, places) : runWide($0, places) }
            }
        }
    }
}
