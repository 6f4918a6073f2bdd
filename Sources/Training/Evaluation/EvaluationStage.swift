import DMDCommunication
import DMDConfiguration
import DMDCoordination
package import DMDDiffusion
package import DMDEvaluation
import DMDFiles
import DMDRuns
package import DMDTensors
import Foundation

/// The two networks that the evaluation compares. For a sample, the teacher needs many network calls, and the student
/// one or a few.
package struct GeneratorPair {
    let teacher: FrozenTeacher
    package let student: NetworkWeights
    let studentSampler: StudentSampler
    let teacherSampler: any TeacherSampler
}

/// The stage `evaluate`, in which a ``DataKind`` compares student and teacher. The ranks share the drawing and the
/// tests, and rank 0 reports. The result does not depend on the number of ranks.
package final class EvaluationStage {
    package let generators: GeneratorPair
    /// What the networks have learnt.
    package let examples: TrainingExamples
    /// Nil if the run has trained no classifier.
    package let pictureMeasures: PictureMeasures?
    package let samples: SampleWriter
    package let ranks: SharedWork

    private var configuration: RunConfiguration { ranks.configuration }
    private let control: any ControlLink
    /// The number of this stage, and of all stages.
    private let place: (index: Int, count: Int)
    /// A task is an example that is drawn or described.
    private var taskCount = 0, tasksDone = 0
    private static let name = RunStage.evaluate.rawValue

    init(
        _ kind: any DataKind, _ generators: GeneratorPair, examples: TrainingExamples,
        pictureMeasures: PictureMeasures?, ranks: SharedWork, control: any ControlLink, place: (index: Int, count: Int)
    ) {
        (self.generators, self.examples, self.pictureMeasures) = (generators, examples, pictureMeasures)
        (samples, self.ranks, self.control, self.place) = (SampleWriter(kind: kind), ranks, control, place)
    }

    /// True on rank 0, which calls ``finish(_:judged:hasCategories:illustrate:)``.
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
    /// of each example, one after the other, the same on all ranks. Collective; it begins the stage, as ``JudgedSamples`` does.
    package func draw(_ condition: Condition, width: Int) throws -> TeacherAndStudent<[Float]> {
        try begin(examples: 2 * condition.count)
        return try rows(of: drawings(condition), count: condition.count, width: width)
    }

    /// Both start from noise number 0. Each further call of the student adds noise with the next number.
    func drawings(_ condition: Condition) -> TeacherAndStudent<Drawing> {
        let (sampler, weights) = (generators.studentSampler, generators.student)
        let student = Drawing("student", networkCalls: sampler.networkCalls, condition, configuration) {
            sampler.sample(weights, condition: $0, noise: $1)
        }
        return .init(teacher: drawing(condition, with: generators.teacherSampler), student: student)
    }

    /// The teacher's samples with any sampler, clipped as the student's are.
    func drawing(_ condition: Condition, with sampler: any TeacherSampler) -> Drawing {
        let teacher = generators.teacher
        return Drawing("teacher", networkCalls: sampler.networkCalls, condition, configuration) { known, noise in
            teacher.clipped(sampler.sample(teacher.denoiser, teacher.weights, noise: noise(0), condition: known), known)
        }
    }

    /// The `width` numbers by which `describe` describes each of the first `count` samples. Collective.
    package func rows(
        of drawings: TeacherAndStudent<Drawing>, count: Int, width: Int,
        describe: (Tensor) -> [Float] = \.elements
    ) throws -> TeacherAndStudent<[Float]> {
        try drawings.map { drawing in
            let described = try rows(count, width: width) { describe(try drawing.samples($0)) }
            try NotFinite.check(described, count: count, of: drawing.role)
            return described
        }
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

    /// The result to which a kind adds its own figures. It has the seed and the network calls, which are 0 for `teacher.samples`.
    package func newResult(candidates: Int = 1) -> EvaluationResult {
        let ownCalls = candidates * generators.studentSampler.networkCalls
        let calls = TeacherAndStudent<Int?>(
            teacher: configuration.teacher.samples.isEmpty ? generators.teacherSampler.networkCalls : 0,
            student: ownCalls)
        var result = EvaluationResult()
        result.fields["seed"] = configuration.run.seed
        result.add("network calls", field: "network_calls", calls) { $0 > 0 ? NumberText.count($0) : "–" }
        result.introduction =
            "The student draws \(samples.kind.noun.withArticle) in \(counted(ownCalls, "network call")); "
            + "its teacher takes \(generators.teacherSampler.networkCalls)."
        if candidates > 1 {
            result.introduction += " The student chooses each sample among \(candidates) candidates."
        } else if configuration.distil.candidates > 1 {
            result.introduction +=
                " The student draws no further candidates, because boosted trees could not learn to choose among them."
        }
        return result
    }

    /// Writes `evaluation.json`, `evaluation.txt` and the reports, and completes the stage. The verdicts of `judged` join the result,
    /// and `illustrate` adds to the report. Only for rank 0.
    package func finish(
        _ figures: EvaluationResult, judged: JudgedSamples? = nil, hasCategories: Bool = false,
        illustrate: (inout ReportContents) throws -> Void = { _ in }
    ) throws {
        let (folder, noun) = (RunFolderLayout(configuration.run.folder), samples.kind.noun)
        var result = figures
        // Too few examples for a verdict are also too few to find copies.
        var mayBeCopies = judged != nil
        if let judged { result.set("certificate", judged.certificates) }
        if let verdicts = judged?.verdicts {
            var run = RunVerdicts.Circumstances(noun: noun)
            run.hasCategories = hasCategories
            run.teacherIsGiven = configuration.teacher.isGiven
            run.samplesAreGiven = !configuration.teacher.samples.isEmpty
            run.dataAreSamples = configuration.distil.examplesAreSamples
            run.isGuided = configuration.distil.teacherGuidance > 1
            let earlier = EarlierVerdicts(reading: folder.keptRuns.map { ($0.path, $0.evaluation) })
            result.fields["verdict"] = verdicts
            result.highlights = verdicts.highlights(run)
            result.sections = [
                verdicts.verdictSection(run), verdicts.worthSection(run), earlier.section(beside: verdicts.student),
            ].compactMap(\.self)
            mayBeCopies = judged?.copies?.both.contains(where: \.areFound) == true
        } else if judged != nil {
            result.remarks.append(
                "There is no verdict: it needs \(TwoSampleTest.fewestExamples) \(noun.plural) in the data and in evaluate.images."
            )
        }
        try AtomicFile.write(result.json, to: folder.evaluation)
        try AtomicFile.write(result.text + "\n", to: folder.evaluationTable)
        for warning in result.omissions + result.sections.flatMap(\.warnings) { try control.lead?.notice(warning) }
        try control.lead?.stageFinished(Self.name, step: taskCount)
        try writeReport(result, samplesMayBeCopies: mayBeCopies) {
            $0.curves += judged?.calibration ?? []
            try illustrate(&$0)
        }
    }

    /// Lets both generators draw some captions of the data, and shows the pictures side by side in `report.html`. It
    /// measures nothing. Collective.
    package func compareDrawings() throws {
        guard let sheet = try samples.kind.sampleSheet(of: examples.source) else { return }
        try begin(examples: 2 * sheet.rows.count)
        let pictures = try draw(sheet)
        advance(by: taskCount)
        guard let lead = control.lead else { return }
        try lead.stageFinished(Self.name, step: taskCount)
        try writeReport(nil, samplesMayBeCopies: false) { $0.grids = pictures }
    }

    /// Draws a sheet with both generators. For each caption, there is also a picture that shows both results. Collective; only
    /// rank 0 gets them.
    package func draw(_ sheet: SampleSheet) throws -> [ReportContents.Grid] {
        let (batch, drawn) = (configuration.evaluate.batch, drawings(sheet.condition))
        let teacher = try samples.pictures(sheet, batch: batch, ranks, drawn.teacher.generate).get()
        let student = try samples.pictures(sheet, batch: batch, ranks, drawn.student.generate).get()
        guard isLead else { return [] }
        let kind = samples.kind
        let sheets = [
            try samples.write(
                kind.raster(of: teacher, sheet), name: "teacher",
                "Teacher, \(drawn.teacher.networkCalls) network calls"),
            try samples.write(
                kind.raster(of: student, sheet), name: "student",
                "Student, \(counted(drawn.student.networkCalls, "network call"))"),
        ]
        let pair = SampleSheet(count: 2, columns: 2)
        return try sheets
            + sheet.condition.captions.enumerated().filter { !$0.element.isEmpty }.map { index, caption in
                let both = [teacher, student].flatMap { $0.samples(index..<index + 1).elements }
                let raster = kind.raster(of: Tensor(both, Shape([2] + teacher.shape.list.dropFirst())), pair)
                return .init(caption: "\(caption): teacher, student", png: try PNGFile.encode(raster), isReal: true)
            }
    }

    private func writeReport(
        _ result: EvaluationResult?, samplesMayBeCopies: Bool, _ illustrate: (inout ReportContents) throws -> Void
    ) throws {
        let folder = RunFolderLayout(configuration.run.folder)
        let journal = try Journal.reading(path: folder.journal)
        var contents = ReportContents(
            title: "\(configuration.run.name): DMD2 distillation", runName: configuration.run.name,
            configuration: configuration.yaml)
        contents.result = result
        contents.stages = StageTimes.seconds(try journal.runEvents()).map { ($0.stage, $0.seconds) }
        contents.curves = try ReportCurves.curves(journal)
        contents.events = try journal.events().map(\.forReport)
        contents.facts = [
            ("Version", "dmd2 \(Version.current)"), ("Student's weights", configuration.evaluate.student.yaml),
            ("Ranks", String(ranks.communicator.size)),
            ("Threads per rank", String(configuration.launch.threadsPerRank)),
            ("Weights per network", String(generators.student.layout.parameterCount)),
        ]
        try illustrate(&contents)
        try AtomicFile.write(Report.html(contents), to: folder.realExamples)
        let shared = contents.withoutRealExamples(
            samplesMayBeCopies: samplesMayBeCopies, wholePage: URL(filePath: folder.realExamples).lastPathComponent)
        try AtomicFile.write(Report.html(shared), to: folder.report)
    }
}

extension EventRecord {
    /// This entry of the journal for people. Times are exact to the second. Stage and step come before the other details.
    fileprivate var forReport: ReportContents.Event {
        let (first, details) = (["stage", "step"], Self.readable(particulars))
        let keys = first + details.keys.filter { !first.contains($0) }.sorted()
        return (
            String(timeUTC.prefix(19).replacing("T", with: " ")), kind.replacing("_", with: " "),
            keys.compactMap { key in details[key].map { (key, $0) } }
        )
    }
}
