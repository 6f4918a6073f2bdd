import DMDDatasets
import DMDFiles
import Foundation
import Testing

/// Tables in files of NumPy, h5py and pandas, and samples that are written like them.
struct TableFileTests {
    /// `Fixtures/tables/write.py` has written the same table in each form.
    private static let fixtures = [
        "records.npy", "columns.npz", "records.npz", "records.h5", "columns.h5", "pandas-table.h5", "pandas-columns.h5",
        "pandas.csv",
    ]

    private static func path(_ name: String) -> String {
        Bundle.module.bundleURL.appending(path: "Fixtures/tables/" + name).path
    }

    private func columns(_ data: ArrayData) throws -> [String: [Double]] {
        let rows = try data.rows(0..<data.count).map { $0.values + $0.conditions }
        return Dictionary(
            uniqueKeysWithValues: (data.valueFields + data.conditionFields).enumerated().map { place, field in
                (field.name, rows.map { $0[place] })
            })
    }

    private static let expected: [String: [Double]] = [
        "kind": [1, 0, 1], "time": [1_700_000_000.25, 1_700_000_001.5, 1e45], "µ": [0.5, -1.5, 2], "hits": [3, -2, 0],
    ]

    @Test("Columns are known by name, with all digits of float64", arguments: fixtures)
    func reading(name: String) throws {
        let data = try ArrayData(path: Self.path(name), values: [], conditions: ["kind"])
        #expect(try columns(data) == Self.expected)
        #expect(data.conditionFields[0].words == ["e-", "γ"] && data.summary == "3 examples of 3 numbers")
        let chosen = try ArrayData(path: Self.path(name), values: ["hits", "µ"], conditions: [])
        #expect(try chosen.rows([1]).map(\.values) == [[-2, -1.5]])
    }

    @Test("The words that pandas has pickled are left out, with the cure")
    func pickled() throws {
        let data = try ArrayData(path: Self.path("pandas-fixed.h5"), values: ["events"], conditions: [])
        #expect(try columns(data) == Self.expected.filter { $0.key != "kind" })
        #expect(data.doubts.joined().contains("format='table'"))
    }

    @Test("True and False of a CSV file are booleans in files that have such a type")
    func booleans() throws {
        let folder = try DataFolder()
        try "fired,x\nTrue,1\nFalse,2\nTrue,3\n".write(
            toFile: folder.path + "/a.csv", atomically: true, encoding: .utf8)
        let data = try ArrayData(path: folder.path + "/a.csv", values: [], conditions: [])
        let file = TableFile(
            data.valueFields.map { TableFile.Column($0) { Array([1, 0, 1][$0]) } }, count: 3, form: data.form)
        for ending in ["csv", "npy", "npz", "h5"] {
            try file.write(to: folder.path + "/b." + ending)
            let again = try ArrayData(path: folder.path + "/b." + ending, values: [], conditions: [])
            #expect(try columns(again)["fired"] == [1, 0, 1])
            #expect(again.valueFields[0].words == (ending == "csv" ? ["False", "True"] : nil))
        }
    }

    @Test("Samples are the same kind of table as the data, or any other", arguments: fixtures)
    func writing(name: String) throws {
        let folder = try DataFolder()
        let data = try ArrayData(path: Self.path(name), values: [], conditions: ["kind"])
        let columns = (data.valueFields + data.conditionFields).map { field in
            TableFile.Column(field) { Array(Self.expected[field.name, default: []][$0]) }
        }
        let form = try #require(data.form)
        for ending in [form.ending, "csv.gz", "tsv", "npy", "npz", "h5"] {
            let path = folder.path + "/samples." + ending
            try TableFile(columns, count: 3, form: form).write(to: path)
            let again = try ArrayData(path: path, values: [], conditions: ["kind"])
            #expect(try self.columns(again) == Self.expected, "\(ending)")
            if ending == form.ending { #expect(again.form == form && again.valueFields == data.valueFields) }
        }
    }

    @Test("A table of text keeps its separator and its decimal mark, and any word comes back")
    func dialect() throws {
        let folder = try DataFolder(["a.csv": "x;kind\n1,5;a\n2,25;b\n"])
        let words = ["", " a", "#b", "c;\"d\"", "e\nf"]
        let columns = [Field(name: "kind", kind: .uint8, words: words), Field(name: "x")].map { field in
            TableFile.Column(field) { $0.map { Double($0) + (field.words == nil ? 0.5 : 0) } }
        }
        let form = try ArrayData(path: folder.path + "/a.csv", values: [], conditions: []).form
        try TableFile(columns, count: 5, form: form).write(to: folder.path + "/b.csv")
        let text = try String(contentsOfFile: folder.path + "/b.csv", encoding: .utf8)
        #expect(text == "x;kind\n0,5;\"\"\n1,5;\" a\"\n2,5;\"#b\"\n3,5;\"c;\"\"d\"\"\"\n4,5;\"e\nf\"\n")
        #expect(try ArrayFile.open(folder.path + "/b.csv", array: "kind").words == words)
    }

    @Test("Arrays that are no columns of one table must be named; those of equal sizes become channels")
    func severalArrays() throws {
        let folder = try DataFolder()
        let columns = ["u", "v"].map {
            TableFile.Column(Field(name: $0, sizes: [2, 3])) {
                $0.flatMap { [Double](repeating: Double($0), count: 6) }
            }
        }
        try TableFile(columns, count: 4).write(to: folder.path + "/wind.h5")
        #expect { try ArrayData(path: folder.path + "/wind.h5", values: [], conditions: []) } throws: {
            "\($0)".hasSuffix("u, v; name those to learn in data.values, as in --set 'data.values=[a, b]'")
        }
        #expect(try ArrayData(path: folder.path + "/wind.h5", values: ["u", "v"], conditions: []).sizes == [2, 2, 3])
        #expect(try ArrayData(path: folder.path + "/wind.h5", values: [], conditions: ["u"]).sizes == [2, 3])
    }

    @Test(
        "Parquet, Feather and ROOT get a line of Python",
        arguments: [("PAR1", "read_parquet("), ("ARROW1", "read_feather("), ("root\0", "uproot.open(")])
    func foreign(start: String, call: String) throws {
        let folder = try DataFolder(["it's": start])
        #expect { try ArrayData(path: folder.path + "/it's", values: [], conditions: []) } throws: {
            "\($0)".contains("\(call)'\(folder.path)/it\\'s')")
                && "\($0)".hasSuffix(".to_csv('events.csv', index=False)")
        }
    }
}
