package import DMDDatasets
package import DMDDiffusion
package import DMDModels
package import DMDRuns
package import DMDTransforms

/// Everything a run depends on; one property per section of the configuration file.
///
/// `RunConfiguration+Schema.swift` maps keys to properties and says which values a key may have.
/// `RunConfiguration+Relations.swift` says which values fit together. Both include the keys of ``RunSettings``. Nothing in this module opens the data.
package struct RunConfiguration: Sendable, Equatable {
    /// The sections that the supervising programs read too.
    package var settings: RunSettings

    /// The source of the images.
    package var data = DataConfiguration()

    /// The network shared by teacher, critic and student, and the shape of an image.
    package var network = NetworkConfiguration()

    /// The number formats in which the networks compute.
    package var precision = PrecisionConfiguration()

    /// The stage that trains the teacher.
    package var teacher = TeacherConfiguration()

    /// The stage that trains the classifier of the Fréchet distance.
    package var classifier = ClassifierConfiguration()

    /// The stage that gives the student its start.
    package var imitate = ImitationConfiguration()

    /// The stage that distils the teacher into the student.
    package var distil = DistillationConfiguration()

    /// The stage that compares teacher and student.
    package var evaluate = EvaluationConfiguration()

    /// A run named `name` in `runs/NAME`, everything else at its default.
    package init(name: String) { settings = RunSettings(name: name) }

    /// `data.autoencoder`; empty if it is that of the teacher's folder, which may move during the run.
    package var ownAutoencoder: String {
        get { data.autoencoder == teacher.weights ? "" : data.autoencoder }
        set { data.autoencoder = newValue }
    }

    /// How a table of text is read.
    package var tableHints: TableHints {
        var hints = data.table
        hints.dropsEmptyRows = data.transform != .table || !data.conditions.isEmpty
        return hints
    }

    package var run: RunIdentity {
        get { settings.run }
        set { settings.run = newValue }
    }
    package var launch: LaunchConfiguration {
        get { settings.launch }
        set { settings.launch = newValue }
    }
    package var coordinator: CoordinatorConfiguration {
        get { settings.coordinator }
        set { settings.coordinator = newValue }
    }
    package var checkpoints: CheckpointConfiguration {
        get { settings.checkpoints }
        set { settings.checkpoints = newValue }
    }
}

/// The source of the images. Their size, channels and classes are in `NetworkConfiguration`, which needs them too.
package struct DataConfiguration: Sendable, Equatable {
    /// A data set.
    package enum Source: Sendable, Equatable {
        /// The 1,797 handwritten digits (8x8, grey, ten classes) built into the programs.
        case digits
        /// 10,000 points of eight Gaussians on a circle in the plane, ``GaussianMixture/eightModes``: images of 1x1 pixels
        /// and two channels, of one class. The density, and so the exact denoiser, are known.
        case mixture2d
        /// Simulated showers in the detector of `calorimeter`.
        case showers
        /// The path of a file or folder. Its name and content decide what it is, as ``DataConfiguration/open(_:)`` shows.
        case file(path: String)

        /// The data that come with the programs, by their names.
        static let builtIn: KeyValuePairs<String, Self> = [
            "digits": .digits, "mixture2d": .mixture2d, "showers": .showers,
        ]

        package var isBuiltIn: Bool { Self.builtIn.contains { $1 == self } }
        package var simulatesArrays: Bool { self == .showers }
    }

    /// The data set.
    package var source = Source.digits

    /// The path of the IDX file of labels that belongs to an IDX file of images; empty for any other source.
    package var labels = ""

    /// The autoencoder that turns pictures into latents: `taef2`, which comes with the programs, or the path of a file.
    /// `data.resolution` and `data.imageChannels` are then those of the latents. Empty: the networks learn the pictures
    /// themselves.
    package var autoencoder = ""

    /// The values that become black and white in pictures. Empty: 0 and 255 for those of 8 bits, and for others what
    /// ``PictureValues`` finds.
    package var levels: [Double] = []

    /// The names of the arrays or columns with the examples. None: all that are no conditions.
    package var values: ArrayNames = []

    /// The arrays with what is known about each example: names in the file, or paths of npy files.
    package var conditions: [String] = []
    /// The conditions that make an ``EntryMask``: its flags, and its known values. Each may be empty.
    package var mask = "", known = ""

    /// What is stated about a table of text. Readers take ``RunConfiguration/tableHints``.
    package var table = TableHints()

    /// The columns that are learnt although they name people or single things.
    package var keep: [String] = []
    /// A table's student gets no class and no value that fewer rows have.
    package var fewestRows = 5

    /// Which numbers of the files make an example.
    package var examples = ExampleLayout.auto

    /// What happens to the numbers of an array before the networks learn them.
    package var transform = ArrayTransform.Kind.auto

    /// The strength of the ``Whitening`` that follows, from 0 for none to 1.
    package var whitening = 0.0

    /// The detector whose cells the values are: `photons`, `electrons` or `par04`, which are built in, or the path of its
    /// description. Empty: none.
    package var calorimeter = ""

    /// True if the run goes on with networks that have learnt these data. No key sets it.
    package var isLearnt = false

    /// The conditions that only a mask may need.
    package var maskNames: [String] { [mask, known].filter { !$0.isEmpty } }
}
