import DMDDatasets
import DMDFiles
import DMDTestSupport
import Foundation
import Glibc
import Testing

struct ArrayFileTests {
    private let folder = FileManager.default.temporaryDirectory.path + "/arrays-\(UUID().uuidString)"

    init() throws { try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true) }

    /// Row i of an array of this width is i, i + 0.5, i + 1 and so on.
    private static func rows(_ width: Int) -> (Range<Int>) -> [Float] {
        { range in range.flatMap { row in (0..<width).map { Float(row) + Float($0) / 2 } } }
    }

    @Test("An HDF5 file returns the examples that were written to it, in slices, and names its arrays")
    func hdf5() throws {
        let path = folder + "/a.h5"
        // The first array has several compressed pieces.
        try writeArrays(
            to: path,
            [("values", [300_000, 2, 3], Self.rows(6)), ("energies", [300_000], Self.rows(1))])
        #expect(try ArrayFile.contents(of: path).arrays == ["energies", "values"])
        let values = try ArrayFile.open(path, array: "values")
        #expect(values.sizes == [300_000, 2, 3] && values.count == 300_000 && values.width == 6)
        #expect(try values.examples(43_688..<43_692) == Self.rows(6)(43_688..<43_692).map(Double.init))
        let data = try ArrayData(path: path, values: ["values"], conditions: ["energies"])
        #expect(try data.rows(7..<9).map(\.conditions) == [[7], [8]])
    }

    /// The file is from Python's `h5py`. It stores 0, 1, 2, -999, -4 and 3, with a scale of 0.5 and an offset of 10.
    @Test("Packed numbers of NetCDF get their scale and offset, and missing ones become NaN")
    func packedNumbers() throws {
        let path = Bundle.module.bundleURL.appending(path: "Fixtures/packed.nc").path
        let numbers = try ArrayFile.open(path, array: "wind").examples(0..<3)
        #expect(numbers[3].isNaN && numbers.filter(\.isFinite) == [10, 10.5, 11, 8, 11.5])
    }

    /// Python's `netCDF4` wrote the file, from masked arrays.
    @Test("Places that a NetCDF file leaves empty become NaN, but no byte does")
    func gaps() throws {
        let path = Bundle.module.bundleURL.appending(path: "Fixtures/gaps.nc").path
        let wind = try ArrayFile.open(path, array: "wind").examples(0..<2)
        #expect(wind.map(\.isNaN) == [false, true, false, false, false, true] && wind[2] == 3)
        #expect(try ArrayFile.open(path, array: "pixels").examples(0..<1) == [0, 1, 255])
    }

    /// Python's `h5py` wrote the file.
    @Test("Python's true and false are 1 and 0, and the error about its own compression names the cure")
    func python() throws {
        let path = Bundle.module.bundleURL.appending(path: "Fixtures/python.h5").path
        #expect(try ArrayFile.open(path, array: "flags").examples(0..<2) == [1, 0, 0, 1])
        let error = #expect(throws: DatasetError.self) { try ArrayFile.open(path, array: "lzf") }
        #expect(error?.description.contains("save it with gzip compression") == true)
    }

    @Test("A name with a star joins files, and an error still names the right one")
    func severalFiles() throws {
        for (number, count) in [3, 2].enumerated() {
            try writeArrays(
                to: folder + "/part_\(number + 1).h5",
                [("values", [count, 2], Self.rows(2)), ("energies", [count, 1], Self.rows(1))])
        }
        let data = try ArrayData(path: folder + "/part_*.h5", values: ["values"], conditions: ["energies"])
        #expect(data.values[0].sizes == [5, 2])
        #expect(try data.rows(2..<5).flatMap(\.values) == [2, 2.5, 0, 0.5, 1, 1.5])
        #expect(try data.rows(1..<4).map(\.conditions) == [[1], [2], [0]])
        #expect(data.values[0].place(of: 4) == "\(folder)/part_2.h5, values, example 1 (counted from 0)")
        #expect(throws: DatasetError.self) { try ArrayFile.open(folder + "/other_*.h5", array: "values") }
        try writeArrays(to: folder + "/part_3.h5", [("values", [2, 3], Self.rows(3))])
        #expect(throws: DatasetError.self) { try ArrayFile.open(folder + "/part_*.h5", array: "values") }
    }

    @Test("Single rows of a compressed array read each chunk once")
    func chunks() throws {
        // Four chunks of 2 MiB, which is more than HDF5 keeps by itself.
        let (path, width) = (folder + "/chunks.h5", 1024)
        let column = TableFile.Column(Field(name: "values", sizes: [width])) { rows in
            (rows.lowerBound * width..<rows.upperBound * width).map { sin(Double($0)) }
        }
        try TableFile([column], count: 1024).write(to: path)
        func bytesRead() throws -> Int {
            let bytes = try FileHandle(forReadingFrom: URL(filePath: "/proc/thread-self/io")).readToEnd()
            let text = String(decoding: bytes ?? Data(), as: UTF8.self)
            return try #require(text.firstMatch(of: /rchar: (\d+)/).flatMap { Int($0.1) })
        }
        let (array, before) = (try ArrayFile.open(path, array: "values"), try bytesRead())
        for row in stride(from: 0, to: 1024, by: 16) {
            #expect(try array.examples(row..<row + 1)[0] == sin(Double(row * width)))
        }
        #expect(try (4 << 20..<9 << 20).contains(bytesRead() - before))
    }

    @Test("Arrays can lie in groups")
    func groups() throws {
        let path = folder + "/groups.h5"
        try writeArrays(
            to: path, [("events/photons/values", [2, 2], Self.rows(2)), ("events/energies", [2], Self.rows(1))])
        #expect(try ArrayFile.contents(of: path).arrays == ["events/energies", "events/photons/values"])
        #expect(try ArrayFile.open(path, array: "events/photons/values").sizes == [2, 2])
    }

    @Test("The error about a missing array names the existing ones")
    func missingArray() throws {
        let path = folder + "/b.h5"
        try writeArrays(to: path, [("values", [2, 2], Self.rows(2))])
        #expect(throws: DatasetError.noArray(path: path, wanted: "showers", found: "values")) {
            try ArrayFile.open(path, array: "showers")
        }
    }

    @Test("A file that is not HDF5, a missing one, and arrays of different lengths are refused")
    func badFiles() throws {
        let path = folder + "/c.h5"
        try Data("no array".utf8).write(to: URL(filePath: path))
        let error = #expect(throws: DatasetError.self) { try ArrayFile.open(path, array: "values") }
        #expect(error?.description.contains("it is not a complete HDF5 file") == true)
        try Data("CDF\u{1}".utf8).write(to: URL(filePath: path))
        #expect(throws: DatasetError.truncatedFile(source: path, byteCount: 4)) {
            try ArrayFile.open(path, array: "values")
        }
        #expect(throws: DatasetError.self) { try ArrayFile.open(folder + "/none.h5", array: "values") }
        try writeArrays(to: path, [("values", [3, 2], Self.rows(2))])
        try writeArrays(to: folder + "/energies.npy", [("", [2], Self.rows(1))])
        #expect { try ArrayData(path: path, values: ["values"], conditions: [folder + "/energies.npy"]) } throws: {
            "\($0)".contains("has 3 examples, but")
        }
    }

    private static func fixture(_ name: String) -> String {
        Bundle.module.bundleURL.appending(path: "Fixtures/\(name)").path
    }

    /// Python's `h5py` wrote the file with HDF5 2.0 and `libver='latest'`.
    @Test("An array in a format that only newer versions of HDF5 know is named, with the cure, and so is a broken link")
    func newerFormat() throws {
        let path = Self.fixture("latest.h5")
        let contents = try ArrayFile.contents(of: path)
        #expect(contents.arrays.isEmpty && contents.closed.count == 2)
        #expect(contents.closed[0] == "link: it is a link to something that is not there")
        #expect(contents.closed[1].hasPrefix("showers: ") && contents.closed[1].contains("libver='earliest'"))
        #expect {
            try ArrayFile.open(path, array: "showers")
        } throws: {
            "\($0)".hasPrefix("\(path), showers cannot be used: ") && "\($0)".contains("libver='earliest'")
        }
    }

    @Test("The content decides what a file is, not its ending")
    func endings() throws {
        try writeArrays(to: folder + "/run17.h5", [("values", [2, 2], Self.rows(2))])
        try FileManager.default.moveItem(atPath: folder + "/run17.h5", toPath: folder + "/run17.dat")
        // MATLAB writes text before the signature, which is then at byte 512.
        let hdf5 = try Data(contentsOf: URL(filePath: folder + "/run17.dat"))
        #expect(ArrayFile.isAt(folder + "/run17.dat") && !ArrayFile.isNamed(folder + "/run17.dat"))
        #expect(try ArrayFile.open(folder + "/run17.dat", array: "values").examples(0..<1) == [0, 0.5])
        try (Data("MATLAB 7.3 MAT-file".utf8) + Data(count: 493) + hdf5).write(to: URL(filePath: folder + "/a"))
        #expect(ArrayFile.isAt(folder + "/a"))
        for (start, words) in [
            ("root", "it is a ROOT file"), ("\u{E}\u{3}\u{13}\u{1}", "h4toh5"), ("MATLAB 5.0 MAT-file", "-v7.3"),
        ] {
            try Data(start.utf8).write(to: URL(filePath: folder + "/b"))
            #expect(ArrayFile.isAt(folder + "/b"))
            #expect { try ArrayFile.open(folder + "/b", array: "x") } throws: { "\($0)".contains(words) }
        }
        try Data("version https://git-lfs.github.com/spec/v1".utf8).write(to: URL(filePath: folder + "/c.h5"))
        #expect { try ArrayFile.open(folder + "/c.h5", array: "x") } throws: { "\($0)".contains("git lfs pull") }
        #expect(!ArrayFile.isAt(folder + "/none") && ArrayFile.isAt(folder + "/none.npz"))
    }

    @Test("A file that another program writes is refused with this reason")
    func openForWriting() throws {
        let path = folder + "/d.h5"
        try writeArrays(to: path, [("values", [2, 2], Self.rows(2))])
        let writer = open(path, O_RDWR)
        defer { close(writer) }
        #expect(flock(writer, LOCK_EX) == 0)
        #expect {
            try ArrayFile.open(path, array: "values")
        } throws: {
            "\($0)".contains("another program has opened it for writing; close it there")
        }
    }

    /// NumPy's `savez` and `savez_compressed` wrote the files.
    @Test("The arrays of an npz file have their names, compressed or not")
    func npz() throws {
        let stored = try ArrayData(path: Self.fixture("stored.npz"), values: ["showers"], conditions: ["energies"])
        #expect(stored.values[0].sizes == [4, 3] && stored.values[0].name.hasSuffix("stored.npz, showers"))
        #expect(try stored.rows(2..<4).flatMap(\.values) == [3, 3.5, 4, 4.5, 5, 5.5])
        #expect(try stored.rows(0..<4).map(\.conditions) == [[0], [1], [2], [3]])

        let path = Self.fixture("compressed.npz")
        #expect(try ArrayFile.contents(of: path).arrays == ["showers", "energies"])
        let compressed = try ArrayData(path: path, values: ["showers"], conditions: ["energies"])
        // Readers may also go back.
        for start in [1100, 1102, 6] {
            let rows = try compressed.rows(start..<start + 2)
            let (values, conditions) = (rows.flatMap(\.values), rows.map(\.conditions))
            let first = Double(start % 4 * 3) / 2
            #expect(values == (0..<6).map { first + Double($0) / 2 })
            #expect(conditions == [[Double(start)], [Double(start + 1)]])
        }
        #expect(throws: DatasetError.noArray(path: path, wanted: "hits", found: "showers, energies")) {
            try ArrayFile.open(path, array: "hits")
        }
    }

    @Test("The numbers of an array are surveyed to the end, and the first example with a missing one is named")
    func numberRange() throws {
        let path = folder + "/e.h5"
        try writeArrays(
            to: path, [("values", [600_000, 3], { $0.flatMap { [Float($0), -1, $0 > 599_990 ? .nan : 0] } })])
        let range = try NumberRange.all(of: [ArrayFile.open(path, array: "values")])[0]
        #expect(range.bounds == -1...599_999 && range.notPositive.count == 600_000)
        #expect(range.broken.first == 599_991 && range.broken.count == 9)
    }

    @Test("An npy file of NumPy is read, whatever its number type is")
    func npy() throws {
        // numpy.save of numpy.arange(6, dtype="<f8").reshape(3, 2) and of numpy.arange(3, dtype="<i2").
        func file(_ type: String, _ shape: String, _ numbers: [UInt8], order: String = "False") -> Data {
            var header = "{'descr': '\(type)', 'fortran_order': \(order), 'shape': (\(shape)), }"
            header += String(repeating: " ", count: 117 - header.utf8.count) + "\n"
            return Data([0x93] + Array("NUMPY".utf8) + [1, 0, 118, 0] + Array(header.utf8) + numbers)
        }
        let doubles = (0..<6).flatMap { withUnsafeBytes(of: Double($0), Array.init) }
        try file("<f8", "3, 2", doubles).write(to: URL(filePath: folder + "/a.npy"))
        let array = try ArrayFile.open(folder + "/a.npy", array: "")
        #expect(try array.sizes == [3, 2] && array.examples(1..<3) == [2, 3, 4, 5])
        try file("<i2", "3,", [0, 0, 1, 0, 2, 0]).write(to: URL(filePath: folder + "/b.npy"))
        #expect(try ArrayFile.open(folder + "/b.npy", array: "").examples(0..<3) == [0, 1, 2])
        // Other byte orders, and NumPy's longdouble.
        let highFirst = (0..<6).flatMap { withUnsafeBytes(of: Float($0).bitPattern.bigEndian, Array.init) }
        try file(">f4", "3, 2", highFirst).write(to: URL(filePath: folder + "/e.npy"))
        #expect(try ArrayFile.open(folder + "/e.npy", array: "").examples(1..<3) == [2, 3, 4, 5])
        let long = (0..<3).flatMap { withUnsafeBytes(of: Float80($0) / 4, Array.init) }
        try file("<f16", "3,", long).write(to: URL(filePath: folder + "/f.npy"))
        #expect(try ArrayFile.open(folder + "/f.npy", array: "").examples(0..<3) == [0, 0.25, 0.5])
        // numpy.arange(12).reshape(2, 2, 3) in Fortran's order: the first index runs fastest.
        let columns: [UInt8] = [0, 6, 3, 9, 1, 7, 4, 10, 2, 8, 5, 11]
        try file("|u1", "2, 2, 3", columns, order: "True").write(to: URL(filePath: folder + "/g.npy"))
        #expect(try ArrayFile.open(folder + "/g.npy", array: "").examples(0..<2) == (0..<12).map { Double($0) })
        #expect(try ArrayFile.open(folder + "/g.npy", array: "").examples(1..<2) == (6..<12).map { Double($0) })
        try file("<M8[Y]", "3,", doubles).write(to: URL(filePath: folder + "/h.npy"))
        #expect { try ArrayFile.open(folder + "/h.npy", array: "") } throws: { "\($0)".contains("a smaller unit") }
        // An array that ends early would be read as zeros.
        try file("<f8", "4, 2", doubles).write(to: URL(filePath: folder + "/c.npy"))
        #expect(throws: DatasetError.self) { try ArrayFile.open(folder + "/c.npy", array: "") }
        // The product of these sizes overflows.
        try file("<f8", "4611686018427387904, 4", doubles).write(to: URL(filePath: folder + "/d.npy"))
        #expect(throws: DatasetError.self) { try ArrayFile.open(folder + "/d.npy", array: "") }
        // The file has no array of this name, so the networks would be told the example itself.
        #expect(throws: DatasetError.self) {
            try ArrayData(path: folder + "/a.npy", values: [], conditions: ["energy"])
        }
        let own = try ArrayData(path: folder + "/a.npy", values: [], conditions: [folder + "/b.npy"])
        #expect(try own.rows(0..<3).map(\.conditions) == [[0], [1], [2]])
    }
}
