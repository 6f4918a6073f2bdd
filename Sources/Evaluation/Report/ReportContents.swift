package import DMDFiles

/// Everything that a report shows, as plain values. If a list is empty, the report leaves out its section.
package struct ReportContents: Sendable {
    package typealias Stage = (name: String, wallSeconds: Double)
    /// A fact about the run, such as its number of ranks.
    package typealias Fact = (label: String, value: String)
    package typealias Event = (time: String, name: String, details: [Fact])

    /// One plot: one or more series over the same horizontal axis.
    package struct Curve: Sendable {
        package enum Scale: Sendable {
            /// Equal differences have equal lengths.
            case linear
            /// Equal ratios have equal lengths. Values that are not positive are left out.
            case logarithmic
        }

        /// A named sequence of points, by ascending x. Points that are not finite are left out.
        package typealias Series = (name: String, points: [(x: Double, y: Double)])

        package enum Subject: Sendable { case training, data, calibration, examples, realExamples }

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

    package var title: String
    package var runName: String
    /// The evaluation, or nil if there is none.
    package var result: EvaluationResult?
    package var stages: [Stage] = []
    package var curves: [Curve] = []
    package var distributions: [Distribution] = []
    package var scatters: [Scatter] = []
    /// Examples as rows of a table.
    package var rows: EvaluationResult.Section?
    package var grids: [Grid] = []
    package var configuration: String
    package var facts: [Fact] = []
    package var events: [Event] = []
    /// Tells the reader whether the page can be sent on.
    package var privacyNote = "This page can show real examples, so keep it as private as your data."

    package init(title: String, runName: String, configuration: String) {
        (self.title, self.runName, self.configuration) = (title, runName, configuration)
    }
}
