import DMDDatasets
import Testing

struct TextRowsTests {
    @Test(
        "Rows of empty cells are gaps, but blank lines and the empty rows below a sheet are not",
        arguments: [
            ("a,b\n1,2\n,\n\n,\n3,4\n,\n,\n", [1, nil, nil, 3]), ("a\n1\n\n2\n\n\n", [1, nil, 2]),
            ("a\n1\n\"\"\n2\n\"\"\n", [1, nil, 2, nil]), ("a\r\r\n1\r\r\n\"\"\r\r\n2\r\r\n", [1, nil, 2]),
            ("a\n1\n2\n\n# end\n", [1, 2]),
        ] as [(String, [Double?])])
    func gaps(text: String, expected: [Double?]) throws {
        let folder = try DataFolder(["a.csv": text])
        let column = try ArrayFile.open(folder.path + "/a.csv", array: "a")
        #expect(try column.examples(0..<column.count).map { $0.isNaN ? nil : $0 } == expected)
    }

    @Test("Gaps are at their places in all blocks of a long table")
    func blocks() throws {
        let rows = (0..<700).map { $0 % 256 < 2 && $0 > 2 ? nil : Double($0) }
        let folder = try DataFolder(["a.csv": "a\n" + rows.map { $0.map { "\($0)\n" } ?? "\n" }.joined()])
        let column = try ArrayFile.open(folder.path + "/a.csv", array: "a")
        #expect(try column.examples(0..<column.count).map { $0.isNaN ? nil : $0 } == rows)
    }

    @Test(
        "A .txt file with many words is a table, unless its lines are prompts",
        arguments: [
            ("age,job,sex,land", "3#,clerk,f,New Zealand", true), ("age, job, sex", "3#, clerk, f", true),
            ("cap;gill;ring", "a #;b c;d e", true), ("age job sex", "3# clerk f", true),
            ("a fox, oil painting", "a red house #, 4k", false), ("fox, cute, 4k", "cat#, cute, 4k", false),
            ("a photo of 2 cats", "a photo of # dogs", false), ("0\ta fox", "#\ta red house", false),
        ])
    func words(first: String, line: String, isTable: Bool) throws {
        let lines = [first] + (0..<40).map { line.replacing("#", with: "\($0 % 7)") }
        let folder = try DataFolder(["a.txt": lines.joined(separator: "\n")])
        #expect(DataFormat(at: folder.path + "/a.txt") == (isTable ? .arrays : .prompts))
    }
}
