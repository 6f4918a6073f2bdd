import DMDFiles
import Foundation
import Testing

struct TIFFFileTests {
    /// The content of `tiff.json`, which `tiff.py` beside it has written.
    private struct Fixtures: Decodable {
        struct File: Decodable { let file: Data, pages: [String] }
        struct Numbers: Decodable { let shape: [Int], numbers: [Double?] }
        struct Refusal: Decodable { let file: Data, reason: String }
        let files: [String: File]
        let pictures: [String: Numbers]
        let refused: [String: Refusal]

        static func read() throws -> Fixtures {
            let path = Bundle.module.bundleURL.appending(path: "Fixtures/tiff.json")
            return try JSONDecoder().decode(Fixtures.self, from: Data(contentsOf: path))
        }
    }

    @Test("A TIFF file has the numbers that other programs read")
    func otherPrograms() throws {
        let fixtures = try Fixtures.read()
        #expect(fixtures.files.count > 80)
        for (name, stored) in fixtures.files.sorted(by: { $0.key < $1.key }) {
            do {
                let file = try TIFFFile([UInt8](stored.file))
                let pages = try file.pages()
                #expect(pages.count == stored.pages.count, "\(name)")
                for (page, key) in zip(pages, stored.pages) {
                    let expected = try #require(fixtures.pictures[key])
                    let picture = try file.picture(page)
                    #expect([picture.height, picture.width] == Array(expected.shape.prefix(2)), "\(name)")
                    // Some programs have a third dimension for a single channel.
                    #expect(picture.channels == expected.shape.dropFirst(2).first ?? 1, "\(name)")
                    // A missing number is black.
                    let wanted = expected.numbers.map { $0 ?? -Double.infinity }
                    #expect(numbers(picture) == wanted, "\(name)")
                }
            } catch {
                Issue.record("\(name): \(error)")
            }
        }
    }

    private func numbers(_ picture: Picture) -> [Double] {
        switch picture.samples {
        case .bytes(let samples): samples.map { Double($0) }
        case .words(let samples, _): samples.map { Double($0) }
        case .numbers(let samples): samples.map { Double($0) }
        }
    }

    /// A file with one grey pixel and its opacity. `kind` is the value of ExtraSamples; 1 means premultiplied.
    private static func pixel(_ samples: [UInt8], kind: Int, photometric: Int = 1, format: Int = 1) -> [UInt8] {
        func short(_ number: Int) -> [UInt8] { [UInt8(number & 255), UInt8(number >> 8)] }
        let tags = [
            (256, 1), (257, 1), (258, 4 * samples.count), (262, photometric), (273, 8), (277, 2), (279, samples.count),
            (338, kind), (339, format),
        ]
        let entries: [[Int]] = tags.map { [$0, 3, 1, 0, $1, 0] }
        let directory: [Int] = [tags.count] + entries.joined() + [0, 0]
        return [0x4949, 42, 8 + samples.count, 0].flatMap(short) + samples + directory.flatMap(short)
    }

    @Test("Both kinds of opacity give the same picture")
    func opacity() throws {
        func value(_ file: [UInt8]) throws -> Double { numbers(try TIFFFile(file).picture())[0] }
        #expect(try value(Self.pixel([128, 128], kind: 1)) == 255 && value(Self.pixel([255, 128], kind: 2)) == 255)
        #expect(try value(Self.pixel([40, 51], kind: 1)) == 244 && value(Self.pixel([200, 51], kind: 2)) == 244)
        #expect(try value(Self.pixel([0, 128, 0, 128], kind: 1)) == 65535)
        // 0.125 at an opacity of 0.5, in float32.
        #expect(try value(Self.pixel([0, 0, 0, 0x3E, 0, 0, 0, 0x3F], kind: 1, format: 3)) == 0.25)
        // Where 0 is white, 255 is still opaque.
        #expect(try value(Self.pixel([200, 255], kind: 2, photometric: 0)) == 55)
        #expect(try value(Self.pixel([40, 51], kind: 1, photometric: 0)) == 215)
    }

    @Test("A TIFF file that is no picture is refused with a reason")
    func refusals() throws {
        for (name, stored) in try Fixtures.read().refused {
            let error = #expect(throws: PictureError.self, "\(name)") { try PictureFile.decode([UInt8](stored.file)) }
            #expect(error?.reason.contains(stored.reason) == true, "\(name): \(error?.reason ?? "")")
        }
    }

    @Test("A TIFF file that ends early is refused wherever it ends")
    func truncated() throws {
        let files = try Fixtures.read().files
        for name in ["tifffile, uint16", "tifffile, lzw, uint16", "Pillow, RGB, deflate"] {
            let file = [UInt8](try #require(files[name]).file)
            for count in stride(from: 0, to: file.count - 16, by: 7) {
                let part = Array(file.prefix(count))
                #expect(throws: PictureError.self, "\(name): \(count)") {
                    _ = try TIFFFile(part).picture()
                }
            }
        }
        let stack = [UInt8](try #require(files["tifffile, 3 pages"]).file)
        #expect(throws: PictureError.self) { try TIFFFile(Array(stack.prefix(900))).pages() }
    }
}
