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
    private let parts: [(megaelectronvolts: Double, showers: HDF5Array)]
    private let angle: Double?

    /// `arrays` are the names of all in the file. Nil if it has another form.
    init?(path: String, arrays: [String]) {
        var parts: [(Double, HDF5Array)] = []
        for name in arrays {
            guard let energy = Double(name), energy > 0, energy.isFinite,
                let array = try? HDF5Array(path: path, array: name), array.sizes.count == 4, !array.holdsTexts,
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
    func array(_ name: String) -> (any NumberArray)? {
        let counts = parts.map(\.showers.count)
        func constants(_ numbers: [Double]) -> any NumberArray {
            SingleNumbers(numbers: numbers, kind: .float64, counts: counts, names: parts.map(\.showers.name))
        }
        return switch name {
        case Self.values: Showers(name: ArrayFile.name(of: name, in: path), parts: parts.map(\.showers))
        case "incident_energies": constants(parts.map(\.megaelectronvolts))
        case "angle": angle.map { angle in constants(parts.map { _ in angle }) }
        default: nil
        }
    }

    private struct Showers: NumberArray {
        let name: String
        let parts: [HDF5Array]

        let firstDimension = FirstDimension.counts
        var kind: NumberKind { parts[0].kind }
        var sizes: [Int] { [parts.reduce(0) { $0 + $1.count }] + parts[0].sizes.dropFirst() }
        private var ranges: [Range<Int>] { parts.map(\.count).consecutiveRanges }

        func examples(_ range: Range<Int>) throws(DatasetError) -> [Double] {
            var numbers: [Double] = []
            for (part, own) in zip(parts, ranges) where own.overlaps(range) {
                let shared = range.clamped(to: own)
                numbers += try part.examples(shared.lowerBound - own.lowerBound..<shared.upperBound - own.lowerBound)
            }
            return numbers
        }

        func place(of example: Int) -> String {
            zip(parts, ranges).first { $1.contains(example) }.map { $0.place(of: example - $1.lowerBound) } ?? name
        }
    }
}
