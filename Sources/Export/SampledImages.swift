package import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
package import DMDFiles
import DMDJobs
package import DMDLibrary
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining

/// Images of some network, in the units of the pictures that it has learnt. They are made while they are written.
package struct SampledImages {
    package let count: Int
    private let images: BatchedRows<Images>
    /// The values of black and white; nil for points.
    private var levels: PictureLevels.Range? = PictureLevels().bytes
    private var arrange: (Images) throws -> Raster
    /// What a file of tensors has beside the images.
    private var label: (Int) -> Int = { _ in 0 }
    private var metadata: [String: String] = [:]

    /// Images that `make` makes, `batch` at a time. On their sheet, which is about square, each has at least `cellSize` pixels.
    package init(count: Int, batch: Int, cellSize: Int, make: @escaping (Range<Int>) throws -> Images) {
        self.count = count
        images = BatchedRows(count: count, batch: batch) { range in
            let all = try make(range)
            return try stride(from: 0, to: all.values.count, by: all.size).map {
                try all.like(Array(all.values[$0..<$0 + all.size]))
            }
        }
        arrange = { try $0.sheet(columns: Self.squareSide(count), cellSize: cellSize) }
    }

    /// Images of a run's student or teacher, with some `labels`. After each batch, `report` gets the number of images so far.
    ///
    /// Image i starts from noise number i of the seed, whatever the batch size is. With the run's own seed and the labels in turn, the
    /// first images are the ones that the run evaluated. Traps: if there is no label, or one is not in 0..<classes.
    package init(
        _ sampler: RunSampler, configuration: RunConfiguration, count: SampleCount, labels: [Int], seed: UInt64,
        report: @escaping (Int) -> Void = { _ in }
    ) throws {
        let (kind, classes) = (configuration.kind, configuration.network.classes)
        precondition(!labels.isEmpty && labels.allSatisfy { (0..<classes).contains($0) }, "labels \(labels)")
        let label = { labels[count.row(ofSample: $0, among: labels.count)] }
        self.init(count: count.total, batch: configuration.evaluate.batch, cellSize: 1) { range in
            let made = try sampler.examples(
                of: Condition(labels: range.map(label)), first: range.lowerBound, seed: seed)
            let pictures = try kind.pictures(of: made)
            report(range.upperBound)
            return try Images(
                height: pictures.shape[1], width: pictures.shape[2], channels: pictures.shape[3],
                values: pictures.elements)
        }
        (self.label, levels) = (label, try configuration.pictureLevels)
        metadata = sampler.metadata.merging(["seed": String(seed)]) { $1 }
        arrange = {
            kind.raster(
                of: $0.tensor,
                Self.sheet(for: (0..<count.total).map { configuration.network.isConditional ? label($0) : 0 }))
        }
    }

    private static func squareSide(_ count: Int) -> Int { Int(Double(count).squareRoot().rounded(.up)) }

    /// A row for each label, or several rows for a single one.
    private static func sheet(for labels: [Int]) -> SampleSheet {
        let shown = Set(labels).sorted()
        let columns =
            shown.count == 1
            ? squareSide(labels.count) : Dictionary(grouping: labels) { $0 }.values.map(\.count).max() ?? 1
        let rows = labels.enumerated().map { index, label in
            shown.count == 1 ? index / columns : shown.firstIndex(of: label) ?? 0
        }
        return SampleSheet(labels: rows, rowCount: (rows.max() ?? 0) + 1, columns: columns)
    }

    private func image(_ number: Int) throws -> Images { try images.rows(number..<number + 1)[0] }

    /// Some images, with values in about -1...1.
    package subscript(range: Range<Int>) -> Images {
        get throws { try image(range.lowerBound).like(range.flatMap { try image($0).values }) }
    }

    /// All images in one picture, or points in the plane. Throws: if they are too many for it.
    package func picture() throws -> Raster {
        let first = try image(0)
        let most = max(1, (1 << 27) / (levels == nil ? first.size : max(first.size, 32 * 32 * first.channels)))
        guard count <= most else {
            throw CommandFailure(
                .usage,
                "one sheet holds \(NumberText.count(most)) such pictures, not \(NumberText.count(count)); end --output in /, .npy or .npz"
            )
        }
        return try arrange(self[0..<count])
    }

    /// An image with numbers of 8 bits if the training pictures have them, otherwise 16, or 32 as floating-point numbers if the units
    /// need them.
    private func page(_ number: Int) throws -> Picture {
        let (image, levels) = (try image(number), levels ?? PictureLevels().bytes)
        try image.checkColours()
        let fitsWords = levels.black >= 0 && levels.white <= 65_535 && levels.white - levels.black >= 255
        let values = image.values.map { Float(levels.value(at: ($0 + 1) / 2)) }
        let samples: Picture.Samples =
            levels == PictureLevels().bytes
            ? .bytes(image.values.map(UInt8.init(sampleOf:)))
            : fitsWords ? .words(values.map { UInt16($0.rounded()) }, most: 65_535) : .numbers(values)
        return Picture(width: image.width, height: image.height, channels: image.channels, samples)
    }

    /// Makes a folder with a file for each image: PNG, or TIFF for the floating-point numbers that PNG cannot hold.
    package func writePictures(toFolder path: String) throws {
        try AtomicFile.stream(to: path) { folder in
            try DurableFolder.create(folder)
            for number in 0..<count {
                let (page, file) = (try page(number), folder + "/" + Images.fileName(number))
                switch page.samples {
                case .bytes: try AtomicFile.write(image(number).png(), to: file)
                case .words(let words, _):
                    try AtomicFile.write(
                        PNGFile.encode(words: words, width: page.width, height: page.height, channels: page.channels),
                        to: file)
                case .numbers: try TIFFFile.write([page], to: file.dropLast("png".count) + "tif")
                }
            }
        }
    }

    /// Writes a TIFF file with a page for each image.
    package func writeTIFF(to path: String) throws {
        try TIFFFile.write(pageCount: count, sampleCount: count * image(0).size, to: path, page: page)
    }

    /// Writes the array `values` to a file of NumPy: `[N, H, W, C]`, or `[N, H, W]` if they are grey.
    package func writeArray(to path: String) throws {
        let (first, areBytes) = (try image(0), levels == PictureLevels().bytes)
        let sizes = [first.height, first.width] + (first.channels == 1 ? [] : [first.channels])
        let column = TableFile.Column(Field(name: "values", sizes: sizes, kind: areBytes ? .uint8 : .float32)) {
            try self[$0].values.map {
                areBytes ? Double(UInt8(sampleOf: $0)) : levels?.value(at: ($0 + 1) / 2) ?? Double($0)
            }
        }
        try TableFile([column], count: count).write(to: path)
    }

    /// Writes `images` `[N, C, H, W]` from about -1 to 1 and `labels` `[N]`, float32, to a safetensors file.
    package func writeTensors(to path: String) throws {
        let first = try image(0)
        let batches = (0..<count).batches(ofRowsOf: first.size)
        try AtomicFile.stream(to: path) { temporary in
            var writer = try SafetensorsWriter(
                path: temporary,
                [
                    ("images", [count, first.channels, first.height, first.width], .float32),
                    ("labels", [count], .float32),
                ],
                metadata: metadata)
            for range in batches { try writer.append("images", channelsFirst(self[range].tensor)) }
            for range in batches {
                try writer.append("labels", Tensor(range.map { Float(label($0)) }, Shape(range.count)))
            }
            _ = try writer.finish()
        }
    }
}

extension Images {
    /// The numbers of one image.
    fileprivate var size: Int { height * width * channels }
    fileprivate var tensor: Tensor { Tensor(values, Shape(count, height, width, channels)) }

    /// Other images of the same size.
    fileprivate func like(_ values: [Float]) throws(DMDError) -> Images {
        try Images(height: height, width: width, channels: channels, values: values)
    }
}
