package import DMDCoordination
package import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDModels
import DMDRuns
import DMDTensors
package import DMDTraining
import DMDTransforms

extension ArrayKind {
    package var noun: ExampleNoun {
        guard configuration.data.calorimeter.isEmpty else { return .shower }
        let network = configuration.network
        return [.row, .series, .map, .volume][
            network.arraySizes.isEmpty ? 0 : min(3, network.exampleShape.gridSizes.count)]
    }

    package func evaluatedCount(of examples: any ExampleSource) -> Int {
        min(configuration.evaluate.images, mostJudged(of: examples))
    }

    /// The conditions of all judged examples are in memory, and they can be maps.
    private func mostJudged(of examples: any ExampleSource) -> Int {
        min(examples.count, max(Trial.fewestExamples, (1 << 25) / max(1, configuration.network.numberCount)))
    }

    package func judgingPlan(of examples: any ExampleSource) throws -> JudgingPlan? {
        try JudgingPlan(
            configuration, shape: judgedShape(of: examples),
            width: max(examples.elementCount, judgedObservables(of: examples).names.count),
            mostExamples: mostJudged(of: examples))
    }

    /// The challenge's classifiers of cells take most of it: one each for teacher, student and other data.
    package func comparisonSeconds(count all: Int) throws -> Double {
        let count = min(configuration.evaluate.images, split(count: all).heldOut.count)
        guard count >= ChallengeMeasures.fewestShowers, let calorimeter = try configuration.data.openCalorimeter()
        else {
            return 0
        }
        let rows = [[Float]](repeating: [Float](repeating: 1, count: 1 + calorimeter.cellCount), count: 500)
        let start = monotonicSeconds()
        _ = ChallengeMeasures.auc(data: rows, rows, seed: 0, epochs: 1)
        return (monotonicSeconds() - start) * Double(3 * ChallengeMeasures.epochs * count) / Double(rows.count)
    }

    /// Compares the examples of teacher and student with those of the data's files, whose conditions both get.
    package func evaluate(_ stage: EvaluationStage) throws {
        let source = try openOriginals()
        let judged = try JudgedArrays(self, source)
        let judging = try Judging(stage, judged, condition: judged.condition(of: Array(judged.indices.indices)))
        let (fields, calorimeter) = (judged.fields, try configuration.data.openCalorimeter())
        let sets = try HeldOutSets(
            judged, judging, stage, areNeededWhole: calorimeter != nil || fields.values.areColumns)

        var result = try figures(of: sets, judged, source, stage)
        let copies = try judging.copies()
        (result.teacher.copies, result.student.copies) = (copies?.teacher, copies?.student)
        var verdict = try judging.judgement(copies: copies)
        let distributions = try calorimeter.map { try compareShowers(sets, in: $0, stage, into: &result) }
        guard stage.isLead else { return }

        for (name, set) in [("teacher", \Judgement.teacher), ("student", \.student), ("other_data", \.otherData)] {
            guard let before = verdict?[keyPath: set], let strict = result.strictJudges?[name] else { continue }
            verdict?[keyPath: set] = before.adding(strict.opinions(count: sets.count))
        }
        verdict?.join(teacher: &result.teacher.certificate, student: &result.student.certificate, count: sets.count)
        result.verdict = verdict
        let given = judged.observer.shape == nil && fields.conditions.areColumns ? fields.conditions : []
        func shown(_ set: HeldOutSets.Examples) -> [[Double]] {
            set.rows.map { given.isEmpty ? $0.values : $0.values + $0.conditions }
        }
        let gallery = ArrayGallery(
            shape: judged.observer.shape, fields: fields.values + given, data: shown(sets.data),
            teacher: shown(sets.teacher),
            student: shown(sets.student), neighbours: judging.neighbours)
        try stage.finish(result, verdict: verdict, hasCategories: fields.values.count { $0.words != nil } > 1) {
            report in
            (report.grids, report.scatters, report.rows) = (
                try gallery.pictures(stage.samples), gallery.pairs, gallery.nearestRows
            )
            report.curves += gallery.lines + (distributions == nil ? sets.histograms(judged.observer.names) : [])
            report.distributions = distributions ?? []
        }
    }

