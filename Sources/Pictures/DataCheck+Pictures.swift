package import DMDDatasets
import DMDFiles
package import DMDTraining

extension DataCheck {
    /// Says what the data's path holds, and what is left out. `notes` are more things to know.
    package static func survey(_ survey: PictureSurvey, notes: [String]) -> Finding {
        let notes = survey.notes + notes
        return Finding(
            notes.isEmpty ? .ok : .warning, "data.source", survey.summary,
            advice: notes.isEmpty ? nil : notes.joined(separator: "; "))
    }

    /// Says which values the pictures have. The first of the `notes` is their range, and others are things to know.
    static func values(_ notes: [String]) -> Finding? {
        guard let range = notes.first else { return nil }
        let advice = notes.dropFirst().joined(separator: "; ")
        return Finding(advice.isEmpty ? .ok : .warning, "values", range, advice: advice.isEmpty ? nil : advice)
    }

    /// The largest number of pictures to try before a run encodes all.
    static let mostPicturesTried = 64

    /// Tries to read some pictures, spread evenly over the data, and returns the errors.
    private static func tryPictures(_ source: any ExampleSource) -> (tried: Int, broken: [DatasetError]) {
        let tried = (0..<source.count).spread(atMost: mostPicturesTried)
        var broken: [DatasetError] = []
        for index in tried {
            do throws(DatasetError) {
                if let pictures = source as? StoredPictures {
                    _ = try pictures.picture(index)
                } else {
                    _ = try source.examples([index])
                }
            } catch {
                broken.append(error)
            }
        }
        return (tried.count, broken)
    }

    /// True if a run would stop, because more than a tenth of all pictures are broken. If only some were tried, the share of
    /// all may be smaller, so this asks for a fifth of them.
    private static func areMany(_ broken: Int, tried: Int, of count: Int) -> Bool {
        !PictureSurvey.mayLeaveOut(tried < count ? broken / 2 : broken, of: tried)
    }

    /// Tries some pictures, and throws if a run would stop while it encodes them all. See ``pictures(_:)``.
    package static func checkPictures(_ source: any ExampleSource) throws(DatasetError) {
        let (tried, broken) = tryPictures(source)
        if let other = broken.first(where: { !$0.isOfPicture }) { throw other }
        if let first = broken.first, areMany(broken.count, tried: tried, of: source.count) {
            throw .badPictures(count: broken.count, tried: tried, first: "\(first)")
        }
    }

    /// Tries to read some pictures, spread evenly over the data. A run leaves out a few that are broken or missing. It
    /// stops if a disk fails, or if more than a tenth of all pictures are broken.
    package static func pictures(_ source: any ExampleSource) -> Finding {
        let (tried, broken) = tryPictures(source)
        let measured =
            "\(broken.count) of \(tried) tried pictures are broken; there are \(NumberText.count(source.count)) in all"
        guard let first = broken.first else { return Finding(.ok, "pictures", measured) }
        return Finding(
            broken.allSatisfy(\.isOfPicture) && !areMany(broken.count, tried: tried, of: source.count)
                ? .warning : .failed, "pictures", measured, advice: "\(first)")
    }
}

extension DatasetError {
    /// True if the error only concerns a single picture.
    fileprivate var isOfPicture: Bool { if case .badPicture = self { true } else { false } }
}
