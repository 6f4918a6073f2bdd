import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDExport
import DMDFiles
import DMDLibrary
import DMDModels
import DMDPipelines
import DMDPublished
import DMDRuns
import DMDTraining
import DMDTransforms
import Foundation

/// A network that draws captions: a student, or the teacher that it learnt from.
struct PromptedNetwork: Sendable {
    /// The origin of the network, for people.
    let name: String
    private let drawer: Drawer

    private enum Drawer: Sendable {
        case student(Student)
        case teacher(Teacher)

        var network: Network {
            switch self {
            case .student(let student): student.network
            case .teacher(let teacher): teacher.network
            }
        }
    }

    private static let teacherSteps = 18
    private static let teacherGuidance: Float = 2

    /// Opens the network in a run folder or in a file of weights. Without a place, it is one that comes with the
    /// programs. `step` and `values` choose among the weights of a run.
    ///
    /// Throws: if there is no such network, or if it does not draw captions.
    init(_ place: String?, isTeacher: Bool, step: Int?, values: ExportedValues?) throws {
        func checkNothingIsChosen(in name: String) throws {
            if step != nil || values != nil {
                throw CommandFailure(
                    .usage,
                    "--step, --raw and --average choose among the weights of a run, but \(name) has only one set")
            }
        }
        guard let place else {
            try checkNothingIsChosen(in: "the network that comes with the programs")
            let shipped: ShippedWeights = isTeacher ? .emojiTeacher : .emojiStudent
            try self.init(path: shipped.path, name: "the emoji \(isTeacher ? "teacher" : "student")")
            return
        }
        switch try ModelSource(path: place) {
        case .model:
            throw CommandFailure(.usage, "\(place) is the folder of a published model; only dmd2 sample draws with it")
        case .weights(let path, _):
            guard FileManager.default.fileExists(atPath: path) else {
                throw CommandFailure(.inputMissing, "\(place): no such file; correct the path")
            }
            try checkNothingIsChosen(in: place)
            try self.init(path: path, name: place)
            if isTeacher, case .student = drawer {
                throw CommandFailure(.usage, "\(place) holds a student; leave --teacher out")
            }
            return
        case nil: break
        }
        let folder = try RunFolder(argumentOrLatest: place)
        let configuration = try folder.configuration()
        guard configuration.teacher.model == nil else {
            throw CommandFailure(.usage, "\(folder.path) distils a published model; draw with dmd2 sample")
        }
        let given = configuration.teacher.weights
        if isTeacher && !given.isEmpty {
            try checkNothingIsChosen(in: given)
            try self.init(path: ShippedWeights.path(of: given), name: given)
            return
        }
        let role: ExportedRole = isTeacher ? .teacher : .student
        let export = try folder.weightsToSample(of: role, step: step, values: values, configuration)
        let weights = try export.network(Denoiser(configuration.network).layout)
        try self.init(
            name: "the \(role) of \(folder.path)",
            drawer: isTeacher
                ? .teacher(try Teacher(export.description, weights))
                : .student(try Student(export.description, weights)))
    }

    private init(name: String, drawer: Drawer) throws {
        guard drawer.network.readsCaptions else { throw CommandFailure(.usage, "\(name) does not draw captions") }
        (self.name, self.drawer) = (name, drawer)
    }

    /// Opens the student or the teacher that a file contains.
    private init(path: String, name: String) throws {
        let isStudent = try NetworkDescription(SafetensorsFile(path: path)).studentSigmas != nil
        try self.init(
            name: name,
            drawer: isStudent
                ? .student(try Student(contentsOf: path)) : .teacher(try Teacher(contentsOf: path)))
    }

    /// Network calls for one picture.
    var calls: Int {
        switch drawer {
        case .student(let student): student.sigmas.count
        case .teacher: 2 * (2 * Self.teacherSteps - 1)
        }
    }

    /// Says which captions are too long for the network; nil if it reads all of them.
    func notice(about captions: [String]) -> String? {
        PromptOptions.notice(
            tooLong: drawer.network.tooLong(captions), words: counted(drawer.network.captionWords, "word"))
    }

    /// The picture of a caption. `isWanted` is asked now and then, and after a no the picture stays unfinished.
    func picture(
        of caption: String, seed: UInt64, while isWanted: @escaping @Sendable () -> Bool
    ) throws(DMDError) -> Images {
        switch drawer {
        case .student(let student): try student.images(captions: [caption], seed: seed)
        case .teacher(let teacher):
            try teacher.images(
                captions: [caption], seed: seed, steps: Self.teacherSteps, guidance: Self.teacherGuidance,
                while: isWanted)
        }
    }

    /// One picture for each caption, from the noise with the number `first` on. `progress` gets the number of pictures so far.
    func pictures(
        of captions: [String], first: Int = 0, seed: UInt64, guidance: Float?, progress: (Int) -> Void = { _ in }
    ) throws(DMDError) -> Images {
        switch drawer {
        case .student(var student):
            if guidance != nil { throw .argument("--guidance is for teachers; this is a student, so leave it out") }
            student.firstImage = first
            return try student.images(captions: captions, seed: seed, progress: progress)
        case .teacher(var teacher):
            teacher.firstImage = first
            return try teacher.images(
                captions: captions, seed: seed, steps: Self.teacherSteps, guidance: guidance ?? Self.teacherGuidance,
                progress: progress)
        }
    }
}
