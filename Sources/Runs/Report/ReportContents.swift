package import DMDFiles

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

        package enum Subject: Sendable { case training, data, examples, realExamples }

        package var title: String
        /// Each subject has a section of its own.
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

    /// Two columns of a table against each other, in several sets. The first set decides the ranges, and is not empty. In a whole report, it is that of the data.
    package struct Scatter: Sendable {
        /// `words` are the classes that a column's numbers stand for.
        package typealias Column = (name: String, words: [String]?)

        let horizontal: Column, vertical: Column
        let sets: [(name: String, points: [(x: Double, y: Double)])]

        package init(horizontal: Column, vertical: Column, sets: [(name: String, points: [(x: Double, y: Double)])]) {
            (self.horizontal, self.vertical, self.sets) = (horizontal, vertical, sets)
        }
    }

    package struct Grid: Sendable {
        package var caption: String
        /// The bytes of its PNG file.
        package var png: [UInt8]
        /// True if the picture or its caption shows real examples.
        package var isReal: Bool

        package init(caption: String, png: [UInt8], isReal: Bool = false) {
            (self.caption, self.png, self.isReal) = (caption, png, isReal)
        }

        /// A sheet of real examples. It gets no file among the samples.
        package init(ofRealExamples raster: Raster, _ caption: String) throws {
            self.init(caption: caption, png: try PNGFile.encode(raster), isReal: true)
        }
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
    package var scatters: [Scatter] = []
    /// Examples as rows of a table.
    package var rows: EvaluationSummary.Section?
    package var grids: [Grid]
    package var configuration: String
    package var facts: [Fact]
    package var events: [Event]
    /// Tells the reader whether the page can be sent on.
    package var privacyNote = "This page can show real examples, so keep it as private as your data."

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

    /// A question, its answer in words, and the figures behind it.
    package struct Section: Sendable, Equatable {
        let title: String
        let sentences: [String]
        /// Findings, of which a terminal shows only the first.
        let items: [String]
        /// The first line has the titles. A line that begins with a space is a detail of one above.
        let table: [[String]]
        /// Tells the reader of the report how to read the table.
        let note: String

        package init(
            title: String, sentences: [String] = [], items: [String] = [], table: [[String]], note: String = ""
        ) {
            (self.title, self.sentences, self.items, self.table, self.note) = (title, sentences, items, table, note)
        }

        var text: String {
            let lines = sentences.prefix(1) + items.prefix(3).map { "- " + $0 } + sentences.dropFirst()
            return ([title, Columns.text(table)] + lines).joined(separator: "\n")
        }
    }

    /// The verdict, and whether the distillation was worth it. Empty if no judge was asked.
    package var sections: [Section] = []
    /// The figures of this kind of data. The first line has the titles.
    package var table: [[String]]
    /// Sentences with further figures.
    package var remarks: [String] = []
    package var highlights: [Highlight]
    /// A sentence for the top of the report, and one for the end of the table; empty: none.
    package var introduction: String, note: String
    /// Sentences about figures that could not be computed, and what they need.
    package var omissions: [String]

    package init(
        table: [[String]], highlights: [Highlight] = [], introduction: String = "",
        note: String = "", omissions: [String] = []
    ) {
        (self.table, self.highlights) = (table, highlights)
        (self.introduction, self.note, self.omissions) = (introduction, note, omissions)
    }

    /// The table with aligned columns, the omissions, and last the sections, which so stay on the screen. No line end after the last
    /// line.
    package var text: String {
        let parts =
            [[Columns.text(table)] + remarks, omissions].map { $0.joined(separator: "\n") } + sections.map(\.text)
        return parts.filter { !$0.isEmpty }.joined(separator: "\n\n")
    }
}
