import DMDFiles
import Foundation

/// The verdicts on the finished students that a run has kept.
package struct EarlierVerdicts {
    let students: [(folder: String, verdict: Verdict)]

    /// Compares the present student with them; nil if there are none.
    package func section(beside present: Verdict) -> EvaluationResult.Section? {
        guard !students.isEmpty else { return nil }
        let better = students.filter { present.isWorse(than: $0.verdict) }
            .min {
                $0.verdict.isSaturated && $1.verdict.isSaturated
                    ? $0.verdict.distance < $1.verdict.distance : $0.verdict.auc < $1.verdict.auc
            }
        let answer =
            if let folder = better?.folder {
                "The student is judged worse than an earlier one. To use that, give its folder to dmd2 sample or an export: \(folder.pathForShell)"
            } else if students.allSatisfy({ $0.verdict.isWorse(than: present) }) {
                "The student is judged better than it was."
            } else if let blindSpot = students.compactMap({ present.blindSpot(beside: $0.verdict) }).first {
                "The student may be as good as the best earlier one: \(blindSpot)."
            } else {
                "The student is as good as the best earlier one, as far as this test can tell."
            }
        let rows = [("now", present)] + students.map { (URL(filePath: $0.folder).lastPathComponent, $0.verdict) }
        return .init(
            title: "Has the longer training helped?", sentences: [answer],
            table: [["", "AUC", "distance", "coverage"]]
                + rows.map { [$0] + [$1.auc, $1.distance, $1.coverage].map(NumberText.share) },
            warnings: better == nil ? [] : [answer])
    }
}

extension EarlierVerdicts {
    private struct Evaluation: Decodable {
        struct Verdicts: Decodable { let student: Verdict }
        let verdict: Verdicts
    }

    /// Reads the `evaluation.json` of each folder. A student that was never judged is left out.
    package init(reading runs: [(folder: String, evaluation: String)]) {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        students = runs.compactMap { kept in
            FileManager.default.contents(atPath: kept.evaluation)
                .flatMap { try? decoder.decode(Evaluation.self, from: $0) }.map { (kept.folder, $0.verdict.student) }
        }
    }
}
