import DMDDatasets
import Foundation
import Testing

/// What an example is, if the data are in several files.
struct ExampleLayoutTests {
    private let folder = FileManager.default.temporaryDirectory.path + "/layout-\(UUID().uuidString)"

    init() throws { try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true) }

    /// Writes npy files. All numbers in a file are its number; a file without sizes has a single one.
    private func write(_ name: String, _ sizes: [[Int]]) throws {
        for (number, sizes) in sizes.enumerated() {
            let shape = sizes.map { "\($0)," }.joined(separator: " ")
            var header = "{'descr': '<f4', 'fortran_order': False, 'shape': (\(shape)), }"
            header += String(repeating: " ", count: 117 - header.utf8.count) + "\n"
            let numbers = [Float](repeating: Float(number), count: sizes.reduce(1, *))
            try
                (Data([0x93] + Array("NUMPY".utf8) + [1, 0, 118, 0] + Array(header.utf8))
                + numbers.withUnsafeBytes { Data($0) })
                .write(to: URL(filePath: folder + "/\(name)_\(1000 + number).npy"))
        }
    }

    private func open(_ conditions: [String] = [], _ layout: ExampleLayout = .auto) throws -> ArrayData {
        try ArrayData(
            path: folder + "/hits_*.npy", values: [], conditions: conditions.map { folder + "/" + $0 }, layout: layout)
    }

    @Test("Many files with the same few rows are one event each, and the text says how to choose the other meaning")
    func eventFiles() throws {
        try write("hits", [[Int]](repeating: [8, 16], count: 64))
        let data = try open()
        #expect(data.summary == "64 events of 8 x 16 numbers, from 64 files")
        #expect(data.doubts.first?.hasSuffix("set data.examples to first") == true)
        #expect(data.values[0].sizes == [64, 8, 16] && data.values[0].place(of: 3) == folder + "/hits_1003.npy")
        let numbers = try data.values[0].examples(62..<64)
        #expect(numbers == [Double](repeating: 62, count: 128) + [Double](repeating: 63, count: 128))
        let rows = try open([], .first)
        #expect(rows.summary == "512 examples of 16 numbers, from 64 files of 8 x 16 numbers" && rows.doubts.isEmpty)
        #expect(
            try rows.values[0].examples(7..<9) == [Double](repeating: 0, count: 16) + [Double](repeating: 1, count: 16))
        // The folder means all of its files.
        #expect(ArrayFile.isAt(folder))
        #expect(try ArrayData(path: folder, values: [], conditions: []).count == 64)
    }

    @Test("Files of several lengths, with many rows, or with a condition for each row have a row for each example")
    func rows() throws {
        try write("hits", (0..<12).map { [28 + $0 % 4, 4, 4] })
        #expect(try open().summary == "\(12 * 28 + 18) examples of 4 x 4 numbers, from 12 files")
        #expect(throws: DatasetError.self) { try open([], .files) }
        try write("hits", [[Int]](repeating: [1000, 3], count: 12))
        #expect(try open().count == 12_000)
        try write("hits", [[Int]](repeating: [8, 16], count: 12))
        try write("energy", [[Int]](repeating: [8], count: 12))
        let data = try open(["energy_*.npy"])
        #expect(data.count == 96 && data.doubts.isEmpty)
        #expect(try data.rows(7..<9).map(\.conditions) == [[0], [1]])
    }

    @Test("A single number in each file is the condition of its event, and that of all rows if the files have rows")
    func singleNumbers() throws {
        try write("hits", [[Int]](repeating: [8, 16], count: 3))
        try write("energy", [[], [], []])
        let data = try open(["energy_*.npy"])
        #expect(data.values[0].sizes == [3, 8, 16])
        #expect(try data.rows(0..<3).map(\.conditions) == [[0], [1], [2]])
        #expect(data.conditions[0].place(of: 2) == folder + "/energy_1002.npy")
        #expect(try open(["energy_*.npy"], .first).rows(7..<9).map(\.conditions) == [[0], [1]])
        // A list with a number for each file leaves no doubt.
        try write("all", [[3]])
        #expect(try open(["all_1000.npy"]).values[0].sizes == [3, 8, 16])
    }

    /// `scripts/compare/check-array-forms` has made the file. In MATLAB, `events` has 12 rows of 3 numbers.
    @Test("MATLAB's rows are examples, although its files have the dimensions in reverse")
    func matlab() throws {
        let path = Bundle.module.bundleURL.appending(path: "Fixtures/forms/matlab.mat").path
        let data = try ArrayData(path: path, values: ["events"], conditions: ["energies"])
        #expect(
            data.summary == "12 examples of 3 numbers"
                && data.doubts.first?.hasSuffix("set data.examples to first") == true)
        let rows = try data.rows(4..<6)
        let (values, conditions) = (rows.flatMap(\.values), rows.map(\.conditions))
        #expect(values == [12, 13, 14, 15, 16, 17] && conditions == [[4], [5]])
        #expect(try ArrayData(path: path, values: ["events"], conditions: [], layout: .first).count == 3)
    }

    /// Writes a NetCDF-3 file with two temperatures in a unit.
    private func writeTemperatures(_ name: String, unit: String) throws {
        func number(_ value: Int) -> [UInt8] { [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: value >> $0) } }
        func text(_ text: String) -> [UInt8] {
            number(text.utf8.count) + text.utf8 + [UInt8](repeating: 0, count: (4 - text.utf8.count % 4) % 4)
        }
        let dimension = number(10) + number(1) + text("time") + number(2)
        let attribute = number(12) + number(1) + text("units") + number(2) + text(unit)
        let variable = number(11) + number(1) + text("t2m") + number(1) + number(0) + attribute + number(5) + number(8)
        let header = Array("CDF\u{1}".utf8) + number(0) + dimension + number(0) + number(0) + variable
        let bytes = header + number(header.count + 4) + [UInt8](repeating: 0, count: 8)
        try Data(bytes).write(to: URL(filePath: "\(folder)/\(name)"))
    }

    @Test("Files that name different units are refused")
    func units() throws {
        for (name, unit) in [("a.nc", "K"), ("b.nc", "K"), ("c.nc", "degC")] { try writeTemperatures(name, unit: unit) }
        func doubt(_ files: [String]) throws -> String? {
            try ArrayData(files: files.map { "\(folder)/\($0)" }, values: ["t2m"], conditions: []).doubts.first
        }
        #expect(try doubt(["a.nc", "b.nc"]) == nil)
        #expect { try doubt(["a.nc", "b.nc", "c.nc"]) } throws: {
            "\($0)".contains("c.nc, t2m cannot be used: its unit is degC, but that of \(folder)/a.nc, t2m is K")
        }
    }

    @Test("A folder with pictures or folders beside an array is no folder of arrays")
    func otherFolders() throws {
        try write("hits", [[2, 2]])
        #expect(ArrayFile.isAt(folder))
        try Data().write(to: URL(filePath: folder + "/1.png"))
        #expect(!ArrayFile.isAt(folder))
    }
}
