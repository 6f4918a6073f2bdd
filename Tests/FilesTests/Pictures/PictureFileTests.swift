import DMDFiles
import Foundation
import Testing

struct PictureFileTests {
    private static func file(_ name: String) throws -> [UInt8] {
        [UInt8](try Data(contentsOf: Bundle.module.bundleURL.appending(path: "Fixtures/\(name)")))
    }

    /// A picture of 8 bits.
    private static func decode(_ file: [UInt8]) throws -> Raster {
        let picture = try PictureFile.decode(file)
        let samples: [UInt8]? = if case .bytes(let samples) = picture.samples { samples } else { nil }
        return Raster(
            width: picture.width, height: picture.height, channels: picture.channels, samples: try #require(samples))
    }

    @Test(
        "A JPEG or WebP file has the pixels that Pillow reads",
        arguments: ["colour.jpg", "progressive.jpg", "grey.jpg", "lossy.webp", "faded.webp"])
    func pillow(name: String) throws {
        let picture = try Self.decode(Self.file(name))
        let expected = try Self.decode(Self.file(name.prefix { $0 != "." } + ".png"))
        #expect((picture.width, picture.height) == (23, 17) && picture.channels == expected.channels)
        // Versions of libjpeg may round differently in the cosine transform and again in the conversion of colours.
        let differences = zip(picture.samples, expected.samples).map { abs(Int($0) - Int($1)) }
        #expect(differences.count == expected.samples.count && differences.allSatisfy { $0 <= 2 })
    }

    /// Pillow wrote it from the pixels (255, 255, 255, 128), with `alpha_premultiplied=True`.
    @Test("Half-transparent white stays white in an AVIF file whose colours are multiplied by their opacity")
    func premultiplied() throws {
        // The conversion of colours may round by one, which the division doubles and the mixing halves.
        #expect(try Self.decode(Self.file("premultiplied.avif")).samples.allSatisfy { $0 >= 254 })
    }

    /// Pictures of six cells, by name. `pictures.py` says how they were made; Pillow reads all of them so, but for turns that
    /// the text of an old PNG file names.
    private static func cells() throws -> [String: [UInt8]] {
        try JSONDecoder().decode([String: Data].self, from: Data(file("cells.json"))).mapValues { [UInt8]($0) }
    }

    @Test("A picture has its colours in place, whatever its format and however the camera was held")
    func cells() throws {
        let expected: [[UInt8]] = [
            [0, 0, 0], [200, 40, 40], [40, 200, 40], [40, 40, 200], [220, 220, 60], [255, 255, 255],
        ]
        for (name, file) in try Self.cells() {
            let picture = try Self.decode(file)
            let size = picture.width / 3
            #expect((picture.width, picture.height, picture.channels) == (3 * size, 2 * size, 3), "\(name)")
            let middles = expected.indices.map { cell in
                let pixel = (cell / 3 * size + size / 2) * picture.width + cell % 3 * size + size / 2
                return Array(picture.samples[3 * pixel..<3 * pixel + 3])
            }
            // Lossy formats round, and 16 bits have 32 levels of red, which are up to 5 from the true ones.
            let difference = zip(middles.joined(), expected.joined()).map { abs(Int($0) - Int($1)) }.max()
            #expect(difference ?? 255 <= 5, "\(name): \(middles)")
        }
    }

    @Test("A JPEG file is turned upright even if it has fill bytes before its EXIF")
    func fillBytes() throws {
        let file = try #require(Self.cells()["JPEG, orientation 6, little endian"])
        let place = try #require(file.indices.first { file[$0...].starts(with: [0xFF, 0xE1]) })
        let filled = file[..<place] + [0xFF, 0xFF] + file[place...]
        #expect(try Self.decode(Array(filled)) == Self.decode(file))
    }

    @Test("A HEIC, AVIF or BMP file that ends early is refused wherever it ends")
    func truncatedCells() throws {
        let files = try Self.cells()
        for name in ["HEIC, orientation 6, big endian", "AVIF, orientation 6, big endian", "BMP, 256 colours"] {
            let file = try #require(files[name])
            for count in 0..<file.count {
                #expect(throws: PictureError.self, "\(name): \(count)") {
                    try Self.decode(Array(file.prefix(count)))
                }
            }
        }
    }

    /// Some cameras write zeros there. libjpeg only warns, because the numbers mean nothing in such a file.
    @Test("A JPEG file is read if only its headers are wrong")
    func harmlessWarnings() throws {
        let original = try Self.file("colour.jpg")
        let scan = try #require(original.indices.first { original[$0...].starts(with: [0xFF, 0xDA]) })
        var file = original
        let end = scan + 2 + Int(file[scan + 3])
        file.replaceSubrange(end - 3..<end, with: [0, 0, 0])
        #expect(file != original)
        #expect(try Self.decode(file) == Self.decode(original))
    }

    @Test(
        "A file that ends early is refused wherever it ends",
        arguments: ["colour.jpg", "progressive.jpg", "lossy.webp", "faded.webp"])
    func truncated(name: String) throws {
        let file = try Self.file(name)
        for count in 0..<file.count - 2 {
            #expect(throws: PictureError.self, "\(count)") { try Self.decode(Array(file.prefix(count))) }
        }
    }

    @Test("Any damage to a JPEG file gives a picture or an error, and bytes after its end do not matter")
    func damaged() throws {
        let file = try Self.file("colour.jpg")
        #expect(try Self.decode(file + [1, 2, 3]) == Self.decode(file))
        var refusals = 0
        for place in file.indices {
            var damaged = file
            damaged[place] ^= 0xFF
            do { _ = try Self.decode(damaged) } catch { refusals += 1 }
        }
        #expect(refusals > 0)
    }

    @Test(
        "Other files are refused with a reason",
        arguments: [
            ("cmyk.jpg", "CMYK colours; save it in RGB"),
            ("pictures.py", "not a picture that can be read; save it as PNG or JPEG"),
        ])
    func refusals(name: String, reason: String) throws {
        let file = try Self.file(name)
        let error = #expect(throws: PictureError.self) { try Self.decode(file) }
        #expect(error?.reason == reason)
    }
}
