import DMDDatasets
import DMDFiles
import DMDPipelines
import DMDPublished
import DMDTraining

// A published model of classes reads the number of a class as its caption. So the classes of data become such captions.
extension ModelClasses {
    /// The pictures at a path. If they have captions that all name classes, these count. Otherwise their classes do.
    ///
    /// Throws: `DataMismatch` if they have neither, or a class that the model lacks.
    func survey(of path: String) throws -> PictureSurvey {
        let survey = try PictureSurvey(path: path, wanted: .captions)
        if survey.hasCaptions {
            guard Set(survey.captions).contains(where: { (try? number(of: $0)) == nil }),
                let classed = try? PictureSurvey(path: path, wanted: .classes(count)),
                let numbers = try? numbers(of: classed)
            else { return survey }
            return classed.captioned(numbers.map(String.init))
        }
        return survey.captioned(try numbers(of: survey).map(String.init))
    }

    /// The model's number for each class of the data.
    private func numbers(of survey: PictureSurvey) throws(DataMismatch) -> [Int] {
        let names = survey.usedClasses
        guard !names.isEmpty else {
            throw DataMismatch(
                found: survey.summary, wanted: "a class of the model for each picture",
                cure: "put the pictures into folders with the number of their class, from 0 to \(count - 1)")
        }
        func isOfWordNet(_ name: String) -> Bool { name.wholeMatch(of: /n\d{8}/) != nil }
        // ImageNet numbers its classes in the order of their ids. A part of them does not tell which places it has.
        if names.count == count, names.allSatisfy(isOfWordNet) { return Array(names.indices) }
        return try names.map { name throws(DataMismatch) in
            do throws(ModelFolderError) { return try number(of: name) } catch {
                throw DataMismatch(
                    found: survey.summary, wanted: "classes of the model",
                    cure: isOfWordNet(name)
                        ? "WordNet's ids count only if all \(count) are there; give each folder the number of its "
                            + "class, such as 0 for n01440764" : "\(error)")
            }
        }
    }
}

/// Images with the numbers of their classes as captions.
struct ClassCaptions: ExampleSource {
    private let source: any ExampleSource
    let captions: [String]

    init(_ source: any ExampleSource) { (self.source, captions) = (source, source.labels.map(String.init)) }

    var shape: ExampleShape { source.shape }
    var count: Int { source.count }
    var memoryByteCount: Int { source.memoryByteCount + MemoryLayout<String>.stride * count }

    func examples(_ indices: [Int]) throws(DatasetError) -> LabelledExamples {
        LabelledExamples(
            pixels: try source.examples(indices).pixels, labels: indices.map { _ in 0 },
            captions: indices.map { captions[$0] }, shape: shape, classCount: classCount)
    }
}
