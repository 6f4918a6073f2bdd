import DMDCoordination
import DMDDatasets
import DMDFiles
import DMDModels
package import DMDRules
import DMDRuns
import DMDTraining
import Glibc

// What `--minutes` finds out about pictures.
extension PictureKind {
    package static func survey(_ draft: inout Draft) throws -> Survey {
        guard case .file(let path) = draft.run.data.source else {
            return Survey(draft.run.network.exampleShape, count: try DigitsRecords.embedded().count)
        }
        guard DataFormat(at: path) == .pictures else { throw CommandFailure(noRulesFor: path) }
        let survey = try PictureSurvey(path: path)
        let pictures = survey.pictures.spread(atMost: 32).compactMap {
            (try? $0.picture()).map { (side: min($0.height, $0.width), channels: $0.channels) }
        }
        guard !pictures.isEmpty else {
            throw CommandFailure(.badData, "\(survey.path): no picture can be read; see dmd2 data check")
        }
        let side = pictures.map(\.side).sorted()[pictures.count / 2]
        draft.set("as the pictures are, at a size that the time allows") { [budget = draft.budget] run in
            run.network.resolution = pictureSide(ofPicturesWith: side, budget)
            run.network.imageChannels = pictures.map(\.channels).max() ?? 3
            (run.network.classes, run.network.conditional) = (survey.classCount, survey.classCount > 1)
            run.network.textChannels = survey.hasCaptions ? 64 : 0
        }
        let network = draft.run.network
        if side > network.resolution, !draft.givenKeys.contains("data.resolution") {
            draft.notes.append(
                "scales pictures of about \(NumberText.count(side)) pixels a side down to \(network.resolution); more minutes "
                    + "or cores, or --set data.resolution, give larger ones")
        }
        return Survey(network.exampleShape, count: survey.pictures.count)
    }

    /// The side to which pictures are scaled. Twice the side takes eight times the time. None is enlarged.
    private static func pictureSide(ofPicturesWith shortestSide: Int, _ budget: Budget) -> Int {
        let doublings = min(4, max(0, Int(log2(max(1, budget.scale)) / 3)))
        return min(shortestSide, 32 << doublings)
    }
}
