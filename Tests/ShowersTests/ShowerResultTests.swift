import DMDEvaluation
import Foundation
import Testing

@testable import DMDShowers

struct ShowerResultTests {
    @Test("The figures of each set stand under its name, beside those of all arrays")
    func names() throws {
        let aucs = [0.75, 0.625, 0.5]
        var result = EvaluationResult()
        result.fields["examples"] = 500
        result.add(
            aucs.map { .init(aucOfCells: $0, aucOfFeatures: 0, fpd: nil, kpd: 0, separations: [:]) },
            aucs.map { .init(features: $0, neighbours: 0, energies: []) })
        let json = try #require(JSONSerialization.jsonObject(with: Data(result.json.utf8)) as? [String: Any])
        #expect(json["examples"] as? Int == 500)
        for (key, figure) in [("calochallenge", "auc_cells"), ("strict_judges", "features")] {
            let found = (json[key] as? [String: [String: Any]])?.compactMapValues { $0[figure] as? Double }
            #expect(found == ["teacher": 0.625, "other_data": 0.5, "student": 0.75])
        }
        #expect(result.table.map { $0[1] } == ["AUC, cells", "0.500", "0.625", "0.750"])
    }
}
