import DMDFiles
import Testing

struct EntryMaskTests {
    @Test("A mask is repeated along the axes that it lacks")
    func axes() {
        func places(_ sizes: [Int]) -> [Int]? {
            EntryMask.Source(first: 1, sizes: sizes, inExampleOf: [2, 3]).map { (0..<6).map($0.place) }
        }
        #expect(places([2, 3]) == [1, 2, 3, 4, 5, 6] && places([1, 3]) == [1, 2, 3, 1, 2, 3])
        #expect(places([2]) == [1, 1, 1, 2, 2, 2] && places([2, 1]) == places([2]))
        #expect(places([3]) == nil && places([3, 2]) == nil && places([2, 3, 2]) == nil)
    }

    @Test("Entries that are not drawn get their known values, and lend none to the statistics")
    func values() throws {
        let sources = [0, 2].compactMap { EntryMask.Source(first: $0, sizes: [2], inExampleOf: [2]) }
        let mask = EntryMask(flags: sources[0], known: sources[1])
        #expect(mask.completed([Double.nan, 5], [0, 1, 7, 8]) == [7, 5])
        #expect(mask.imputed([[9, 5], [4, 9]], [[0, 1], [1, 0]]) == [[4, 5], [4, 5]])
    }
}
