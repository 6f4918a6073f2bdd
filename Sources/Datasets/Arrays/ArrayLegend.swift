/// What a file says about an array beside its numbers: its unit, and in NetCDF its dimensions and their coordinates.
package struct ArrayLegend: Sendable, Equatable, Codable {
    struct Axis: Sendable, Equatable, Codable {
        let name: String
        /// Nil if the file has none.
        var coordinates: [Double]?
        var unit: String?
    }

    package let unit: String?
    /// The axes of an example; empty if the file does not name them.
    let axes: [Axis]

    /// `sizes` are those of an example, whose axes are the last ones of the array.
    init(of array: String, in path: String, unit: String?, sizes: [Int]) {
        let names = ArrayFile.dimensions(of: array, in: path)
        self.unit = unit
        axes = zip(names.count < sizes.count ? [] : names.suffix(sizes.count), sizes).map { name, size in
            guard let own = try? ArrayFile.openFile(path, array: name), own.sizes == [size], own.words == nil,
                let coordinates = try? own.examples(0..<size), coordinates.allSatisfy(\.isFinite)
            else { return Axis(name: name) }
            return Axis(name: name, coordinates: coordinates, unit: own.unit)
        }
    }
}

extension ArrayFile {
    /// The names of an array's dimensions, which are also those of their coordinates. Empty if the file does not name all.
    static func dimensions(of array: String, in path: String) -> [String] {
        switch expectedFormat(path) {
        case .netCDF3: (try? NetCDF3File(path: path).dimensions(of: array)) ?? []
        case .hdf5: (try? HDF5Array.open(path, array: array).dimensionNames) ?? []
        case .npy, .npz, .text, .foreign: []
        }
    }
}
