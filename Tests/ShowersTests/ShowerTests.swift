import DMDDatasets
import DMDShowers
import Foundation
import Testing

struct ShowerTests {
    private let showers = SimulatedShowers(count: 1500, seed: 7)
    private let electrons = SimulatedShowers(.electrons, count: 60, seed: 7)

    private func readBinning(_ layers: [String]) throws -> Calorimeter {
        let path = FileManager.default.temporaryDirectory.path + "/binning-\(UUID().uuidString).xml"
        try (#"<Bins><Bin pid="22">"# + layers.joined() + "</Bin></Bins>")
            .write(toFile: path, atomically: true, encoding: .utf8)
        return try Calorimeter(path: path)
    }

    @Test("The built-in detector has the 368 cells of the CaloChallenge's photons, and its binning file gives the same")
    func cells() throws {
        #expect(Calorimeter.photons.layers.map(\.cellCount) == [8, 160, 190, 5, 5])
        let layers = Calorimeter.photons.layers.map { layer in
            let radii = layer.radii.map { String(Int($0)) }.joined(separator: ", ")
            return #"<Layer id="\#(layer.number)" r_edges="\#(radii)" n_bin_alpha="\#(layer.angles)"/>"#
        }
        #expect(try readBinning(layers + [#"<Layer id="5" r_edges="0" n_bin_alpha="1"/>"#]) == .photons)
    }

    @Test(
        "A layer that is described wrongly is named",
        arguments: [
            (#"id="2" r_edges="0,5,1O" n_bin_alpha="1""#, "layer 2: r_edges 0,5,1O must be numbers that rise"),
            (#"id="2" r_edges="0,5,3" n_bin_alpha="1""#, "layer 2: r_edges 0,5,3 must be numbers that rise"),
            (#"id="2" r_edges="0,5""#, "layer 2: n_bin_alpha must be the number of its angles"),
            (#"r_edges="0,5" n_bin_alpha="1""#, "a layer with the edges 0,5 has no whole number as id"),
        ])
    func faultyLayer(attributes: String, problem: String) {
        let error = #expect(throws: DatasetError.self) { try readBinning(["<Layer \(attributes)/>"]) }
        #expect(error?.description.contains(problem) == true, "\(error?.description ?? "")")
    }

    /// The numbers are those of the challenge's `binning_dataset_2.xml`.
    @Test("The detector for electrons has the 45 x 16 x 9 cells of the CaloChallenge's second data set")
    func electronCells() throws {
        let layers = (0..<45).map { number in
            #"<Layer id="\#(number)" r_edges="0,4.65,9.3,13.95,18.6,23.25,27.9,32.55,37.2,41.85" n_bin_alpha="16" />"#
        }
        #expect(try readBinning(layers) == .electrons)
        #expect(Calorimeter.electrons.cellCount == 6480 && electrons.showers.sizes == [60, 6480])
    }

    @Test("Electrons have energies from 1 GeV to 1 TeV, evenly spread over the magnitudes, and depend on the seed only")
    func electronEnergies() throws {
        let energies = try SimulatedShowers(.electrons, count: 3000, seed: 7).incidentEnergies.examples(0..<3000).map {
            Float($0)
        }
        #expect(energies.allSatisfy { (1000...1_000_000).contains($0) } && Set(energies).count > 2900)
        for magnitude in [Float(1e3), 1e4, 1e5] {
            let count = energies.count { $0 >= magnitude && $0 < 10 * magnitude }
            #expect((900...1100).contains(count), "\(count) from \(magnitude) MeV")
        }
        let cells = try electrons.showers.examples(3..<5).map { Float($0) }
        #expect(try SimulatedShowers(.electrons, count: 10, seed: 7).showers.examples(3..<5).map { Float($0) } == cells)
        #expect(try SimulatedShowers(.electrons, count: 10, seed: 8).showers.examples(3..<5).map { Float($0) } != cells)
    }

    @Test("Electron showers are sparse, and the radius runs fastest, then the angle, then the layer")
    func electronShowers() throws {
        let cells = try electrons.showers.examples(0..<60).map { Float($0) }
        #expect(cells.allSatisfy { $0 == 0 || $0 >= 0.01515 })
        #expect((0.1...0.6).contains(Double(cells.count { $0 > 0 }) / Double(cells.count)))
        var rings = [Float](repeating: 0, count: 9)
        var angles = [Float](repeating: 0, count: 16)
        var layers = [Float](repeating: 0, count: 45)
        for (place, energy) in cells.enumerated() {
            rings[place % 9] += energy
            angles[place / 9 % 16] += energy
            layers[place / 144 % 45] += energy
        }
        let total = rings.reduce(0, +)
        // Most energy is near the path, all angles get the same, and the maximum is at 10 to 20 radiation lengths.
        #expect(rings[0] > total / 2 && zip(rings, rings.dropFirst()).allSatisfy { $0 > $1 })
        #expect(angles.allSatisfy { abs($0 * 16 / total - 1) < 0.05 })
        #expect((10...20).contains(layers.firstIndex(of: layers.max() ?? 0) ?? 0))
    }

    @Test("A detector sees most of a photon's energy, and the relative fluctuation falls with the energy")
    func response() throws {
        let energies = try showers.incidentEnergies.examples(0..<showers.count).map { Float($0) }
        let cells = try showers.showers.examples(0..<showers.count).map { Float($0) }
        let width = showers.calorimeter.cellCount
        func responses(_ energy: Float) -> [Double] {
            energies.indices.filter { energies[$0] == energy }.map { index in
                cells[index * width..<(index + 1) * width].reduce(0) { $0 + Double($1) } / Double(energy)
            }
        }
        func moments(_ values: [Double]) -> (mean: Double, deviation: Double) {
            let mean = values.reduce(0, +) / Double(values.count)
            return (mean, (values.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Double(values.count)).squareRoot())
        }
        let (low, high) = (moments(responses(512)), moments(responses(1_048_576)))
        #expect((0.5...1).contains(low.mean) && (0.8...1).contains(high.mean))
        #expect(low.deviation > 3 * high.deviation)
    }

    @Test("Observables of a shower with two cells follow from its geometry")
    func observables() throws {
        let calorimeter = Calorimeter(layers: [
            .init(number: 0, radii: [0, 10], angles: 1), .init(number: 3, radii: [0, 100, 300], angles: 2),
        ])
        let observables = ShowerObservables(calorimeter)
        // The angles are -90 and 90 degrees, so all of it lies along phi: 1/4 at -50 mm and 3/4 at +200 mm.
        let values = observables.values(cells: [10, 20, 0, 0, 60], incidentEnergy: 100)
        let expected: [String: Float] = [
            "visible share of the energy": 0.9, "log10 of the energy in layer 0 (MeV)": 1,
            "log10 of the energy in layer 3 (MeV)": log10(80),
            "centre in eta, layer 3 (mm)": 0, "centre in phi, layer 3 (mm)": 137.5, "width in eta, layer 3 (mm)": 0,
            "width in phi, layer 3 (mm)": 108.2532,
        ]
        #expect(observables.names.count == expected.count)
        for (name, value) in zip(observables.names, values) {
            #expect(abs(value - (expected[name] ?? .nan)) < 1e-4, "\(name): \(value)")
        }
    }
}
