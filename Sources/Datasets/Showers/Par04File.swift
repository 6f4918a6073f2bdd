import DMDFiles

/// A training file of Geant4's example Par04, such as `SiW_angle_90.h5`. It has an array `[showers, radius, angle, layer]` for each
/// energy, named by the energy in GeV.
///
/// It is read as if it had the CaloChallenge's arrays `showers` and `incident_energies`, in MeV, and the `angle` of its name.
struct Par04File {
    private static let values = "showers"

    static let convention = ArrayContents.Convention(values: values, hasReversedAxes: true) { files, conditions in
        Set(files.map(angle(ofFile:))).count > 1 && !conditions.contains("angle")
            ? "the files have particles of several angles; add angle to data.conditions, or name one file" : nil
    }

    private let path: String
    /// By ascending energy.
    private let parts: [(megaelectronvolts: Double, showers: NumberArray)]
    private let angle: Double?

    /// `arrays` are the names of all in the file. Nil if it has another form.
    init?(path: String, arrays: [String]) {
        var parts: [(Double, NumberArray)] = []
        for name in arrays {
            guard let energy = Double(name), energy > 0, energy.isFinite,
                let array = try? HDF5Array.open(path, array: name).numbers, array.sizes.count == 4,
                array.hdf5?.holdsTexts == false,
                array.sizes.dropFirst() == (parts.first?.1 ?? array).sizes.dropFirst()
            else { return nil }
            parts.append((1000 * energy, array))
        }
        guard !parts.isEmpty else { return nil }
        (self.path, self.parts) = (path, parts.sorted { $0.0 < $1.0 })
        angle = Self.angle(ofFile: path)
    }

    /// The particles' angle in degrees, if the name of a file has one.
    static func angle(ofFile path: String) -> Double? {
        path.split(separator: "/").last?.firstMatch(of: /[aA]ngle_?(\d+)/).flatMap { Double($0.1) }
    }

    var names: [String] { [Self.values, "incident_energies"] + (angle == nil ? [] : ["angle"]) }

    /// Nil if there is no such array.
    func array(_ name: String) -> NumberArray? {
        let showers = parts.map(\.showers)
        func constants(_ numbers: [Double]) -> NumberArray {
            NumberArray(constants: numbers, kind: .float64, counts: showers.map(\.count), names: showers.map(\.name))
        }
        return switch name {
        case Self.values:
            NumberArray(
                name: ArrayFile.name(of: name, in: path), counts: showers.map(\.count),
                sizes: Array(showers[0].sizes.dropFirst()), kind: showers[0].kind, firstDimension: .counts,
                read: { part, range throws(DatasetError) in try showers[part].examples(range) },
                place: { showers[$0].place(of: $1) })
        case "incident_energies": constants(parts.map(\.megaelectronvolts))
        case "angle": angle.map { angle in constants(parts.map { _ in angle }) }
        default: nil
        }
    }
}
