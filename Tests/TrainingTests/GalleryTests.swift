import DMDFiles
import DMDModels
import Foundation
import Testing

@testable import DMDArrays
@testable import DMDEvaluation
@testable import DMDTraining

/// The report shows the data as their owner looks at them.
struct GalleryTests {
    /// The pixels of a sheet's first map of 32 x 32.
    private func pixels(_ map: [Double], sizes: [Int]) throws -> [[UInt8]] {
        let sheet = try #require(MapSheets(ExampleShape(arraySizes: sizes), real: [map])).sheet([map])
        return (0..<1024).map { (place: Int) -> [UInt8] in
            let pixel = (2 + place / 32) * sheet.width + 2 + place % 32
            return Array(sheet.samples[(pixel * sheet.channels)...].prefix(sheet.channels))
        }
    }

    @Test("Three channels are red, green and blue, whether they come first or last")
    func colours() throws {
        let colours: [[Double]] = (0..<1024).map { (place: Int) -> [Int] in
            [place % 256, place % 128, 255 - place % 200]
        }.map { $0.map { Double($0) } }
        let expected = colours.map { $0.map { UInt8($0) } }
        #expect(try pixels(colours.flatMap(\.self), sizes: [32, 32, 3]) == expected)
        #expect(try pixels((0..<3).flatMap { channel in colours.map { $0[channel] } }, sizes: [3, 32, 32]) == expected)
    }

    @Test("Light rain is visible beside a cloudburst, and dry places are black")
    func rain() throws {
        let shades = try pixels((0..<1024).map { $0 < 824 ? 0 : exp(Double($0 - 824) / 15) }, sizes: [32, 32])
        #expect(shades[0] == [0] && (110...145).contains(shades[924][0]) && shades[1023] == [255])
        let ramp = MapSheets(ExampleShape(arraySizes: [16, 16]), real: [(0..<256).map { Double($0) }])
        #expect(ramp?.note == " (dark to bright: 0 to 255)")
    }

    @Test("A table shows the columns that depend on each other first, and their names stay text")
    func pairs() {
        let rows: [[Double]] = (0..<100).map { (row: Int) -> [Double] in
            let x = Double(row)
            return [x, sin(x * x), row < 50 ? 0 : 1]
        }
        let gallery = ArrayGallery(
            shape: nil, fields: [Field(name: "<b>"), Field(name: "noise"), Field(name: "kind", words: ["<i>", "mu"])],
            data: rows, teacher: rows, student: rows, neighbours: [(rows[0], rows[99])])
        let plot = PairPlot(gallery.pairs[0]).markup.text
        #expect(
            plot.contains("kind against &lt;b&gt;") && plot.contains("&lt;i&gt;") && plot.ranges(of: "h0").count == 300)
        #expect(gallery.nearestRows?.table.map { $0[3] } == ["kind", "<i>", "mu"])
    }
}
