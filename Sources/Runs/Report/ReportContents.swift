import DMDFiles

/// Everything that a report shows, as plain values. If a list is empty, the report leaves out its section.
package struct ReportContents: Sendable {
    package struct Stage: Sendable {
        /// Its name, such as `teacher`.
        package var name: String
        package var wallSeconds: Double

        package init(name: String, wallSeconds: Double) { (self.name, self.wallSeconds) = (name, wallSeconds) }
    }

    /// One plot: one or more series over the same horizontal axis.
    package struct Curve: Sendable {
        package enum Scale: Sendable {
            /// Equal differences have equal lengths.
            case linear
            /// Equal ratios have equal lengths. Values that are not positive are left out.
            case logarithmic
        }

        /// A named sequence of points, by ascending x. Points that are not finite are left out.
        package struct Series: Sendable {
            package var name: String
            package var points: [(x: Double, y: Double)]

            package init(name: String, points: [(x: Double, y: Double)]) { (self.name, self.points) = (name, points) }
        }

        package enum Subject: Sendable { case training, data }

        package var title: String
        /// Plots of the data have a section of their own.
        package var subject: Subject
        package var horizontal: String
        package var scale: Scale
        /// The series, told apart by colour: six colours, then they repeat.
        package var series: [Series]

        package init(
            title: String, subject: Subject = .training, horizontal: String = "step", scale: Scale = .linear,
            series: [Series]
        ) {
            (self.title, self.subject, self.series) = (title, subject, series)
            (self.horizontal, self.scale) = (horizontal, scale)
        }
    }

    /// Histograms of the data and of generators, with the same bins and numbers of examples.
    package struct Distribution: Sendable {
        let title: String
        let edges: [Double]
        let isLogarithmic: Bool
        let reference: [Int]
        let others: [(name: String, counts: [Int], separation: Double)]

        package init(
            title: String, edges: [Double], isLogarithmic: Bool, reference: [Int],
            others: [(name: String, counts: [Int], separation: Double)]
        ) {
            (self.title, self.edges, self.isLogarithmic) = (title, edges, isLogarithmic)
            (self.reference, self.others) = (reference, others)
        }
    }

    package struct Grid: Sendable {
        package var caption: String
        /// The bytes of its PNG file.
        package var png: [UInt8]

        package init(caption: String, png: [UInt8]) { (self.caption, self.png) = (caption, png) }
    }

    /// A fact about the run, such as its number of ranks.
    package struct Fact: Sendable {
        package var label: String
        package var value: String

        package init(label: String, value: String) { (self.label, self.value) = (label, value) }
    }

    package struct Event: Sendable {
        package var time: String
        package var name: String
        /// Details, in the order in which the report prints them.
        package var details: [Fact]

        package init(time: String, name: String, details: [Fact]) {
            (self.time, self.name, self.details) = (time, name, details)
        }
    }

    package var title: String
    package var runName: String
    /// The evaluation, or nil if there is none.
    package var result: EvaluationSummary?
    package var stages: [Stage]
    package var curves: [Curve]
    package var distributions: [Distribution] = []
    package var grids: [Grid]
    package var configuration: String
    package var facts: [Fact]
    package var events: [Event]

    package init(
        title: String, runName: String, result: EvaluationSummary?, stages: [Stage], curves: [Curve], grids: [Grid],
        configuration: String, facts: [Fact], events: [Event]
    ) {
        (self.title, self.runName, self.result, self.stages) = (title, runName, result, stages)
        (self.curves, self.grids, self.configuration) = (curves, grids, configuration)
        (self.facts, self.events) = (facts, events)
    }
}

/// The result of an evaluation for any kind of data, as the terminal and the report show it.
package struct EvaluationSummary: Sendable, Equatable {
    /// A figure that the report shows large.
    package struct Highlight: Sendable, Equatable {
        package let value: String, meaning: String

        package init(_ value: String, _ meaning: String) { (self.value, self.meaning) = (value, meaning) }
    }

    /// The lines of a table. The first line has the titles.
    package var table: [[String]]
    /// Sentences about the distribution of the student's examples. The verdict comes first, and then the differences
    /// from the data, the largest first. Empty if no certificate was made.
    package var findings: [String]
    /// Further sentences about the examples, such as whether they are copies.
    package var remarks: [String] = []
    package var highlights: [Highlight]
    /// A sentence for the top of the report, and one for the end of the table; empty: none.
    package var introduction: String, note: String
    /// Sentences about figures that could not be computed, and what they need.
    package var omissions: [String]

    package init(
        table: [[String]], findings: [String] = [], highlights: [Highlight] = [], introduction: String = "",
        note: String = "", omissions: [String] = []
    ) {
        (self.table, self.findings, self.highlights) = (table, findings, highlights)
        (self.introduction, self.note, self.omissions) = (introduction, note, omissions)
    }

    /// The table with aligned columns. Below it are the verdict on the student and the largest difference from the
    /// data, if there are any, and the omissions. No line end after the last line.
    package var text: String {
        let difference = findings.dropFirst().first.map { " The largest difference: \($0)." } ?? ""
        return Columns.text(table) + (findings.first.map { "\n\n" + $0 + difference } ?? "")
            + remarks.map { "\n" + $0 }.joined()
            + (omissions.isEmpty ? "" : "\n\n" + omissions.joined(separator: "\n"))
    }
}
