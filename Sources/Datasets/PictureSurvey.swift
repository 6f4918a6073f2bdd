import DMDFiles
import Foundation

/// What is in a path with pictures: a folder, tar files or a zip file. Everything that asks gets this answer.
package struct PictureSurvey: Sendable {
    package let path: String
    package let layout: PictureLayout
    /// The pictures that can be learnt; at least one. Those that a table lists may be missing.
    package private(set) var pictures: [StoredFile] = []
    /// The caption of each picture, or empty texts.
    package private(set) var captions: [String] = []
    /// The class of each picture, in `0..<classCount`.
    package private(set) var labels: [Int] = []
    package private(set) var classCount = 1
    /// The name of each class; empty if the classes are numbers.
    package private(set) var classNames: [String] = []
    /// Lines that say how many pictures are left out, and why.
    package private(set) var notes: [String] = []
    /// The files with these pictures. Some have several.
    private var fileCount = 0
    /// True if some captions are in text files, although others are in tables.
    private var hasOtherCaptions = false
    /// False if there is no `dataset.json`, or if it says that the pictures have no classes.
    private var listsClasses = false
    /// The classes that have become captions.
    private var captionedClasses: [String] = []

    /// True if a run may leave out that many broken pictures: a tenth, or a single one. If there are more, something is
    /// wrong with the data.
    package static func mayLeaveOut(_ broken: Int, of all: Int) -> Bool { 10 * broken <= max(10, all) }

    /// Says that a network may do nothing but copy that many pictures. Nil if there are enough.
    package static func noteOnCopies(of count: Int) -> String? {
        count < 100
            ? "\(count) picture\(count == 1 ? " is" : "s are") few: the networks may learn to copy them, and draw nothing new"
            : nil
    }

    package var hasCaptions: Bool { captions.contains { !$0.isEmpty } }

    /// The files in the data's folder, with their names below it.
    private typealias File = FileListing.File

    /// Lists the files at `path`, and reads the captions or classes. Opens no pictures. `wanted` is what the network
    /// reads, if there is one. `classOrder` are the names of all folders with classes in another order than the alphabet's.
    ///
    /// Throws: if there are no pictures, or if the files that describe them cannot be read.
    package init(path: String, wanted: PictureLayout.Wanted? = nil, classOrder: [String]? = nil) throws(DatasetError) {
        let listing = try FileListing(path: path)
        self.path = path
        let learnt = listing.files.filter { !$0.name.hasPrefix(PictureLayout.heldOut) }
        let (names, json) = (learnt.map(\.name), DescribingFiles.meanings(ofJSONIn: learnt))
        layout = try .decide(names, wanted: wanted, json: json, path: path)
        let root = layout.root
        let files = learnt.filter { $0.name.hasPrefix(root) }.map {
            File(name: String($0.name.dropFirst(root.count)), archive: $0.archive, content: $0.content)
        }
        let found = files.filter { FileExtension.isReadablePicture($0.name) }
        switch layout.source {
        case .captionTables(let tables):
            // A table describes the pictures in its folder. Those in other folders may have text files.
            let folders = Set(tables.map(PictureLayout.topFolder))
            func isDescribed(_ file: File) -> Bool {
                folders.contains(nil) || folders.contains(PictureLayout.topFolder(file.name))
            }
            try readTables(tables, files, keepsAll: wanted == .classes(1), isDescribed)
            let others = found.filter { !isDescribed($0) }
            let described = pictures.count
            if !others.isEmpty { try readCaptionFiles(DescribingFiles(files, .captions, json), others) }
            hasOtherCaptions = pictures.count > described
        case .captionFiles: try readCaptionFiles(DescribingFiles(files, .captions, json), found)
        case .classFiles:
            try readClassFiles(DescribingFiles(files, .classes, json), found)
            if wanted == nil { noteCaptionFiles(DescribingFiles(files, .captions, json), found) }
        case .classList(let name): try readClassList(name, files, found)
        case .folders(let folders):
            classNames = classOrder ?? folders
            sort(found, into: classNames)
            if wanted == nil { noteCaptionFiles(DescribingFiles(files, .captions, json), found) }
        case .nothing:
            for file in found { add(file.content) }
            if wanted == .classes(1) {
                noteClasses(try PictureLayout.decide(names, wanted: .classes(2), json: json, path: path))
            }
        }
        guard !pictures.isEmpty else { throw .noPictures(path: path, found: Self.text(listing.files)) }
        count(listing, files)
    }

    private mutating func add(_ picture: StoredFile, caption: String = "", label: Int = 0) {
        fileCount += 1
        for page in picture.pages {
            pictures.append(page)
            captions.append(caption)
            labels.append(label)
        }
        classCount = max(classCount, label + 1)
    }
}

