import DMDCommunication
import DMDCoordination
import DMDDatasets
package import DMDDiffusion
import DMDFiles
import DMDModels
package import DMDRuns
package import DMDTensors
import Foundation
import Logging

/// The two networks that the evaluation compares. For an image, the teacher needs many network calls, and the student
/// one or a few.
package struct GeneratorPair {
    let teacher: FrozenTeacher
    let student: NetworkWeights
    package let studentSampler: StudentSampler
    package let teacherSampler: any TeacherSampler

    /// The teacher's images. Its sampler starts from noise number 0, which is standard normal.
    func teacherImages(condition: Condition, noise: (Int) -> Tensor) -> Tensor {
        teacherSampler.sample(teacher.denoiser, teacher.weights, noise: noise(0), condition: condition)
    }

    /// The student's images. The first call starts from the same noise. Each further call adds noise with the next
    /// number.
    func studentImages(condition: Condition, noise: (Int) -> Tensor) -> Tensor {
        studentSampler.sample(student, condition: condition, noise: noise)
    }
}

/// The stage `evaluate`, in which a ``DataKind`` compares student and teacher. The ranks share the drawing and the
/// tests, and rank 0 reports. The result does not depend on the number of ranks.
package final class EvaluationStage {
    package let generators: GeneratorPair
    /// What the networks have learnt.
    package let images: TrainingImages
    /// The run's classifier; nil if it has none.
    let judge: Judge?
    package let samples: SampleWriter
    let ranks: SharedWork

    private let configuration: RunConfiguration
    private let control: any ControlLink
    /// The number of this stage, and of all stages.
    private let place: (index: Int, count: Int)
    private var taskCount = 0
    private static let name = RunStage.evaluate.rawValue

    init(
        _ kind: any DataKind, _ generators: GeneratorPair, images: TrainingImages, judge: Judge?, ranks: SharedWork,
        control: any ControlLink, place: (index: Int, count: Int)
    ) {
        (self.generators, self.images, self.judge, self.ranks) = (generators, images, judge, ranks)
        (samples, configuration) = (SampleWriter(kind: kind), kind.configuration)
        (self.control, self.place) = (control, place)
    }

    /// True on rank 0, which calls ``finish(_:histograms:distributions:pictures:)``.
    package var isLead: Bool { control.lead != nil }

    private func begin(tasks: Int) throws {
        taskCount = tasks
        try control.lead?.beginStage(
            StageDeclaration(
                name: Self.name, index: place.index, count: place.count, goal: .tasks(count: tasks),
                checkpointInterval: 0, windowSteps: tasks))
    }

    private func report(task: Int, images: Int) {
        control.report(
            ProgressReport(
                stage: Self.name, step: task + 1, totalSteps: taskCount, phase: .evaluating, images: images))
    }

    /// Lets both generators draw an example for each part of `condition`, from the same noise. Returns the `width` numbers
    /// by which `describe` describes each example, one after the other, the same on all ranks. Collective; call it once.
    package func draw(
        _ condition: Condition, width: Int, describe: (Tensor) -> [Float] = \.elements
    ) throws -> (teacher: [Float], student: [Float]) {
        let batches = (condition.count + configuration.evaluate.batch - 1) / configuration.evaluate.batch
        try begin(tasks: 2 * batches)
        let teacher = try ranks.drawnRows(
            condition, width: width, describe, report: { report(task: $0, images: $1) },
            generate: generators.teacherImages)
        let student = try ranks.drawnRows(
            condition, width: width, describe, report: { report(task: batches + $0, images: $1) },
            generate: generators.studentImages)
        try NotFinite.check(teacher, count: condition.count, of: "teacher")
        try NotFinite.check(student, count: condition.count, of: "student")
        return (teacher, student)
    }

    /// Writes `evaluation.json`, `evaluation.txt` and `report.html`, and completes the stage. Only for rank 0.
    package func finish(
        _ result: any EvaluationResult, histograms: [ReportContents.Curve] = [],
        distributions: [ReportContents.Distribution] = [],
        pictures: () throws -> [ReportContents.Grid] = { [] }
    ) throws {
        let folder = RunFolderLayout(configuration.run.folder)
        let summary = result.summary
        try AtomicFile.write(result.json, to: folder.evaluation)
        try AtomicFile.write(summary.text + "\n", to: folder.evaluationTable)
        for omission in summary.omissions { try control.lead?.notice(omission) }
        try control.lead?.stageFinished(Self.name, step: taskCount)
        try writeReport(summary, pictures: pictures(), histograms: histograms, distributions: distributions)
    }

    /// Lets both generators draw some captions of the data, and shows the pictures side by side in `report.html`. It
    /// measures nothing. Collective.
    func compareDrawings() throws {
        guard let sheet = try samples.kind.sampleSheet(of: images.source) else { return }
        try begin(tasks: 1)
        let pictures = try draw(sheet)
        report(task: 0, images: 2 * sheet.rows.count)
        guard let lead = control.lead else { return }
        try lead.stageFinished(Self.name, step: 1)
        try writeReport(nil, pictures: pictures, histograms: [])
    }

    /// Draws a sheet with both generators. For each caption, there is also a picture that shows both results. Collective; only
    /// rank 0 gets them.
    func draw(_ sheet: SampleSheet) throws -> [ReportContents.Grid] {
        let batch = configuration.evaluate.batch
        let teacher = try samples.pictures(sheet, batch: batch, ranks, generators.teacherImages).get()
        let student = try samples.pictures(sheet, batch: batch, ranks, generators.studentImages).get()
        guard isLead else { return [] }
        let kind = samples.kind
        let sheets = [
            try samples.write(
                kind.raster(of: teacher, sheet), name: "teacher",
                "Teacher, \(generators.teacherSampler.networkCalls) network calls"),
            try samples.write(
                kind.raster(of: student, sheet), name: "student",
                "Student, \(counted(generators.studentSampler.networkCalls, "network call"))"),
        ]
        let pair = SampleSheet(labels: [0, 0], rowCount: 1, columns: 2)
        return try sheets
            + sheet.condition.captions.enumerated().filter { !$0.element.isEmpty }.map { index, caption in
                let both = [teacher, student].flatMap { $0.samples(index..<index + 1).elements }
                let raster = kind.raster(of: Tensor(both, Shape([2] + teacher.shape.list.dropFirst())), pair)
                return .init(caption: "\(caption): teacher, student", png: try PNGFile.encode(raster))
            }
    }

    private func writeReport(
        _ result: EvaluationSummary?, pictures: [ReportContents.Grid], histograms: [ReportContents.Curve],
        distributions: [ReportContents.Distribution] = []
    ) throws {
        let folder = RunFolderLayout(configuration.run.folder)
        let journal = try Journal.reading(path: folder.journal)
        var contents = try ReportContents(
            title: "\(configuration.run.name): DMD2 distillation", runName: configuration.run.name, result: result,
            stages: StageTimes.seconds(try journal.runEvents()).map { .init(name: $0.stage, wallSeconds: $0.seconds) },
            curves: histograms + ReportCurves.curves(journal), grids: pictures, configuration: configuration.yaml,
            facts: [
                .init(label: "Version", value: "dmd2 \(Version.current)"),
                .init(label: "Student's weights", value: configuration.evaluate.student.yaml),
                .init(label: "Ranks", value: String(ranks.communicator.size)),
                .init(label: "Threads per rank", value: String(configuration.launch.threadsPerRank)),
                .init(label: "Weights per network", value: String(generators.student.layout.parameterCount)),
            ],
            events: try journal.events().map(ReportContents.Event.init))
        contents.distributions = distributions
        try AtomicFile.write(Report.html(contents), to: folder.report)
    }
}

