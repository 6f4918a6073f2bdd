import DMDConfiguration
package import DMDCoordination
package import DMDDatasets
import DMDDiffusion
package import DMDEvaluation
package import DMDFiles
import DMDModels
import DMDRuns
import DMDTensors
package import DMDTraining
import DMDTransforms

/// Compares the examples of teacher and student with those of the data's files, whose conditions both get.
package struct ArrayEvaluation {
    package let sets: HeldOutSets
    /// A kind may add the opinions of its own judges to the verdicts, and its own figures to the result.
    package let judged: JudgedSamples
    package var result: EvaluationResult
    private let stage: EvaluationStage, data: JudgedArrays

    /// With `keepsRows`, the sets have all their examples. Only rank 0 gets the figures of the result. Collective.
    package init(_ kind: any ArrayKind, _ stage: EvaluationStage, keepsRows: Bool = false) throws {
        let source = try kind.openOriginals()
        let data = try JudgedArrays(kind, source, student: stage.generators.student)
        (self.stage, self.data, result) = (stage, data, stage.newResult(candidates: data.studentTransform.candidates))
        judged = try JudgedSamples(stage, data, condition: data.condition(of: Array(data.indices.indices)))
        sets = try HeldOutSets(data, judged, stage, areNeededWhole: keepsRows || data.fields.values.areColumns)
        guard stage.isLead else { return }

        try addDistances()
        result.fields["examples"] = sets.count
        result.note = [try kind.noteOnFigures(of: source), source is KeptArrays ? Self.noteOnKeptData : nil]
            .compactMap(\.self).joined(separator: " ")
        if let copies = judged.copies {
            result.set("copies", copies)
            if copies.teacher.areFound { result.remarks.append(copies.teacher.finding(on: "teacher")) }
        }
        if data.fields.values.areColumns {
            func whole(_ set: HeldOutSets.Examples) -> [[Double]] { set.rows.map { $0.conditions + $0.values } }
            let combinations = UnseenCombinations(
                fields: data.fields.conditions + data.fields.values, reference: whole(sets.others),
                heldOut: whole(sets.data))
            judged.verdicts?.add(differences: sets.drawn.map { combinations.differences(of: whole($0)) })
        }
    }

    private static let noteOnKeptData =
        "The data's files are gone, or were read otherwise when the run began. So the real examples are those that the transform gives back from the prepared ones."

    /// The Fréchet distances of the conditions and observables to those of the held-out examples.
    private mutating func addDistances() throws {
        let real = sets.data.features
        func distance(_ set: HeldOutSets.Examples) throws -> Double? {
            real.count < FrechetDistance.minimumSamples(featureCount: real.first?.count ?? 0)
                ? nil : try FrechetDistance.standardised(real: real, samples: set.features)
        }
        let ofData = try distance(sets.others)
        result.fields["frechet_distance_of_data"] = OrNull(wrappedValue: ofData)
        result.add(
            "Fréchet distance", field: "frechet_distance", try sets.drawn.map(distance), further: [.otherData: ofData],
            text: NumberText.figure)
    }

    /// Rank 0 writes the result and the report. `distributions` replace the histograms of the observables.
    package func finish(distributions: [ReportContents.Distribution] = []) throws {
        guard stage.isLead else { return }
        let fields = data.fields
        let given = data.observer.shape == nil && fields.conditions.areColumns ? fields.conditions : []
        func shown(_ set: HeldOutSets.Examples) -> [[Double]] {
            set.rows.map { given.isEmpty ? $0.values : $0.values + $0.conditions }
        }
        let gallery = ArrayGallery(
            shape: data.observer.shape, fields: fields.values + given,
            gapMarks: data.transform.table?.gapMarks ?? [], data: shown(sets.data),
            teacher: shown(sets.drawn.teacher), student: shown(sets.drawn.student), neighbours: judged.neighbours)
        let hasCategories = data.transform.table == nil && fields.values.count { $0.words != nil } > 1
        try stage.finish(result, judged: judged, hasCategories: hasCategories) { report in
            report.grids = try gallery.pictures(stage.samples)
            (report.scatters, report.rows, report.distributions) = (gallery.pairs, gallery.nearestRows, distributions)
            report.curves += gallery.lines + (distributions.isEmpty ? sets.histograms(data.observer.names) : [])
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
        min(examples.count, max(TwoSampleTest.fewestExamples, (1 << 25) / max(1, configuration.network.numberCount)))
    }

    package func verdictCost(of examples: any ExampleSource) throws -> VerdictCost? {
        try VerdictCost(
            configuration, shape: judgedShape(of: examples),
            width: max(examples.elementCount, judgedObservables(of: examples).names.count),
            mostExamples: mostJudged(of: examples),
            hasNumericConditions: (examples.arrayData?.conditionFields ?? fields(of: savedTransform()).conditions)
                .haveNumbers)
    }

    package func evaluate(_ stage: EvaluationStage) throws { try ArrayEvaluation(self, stage).finish() }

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

    /// Says so if the evaluation leaves out the Fréchet distance, because there are too few examples.
    func noteOnFigures(of arrays: any ExampleSource) throws -> String? {
        let featureCount = try judgedObservables(of: arrays).names.count + givenNumberCount
        let heldOut = split(count: arrays.count).heldOut.count
        let used = min(configuration.evaluate.images, heldOut)
        let needed = FrechetDistance.minimumSamples(featureCount: featureCount)
        guard used < needed else { return nil }
        let cause = heldOut < needed ? "it gets one in five of the data" : "evaluate.images allows no more"
        return "The evaluation has \(counted(used, "example")), because \(cause). It leaves a figure out: "
            + "the Fréchet distance needs \(NumberText.count(needed)) examples."
    }
}

extension [Field] {
    /// True for a table, whose numbers are different quantities.
    fileprivate var areColumns: Bool { allSatisfy { $0.width == 1 } }
    /// False if all are classes.
    var haveNumbers: Bool { contains { $0.words == nil } }
}

/// The held-out examples, the samples for their conditions, and as many training examples.
package struct HeldOutSets {
    /// The features of an example are its observables, and then its conditions. `rows` may be only the first, for the report.
    package typealias Examples = (features: [[Float]], rows: [ArrayData.Row])

    package let count: Int
    package let data: Examples, others: Examples, drawn: TeacherAndStudent<Examples>

    /// Collective.
    init(_ arrays: JudgedArrays, _ judged: JudgedSamples, _ stage: EvaluationStage, areNeededWhole: Bool) throws {
        let (places, width, observer) = (arrays.testingPlaces, stage.examples.source.elementCount, arrays.observer)
        let kept = areNeededWhole ? places.count : min(places.count, max(3, (1 << 20) / width))
        let (encoded, observableCount) = (places.map { observer.encoded(arrays.conditions[$0]) }, observer.names.count)
        func examples(_ evidence: [Evidence], _ values: [[Double]]) -> Examples {
            (
                zip(places, encoded).map { evidence[$0].observables.prefix(observableCount) + $1 },
                zip(values, places).map { ($0, arrays.conditions[$1]) }
            )
        }
        func decoded(_ numbers: [Float], byStudent: Bool) throws -> [[Double]] {
            try arrays.values(of: Tensor(numbers, Shape(kept, width)), byStudent: byStudent, 0..<kept, among: places)
        }
        let numbers = try stage.rows(of: judged.drawings, count: kept, width: width)
        count = places.count
        data = examples(judged.real, try arrays.values(ofExamples: Array(arrays.indices[..<kept])))
        drawn = .init(
            teacher: examples(judged.drawn.teacher, try decoded(numbers.teacher, byStudent: false)),
            student: examples(judged.drawn.student, try decoded(numbers.student, byStudent: true)))

        let learnt = arrays.originals.searched.spread(count: places.count)
        var others: Examples = ([], [])
        for batch in learnt.indices.batches(ofRowsOf: width) {
            let rows = try arrays.rows(Array(learnt[batch]))
            others.features += try zip(rows, batch).map {
                try observer.observables(of: $0, number: $1, of: "the data") + observer.encoded($0.conditions)
            }
            if areNeededWhole { others.rows += rows }
        }
        self.others = others
    }

    /// Those of the first 100 observables. Each shows the range of the data but for a hundredth at each end.
    func histograms(_ names: [String]) -> [ReportContents.Curve] {
        names.prefix(100).enumerated().map { index, name in
            let sorted = data.features.map { Double($0[index]) }.sorted()
            let (low, high) = (sorted[count / 100], sorted[count - 1 - count / 100])
            let width = (high - low) / 40
            let edges = (0..<40).map { low + Double($0) * width } + [high]
            let series = [("data", data), ("teacher", drawn.teacher), ("student", drawn.student)].map { name, set in
                let counts = Histogram(set.features.map { $0[index] }, edges: edges).counts
                return (name, zip(edges, counts).map { (x: $0 + width / 2, y: Double($1) / Double(count)) })
            }
            return .init(title: name, subject: .data, horizontal: name, series: series)
        }
    }
}
