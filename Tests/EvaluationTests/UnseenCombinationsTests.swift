import DMDEvaluation
import DMDFiles
import Testing

struct UnseenCombinationsTests {
    private static let fields = [
        Field(name: "particle", kind: .uint8, words: ["e-", "gamma"]), Field(name: "energy"), Field(name: "charge"),
        Field(name: "layer"),
    ]

    /// The charge follows from the particle, except in the first `wrong` photons. Layers are rare enough to be new by chance.
    private func events(from first: Int, wrong: Int = 0) -> [[Double]] {
        (0..<500).map { row in
            let isPhoton = row.isMultiple(of: 2)
            let layer = row < 12 ? (first + row) % 17 : 0
            return [isPhoton ? 1 : 0, Double(first + row) / 7, isPhoton && row >= 2 * wrong ? 0 : -1, Double(layer)]
        }
    }

    @Test("Charged photons are found, and combinations that are new by chance are not")
    func chargedPhotons() {
        let test = UnseenCombinations(fields: Self.fields, reference: events(from: 0), heldOut: events(from: 500))
        #expect(test.differences(of: events(from: 1000)).isEmpty)
        #expect(test.differences(of: events(from: 1000, wrong: 3)).isEmpty)
        #expect(
            test.differences(of: events(from: 1000, wrong: 20)) == [
                "4.00% have a combination that real ones hardly ever have, such as particle = gamma with charge = -1"
            ])
    }
}