/// Work that the ranks of a run do in turns: each batch is made by one of them. Afterwards all have the results, which do
/// not depend on the number of ranks.
struct SharedWork {
    let configuration: RunConfiguration
    let communicator: any Communicator
    let logger: Logger

    /// Returns `count` rows of `width` values, the same on all ranks. `report` is called for every batch, also for those
    /// that other ranks make. Collective.
    func rows(
        _ count: Int, width: Int, report: (_ batch: Int, _ images: Int) -> Void = { _, _ in },
        make: (Range<Int>) throws -> [Float]
    ) throws -> [Float] {
        let size = configuration.evaluate.batch
        var rows = [Float](repeating: 0, count: count * width)
        for (batch, start) in stride(from: 0, to: count, by: size).enumerated() {
            let range = start..<min(count, start + size)
            if batch % communicator.size == communicator.rank {
                rows.replaceSubrange(range.lowerBound * width..<range.upperBound * width, with: try make(range))
            }
            report(batch, range.count)
        }
        // Every row is zero on all ranks but one, so the sum is exact.
        try rows.withUnsafeMutableBufferPointer { try communicator.allReduceSum($0) }
        return rows
    }

    /// A result that one rank has computed.
    struct Test<Outcome: Codable> {
        fileprivate let communicator: any Communicator, rank: Int
        fileprivate let outcome: Outcome?

        /// The result, on all ranks. Collective.
        func get() throws -> Outcome {
            try communicator.broadcast(value: outcome.map { [$0] } ?? [], from: rank)[0]
        }
    }

    /// Computes a result on the rank whose `turn` it is, while the others go on. So begin all tests before you get one.
    func test<Outcome>(_ turn: Int, _ compute: () throws -> Outcome) rethrows -> Test<Outcome> {
        let rank = turn % communicator.size
        return Test(communicator: communicator, rank: rank, outcome: rank == communicator.rank ? try compute() : nil)
    }

    /// Draws an example for each part of `condition`, and returns the `width` numbers by which `describe` describes each.
    /// The noise of an example depends only on the seed and on its place. Collective.
    func drawnRows(
        _ condition: Condition, width: Int, _ describe: (Tensor) -> [Float],
        report: (_ batch: Int, _ images: Int) -> Void,
        generate: BatchedDrawing.Generator
    ) throws -> [Float] {
        let drawing = BatchedDrawing(
            Denoiser(configuration.network), seed: configuration.run.seed, purpose: .evaluationNoise,
            batch: configuration.evaluate.batch)
        return try rows(condition.count, width: width, report: report) {
            describe(drawing.images($0, of: condition, generate))
        }
    }
}

extension ReportContents.Event {
    /// Describes an entry of the journal for people. Times are exact to the second. Stage and step come before the
    /// other details.
    fileprivate init(_ record: EventRecord) {
        let first = ["stage", "step"]
        let particulars = EventRecord.readable(record.particulars)
        let others = particulars.keys.filter { !first.contains($0) }.sorted()
        self.init(
            time: String(record.timeUTC.prefix(19).replacing("T", with: " ")),
            name: record.kind.replacing("_", with: " "),
            details: (first + others).compactMap { key in particulars[key].map { .init(label: key, value: $0) } })
    }
}

/// The result of an evaluation: the content of `evaluation.json`, and what people read of it.
package protocol EvaluationResult: Encodable, Sendable {
    var summary: EvaluationSummary { get }
}

extension EvaluationResult {
    /// The text of `evaluation.json`: keys sorted, one per line, and a line end at the end.
    ///
    /// Traps: if a figure is not finite.
    package var json: String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        do {
            return String(decoding: try encoder.encode(self), as: UTF8.self) + "\n"
        } catch {
            preconditionFailure("evaluation result cannot be JSON: \(error)")
        }
    }
}
