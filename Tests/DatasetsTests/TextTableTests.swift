import DMDDatasets
import DMDFiles
import Foundation
import Testing

/// Tables of text, as spreadsheets, pandas, NumPy, R and Geant4 write them.
struct TextTableTests {
    private static let names = ["kind", "E", "eta", "hits"]
    private static let rows = [
        ["gamma", "1250.5", "-0.25", "3"], ["e-", "2.125", "1.5", "0"], ["gamma", "30.75", "-1e-3", "1200"],
        ["e-", "4000.25", "0.5", "7"],
    ]
    private static let numbers: [[Double]] = [
        [1, 1250.5, -0.25, 3], [0, 2.125, 1.5, 0], [1, 30.75, -0.001, 1200], [0, 4000.25, 0.5, 7],
    ]

    private static func lines(_ separator: String = ",", cell: (String) -> String = { $0 }) -> [String] {
        ([names] + rows).map { $0.map(cell).joined(separator: separator) }
    }

    private static func text(_ lines: [String], ending: String = "\n") -> Data {
        Data(lines.map { $0 + ending }.joined().utf8)
    }

    private static let forms: [String: Data] = {
        let (clean, plain) = (lines(), String(decoding: text(lines()), as: UTF8.self))
        func commas(_ cell: String) -> String { cell.replacing(".", with: ",") }
        func grouped(_ sign: String, _ mark: String) -> (String) -> String {
            { $0.replacing(".", with: mark).replacing(/^(\d)(\d{3})/) { "\($0.1)\(sign)\($0.2)" } }
        }
        let geant4 =
            ["#class tools::wcsv::ntuple", "#title hits, all", "#separator 44", "#vector_separator 59"]
            + zip(["string", "double", "double", "int"], names).map { "#column \($0) \($1)" }
        return [
            "clean.csv": text(clean), "windows.csv": text(clean, ending: "\r\n"), "mac.csv": text(clean, ending: "\r"),
            "unended.csv": text(clean).dropLast(), "tabs.tsv": text(lines("\t")), "tabs.csv": text(lines("\t")),
            "semicolons.CSV": text(lines(";")), "bars.csv": text(lines("|")),
            "aligned.txt": text(lines("   ").map { "  " + $0 }),
            "spaced.csv": text(lines(" , ")), "quoted.csv": text(lines { "\"\($0)\"" }),
            "decimal commas.csv": text(lines(";", cell: commas)),
            "quoted commas.csv": text(lines { "\"\(commas($0))\"" }),
            "thousands.csv": text(lines { "\"\(grouped(",", ".")($0))\"" }),
            "german.csv": text(lines(";", cell: grouped(".", ","))),
            "french.csv": text(lines(";", cell: grouped("\u{202F}", ","))),
            "swiss.csv": text(lines(";", cell: grouped("'", "."))),
            "minus.csv": text(lines { $0.replacing(/^-/, with: "−") }),
            "fortran.csv": text(lines { $0.replacing("e-3", with: "D-03") }),
            "whole with points.csv": text(lines { Int($0) == nil ? $0 : $0 + ".0" }),
            "excel.csv": text(["sep=;"] + lines(";")),
            "titles.csv": text(["Run 17,,,", ",,,", "Made on,2026-03-01,,"] + clean),
            "plain title.csv": text(["Events of run 17", ""] + clean),
            "units.csv": text([clean[0], "name,MeV,rad,count"] + clean.dropFirst()),
            "dashes.csv": text([clean[0], ",MeV,-,-"] + clean.dropFirst()),
            "empty rows.csv": text([""] + clean.flatMap { [$0, "  "] } + [",,,", ",,,"]),
            "comments.csv": text(["# a, \"b"] + clean + ["# end"]),
            "trailing separator.csv": text(clean.map { $0 + "," }), "second column.csv": text(clean.map { "," + $0 }),
            "pandas.csv": text(clean.enumerated().map { ($0 == 0 ? "" : "\($0 - 1)") + "," + $1 }),
            "r.txt": text(lines(" ").enumerated().map { ($0 == 0 ? "" : "\"\($0)\" ") + $1 }),
            "numpy.csv": text(["# " + clean[0]] + clean.dropFirst()), "geant4.csv": text(geant4 + clean.dropFirst()),
            "joined.csv": text(clean[..<3] + ["\u{FEFF}" + clean[0]] + clean[3...]),
            "bom.csv": Data("\u{FEFF}".utf8) + text(clean), "utf16.csv": plain.data(using: .utf16) ?? Data(),
            "utf16be.csv": plain.data(using: .utf16BigEndian) ?? Data(),
            "utf32.csv": plain.data(using: .utf32) ?? Data(),
            "latin title.csv": Data([0x47, 0x72, 0xF6, 0xDF, 0x65, 0x0A]) + text(clean),
            "zipped.csv.gz": Data(gzipFile(Array(text(clean)))),
        ]
    }()

