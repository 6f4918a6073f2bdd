import DMDFiles
package import DMDTransforms

/// The cells of Geant4's example Par04: equal cylinders, one behind the other.
///
/// The example's model type `VAE` passes one input: noise, the particle's energy divided by the largest, its angle, and
/// two numbers for the detector. It expects the share of the energy in each cell. The layer runs fastest, then the
/// angle.
package struct Par04Mesh: Sendable, Equatable {
    package let layers: Int, angles: Int, radii: Int
    /// The width of a cell along the radius.
    package let widthMillimetres: Double
    /// The size of a cell along the particle's path.
    package let depthMillimetres: Double

    /// Creates a mesh. By default, its layers fill the example's detector.
    package init(
        layers: Int, angles: Int, radii: Int, widthMillimetres: Double, depthMillimetres: Double? = nil
    ) {
        (self.layers, self.angles, self.radii) = (layers, angles, radii)
        self.widthMillimetres = widthMillimetres
        self.depthMillimetres = depthMillimetres ?? Self.detectorMillimetres / Double(layers)
    }

    /// What `setSizeConditionVector` is in the example's macros.
    private static let conditionCount = 4
    /// In MeV, `fMaxEnergy` of the example.
    private static let largestEnergy: Float = 1_024_000
    /// The detector in the example's macros: 90 times 1.4 mm of tungsten and 0.3 mm of silicon.
    private static let detectorMillimetres = 153.0

    package var form: StudentGraph.SingleInput { (Self.conditionCount, Self.largestEnergy, places) }

    /// Where the data have the example's cells. In the data, the radius runs fastest, then the angle.
    private var places: [Int] {
        (0..<radii * angles * layers).map { cell in
            let (radius, angle, layer) = (cell / layers / angles, cell / layers % angles, cell % layers)
            return (layer * angles + angle) * radii + radius
        }
    }

    /// A macro with which the example draws 100 showers with a student.
    ///
    /// The example has two meshes: one for the model, and one that reads the deposits. Both must be that of the student.
    /// `setInferenceLibrary` opens the model, so it comes after its path.
    package func macro(model path: String, noiseCount: Int, megaelectronvolts: Double) -> String {
        func cells(_ command: String) -> String {
            """
            /Par04/\(command)/setSizeOfRhoCells \(Self.text(widthMillimetres)) mm
            /Par04/\(command)/setSizeOfZCells \(Self.text(depthMillimetres)) mm
            /Par04/\(command)/setNbOfRhoCells \(radii)
            /Par04/\(command)/setNbOfPhiCells \(angles)
            /Par04/\(command)/setNbOfZCells \(layers)
            """
        }
        return """
            # The detector
            /Par04/detector/setDetectorInnerRadius 80 cm
            /Par04/detector/setDetectorLength 2 m
            /Par04/detector/setNbOfLayers 90
            /Par04/detector/setAbsorber 0 G4_W 1.4 mm true
            /Par04/detector/setAbsorber 1 G4_Si 0.3 mm true
            /Par04/parallel/setNbOfSlices 320
            /Par04/parallel/setNbOfRows 100
            # The cells that read the deposits. The data do not say how deep they are: see --layer-depth.
            \(cells("mesh"))
            /run/initialize

            # The student, and its cells
            /Par04/inference/setModelPathName \(path)
            /Par04/inference/setModelType VAE
            /Par04/inference/setSizeLatentVector \(noiseCount)
            /Par04/inference/setSizeConditionVector \(Self.conditionCount)
            \(cells("inference"))
            /Par04/inference/setInferenceLibrary ONNX

            # The particles
            /gun/energy \(NumberText.round(megaelectronvolts / 1000)) GeV
            /gun/position 0 0 0
            /gun/direction 0 1 0
            /analysis/setFileName student.root
            /param/ActivateModel defineMesh
            /param/ActivateModel inferenceModel
            /run/beamOn 100
            """
    }

    /// A length without the rounding errors of a difference.
    private static func text(_ millimetres: Double) -> String { "\((millimetres * 1e4).rounded() / 1e4)" }
}
