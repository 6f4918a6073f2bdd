import Foundation
import Testing

@testable import DMDDatasets

/// The fixture was written with Python's `lmdb` in the layout of DMD2's tool. It has three colour pictures of 4x4 pixels,
/// `numpy.arange(144, dtype="uint8").reshape(3, 3, 4, 4)`, and their classes 1, 0 and 2.
struct LMDBImagesTests {
    private static let path = Bundle.module.bundleURL.appending(path: "Fixtures/pictures.lmdb").path

    @Test("Pictures and classes are those that Python wrote")
    func pictures() throws {
        #expect(ByteImages.isLMDB(Self.path) && !ByteImages.isLMDB("/tmp"))
        let images = try ByteImages(lmdb: Self.path, resolution: 4, classes: 3)
        #expect(images.labels == [1, 0, 2] && images.channels == 3)
        let examples = try images.examples([2, 0])
        #expect(examples.labels == [2, 1])
        // Picture 2 starts at value 96. Its channels are 16 values apart.
        let expected = [96, 112, 128, 97, 113, 129].map { Float($0) / 127.5 - 1 }
        #expect(zip(examples.image(0), expected).allSatisfy { abs($0 - $1) < 1e-6 })
        #expect(try ByteImages(lmdb: Self.path, resolution: 4, classes: nil).classCount == 3)
    }

    @Test("A class too many and a missing folder are refused")
    func faults() {
        #expect(throws: DatasetError.labelOutOfRange(source: Self.path, record: 3, label: 2, classes: 2)) {
            try ByteImages(lmdb: Self.path, resolution: 4, classes: 2)
        }
        #expect(throws: DatasetError.unreadable(path: "/nowhere", reason: "No such file or directory")) {
            try ByteImages(lmdb: "/nowhere", resolution: 4, classes: nil)
        }
    }
}
