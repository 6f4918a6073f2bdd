import DMDDatasets
import DMDFiles
import Foundation
import Testing

/// Maps in NetCDF files: their variables, coordinates and masks.
struct MapFileTests {
    /// Python's `netCDF4` wrote both: `heat` and `salt` at 3 times, 2 latitudes and 3 longitudes, of which two places are masked.
    private static let fixtures = ["sea3.nc", "sea4.nc"].map {
        Bundle.module.bundleURL.appending(path: "Fixtures/" + $0).path
    }

    @Test("Variables on the same dimensions are chosen together, and coordinates are no data", arguments: fixtures)
    func choice(path: String) throws {
        let choice = try #require(try ArrayFile.largestArrays(at: path, conditions: []))
        #expect(choice.names == ["heat", "salt"] && choice.others == ["season"])
    }

    @Test("Arrays that only have equal sizes are not")
    func equalSizes() throws {
        let folder = try DataFolder()
        let columns = ["train", "test"].map { TableFile.Column(Field(name: $0, sizes: [2, 2])) { _ in [1, 2, 3, 4] } }
        try TableFile(columns, count: 1).write(to: folder.path + "/both.h5")
        let error = #expect(throws: DatasetError.self) {
            try ArrayFile.largestArrays(at: folder.path + "/both.h5", conditions: [])
        }
        #expect(error?.description.contains("--set 'data.values=") == true)
    }

    @Test("Places that are missing in all examples are read as one number", arguments: fixtures)
    func mask(path: String) throws {
        let data = try ArrayData(path: path, values: ["heat"], conditions: [])
        #expect(data.valueFields[0].mask == [1..<3])
        #expect(try data.rows([2])[0].values == [292, 284, 284, 295, 296, 297])
        #expect(data.doubts == ["heat: 2 of its 6 places are masked, as they will be in samples"])
    }

    @Test(
        "A mask that changes is refused, with the place",
        arguments: [
            ([0, 1, 2, 3], "[0, 1]"),
            ([0, .nan, .nan, 3], "[1, 0]"),
        ] as [([Double], String)])
    func changingMask(second: [Double], place: String) throws {
        let folder = try DataFolder()
        let (path, usual) = (folder.path + "/maps.nc", [0, Double.nan, 2, 3])
        try TableFile([.init(Field(name: "ice", sizes: [2, 2])) { _ in usual + second + usual }], count: 3).write(
            to: path)
        let error = #expect(throws: DatasetError.self) {
            try ArrayData(path: path, values: [], conditions: []).rows(0..<3)
        }
        #expect(
            error?.description.contains(
                "example 1 (counted from 0) cannot be used: it lacks other places than other examples do, first at "
                    + place) == true)
    }

    @Test("A NetCDF file of samples has the dimensions, coordinates, units and types of the data", arguments: fixtures)
    func writing(path: String) throws {
        let folder = try DataFolder()
        let data = try ArrayData(path: path, values: ["heat", "salt"], conditions: ["season"])
        let columns = zip(data.valueFields + data.conditionFields, data.values + data.conditions).map { field, array in
            TableFile.Column(field) { (try? array.examples($0)) ?? [] }
        }
        let made = folder.path + "/made.nc"
        try TableFile(columns, count: data.count, legends: data.legends).write(to: made)
        let again = try ArrayData(path: made, values: ["heat", "salt"], conditions: ["season"])
        #expect(
            try again.rows(0..<3).map { $0.values + $0.conditions }
                == data.rows(0..<3).map { $0.values + $0.conditions })
        #expect(again.legends == data.legends && again.values.map(\.unit) == ["K", "g/kg"])
        #expect((again.values + again.conditions).map(\.kind) == [.float32, .float32, .int32])
        let longitudes = try ArrayFile.open(made, array: "lon")
        #expect(try longitudes.examples(0..<3) == [0, 120, 240] && longitudes.unit == "degrees_east")
    }
}