// MARK: - Captions

extension PictureSurvey {
    /// Adds the pictures that tables list. `keepsAll` keeps those without a caption.
    private mutating func readTables(
        _ tables: [String], _ files: [File], keepsAll: Bool, _ isDescribed: (File) -> Bool
    ) throws(DatasetError) {
        let names = FileNames(files)
        var (listed, captionless) = (Set<Int>(), 0)
        for table in tables {
            guard let index = names[table] else { continue }
            let folder = PictureLayout.topFolder(table) ?? ""
            let content = files[index].content
            for row in try CaptionTable(TextFile.decode(content.bytes(), source: content.name), source: content.name)
                .rows
            {
                let found = names[folder + row.fileName]
                if let found { listed.insert(found) }
                guard let caption = row.caption ?? (keepsAll ? "" : nil) else {
                    captionless += 1
                    continue
                }
                // A picture that is missing counts as a broken one.
                add(
                    found.map { files[$0].content }
                        ?? StoredFile(path: "\(path)/\(layout.root)\(folder)\(row.fileName)"), caption: caption)
            }
        }
        try checkCaptions(captionless, in: tables.listed())
        note(captionless, "no caption", of: captionless + fileCount)
        let unlisted = files.indices.count {
            FileExtension.isPicture(files[$0].name) && !listed.contains($0) && isDescribed(files[$0])
        }
        note(unlisted, "not in \(tables.listed())")
    }

    /// Throws: if all pictures are without captions.
    private func checkCaptions(_ captionless: Int, in place: String) throws(DatasetError) {
        guard pictures.isEmpty && captionless > 0 else { return }
        throw .unusable(source: path, problem: "all captions in \(place) are empty; write what the pictures show")
    }

    /// Adds the pictures with a text file of the same name.
    private mutating func readCaptionFiles(_ texts: DescribingFiles, _ found: [File]) throws(DatasetError) {
        var captionless = 0
        for file in found {
            if let text = try texts.text(of: file) { add(file.content, caption: text) } else { captionless += 1 }
        }
        try checkCaptions(captionless, in: "the text files")
        note(captionless, "no caption", of: found.count)
    }

    /// Says that pictures with classes have captions, too, which other networks would learn.
    private mutating func noteCaptionFiles(_ texts: DescribingFiles, _ found: [File]) {
        let count = found.count { !texts[$0].isEmpty }
        let verb = count == 1 ? "has" : "have"
        if count > 0 {
            notes.append("\(NumberText.count(count)) \(verb) a text file, which a network with captions learns")
        }
    }
}

// MARK: - Classes

extension PictureSurvey {
    /// The classes that have pictures, in their order, as the data call them. Pictures in a single folder have its name.
    /// Empty if there are neither classes nor such a folder.
    package var usedClasses: [String] {
        switch layout.source {
        case .captionTables, .captionFiles: []
        case .nothing: layout.root.split(separator: "/").suffix(1).map(String.init)
        case .classList where !listsClasses: []
        case .classList, .classFiles, .folders: Set(labels).sorted().map(name(ofClass:))
        }
    }

    /// The same pictures for a network that reads captions. `captions` has one for each of ``usedClasses``.
    package func captioned(_ captions: [String]) -> PictureSurvey {
        let ofLabel = Dictionary(uniqueKeysWithValues: zip(Set(labels).sorted(), captions))
        var survey = self
        (survey.captions, survey.captionedClasses) = (labels.map { ofLabel[$0] ?? "" }, captions)
        (survey.labels, survey.classCount, survey.classNames) = (labels.map { _ in 0 }, 1, [])
        return survey
    }

