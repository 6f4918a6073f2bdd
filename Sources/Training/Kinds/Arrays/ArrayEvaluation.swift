import DMDCoordination
package import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDModels
import DMDRuns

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

    /// Compares the examples of teacher and student with data that no network has learnt. Both get the conditions of
    /// these data. The result has a certificate for each of them.
    package func evaluate(_ stage: EvaluationStage) throws {
        let settings = configuration.evaluate
        let source = try open()
        let transform = try savedTransform()
        let files = files(transform, count: source.count)
        let split = split(count: source.count)
        let count = min(settings.images, split.heldOut.count)
        func prepared(_ members: [Int]) throws -> (examples: LabelledImages, conditions: [[Float]]) {
            try PreparedArrays(files, transform, members: SampleSheet.spread(members, count: count))
                .examplesWithConditions(Array(0..<count))
        }
        let (heldOut, conditions) = try prepared(split.heldOut)
        let drawn = try stage.draw(
            Condition(labels: heldOut.labels.map { _ in nil }, numbers: heldOut.numbers), width: transform.width)

        // A rank describes only the sets that its own tests need.
        let observables = try observables(of: source)
        func decoded(_ values: [Float], _ conditions: [[Float]]) -> [[Float]] {
            conditions.enumerated().map { index, conditions in
                transform.decoded(
                    Array(values[index * transform.width..<(index + 1) * transform.width]), conditions: conditions,
                    sigmaData: Float(configuration.network.sigmaData))
            }
        }
        let calorimeter = try configuration.data.openCalorimeter()
        lazy var comparison = calorimeter.map {
            ShowerComparison(
                $0, data: decoded(heldOut.pixels, conditions), energies: conditions.map { $0[0] },
                seed: configuration.run.seed)
        }
        func observed(_ values: [Float], _ conditions: [[Float]]) -> ObservedExamples {
            ObservedExamples(
                observables: zip(decoded(values, conditions), conditions).map(observables.values),
                conditions: conditions, encodedConditions: conditions.map(transform.encoded(conditions:)))
        }
        func showers(_ values: [Float], _ conditions: [[Float]]) -> ShowerComparison.Showers? {
            comparison?.showers(decoded(values, conditions), energies: conditions.map { $0[0] })
        }
        let (learnt, seed) = (try prepared(split.training), configuration.run.seed)
        lazy var data = observed(heldOut.pixels, conditions)
        lazy var others = observed(learnt.examples.pixels, learnt.conditions)
        lazy var teacher = observed(drawn.teacher, conditions)
        lazy var student = observed(drawn.student, conditions)
        lazy var teacherShowers = showers(drawn.teacher, conditions)
        lazy var studentShowers = showers(drawn.student, conditions)
        let needs = needs(observables)
        lazy var real =
            count < needs.classifier
            ? nil
            : RealExamples(
                data: data, others: others, names: observables.names,
                conditionNames: configuration.data.conditionNames, seed: seed)
        func distance(_ examples: ObservedExamples) throws -> Double? {
            count < needs.distance ? nil : try examples.frechetDistance(to: data)
        }
        func measure(_ examples: ObservedExamples, networkCalls: Int) throws -> ArrayResult.Generator {
            .init(
                networkCalls: networkCalls, frechetDistance: try distance(examples),
                certificate: real?.certificate(of: examples))
        }
        func figures(_ showers: @autoclosure () -> ShowerComparison.Showers?) throws -> ChallengeFigures? {
            count < ShowerComparison.fewestShowers ? nil : try showers().flatMap { try comparison?.figures(of: $0) }
        }
        let (ranks, generators) = (stage.ranks, stage.generators)
        let tests = (
            teacher: try ranks.test(0) { try measure(teacher, networkCalls: generators.teacherSampler.networkCalls) },
            student: try ranks.test(1) { try measure(student, networkCalls: generators.studentSampler.networkCalls) },
            others: try ranks.test(2) { try distance(others) },
            both: ranks.test(2) {
                count < needs.classifier
                    ? nil : TwoSampleClassifier.separability(teacher.rows, student.rows, seed: seed)
            }
        )
        let challenge = [
            ("teacher", try ranks.test(0) { try figures(teacherShowers) }),
            ("student", try ranks.test(1) { try figures(studentShowers) }),
            ("other_data", try ranks.test(2) { try figures(showers(learnt.examples.pixels, learnt.conditions)) }),
        ]
        var result = ArrayResult(
            teacher: try tests.teacher.get(), student: try tests.student.get(),
            frechetDistanceOfData: try tests.others.get(), studentAgainstTeacher: try tests.both.get(),
            examples: count, seed: seed, note: noteOnFigures(observables, count: source.count) ?? "")
        let found = try challenge.compactMap { name, test in try test.get().map { (name, $0) } }
        if !found.isEmpty { result.challenge = Dictionary(uniqueKeysWithValues: found) }
        guard stage.isLead else { return }

        if let comparison, let teacherShowers, let studentShowers {
            return try stage.finish(
                result, distributions: comparison.plots([("student", studentShowers), ("teacher", teacherShowers)]))
        }
        try stage.finish(
            result,
            histograms: observables.names.indices.map { index in
                histogram(
                    observables.names[index],
                    [("data", data), ("teacher", teacher), ("student", student)].map { name, examples in
                        (name, examples.observables.map { $0[index] })
                    })
            })
    }

    private func observables(of arrays: any ExampleSource) throws -> ArrayObservables {
        ArrayObservables(
            try configuration.data.openCalorimeter(), width: arrays.elementCount,
            sizes: configuration.network.arraySizes)
    }

    /// The fewest held-out examples for the Fréchet distance, and for a classifier that judges.
    private func needs(_ observables: ArrayObservables) -> (distance: Int, classifier: Int) {
        let featureCount = observables.names.count + configuration.network.numberCount
        return (FrechetDistance.minimumSamples(featureCount: featureCount), TwoSampleClassifier.fewestExamples)
    }

    /// Says which figures the evaluation leaves out, because there are too few examples.
    func noteOnFigures(of arrays: any ExampleSource) throws -> String? {
        noteOnFigures(try observables(of: arrays), count: arrays.count)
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
                counts[min(binCount - 1, Int((value - low) / width))] += 1
            }
            return .init(
                name: name,
                points: counts.enumerated().map { bin, count in
                    (x: Double(low + (Float(bin) + 0.5) * width), y: Double(count) / Double(values.count))
                })
        })
}

