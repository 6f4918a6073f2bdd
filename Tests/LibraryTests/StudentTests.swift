import DMDDiffusion
import DMDFiles
import DMDLibrary
import DMDModels
import DMDTensors
import DMDTransforms
import Foundation
import Testing

@Suite struct StudentTests {
    init() { useOneThread() }

    private static let network = NetworkConfiguration()

    private static func student(_ folder: TemporaryFolder, sigmas: [Double] = [2.5]) throws -> Student {
        let description = NetworkDescription(network, studentSigmas: sigmas)
        return try Student(contentsOf: folder.write("student.safetensors", network, description))
    }

    @Test("A student's file is enough: it describes the network and the noise levels of its calls")
    func description() throws {
        let folder = try TemporaryFolder()
        let student = try Self.student(folder, sigmas: [80, 2.5])
        #expect(student.sigmas == [80, 2.5])
        #expect(student.network.resolution == 8 && student.network.imageChannels == 1 && student.network.classes == 10)
        #expect(student.network.parameterCount == Denoiser(Self.network).layout.parameterCount)
    }

    @Test("The same seed gives the same images; the seed, the label and the noise levels change them")
    func images() throws {
        let folder = try TemporaryFolder()
        let student = try Self.student(folder)
        let images = try student.images(labels: [0, 1, 2, 3], seed: 7)
        #expect(images.count == 4 && images.height == 8 && images.width == 8 && images.channels == 1)
        #expect(images.values.allSatisfy { $0.isFinite })
        #expect(try student.images(labels: [0, 1, 2, 3], seed: 7) == images)
        #expect(try student.images(labels: [0, 1, 2, 3], seed: 8) != images)
        #expect(try student.images(labels: [1, 1, 2, 3], seed: 7) != images)
        let other = try Self.student(folder, sigmas: [80])
        #expect(try other.images(labels: [0, 1, 2, 3], seed: 7) != images)
    }

    @Test("Requests for more images than a batch return all of them")
    func batches() throws {
        let folder = try TemporaryFolder()
        let student = try Self.student(folder)
        let many = try student.images(labels: [Int](repeating: 3, count: 70), seed: 7)
        let few = try student.images(labels: [3, 3], seed: 7)
        #expect(many.count == 70)
        // Batches of other sizes go other ways through convolutions, which round differently.
        #expect(zip(many.values, few.values).allSatisfy { abs($0 - $1) < 1e-4 })
        #expect(many.values[64 * 64..<65 * 64] != many.values[..<64])
    }

    @Test("Unknown labels are an error, and so is an empty list")
    func labels() throws {
        let folder = try TemporaryFolder()
        let student = try Self.student(folder)
        #expect(throws: DMDError.argument("label 10: this network knows the labels 0 to 9")) {
            try student.images(labels: [3, 10])
        }
        #expect(throws: DMDError.self) { try student.images(labels: []) }
        #expect(throws: DMDError.self) { try student.images(labels: [3], numbers: [[0.5]]) }
    }

    @Test("A file that is missing, or that holds something else, is an error of one line")
    func wrongFiles() throws {
        let folder = try TemporaryFolder()
        var other = Self.network
        other.channels = 32
        let teacher = NetworkDescription(Self.network)
        let files: [(path: String, message: String)] = [
            (folder.path + "/absent", "absent"),
            (try folder.write("plain", Self.network, nil), "dmd2 checkpoint export"),
            (try folder.write("teacher", Self.network, teacher), "does not hold a student"),
            (try folder.write("other", Self.network, NetworkDescription(other, studentSigmas: [1])), "has shape"),
        ]
        for (path, message) in files {
            #expect {
                try Student(contentsOf: path)
            } throws: { error in
                error is DMDError && "\(error)".contains(message) && !"\(error)".contains("\n")
            }
        }
    }
}

@Suite struct ImagesTests {
    @Test("A picture has a row for every `columns` images, and the values -1 and 1 are black and white")
    func picture() throws {
        let folder = try TemporaryFolder()
        // Three images of 32 x 32: black, white, black.
        let values = [-1, 1, -1].flatMap { [Float](repeating: $0, count: 32 * 32) }
        let images = try Images(height: 32, width: 32, channels: 1, values: values)
        let path = folder.path + "/picture.png"
        try images.writePNG(to: path, columns: 2)
        let picture = try PNGFile.decode([UInt8](Data(contentsOf: URL(fileURLWithPath: path))))
        // Cells are two pixels apart.
        #expect(picture.width == 2 * 34 + 2 && picture.height == 2 * 34 + 2)
        func sample(_ row: Int, _ column: Int) -> UInt8 { picture.samples[row * picture.width + column] }
        #expect(sample(10, 10) == 0 && sample(10, 44) == 255 && sample(44, 10) == 0)
    }

    @Test("A folder gets a file for each image, and a folder with other files is left as it is")
    func separatePictures() throws {
        let folder = try TemporaryFolder()
        let images = try Images(height: 1, width: 2, channels: 1, values: [-1, 1, 1, -1])
        try images.writePNGs(toFolder: folder.path + "/pictures/")
        let samples = try ["000000.png", "000001.png"].map { name in
            try PNGFile.decode([UInt8](Data(contentsOf: URL(fileURLWithPath: folder.path + "/pictures/" + name))))
                .samples
        }
        #expect(samples == [[0, 255], [255, 0]])
        #expect(throws: DMDError.self) { try images.writePNGs(toFolder: folder.path) }
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path) == ["pictures"])
    }

    @Test("Values that do not make whole images are errors, and so are pictures without 1 or 3 channels")
    func faults() throws {
        #expect(throws: DMDError.self) { try Images(height: 2, width: 2, channels: 1, values: [0, 0, 0]) }
        #expect(throws: DMDError.self) { try Images(height: 0, width: 2, channels: 1, values: []) }
        let pairs = try Images(height: 1, width: 1, channels: 2, values: [0, 0])
        #expect(throws: DMDError.self) { try pairs.writePNG(to: "/dev/null") }
        let grey = try Images(height: 1, width: 1, channels: 1, values: [0])
        #expect(throws: DMDError.self) { try grey.writePNG(to: "/absent/picture.png") }
    }
}
