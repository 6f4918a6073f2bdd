import DMDCommunication
import DMDConfiguration
import DMDDatasets
package import DMDDiffusion
package import DMDEvaluation
import DMDFiles
import DMDModels
import DMDRuns
import DMDTensors

/// The samples of student and teacher, and the verdicts on them. The ranks share the work, and all get the same results.
package final class JudgedSamples {
    package let drawings: TeacherAndStudent<Drawing>
    /// The evidence of each place.
    package private(set) var real: [Evidence] = [], drawn = TeacherAndStudent<[Evidence]>(teacher: [], student: [])
    /// Nil if the data have a single example.
    package private(set) var copies: TeacherAndStudent<Copies>?
    /// On rank 0, some of the student's samples and their nearest training examples.
    package private(set) var neighbours: [(sample: [Double], original: [Double])] = []
    /// Nil if there are too few examples. A kind of data may add what its own tests find.
    package var verdicts: RunVerdicts?

    /// The rank histograms of the observables, if they were compared given the conditions.
    private(set) var calibration: [ReportContents.Curve] = []

    private let stage: EvaluationStage, data: any JudgedData
    /// The time in which an example gets from the networks' numbers to those of the data.
    private var decodingSeconds = Double.infinity

    private var ranks: SharedWork { stage.ranks }
    private var configuration: RunConfiguration { ranks.configuration }
    private var places: [Int] { Array(data.indices.indices) }

    /// Begins the stage, draws and judges. `condition` begins with that of the data's places, and may go on for the kind's own
    /// figures. Collective.
    package init(_ stage: EvaluationStage, _ data: any JudgedData, condition: Condition) throws {
        let plain = stage.drawings(condition)
        (self.stage, self.data, drawings) = (
            stage, data, .init(teacher: plain.teacher, student: data.student(plain.student))
        )
        drawings.teacher.given = data.givenSamples
        let (count, fewer) = (data.indices.count, RunVerdicts.comparedCount(of: data.indices.count))
        let (rivals, members) = (configuration.fewStepSamplers.count, ensembleCount * ConditionalTest.memberCount)
        try stage.begin(examples: 3 * count + 2 * condition.count + rivals * fewer + (2 + rivals) * members)
        // Files of arrays are often compressed in large pieces.
        let batch = max(1, min(500, (1 << 22) / stage.examples.source.elementCount))
        real = try evidence(at: places, of: "the data", batch: batch) {
            try data.values(ofExamples: Array(data.indices[$0]))
        }
        drawn = try drawings.map { try evidence(of: $0, at: places) }
        copies = try searchForCopies()
        verdicts = try judge()
    }

    private func evidence(
        at places: [Int], of origin: String, batch: Int? = nil, values: (Range<Int>) throws -> [[Double]]
    ) throws -> [Evidence] {
        let rows = try stage.rows(places.count, width: data.reader.width, batch: batch) { range in
            let examples = try zip(values(range), places[range]).map { try data.example($0, at: $1, of: origin) }
            return data.reader.rows(of: examples, numbers: places[range])
        }
        return data.reader.evidence(in: rows)
    }

    private func evidence(of drawing: Drawing, at places: [Int]) throws -> [Evidence] {
        try evidence(at: places, of: "the " + drawing.role) { range in
            let (samples, start) = (try drawing.samples(range), monotonicSeconds())
            defer { decodingSeconds = min(decodingSeconds, (monotonicSeconds() - start) / Double(range.count)) }
            return try data.values(of: samples, byStudent: drawing === drawings.student, range, among: places)
        }
    }

    // MARK: - Verdicts

    /// The places of a test in random order, the tested ones first.
    private struct Order {
        let tested: [Int], learnt: [Int]

        var places: [Int] { tested + learnt }
        func callAsFunction(_ evidence: [Evidence]) -> [Evidence] { places.map { evidence[$0] } }
    }

    private var order: Order {
        func shuffled(_ places: [Int]) -> [Int] {
            places.indices.map {
                places[SampleOrder(seed: configuration.run.seed, count: places.count).sample(at: $0).index]
            }
        }
        let tested = Array(shuffled(data.testingPlaces).prefix(real.count / 3))
        return Order(tested: tested, learnt: shuffled(Set(places).subtracting(tested).sorted()))
    }

    private func test(of samples: [Evidence], against others: [Evidence], _ order: Order) -> TwoSampleTest {
        TwoSampleTest(data.reader, real: order(others), samples: samples, testedCount: order.tested.count)
    }

    private func judge() throws -> RunVerdicts? {
        let order = order
        guard real.count >= TwoSampleTest.fewestExamples, !order.tested.isEmpty else { return nil }
        let fewer = RunVerdicts.comparedCount(of: real.count)
        let tested = Array(order.tested.prefix(max(fewer / 2, fewer - order.learnt.count)))
        let short =
            fewer == real.count
            ? order : Order(tested: tested, learnt: Array(order.learnt.prefix(fewer - tested.count)))
        // Nobody knows what given samples have cost, so the run's own sampler stands in this comparison.
        let full =
            try data.givenSamples == nil
            ? (drawings.teacher, short(drawn.teacher)) : best(of: [configuration.teacherSampler], at: short.places)
        let rivals =
            try [(drawings.student, short(drawn.student))]
            + configuration.fewStepSamplers.compactMap { try best(of: $0, at: short.places) }
            + [full].compactMap(\.self)

        let main = drawn.map { test(of: order($0), against: real, order) }
        let whole = [main.student, main.teacher, main.student.ofRealExamples]
        let isGuided = configuration.evaluate.teacherGuidance > 1 && configuration.distil.teacherGuidance > 1
        let guided = isGuided ? [test(of: order(drawn.student), against: drawn.teacher, order)] : []
        let tests = whole + rivals.map { test(of: $0.1, against: real, short) } + guided
        var found = try ranks.map(Array(tests.enumerated())) { number, test in
            test.verdict(seed: configuration.run.seed) { stage.advance(by: 0) }
                .adding(differences: number < whole.count ? test.differences() : [])
        }
        let conditional = try judgeGivenConditions(rivals.map(\.0), order)
        for (place, result) in zip(whole.count..., conditional) { found[place] = found[place].adding(result) }
        found[0] = found[0].adding(conditional[0])
        if data.givenSamples == nil { found[1] = found[1].adding(conditional[conditional.count - 1]) }
        var verdicts = RunVerdicts(
            student: found[0], teacher: found[1], otherData: found[2], examples: real.count, copies: copies?.student,
            comparison: rivals.map(\.0).enumerated().map {
                .init(
                    role: $1.role, networkCalls: $1.networkCalls, verdict: found[whole.count + $0],
                    duel: conditional[$0]?.duel,
                    secondsPerExample: $1.secondsPerExample + decodingSeconds)
            }, againstGuidedTeacher: isGuided ? found.last : nil)
        if let copies { verdicts.add(differences: copies.map(\.differences)) }
        return verdicts
    }

    /// How many of the tested places get an ensemble of samples.
    private var ensembleCount: Int {
        let wanted = VerdictCost.ensembleCount(of: data.indices.count, areRows: data.reader.readsRows)
        return data.hasNumericConditions ? min(wanted, data.testingPlaces.count) : 0
    }

    /// What a ``ConditionalTest`` finds for each generator, of which the student is the first and the whole teacher the last. Nil if
    /// there is no such test, or if a sample is not finite.
    private func judgeGivenConditions(_ generators: [Drawing], _ order: Order) throws -> [ConditionalTest.Result?] {
        let places = Array(order.places.filter(Set(data.testingPlaces).contains).prefix(ensembleCount))
        // The other judges see classes well.
        let observed = data.reader.ownNames.indices.filter { column in
            Set(places.map { real[$0].observables[column] }).count > 2
        }
        .spread(atMost: ConditionalTest.mostObservables)
        guard places.count >= TwoSampleTest.fewestExamples, !observed.isEmpty else {
            return generators.map { _ in nil }
        }
        let members = places.flatMap { repeatElement($0, count: ConditionalTest.memberCount) }
        let (names, condition) = (observed.map { data.reader.ownNames[$0] }, try data.condition(of: members))
        let tests = generators.map { generator in
            let drawing = generator.forOther(condition, configuration)
            let samples = try? stage.rows(members.count, width: observed.count) { range in
                let values = try data.values(
                    of: drawing.samples(range), byStudent: generator === drawings.student, range, among: members)
                return try zip(values, members[range]).flatMap { values, place in
                    let all = try data.example(values, at: place, of: "the " + drawing.role).observables
                    return observed.map { all[$0] }
                }
            }
            return samples.map {
                ConditionalTest(
                    names: names, real: places.map { place in observed.map { real[place].observables[$0] } },
                    samples: Tensor($0, Shape(members.count, observed.count)).rows)
            }
        }
        let results = try ranks.map(Array(tests.enumerated())) { number, test in
            defer { stage.advance(by: 0) }
            return test?.result(
                seed: configuration.run.seed, against: number > 0 && data.reader.readsRows ? tests[0] : nil)
        }
        let teacher = data.givenSamples == nil ? results[results.count - 1] : nil
        calibration = results[0].map { ReportContents.Curve.rankHistograms(names, student: $0, teacher: teacher) } ?? []
        return results
    }

    /// The verdicts in the fields of `certificate`.
    var certificates: TeacherAndStudent<Certificate?> {
        guard let verdicts else { return .init(teacher: nil, student: nil) }
        let order = order
        return .init(
            zip([verdicts.teacher, verdicts.student], drawn.both).map {
                Certificate($0, otherData: verdicts.otherData, of: test(of: order($1), against: real, order))
            })
    }

    /// The teacher's samples with the sampler whose first ones are nearest to the data. Nil if they are not finite, which so few
    /// steps can cause.
    private func best(of samplers: [any TeacherSampler], at places: [Int]) throws -> (Drawing, [Evidence])? {
        let (condition, some) = (try data.condition(of: places), Array(places.prefix(64)))
        let drawings = samplers.map { stage.drawing(condition, with: $0) }
        let distances = (drawings.count > 1 ? drawings : []).map { drawing in
            (try? Nearness(real: some.map { real[$0] }, samples: evidence(of: drawing, at: some)))?.distance
                ?? .infinity
        }
        // Ranks on other processors round differently, and all must decide alike.
        let choice = try ranks.communicator.broadcast(
            value: distances.indices.min { distances[$0] < distances[$1] } ?? 0)
        return try? (drawings[choice], evidence(of: drawings[choice], at: places))
    }

    // MARK: - Copies

    /// Looks for training examples among up to 1,000 samples of each generator.
    private func searchForCopies() throws -> TeacherAndStudent<Copies>? {
        let (width, (searched, others)) = (stage.examples.source.elementCount, data.originals)
        let count = VerdictCost.searchedCount(of: data.searchableCount, width: width)
        guard !searched.isEmpty, !others.isEmpty, count > 0 else { return nil }
        let samples = try stage.rows(of: drawings, count: count, width: width).both.map {
            Tensor($0, Shape(count, width))
        }
        // A network that has learnt more examples than these has no room to remember them.
        let originals = searched.spread(atMost: min(50_000, max(1000, (1 << 26) / width)))
        let sets =
            try zip(samples, [false, true]).map(data.searchedNumbers(of:byStudent:)) + [
                data.searchedNumbers(ofExamples: others.spread(atMost: count))
            ]
        let (batches, total) = (originals.indices.batches(ofRowsOf: max(width, count)), 2 * count + sets[2].shape[0])
        let searches = try stage.rows(batches.count, width: total * NearestExamples.width, batch: 1) { number in
            let batch = batches[number.lowerBound]
            let learnt = try data.searchedNumbers(ofExamples: Array(originals[batch]))
            return sets.flatMap { NearestExamples.search(for: $0, among: learnt, firstPlace: batch.lowerBound) }
        }
        let all = NearestExamples.joining(searches, count: total)
        let nearest = sets.map { $0.shape[0] }.consecutiveRanges.map { Array(all[$0]) }
        let shown = stage.isLead ? (0..<count).spread(atMost: 8) : []
        neighbours = try shown.map { place in
            let sample = samples[1].samples(place..<place + 1).reshaped(Denoiser(configuration.network).shape(1))
            return (
                try data.values(of: sample, byStudent: true, place..<place + 1, among: places)[0],
                try data.values(ofExamples: [originals[nearest[1][place].place]])[0]
            )
        }
        return TeacherAndStudent(nearest).map { Copies($0, heldOut: nearest[2], compared: originals.count) }
    }
}
