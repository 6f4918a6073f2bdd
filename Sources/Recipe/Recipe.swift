import DMDApplications
import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDFiles
import DMDForecasts
import DMDModels
import DMDPublished
package import DMDRuns
import DMDTensors
package import DMDTraining
import DMDTransforms
import Foundation

/// A whole configuration for some data and minutes. This is where ``Sizes`` and ``Choices`` meet files and clocks.
package struct Recipe {
    package private(set) var run: RunConfiguration
    /// What was found and chosen: a line each.
    package private(set) var notes: [String] = []
    package private(set) var pace = Pace()
    package private(set) var fingerprint: Fingerprint?
    /// Why keys have their values, by their names.
    private var reasons: [String: String] = [:]

    /// What the user has set. It wins over every rule.
    private let given: RunConfiguration, givenKeys: Set<String>
    private var givenType: NetworkConfiguration.NetworkType? {
        givenKeys.contains("network.type") ? given.network.backbone : nil
    }
    private let budget: Budget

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

    /// The keys that overrides set, by their present names.
    package static func keys(of overrides: [String]) -> Set<String> {
        let typed = overrides.map { String($0.prefix { $0 != "=" }) }
        return Set(typed.map { name in RunConfiguration.schema.first { $0.formerName == name }?.name ?? name })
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
        given = try Self.draft(source: source, overrides: overrides, cores: cores)
        (run, givenKeys) = (given, Self.keys(of: overrides))
        budget = Budget(seconds: 60 * minutes, cores: given.launch.threadsOfAllRanks, calls: calls)
        for key in givenKeys { reasons[key] = "your choice" }
        if given.launch.findsHosts(), !givenKeys.contains("launch.ranks") {
            throw CommandFailure(
                .usage, "on several machines, --minutes needs their cores; add --set launch.ranks=NUMBER")
        }

        let (shape, count) = try surveyData()
        if try !takeTeachersNetwork() {
            set("the largest network for this time and so many examples") { [budget, givenType] in
                $0.network = Sizes.network($0.network, type: givenType, shape, count: count, budget, Regime(of: $0))
            }
        }
        try refuse(run.network.faults.map { ($0.key, $0.problem) })
        chooseLaunch(shape) { _ in true }
        run.imitate.steps = 1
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
        var found = Fingerprint(of: sample.examples, run, weightCount: weightCount)
        found.guess = try Fingerprint.Guess(of: examples, count: sample.examples.count, run.network)
        fingerprint = found
        var choices = Choices(for: run, found, calls: calls, givenKeys: givenKeys)
        follow(choices)
        if choices.hasBaseline, let rest = found.guess?.rest {
            let percent = NumberText.figure(100 * rest.deviation / found.spectrum.deviation)
            notes.append(
                "the student starts from a map among the conditions, which leaves \(percent)% of the standard deviation"
            )
        }
        try refuse(
            RunConfiguration.relations.compactMap { relation in relation.problem(run).map { (relation.key, $0) } })
        let mostJudged = try fitIntoMemory(shape, dataBytes, cores: cores)

        // The run opens and surveys the data again.
        let surveySeconds = monotonicSeconds() - start
        pace = try timing(run, sample, min(5, budget.seconds / 400))
        pace.fixed += monotonicSeconds() - start + surveySeconds
        set("fitted to the minutes, by a timing") { [pace, budget, givenKeys] in
            Sizes.setLengths(
                &$0, pace, exampleCount: count, mostInMemory: mostJudged, budget, isGiven: givenKeys.contains)
        }
        // The timing needs the choices, and learning rates may follow from the length that it gives.
        choices.draft.distil.studentUpdates = run.distil.studentUpdates
        follow(choices)
        notes += summary(shape, count: count, weightCount: weightCount)
    }

    /// The configuration as a file, with the notes as its comment. It has only the keys that are special.
    package var yaml: String {
        let stated = run.teacher.isONNX ? ["network.prediction", "network.noiseSchedule"] : []
        let keys = run.specialKeys(beside: Set(["run.name", "run.defaults", "data.source", "distil.recipe"] + stated))
            .filter { !(run.kind is ArrayKind && Self.keysFromArrays.contains($0.name)) }
        return notes.map { "# \($0.onOneLine)\n" }.joined() + "\n" + run.yaml(of: keys, comments: reasons)
    }

    /// Changes some keys, but none that the user has set.
    private mutating func set(_ reason: String, _ change: (inout RunConfiguration) -> Void) {
        let before = run
        change(&run)
        run.take(givenKeys.contains, from: given)
        for key in RunConfiguration.schema where key.write(run) != key.write(before) { reasons[key.name] = reason }
    }

    private mutating func follow(_ choices: Choices) {
        for rule in choices.regime.rules { set(rule.reason) { rule.set(&$0, choices) } }
    }

    /// Checks the configuration as a run does, and takes what its files say.
    private mutating func reload() throws(ConfigurationError) {
        run.take(givenKeys.contains, from: given)
        run = try RunConfiguration.parse(yaml: yaml, fileName: Self.location)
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
        let threads = given.launch.threadsPerRank
        let launches =
            givenKeys.contains("launch.ranks")
            ? [(ranks: given.launch.ranks, threads: threads)]
            : Sizes.launches(cores: budget.cores, threads: givenKeys.contains("launch.threadsPerRank") ? threads : nil)
        for launch in launches {
            set("fitted to the cores, the memory and the minutes") { [budget, givenKeys] run in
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
        func spareBytes(_ run: RunConfiguration) -> Int {
            let together = min(run.launch.ranks, hasHosts ? max(1, cores / run.launch.threadsPerRank) : .max)
            return limit / 10 * 9 / together - run.rankBytes(ranksPerNode: together, dataBytes: dataBytes)
        }
        let (most, usual) = (run.launch.ranks, run.evaluate.images)
        set("the fewest for a useful verdict") { $0.evaluate.images = Sizes.fewestJudged }
        defer { run.evaluate.images = usual }
        if !hasHosts, spareBytes(run) < 0 {
            chooseLaunch(shape) { spareBytes($0) >= 0 }
            // Settings with more ranks than cores are meant for another machine.
            try run.checkMemory(ranksHere: min(run.launch.ranks, cores), dataBytes: dataBytes)
        }
        if run.launch.ranks < most {
            notes.append(
                "the memory is too small for \(most) ranks, so the run has \(run.launch.ranks) with \(counted(run.launch.threadsPerRank, "thread")) each"
            )
        }
        return Sizes.steps(in: Double(spareBytes(run))) {
            Double(dataBytes.judging?.bytes(images: $0, ranks: run.launch.ranks) ?? 0)
        }
    }

    // MARK: - Data

    /// Sets the keys that describe the data. Returns the shape and the number of the examples.
    private mutating func surveyData() throws -> (shape: ExampleShape, count: Int) {
        guard case .file(let path) = run.data.source else {
            guard run.data.source == .digits else {
                throw CommandFailure(
                    .usage, "\(run.data.source.yaml) is a configuration of its own; leave --minutes out")
            }
            return (run.network.exampleShape, try DigitsRecords.embedded().count)
        }
        guard FileManager.default.fileExists(atPath: path) || ArrayFile.isAt(path) else {
            throw CommandFailure(.inputMissing, "\(path): no such file or folder; --minutes takes the argument as data")
        }
        switch DataFormat(at: path) {
        case .arrays: return try surveyArrays(path)
        case .pictures: return try surveyPictures(PictureSurvey(path: path))
        case .lmdb, .prompts, .records:
            throw CommandFailure(
                .badData,
                "\(path) is not a table, a file of arrays or a folder of pictures, which --minutes needs; "
                    + "name other data in data.source of a configuration")
        }
    }

    private mutating func surveyArrays(_ path: String) throws -> (shape: ExampleShape, count: Int) {
        if try run.openGraph(continuesRun: false) == nil { try findShowers(path) }
        if run.data.values.names.isEmpty,
            let (names, others) = try ArrayFile.largestArrays(
                at: path, conditions: run.data.conditions, hints: run.tableHints)
        {
            run.data.values.names = names
            notes.append(
                "learns \(names.listed()), the largest \(names.count == 1 ? "array" : "arrays")"
                    + (others.isEmpty
                        ? "" : "; to use \(others.listed()) too, name them in data.values or data.conditions"))
        }
        if run.teacher.isONNX {
            try run.readNamedFiles(continuesRun: false)
            return (run.network.exampleShape, try run.kind.open().count)
        }
        // A network that reads any shape lets the files tell theirs.
        let hasRings = try run.data.transform == .quantiles && run.data.openCalorimeter()?.grid != nil
        run.network.backbone = hasRings && [nil, .rings].contains(givenType) ? .rings : .grid
        run.network.readsMaps = true
        try ArrayKind.readFiles(into: &run)
        let isGrid = [nil, .grid].contains(givenType)
        run.network.readsMaps = run.network.hasMapConditions && isGrid && !run.data.transform.dividesEnergy
        let isRow =
            run.data.transform.dividesEnergy && run.network.backbone != .rings && [nil, .mlp].contains(givenType)
        let shape = isRow ? ExampleShape(arraySizes: [1]) : run.network.exampleShape
        let examples = try run.kind.open()
        if let symmetry = try ArrayKind(run).symmetry(of: examples) {
            set("the showers prefer some angles") { $0.network.knowsAngles = !symmetry.turns }
            notes.append(
                (symmetry.turns
                    ? "the showers are symmetric under rotation about the axis"
                    : "the showers prefer some angles, so each gets weights of its own")
                    + (symmetry.mirrors
                        ? "; they are mirror-symmetric" : "; they lack mirror symmetry, which the network can learn"))
        }
        if !run.data.transform.dividesEnergy, !run.teacher.isGiven {
            let some = (0..<examples.count).spread(atMost: min(100, max(8, (1 << 20) / shape.count)))
            let values = try examples.examples(some).pixels
            let shareOfZeros = Double(values.count { $0 == 0 }) / Double(values.count)
            set("full for tables; less for series and maps, and where many values are 0") {
                $0.data.whitening = Sizes.whitening(of: shape, shareOfZeros: shareOfZeros)
            }
        }
        return (shape, examples.count)
    }

    /// Files with the CaloChallenge's arrays hold showers, and their width tells a built-in detector. Showers get their own transform.
    private mutating func findShowers(_ path: String) throws {
        if let cells = ArrayFile.cellCountOfShowers(at: path), [[], ["showers"]].contains(run.data.values.names) {
            let known = Calorimeter.builtIn.first { $0.value.cellCount == cells }?.key
            if let detector = run.data.calorimeter.isEmpty ? known : run.data.calorimeter {
                set("the file holds showers") {
                    ($0.data.values.names, $0.data.conditions, $0.data.calorimeter) = (
                        ["showers"], ["incident_energies"], detector
                    )
                }
            } else {
                notes.append(
                    "these seem to be showers; to get the settings for showers, name the detector's binning file in data.calorimeter"
                )
            }
        }
        if !run.data.calorimeter.isEmpty {
            set("showers are learnt by their quantiles") { $0.data.transform = .quantiles }
        }
    }

    private mutating func surveyPictures(_ survey: PictureSurvey) throws -> (shape: ExampleShape, count: Int) {
        let pictures = survey.pictures.spread(atMost: 32).compactMap {
            (try? $0.picture()).map { (side: min($0.height, $0.width), channels: $0.channels) }
        }
        guard !pictures.isEmpty else {
            throw CommandFailure(.badData, "\(survey.path): no picture can be read; see dmd2 data check")
        }
        let side = pictures.map(\.side).sorted()[pictures.count / 2]
        set("as the pictures are, at a size that the time allows") { [budget] run in
            run.network.resolution = Sizes.pictureSide(ofPicturesWith: side, budget)
            run.network.imageChannels = pictures.map(\.channels).max() ?? 3
            (run.network.classes, run.network.conditional) = (survey.classCount, survey.classCount > 1)
            run.network.textChannels = survey.hasCaptions ? 64 : 0
        }
        if side > run.network.resolution, !givenKeys.contains("data.resolution") {
            notes.append(
                "scales pictures of about \(NumberText.count(side)) pixels a side down to \(run.network.resolution); more minutes "
                    + "or cores, or --set data.resolution, give larger ones")
        }
        return (run.network.exampleShape, survey.pictures.count)
    }

    /// Takes the network of `teacher.weights`. False if the run trains its teacher, or if the file does not describe it.
    private mutating func takeTeachersNetwork() throws -> Bool {
        guard run.teacher.isGiven else { return false }
        try run.readNamedFiles(continuesRun: false)
        if let model = run.teacher.model {
            throw CommandFailure(
                .usage,
                "--minutes has no rules for such a teacher; start from the configuration \(model.pipeline.configurationName ?? "that dmd2 config lists for it")"
            )
        }
        guard run.network.unet2D == nil, !run.teacher.isONNX else { return true }
        let file = try SafetensorsFile(weights: ShippedWeights.path(of: run.teacher.weights))
        guard let description = try? NetworkDescription(file) else { return false }
        set("as the teacher has it") {
            ($0.network, $0.data.autoencoder) = (description.network, description.autoencoder ?? "")
        }
        return true
    }

    // MARK: - Text

    private func summary(_ shape: ExampleShape, count: Int, weightCount: Int) -> [String] {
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
            (.distil, run.distil.studentUpdates),
        ]
        let stages = steps.map { (name: $0.rawValue, steps: $1, seconds: pace.seconds(of: $0, steps: $1, run)) }
        let lengths = stages.filter { $0.seconds > 0 }.map {
            "\($0) \(NumberText.count($1)) steps in \(NumberText.duration(seconds: $2))"
        }
        let total = stages.reduce(pace.fixed) { $0 + $1.seconds }
        let found =
            run.data.calorimeter.isEmpty ? "\(kind) of \(size)" : "showers in the calorimeter \(run.data.calorimeter)"
        return [
            "found \(NumberText.count(count)) \(found)",
            "chose \(run.teacher.isGiven ? "the teacher's" : "a") network of \(NumberText.count(weightCount)) weights (\(run.network.backbone.rawValue)), "
                + "batches of \(run.distil.batch) on \(counted(run.launch.ranks, "rank")), and a student of \(counted(run.distil.studentSigmas.count, "call"))",
            lengths.joined(separator: ", "),
        ]
            + (total > 1.2 * budget.seconds
                ? ["these minutes are too few: the run will take about \(NumberText.duration(seconds: total))"] : [])
    }
}
