import DMDCommunication
import DMDCoordination
package import DMDDiffusion
import DMDEvaluation
import DMDFiles
package import DMDRuns
package import DMDTensors
import Foundation

/// The two networks that the evaluation compares. For an image, the teacher needs many network calls, and the student
/// one or a few.
package struct GeneratorPair {
    let teacher: FrozenTeacher
    package let student: NetworkWeights
    package let studentSampler: StudentSampler
    package let teacherSampler: any TeacherSampler

    /// The teacher's images. Its sampler starts from noise number 0, which is standard normal.
    func teacherImages(condition: Condition, noise: (Int) -> Tensor) -> Tensor {
        images(with: teacherSampler, condition: condition, noise: noise(0))
    }

    /// Those of any sampler, clipped as the student's are.
    func images(with sampler: any TeacherSampler, condition: Condition, noise: Tensor) -> Tensor {
        teacher.clipped(
            sampler.sample(teacher.denoiser, teacher.weights, noise: noise, condition: condition), condition)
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
    package let judge: Judge?
    private let configurationYAML: String
    package let samples: SampleWriter
    package let ranks: SharedWork

    private let configuration: RunConfiguration
    private let control: any ControlLink
    /// The number of this stage, and of all stages.
    private let place: (index: Int, count: Int)
    /// A task is an example that is drawn or described.
    private var taskCount = 0, tasksDone = 0
    /// True if copies were found, or if the examples are too few to find any. `report.html` then shows no samples.
    var samplesMayBeCopies = false
    private static let name = RunStage.evaluate.rawValue

    init(
        _ job: Job, _ generators: GeneratorPair, images: TrainingImages, judge: Judge?, ranks: SharedWork,
        control: any ControlLink, place: (index: Int, count: Int)
    ) {
        (self.generators, self.images, self.judge, self.ranks) = (generators, images, judge, ranks)
        (samples, configuration, configurationYAML) = (SampleWriter(kind: job.kind), job.kind.configuration, job.yaml)
        (self.control, self.place) = (control, place)
    }

    /// True on rank 0, which calls ``finish(_:pictures:)``.
    package var isLead: Bool { control.lead != nil }

    func begin(examples tasks: Int) throws {
        taskCount = tasks
        try control.lead?.beginStage(
            StageDeclaration(
                name: Self.name, index: place.index, count: place.count, goal: .tasks(count: tasks),
                checkpointInterval: 0, windowSteps: tasks, noun: samples.kind.noun))
    }

    /// Reports progress. Long tests pass 0, to show that the rank is alive.
    func advance(by examples: Int) {
        tasksDone = min(taskCount, tasksDone + examples)
        control.report(
            ProgressReport(
                stage: Self.name, step: tasksDone, totalSteps: taskCount, phase: .evaluating, images: examples))
    }

    /// Lets both generators draw an example for each part of `condition`, from the same noise. Returns the `width` numbers
    /// of each example, one after the other, the same on all ranks. Collective; it begins the stage, as ``Judging`` does.
    package func draw(_ condition: Condition, width: Int) throws -> (teacher: [Float], student: [Float]) {
        try begin(examples: 2 * condition.count)
        return try rows(of: drawings(condition), count: condition.count, width: width)
    }

    func drawings(_ condition: Condition) -> (teacher: Drawing, student: Drawing) {
        let calls = generators.studentSampler.networkCalls
        return (
            drawing(condition, with: generators.teacherSampler),
            Drawing("student", networkCalls: calls, condition, configuration, generate: generators.studentImages)
        )
    }

    func drawing(_ condition: Condition, with sampler: any TeacherSampler) -> Drawing {
        Drawing("teacher", networkCalls: sampler.networkCalls, condition, configuration) { [generators] in
            generators.images(with: sampler, condition: $0, noise: $1(0))
        }
    }

    /// The `width` numbers by which `describe` describes each of the first `count` samples. Collective.
    package func rows(
        of drawings: (teacher: Drawing, student: Drawing), count: Int, width: Int,
        describe: (Tensor) -> [Float] = \.elements
    ) throws -> (teacher: [Float], student: [Float]) {
        let both = try [drawings.teacher, drawings.student].map { drawing in
            let described = try rows(count, width: width) { describe(try drawing.images($0)) }
            try NotFinite.check(described, count: count, of: drawing.role)
            return described
        }
        return (both[0], both[1])
    }

    /// Rows that the ranks make in turns, with progress. If a batch fails, all ranks try it again, so that all throw. Collective.
    func rows(_ count: Int, width: Int, batch: Int? = nil, make: (Range<Int>) throws -> [Float]) throws -> [Float] {
        let size = batch ?? configuration.evaluate.batch
        var rows = try ranks.rows(count, width: width, batch: size, report: { advance(by: $0) }) { range in
            (try? make(range)) ?? [Float](repeating: .nan, count: range.count * width)
        }
        for start in stride(from: 0, to: count, by: size) where rows[start * width].isNaN {
            let end = min(count, start + size)
            rows.replaceSubrange(start * width..<end * width, with: try make(start..<end))
        }
        return rows
    }

    /// Writes `evaluation.json`, `evaluation.txt` and the reports, and completes the stage. Only for rank 0.
    package func finish(_ result: any EvaluationResult, pictures: () throws -> [ReportContents.Grid] = { [] }) throws {
        try finish(result, result.summary) { $0.grids = try pictures() }
    }

    /// The same for a result with a verdict, which is nil if there were too few examples. `illustrate` adds to the report.
    package func finish(
        _ result: any EvaluationResult, verdict: Judgement?, hasCategories: Bool = false,
        illustrate: (inout ReportContents) throws -> Void
    ) throws {
        var summary = result.summary
        let noun = samples.kind.noun
        if let verdict {
            let run = Judgement.Circumstances(
                noun: noun, teacherIsGiven: configuration.teacher.isGiven, hasCategories: hasCategories,
                samplesAreGiven: !configuration.teacher.samples.isEmpty, dataAreSamples: configuration.data.fromTeacher,
                isGuided: configuration.distil.teacherGuidance > 1)
            summary.sections = [verdict.verdictSection(noun, caveats: run.caveats), verdict.worthSection(run)]
            if let section = EarlierVerdicts(in: RunFolderLayout(configuration.run.folder)).section(
                beside: verdict.student)
            {
                summary.sections.append(section)
            }
            summary.highlights = verdict.highlights(run)
            if BestStudent.choosesByTestedExamples(configuration) {
                summary.remarks.append(
                    "An earlier version began this run: \(noun.plural) that test the student may also have helped to choose it."
                )
            }
        } else {
            samplesMayBeCopies = true
            summary.remarks.append(
                "There is no verdict: it needs \(Trial.fewestExamples) \(noun.plural) in the data and in evaluate.images."
            )
        }
        try finish(result, summary, illustrate)
    }

    private func finish(
        _ result: any EvaluationResult, _ summary: EvaluationSummary,
        _ illustrate: (inout ReportContents) throws -> Void
    ) throws {
        let folder = RunFolderLayout(configuration.run.folder)
        try AtomicFile.write(result.json, to: folder.evaluation)
        try AtomicFile.write(summary.text + "\n", to: folder.evaluationTable)
        for omission in summary.omissions { try control.lead?.notice(omission) }
        try control.lead?.stageFinished(Self.name, step: taskCount)
        try writeReport(summary, illustrate)
    }

    /// Lets both generators draw some captions of the data, and shows the pictures side by side in `report.html`. It
    /// measures nothing. Collective.
    package func compareDrawings() throws {
        guard let sheet = try samples.kind.sampleSheet(of: images.source) else { return }
        try begin(examples: 2 * sheet.rows.count)
        let pictures = try draw(sheet)
        advance(by: taskCount)
        guard let lead = control.lead else { return }
        try lead.stageFinished(Self.name, step: taskCount)
        try writeReport(nil) { $0.grids = pictures }
    }

    /// Draws a sheet with both generators. For each caption, there is also a picture that shows both results. Collective; only
    /// rank 0 gets them.
    package func draw(_ sheet: SampleSheet) throws -> [ReportContents.Grid] {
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
        let pair = SampleSheet(count: 2, columns: 2)
        return try sheets
            + sheet.condition.captions.enumerated().filter { !$0.element.isEmpty }.map { index, caption in
                let both = [teacher, student].flatMap { $0.samples(index..<index + 1).elements }
                let raster = kind.raster(of: Tensor(both, Shape([2] + teacher.shape.list.dropFirst())), pair)
                return .init(caption: "\(caption): teacher, student", png: try PNGFile.encode(raster), isReal: true)
            }
    }

    private func writeReport(_ result: EvaluationSummary?, _ illustrate: (inout ReportContents) throws -> Void) throws {
        let folder = RunFolderLayout(configuration.run.folder)
        let journal = try Journal.reading(path: folder.journal)
        var contents = try ReportContents(
            title: "\(configuration.run.name): DMD2 distillation", runName: configuration.run.name, result: result,
            stages: StageTimes.seconds(try journal.runEvents()).map { .init(name: $0.stage, wallSeconds: $0.seconds) },
            curves: ReportCurves.curves(journal), grids: [], configuration: configurationYAML,
            facts: [
                .init(label: "Version", value: "dmd2 \(Version.current)"),
                .init(label: "Student's weights", value: configuration.evaluate.student.yaml),
                .init(label: "Ranks", value: String(ranks.communicator.size)),
                .init(label: "Threads per rank", value: String(configuration.launch.threadsPerRank)),
                .init(label: "Weights per network", value: String(generators.student.layout.parameterCount)),
            ],
            events: try journal.events().map(ReportContents.Event.init))
        try illustrate(&contents)
        try AtomicFile.write(Report.html(contents), to: folder.realExamples)
        try AtomicFile.write(
            Report.html(contents.withoutRealExamples(samplesMayBeCopies: samplesMayBeCopies)), to: folder.report)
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
    /// The text of `evaluation.json`: keys in snake case and sorted, one per line, and a line end at the end.
    ///
    /// Traps: if a figure is not finite.
    package var json: String {
        let encoder = JSONEncoder.sorted([.prettyPrinted, .withoutEscapingSlashes])
        encoder.keyEncodingStrategy = .convertToSnakeCase
        return encoder.text(of: self) + "\n"
    }
}
