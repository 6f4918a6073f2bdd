import DMDDatasets
package import DMDDiffusion
package import DMDEvaluation
import DMDFiles
import DMDModels
import DMDRuns
import DMDTensors

/// Takes the samples of student and teacher before the judges. All of it is collective, and all ranks get the same results.
package final class Judging {
    package let drawings: (teacher: Drawing, student: Drawing)
    /// The evidence of each place.
    package private(set) var real: [Evidence] = [], teacher: [Evidence] = [], student: [Evidence] = []
    /// Some of the student's samples and their nearest training examples, once ``copies()`` has searched.
    package private(set) var neighbours: [(sample: [Double], original: [Double])] = []

    private let stage: EvaluationStage, data: any JudgedData
    /// The time in which an example gets from the networks' numbers to those of the data.
    private var decodingSeconds = Double.infinity

    private var ranks: SharedWork { stage.ranks }
    private var configuration: RunConfiguration { ranks.configuration }
    private var places: [Int] { Array(data.indices.indices) }

    /// Begins the stage, and draws. `condition` begins with that of the data's places, and may go on for the kind's own figures.
    package init(_ stage: EvaluationStage, _ data: any JudgedData, condition: Condition) throws {
        (self.stage, self.data, drawings) = (stage, data, stage.drawings(condition))
        drawings.teacher.given = data.givenSamples
        let (count, fewer) = (data.indices.count, JudgingPlan.comparedCount(of: data.indices.count))
        try stage.begin(examples: 3 * count + 2 * condition.count + configuration.fewStepSamplers.count * fewer)
        // Files of arrays are often compressed in large pieces.
        let batch = max(1, min(500, (1 << 22) / stage.images.source.elementCount))
        real = try evidence(at: places, of: "the data", batch: batch) {
            try data.values(ofExamples: Array(data.indices[$0]))
        }
        teacher = try evidence(of: drawings.teacher, at: places)
        student = try evidence(of: drawings.student, at: places)
    }

    private func evidence(
        at places: [Int], of origin: String, batch: Int? = nil, values: (Range<Int>) throws -> [[Double]]
    ) throws -> [Evidence] {
        let rows = try stage.rows(places.count, width: data.examiner.width, batch: batch) { range in
            let examples = try zip(values(range), places[range]).map { try data.example($0, at: $1, of: origin) }
            return data.examiner.rows(of: examples, numbers: places[range])
        }
        return data.examiner.evidence(in: rows)
    }

    private func evidence(of drawing: Drawing, at places: [Int]) throws -> [Evidence] {
        try evidence(at: places, of: "the " + drawing.role) { range in
            let (samples, start) = (try drawing.images(range), monotonicSeconds())
            defer { decodingSeconds = min(decodingSeconds, (monotonicSeconds() - start) / Double(range.count)) }
            return try data.values(of: samples, byStudent: drawing === drawings.student, range, among: places)
        }
    }

    // MARK: - Verdicts

    /// The places of a trial in random order, the tested ones first.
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
        let tested = Array(shuffled(data.certifyingPlaces).prefix(real.count / 3))
        return Order(tested: tested, learnt: shuffled(Set(places).subtracting(tested).sorted()))
    }

    /// Nil if there are too few examples.
    package func judgement(copies: (teacher: Copies, student: Copies)?) throws -> Judgement? {
        let order = order
        guard real.count >= Trial.fewestExamples, !order.tested.isEmpty else { return nil }
        let fewer = JudgingPlan.comparedCount(of: real.count)
        let tested = Array(order.tested.prefix(max(fewer / 2, fewer - order.learnt.count)))
        let short =
            fewer == real.count
            ? order : Order(tested: tested, learnt: Array(order.learnt.prefix(fewer - tested.count)))
        // Nobody knows what given samples have cost, so the run's own sampler stands in this comparison.
        let full =
            try data.givenSamples == nil
            ? (drawings.teacher, short(teacher)) : best(of: [configuration.teacherSampler], at: short.places)
        let rivals =
            try [(drawings.student, short(student))]
            + configuration.fewStepSamplers.compactMap { try best(of: $0, at: short.places) }
            + [full].compactMap(\.self)

        func trial(_ samples: [Evidence], _ order: Order) -> Trial {
            Trial(data.examiner, real: order(real), samples: samples, testedCount: order.tested.count)
        }
        func verdict(_ trial: Trial) -> Verdict { trial.verdict(seed: configuration.run.seed) { stage.advance(by: 0) } }
        let main = [trial(order(student), order), trial(order(teacher), order)]
        let whole = (main + [main[0].ofRealExamples]).enumerated().map { turn, trial in
            ranks.test(turn) { verdict(trial).adding(differences: trial.differences()) }
        }
        let compared = rivals.enumerated().map { turn, rival in ranks.test(3 + turn) { verdict(trial(rival.1, short)) }
        }
        let isGuided = configuration.evaluate.teacherGuidance > 1 && configuration.distil.teacherGuidance > 1
        let guided = ranks.test(3 + rivals.count) {
            isGuided
                ? verdict(
                    Trial(data.examiner, real: order(teacher), samples: order(student), testedCount: order.tested.count)
                )
                : nil
        }
        return try Judgement(
            student: whole[0].get().adding(differences: copies?.student.differences ?? []),
            teacher: whole[1].get().adding(differences: copies?.teacher.differences ?? []), otherData: whole[2].get(),
            examples: real.count, copies: copies?.student,
            comparison: zip(rivals.map(\.0), compared).map {
                try .init(
                    role: $0.role, networkCalls: $0.networkCalls, verdict: $1.get(),
                    secondsPerExample: $0.secondsPerExample + decodingSeconds)
            }, againstGuidedTeacher: guided.get())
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
        let choice = try ranks.test(0) { distances.indices.min { distances[$0] < distances[$1] } ?? 0 }.get()
        return try? (drawings[choice], evidence(of: drawings[choice], at: places))
    }

    // MARK: - Copies

    /// Looks for training examples among up to 1,000 samples of each generator. Nil if the data have a single example.
    package func copies() throws -> (teacher: Copies, student: Copies)? {
        let (width, (searched, others)) = (stage.images.source.elementCount, data.originals)
        let count = JudgingPlan.searchedCount(of: data.searchableCount, width: width)
        guard !searched.isEmpty, !others.isEmpty, count > 0 else { return nil }
        let drawn = try stage.rows(of: drawings, count: count, width: width)
        let samples = [drawn.teacher, drawn.student].map { Tensor($0, Shape(count, width)) }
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
        let copies = nearest.prefix(2).map { Copies($0, heldOut: nearest[2], compared: originals.count) }
        if copies.contains(where: \.areFound) { stage.samplesMayBeCopies = true }
        return (copies[0], copies[1])
    }
}