    private func open(_ content: Data, name: String = "a.csv", values: [String] = [], conditions: [String] = []) throws
        -> (data: ArrayData, rows: [ArrayData.Row])
    {
        let folder = try DataFolder()
        try folder.write(content, to: name)
        #expect(DataFormat(at: folder.path + "/" + name) == .arrays)
        let data = try ArrayData(path: folder.path + "/" + name, values: values, conditions: conditions)
        return try withExtendedLifetime(folder) { (data, try data.rows(0..<data.count)) }
    }

    @Test("Every form gives the names, the types and the numbers of the clean file", arguments: forms.keys.sorted())
    func form(name: String) throws {
        let (data, rows) = try open(try #require(Self.forms[name]), name: name)
        #expect(rows.map(\.values) == Self.numbers)
        #expect(
            data.valueFields == [
                Field(name: "kind", kind: .uint8, words: ["e-", "gamma"]), Field(name: "E"), Field(name: "eta"),
                Field(name: "hits", kind: .int64),
            ])
        let isNoted = ["title", "units", "dashes", "pandas", "r.txt"].contains { name.contains($0) }
        #expect(data.doubts.isEmpty != isNoted, "\(data.doubts)")
    }

    @Test(
        "What could be misread is refused with its line and its cause",
        arguments: [
            ("a,b\n1,2\n3,\n", "column b, line 3 cannot be used: it has missing"),
            ("a,b\nnan,nan\n1,2\n3,4\n", "column a, line 2 cannot be used: it has missing"),
            ("a,b\n1,2\n\n#N/A,4\n5,6\n", "column a, line 4 cannot be used: it has missing"),
            ("a,b\n1,2\n3,1e999\n", "column b, line 3 cannot be used: it has missing or infinite"),
            ("a,b\n1,2\n3,1.7e308\n", "column b, line 3 cannot be used: it has values beyond"),
            ("a,b\n1,<0.1\n3,4\n5,6\n7,8\n", "line 2 cannot be used: `<0.1` is not a number"),
            ("a,b\n1,2\n3,4\n5\n6,7\n8,9\n", "line 4 cannot be used: it has 1 cell, but the table has 2"),
            ("a,b\n1,2\n3,4,5\n6,7\n8,9\n", "line 3 cannot be used: it has 3 cells"),
            ("a;b\n1.5;2\n2,5;3\n", "line 3 cannot be used: `2,5` has another decimal mark"),
            ("a;b\n1,500;2\n2,250;3\n", "`1,500` can have a decimal comma or a comma between thousands"),
            ("a,b\n1,2\n3,4\n5,\"6\n", "line 4 cannot be used: a quotation mark is never closed"),
            ("a,a\n1,2\n", "several columns have the name `a`"), ("a,b\n", "it has no rows"), ("", "it has no rows"),
            ("k,b\nx,2\ny,3\nTotal,5\n", "line 4 cannot be used: `Total` looks like a summary"),
            (
                "a\n" + (0..<200).map { $0 % 3 == 0 ? "\($0)\n" : "(\($0))\n" }.joined(),
                "line 3 cannot be used: `(1)` is not a number"
            ),
        ])
    func refusals(text: String, words: String) {
        #expect { try open(Data(text.utf8)) } throws: { "\($0)".contains(words) }
    }

