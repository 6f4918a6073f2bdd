import DMDDatasets
import Foundation
import Testing

/// What several files say about their arrays is compared. `Fixtures/series/write.py` has written them.
struct ArrayLabelsTests {
    private func open(_ pattern: String, _ name: String) throws -> ArrayData {
        let path = Bundle.module.bundleURL.appending(path: "Fixtures/series").path + "/" + pattern
        return try ArrayData(path: path, values: [name], conditions: [], layout: .first)
    }

    @Test(
        "Columns, dimensions and coordinates get the order of the first file",
        arguments: ["frame/block0_values", "flipped/t", "transposed/t", "rolled/t", "tile/t"])
    func reordered(name: String) throws {
        let data = try open("?.h5", name)
        let (array, half) = (data.values[0], data.count / 2)
        #expect(try array.examples(0..<half) == array.examples(half..<2 * half))
        #expect(try array.examples(1..<2) == array.examples(half + 1..<half + 2))
        #expect(data.doubts.count == (name == "tile/t" ? 1 : 0))
    }

    @Test(
        "Files that contradict each other are both named",
        arguments: [
            ("?.h5", "coarser/t", "10.0, 30.0"), ("?.h5", "renamed/block0_values", "pt, phi"),
            ("?.h5", "described", "d, c, b, a"), ("?.h5", "features", "z, y, x"), ("classes-?.h5", "enum", "dog, cat"),
            ("classes-?.h5", "flags", "dog, cat"), ("?.npz", "labels", "dog, cat"),
        ])
    func refused(pattern: String, name: String, words: String) {
        #expect { try open(pattern, name) } throws: { error in
            [words, pattern.replacing("?", with: "a"), pattern.replacing("?", with: "b")].allSatisfy(
                "\(error)".contains)
        }
    }

    @Test("Identifiers of examples, and classes of other arrays, may differ")
    func unrelated() throws { #expect(try open("?.npz", "x").count == 6) }

    @Test("A column that only a later file has is not dropped unasked")
    func furtherColumn() throws {
        let folder = try DataFolder(["1.csv": "a,b\n1,2\n3,4\n", "2.csv": "c,b,a\n0,6,5\n0,8,7\n"])
        #expect { try ArrayData(path: folder.path, values: [], conditions: []) } throws: {
            "\($0)".contains("2.csv cannot be used: it has a column `c`")
        }
        #expect(try ArrayData(path: folder.path, values: ["a", "b"], conditions: []).rows([2])[0].values == [5, 6])
    }

    @Test("The line that converts the parts of a table reads them all", arguments: ["orders", "orders/*/*/*.parquet"])
    func parts(path: String) throws {
        let folder = try DataFolder(["orders/y=1/m=1/0.parquet": "PAR1", "orders/y=1/m=2/0.parquet": "PAR1"])
        #expect(ArrayFile.isAt(folder.path + "/" + path))
        #expect { try ArrayFile.files(at: folder.path + "/" + path) } throws: {
            "\($0)".contains("read_parquet(sorted(glob.glob('\(folder.path)/orders/*/*/*.parquet')))")
        }
    }
}
