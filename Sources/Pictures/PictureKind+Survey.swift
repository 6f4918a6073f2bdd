import DMDConfiguration
import DMDCoordination
import DMDDatasets
import DMDDiffusion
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
            (try? $0.picture()).map { (size: PictureSize(height: $0.height, width: $0.width), channels: $0.channels) }
        }
        guard !pictures.isEmpty else {
            throw CommandFailure(.badData, "\(survey.path): no picture can be read; see dmd2 data check")
        }
        let mayBeOblong =
            !draft.run.teacher.isGiven && [nil, .grid].contains(draft.givenType)
            && draft.givenKeys.isDisjoint(with: ["data.resolution", "data.width"])
        let usual = PictureSize(usualAmong: pictures.map(\.size), mayBeOblong: mayBeOblong)
        let size = usual.fitted(to: draft.budget)
        draft.set("as the pictures are, at a size that the time allows") { run in
            (run.network.resolution, run.network.width) = (size.height, size.width == size.height ? 0 : size.width)
        }
        let saved = pictures.map(\.channels).max() ?? 3
        // Networks that somebody brings expect the channels that the files have.
        let isFree =
            !draft.run.teacher.isGiven && draft.run.distil.features.isEmpty && draft.run.data.autoencoder.isEmpty
        let channels = isFree ? channels(of: survey.pictures) ?? saved : saved
        draft.set("as the pictures are") { run in
            run.network.imageChannels = channels
            (run.network.classes, run.network.conditional) = (survey.classCount, survey.classCount > 1)
            run.network.textChannels = survey.hasCaptions ? 64 : 0
        }
        draft.set("as long as the captions are") { run in
            var tooLong = survey.captions
            for words in [16, 24, 32, 48, 64, 96, 128, 192, 256] where !tooLong.isEmpty {
                run.network.textWords = words
                tooLong = run.network.tooLong(tooLong)
            }
        }
        if size != usual, !draft.givenKeys.contains("data.resolution") {
            draft.notes.append(
                .warning(
                    "scales pictures of about \(usual) pixels (height x width) down to \(size); more minutes or cores, or "
                        + "--set data.resolution and data.width, give larger ones"))
        }
        return Survey(draft.run.network.exampleShape, count: survey.pictures.count)
    }

    /// 3 if any picture has colours, and 1 if all are grey, however they are saved. Nil if a few seconds of reading do not tell.
    private static func channels(of pictures: [StoredFile]) -> Int? {
        var (values, pixelCount) = (PictureValues(count: pictures.count), 0)
        for file in pictures.spread(atMost: 32) + pictures {
            guard let picture = try? file.picture() else { continue }
            if picture.channels > 1 { values.add(picture) }
            if values.hasColours { return 3 }
            // Opening a file costs as much as some thousand pixels.
            pixelCount += max(1 << 11, picture.width * picture.height * picture.channels)
            if pixelCount > 1 << 27 { return nil }
        }
        return 1
    }
}

/// In pixels.
struct PictureSize: Equatable, CustomStringConvertible {
    let height: Int, width: Int

    var description: String { "\(NumberText.count(height)) x \(NumberText.count(width))" }
    private var proportion: Double { Double(width) / Double(height) }
    private var shorterSide: Int { min(height, width) }
}

extension PictureSize {
    /// Proportions agree if so many of them are within this factor of their median. That of 4 : 3 and 3 : 2 is 1.125.
    private static let agreeingShare = 0.8, agreeingFactor = 1.15

    /// It has the median of the shorter sides. It is a square, unless the proportions agree.
    init(usualAmong sizes: [Self], mayBeOblong: Bool) {
        func median(_ sizes: [Self], by value: (Self) -> Double) -> Self {
            sizes.sorted { value($0) < value($1) }[sizes.count / 2]
        }
        let proportion = median(sizes, by: \.proportion).proportion
        let agreeing = sizes.filter { abs(log($0.proportion / proportion)) <= log(Self.agreeingFactor) }
        let side = median(sizes) { Double($0.shorterSide) }.shorterSide
        let agree = Double(agreeing.count) >= Self.agreeingShare * Double(sizes.count)
        self.init(shorterSide: side, proportion: mayBeOblong && agree && side > 1 ? proportion : 1)
    }

    private init(shorterSide side: Int, proportion: Double) {
        let longer = Int((Double(side) * max(proportion, 1 / proportion)).rounded())
        (height, width) = proportion < 1 ? (longer, side) : (side, longer)
    }

    /// With as many pixels as 32 x 32 in ten minutes on two cores, and twice the sides in each sixfold time. Nothing is enlarged.
    func fitted(to budget: Budget) -> Self {
        let side = 32 << (1...4).count { budget.scale >= pow(6, Double($0)) }
        let shorter = Double(side) * min(proportion, 1 / proportion).squareRoot()
        return Self(shorterSide: min(shorterSide, max(4, 4 * Int((shorter / 4).rounded()))), proportion: proportion)
    }
}
