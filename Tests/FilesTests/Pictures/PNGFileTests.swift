import DMDFiles
import Foundation
import Testing

@Test("A PNG decodes to the same samples", arguments: [1, 3])
func pngRoundTrip(channels: Int) throws {
    let samples = (0..<37 * 11 * channels).map { UInt8(truncatingIfNeeded: $0 * 73 + $0 / 5) }
    let raster = Raster(width: 37, height: 11, channels: channels, samples: samples)
    let bytes = try PNGFile.encode(raster)
    #expect(bytes.prefix(8) == [0x89, 0x50, 0x4E, 0x47, 0x0D, 0x0A, 0x1A, 0x0A])
    #expect(try PNGFile.decode(bytes) == raster)
}

@Test("A PNG cut short is an error, not an image")
func truncatedPNG() throws {
    let bytes = try PNGFile.encode(Raster(width: 8, height: 8, channels: 1, samples: Array(0..<64)))
    #expect(throws: PictureError.self) { try PNGFile.decode(Array(bytes.prefix(bytes.count / 2))) }
    #expect(throws: PictureError.self) { try PNGFile.decode([]) }
}

/// Pictures of one row that Pillow 13 wrote, and what its `alpha_composite` makes of them on white.
private let transparentPictures: [(file: String, channels: Int, samples: [UInt8])] = [
    (  // red, green, blue, alpha
        "iVBORw0KGgoAAAANSUhEUgAAAAQAAAABCAYAAAD5PA/NAAAAGUlEQVR42mM4kcLwn4GBgYEh5UQDl4icMQAqHwRHtMMtzQAAAABJRU5ErkJggg==",
        3, [200, 100, 0, 255, 255, 255, 127, 177, 227, 206, 208, 210]
    ),
    (  // grey, alpha
        "iVBORw0KGgoAAAANSUhEUgAAAAMAAAABCAQAAACx6dw/AAAAD0lEQVR42mOI+s/AYJQGAAfoAfJjIhE8AAAAAElFTkSuQmCC",
        1, [90, 255, 173]
    ),
    (  // three colours of a palette
        "iVBORw0KGgoAAAANSUhEUgAAAAMAAAABAgMAAABmjvwnAAAACVBMVEUKFB7IAGQAAACQokeRAAAAA3RSTlP/QAC0l782AAAACklEQVR42mOQ"
            + "AAAAGgAZgACOuwAAAABJRU5ErkJggg==",
        3, [10, 20, 30, 241, 191, 216, 255, 255, 255]
    ),
]

@Test("Transparent parts of a PNG become white", arguments: transparentPictures)
func transparentPNG(file: String, channels: Int, samples: [UInt8]) throws {
    let raster = try PNGFile.decode([UInt8](#require(Data(base64Encoded: file))))
    #expect(raster.height == 1 && raster.channels == channels)
    // Mixing rounds in another place than Pillow does.
    #expect(zip(raster.samples, samples).allSatisfy { abs(Int($0) - Int($1)) <= 1 })
    #expect(raster.samples.count == samples.count)
}

@Test("A PNG of 16 bits is as bright as one of 8, and keeps its bits in a data set")
func deepPNG() throws {
    // Pillow 13 wrote the grey values 0, 0x8080 and 0xFFFF.
    let file = "iVBORw0KGgoAAAANSUhEUgAAAAMAAAABEAAAAABuG5crAAAAD0lEQVR42mNgYGho+P8fAAaEAv//G2LxAAAAAElFTkSuQmCC"
    let bytes = [UInt8](try #require(Data(base64Encoded: file)))
    #expect(try PNGFile.decode(bytes).samples == [0, 128, 255])
    #expect(try PictureFile.decode(bytes).samples == .words([0, 0x8080, 0xFFFF], most: 65_535))
}
