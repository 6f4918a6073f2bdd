package import DMDFiles

/// The measures of a picture by which a verdict says what differs, beside those of every grid.
package struct PictureObservables: Sendable {
    package let names: [String]
    private let shape: ExampleShape

    /// Between 4 and 5 of 255 levels.
    private static let smoothStep = 0.035

    package init(_ shape: ExampleShape) {
        self.shape = shape
        names = ["brightness", "smooth area"] + (shape.sizes[2] > 1 ? ["colourfulness"] : [])
    }

    /// Those of a picture `[height, width, channels]` in -1...1:
    ///
    /// * brightness: the mean of all values
    /// * smooth area: the share of the differences to the right and lower neighbours that the eye hardly sees; grain lowers it
    /// * colourfulness: the mean difference between the largest and the smallest channel of a pixel
    package func values(_ picture: [Double]) -> [Float] {
        let (channels, line) = (shape.sizes[2], shape.sizes[1] * shape.sizes[2])
        let steps =
            picture.indices.filter { $0 % line >= channels }.map { picture[$0] - picture[$0 - channels] }
            + zip(picture.dropFirst(line), picture).map(-)
        let colours = stride(from: 0, to: picture.count, by: channels).map { start -> Double in
            let pixel = picture[start..<start + channels]
            return (pixel.max() ?? 0) - (pixel.min() ?? 0)
        }
        let measures: [Double] = [
            picture.reduce(0, +) / Double(picture.count),
            Double(steps.count { abs($0) < Self.smoothStep }) / Double(max(1, steps.count)),
            colours.reduce(0, +) / Double(colours.count),
        ]
        return measures.prefix(names.count).map { Float($0) }
    }
}
