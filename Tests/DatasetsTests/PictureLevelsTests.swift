import DMDDatasets
import DMDFiles
import Foundation
import Testing

struct PictureLevelsTests {
    /// Grey pictures of two pixels, as 16-bit TIFF files.
    private func folder(_ pictures: [[UInt16]]) throws -> DataFolder {
        let folder = try DataFolder()
        for (number, samples) in pictures.enumerated() {
            let picture = Picture(width: 2, height: 1, channels: 1, .words(samples, most: 65_535))
            try TIFFFile.write([picture], to: "\(folder.path)/\(number).tif")
        }
        return folder
    }

    private func values(of folder: DataFolder) throws -> PictureValues {
        PictureValues(of: try PictureSurvey(path: folder.path).pictures)
    }

    @Test("The brightest value of all pictures is white, so that a dark picture stays darker than a bright one")
    func oneScale() throws {
        let folder = try folder([[310, 4095], [310, 2000]])
        let values = try values(of: folder)
        #expect(values.levels.others == .init(black: 0, white: 4095))
        #expect(
            values.notes(values.levels, channels: 1) == [
                "values from 310 to 4,095 of 65,535; scaled so that 4,095 is white"
            ])
        let brightness = try PictureSurvey(path: folder.path).pictures.map { picture in
            CentreCrop.scaled(try picture.picture(), to: .init(pictureSide: 1, channels: 1), levels: values.levels)
        }
        let dark = Float(2 * 310.0 / 4095 - 1)
        #expect(brightness == [[dark], [dark]])
    }

    @Test("A high darkest value is black, because it would leave most shades unused")
    func offset() throws {
        let values = try values(of: folder([[29_000, 31_000], [30_000, 30_500]]))
        #expect(values.levels.others == .init(black: 29_000, white: 31_000))
        #expect(
            values.notes(values.levels, channels: 1) == [
                "values from 29,000 to 31,000 of 65,535; scaled so that 29,000 is black and 31,000 is white"
            ])
    }

    @Test("Pictures of 8 bits keep their levels, and a small range is named with a cure")
    func masks() throws {
        let folder = try DataFolder()
        let mask = Raster(width: 2, height: 1, channels: 1, samples: [0, 1])
        try folder.write(Data(PNGFile.encode(mask)), to: "mask.png")
        let values = try values(of: folder)
        #expect(values.levels == PictureLevels())
        let notes = values.notes(values.levels, channels: 1)
        #expect(notes.first == "values from 0 to 1 of 255; scaled so that 255 is white")
        #expect(notes.last?.hasSuffix("set data.levels to [0, 1]") == true, "\(notes)")
        let levels = PictureLevels(.init(black: 0, white: 1))
        let square = CentreCrop.scaled(Picture(mask), to: .init(pictureSide: 1, channels: 1), levels: levels)
        #expect(square == [-1])
        #expect(values.notes(levels, channels: 1) == ["values from 0 to 1 of 255; scaled so that 1 is white"])
    }

    @Test("A hot pixel that leaves all others in the dark is named")
    func hotPixel() throws {
        let folder = try DataFolder()
        var samples = (0..<10_000).map { UInt16($0 % 600) }
        samples[5] = 65_535
        try TIFFFile.write(
            [Picture(width: 100, height: 100, channels: 1, .words(samples, most: 65_535))], to: folder.path + "/a.tif")
        let values = try values(of: folder)
        let notes = values.notes(values.levels, channels: 1)
        #expect(notes.count == 2 && notes[1].contains("set data.levels to [0, 60"), "\(notes)")
    }

    @Test("Each page of a TIFF file is a picture, in a zip file and alone too")
    func pages() throws {
        let folder = try DataFolder()
        let pages = (1...3).map { Picture(width: 1, height: 1, channels: 1, .words([UInt16($0)], most: 65_535)) }
        try FileManager.default.createDirectory(atPath: folder.path + "/cells", withIntermediateDirectories: true)
        try TIFFFile.write(pages, to: folder.path + "/cells/stack.tif")
        for path in [folder.path + "/cells", folder.path + "/cells/stack.tif", try folder.zip("cells")] {
            let survey = try PictureSurvey(path: path)
            #expect(try survey.pictures.map { try $0.picture() } == pages)
            #expect(survey.pictures.last?.name.hasSuffix("stack.tif, page 3") == true)
            #expect(survey.summary == "3 pictures from 1 file, data.classes: 1 (a single class)")
        }
    }

    @Test("Colours become grey by their brightness, and equal colours stay as they are")
    func grey() {
        func grey(_ samples: [UInt8]) -> Float {
            let picture = Picture(Raster(width: 1, height: 1, channels: 3, samples: samples))
            return (CentreCrop.scaled(picture, to: .init(pictureSide: 1, channels: 1), levels: PictureLevels())[0] + 1)
                * 127.5
        }
        #expect(abs(grey([77, 77, 77]) - 77) < 1e-4)
        let (red, blue): (Float, Float) = (0.299 * 255, 0.114 * 255)
        #expect(abs(grey([255, 0, 0]) - red) < 1e-3)
        #expect(abs(grey([0, 0, 255]) - blue) < 1e-3)
    }
}
