package import DMDArrays
import DMDConfiguration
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
        guard let calorimeter = try openCalorimeter() else { return try ArrayEvaluation(self, stage).finish() }
        var evaluation = try ArrayEvaluation(self, stage, keepsRows: true)
        let sets = evaluation.sets
        // A rank describes only the showers that its own tests need.
        lazy var comparison = ShowerComparison(calorimeter, data: sets.data.rows, seed: configuration.run.seed)
        lazy var teacher = comparison.showers(sets.drawn.teacher.rows)
        lazy var student = comparison.showers(sets.drawn.student.rows)
        lazy var others = comparison.showers(sets.others.rows)
        let compared = sets.count < fewestCompared ? [] : [{ student }, { teacher }, { others }]
        let challenge = try stage.ranks.map(compared) { try comparison.figures(of: $0()) }
        let strict = try stage.ranks.map(compared) { comparison.strictFigures(of: $0()) }
        guard stage.isLead else { return }

        for (set, figures) in zip([\RunVerdicts.student, \.teacher, \.otherData], strict) {
            guard let before = evaluation.judged.verdicts?[keyPath: set] else { continue }
            evaluation.judged.verdicts?[keyPath: set] = before.adding(figures.opinions(count: sets.count))
        }
        if !compared.isEmpty { evaluation.result.add(challenge, strict) }
        try evaluation.finish(distributions: comparison.plots([("student", student), ("teacher", teacher)]))
    }
}

extension EvaluationResult {
    /// Adds `calochallenge` and `strict_judges`. Both have the figures of student, teacher and other data, in that order.
    mutating func add(_ challenge: [ChallengeFigures], _ strict: [StrictFigures]) {
        let rows: [Row] = [.student, .teacher, .otherData]
        for (index, key) in ["student", "teacher", "other_data"].enumerated() {
            fields["calochallenge." + key] = challenge[index]
            fields["strict_judges." + key] = strict[index]
        }
        for (column, cell) in challenge[0].cells.enumerated() {
            addColumn(cell.title, Dictionary(uniqueKeysWithValues: zip(rows, challenge.map { $0.cells[column].text })))
        }
        remarks = StrictFigures.lines(zip(rows, strict).map { ($0.rawValue, $1) }) + remarks
    }
}
