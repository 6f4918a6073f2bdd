import ArgumentParser
import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDExport
import DMDFiles
import DMDJobs
import DMDRuns
import DMDTraining
import DMDTuning

/// Writes ``DrawnData``.
struct DataDrawCommand: ParsableCommand {
    static let configuration = ToolDescription.dataDraw.configuration(
        discussion: """
            Give it the keys that describe the teacher, and then give the same to the run:

              dmd2 data draw model.onnx --conditions labels.npz --output drawn.npz --set network.prediction=v
              dmd2 run drawn.npz --minutes 10 --set data.fromTeacher=true \\
                  --set teacher.weights=model.onnx --set network.prediction=v

            It takes 20 steps of the sampler dpmSolverSDE, unless you set teacher.sampler or evaluate.teacherHeunSteps.
            """)

    @Argument(help: "The teacher's ONNX file.")
    var teacher: String

    @Option(help: "A file with an array for each of the teacher's conditions. Its rows are used equally often.")
    var conditions: String?

    @Option(help: "The file to write: .npz, .h5 or .nc.")
    var output: String

    @Option(help: "Roughly how long it may take.")
    var minutes = 2.0

    @Option(help: "Number of samples. Default: as many as the minutes allow, from 200 to 20,000.")
    var examples: Int?

    @OptionGroup var overrides: ConfigurationOverrides

    func validate() throws {
        guard [".npz", ".h5", ".nc"].contains(where: output.hasSuffix) else {
            throw ValidationError("--output \(output) does not end in .npz, .h5 or .nc")
        }
        guard minutes > 0, minutes <= 1e6 else { throw ValidationError("--minutes \(minutes) is outside 0 to 1000000") }
        try checkCount("--examples", examples, most: 1_000_000)
    }

    func run() throws {
        var draft = try Tuning.draft(
            source: conditions ?? teacher, overrides: ["teacher.weights=\(teacher.yaml)"] + overrides.assignments)
        let given = Tuning.keys(of: overrides.assignments)
        // No data would show a wrong guess.
        guard given.contains("network.prediction") else {
            throw CommandFailure(.usage, "say what the teacher predicts, such as --set network.prediction=epsilon")
        }
        if !given.contains("teacher.sampler") { draft.teacher.sampler = draft.needsSingleSteps ? .ddim : .dpmSolverSDE }
        if !given.contains("evaluate.teacherHeunSteps") { draft.evaluate.teacherHeunSteps = 20 }
        try draft.checkIsNoInput(output)
        try OutputPath(output).check(inputs: [])
        draft.readersOfInputs(at: output).limitNewFiles()
        let data = try DrawnData(draft, conditionsIn: conditions)
        let count = try examples ?? affordableCount(of: data)
        var display = StepsDisplay()
        try data.write(count: count, to: output) { display.show("samples of the teacher", step: $0, of: count) }
        display.finish()
        if !given.contains("teacher.sampler") {
            StandardError.write(
                line:
                    "without real data no samplers can be compared, so the teacher has drawn with \(draft.teacher.sampler.rawValue); "
                    + "if it needs another, set teacher.sampler")
        }
        print(
            "\(output): \(NumberText.count(count)) samples, \(counted(data.sampler.networkCalls, "network call")) each")
    }

    private func affordableCount(of data: DrawnData) throws -> Int {
        let teacher = ThreadedTeacher(data.run)
        let seconds =
            try teacher.secondsPerCall(batch: data.run.evaluate.batch) * Double(data.sampler.networkCalls)
            / Double(teacher.threads)
        let least = Double(DrawnData.fewest) * seconds
        guard least <= max(30, 2 * 60 * minutes) else {
            throw CommandFailure(
                .usage,
                "\(DrawnData.fewest) samples of this teacher take \(NumberText.duration(seconds: least)); give it \(Int((least / 60 / minutes).rounded(.up))) times the minutes"
            )
        }
        return min(data.most, max(DrawnData.fewest, Sizes.steps(in: 60 * minutes) { Double($0) * seconds }))
    }
}
