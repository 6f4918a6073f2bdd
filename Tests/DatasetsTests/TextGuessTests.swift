import DMDDatasets
import DMDFiles
import Foundation
import Testing

/// What the reader of text guesses, how it says so, and the hints that overrule it.
struct TextGuessTests {
    private struct Table {
        let fields: [Field], rows: [[Double]], doubts: String, settings: String?

        var names: [String] { fields.map(\.name) }

        /// 60 rows below `top`, in which each column repeats its cells.
        init(
            _ top: String?, _ columns: [[String]], separator: String = ",",
            _ state: (inout TableHints) -> Void = { _ in }
        ) throws {
            let lines = (0..<60).map { row in columns.map { $0[row % $0.count] }.joined(separator: separator) }
            let folder = try DataFolder(["a.csv": ((top.map { [$0] } ?? []) + lines).joined(separator: "\n")])
            defer { withExtendedLifetime(folder) {} }
            var hints = TableHints()
            state(&hints)
            let data = try ArrayData(path: folder.path + "/a.csv", values: [], conditions: [], hints: hints)
            (fields, doubts, settings) = (data.valueFields, data.doubts.joined(separator: "\n"), data.textSettings)
            rows = try data.rows(0..<data.count).map(\.values)
        }
    }

    private let x = (0..<60).map { "0.\(1001 + $0 * 370 % 8000)" }, y = (0..<60).map { "1.\(1001 + $0 * 530 % 8000)" }
    private let sex = ["f", "m"]