    /// The figures of the observables. Collective.
    private func figures(
        of sets: HeldOutSets, _ judged: JudgedArrays, _ source: any ExampleSource, _ stage: EvaluationStage
    ) throws -> ArrayResult {
        let (count, seed, needs) = (sets.count, configuration.run.seed, needs(try judgedObservables(of: source)))
        let (observer, columns) = (judged.observer, judged.fields)
        lazy var realExamples =
            count < needs.classifier
            ? nil
            : RealExamples(
                data: sets.data.observed, others: sets.others.observed, names: observer.names,
                conditionNames: observer.firstCondition.map { [$0.unit.name] } ?? [],
                conditionWords: observer.firstCondition?.words, seed: seed)
        func distance(_ set: HeldOutSets.Examples) throws -> Double? {
            count < needs.distance ? nil : try set.observed.frechetDistance(to: sets.data.observed)
        }
        func whole(_ set: HeldOutSets.Examples) -> [[Double]] { set.rows.map { $0.conditions + $0.values } }
        lazy var combinations =
            columns.values.areColumns
            ? UnseenCombinations(
                fields: columns.conditions + columns.values, reference: whole(sets.others), heldOut: whole(sets.data))
            : nil
        func measure(_ set: HeldOutSets.Examples, networkCalls: Int) throws -> ArrayResult.Generator {
            .init(
                networkCalls: networkCalls, frechetDistance: try distance(set),
                certificate: realExamples?.certificate(of: set.observed).adding(
                    combinations?.differences(of: whole(set)) ?? []))
        }
        let (ranks, generators) = (stage.ranks, stage.generators)
        let tests = (
            teacher: try ranks.test(0) {
                try measure(sets.teacher, networkCalls: generators.teacherSampler.networkCalls)
            },
            student: try ranks.test(1) {
                try measure(sets.student, networkCalls: generators.studentSampler.networkCalls)
            },
            others: try ranks.test(2) { try distance(sets.others) },
            both: ranks.test(3) {
                count < needs.classifier
                    ? nil
                    : TwoSampleClassifier.separability(
                        sets.teacher.observed.rows, sets.student.observed.rows, seed: seed)
            }
        )
        return try ArrayResult(
            teacher: tests.teacher.get(), student: tests.student.get(), frechetDistanceOfData: tests.others.get(),
            studentAgainstTeacher: tests.both.get(), examples: count, seed: seed,
            note: [noteOnFigures(of: source), source is KeptArrays ? Self.noteOnKeptData : nil].compactMap(\.self)
                .joined(separator: " "))
    }

    /// Adds the figures of showers, if there are enough of them. Rank 0 gets their histograms. Collective.
    private func compareShowers(
        _ sets: HeldOutSets, in calorimeter: Calorimeter, _ stage: EvaluationStage, into result: inout ArrayResult
    ) throws -> [ReportContents.Distribution] {
        // A rank describes only the showers that its own tests need.
        lazy var comparison = ShowerComparison(calorimeter, data: sets.data.rows, seed: configuration.run.seed)
        lazy var teacher = comparison.showers(sets.teacher.rows)
        lazy var student = comparison.showers(sets.student.rows)
        lazy var others = comparison.showers(sets.others.rows)
        if sets.count >= ChallengeMeasures.fewestShowers {
            let (names, showers) = (["teacher", "other_data", "student"], [{ teacher }, { others }, { student }])
            // The challenge's classifiers of one set take as long as the strict judges of all.
            let challenge = try showers.enumerated().map { turn, set in
                try stage.ranks.test(turn) { try comparison.figures(of: set()) }
            }
            let strict = showers.map { set in stage.ranks.test(3) { comparison.strictFigures(of: set()) } }
            result.challenge = Dictionary(uniqueKeysWithValues: zip(names, try challenge.map { try $0.get() }))
            result.strictJudges = Dictionary(uniqueKeysWithValues: zip(names, try strict.map { try $0.get() }))
        }
        return stage.isLead ? comparison.plots([("student", student), ("teacher", teacher)]) : []
    }

    private static let noteOnKeptData =
        "The data's files are gone, so the real examples are those that the transform gives back from the prepared ones."

    private func valueFields(of arrays: any ExampleSource) throws -> [Field] {
        try (arrays as? ArrayExamples)?.arrays.valueFields ?? fields(of: savedTransform()).values
    }

    func judgedObservables(of arrays: any ExampleSource) throws -> ArrayObservables {
        try ArrayObservables(
            configuration.data.openCalorimeter(), fields: valueFields(of: arrays),
            sizes: configuration.network.arraySizes)
    }

    /// The shape that the data have, whichever the networks see. Nil for rows.
    func judgedShape(of arrays: any ExampleSource) throws -> ExampleShape? {
        let sizes = try (arrays as? ArrayExamples)?.arrays.sizes ?? savedTransform().sizes
        let shape = ExampleShape(arraySizes: sizes)
        if let calorimeter = try configuration.data.openCalorimeter() {
            return ExampleShape(gridSizes: calorimeter.grid ?? [calorimeter.cellCount])
        }
        return try shape.gridSizes.isEmpty || valueFields(of: arrays).areColumns ? nil : shape
    }

