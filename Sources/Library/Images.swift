package import DMDFiles
import Foundation

/// Images of one size.
public struct Images: Sendable, Equatable {
    /// The height of an image in pixels.
    public let height: Int
    /// The width of an image in pixels.
    public let width: Int
    /// The numbers of a pixel: 1 in a grey image, 3 (red, green, blue) in a colour image.
    public let channels: Int
    /// The numbers of all images: image by image, row by row, pixel by pixel. Black is -1, white is 1.
    public let values: [Float]

    /// Makes images from their numbers, which have the order of ``values``.
    ///
    /// Throws: if a size is less than 1, or the numbers do not make whole images.
    public init(height: Int, width: Int, channels: Int, values: [Float]) throws(DMDError) {
        guard height > 0, width > 0, channels > 0 else {
            throw .argument("height \(height), width \(width), channels \(channels): each must be at least 1")
        }
        guard values.count.isMultiple(of: height * width * channels) else {
            throw .argument("\(values.count) values do not make whole images of \(height) x \(width) x \(channels)")
        }
        self.init(shape: (height, width, channels), values)
    }

    /// For images that a network made.
    init(shape: (height: Int, width: Int, channels: Int), _ values: [Float]) {
        (height, width, channels) = shape
        self.values = values
    }

    /// The same images. Throws: if a network has made a number that is not finite.
    func checked() throws(DMDError) -> Images {
        guard let place = values.firstIndex(where: { !$0.isFinite }) else { return self }
        let (example, number) = place.quotientAndRemainder(dividingBy: height * width * channels)
        throw .argument(
            "number \(number) of example \(example) is not finite; check the network's weights, and its conditions or guidance"
        )
    }

    /// The number of images.
    public var count: Int { values.count / (height * width * channels) }

    /// Writes one picture with all images, in rows of `columns`. Images smaller than `cellSize` pixels are enlarged.
    ///
    /// Throws: if there are no images, or if they have other than 1 or 3 channels. Also if the file cannot be written.
    public func writePNG(to path: String, columns: Int = 10, cellSize: Int = 32) throws(DMDError) {
        let bytes = try Self.png(sheet(columns: columns, cellSize: cellSize))
        try withFileErrors { () throws(CheckpointError) in try AtomicFile.write(bytes, to: path) }
    }

    /// The picture that ``writePNG(to:columns:cellSize:)`` writes.
    package func sheet(columns: Int, cellSize: Int) throws(DMDError) -> Raster {
        guard count > 0, columns > 0 else {
            throw .argument("cannot draw \(count) images in \(columns) columns; both must be at least 1")
        }
        try checkColours()
        let columns = min(columns, count)
        var grid = ImageGrid(columns: columns)
        grid.minimumCellSize = cellSize
        return
            grid.draw(
                values, labels: (0..<count).map { $0 / columns }, rows: (count + columns - 1) / columns, height: height,
                width: width, channels: channels)
    }

    /// Makes a folder with a PNG file for each image, in its own size: `000000.png`, `000001.png` and so on.
    ///
    /// Throws: if the images have other than 1 or 3 channels, or if the folder exists and is not empty.
    public func writePNGs(toFolder path: String) throws(DMDError) {
        try checkColours()
        let files = try (0..<count).map(png)
        try withFileErrors { () throws(CheckpointError) in
            try AtomicFile.replace(path) { folder throws(CheckpointError) in
                try DurableFolder.create(folder)
                for (number, bytes) in files.enumerated() {
                    try AtomicFile.write(bytes, to: folder + "/" + Self.fileName(number))
                }
            }
        }
    }

    /// The name of an image's file in a folder.
    package static func fileName(_ number: Int) -> String { String(format: "%06d.png", number) }

    /// The bytes of a PNG file with the first image, in its own size.
    ///
    /// Throws: if there are no images, or if they have other than 1 or 3 channels.
    public func png() throws(DMDError) -> [UInt8] {
        guard count > 0 else { throw .argument("there is no image") }
        try checkColours()
        return try png(0)
    }

    /// The bytes of a PNG file with image `number`.
    private func png(_ number: Int) throws(DMDError) -> [UInt8] {
        let size = height * width * channels
        return try Self.png(
            Raster(
                width: width, height: height, channels: channels,
                samples: values[number * size..<(number + 1) * size].map(UInt8.init(sampleOf:))))
    }

    package func checkColours() throws(DMDError) {
        guard channels == 1 || channels == 3 else {
            throw .argument("a picture has 1 or 3 channels; these images have \(channels)")
        }
    }

    private static func png(_ picture: Raster) throws(DMDError) -> [UInt8] {
        do { return try PNGFile.encode(picture) } catch { throw .argument(error.description) }
    }
}
