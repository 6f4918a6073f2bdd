import DMDEvaluation
import DMDTensors
import Testing

struct CopiesTests {
    private static func normal(_ count: Int, width: Int, first: Int) -> Tensor {
        RandomStream(seed: 1, purpose: .checkNoise).normal(Shape(count, width), step: 0, firstSample: first)
    }

    @Test(
        "A tenth of noisy copies is found, but neither new examples nor blurred ones are copies", arguments: [4, 100])
    func copies(width: Int) {
        let (training, new) = (Self.normal(1000, width: width, first: 0), Self.normal(1000, width: width, first: 5000))
        func search(_ examples: [Float]) -> [NearestExamples] {
            // Duplicates among the training examples must not hide a copy.
            let searches = [0..<300, 300..<1000, 0..<500].flatMap {
                NearestExamples.search(
                    for: Tensor(examples, Shape(1000, width)), among: training.samples($0), firstPlace: $0.lowerBound)
            }
            return NearestExamples.joining(searches, count: 1000)
        }
        let heldOut = search(Self.normal(1000, width: width, first: 2000).elements)
        let (learnt, fresh) = (training.elements, new.elements)
        let copied = Copies(
            search(fresh.indices.map { $0 < 100 * width ? learnt[$0] + 0.01 * fresh[$0] : fresh[$0] }),
            heldOut: heldOut, compared: 1500
        )
        #expect(copied.areFound && abs(copied.share - copied.noiseFloor - 0.1) < 0.02)
        #expect(copied.finding(on: "student").hasPrefix("The student copies training examples"))
        #expect(copied.differences.map { $0.hasSuffix("% of the samples are copies of training examples") } == [true])
        let unsure = Copies(
            Array(search(learnt)[..<4] + search(fresh)[..<16]), heldOut: Array(heldOut[..<20]), compared: 1500)
        #expect(!unsure.areFound && unsure.finding(on: "student").hasPrefix("The student may copy"))
        #expect(search(learnt).map(\.place) == Array(0..<1000))
        #expect(!Copies(search(fresh), heldOut: heldOut, compared: 1500).areFound)
        #expect(!Copies(search(fresh.map { $0 / 2 }), heldOut: heldOut, compared: 1500).areFound)
    }
}
