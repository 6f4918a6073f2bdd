import Testing

@testable import DMDRuns

struct JSONMessageTests {
    @Test(
        "Options and keys are parts of their own, and the parts make up the text",
        arguments: [
            ("set another run.folder, or start over (--fresh)", ["|run.folder|", "fresh||"]),
            ("give it --minutes 12 or more cores", ["minutes||12"]),
            ("name them, as in --set 'data.values=[a, b]'", ["set|data.values|[a, b]"]),
            ("add --set teacher.steps=400.", ["set|teacher.steps|400"]),
            ("with --set data.resolution, give larger ones", ["set|data.resolution|"]),
            ("cannot read /data/run.folder or a--fresh", []),
        ])
    func parts(text: String, names: [String]) throws {
        let parts = try #require(JSONMessage(.failure, text).parts)
        #expect(parts.map(\.text).joined() == text)
        let found = parts.map { [$0.option, $0.key, $0.value].map { $0 ?? "" }.joined(separator: "|") }
        #expect(found.filter { $0 != "||" } == names)
    }
}
