import DMDConfiguration
package import DMDDatasets
package import DMDFiles
import DMDModels
import DMDPictures
import DMDTraining

/// What a file or folder holds, for people who want to train on it.
package struct DataSurvey {
    /// Lines of text.
    package let findings: [String]
    /// The caption or class of each picture, as it was read.
    package let meanings: [String]
    /// The pictures that cannot be read, each with the reason.
    package let broken: [String]
    /// Some of the pictures, a row for each class; nil if there are none.
    package let sheet: Raster?

    private static let columns = 10, mostRows = 20, cell = 64

    /// Reads all pictures, or all arrays. `progress` gets the number of pictures read so far.
    ///
    /// Throws: if there is no data at the path.
    package init(path: String, progress: (_ done: Int, _ all: Int) -> Void) throws(DatasetError) {
        switch DataFormat(at: path) {
        case .arrays: try self.init(arraysIn: ArrayFile.files(at: path))
        case .lmdb: try self.init(lmdbAt: path)
        case .pictures: try self.init(PictureSurvey(path: path), progress: progress)
        case .prompts:
            let prompts = try PromptList.captions(path: path)
            self.init(
                findings: ["\(NumberText.count(prompts.count)) prompts without pictures"]
                    + Self.noteOnLength(of: prompts),
                meanings: prompts)
        case .records:
            let digits = try DigitsRecords.read(path: path)
            self.init(findings: ["\(NumberText.count(digits.count)) images, data.classes: \(digits.classCount)"])
        }
    }

    init(findings: [String], meanings: [String] = [], broken: [String] = [], sheet: Raster? = nil) {
        (self.findings, self.meanings, self.broken, self.sheet) = (findings, meanings, broken, sheet)
    }

    private init(lmdbAt path: String) throws(DatasetError) {
        let images = try ByteImages(lmdb: path, resolution: Self.cell, classes: nil)
        let members = Dictionary(grouping: images.labels.indices) { images.labels[$0] }
        let rows = min(images.classCount, Self.mostRows)
        let shown = try images.examples((0..<rows).flatMap { (members[$0] ?? []).prefix(Self.columns) })
        self.init(
            findings: ["\(NumberText.count(images.count)) pictures, data.classes: \(images.classCount)"],
            sheet: ImageGrid(columns: Self.columns).draw(
                shown.pixels, labels: shown.labels, rows: rows, height: Self.cell, width: Self.cell,
                channels: images.channels))
    }

    /// Reads all pictures of a survey.
    private init(_ survey: PictureSurvey, progress: (_ done: Int, _ all: Int) -> Void) {
        // This looks at all captions, so it is asked once.
        let hasCaptions = survey.hasCaptions
        let rows = hasCaptions ? survey.pictures.indices.map { $0 / Self.columns } : survey.labels
        var (broken, shown): ([String], [(picture: StoredFile, row: Int)]) = ([], [])
        var (counts, sizes): ([Int: Int], Set<[Int]>) = ([:], [])
        var values = PictureValues(count: survey.pictures.count)
        for (index, file) in survey.pictures.enumerated() {
            do throws(DatasetError) {
                let picture = try file.picture()
                sizes.insert([picture.height, picture.width])
                values.add(picture)
                let place = counts[rows[index], default: 0]
                counts[rows[index]] = place + 1
                if place < Self.columns && rows[index] < Self.mostRows { shown.append((file, rows[index])) }
            } catch {
                var problem = "\(error)"
                if case .badPicture(let path, let reason) = error { problem = "\(path): \(reason)" }
                broken.append(problem)
                values.addBroken()
            }
            progress(index + 1, survey.pictures.count)
        }
        // Only now it is known what is white. So the few pictures that are shown are read again.
        let levels = values.levels
        let cells = shown.compactMap { shown in
            (try? shown.picture.picture()).map {
                (
                    CentreCrop.scaled($0, to: ExampleShape(pictureSide: Self.cell, channels: 3), levels: levels),
                    shown.row
                )
            }
        }
        let heights = sizes.map { $0[0] }, widths = sizes.map { $0[1] }
        func range(_ lengths: [Int]) -> String {
            let (least, most) = (lengths.min() ?? 0, lengths.max() ?? 0)
            return least == most ? "\(most)" : "\(least) to \(most)"
        }
        let size =
            sizes.isEmpty
            ? "none can be read"
            : "width \(range(widths)), height \(range(heights)) pixels"
        self.init(
            findings: [survey.summary] + survey.notes
                + [PictureSurvey.noteOnCopies(of: survey.pictures.count)].compactMap(\.self)
                + Self.noteOnLength(of: survey.captions) + [size] + values.notes(levels, channels: 3),
            meanings: survey.pictures.indices.map { index in
                let meaning = hasCaptions ? survey.captions[index] : survey.name(ofClass: survey.labels[index])
                return survey.pictures[index].name.onOneLine + "\t" + meaning.onOneLine
            },
            broken: broken,
            sheet: cells.isEmpty
                ? nil
                : ImageGrid(columns: Self.columns).draw(
                    cells.flatMap(\.0), labels: cells.map(\.1), rows: (cells.map(\.1).max() ?? 0) + 1,
                    height: Self.cell, width: Self.cell, channels: 3))
    }

    /// Says which captions are too long for a network with the default settings.
    private static func noteOnLength(of captions: [String]) -> [String] {
        var configuration = RunConfiguration(name: "")
        configuration.network.textChannels = 32
        return (try? configuration.noteOnLength(of: captions)).map { [$0] } ?? []
    }
}