/// The numbers by which the evaluation judges an example of an array.
///
/// For a calorimeter, they are those of ``ShowerObservables``. For other arrays, they are the values themselves. If an
/// example has more than 40 values, they are the sum of all, and the sums of 16 parts. An array that a U-Net reads has two
/// more for each of its first 8 channels: how much the values vary, and how much neighbours in a row differ.
struct ArrayObservables {
    let names: [String]
    private let showers: ShowerObservables?
    private let parts: [Range<Int>]
    private let channels: [Range<Int>]
    private let rowLength: Int

    private static let mostValues = 40, partCount = 16, mostChannels = 8

    /// `sizes` are those of a U-Net's arrays, and otherwise empty.
    init(_ calorimeter: Calorimeter?, width: Int, sizes: [Int]) {
        let showers = calorimeter.map(ShowerObservables.init)
        let parts =
            width <= Self.mostValues
            ? (0..<width).map { $0..<$0 + 1 }
            : [0..<width] + (0..<Self.partCount).map { $0 * width / Self.partCount..<($0 + 1) * width / Self.partCount }
        let size = sizes.suffix(2).reduce(1, *)
        let channels =
            sizes.isEmpty ? [] : (0..<min(Self.mostChannels, width / size)).map { $0 * size..<($0 + 1) * size }
        names =
            showers?.names
            ?? parts.map {
                $0.count == 1 ? "value \($0.lowerBound)" : "sum of values \($0.lowerBound) to \($0.upperBound - 1)"
            }
            + channels.indices.flatMap {
                ["deviation in channel \($0)", "difference between neighbours in channel \($0)"]
            }
        (self.showers, self.parts, self.channels, rowLength) = (showers, parts, channels, sizes.last ?? 1)
    }

    /// Returns the observables of an example. Its values and conditions are in the units of the data.
    func values(_ example: [Float], conditions: [Float]) -> [Float] {
        if let showers { return showers.values(cells: example[...], incidentEnergy: conditions[0]) }
        return parts.map { example[$0].reduce(0, +) } + channels.flatMap { variation(example[$0]) }
    }

    /// The standard deviation of some values, and the mean difference between neighbours in a row.
    private func variation(_ values: ArraySlice<Float>) -> [Float] {
        let mean = values.reduce(0) { $0 + Double($1) } / Double(values.count)
        let variance = values.reduce(0) { $0 + (Double($1) - mean) * (Double($1) - mean) } / Double(values.count)
        let pairs = zip(values, values.dropFirst()).enumerated().filter { !($0.offset + 1).isMultiple(of: rowLength) }
        let difference = pairs.reduce(0) { $0 + abs($1.element.0 - $1.element.1) }
        return [Float(variance.squareRoot()), difference / Float(max(1, pairs.count))]
    }
}
