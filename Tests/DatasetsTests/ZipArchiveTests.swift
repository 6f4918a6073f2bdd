import DMDDatasets
import DMDFiles
import Foundation
import Testing

struct ZipArchiveTests {
    /// Changes a bit some bytes behind a mark.
    private func damage(_ path: String, behind mark: String, by offset: Int) throws {
        var bytes = try Data(contentsOf: URL(filePath: path))
        bytes[try #require(bytes.firstRange(of: Data(mark.utf8))).upperBound + offset] ^= 1
        try bytes.write(to: URL(filePath: path))
    }

    @Test("Pictures and stacks are read, stored or compressed, and a damaged one is refused", arguments: [false, true])
    func pictures(compress: Bool) throws {
        let folder = try DataFolder(names: ["cells/.keep"])
        let pages = (1...4).map { Picture(width: 1, height: 1, channels: 1, .words([UInt16($0)], most: 65_535)) }
        try TIFFFile.write(Array(pages[..<3]), to: folder.path + "/cells/b.tif")
        try TIFFFile.write([pages[3]], to: folder.path + "/cells/a.tif")
        let path = try folder.zip("cells", compress: compress)
        #expect(try PictureSurvey(path: path).pictures.map { try $0.picture() } == pages)

        try damage(path, behind: "a.tif", by: 8)
        let pictures = try PictureSurvey(path: path).pictures
        #expect(throws: DatasetError.badPicture(path: path + ", a.tif", reason: "its checksum does not match")) {
            try pictures[3].picture()
        }
        #expect(try pictures[1].picture() == pages[1])
    }

    @Test("A changed number in an npz file is noticed")
    func arrays() throws {
        let folder = try DataFolder()
        let path = folder.path + "/a.npz"
        try FileManager.default.copyItem(
            atPath: Bundle.module.bundleURL.appending(path: "Fixtures/series/a.npz").path, toPath: path)
        // The header of the array has 128 bytes.
        try damage(path, behind: "NUMPY", by: 122)
        #expect(throws: DatasetError.corruptFile(source: path + ", labels.npy")) {
            try ArrayFile.open(path, array: "labels").examples(0..<3)
        }
        #expect(try ArrayFile.open(path, array: "x").examples(0..<3) == [0.5, 1, 2])
    }
}