    @Test("Names in another encoding than Unicode, and a cut gzip file, are refused")
    func damage() {
        #expect { try open(Data([0xB5] + "m,b\n1,2\n3,4\n".utf8)) } throws: {
            "\($0)".contains("not UTF-8 text in line 1")
        }
        let cut = Data(gzipFile(Array(Self.text(Self.lines()))).dropLast(12))
        #expect { try open(cut, name: "a.csv.gz") } throws: { "\($0)".contains("truncated") }
    }

    @Test("One column, and tables without names, are told apart")
    func shapes() throws {
        #expect(try open(Data("x\n1,5\n2,25\n3,5\n".utf8)).rows.map(\.values) == [[1.5], [2.25], [3.5]])
        let (bare, rows) = try open(Data("1,5\n2,25\n3,5\n".utf8))
        #expect(
            rows.map(\.values) == [[1, 5], [2, 25], [3, 5]] && bare.valueFields.map(\.name) == ["column1", "column2"])
        #expect(bare.doubts.count == 1)
        #expect(try open(Data("0,1\n0.5,2.5\n1.5,3.5\n".utf8)).data.valueFields.map(\.name) == ["0", "1"])
        #expect(try open(Data("a,b\nx,u\ny,v\nx,v\n".utf8)).rows.map(\.values) == [[0, 0], [1, 1], [0, 1]])
    }

    @Test(
        "Any columns are values or conditions, and those that are neither numbers nor classes are left out with a word")
    func choice() throws {
        let text = Data(
            ("id,x,y,kind\n" + (0..<600).map { "event \($0),\($0),\(-$0),\"a,\n\($0 % 2)\"\n" }.joined()).utf8)
        let (data, rows) = try open(text, conditions: ["kind", "x"])
        #expect(data.valueFields.map(\.name) == ["y"] && data.doubts.joined().contains("left out the column `id`"))
        #expect(
            rows[599].values == [-599] && rows[599].conditions == [1, 599]
                && data.conditionFields[0].words == ["a,\n0", "a,\n1"])
        #expect(try open(text, values: ["y", "x"]).rows[300].values == [-300, 300])
        #expect { try open(text, values: ["id"]) } throws: { "\($0)".contains("too many different words") }
        #expect { try open(text, values: ["x,y"]) } throws: { "\($0)".contains("write several names as a list: [x,y]") }
        #expect { try open(text, values: ["x", "y"], conditions: ["x"]) } throws: { "\($0)".contains("name `x` twice") }
    }

    @Test("An empty cell among words is a class, with a note")
    func emptyWords() throws {
        let data = try open(Data("kind,x\ne-,1\n,2\ne-,3\ngamma,4\n".utf8)).data
        #expect(data.valueFields[0].words == ["", "e-", "gamma"])
        #expect(data.doubts.joined().contains("column kind: its empty cells are a class of their own"))
    }

    @Test("Columns of several files are paired by name, and classes by their words")
    func severalFiles() throws {
        let folder = try DataFolder([
            "t0.csv": "kind,x\n", "t1.csv": "kind,x\nmu,1\nmu,2\n", "t10.csv": "kind,x\ne,5\n",
            "t2.csv": "x;kind\n3;gamma\n4,5;mu\n",
        ])
        let data = try ArrayData(path: folder.path, values: [], conditions: [])
        #expect(try data.rows(0..<5).map(\.values) == [[2, 1], [2, 2], [1, 3], [2, 4.5], [0, 5]])
        #expect(data.place(of: 3, number: 1, isCondition: false) == folder.path + "/t2.csv, column x, line 3")
    }

    @Test("The digits stay pictures, and words or classes of DiT stay prompts")
    func otherFormats() throws {
        let folder = try DataFolder(["prompts.txt": "a red fox\n2 cats, 3 dogs\n", "classes.txt": "207\n360\n"])
        try folder.write(Data(gzipFile(Array((String(repeating: "3,", count: 64) + "7\n").utf8))), to: "digits.csv.gz")
        #expect(
            ["prompts.txt", "classes.txt", "digits.csv.gz"].map { DataFormat(at: folder.path + "/" + $0) } == [
                .prompts, .prompts, .records,
            ])
    }
}
