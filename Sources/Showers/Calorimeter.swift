package import DMDDatasets
import Foundation
import FoundationXML

/// A calorimeter: layers one behind the other, each divided into cells by radius and angle.
///
/// The cells of a shower lie in the order of the CaloChallenge: layer by layer, then angle by angle, and the radius
/// runs fastest.
package struct Calorimeter: Sendable, Equatable {
    /// A layer that has cells.
    package struct Layer: Sendable, Equatable {
        package let number: Int
        /// The radii that divide it, ascending, in millimetres.
        package let radii: [Double]
        /// The equal parts into which the full angle is divided.
        package let angles: Int

        package var cellCount: Int { angles * (radii.count - 1) }

        package init(number: Int, radii: [Double], angles: Int) {
            (self.number, self.radii, self.angles) = (number, radii, angles)
        }
    }

    package let layers: [Layer]

    package init(layers: [Layer]) { self.layers = layers }

    package var cellCount: Int { layers.reduce(0) { $0 + $1.cellCount } }

    /// The numbers of layers, angles and rings; nil if the layers differ in them.
    package var grid: [Int]? {
        let grids = Set(layers.map { [layers.count, $0.angles, $0.radii.count - 1] })
        return grids.count == 1 ? grids.first : nil
    }

    /// The 368 cells in which the CaloChallenge's first data set has its photons.
    package static let photons = Calorimeter(layers: [
        Layer(number: 0, radii: [0, 5, 10, 30, 50, 100, 200, 400, 600], angles: 1),
        Layer(number: 1, radii: [0, 2, 4, 6, 8, 10, 12, 15, 20, 30, 40, 50, 70, 90, 120, 150, 200], angles: 10),
        Layer(
            number: 2, radii: [0, 2, 5, 10, 15, 20, 25, 30, 40, 50, 60, 80, 100, 130, 160, 200, 250, 300, 350, 400],
            angles: 10),
        Layer(number: 3, radii: [0, 50, 100, 200, 400, 600], angles: 1),
        Layer(number: 12, radii: [0, 100, 200, 400, 1000, 2000], angles: 1),
    ])

    /// The 45 x 16 x 9 cells in which the CaloChallenge's second data set has its electrons.
    package static let electrons = Calorimeter(
        layers: (0..<45).map { number in
            Layer(number: number, radii: [0, 4.65, 9.3, 13.95, 18.6, 23.25, 27.9, 32.55, 37.2, 41.85], angles: 16)
        })

    /// The 45 x 50 x 18 cells of Geant4's example Par04, and of the CaloChallenge's third data set.
    package static let par04 = Calorimeter(
        layers: (0..<45).map { Layer(number: $0, radii: (0...18).map { 2.325 * Double($0) }, angles: 50) })

    /// The detectors that a configuration can name without a file.
    package static let builtIn = ["photons": photons, "electrons": electrons, "par04": par04]

    /// The energy in MeV below which the CaloChallenge's evaluation empties a cell; nil for other detectors than its four.
    package var challengeThreshold: Float? { [368: 1, 533: 1, 6480: 0.01515, 40500: 0.01515][cellCount] }
}

extension Calorimeter {
    /// Reads one of the CaloChallenge's files that describe a detector, such as `binning_dataset_1_photons.xml`.
    ///
    /// Throws: if the file cannot be read, has no layers with cells, or describes one of them wrongly.
    package init(path: String) throws(DatasetError) {
        let parser = XMLParser(data: Data(try DataFile.bytes(path: path)))
        let reader = LayerReader()
        parser.delegate = reader
        guard parser.parse(), !reader.layers.isEmpty || reader.problem != nil else { throw .noLayers(path: path) }
        if let problem = reader.problem { throw .unusable(source: path, problem: problem) }
        layers = reader.layers
    }
}

/// Collects the elements `<Layer id="1" r_edges="0,2,4" n_bin_alpha="10"/>`. Layers with a single radius have no cells.
private final class LayerReader: NSObject, XMLParserDelegate {
    private(set) var layers: [Calorimeter.Layer] = []
    /// What is wrong with the first faulty layer.
    private(set) var problem: String?

    func parser(
        _ parser: XMLParser, didStartElement element: String, namespaceURI: String?, qualifiedName: String?,
        attributes: [String: String]
    ) {
        guard element == "Layer", problem == nil else { return }
        let edges = (attributes["r_edges"] ?? "").split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }
        guard edges.count > 1 else { return }
        let id = attributes["id"] ?? ""
        guard let number = Int(id) else {
            problem = "a layer with the edges \(edges.joined(separator: ",")) has no whole number as id"
            return
        }
        let radii = edges.compactMap { Double($0) }
        guard radii.count == edges.count, zip(radii, radii.dropFirst()).allSatisfy({ $0 < $1 }) else {
            problem = "layer \(id): r_edges \(edges.joined(separator: ",")) must be numbers that rise"
            return
        }
        guard let angles = attributes["n_bin_alpha"].flatMap({ Int($0) }), angles > 0 else {
            problem = "layer \(id): n_bin_alpha must be the number of its angles, at least 1"
            return
        }
        layers.append(.init(number: number, radii: radii, angles: angles))
    }
}
