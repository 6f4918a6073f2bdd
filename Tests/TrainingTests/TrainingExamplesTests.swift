import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDTensors
import DMDTraining
import Testing

struct TrainingExamplesTests {
    /// Image n has value n in all its pixels and label n mod 10.
    private let records = LabelledExamples(
        pixels: (0..<23).flatMap { [Float](repeating: Float($0), count: 4) }, labels: (0..<23).map { $0 % 10 },
        shape: ExampleShape(pictureSide: 2, channels: 1), classCount: 10)

    private func numbers(_ data: TrainingExamples, first: Int, count: Int) throws -> [Int] {
        try data.batch(first: first, count: count).examples.elements.enumerated()
            .filter { $0.offset.isMultiple(of: 4) }.map { Int($0.element) }
    }

    @Test("Every epoch has each image once, in its own order")
    func epochs() throws {
        let data = TrainingExamples(records, seed: 1)
        let first = try numbers(data, first: 0, count: 23)
        let second = try numbers(data, first: 23, count: 23)
        #expect(first.sorted() == Array(0..<23))
        #expect(second.sorted() == Array(0..<23))
        #expect(first != second)
    }

    @Test("The microbatches of a batch are its consecutive parts", arguments: [1, 2, 4])
    func microbatches(count: Int) throws {
        let data = TrainingExamples(records, seed: 1)
        let whole = try numbers(data, first: 16, count: 8)
        let parts = try (0..<count).flatMap { try numbers(data, first: 16 + $0 * 8 / count, count: 8 / count) }
        #expect(parts == whole)
    }

    @Test("An image comes with its label")
    func labels() throws {
        let data = TrainingExamples(records, seed: 3)
        #expect(
            try data.batch(first: 5, count: 20).condition.knownLabels
                == numbers(data, first: 5, count: 20).map { $0 % 10 })
    }

    @Test("A subset of images only contains its members")
    func members() throws {
        let data = TrainingExamples(records, seed: 1, members: [3, 8, 20])
        #expect(try numbers(data, first: 3, count: 3).sorted() == [3, 8, 20])
    }

    @Test("The classifier is tested with images that it did not learn")
    func heldOut() throws {
        let (training, heldOut) = TrainingExamples(records, seed: 1).splitForClassifier(seed: 1)
        let seen = Set(try numbers(training, first: 0, count: 23 - heldOut.count))
        #expect(!heldOut.isEmpty)
        #expect(seen.isDisjoint(with: heldOut))
        #expect(seen.count + heldOut.count == 23)
    }
    @Test("Batches are the same with early, late or no reading ahead")
    func readingAhead() throws {
        let (plain, ahead) = (TrainingExamples(records, seed: 1), TrainingExamples(records, seed: 1))
        for step in 0..<6 {
            // Half of each batch of 8 is read ahead. In every third step nobody asks for the batch.
            ahead.readAhead([8 * (step + 1)..<8 * (step + 1) + 4])
            if step % 3 == 2 { continue }
            for first in [8 * step + 4, 8 * step] {
                #expect(try numbers(ahead, first: first, count: 4) == numbers(plain, first: first, count: 4))
            }
        }
    }

    @Test("A sample has the requested number of images of a large data set, or all of a small one in order")
    func sample() throws {
        let data = TrainingExamples(records, seed: 1)
        #expect(try data.sample() == records)
        let few = try data.sample(mostValues: 5 * 4)
        #expect(few.count == 5 && Set(few.pixels).count == 5)
    }

    @Test("Numbers known about an image are part of its condition")
    func conditionNumbers() throws {
        let measured = LabelledExamples(
            pixels: [1, 2, 3], labels: [0, 0, 0], numbers: [[1, -1], [2, -2], [3, -3]],
            shape: ExampleShape(arraySizes: [1]))
        let (images, condition) = try TrainingExamples(measured, seed: 1).batch(first: 0, count: 3)
        #expect(condition.numbers == images.elements.map { [$0, -$0] })
    }
}
