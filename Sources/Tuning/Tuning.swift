import DMDArrays
package import DMDConfiguration
package import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDFiles
package import DMDForecasts
import DMDJobs
import DMDModels
import DMDPictures
import DMDPipelines
import DMDPublished
package import DMDRules
package import DMDRuns
import DMDTensors
package import DMDTraining
import DMDTransforms
import Foundation

/// A whole configuration for some data and minutes. This is where ``Sizes`` and ``Choices`` meet files and clocks.
package struct Tuning {
    private var draft: Draft
    package private(set) var pace = Pace()
    package private(set) var fingerprint: Fingerprint?

    package var run: RunConfiguration { draft.run }
    package var notes: [Note] { draft.notes }
    private var budget: Budget { draft.budget }
    private var givenKeys: Set<String> { draft.givenKeys }

    /// Where messages say that a wrong key stands.
    private static let location = "the chosen settings"

    /// Each start reads them from the files.
    private static let keysFromArrays = [
        "data.resolution", "data.imageChannels", "data.classes", "network.conditional",
    ]

    /// The keys that do not depend on what the data hold: the run is named after them, and has a rank for each core.
    ///
    /// Throws: if an override is wrong.
    package static func draft(source: String, overrides: [String], cores: Int = ThisMachine.coreCount)
        throws(ConfigurationError) -> RunConfiguration
    {
        let file = URL(fileURLWithPath: source).standardizedFileURL.lastPathComponent.drop { $0 == "." }
        let name = String(
            file.prefix { $0 != "." }.map { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") ? $0 : "-" }
        )
        .trimmingCharacters(in: ["-", "_"])
        var draft = try RunConfiguration.draft(
            yaml: """
                run: {name: \((name.isEmpty ? "data" : name).yaml)}
                data: {source: \(source.yaml)}
                distil: {recipe: short}
                """, overrides: overrides)
        if !keys(of: overrides).contains("launch.ranks") {
            draft.launch.ranks = max(1, cores / draft.launch.threadsPerRank)
        }
        return draft
    }

    /// The keys that overrides set.
    package static func keys(of overrides: [String]) -> Set<String> {
        Set(overrides.map { String($0.prefix { $0 != "=" }) })
    }

    /// Reads a sample of the data, and times the networks for a few seconds. It writes nothing.
    ///
    /// Throws: if the data cannot be used, if the overrides do not fit them or each other, or if the memory is too small.
    package init(
        source: String, minutes: Double, calls: Int, overrides: [String], cores: Int = ThisMachine.coreCount,
        timing: (RunConfiguration, DataSample, _ secondsEach: Double) throws -> Pace = Pace.init(
            measuring:_:secondsEach:)
    ) throws {
        let start = monotonicSeconds()
        let given = try Self.draft(source: source, overrides: overrides, cores: cores)
        draft = Draft(
            given, Budget(seconds: 60 * minutes, cores: given.launch.threadsOfAllRanks, calls: calls),
            givenKeys: Self.keys(of: overrides), schema: RunConfiguration.schema)
        if given.launch.findsHosts(), !givenKeys.contains("launch.ranks") {
            throw CommandFailure(
                .usage, "on several machines, --minutes needs their cores; add --set launch.ranks=NUMBER")
        }

        let survey = try survey(source)
        let (shape, count) = (survey.shape, survey.count)
        let hasNetwork = try takeTeachersNetwork()
        if run.kind.valuesAreBounded { draft.useFeatures(for: run.network.exampleShape, count: count) }
        if !hasNetwork {
            draft.set("the largest network for this time and so many examples") { [budget, type = draft.givenType] in
                $0.network = Sizes.network($0.network, type: type, shape, count: count, budget, Regime(of: $0.kind))
            }
            draft.useClusters(count: count)
        }
        try refuse(run.network.faults.map { ($0.key, $0.problem) })
        chooseLaunch(shape) { _ in true }
        draft.run.imitate.steps = 1
        try reload()

        let examples = try run.kind.open()
        let dataBytes = run.kind.dataBytes(of: examples)
        // The sample takes as much memory as the preparation.
        if let limit = run.launch.memoryBytes, dataBytes.preparing > limit {
            throw CommandFailure(
                .unavailable,
                "preparing \(source) takes about \(dataBytes.preparing >> 20) MiB, but the machine has \(limit >> 20) MiB: use smaller "
                    + "examples or fewer arrays; if the machine has more, set launch.memoryGiB")
        }
        let sample = try run.kind.sample(
            of: examples, count: min(2000, max(100, (1 << 21) / shape.count)))
        guard !sample.examples.isEmpty else {
            throw CommandFailure(.badData, "\(source): no example can be read; see dmd2 data check")
        }
        let weightCount = Denoiser(run.network).layout.parameterCount
        var found = Fingerprint(
            of: sample.examples, run.kind, weightCount: weightCount, findsShades: !givenKeys.contains("network.shades"))
        found.guess = try Fingerprint.Guess(of: examples, count: sample.examples.count, run.network)
        if run.network.backbone == .onnx, run.network.planeSizes != nil {
            found.planeCallOperations = Denoiser(run.network).operationsPerCall
        }
        if run.hasCheapTeacherOfRows {
            let (rows, condition) = try examples.examples((0..<examples.count).spread(atMost: 512)).batch
            found.widths = try Widths(
                of: rows, condition, deviation: found.spectrum.deviation, by: ThreadedTeacher(run).teacher())
        }
        fingerprint = found
        Choices(for: draft, found, run.kind).apply(to: &draft)
        if !run.network.baseline.channels.isEmpty, let rest = found.guess?.rest {
            let percent = NumberText.figure(100 * rest.deviation / found.spectrum.deviation)
            draft.notes.append(
                .routine(
                    "the student starts from a map among the conditions, which leaves \(percent)% of the standard deviation"
                )
            )
        }
        try refuse(
            RunConfiguration.relations.compactMap { relation in relation.problem(run).map { (relation.key, $0) } })
        let mostJudged = try fitIntoMemory(shape, dataBytes, cores: cores)

        // The run opens and surveys the data again.
        let surveySeconds = monotonicSeconds() - start
        let cost = run.network.isForeign ? try fitToTeacher(examples, sample.observables) : nil
        // Timing a large teacher's imitation takes long, so one that gets no time goes now.
        if !givenKeys.contains("imitate.steps"), Regime(of: run.kind).imitationShare(run) == 0 {
            draft.run.imitate.steps = 0
        }
        pace = try timing(run.cut(forRanks: run.launch.ranks), sample, min(5, budget.seconds / 400))
        pace.startSeconds += monotonicSeconds() - start + surveySeconds
        draft.set("fitted to the minutes, by a timing") { [pace, budget, givenKeys] in
            Sizes.setLengths(
                &$0, pace, exampleCount: count, mostInMemory: mostJudged, budget, isGiven: givenKeys.contains)
        }
        try cost?.check(
            planned: run, secondsPerUpdate: pace.seconds(of: .distil, run) / Double(max(1, run.distil.studentUpdates)))
        pace.data.evaluated = run.kind.evaluatedCount(of: examples)
        draft.notes += summary(survey, weightCount: weightCount)
    }

    package var expected: PaceWatch.Expectation {
        .init(
            secondsPerStep: pace.seconds(of: .distil, run) / Double(max(1, run.distil.steps)),
            evaluationSeconds: pace.seconds(of: .evaluate, run))
    }

    /// The configuration as a file, with the notes as its comment. It has only the keys that are special.
    package var yaml: String {
        let stated = run.teacher.isONNX ? ["network.prediction", "network.noiseSchedule"] : []
        let keys = run.specialKeys(beside: Set(["run.name", "run.defaults", "data.source", "distil.recipe"] + stated))
            .filter { !(run.kind is any ArrayKind && Self.keysFromArrays.contains($0.name)) }
        return notes.map { "# \($0.text.onOneLine)\n" }.joined() + "\n" + run.yaml(of: keys, comments: draft.reasons)
    }

    /// Checks the configuration as a run does, and takes what its files say.
    private mutating func reload() throws(ConfigurationError) {
        draft.run.take(givenKeys.contains, from: draft.given)
        do { draft.run = try RunConfiguration.parse(yaml: yaml, fileName: Self.location) } catch {
            guard case .faulty(let faults) = error else { throw error }
            // Nobody has seen this text, so its line numbers mean nothing.
            try refuse(faults.map { ($0.key, $0.problem) })
        }
    }

    /// Networks and stages trap on keys that do not fit together, so this comes before they are built.
    private func refuse(_ faults: [(key: String, problem: String)]) throws(ConfigurationError) {
        guard faults.isEmpty else {
            throw .faulty(faults.map { ConfigurationFault(location: Self.location, key: $0.key, problem: $0.problem) })
        }
    }

    // MARK: - Ranks

    /// Sets ranks, threads and batches: the most ranks that are busy and that `fit`, or else the fewest.
    private mutating func chooseLaunch(_ shape: ExampleShape, fit: (RunConfiguration) -> Bool) {
        let threads = draft.given.launch.threadsPerRank
        let launches =
            givenKeys.contains("launch.ranks")
            ? [(ranks: draft.given.launch.ranks, threads: threads)]
            : Sizes.launches(cores: budget.cores, threads: givenKeys.contains("launch.threadsPerRank") ? threads : nil)
        for launch in launches {
            draft.set("fitted to the cores, the memory and the minutes") { [budget, givenKeys] run in
                (run.launch.ranks, run.launch.threadsPerRank) = launch
                Sizes.setBatches(&run, shape, budget, isGiven: givenKeys.contains)
            }
            if Sizes.keepsRanksBusy(run), fit(run) { return }
        }
    }

    /// Takes fewer ranks if they would leave less than a tenth of the memory with the smallest verdict. Returns the examples that a
    /// verdict can then have. Throws if not even one rank fits.
    ///
    /// Hosts are taken to be like this machine. That is only a guess, so it limits nothing but the verdict.
    private mutating func fitIntoMemory(_ shape: ExampleShape, _ dataBytes: DataBytes, cores: Int)
        throws(MemoryShortage) -> Int
    {
        guard let limit = run.launch.memoryBytes else { return .max }
        let hasHosts = run.launch.findsHosts()
        let mayImitateLong = !givenKeys.contains("imitate.steps") && Regime(of: run.kind).imitationShare(run) > 0
        func spareBytes(_ draft: RunConfiguration) -> Int {
            var run = draft
            // The lengths are yet to be chosen, and a long imitation keeps the most pairs.
            if mayImitateLong { run.imitate.steps = 1_000_000 }
            let together = min(run.launch.ranks, hasHosts ? max(1, cores / run.launch.threadsPerRank) : .max)
            return limit / 10 * 9 / together - run.rankBytes(ranksPerNode: together, dataBytes: dataBytes)
        }
        let (most, usual) = (run.launch.ranks, run.evaluate.images)
        draft.set("the fewest for a useful verdict") { $0.evaluate.images = Sizes.fewestJudged }
        defer { draft.run.evaluate.images = usual }
        if !hasHosts, spareBytes(run) < 0 {
            chooseLaunch(shape) { spareBytes($0) >= 0 }
            // Settings with more ranks than cores are meant for another machine.
            try run.checkMemory(ranksHere: min(run.launch.ranks, cores), dataBytes: dataBytes)
        }
        if run.launch.ranks < most {
            draft.notes.append(
                "the memory is too small for \(most) ranks, so the run has \(run.launch.ranks) with \(counted(run.launch.threadsPerRank, "thread")) each"
            )
        }
        return Sizes.steps(in: Double(spareBytes(run))) {
            Double(dataBytes.verdictCost?.bytes(images: $0, ranks: run.launch.ranks) ?? 0)
        }
    }

    // MARK: - Data

    /// Lets the kind of the data set the keys that describe them.
    private mutating func survey(_ source: String) throws -> Survey {
        guard !run.data.source.isBuiltIn || run.data.source == .digits else {
            throw CommandFailure(.usage, "\(run.data.source.yaml) is a configuration of its own; leave --minutes out")
        }
        if case .file(let path) = run.data.source, !FileManager.default.fileExists(atPath: path), !ArrayFile.isAt(path)
        {
            throw CommandFailure(.inputMissing, "\(path): no such file or folder; --minutes takes the argument as data")
        }
        _ = try draft.run.openGraph(continuesRun: false)
        for case let kind as any KindWithRules.Type in DataKinds.all { try kind.recognize(&draft) }
        guard let kind = run.kind as? any KindWithRules else { throw CommandFailure(noRulesFor: source) }
        return try type(of: kind).survey(&draft)
    }

    /// Takes the network of `teacher.weights`. False if the run trains its teacher, or if the file does not describe it.
    private mutating func takeTeachersNetwork() throws -> Bool {
        guard run.teacher.isGiven else { return false }
        try draft.run.readNamedFiles(continuesRun: false)
        if let model = run.teacher.folder {
            throw CommandFailure(
                .usage,
                "--minutes has no rules for such a teacher; start from the configuration \(model.pipeline.configurationName ?? "that dmd2 config lists for it")"
            )
        }
        guard run.network.unet2D == nil, run.network.graph == nil else { return true }
        let file = try SafetensorsFile(weights: ShippedWeights.path(of: run.teacher.weights))
        guard let description = try? NetworkDescription(file) else { return false }
        draft.set("as the teacher has it") {
            ($0.network, $0.data.autoencoder) = (description.network, description.autoencoder ?? "")
        }
        return true
    }

    /// Times a call of somebody else's teacher, and chooses the batch and the sampler that the minutes allow. Throws if they are too few.
    ///
    /// Returns the cost, if the minutes decide the student's updates.
    private mutating func fitToTeacher(_ examples: any ExampleSource, _ observables: any ExampleObservables) throws
        -> TeacherCost?
    {
        // A device is far faster than the processor that is timed here.
        guard run.launch.usesOwnKernels else { return nil }
        // The draft has the path as it was typed, which may be that of a folder.
        var opened = run
        if !run.teacher.isONNX { try opened.readNamedFiles(continuesRun: false) }
        let seconds = try ThreadedTeacher(opened).secondsPerCall(batch: run.distil.batch / run.distil.microbatches)
        let needsUpdates = !givenKeys.contains("distil.studentUpdates") && !run.hasCheapTeacherOfRows
        let cost = needsUpdates ? TeacherCost(secondsPerCall: seconds) : nil
        if let cost {
            draft.set("smaller, so that the student of a costly teacher gets enough updates") { [budget] in
                $0.distil.batch = cost.batch(of: $0, seconds: budget.seconds)
            }
            try cost.check(run, seconds: budget.seconds)
        }
        guard !run.needsSingleSteps, givenKeys.isDisjoint(with: ["teacher.sampler", "evaluate.teacherHeunSteps"])
        else { return cost }
        guard
            let choice = SamplerChoice(
                opened, exampleCount: examples.count, seconds: budget.seconds, secondsPerCall: seconds)
        else {
            draft.notes.append(
                .routine(
                    "chose the sampler \(run.teacher.sampler.rawValue) without a trial, for which the minutes or the examples are too few; "
                        + "if the teacher needs another, set teacher.sampler"))
            return cost
        }
        let best = try choice.best(for: examples, observables)
        draft.set("with it, the teacher's samples were nearest to the data") {
            ($0.teacher.sampler, $0.evaluate.teacherHeunSteps) = best
        }
        return cost
    }

    // MARK: - Text

    private func summary(_ survey: Survey, weightCount: Int) -> [Note] {
        let shape = survey.shape
        let kind =
            run.network.resolution > 1
            ? "pictures" : ["rows", "series", "maps", "volumes"][min(3, shape.gridSizes.count)]
        let size =
            shape.gridSizes.isEmpty
            ? counted(run.network.imageChannels, "number")
            : shape.gridSizes.map(String.init).joined(separator: " x ") + " in "
                + counted(shape.channelCount, "channel")
        let steps: [(RunStage, Int)] = [
            (.teacher, run.teacher.steps), (.classifier, run.classifier.steps), (.imitate, run.imitate.steps),
            (.distil, run.distil.steps),
        ]
        func duration(_ stage: RunStage) -> String { NumberText.duration(seconds: pace.seconds(of: stage, run)) }
        let lengths = steps.filter { pace.seconds(of: $0, steps: $1, run) > 0 }.map {
            "\($0.rawValue) \(NumberText.count($1)) \($1 == 1 ? "step" : "steps") in \(duration($0))"
        }
        let total = RunStage.allCases.reduce(pace.startSeconds) { $0 + pace.seconds(of: $1, run) }
        let lines = [
            "found \(NumberText.count(survey.count)) \(survey.description ?? "\(kind) of \(size)")",
            "chose \(run.teacher.isGiven ? "the teacher's" : "a") network of \(NumberText.count(weightCount)) weights (\(run.network.backbone.rawValue)), "
                + "batches of \(run.distil.batch) on \(counted(run.launch.ranks, "rank")), and a student of \(counted(run.distil.studentSigmas.count, "call"))",
            (lengths + ["evaluate in \(duration(.evaluate))"]).joined(separator: ", "),
        ]
        return lines.map(Note.routine)
            + (total > 1.2 * budget.seconds
                ? ["these minutes are too few: the run will take about \(NumberText.duration(seconds: total))"] : [])
    }
}
