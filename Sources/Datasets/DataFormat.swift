/// The format of the data at a path, found from its name, from whether it is a folder, and from the first bytes of
/// arrays.
package enum DataFormat: Sendable, Equatable {
    /// Arrays or a table: see ``ArrayFile``.
    case arrays
    /// A folder of ``LMDBImages``.
    case lmdb
    /// A folder, a tar or a zip file with pictures, or a TIFF file with several: see ``PictureSurvey``.
    case pictures
    /// A ``PromptList``.
    case prompts
    /// A file in the format of ``IDXImages`` or ``DigitsRecords``.
    case records

    package init(at path: String) {
        if ArrayFile.isAt(path) {
            self = .arrays
        } else if DataFile.isFolder(path) {
            self = LMDBImages.isAt(path) ? .lmdb : .pictures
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