    /// Adds the pictures that `dataset.json` lists.
    private mutating func readClassList(_ name: String, _ files: [File], _ found: [File]) throws(DatasetError) {
        guard let list = files.first(where: { $0.name == name })?.content else { return }
        let text = try TextFile.decode(list.bytes(), source: list.name)
        guard let labels = try ClassList(text, source: list.name).labels else {
            for file in found { add(file.content) }
            return
        }
        listsClasses = true
        for file in found { if let label = labels[file.name] { add(file.content, label: label) } }
        guard !pictures.isEmpty || found.isEmpty else {
            throw .unusable(source: list.name, problem: "it must have a label for every picture, but has none for any")
        }
        note(found.count - fileCount, "not in \(name)", of: found.count)
    }

    /// Adds the pictures with a file beside them that names the class.
    private mutating func readClassFiles(_ texts: DescribingFiles, _ found: [File]) throws(DatasetError) {
        let named = try found.map { file throws(DatasetError) in (file, try texts.text(of: file)) }
        let classes = NamedClasses(named.compactMap(\.1))
        classNames = classes.words
        for case (let file, let text?) in named {
            if let label = classes.numbers[text] { add(file.content, label: label) }
        }
        guard !pictures.isEmpty else {
            throw .unusable(
                source: path,
                problem: "the files beside the pictures name no class; write a number from 0 or a word into each")
        }
        note(found.count - fileCount, "no class", of: found.count)
    }

    /// Says that the network does not learn the classes that the data have.
    private mutating func noteClasses(_ layout: PictureLayout) {
        let place: String? =
            switch layout.source {
            case .classFiles: "the files beside the pictures"
            case .classList(let name): name
            case .folders(let names) where names.count > 1: "the folders \(names.listed())"
            default: nil
            }
        if let place { notes.append("data.classes is 1, so no network learns the classes of \(place)") }
    }

    /// Adds the pictures of each folder as a class.
    private mutating func sort(_ found: [File], into folders: [String]) {
        let members = Dictionary(grouping: found) { PictureLayout.topFolder($0.name) }
        for (label, folder) in folders.enumerated() {
            for file in members[folder + "/"] ?? [] { add(file.content, label: label) }
        }
        note(members[nil]?.count ?? 0, "in no folder of a class")
    }
}

// MARK: - The answer in words

extension PictureSurvey {
    /// One line: how many pictures there are, and where their captions or classes come from.
    package var summary: String {
        let place = layout.root.isEmpty ? "" : " in \(layout.root.dropLast())"
        let meaning =
            switch layout.source {
            case _ where !captionedClasses.isEmpty: "of the model's classes \(captionedClasses.listed())"
            case .captionTables(let tables):
                "with captions (\(tables.listed())\(hasOtherCaptions ? ", and text files" : ""))"
            case .captionFiles: "with captions (text files beside them)"
            case .classList(let name): "data.classes: \(classCount) (\(name))"
            case .classFiles where classNames.isEmpty: "data.classes: \(classCount) (files beside them)"
            case .folders, .classFiles: "data.classes: \(classCount) (\(classNames.listed()))"
            case .nothing: "data.classes: 1 (a single class)"
            }
        let count = NumberText.count(pictures.count)
        let origin = fileCount < pictures.count ? " from \(fileCount) file\(fileCount == 1 ? "" : "s")" : ""
        return "\(count) picture\(pictures.count == 1 ? "" : "s")\(origin)\(place), \(meaning)"
    }

    /// The name of a class, or its number.
    package func name(ofClass label: Int) -> String { classNames.isEmpty ? String(label) : classNames[label] }

    private mutating func note(_ count: Int, _ reason: String, of all: Int? = nil) {
        guard count > 0 else { return }
        let share = all.map { " of \(NumberText.count($0))" } ?? ""
        notes.append("left out \(NumberText.count(count))\(share) picture\((all ?? count) == 1 ? "" : "s"): \(reason)")
    }

