import DMDCoordination
package import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDLibrary
import DMDModels
import DMDRuns
import DMDTensors

extension ArrayKind {
    package func evaluatedCount(of examples: any ExampleSource) -> Int {
        min(configuration.evaluate.images, split(count: examples.count).heldOut.count)
    }

    /// The challenge's classifiers of cells take most of it: one each for teacher, student and other data.
    package func comparisonSeconds(count: Int) throws -> Double {
        guard count >= ShowerComparison.fewestShowers, let calorimeter = try configuration.data.openCalorimeter() else {
            return 0
        }
        let rows = [[Float]](repeating: [Float](repeating: 1, count: 1 + calorimeter.cellCount), count: 500)
        let start = monotonicSeconds()
        _ = ChallengeMeasures.auc(data: rows, rows, seed: 0, epochs: 1)
        return (monotonicSeconds() - start) * Double(3 * ChallengeMeasures.epochs * count) / Double(rows.count)
    }

    /// Compares the examples of teacher and student with those of the data's files that no network has learnt. Both get the
    /// conditions of these data. The result has a certificate for each of them.
    package func evaluate(_ stage: EvaluationStage) throws {
        let (source, prepared, seed) = (try openOriginals(), try preparedExamples(), configuration.run.seed)
        let (transform, split) = (prepared.transform, self.split(count: source.count))
        let count = min(configuration.evaluate.images, split.heldOut.count)
        func real(_ members: [Int]) throws -> [ArrayData.Row] {
            try source.rows(members.spread(count: count)).map {
                (transform.inDetectorOrder($0.values), $0.conditions)
            }
        }
        let (heldOut, learnt) = (try real(split.heldOut), try real(split.training))
        let conditions = heldOut.map(\.conditions)
        let drawn = try stage.draw(
            transform.condition(conditions, seed: seed, sigmaData: sigmaData), width: prepared.channels)
        func decoded(_ numbers: [Float]) throws -> [ArrayData.Row] {
            zip(
                try transform.examples(numbers, conditions: conditions[...], seed: seed, sigmaData: sigmaData),
                conditions
            )
            .map { (transform.inDetectorOrder($0), $1) }
        }
        let made = (teacher: try decoded(drawn.teacher), student: try decoded(drawn.student))

        let observables = try judgedObservables(of: source)
        let firstCondition = fields(of: transform).conditions.columns.first
        let units = {
            let values = heldOut.map(observables.values)
            return observables.names.enumerated().map { place, name in
                ObservableUnit(name, values: values.map { $0[place] })
            }
        }()
        let conditionUnit = firstCondition.map { ObservableUnit($0.name.onOneLine, values: conditions.map { $0[0] }) }
        let summary = configuration.network.conditionArrays.map(ConditionSummary.init)
        func observed(_ rows: [ArrayData.Row], of origin: String) throws -> ObservedExamples {
            let values = rows.map { zip(units, observables.values($0)).map { $0($1) } }
            for (example, row) in values.enumerated() {
                guard let place = row.firstIndex(where: { !$0.isFinite }) else { continue }
                throw NotFinite(
                    "\(units[place].name) in the evaluation's example \(example) of \(origin)",
                    cure: "take another unit for the data")
            }
            return ObservedExamples(
                observables: values,
                conditions: rows.map { row in conditionUnit.map { [$0(row.conditions[0])] } ?? [] },
                encodedConditions: rows.map { transform.encoded(conditions: $0.conditions) }.map { summary?($0) ?? $0 })
        }
        let (data, others) = (try observed(heldOut, of: "the data"), try observed(learnt, of: "the data"))
        let (teacher, student) = (
            try observed(made.teacher, of: "the teacher"), try observed(made.student, of: "the student")
        )

        // A rank describes only the showers that its own tests need.
        let calorimeter = try configuration.data.openCalorimeter()
        lazy var comparison = calorimeter.map { ShowerComparison($0, data: heldOut, seed: seed) }
        lazy var teacherShowers = comparison?.showers(made.teacher)
        lazy var studentShowers = comparison?.showers(made.student)
        let needs = self.needs(observables)
        lazy var realExamples =
            count < needs.classifier
            ? nil
            : RealExamples(
                data: data, others: others, names: units.map(\.name),
                conditionNames: conditionUnit.map { [$0.name] } ?? [],
                conditionWords: firstCondition?.field.words, seed: seed)
        func distance(_ examples: ObservedExamples) throws -> Double? {
            count < needs.distance ? nil : try examples.frechetDistance(to: data)
        }
        // Only the columns of a table are different quantities.
        let columns = fields(of: transform)
        func whole(_ rows: [ArrayData.Row]) -> [[Double]] { rows.map { $0.conditions + $0.values } }
        lazy var combinations =
            columns.values.allSatisfy { $0.width == 1 }
            ? UnseenCombinations(
                fields: columns.conditions + columns.values, reference: whole(learnt), heldOut: whole(heldOut)) : nil
        func measure(_ examples: ObservedExamples, _ rows: [ArrayData.Row], networkCalls: Int) throws
            -> ArrayResult.Generator
        {
            .init(
                networkCalls: networkCalls, frechetDistance: try distance(examples),
                certificate: realExamples?.certificate(of: examples).adding(
                    combinations?.differences(of: whole(rows)) ?? []))
        }
        let (ranks, generators) = (stage.ranks, stage.generators)
        let tests = (
            teacher: try ranks.test(0) {
                try measure(teacher, made.teacher, networkCalls: generators.teacherSampler.networkCalls)
            },
            student: try ranks.test(1) {
                try measure(student, made.student, networkCalls: generators.studentSampler.networkCalls)
            },
            others: try ranks.test(2) { try distance(others) },
            both: ranks.test(2) {
                count < needs.classifier
                    ? nil : TwoSampleClassifier.separability(teacher.rows, student.rows, seed: seed)
            },
            copies: try ranks.test(3) {
                try self.copies(among: [drawn.teacher, drawn.student], count: count, prepared, split)
            }
        )
        lazy var otherShowers = comparison?.showers(learnt)
        let sets: [(name: String, showers: () -> ShowerComparison.Showers?)] =
            calorimeter == nil || count < ShowerComparison.fewestShowers
            ? [] : [("teacher", { teacherShowers }), ("student", { studentShowers }), ("other_data", { otherShowers })]
        // The challenge's classifiers of one set take as long as the strict judges of all.
        let challenge = try sets.enumerated().map { turn, set in
            try ranks.test(turn) { try set.showers().flatMap { try comparison?.figures(of: $0) } }
        }
        let strict = sets.map { set in ranks.test(3) { set.showers().flatMap { comparison?.strictFigures(of: $0) } } }
        var result = ArrayResult(
            teacher: try tests.teacher.get(), student: try tests.student.get(),
            frechetDistanceOfData: try tests.others.get(), studentAgainstTeacher: try tests.both.get(),
            examples: count, seed: seed,
            note: [noteOnFigures(observables, count: source.count), source is KeptArrays ? Self.noteOnKeptData : nil]
                .compactMap(\.self).joined(separator: " "))
        let copies = try tests.copies.get()
        (result.teacher.copies, result.student.copies) = (copies[0], copies[1])
        func byName<Figures>(_ figures: [Figures?]) -> [String: Figures]? {
            sets.isEmpty
                ? nil : Dictionary(uniqueKeysWithValues: zip(sets.map(\.name), figures)).compactMapValues(\.self)
        }
        result.challenge = byName(try challenge.map { try $0.get() })
        result.strictJudges = byName(try strict.map { try $0.get() })
        for (name, generator) in [("teacher", \ArrayResult.teacher), ("student", \.student)] {
            let found = result.strictJudges?[name]?.differences(count: count) ?? []
            result[keyPath: generator].certificate = result[keyPath: generator].certificate?.adding(found)
        }
        guard stage.isLead else { return }

        if let comparison, let teacherShowers, let studentShowers {
            return try stage.finish(
                result, distributions: comparison.plots([("student", studentShowers), ("teacher", teacherShowers)]))
        }
        try stage.finish(
            result,
            histograms: units.indices.prefix(Self.mostHistograms).map { index in
                histogram(
                    units[index].name,
                    [("data", data), ("teacher", teacher), ("student", student)].map { name, examples in
                        (name, examples.observables.map { $0[index] })
                    })
            }
        ) {
            try zip(["Data", "Teacher", "Student"], maps(of: [heldOut, made.teacher, made.student], transform)).map {
                try stage.samples.write($1, name: $0.lowercased(), $0)
            }
        }
    }

