/// The format of the data at a path, found from its name, from whether it is a folder, and from the first bytes of
/// arrays.
package enum DataFormat: Sendable, Equatable {
    /// Arrays or a table: see ``ArrayFile``.
    case arrays
    /// A folder of ``ByteImages`` in LMDB.
    case lmdb
    /// A folder, a tar or a zip file with pictures, or a TIFF file with several: see ``PictureSurvey``.
    case pictures
    /// A ``PromptList``.
    case prompts
    /// An IDX file of ``ByteImages``, or ``DigitsRecords``.
    case records

    package init(at path: String) {
        if ArrayFile.isAt(path) {
            self = .arrays
        } else if DataFile.isFolder(path) {
            self = ByteImages.isLMDB(path) ? .lmdb : .pictures
        } else {
            switch FileExtension.of(path) {
            case "tar", "zip": self = .pictures
            case let ending where FileExtension.tiff.contains(ending): self = .pictures
            case "txt": self = .prompts
            default: self = .records
            }
        }
    }
}
