import DMDFiles
import DMDModels
import DMDRuns
import DMDTrainingTestSupport
import Foundation
import Testing

@testable import DMDArrays
@testable import DMDEvaluation
@testable import DMDTraining

/// `report.html` can be sent on.
struct SharedReportTests {
    private func contents(_ shape: ExampleShape?) -> ReportContents {
        let rest = [Double](repeating: 0, count: (shape?.count ?? 2) - 2)
        let real = (0..<50).map { (row: Int) -> [Double] in [Double(123_456 + row), Double(row % 7)] + rest }
        let drawn = real.map { row in row.map { $0 + 100 } }
        let gallery = ArrayGallery(
            shape: shape, fields: [Field(name: "salary"), Field(name: "day")], data: real, teacher: drawn,
            student: drawn, neighbours: [(drawn[0], real[0])])
        var contents = ReportContents(title: "", runName: "", configuration: "")
        (contents.curves, contents.grids) = (gallery.lines, [.init(caption: "Student", png: [1])])
        contents.events = [
            ("", "notice", [("text", "row 5 has Ada")]), ("", "worker failed", [("reason", "Ada is no number")]),
        ]
        (contents.scatters, contents.rows) = (gallery.pairs, gallery.nearestRows)
        return contents
    }

    @Test("It has no real row, series or point, and no message", arguments: [nil, ExampleShape(arraySizes: [2, 300])])
    func arrays(shape: ExampleShape?) {
        let whole = Report.html(contents(shape))
        let shared = Report.html(contents(shape).withoutRealExamples(samplesMayBeCopies: false, wholePage: ""))
        for sign in ["Ada"] + (shape == nil ? ["123456", ">Data<"] : ["Data, channel", "training example"]) {
            #expect(whole.contains(sign) && !shared.contains(sign), "\(sign)")
        }
        #expect(shared.contains(shape == nil ? ">Student<" : "Student, channel"))
        #expect(
            !Report.html(contents(shape).withoutRealExamples(samplesMayBeCopies: true, wholePage: "")).contains(
                "Student"))
    }

    @Test("Real pictures are only on the other page")
    func pictures() throws {
        let run = TemporaryRun()
        _ = try runAllStages(TinyRun(folder: run.folder).configuration)
        let pages = try [run.layout.report, run.layout.realExamples].map {
            try String(contentsOfFile: $0, encoding: .utf8)
        }
        #expect(pages.map { $0.ranges(of: "<img").count } == [2, 4])
        #expect(!["data", "nearest"].map(run.layout.samples).contains(where: DurableFolder.isFile))
    }

    @Test("Findings round the real values at the ends of a range")
    func findings() {
        let range = 48_213.0...51_877.0
        #expect([range.lowerBound, range.upperBound].map(range.coarseText) == ["48200", "51900"])
    }

    @Test("A student that is judged worse than a kept one says so, and names that")
    func worse() {
        func verdict(_ auc: Double) -> Verdict {
            Verdict([.init(judge: "trees", auc: auc, examples: 2000)], distance: 0.1, coverage: 0.9)
        }
        let earlier = EarlierVerdicts(students: [("a/student-8", verdict(0.7)), ("a/student-20", verdict(0.6))])
        let answers = [0.8, 0.605, 0.52].map { earlier.section(beside: verdict($0))?.sentences[0] ?? "" }
        #expect(answers[0].contains("judged worse") && answers[0].hasSuffix("a/student-20"))
        #expect(answers[1].contains("as good as") && answers[2].contains("judged better"))
    }
}