    /// The fewest held-out examples for the Fréchet distance, and for a classifier that judges.
    private func needs(_ observables: ArrayObservables) -> (distance: Int, classifier: Int) {
        let featureCount = observables.names.count + givenNumberCount
        return (FrechetDistance.minimumSamples(featureCount: featureCount), TwoSampleClassifier.fewestExamples)
    }

    /// Says which figures the evaluation leaves out, because there are too few examples.
    func noteOnFigures(of arrays: any ExampleSource) throws -> String? {
        let (observables, count) = (try judgedObservables(of: arrays), arrays.count)
        let heldOut = split(count: count).heldOut.count
        let (used, needs) = (min(configuration.evaluate.images, heldOut), needs(observables))
        let missing = [("the Fréchet distance", needs.distance), ("the comparison by a classifier", needs.classifier)]
            .filter { used < $0.1 }.map { "\($0.0) needs \(NumberText.count($0.1)) examples" }
        guard !missing.isEmpty else { return nil }
        let cure =
            heldOut < max(needs.distance, needs.classifier)
            ? "it gets one in five of the data" : "evaluate.images allows no more"
        return "The evaluation has \(counted(used, "example")), because \(cure). It leaves figures out: "
            + missing.joined(separator: ", and ") + "."
    }
}

extension [Field] {
    /// True for a table, whose numbers are different quantities.
    fileprivate var areColumns: Bool { allSatisfy { $0.width == 1 } }
}

/// The held-out examples, the samples for their conditions, and as many training examples.
private struct HeldOutSets {
    /// `rows` may be only the first, for the report.
    typealias Examples = (observed: ObservedExamples, rows: [ArrayData.Row])

    let count: Int
    let data: Examples, others: Examples, teacher: Examples, student: Examples

    /// Collective.
    init(_ judged: JudgedArrays, _ judging: Judging, _ stage: EvaluationStage, areNeededWhole: Bool) throws {
        let (places, width) = (judged.certifyingPlaces, stage.images.source.elementCount)
        let kept = areNeededWhole ? places.count : min(places.count, max(3, (1 << 20) / width))
        let conditions = places.map { judged.conditions[$0] }
        func examples(_ evidence: [Evidence], _ values: [[Double]]) -> Examples {
            (
                judged.observer.observed(places.map { evidence[$0].observables }, conditions: conditions),
                zip(values, conditions).map { ($0, $1) }
            )
        }
        func decoded(_ numbers: [Float]) throws -> [[Double]] {
            try judged.values(of: Tensor(numbers, Shape(kept, width)), 0..<kept, among: places)
        }
        let drawn = try stage.rows(of: judging.drawings, count: kept, width: width)
        count = places.count
        data = examples(judging.real, try judged.values(ofExamples: Array(judged.indices[..<kept])))
        teacher = examples(judging.teacher, try decoded(drawn.teacher))
        student = examples(judging.student, try decoded(drawn.student))

        let learnt = judged.originals.searched.spread(count: places.count)
        var (observables, given, rows): ([[Float]], [[Double]], [ArrayData.Row]) = ([], [], [])
        for batch in learnt.indices.batches(ofRowsOf: width) {
            let own = try judged.rows(Array(learnt[batch]))
            observables += try zip(own, batch).map {
                try judged.observer.observables(of: $0, number: $1, of: "the data")
            }
            given += own.map(\.conditions)
            if areNeededWhole { rows += own }
        }
        others = (judged.observer.observed(observables, conditions: given), rows)
    }

    /// Those of the first 100 observables.
    func histograms(_ names: [String]) -> [ReportContents.Curve] {
        names.prefix(100).enumerated().map { index, name in
            histogram(
                name,
                [("data", data), ("teacher", teacher), ("student", student)].map {
                    ($0, $1.observed.observables.map { $0[index] })
                })
        }
    }
}

/// A plot for the report: how a number is distributed in several sets.
///
/// The first set decides the range of the plot: it leaves out a hundredth of this set's values at each end.
private func histogram(_ title: String, _ sets: [(name: String, values: [Float])]) -> ReportContents.Curve {
    let binCount = 40
    let sorted = sets[0].values.sorted()
    let (low, high) = (sorted[sorted.count / 100], sorted[sorted.count - 1 - sorted.count / 100])
    let width = max(high - low, .leastNormalMagnitude) / Float(binCount)
    return ReportContents.Curve(
        title: title, subject: .data, horizontal: title,
        series: sets.map { name, values in
            var counts = [Int](repeating: 0, count: binCount)
            for value in values where value >= low && value <= high {
                counts[Int(min(Float(binCount - 1), (value - low) / width))] += 1
            }
            return .init(
                name: name,
                points: counts.enumerated().map { bin, count in
                    (x: Double(low + (Float(bin) + 0.5) * width), y: Double(count) / Double(values.count))
                })
        })
}
