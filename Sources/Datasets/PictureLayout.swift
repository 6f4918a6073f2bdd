/// What the files of a data set mean. The names of the files alone decide it.
///
/// Networks learn pictures with captions, or with classes. Some folders have both, such as `cats/1.jpg` beside
/// `cats/1.txt`. Then it depends on the network.
package struct PictureLayout: Sendable, Equatable {
    /// What a network reads.
    package enum Wanted: Sendable, Equatable {
        case captions
        case classes(Int)
    }

    /// Where captions or classes come from.
    package enum Source: Sendable, Equatable {
        /// Files like `metadata.jsonl`. Each describes the pictures in its folder.
        case captionTables([String])
        /// A text file of the same name beside each picture.
        case captionFiles
        /// The file `dataset.json` of EDM and StyleGAN.
        case classList(String)
        /// A file with the class beside each picture, as WebDataset has them.
        case classFiles
        /// A folder for each class.
        case folders([String])
        /// There are neither captions nor classes.
        case nothing
    }

    package let source: Source
    /// The folder in which the data are, such as `train/`; empty for the path itself.
    package let root: String
    /// The folders that hold no data for training, such as `test/`.
    package let otherFolders: [String]

    /// The folder with pictures that a run keeps for its evaluation.
    static let heldOut = "held-out/"

    /// Common names for the parts of a data set.
    private static let trainingParts: Set<String> = ["train/", "training/"]
    private static let otherParts: Set<String> = [
        "test/", "testing/", "val/", "valid/", "validation/", "dev/", "eval/", "evaluation/",
    ]

    private init(_ source: Source, root: String = "", otherFolders: [String] = []) {
        (self.source, self.root, self.otherFolders) = (source, root, otherFolders)
    }

    /// `names` are paths below that of the data, without those of ``heldOut``. Nil for `wanted` means that no network
    /// is known yet. `json` is what the JSON files beside pictures say.
    ///
    /// Throws: `unusable` if the data are divided into parts, but none is for training. `path` names the data there.
    package static func decide(
        _ names: [String], wanted: Wanted?, json: Set<PictureMeaning> = [], path: String
    ) throws(DatasetError) -> PictureLayout {
        let top = Set(names.filter { !$0.utf8.contains(UInt8(ascii: "/")) })
        let pictures = names.filter(FileExtension.isReadablePicture)
        let topCount = pictures.count(where: top.contains)
        // `dog` comes before `dog house`, but `dog house/` before `dog/`.
        let folders = Set(pictures.compactMap(topFolder)).sorted { $0.dropLast() < $1.dropLast() }
        let hasClassList = top.contains(ClassList.fileName)
        // Only a network with several classes can do without the captions.
        // The JSON file of a picture in a folder of a class often has a label for something else.
        let classed = Self.described(pictures, by: names, .classes, folders.count > 1 ? [] : json)
        let wantsClasses =
            if case .classes(2...) = wanted { hasClassList || folders.count > 1 || classed > 0 } else { false }

        if !wantsClasses, let table = CaptionTable.name(among: top) { return PictureLayout(.captionTables([table])) }
        if hasClassList && wanted != .classes(1) { return PictureLayout(.classList(ClassList.fileName)) }
        if topCount == 0, let folder = try onlyFolder(folders, path: path) {
            // A folder around everything has no meaning.
            let inner = try decide(
                names.filter { $0.hasPrefix(folder) }.map { String($0.dropFirst(folder.count)) }, wanted: wanted,
                json: json, path: path + "/" + folder.dropLast())
            return PictureLayout(
                inner.source, root: folder + inner.root,
                otherFolders: folders.filter { $0 != folder } + inner.otherFolders.map { folder + $0 })
        }
        if wanted == .classes(1) { return PictureLayout(.nothing) }
        if classed > 0 && (wantsClasses || wanted == nil && 2 * classed >= pictures.count) {
            return PictureLayout(.classFiles)
        }
        if !wantsClasses {
            let below = names.filter { CaptionTable.isNamed($0) && $0.split(separator: "/").count == 2 }
            let tables = Dictionary(grouping: below, by: topFolder).values.compactMap(CaptionTable.name).sorted()
            if topCount == 0 && !tables.isEmpty { return PictureLayout(.captionTables(tables)) }
            let captioned = Self.described(pictures, by: names, .captions, json)
            // Without a network, a few notes in folders of classes are no captions.
            let isMost = folders.count < 2 || 2 * captioned >= pictures.count
            if captioned > 0 && (wanted == .captions || isMost) { return PictureLayout(.captionFiles) }
        }
        if classed > 0 { return PictureLayout(.classFiles) }
        // A folder such as `masks` among many pictures is no class.
        let classes = topCount <= pictures.count - topCount ? folders.map { String($0.dropLast()) } : []
        return PictureLayout(classes.isEmpty ? .nothing : .folders(classes))
    }

    /// The number of pictures with a file beside them that says what they mean.
    private static func described(
        _ pictures: [String], by names: [String], _ meaning: PictureMeaning, _ json: Set<PictureMeaning>
    ) -> Int {
        let endings = meaning.endings(json: json)
        let stems = Set(names.filter { endings.contains(FileExtension.of($0)) }.map(FileExtension.stem))
        return stems.isEmpty ? 0 : pictures.count { stems.contains(FileExtension.stem(of: $0)) || stems.contains($0) }
    }

    /// `cats/` for `cats/small/1.png`; nil for a file that is in no folder.
    static func topFolder(_ name: String) -> String? {
        name.utf8.firstIndex(of: UInt8(ascii: "/")).map { String(name[...$0]) }
    }

    /// The folder that holds all data, or all that are for training.
    private static func onlyFolder(_ folders: [String], path: String) throws(DatasetError) -> String? {
        if folders.count == 1 { return folders[0] }
        let others = folders.filter { otherParts.contains($0.lowercased()) }
        if let training = folders.first(where: { trainingParts.contains($0.lowercased()) }), !others.isEmpty {
            return training
        }
        guard folders.count == others.count, let first = others.first else { return nil }
        throw .unusable(
            source: path,
            problem:
                "it has \(others.joined(separator: " and ")), but no folder train/; name the one to learn, such as "
                + "\(path)/\(first.dropLast())")
    }
}
