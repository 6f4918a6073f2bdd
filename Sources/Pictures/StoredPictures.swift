import DMDConfiguration
import DMDDatasets
import DMDFiles
import DMDModels
import DMDTraining

/// Pictures with captions or classes. Each is read, cropped and scaled only when somebody asks for it.
struct StoredPictures: ExampleSource {
    let captions: [String]
    let labels: [Int]
    let classCount: Int
    let survey: PictureSurvey?
    let shape: ExampleShape
    let scale: PictureScale
    private let pictures: [StoredFile]

    init(_ survey: PictureSurvey, _ configuration: RunConfiguration) {
        (pictures, captions, labels) = (survey.pictures, survey.captions, survey.labels)
        (classCount, self.survey) = (survey.classCount, survey)
        // Files are grey or in colour, whatever the configuration asks for.
        let wanted = configuration.pictureShape.sizes
        shape = ExampleShape(pictureSide: wanted[0], width: wanted[1], channels: wanted[2] == 1 ? 1 : 3)
        scale = PictureScale(configuration, survey.pictures)
    }

    var count: Int { pictures.count }

    /// Reads a picture as its file has it.
    func picture(_ index: Int) throws(DatasetError) -> Picture { try pictures[index].picture() }

    func examples(_ indices: [Int]) throws(DatasetError) -> LabelledExamples {
        var pixels: [Float] = []
        pixels.reserveCapacity(indices.count * elementCount)
        for index in indices {
            let picture = try picture(index)
            pixels += CentreCrop.scaled(picture, to: shape, levels: try scale.levels())
        }
        return LabelledExamples(
            pixels: pixels, labels: indices.map { labels[$0] }, captions: indices.map { captions[$0] }, shape: shape,
            classCount: classCount)
    }
}

/// Pictures or latents that the run has prepared. They stay in their files until somebody asks for them. So memory does
/// not grow with the data.
struct PreparedPictures: ExampleSource {
    let shape: ExampleShape
    let classCount: Int
    let labels: [Int]
    let captions: [String]

    /// The places of the images in the files.
    private let kept: [Int]
    private let files: BatchFiles

    /// `leftOut` are the examples of `source` whose pictures could not be read.
    init(
        _ source: any ExampleSource, leaving leftOut: [Int], in files: BatchFiles, _ network: NetworkConfiguration
    ) {
        shape = network.imageShape
        classCount = source.classCount
        kept = source.indices(leaving: leftOut)
        labels = kept.map { [all = source.labels] in all[$0] }
        captions = kept.map { [all = source.captions] in all[$0] }
        self.files = files
    }

    var count: Int { kept.count }

    func examples(_ indices: [Int]) throws(DatasetError) -> LabelledExamples {
        let pixels: [Float]
        do {
            pixels = try files.values(indices.map { kept[$0] }, elementCount: elementCount)
        } catch {
            throw .readFailed(path: files.folder, reason: "\(error)")
        }
        return LabelledExamples(
            pixels: pixels, labels: indices.map { labels[$0] }, captions: indices.map { captions[$0] }, shape: shape,
            classCount: classCount)
    }
}

extension ExampleSource {
    /// The numbers of all examples but some.
    package func indices(leaving leftOut: [Int]) -> [Int] {
        let leftOut = Set(leftOut)
        return (0..<count).filter { !leftOut.contains($0) }
    }
}
