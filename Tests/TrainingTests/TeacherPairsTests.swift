import DMDDiffusion
import DMDTensors
import DMDTraining
import Testing

struct TeacherPairsTests {
    private static let shape = [1, 2, 1]
    /// Image i holds i.
    private let pairs = TeacherPairs(images(plus: 0), calls: 1, seed: 5, condition: labels)

    private static func labels(_ pairs: [Int]) -> Condition { Condition(labels: pairs.map { $0 % 3 }) }

    private static func images(plus offset: Float) -> Tensor {
        Tensor((0..<7).flatMap { [Float($0) + offset, Float($0) + offset] }, Shape([7] + shape))
    }

    @Test("A drawn pair has the noise, the image and the label of the same pair")
    func together() throws {
        let drawn = try pairs.draw(64, seed: 9, step: 2, firstSample: 0)
        var seen: Set<Int> = []
        for n in 0..<64 {
            let pair = Int(drawn.images.samples(n..<n + 1).elements[0])
            let noise = TeacherPairs.noise(0..<7, shape: Self.shape, seed: 5).samples(pair..<pair + 1)
            #expect(drawn.noise.samples(n..<n + 1).elements == noise.elements)
            #expect(drawn.condition.labels[n] == pair % 3)
            seen.insert(pair)
        }
        // 64 draws miss a given one of seven with probability 5e-5.
        #expect(seen == Set(0..<7))
    }

    @Test("For a later call, a pair has the teacher's state at that call instead of noise")
    func laterCalls() throws {
        let joined = TeacherPairs.joined([Self.images(plus: 20), Self.images(plus: 10), Self.images(plus: 0)])
        let pairs = TeacherPairs(joined, calls: 3, seed: 5, condition: Self.labels)
        func draw(_ call: Int) throws -> NoiseSamplePairs {
            try pairs.draw(16, call: call, seed: 9, step: 2, firstSample: 0)
        }
        let first = try self.pairs.draw(16, seed: 9, step: 2, firstSample: 0)
        #expect(try draw(0).noise.elements == first.noise.elements)
        for call in 0..<3 { #expect(try draw(call).images.elements == first.images.elements) }
        #expect(try draw(1).noise.elements == first.images.elements.map { $0 + 20 })
        #expect(try draw(2).noise.elements == first.images.elements.map { $0 + 10 })
    }

    @Test("The draws of a batch are those of its microbatches, and each step has its own")
    func keyed() throws {
        let batch = try pairs.draw(8, seed: 9, step: 2, firstSample: 16)
        let parts = try [16, 20].map { try pairs.draw(4, seed: 9, step: 2, firstSample: $0) }
        #expect(batch.images.elements == parts.flatMap(\.images.elements))
        #expect(batch.noise.elements == parts.flatMap(\.noise.elements))
        #expect(try pairs.draw(8, seed: 9, step: 3, firstSample: 16).images.elements != batch.images.elements)
        #expect(try pairs.draw(8, seed: 8, step: 2, firstSample: 16).images.elements != batch.images.elements)
    }
}