    /// Counts the pictures that no layout can use.
    private mutating func count(_ listing: FileListing, _ files: [File]) {
        if case .captionTables = layout.source {
        } else {
            let endings = files.map { FileExtension.of($0.name) }.filter(FileExtension.otherPictures.contains)
            note(endings.count, "\(Self.text(endings)) cannot be read; save them as TIFF or PNG")
        }
        for folder in layout.otherFolders {
            let count = listing.files.count { $0.name.hasPrefix(folder) && FileExtension.isReadablePicture($0.name) }
            note(count, "\(folder.dropLast()) is not for training")
        }
        note(listing.besideArchives, "beside the tar files")
        if let first = listing.unreadable.first {
            notes.append(
                "left out \(listing.unreadable.count) files or folders that cannot be opened; the first: \(first)")
        }
    }

    /// `.bmp and .heic`, the most frequent first.
    private static func text(_ endings: [String]) -> String {
        let counts = Dictionary(grouping: endings) { $0 }.mapValues(\.count)
        return counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.prefix(3).map { ".\($0.key)" }
            .joined(separator: " and ")
    }

    /// What there is instead of pictures.
    private static func text(_ files: [File]) -> String {
        let endings = files.map { FileExtension.of($0.name) }.filter { !$0.isEmpty }
        return endings.isEmpty ? (files.isEmpty ? "no files" : "other files") : "\(text(endings)) files"
    }
}

/// The files with the name of a picture that say what it means.
private struct DescribingFiles {
    private struct Key: Hashable { let archive: Int, stem: String }
    private var files: [Key: [FileListing.File]] = [:]
    private let meaning: PictureMeaning

    /// JSON files count only if `json` has the meaning.
    init(_ files: [FileListing.File], _ meaning: PictureMeaning, _ json: Set<PictureMeaning>) {
        self.meaning = meaning
        for ending in meaning.endings(json: json) {
            for file in files where FileExtension.of(file.name) == ending {
                self.files[Key(archive: file.archive, stem: FileExtension.stem(of: file.name)), default: []].append(
                    file)
            }
        }
    }

    /// `1.txt` or `1.jpg.txt` for `1.jpg`, the best first.
    subscript(picture: FileListing.File) -> [FileListing.File] {
        files[Key(archive: picture.archive, stem: FileExtension.stem(of: picture.name))]
            ?? files[Key(archive: picture.archive, stem: picture.name)] ?? []
    }

    /// Nil if the files say nothing.
    func text(of picture: FileListing.File) throws(DatasetError) -> String? {
        for file in self[picture] { if let text = try meaning.read(file.content, named: file.name) { return text } }
        return nil
    }

    /// A few files show what all say.
    private static let mostTried = 20

    /// What the JSON files beside pictures say.
    static func meanings(ofJSONIn files: [FileListing.File]) -> Set<PictureMeaning> {
        let candidates = files.filter { FileExtension.of($0.name) == PictureMeaning.json }
        if candidates.isEmpty { return [] }
        let pictures = files.lazy.map(\.name).filter(FileExtension.isReadablePicture)
        let stems = Set(pictures.map(FileExtension.stem)).union(pictures)
        let tried = candidates.lazy.filter { stems.contains(FileExtension.stem(of: $0.name)) }.prefix(mostTried)
        return Set(
            tried.flatMap { file in
                PictureMeaning.allCases.filter { ((try? $0.read(file.content, named: file.name)) ?? nil) != nil }
            })
    }
}

/// Finds files by hand-written names: with `\` between folders, either Unicode normalisation, and any case where the
/// name stays unambiguous.
private struct FileNames {
    // Swift compares texts by their characters, so the form of an accent does not matter.
    private let exact: [String: Int]
    private let folded: [String: Int?]

    init(_ files: [FileListing.File]) {
        let names = files.enumerated().map { ($1.name, $0) }
        exact = Dictionary(names) { first, _ in first }
        // Nil for names that differ only in capital letters.
        folded = Dictionary(names.map { ($0.0.lowercased(), $0.1 as Int?) }) { _, _ in nil }
    }

    subscript(name: String) -> Int? {
        let name = FileListing.withSlashes(name).split(separator: "/").filter { $0 != "." }.joined(separator: "/")
        return exact[name] ?? folded[name.lowercased()] ?? nil
    }
}
