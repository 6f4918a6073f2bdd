import DMDDatasets
import DMDDiffusion
package import DMDFiles
package import DMDLibrary
import DMDModels
package import DMDTensors
package import DMDTraining

/// Images of a run's student or teacher.
///
/// Image i starts from noise number i of the seed, whatever the batch size is. With the run's own seed and the labels
/// in turn, the first images are the ones that the run evaluated.
package struct SampledImages {
    /// Values in about -1...1, decoded if the student makes latents. Shape: `[N, H, W, C]`.
    package let images: Tensor
    /// Shape: `[N]`.
    package let labels: [Int]
    /// Network calls for one image.
    package let networkCalls: Int

    private let metadata: [String: String]
    private let kind: any DataKind

    /// Makes an image for each label, a batch at a time. After each batch, `report` gets the number of images so far.
    ///
    /// Throws: if the autoencoder cannot be read.
    /// Traps: if there is no label, or one is not in 0..<classes.
    package init(
        _ sampler: RunSampler, configuration: RunConfiguration, labels: [Int], seed: UInt64,
        report: (Int) -> Void = { _ in }
    ) throws {
        let kind = configuration.kind
        self.kind = kind
        let classes = configuration.network.classes
        precondition(!labels.isEmpty && labels.allSatisfy { (0..<classes).contains($0) }, "labels \(labels)")
        var (values, shape) = ([Float](), Shape(1, 1, 1, 1))
        try sampler.forEachBatch(of: Condition(labels: labels), seed: seed) { range, images in
            let pictures = try kind.pictures(of: images)
            values += pictures.elements
            shape = pictures.shape
            report(range.upperBound)
        }
        images = Tensor(values, Shape(labels.count, shape[1], shape[2], shape[3]))
        self.labels = labels
        networkCalls = sampler.networkCalls
        metadata = sampler.metadata.merging(["seed": String(seed)]) { $1 }
    }

    /// The images as a picture: a row for each label, several rows for a single one or none, or points in the plane.
    package var picture: Raster {
        let shown = kind.configuration.network.isConditional ? Set(labels).sorted() : [0]
        let columns =
            shown.count == 1
            ? Int(Double(labels.count).squareRoot().rounded(.up))
            : Dictionary(grouping: labels) { $0 }.values.map(\.count).max() ?? 1
        let rows = labels.enumerated().map { index, label in
            shown.count == 1 ? index / columns : shown.firstIndex(of: label) ?? 0
        }
        return kind.raster(
            of: images, SampleSheet(labels: rows, rowCount: (rows.max() ?? 0) + 1, columns: columns))
    }

    /// Makes a folder with a PNG file for each image.
    package func writePictures(toFolder path: String) throws(DMDError) {
        let (height, width, channels) = (images.shape[1], images.shape[2], images.shape[3])
        try Images(height: height, width: width, channels: channels, values: images.elements).writePNGs(toFolder: path)
    }

    /// Writes a TIFF file with a page for each image, in the units of the pictures that the run has learnt. Its numbers have 8
    /// bits if these have them, otherwise 16, or 32 as floating-point numbers if the units need them.
    package func writeTIFF(to path: String) throws {
        let levels = try PictureScale(kind.configuration, []).levels().ofSamples
        let (height, width, channels) = (images.shape[1], images.shape[2], images.shape[3])
        let fitsWords = levels.black >= 0 && levels.white <= 65_535 && levels.white - levels.black >= 255
        let size = height * width * channels
        let pages = (0..<labels.count).map { number in
            let page = images.elements[number * size..<(number + 1) * size]
            let values = page.map { Float(levels.value(at: ($0 + 1) / 2)) }
            let samples: Picture.Samples =
                levels == PictureLevels().bytes
                ? .bytes(page.map(UInt8.init(sampleOf:)))
                : fitsWords ? .words(values.map { UInt16($0.rounded()) }, most: 65_535) : .numbers(values)
            return Picture(width: width, height: height, channels: channels, samples)
        }
        try TIFFFile.write(pages, to: path)
    }

    /// Writes a file of NumPy, in the units of the pictures that the run has learnt.
    package func writeArray(to path: String) throws {
        let pictures = try Images(
            height: images.shape[1], width: images.shape[2], channels: images.shape[3], values: images.elements)
        guard kind is any PictureKind else { return try pictures.writeArray(to: path, of: .float32) { Double($0) } }
        let levels = try PictureScale(kind.configuration, []).levels().ofSamples
        if levels == PictureLevels().bytes { return try pictures.writeArray(to: path) }
        try pictures.writeArray(to: path, of: .float32) { Double(levels.value(at: ($0 + 1) / 2)) }
    }

    /// Writes `images` `[N, C, H, W]` and `labels` `[N]`, float32, to a safetensors file, whole or not at all.
    package func writeTensors(to path: String) throws(CheckpointError) {
        let labels = Tensor(labels.map(Float.init), Shape(labels.count))
        _ = try SafetensorsFile.replace(
            path, by: [("images", channelsFirst(images)), ("labels", labels)], metadata: metadata)
    }
}

extension Images {
    /// Writes the array `values` to a file of NumPy: `[N, H, W, C]`, or `[N, H, W]` if they are grey. By default it has bytes.
    package func writeArray(
        to path: String, of kind: NumberKind = .uint8,
        level: @escaping (Float) -> Double = { Double(UInt8(sampleOf: $0)) }
    ) throws(CheckpointError) {
        let field = Field(name: "values", sizes: [height, width] + (channels == 1 ? [] : [channels]), kind: kind)
        let column = TableFile.Column(field) {
            values[$0.lowerBound * field.width..<$0.upperBound * field.width].map(level)
        }
        try TableFile([column], count: count).write(to: path)
    }
}
