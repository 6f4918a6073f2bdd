import DMDArrays
import DMDConfiguration
import DMDDatasets
import DMDExport
import DMDFiles
import DMDTestSupport
import DMDTraining
import DMDTransforms
import Foundation
import Testing

@testable import DMDRuns

/// What a run keeps out of its student unless it is asked.
struct TablePrivacyTests {
    /// The names of the columns that are learnt, if each of the 3,000 rows has these cells.
    private func learnt(
        _ header: String, _ change: (inout RunConfiguration) -> Void = { _ in }, cells: (_ row: Int) -> String
    ) throws -> [String] {
        var run = try FileRun()
        try run.write("a.csv", lines: [header + ",amount"] + (0..<3000).map { "\(cells($0)),\($0 * 37 % 1009).25" })
        try run.configure("a.csv", change)
        return try PlainArrayKind(run.configuration).openArrays().valueFields.dropLast().map(\.name)
    }

    private static func scattered(_ number: Int, digits: Int) -> Int {
        var random = SplitMix(seed: UInt64(number))
        let least = Int(pow(10, Double(digits - 1)))
        return random.integer(in: least...10 * least - 1)
    }

    @Test("No person is in the samples, the exports or the report", arguments: [30, 90, 400, 5000])
    func orders(people: Int) throws {
        var run = try FileRun()
        let own = (0..<people).map { ["Zq\($0)x Vy", "\(Self.scattered($0, digits: 10))", "zq\($0)x@example.org"] }
        let lines = (0..<max(1200, 2 * people)).map {
            (own[$0 % people] + [
                "\(Self.scattered($0 % people, digits: 6))", "land \($0 % people % 3)", "\($0 % 97).5",
            ])
            .joined(separator: ",")
        }
        try run.write("orders.csv", lines: ["a,b,c,d,country,amount"] + lines)
        try run.configure("orders.csv") { $0.data.transform = .table }
        #expect(try run.findings.contains("left out the column `c`: it holds e-mail addresses"))
        try run.train()
        #expect(try run.samples("made.csv").valueFields.map(\.name) == ["country", "amount"])
        #expect(try run.export().description.transform?.fields?.values.map(\.name) == ["country", "amount"])
        let report = try String(contentsOfFile: run.layout.report, encoding: .utf8)
        #expect(!report.contains("x Vy") && !report.contains("@example") && !report.contains(own[7][1]))
    }

    @Test("Headings and cells each tell people from places and things")
    func signs() throws {
        for header in [
            "name", "Last Name", "customerName", "surname", "patient", "KundenID", "street_address", "approved_by",
        ] {
            #expect(try learnt(header) { "Qx\($0 % 30)" } == [], "\(header)")
        }
        for header in ["origin", "native.country", "product name", "airport_id", "store", "PhoneService"] {
            #expect(try learnt(header) { "Qx\($0 % 30)" } == [header])
        }
        #expect(try learnt("c") { "\(["Anna", "Zyx", "John"][$0 % 3]) Q\($0 % 30)" } == [])
        #expect(try learnt("c") { "+1 (555) 010-\(1000 + $0 % 30)" } == [])
        #expect(try learnt("c,OrderNo") { "Dr. Qx\($0 % 6),\(700_001 + $0)" } == [])
        #expect(try learnt("c,DOB,pay") { "\(7 * ($0 % 90)),\(1900 + $0 % 90)-05-17,\(31 * ($0 % 90))" } == [])
        #expect(try learnt("DOB,c") { "\(1900 + $0 % 90)-05-17,\($0 % 7)" } == ["DOB", "c"])
        #expect(try learnt("ssn,order_id") { "\(Self.scattered($0, digits: 9)),\($0 / 2)" } == [])
        #expect(
            try learnt("t,cell_id,passengers") { "\(1_600_000_001 + $0 % 300 * 7),\($0 % 45),\($0 % 31)" }.count == 3)
        #expect(try learnt("name", { $0.data.keep = ["name"] }) { "Qx\($0 % 30)" } == ["name"])
        #expect(try learnt("name", { $0.data.values = ["name", "amount"] }) { "Qx\($0 % 30)" } == ["name"])
        #expect { try learnt("name", { $0.data.keep = ["mane"] }) { "Qx\($0 % 30)" } } throws: {
            "\($0)".contains("`mane` is none of the columns")
        }
    }

    @Test("A class of one person is rare, however many rows it has")
    func classOfOnePerson() throws {
        var run = try FileRun()
        let lines = (0..<1200).map {
            "Qx\($0 % 60),\($0 % 60 == 7 ? "Huntington" : $0 % 7 < 3 ? "flu" : "cold"),\($0 % 97).5"
        }
        try run.write("visits.csv", lines: ["patient,diagnosis,x"] + lines)
        try run.configure("visits.csv")
        #expect(try PlainArrayKind(run.configuration).openArrays().valueFields[0].words == ["(rare)", "cold", "flu"])
    }

    @Test("Classes of very few rows are one, which leaves the others their relations")
    func rareClasses() throws {
        var run = try FileRun()
        let lines = (0..<1200).map { "town \($0 < 100 ? 100 + $0 : $0 % 60),land \($0 % 60 % 4),\($0 % 97).5" }
        try run.write("towns.csv", lines: ["town,country,x"] + lines)
        try run.configure("towns.csv") { $0.data.transform = .table }
        #expect(try run.findings.contains("town: classes of fewer than 5 rows (100) are learnt as one, (rare)"))
        try run.train()
        _ = try run.samples("made.csv", count: 1000)
        let rows = try String(contentsOfFile: run.path("made.csv"), encoding: .utf8).split(separator: "\n").dropFirst()
            .map { $0.split(separator: ",").prefix(2).map { Int($0.dropFirst(5)) } }
        #expect(rows.allSatisfy { row in row[0].map { $0 < 60 && $0 % 4 == row[1] } ?? true })
        #expect(Set(rows.filter { $0[0] == nil }.map { $0[1] }).count > 1)

        #expect(try learnt("c") { "Qx\($0 / 3)" } == [])
        #expect(try learnt("c", { $0.data.fewestRows = 1 }) { "Qx\($0 / 3)" } == ["c"])
        #expect { try learnt("c", { $0.data.conditions = ["c"] }) { "Qx\($0 / 3)" } } throws: {
            "\($0)".contains("set data.fewestRows to 1")
        }
    }
}
