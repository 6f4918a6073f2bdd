/// The extension of a file's name, in lower case.
enum FileExtension {
    /// Those of the formats that `PictureFile` reads. The signature says which format it is.
    static let readablePictures: Set<String> = tiff.union([
        "avif", "bmp", "dib", "heic", "heif", "hif", "jfi", "jfif", "jif", "jpe", "jpeg", "jpg", "pjp", "pjpeg", "png",
        "webp",
    ])

    /// Files that can have several pictures.
    static let tiff: Set<String> = ["btf", "tf8", "tif", "tiff"]

    /// Other pictures. The survey counts them as left out.
    static let otherPictures: Set<String> = [
        "apng", "arw", "cr2", "cr3", "czi", "dcm", "dng", "exr", "fit", "fits", "fts", "gif", "ico", "j2k", "jp2",
        "jxl", "lif", "lsm", "nd2", "nef", "oib", "oir", "orf", "pbm", "pgm", "ppm", "psd", "raf", "raw", "rw2", "stk",
        "svg", "svs", "tga", "vsi",
    ]

    static func isReadablePicture(_ name: String) -> Bool { readablePictures.contains(of(name)) }

    static func isPicture(_ name: String) -> Bool { isReadablePicture(name) || otherPictures.contains(of(name)) }

    /// Empty if there is none.
    static func of(_ name: String) -> String {
        lastDot(in: name).map { name[name.index(after: $0)...].lowercased() } ?? ""
    }

    /// A path without its extension.
    static func stem(of name: String) -> String { lastDot(in: name).map { String(name[..<$0]) } ?? name }

    private static func lastDot(in name: String) -> String.Index? {
        let fileStart = name.utf8.lastIndex(of: UInt8(ascii: "/")).map(name.utf8.index(after:)) ?? name.startIndex
        guard let dot = name.utf8.lastIndex(of: UInt8(ascii: ".")), dot > fileStart else { return nil }
        return dot
    }

    /// The extension without `.gz`.
    static func ofText(_ path: String) -> String {
        of(of(path) == "gz" ? stem(of: path) : path)
    }
}
