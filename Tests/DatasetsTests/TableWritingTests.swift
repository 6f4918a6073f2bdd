import DMDDatasets
import DMDFiles
import Foundation
import Testing

struct TableWritingTests {
    private static let endings = ["csv", "csv.gz", "h5", "nc", "npy", "npz"]

    @Test("All formats ask for a part of the rows at a time, and never go back", arguments: endings)
    func batches(ending: String) throws {
        let (folder, count, width) = (try DataFolder(), 300, 2000)
        var asked: [Range<Int>] = []
        let columns = ["u", "v"].map { name in
            TableFile.Column(Field(name: name, sizes: [width], kind: .uint8)) { rows in
                asked.append(rows)
                return rows.flatMap { [Double](repeating: Double($0 % 256), count: width) }
            }
        }
        try TableFile(columns, count: count).write(to: folder.path + "/a." + ending)
        #expect(
            asked.count > 2 && zip(asked, asked.dropFirst()).allSatisfy { $0 == $1 || $0.upperBound == $1.lowerBound })
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path) == ["a." + ending])
        guard !ending.hasPrefix("csv") else { return }
        let last = try ArrayFile.open(folder.path + "/a." + ending, array: "v").examples(count - 1..<count)
        #expect(last == [Double](repeating: 43, count: width))
    }

    @Test(
        "A name that a format does not allow gets underscores, and takes no other column's place",
        arguments: ["h5", "nc"])
    func names(ending: String) throws {
        let folder = try DataFolder()
        let columns = ["price/kg", "price", "price_kg", ".", "x/"].enumerated().map { place, name in
            TableFile.Column(Field(name: name)) { $0.map { _ in Double(place) } }
        }
        let (table, path) = (TableFile(columns, count: 2), folder.path + "/a." + ending)
        try table.write(to: path)
        let names = table.names(in: path).map(\.written)
        #expect(names == ["price_kg_", "price", "price_kg", "_", "x_"])
        #expect(try names.flatMap { try ArrayFile.open(path, array: $0).examples(0..<1) } == [0, 1, 2, 3, 4])
    }

    @Test("A failure leaves no file, and names the one that was asked for", arguments: endings)
    func failures(ending: String) throws {
        let folder = try DataFolder()
        let broken = TableFile([.init(Field(name: "x")) { _ in throw CancellationError() }], count: 1)
        #expect(throws: CancellationError.self) { try broken.write(to: folder.path + "/a." + ending) }
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path).isEmpty)
        let path = folder.path + "/none/a." + ending
        #expect { try broken.write(to: path) } throws: { "\($0)".hasPrefix("cannot write \(path): ") }
    }
}
