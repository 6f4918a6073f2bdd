import DMDDatasets
import DMDEvaluation
import DMDFiles
import DMDModels
import DMDTraining
import Foundation

/// Shows arrays in the report as their owner looks at them: maps as pictures, series as lines, tables as pairs of columns.
struct ArrayGallery {
    /// Nil for rows.
    let shape: ExampleShape?
    /// Those of the values. In a table, the conditions follow, but not in the `neighbours`.
    let fields: [Field]
    /// What stands for a gap in each column of a table.
    var gapMarks: [Double?] = []
    let data: [[Double]], teacher: [[Double]], student: [[Double]]
    let neighbours: [(sample: [Double], original: [Double])]

    private var sets: [(name: String, examples: [[Double]], isReal: Bool)] {
        [("Data", data, true), ("Teacher", teacher, false), ("Student", student, false)]
    }

    /// Writes the sheets of maps and volumes.
    func pictures(_ writer: SampleWriter) throws -> [ReportContents.Grid] {
        guard let sheets = shape.flatMap({ MapSheets($0, real: data.spread(atMost: 24)) }) else { return [] }
        return try sets.map { name, examples, isReal in
            let (sheet, caption) = (sheets.sheet(examples.spread(atMost: 3 * sheets.columns)), name + sheets.note)
            return try isReal
                ? .init(ofRealExamples: sheet, caption) : writer.write(sheet, name: name.lowercased(), caption)
        } + sheets.grids(of: neighbours)
    }

    /// Some series of each set in their first two channels, and a sample over its nearest training example.
    var lines: [ReportContents.Curve] {
        guard let shape, shape.gridSizes.count == 1 else { return [] }
        return shape.channelPlaces.prefix(2).enumerated().flatMap { channel, places in
            let unit = ObservableUnit(
                "channel \(channel)", values: data.prefix(20).flatMap { row in places.map { row[$0] } })
            func plot(_ title: String, _ examples: [(String, [Double])], isReal: Bool) -> ReportContents.Curve {
                .init(
                    title: "\(title), \(unit.name)", subject: isReal ? .realExamples : .examples, horizontal: "place",
                    series: examples.map { name, values in
                        (name: name, points: places.enumerated().map { (Double($0), Double(unit(values[$1]))) })
                    })
            }
            return sets.map { plot($0, $1.spread(atMost: 5).enumerated().map { ("\($0 + 1)", $1) }, isReal: $2) }
                + neighbours.prefix(1).map {
                    plot("Nearest training example", [("sample", $0), ("training example", $1)], isReal: true)
                }
        }
    }

    /// The pairs of columns that depend most on each other in the data.
    var pairs: [ReportContents.Scatter] {
        guard shape == nil else { return [] }
        let (columns, shown) = (fields.columns.prefix(100), sets.map { $0.examples.spread(atMost: 500) })
        let units = columns.indices.map { place in
            ObservableUnit(columns[place].name.onOneLine, values: shown[0].map { $0[place] })
        }
        let values = shown.map { rows in columns.indices.map { place in rows.map { units[place]($0[place]) } } }
        return mostDependentPairs(of: values[0], count: 6).map { x, y in
            ReportContents.Scatter(
                horizontal: (units[x].name, columns[x].field.words), vertical: (units[y].name, columns[y].field.words),
                sets: zip(sets, values).map { ($0.name, zip($1[x], $1[y]).map { (Double($0), Double($1)) }) })
        }
    }

    /// Some rows of the student, each above its nearest training row.
    var nearestRows: EvaluationResult.Section? {
        guard shape == nil, !neighbours.isEmpty else { return nil }
        let columns = fields.columns.prefix(min(30, neighbours[0].sample.count))
        func cells(_ row: [Double]) -> [String] {
            columns.indices.map {
                gapMarks.dropFirst($0).first == row[$0] ? "" : columns[$0].field.text(row[$0]).onOneLine
            }
        }
        var table = [[""] + columns.map(\.name.onOneLine)]
        for (sample, original) in neighbours.prefix(5) {
            table.append(["sample"] + cells(sample))
            table.append(["  nearest"] + cells(original))
        }
        return .init(title: "Samples and their nearest training rows", table: table)
    }
}
