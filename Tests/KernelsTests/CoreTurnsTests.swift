import DMDKernels
import Testing

struct CoreTurnsTests {
    @Test(
        "As many ranks compute as there are slots, and each for the same time", arguments: [(3, 2), (18, 16), (31, 16)])
    func fairness(ranks: Int, slots: Int) {
        let turns = (0..<ranks).map { CoreTurns(rank: $0, of: ranks, crowding: Double(ranks) / Double(slots)) }
        // The moments lie between the changes, and cover a second evenly.
        let moments = (0..<100 * ranks).map { 1000 + (Double($0) + 0.5) / Double(100 * ranks) }
        for moment in moments { #expect(turns.count { $0.pauseSeconds(at: moment) == 0 } == slots) }
        for turn in turns { #expect(moments.count { turn.pauseSeconds(at: $0) == 0 } == 100 * slots) }
    }
}
