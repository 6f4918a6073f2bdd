package import DMDCoordination
package import DMDDatasets
import DMDDiffusion
package import DMDEvaluation
package import DMDFiles
import DMDModels
package import DMDRuns
import DMDTensors
package import DMDTraining
import DMDTransforms

/// Compares the examples of teacher and student with those of the data's files, whose conditions both get.
package struct ArrayEvaluation {
    package let sets: HeldOutSets
    /// A kind may add the opinions of its own judges.
    package var verdict: Judgement?
    private var result: ArrayResult
    private let stage: EvaluationStage, judged: JudgedArrays, judging: Judging

    /// With `keepsRows`, the sets have all their examples. Collective.
    package init(_ kind: any ArrayKind, _ stage: EvaluationStage, keepsRows: Bool = false) throws {
        let source = try kind.openOriginals()
        let judged = try JudgedArrays(kind, source, student: stage.generators.student)
        (self.stage, self.judged) = (stage, judged)
        judging = try Judging(stage, judged, condition: judged.condition(of: Array(judged.indices.indices)))
        sets = try HeldOutSets(judged, judging, stage, areNeededWhole: keepsRows || judged.fields.values.areColumns)
        result = try kind.figures(of: sets, judged, source, stage)
        let copies = try judging.copies()
        (result.teacher.copies, result.student.copies) = (copies?.teacher, copies?.student)
        verdict = try judging.judgement(copies: copies)
    }

    /// Rank 0 writes the report, and what `complete` makes of the result. `distributions` replace the histograms of the observables.
    package func finish(
        distributions: [ReportContents.Distribution] = [], _ complete: (ArrayResult) -> any EvaluationResult
    ) throws {
        guard stage.isLead else { return }
        var (result, verdict) = (result, verdict)
        verdict?.join(teacher: &result.teacher.certificate, student: &result.student.certificate, count: sets.count)
        result.verdict = verdict
        let fields = judged.fields
        let given = judged.observer.shape == nil && fields.conditions.areColumns ? fields.conditions : []
        func shown(_ set: HeldOutSets.Examples) -> [[Double]] {
            set.rows.map { given.isEmpty ? $0.values : $0.values + $0.conditions }
        }
        let gallery = ArrayGallery(
            shape: judged.observer.shape, fields: fields.values + given,
            gapMarks: judged.transform.table?.gapMarks ?? [], data: shown(sets.data),
            teacher: shown(sets.teacher), student: shown(sets.student), neighbours: judging.neighbours)
        let hasCategories = judged.transform.table == nil && fields.values.count { $0.words != nil } > 1
        try stage.finish(complete(result), verdict: verdict, hasCategories: hasCategories) { report in
            report.grids = try gallery.pictures(stage.samples)
            (report.scatters, report.rows, report.distributions) = (gallery.pairs, gallery.nearestRows, distributions)
            report.curves += gallery.lines + (distributions.isEmpty ? sets.histograms(judged.observer.names) : [])
        }
    }
}

extension ArrayKind {
    package var noun: ExampleNoun {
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

    package func evaluate(_ stage: EvaluationStage) throws { try ArrayEvaluation(self, stage).finish { $0 } }

    /// The figures of the observables. Collective.
    fileprivate func figures(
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
                try measure(
                    sets.teacher, networkCalls: judged.givenSamples == nil ? generators.teacherSampler.networkCalls : 0)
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

    private static var noteOnKeptData: String {
        "The data's files are gone, or were read otherwise when the run began. So the real examples are those that the transform gives back from the prepared ones."
    }

    private func valueFields(of arrays: any ExampleSource) throws -> [Field] {
        try arrays.arrayData?.valueFields ?? fields(of: savedTransform()).values
    }

    package func judgedObservables(of arrays: any ExampleSource) throws -> any ArrayObservables {
        PlainObservables(fields: try valueFields(of: arrays), sizes: configuration.network.arraySizes)
    }

    package func judgedShape(of arrays: any ExampleSource) throws -> ExampleShape? {
        let sizes = try arrays.arrayData?.sizes ?? savedTransform().sizes
        let shape = ExampleShape(arraySizes: sizes)
        return try shape.gridSizes.isEmpty || valueFields(of: arrays).areColumns ? nil : shape
    }

    /// The fewest held-out examples for the Fréchet distance, and for a classifier that judges.
    private func needs(_ observables: any ArrayObservables) -> (distance: Int, classifier: Int) {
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
package struct HeldOutSets {
    /// `rows` may be only the first, for the report.
    package typealias Examples = (observed: ObservedExamples, rows: [ArrayData.Row])

    package let count: Int
    package let data: Examples, others: Examples, teacher: Examples, student: Examples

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
        func decoded(_ numbers: [Float], byStudent: Bool) throws -> [[Double]] {
            try judged.values(of: Tensor(numbers, Shape(kept, width)), byStudent: byStudent, 0..<kept, among: places)
        }
        let drawn = try stage.rows(of: judging.drawings, count: kept, width: width)
        count = places.count
        data = examples(judging.real, try judged.values(ofExamples: Array(judged.indices[..<kept])))
        teacher = examples(judging.teacher, try decoded(drawn.teacher, byStudent: false))
        student = examples(judging.student, try decoded(drawn.student, byStudent: true))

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
