import DMDRuns
import DMDTraining
import Foundation
import Testing

@testable import DMDArrays
@testable import DMDShowers

struct ShowerResultTests {
    @Test("The figures of each set stand under its name, beside those of all arrays")
    func names() throws {
        let generator = ArrayResult.Generator(networkCalls: 1, frechetDistance: nil, certificate: nil)
        let aucs = [0.625, 0.5, 0.75]
        let result = ShowerResult(
            arrays: ArrayResult(
                teacher: generator, student: generator, frechetDistanceOfData: nil, studentAgainstTeacher: nil,
                examples: 500, seed: 1, note: ""),
            challenge: aucs.map { .init(aucOfCells: $0, aucOfFeatures: 0, fpd: nil, kpd: 0, separations: [:]) },
            strict: aucs.map { .init(features: $0, neighbours: 0, energies: []) })
        let json = try #require(JSONSerialization.jsonObject(with: Data(result.json.utf8)) as? [String: Any])
        #expect(json["examples"] as? Int == 500)
        for (key, figure) in [("calochallenge", "auc_cells"), ("strict_judges", "features")] {
            let found = (json[key] as? [String: [String: Any]])?.compactMapValues { $0[figure] as? Double }
            #expect(found == ["teacher": 0.625, "other_data": 0.5, "student": 0.75])
        }
        #expect(result.summary.table.map { $0[3] } == ["AUC, cells", "0.500", "0.625", "0.750"])
    }
}
