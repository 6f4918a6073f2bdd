import DMDArrays
import DMDCoordination
import DMDDatasets
import DMDFiles
import DMDRuns
import DMDTransforms

extension ShowerKind {
    /// The cells of the data, if Geant4's example Par04 can have the same ones: equal layers of equal cells. Nil if not, or
    /// if the networks know more about a shower than its energy. The data do not say how deep a layer is.
    package func par04Mesh(depthMillimetres: Double?) throws -> Par04Mesh? {
        guard givenNumberCount == 1, let layers = try openCalorimeter()?.layers,
            let first = layers.first
        else { return nil }
        let widths = zip(first.radii.dropFirst(), first.radii).map { $0 - $1 }
        guard first.radii[0] == 0, layers.allSatisfy({ $0.angles == first.angles && $0.radii == first.radii }),
            // Radii in files are rounded.
            widths.allSatisfy({ abs($0 - widths[0]) < 1e-3 * widths[0] })
        else { return nil }
        return Par04Mesh(
            layers: layers.count, angles: first.angles, radii: widths.count,
            widthMillimetres: (first.radii.last ?? 0) / Double(widths.count), depthMillimetres: depthMillimetres)
    }

    /// Par04 gives a student MeV. Returns an energy of the data in this unit, and a doubt if they seem to have another.
    ///
    /// Throws: if the cells cannot have the unit of the energy, or if the run has taken their axes for others.
    package func checkForPar04(_ mesh: Par04Mesh) throws -> (megaelectronvolts: Double, doubt: String?) {
        let (transform, usual) = (try self.transform() ?? savedTransform(), 10_000.0)
        let grid = [mesh.layers, mesh.angles, mesh.radii]
        if transform.sizes.count == 3, transform.sizes != grid, transform.sizes.sorted() == grid.sorted(),
            transform.cellPlaces == nil
        {
            throw CommandFailure(
                .badData,
                "--for par04: this run has learnt its showers' axes in another order than layer, angle, radius; begin a new run"
            )
        }
        guard let range = transform.conditionLimits[0].range, let prepared = try? preparedExamples() else {
            return (usual, nil)
        }
        let showers = try prepared.decoded(
            (0..<prepared.count).spread(atMost: 100))
        let share = Self.visibleShare(of: showers)
        let fact =
            "the data have \(transform.conditionLimits[0].text), and cells with \(NumberText.figure(share)) times that"
        guard share <= Self.plausibleShares.upperBound else {
            throw CommandFailure(
                .badData, "--for par04: \(fact); the example needs both in MeV, so convert them and train again")
        }
        // Its own showers have 1 GeV to 1 TeV.
        let isPlausible = Self.plausibleShares.contains(share) && range.lowerBound >= 100 && range.upperBound <= 1e7
        return (
            range.contains(usual) ? usual : showers.map { $0.conditions[0] }.sorted()[showers.count / 2],
            isPlausible ? nil : "\(fact); Par04 reads both as MeV, so check their unit"
        )
    }
}