    /// A sheet for each set, with the first channel of its first examples. Black and white are the extremes in the first set's sheet.
    /// Empty unless the examples are maps.
    private func maps(of sets: [[ArrayData.Row]], _ transform: ArrayTransform) -> [Raster] {
        let shape = ExampleShape(arraySizes: transform.sizes)
        guard shape.gridSizes.count == 2, let places = shape.channelPlaces.first else { return [] }
        let columns = min(8, max(1, 320 / shape.gridSizes[1]))
        let shown = sets.map { $0.prefix(3 * columns).flatMap { row in places.map { row.values[$0] } } }
        guard let low = shown[0].min(), let high = shown[0].max(), low < high else { return [] }
        return shown.map { values in
            let rows = (0..<values.count / places.count).map { $0 / columns }
            return ImageGrid(columns: columns).draw(
                values.map { Float(2 * ($0 - low) / (high - low) - 1) }, labels: rows, rows: 1 + (rows.last ?? 0),
                height: shape.gridSizes[0], width: shape.gridSizes[1], channels: 1)
        }
    }

    private static let mostHistograms = 100
    private static let noteOnKeptData =
        "The data's files are gone, so the real examples are those that the transform gives back from the prepared ones."

    /// Looks for training examples among up to 1,000 of each set's `count` drawn ones, in the numbers that the networks learn.
    private func copies(among sets: [[Float]], count: Int, _ prepared: PreparedArrays, _ split: HeldOutSplit) throws
        -> [Copies]
    {
        let (width, count) = (prepared.channels, min(count, 1000))
        func examples(_ indices: [Int]) throws -> Tensor {
            Tensor(try prepared.rows(indices, places: prepared.transform.networkPlaces), Shape(indices.count, width))
        }
        let searched =
            try sets.map { Tensor(Array($0.prefix(count * width)), Shape(count, width)) }
            + [examples(split.heldOut.spread(count: count))]
        var searches = searched.map(NearestExamples.init)
        // A network that has learnt more examples than these has no room to remember them.
        let training = split.training.spread(atMost: min(50_000, max(1000, (1 << 26) / width)))
        for batch in training.indices.batches(ofRowsOf: max(width, count)) {
            let learnt = try examples(Array(training[batch]))
            for index in searches.indices { searches[index].add(training: learnt) }
        }
        return searches.dropLast().map { Copies($0, heldOut: searches[sets.count]) }
    }

    private func judgedObservables(of arrays: any ExampleSource) throws -> ArrayObservables {
        ArrayObservables(
            try configuration.data.openCalorimeter(),
            fields: try (arrays as? ArrayExamples)?.arrays.valueFields ?? fields(of: savedTransform()).values,
            sizes: configuration.network.arraySizes)
    }

    /// The fewest held-out examples for the Fréchet distance, and for a classifier that judges.
    private func needs(_ observables: ArrayObservables) -> (distance: Int, classifier: Int) {
        let featureCount = observables.names.count + givenNumberCount
        return (FrechetDistance.minimumSamples(featureCount: featureCount), TwoSampleClassifier.fewestExamples)
    }

    /// Says which figures the evaluation leaves out, because there are too few examples.
    func noteOnFigures(of arrays: any ExampleSource) throws -> String? {
        noteOnFigures(try judgedObservables(of: arrays), count: arrays.count)
    }

    private func noteOnFigures(_ observables: ArrayObservables, count: Int) -> String? {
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
