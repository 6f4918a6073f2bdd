package import DMDArrays
package import DMDDatasets
import DMDEvaluation
package import DMDFiles
import DMDModels
import DMDRuns
package import DMDTraining

extension ShowerKind {
    package func judgedObservables(of arrays: any ExampleSource) throws -> any ArrayObservables {
        try openCalorimeter().map(ShowerObservables.init) ?? plain.judgedObservables(of: arrays)
    }

    package func judgedShape(of arrays: any ExampleSource) throws -> ExampleShape? {
        try openCalorimeter().map { ExampleShape(gridSizes: $0.grid ?? [$0.cellCount]) }
            ?? plain.judgedShape(of: arrays)
    }

    package var fewestCompared: Int { ChallengeMeasures.fewestShowers }

    /// The challenge's classifiers of cells take most of it: one each for teacher, student and other data.
    package func comparisonSeconds(count all: Int) throws -> Double {
        let count = min(configuration.evaluate.images, split(count: all).heldOut.count)
        guard count >= fewestCompared, let calorimeter = try openCalorimeter()
        else {
            return 0
        }
        let rows = [[Float]](repeating: [Float](repeating: 1, count: 1 + calorimeter.cellCount), count: 500)
        let start = monotonicSeconds()
        _ = ChallengeMeasures.auc(data: rows, rows, seed: 0, epochs: 1)
        return (monotonicSeconds() - start) * Double(3 * ChallengeMeasures.epochs * count) / Double(rows.count)
    }

    /// Adds the challenge's histograms to the evaluation of arrays, and its figures if there are enough showers.
    package func evaluate(_ stage: EvaluationStage) throws {
        guard let calorimeter = try openCalorimeter() else { return try ArrayEvaluation(self, stage).finish { $0 } }
        var evaluation = try ArrayEvaluation(self, stage, keepsRows: true)
        let sets = evaluation.sets
        // A rank describes only the showers that its own tests need.
        lazy var comparison = ShowerComparison(calorimeter, data: sets.data.rows, seed: configuration.run.seed)
        lazy var teacher = comparison.showers(sets.teacher.rows)
        lazy var student = comparison.showers(sets.student.rows)
        lazy var others = comparison.showers(sets.others.rows)
        let compared = sets.count < fewestCompared ? [] : [{ teacher }, { others }, { student }]
        // The challenge's classifiers of one set take as long as the strict judges of all.
        let tests = (
            challenge: try compared.enumerated().map { turn, set in
                try stage.ranks.test(turn) { try comparison.figures(of: set()) }
            },
            strict: compared.map { set in stage.ranks.test(3) { comparison.strictFigures(of: set()) } }
        )
        let (challenge, strict) = (try tests.challenge.map { try $0.get() }, try tests.strict.map { try $0.get() })
        guard stage.isLead else { return }

        for (set, figures) in zip([\Judgement.teacher, \.otherData, \.student], strict) {
            guard let before = evaluation.verdict?[keyPath: set] else { continue }
            evaluation.verdict?[keyPath: set] = before.adding(figures.opinions(count: sets.count))
        }
        try evaluation.finish(distributions: comparison.plots([("student", student), ("teacher", teacher)])) {
            if compared.isEmpty { return $0 }
            return ShowerResult(arrays: $0, challenge: challenge, strict: strict)
        }
    }
}

/// The content of `evaluation.json`: that of arrays, with `calochallenge` and `strict_judges`.
struct ShowerResult: EvaluationResult {
    let arrays: ArrayResult
    /// Both have the figures of the ``sets``, in that order.
    let challenge: [ChallengeFigures], strict: [StrictFigures]

    private static let sets = ["teacher", "other data", "student"]

    func encode(to encoder: any Encoder) throws {
        let keys = Self.sets.map { $0.replacing(" ", with: "_") }
        try arrays.encode(to: encoder)
        try ["calochallenge": Dictionary(uniqueKeysWithValues: zip(keys, challenge))].encode(to: encoder)
        try ["strict_judges": Dictionary(uniqueKeysWithValues: zip(keys, strict))].encode(to: encoder)
    }

    var summary: EvaluationSummary {
        var summary = arrays.summary
        summary.table = summary.table.map { row in
            row + (Self.sets.firstIndex(of: row[0]).map { challenge[$0].cells } ?? ChallengeFigures.titles)
        }
        summary.remarks = StrictFigures.lines([2, 0, 1].map { (Self.sets[$0], strict[$0]) }) + summary.remarks
        return summary
    }
}