    @Test(
        "Words are not cut at the signs in them, alone or beside others",
        arguments: [
            ["Grade 1", "Grade 2", "Grade 3"], ["18 to 24", "25 to 34", "35 to 44"], ["C;Go", "R", "R;Go;C"],
            ["Action|Comedy", "Action|Drama", "Drama|War"], ["Los Angeles", "New York", "Paris"],
        ])
    func separators(words: [String]) throws {
        for (title, separator) in [("", ","), ("", "\t"), ("Survey of 2024\n", ",")] {
            let table = try Table("\(title)sex\(separator)own answer", [sex, words], separator: separator)
            #expect(table.names == ["sex", "own answer"] && table.fields.map(\.words) == [sex, words])
            #expect(table.rows.count == 60)
        }
        #expect(try Table("answer", [words]).fields.map(\.words) == [words])
        let bare = try Table(nil, [sex, words])
        #expect(
            bare.fields.map(\.words) == [sex, words] && bare.rows.count == 60 && bare.doubts.contains("data.header"))
    }

    @Test("If two separators fit, that of the extension wins with a note, unless one is stated")
    func rivalSeparators() throws {
        let columns = [sex, ["p;q", "r;s", "p;s"]]
        let (guessed, stated) = (try Table("a,b;c", columns), try Table("a,b;c", columns) { $0.separator = .semicolon })
        #expect(guessed.names == ["a", "b;c"] && guessed.doubts.contains("semicolon fits too"))
        #expect(stated.names == ["a,b", "c"] && stated.doubts.isEmpty)
        #expect(guessed.settings == "read with data.separator comma, data.header 1, data.decimalMark point")
    }

    @Test("R's single column has its name, and not the numbers of the rows", arguments: [" ", "\t"])
    func singleColumnOfR(separator: String) throws {
        let table = try Table("\"energy\"", [(1...60).map { "\"\($0)\"" }, x], separator: separator)
        #expect(table.names == ["energy"] && table.rows == x.compactMap(Double.init).map { [$0] })
    }

    @Test("Numbers with a unit become classes with a note, and dates or numbered names without one")
    func units() throws {
        for (before, after, isNoted) in [
            ("", "%", true), ("$", ".50", true), ("", " kg", true), ("site ", "", false), ("2024-03-", "", false),
            ("3/", "/2024", false), ("", ":30", false), ("", " m2", true), ("", " sq. ft.", true),
        ] {
            let table = try Table("x,y", [x, (1...20).map { "\(before)\($0)\(after)" }])
            #expect(table.doubts.contains("save them without the unit") == isNoted)
        }
    }

    @Test("Numbers are names if their line is unlike the rows")
    func numbersAsNames() throws {
        let countries = (0..<60).map { "land \($0 / 3)" }
        for (top, columns) in [
            ("400,410,420", [x, y, x]), ("0,1,label", [x, y, sex]), ("country,2019,2020", [countries, x, y]),
            ("401.5,433.1", [x, y]),
        ] {
            let table = try Table(top, columns)
            #expect(table.names.joined(separator: ",") == top && table.rows.count == 60)
            #expect(table.doubts.contains("set data.header to none"))
            #expect(try Table(top, columns) { $0.header = .absent }.rows.count == 61)
            #expect(try Table(nil, columns).rows.count == 60)
        }
        let stated = try Table("a title\n0.5,1.5", [x, y]) { $0.header = .line(2) }
        #expect(stated.names == ["0.5", "1.5"] && stated.rows.count == 60 && stated.doubts.isEmpty)
        #expect { try Table("a,b", [x, y]) { $0.header = .line(99) } } throws: {
            "\($0)".contains("correct data.header")
        }
        #expect(try Table(",,x", [sex, y, x]).names == ["x"])
    }

    @Test(
        "Codes and classes that look like numbers keep their spelling, with a note",
        arguments: [
            ["02116", "00501", "10001"], ["3+", "0", "1", "2"], ["1.1", "1.10", "1.2"], ["none", "missing"],
        ])
    func classes(words: [String]) throws {
        for other in [x, ["a", "b", "c", "d", "e"]] {
            let table = try Table("code,x", [words, other])
            #expect(table.fields[0].words == words.sorted() && table.rows.count == 60)
            #expect(table.doubts.contains("column code: taken for classes"))
        }
    }

    @Test(
        "Dates, times and durations are seconds, and are written as they were",
        arguments: [
            ("2019-03-##", "2019-03-23", 1_553_299_200), ("##.03.2019", "23.03.2019", 1_553_299_200),
            ("3/##/19 8:21 PM", "3/23/19 8:21 PM", 1_553_372_460),
            ("##/03/2019 20:21", "23/03/2019 20:21", 1_553_372_460),
            ("2019-03-23T20:21:##.250Z", "2019-03-23T20:21:23.250Z", 1_553_372_483.25),
            ("2019-03-23 20:##:00+01:00", "2019-03-23 20:23:00+01:00", 1_553_372_580),
            ("201903##", "20190323", 1_553_299_200),
            ("##-Mar-2019", "23-Mar-2019", 1_553_299_200), ("1##:05", "123:05", 443_100),
            ("-2 days +00:##:01", "-2 days +00:23:01", -171_419),
        ] as [(String, String, Double)])
    func times(pattern: String, text: String, seconds: Double) throws {
        let cells = ([23] + (10...28)).map { pattern.replacing("##", with: "\($0)") }
        let folder = try DataFolder([
            "a.csv": (["when,x"] + cells.map { "\($0),1.5" } + [",2.5"]).joined(separator: "\n")
        ])
        defer { withExtendedLifetime(folder) {} }
        let array = try ArrayFile.open(folder.path + "/a.csv", array: "when")
        let (form, numbers) = (try #require(array.time), try array.examples(0..<array.count))
        #expect(numbers[0] == seconds && cells[0] == text && numbers[cells.count].isNaN)
        #expect(numbers.dropLast().map(form.text) == cells)
    }

    @Test("A date that cannot be is refused, and a doubt about day and month is said")
    func doubtfulTimes() throws {
        let days = (0..<60).map { "\($0 % 12 + 1)/\($0 / 12 + 1)/2020" }
        #expect(try Table("day,x", [days, x]).doubts.contains("3 February is taken to be 2/3/1970"))
        #expect { try Table("day,x", [days.dropLast() + ["30/30/2020"], x]) } throws: {
            "\($0)".contains("line 61 cannot be used: `30/30/2020` is no time")
        }
        #expect { try Table("a,b", [days, days]) } throws: { "\($0)".contains("set data.dateOrder to dmy or mdy") }
        #expect(try Table("a,b", [days, days]) { $0.dateOrder = .dmy }.rows[1] == [18_263 * 86_400, 18_263 * 86_400])
    }

    @Test("Digits are dates if they begin with the century, and otherwise need a key")
    func datesOfDigits() throws {
        let days = (0..<60).map { "0\($0 % 9 + 1)\(13 + $0 % 14)" }
        #expect(try Table("day,x", [days.map { "1996" + $0 }, x]).rows[0][0] == 9508 * 86_400)
        let short = days.map { "96" + $0 }
        #expect { try Table("day,x", [short, x]) } throws: { "\($0)".contains("set data.dateOrder") }
        #expect(try Table("day,x", [short, x]) { $0.dateOrder = .ymd }.rows[0][0] == 9508 * 86_400)
        #expect(try Table("day,x", [short, x]) { $0.numeric = ["day"] }.rows[0][0] == 960_113)
    }

    @Test("Times with several offsets keep their clocks, and get a column for the offset")
    func offsets() throws {
        let logins = (0..<60).map { "2024-03-01T09:\(10 + $0 % 50):00" + ($0 % 2 == 0 ? "+09:00" : "-05:00") }
        let table = try Table("login,x", [logins, x])
        #expect(table.names == ["login", "login (UTC offset)", "x"] && table.rows[1][0] - table.rows[0][0] == 60)
        #expect(table.rows.prefix(2).map { table.fields[1].text($0[1]) } == ["+09:00", "-05:00"])
    }

    @Test("Files whose lines of units disagree are refused")
    func unitsOfFiles() throws {
        let files = ["MeV", "GeV"].map { (["energy,x", "\($0),mm"] + zip(x, y).map { "\($0),\($1)" }) }
        let folder = try DataFolder(["a.csv": files[0], "b.csv": files[1]].mapValues { $0.joined(separator: "\n") })
        defer { withExtendedLifetime(folder) {} }
        #expect { try ArrayData(path: folder.path + "/*.csv", values: [], conditions: []) } throws: {
            "\($0)".contains("its unit is GeV")
        }
    }

    @Test("Hundreds of words are classes if they are repeated, and otherwise left out")
    func manyWords() throws {
        let lines = (0..<3000).map { "town \($0 % 700),\($0 < 2000 ? "" : "cabin \($0 % 800)"),\($0)" }
        let folder = try DataFolder(["a.csv": (["town,cabin,x"] + lines).joined(separator: "\n")])
        defer { withExtendedLifetime(folder) {} }
        let data = try ArrayData(path: folder.path + "/a.csv", values: [], conditions: [])
        #expect(data.valueFields.map(\.name) == ["town", "x"] && data.valueFields[0].words?.count == 700)
        #expect(try data.valueFields[0].text(data.rows([2799])[0].values[0]) == "town 699")
    }

    @Test("Hints decide about classes and the decimal mark")
    func hints() throws {
        let padded = (100..<160).map { "0\($0)" }
        #expect(try Table("n,x", [padded, x]).doubts.contains("left out the column `n`: it has codes"))
        #expect(try Table("n,x", [padded, x]) { $0.numeric = ["n"] }.rows[1][0] == 101)
        #expect(try Table("n,x", [padded, x]) { $0.categorical = ["n"] }.fields[0].words == padded)
        #expect { try Table("n,x", [y, x]) { $0.categorical = ["m"] } } throws: { "\($0)".contains("no column `m`") }
        for (mark, row) in [(TableHints.Mark.comma, [1.5, 2250]), (.point, [1500, 2.25])] {
            #expect(try Table("a;b", [["1,500"], ["2.250"]], separator: ";") { $0.decimalMark = mark }.rows[0] == row)
        }
    }

    @Test("No row is dropped without a note")
    func droppedRows() throws {
        #expect(try Table("tag,x", [["# of hits", "b"], x]).rows.count == 60)
        #expect(try Table("0,1,2", [["0", "1"], ["1", "2", "0"], ["2", "0", "1", "1", "1"]]).rows.count == 60)
        #expect(try Table("tag,x", [["# b", "b"], x]).doubts.contains("rows with # (30)"))
        let dropped = try Table("a,b", [["", "1", "2"], ["", "3", "4"]]) { $0.dropsEmptyRows = true }
        #expect(dropped.doubts.contains("only empty cells (20)"))
    }

    @Test("Vectors of Geant4 are arrays if they have one length")
    func vectors() throws {
        let top =
            "#separator 44\n#vector_separator 59\n#column double[] cells\n#column vector<int> hits\n#column double E"
        let table = try Table(top, [["1;2.5;3", "4;5;6"], ["1", "", "1;2"], ["7", "8"]])
        #expect(table.fields.map(\.sizes) == [[3], []] && table.rows.suffix(2) == [[1, 2.5, 3, 7], [4, 5, 6, 8]])
        #expect(table.doubts.contains("`hits`: it holds lists of different lengths"))
    }
}
