import ArgumentParser
import DMDConfiguration
import DMDCoordination
import DMDExport
import DMDFiles
import DMDJobs
import DMDLibrary
import DMDRuns
import DMDShowers
import DMDTraining

/// Asks for an ONNX model in the form that another program wants.
struct HostProgramOptions: ParsableArguments {
    enum Program: String, ExpressibleByArgument, CaseIterable { case par04 }

    @Option(name: .customLong("for"), help: "Write the ONNX model for another program: par04, an example of Geant4.")
    var program: Program?

    @Option(
        help: ArgumentHelp(
            "For par04: the depth of a layer. Default: the layers fill the example's detector of 153 mm.",
            valueName: "millimetres"))
    var layerDepth: Double?

    func validate() throws {
        guard let layerDepth else { return }
        guard program == .par04, layerDepth > 0, layerDepth.isFinite else {
            throw ValidationError("--layer-depth is a number of millimetres above 0, and goes with --for par04 only")
        }
    }
}

extension CheckpointExportCommand {
    /// Writes a student of showers for Geant4's example Par04, and prints a macro for it.
    func writeForHost(_ export: WeightsExport, _ configuration: RunConfiguration) throws {
        guard output.hasSuffix(".onnx"), example == nil else {
            throw CommandFailure(.usage, "--for par04 writes an ONNX model; use --output NAME.onnx, without --example")
        }
        let student = try student(export, configuration)
        guard let kind = configuration.kind as? ShowerKind,
            let mesh = try kind.par04Mesh(depthMillimetres: host.layerDepth)
        else {
            throw CommandFailure(
                .usage,
                "--for par04: the example has one condition, the energy, and equal layers of equal cells from radius 0, as "
                    + "in the configuration electrons; for other data, leave --for out")
        }
        let (energy, doubt) = try kind.checkForPar04(mesh)
        try AtomicFile.write(student.onnxFile(about: [configuration.origin(of: export)], for: mesh.form), to: output)
        print("# \(output): student for Geant4's example Par04, \(export.values.name) weights")
        if let ranges = ranges(export).map({ "\($0), as MeV; Par04 does not keep to this range by itself" }) {
            print("# \(ranges)")
            StandardError.write(Note(doubt ?? ranges, isRoutine: doubt == nil))
        }
        print(
            mesh.macro(
                model: output, noiseCount: student.sigmas.count * student.noiseCount,
                megaelectronvolts: energy))
    }
}
