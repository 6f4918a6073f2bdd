import Testing

@testable import DMDDatasets

struct CaptionTableTests {
    private func rows(_ text: String, _ source: String) throws(DatasetError) -> [CaptionTable.Row] {
        try CaptionTable(text, source: source).rows
    }

    @Test("Captions come with the names of their pictures, in the order of the file")
    func objects() throws {
        let text = #"""
            {"file_name": "b.png", "text": "grinning face"}
            {"caption": "a \"red\" caf\u00e9", "file_name": "a.png", "width": 64}

            {"file_name": "more/c.png", "text": "one", "caption": "two"}
            """#
        for text in [text, text + "\n", text.replacing("\n", with: "\r\n"), text.replacing("\n", with: "\r")] {
            #expect(
                try rows(text, "metadata.jsonl") == [
                    .init(fileName: "b.png", caption: "grinning face"),
                    .init(fileName: "a.png", caption: #"a "red" café"#),
                    .init(fileName: "more/c.png", caption: "one"),
                ])
        }
    }

    @Test(
        "A table of captions can come from any spreadsheet",
        arguments: [
            "file_name,text\n1.png,\"a \"\"red\"\" house, old\"\nmore/2.png,fox\n",
            "file_name;width;text\r\n1.png;64;\"a \"\"red\"\" house, old\"\r\n;;\r\nmore/2.png;64;fox",
            "Our pictures\n\n File Name |Caption\n1.png|\"a \"\"red\"\" house, old\"\n ||\nmore/2.png|fox",
            "caption\tfile_name\n\"a \"\"red\"\" house, old\"\t1.png\nfox\tmore/2.png",
        ])
    func table(text: String) throws {
        #expect(
            try rows(text, "metadata.csv") == [
                .init(fileName: "1.png", caption: #"a "red" house, old"#),
                .init(fileName: "more/2.png", caption: "fox"),
            ])
    }

    @Test("A name may begin with #, and a text may have inches")
    func signs() throws {
        let found = try rows("file_name,text\n#1.png,\"a, b\"\n2.png,a 12\" record", "metadata.csv")
        #expect(
            found == [.init(fileName: "#1.png", caption: "a, b"), .init(fileName: "2.png", caption: "a 12\" record")])
    }

    @Test("A caption keeps its bytes, by which a run knows it")
    func bytes() throws {
        let found = try rows("file_name, text\n1.png, cafe\u{301} \n , \n", "metadata.csv")
        #expect(found.map { $0.caption.map { Array($0.utf8) } } == [Array(" cafe\u{301} ".utf8)])
    }

    @Test("A picture without a text has no caption")
    func missing() throws {
        let objects = """
            {"file_name": "1.png", "text": "snow"}
            {"file_name": "2.png", "text": " "}
            {"file_name": "3.png", "text": null}
            {"file_name": "4.png"}
            """
        #expect(try rows(objects, "metadata.jsonl").map(\.caption) == ["snow", nil, nil, nil])
        #expect(try rows("file_name,text\n1.png,snow\n2.png,\n3.png", "a.csv").map(\.caption) == ["snow", nil, nil])
    }

    @Test(
        "A broken table is refused in one line that says where",
        arguments: [
            ("", " has no lines;"),
            ("file_name,text\n", " has no lines;"),
            ("1.png,fox\n2.png,cat", ", line 1: no text in the column `file_name`;"),
            ("file_name,text\n1.png,fox\n,cat", ", line 3: no text in the column `file_name`;"),
            ("file_name,name\n1.png,fox", ", line 1: no text in the column `text`;"),
            (
                "file_name,text\n1.png,a red house, with a garden",
                ", row 2: 3 columns, expected 2; put texts with commas"
            ),
            ("file_name,text\n1.png,\"a\"red house", " has a quotation mark in a wrong place;"),
            (
                "file_name,text\n1.png,\"a red house\n2.png,fox",
                ", line 2 cannot be used: a quotation mark is never closed;"
            ),
        ])
    func badTable(text: String, problem: String) {
        expectRefusal(text, "metadata.csv", problem)
    }

    private static let goodLine = #"{"file_name": "1.png", "text": "fox"}"# + "\n"

    @Test(
        "A broken file of captions is refused in one line that says where",
        arguments: [
            ("", " has no lines;"),
            ("\n \n", " has no lines;"),
            (goodLine + "\n1.png,fox", ", line 3: not a JSON object;"),
            (goodLine + #"["1.png", "fox"]"#, ", line 2: not a JSON object;"),
            (goodLine + #"{"file_name": "2.png", "te"#, ", line 2: not a JSON object;"),
            (goodLine + #"{"text": "fox"}"#, ", line 2: no text for the key `file_name`;"),
            (#"{"file_name": "1.png"}"#, ", line 1: no text for the key `text`;"),
            (#"{"file_name": "1.png", "text": 7}"#, ", line 1: no text for the key `text`;"),
        ])
    func badObjects(text: String, problem: String) {
        expectRefusal(text, "metadata.jsonl", problem)
    }

    private func expectRefusal(_ text: String, _ source: String, _ problem: String) {
        do throws(DatasetError) {
            Issue.record("read as \(try rows(text, source))")
        } catch {
            #expect(error.description.hasPrefix(source + problem), "\(error)")
            #expect(!error.description.contains("\n"))
        }
    }
}
