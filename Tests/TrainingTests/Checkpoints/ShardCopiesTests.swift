import DMDCommunication
import DMDFiles
import Testing

@testable import DMDTraining

struct ShardCopiesTests {
    @Test(
        "Every shard has a copy on another machine, and no rank keeps more than it must",
        arguments: [("aabb", 1), ("ab", 1), ("abab", 1), ("aaabccc", 1), ("aaab", 3), ("abbbc", 2), ("aaaabb", 2)])
    func copies(machines: String, most: Int) {
        let names = machines.map(String.init)
        let keepers = Machines(names: names).keepersOfCopies
        #expect(names.indices.allSatisfy { names[keepers[$0]] != names[$0] })
        #expect(keepers.map { keeper in keepers.count { $0 == keeper } }.max() == most)
    }

    @Test("A single machine keeps no copies, because they would be lost with it")
    func oneMachine() { #expect(Machines(names: ["a", "a", "a"]).keepersOfCopies == []) }
}

struct FileReadersTests {
    private let machines = Machines(names: ["a", "a", "b"])

    @Test("Each file is read by a rank that has it; if its copy is damaged, by a rank of another machine")
    func search() {
        var search = FileReaders(files: ["x", "y"], held: [["x", "y"], ["x", "y"], ["x"]], machines: machines)
        #expect(search.proposal == .check(["x": 0, "y": 1]))
        search.reject("x", onNodeOf: 0)
        search.noteChecked(["x": 0, "y": 1])
        #expect(search.proposal == .check(["x": 2]))
        search.noteChecked(["x": 2])
        #expect(search.proposal == .settled(["x": 2, "y": 1]))
    }

    @Test("If no machine has an intact copy of a file, the search names the file")
    func nowhere() {
        var search = FileReaders(files: ["x", "y"], held: [["x"], ["x"], []], machines: machines)
        #expect(search.proposal == .impossible(file: "y"))
        search = FileReaders(files: ["x"], held: [["x"], ["x"], ["x"]], machines: machines)
        for rank in [1, 2] {
            search.reject("x", onNodeOf: rank)
            search.noteChecked(["x": rank])
        }
        #expect(search.proposal == .impossible(file: "x"))
    }
}

struct WrittenShardsTests {
    private static func file(_ hash: String) -> FileFingerprint { FileFingerprint(byteCount: 1, sha256: hash) }

    @Test("Copies with the hash of their original are accepted, and the slowest rank's time counts")
    func sound() throws {
        let written = try WrittenShards([
            .written([0: Self.file("x"), 1: Self.file("y")], WritingSeconds(total: 3, hashing: 1)),
            .written([1: Self.file("y"), 0: Self.file("x")], WritingSeconds(total: 2, hashing: 2)),
        ])
        #expect(written.files == [Self.file("x"), Self.file("y")])
        #expect(written.seconds == WritingSeconds(total: 3, hashing: 1))
    }

    @Test("If a copy differs, the error names both ranks, because one of them has a wrong state")
    func differing() {
        #expect(throws: WrittenShards.Failure.copyDiffers(rank: 1, of: 0)) {
            try WrittenShards([
                .written([0: Self.file("x")], WritingSeconds()),
                .written([1: Self.file("y"), 0: Self.file("z")], WritingSeconds()),
            ])
        }
    }

    @Test("The error names a rank that could not write")
    func notWritten() {
        #expect(throws: WrittenShards.Failure.notWritten(rank: 1, reason: "no room")) {
            try WrittenShards([.written([0: Self.file("x")], WritingSeconds()), .failed("no room")])
        }
    }
}
