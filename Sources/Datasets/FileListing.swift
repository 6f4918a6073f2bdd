import DMDFiles
import Foundation

/// The files in a folder and its subfolders, or in tar and zip files. None is opened but the tar and zip files.
struct FileListing: Sendable {
    struct File: Sendable {
        /// The path below that of the data, with `/` between folders.
        let name: String
        /// Tells apart files of the same name in several tar files.
        var archive = 0
        let content: StoredFile
    }

    /// Those of folders in the order of their names, others in the order of the archive.
    private(set) var files: [File] = []
    /// The number of pictures beside tar files that are not among the `files`.
    private(set) var besideArchives = 0
    /// Folders without read permission, and files whose names are not UTF-8, as old archives leave them.
    private(set) var unreadable: [String] = []

    /// The files that belong to the data at `path`.
    ///
    /// If a folder has tar files, the data are in them, as long as no file beside them describes pictures. Leaves out
    /// files that computers make for themselves.
    ///
    /// Throws: `unreadable` if there is nothing at the path, and the errors of ``TarMember`` and ``ZipArchive``.
    init(path: String) throws(DatasetError) {
        switch FileExtension.of(path) {
        case _ where DataFile.isFolder(path):
            try addFiles(below: path)
            try openArchives()
        case "zip":
            files = try ZipArchive.members(at: path).map {
                File(name: Self.withSlashes($0.name), content: StoredFile(path: path, zip: $0))
            }
        case let ending where FileExtension.tiff.contains(ending):
            files = [File(name: URL(filePath: path).lastPathComponent, content: StoredFile(path: path))]
        default: files = try Self.members(ofTar: path, archive: 0, in: "")
        }
        files.removeAll { $0.name.split(separator: "/").contains(where: Self.isSystemFile) }
    }

    /// True for files and folders that computers make for themselves, such as `.thumbnails`, and `._1.jpg` on a Mac.
    static func isSystemFile(_ name: some StringProtocol) -> Bool {
        name.hasPrefix(".") && name != "." || systemFolders.contains(String(name))
    }

    /// Those of macOS, Windows, Linux, Python, and of the network drives of Synology and QNAP.
    private static let systemFolders: Set<String> = [
        "__MACOSX", "$RECYCLE.BIN", "RECYCLER", "System Volume Information", "lost+found", "__pycache__", "@eaDir",
        "#recycle", "#snapshot", "@Recycle", "@Recently-Snapshot",
    ]

    /// Programs on Windows write `\` between folders into archives and tables.
    static func withSlashes(_ name: String) -> String { name.replacing("\\", with: "/") }

    private static func members(ofTar path: String, archive: Int, in folder: String) throws(DatasetError) -> [File] {
        try TarMember.all(in: OpenFile(path: path)).map { member in
            // `tar -cf pictures.tar .` writes `./1.jpg`.
            let name = withSlashes(member.name)
            return File(
                name: folder + (name.hasPrefix("./") ? String(name.dropFirst(2)) : name), archive: archive,
                content: StoredFile(path: path, tar: member))
        }
    }

    /// Replaces the tar files of a folder by their members. Only the topmost tar files count.
    private mutating func openArchives() throws(DatasetError) {
        func depth(_ file: File) -> Int { file.name.utf8.count { $0 == UInt8(ascii: "/") } }
        let archives = files.filter { FileExtension.of($0.name) == "tar" }
        guard let top = archives.map(depth).min() else { return }
        let others = files.filter {
            FileExtension.isReadablePicture($0.name) && !$0.name.hasPrefix(PictureLayout.heldOut)
        }
        let isDescribed = files.contains { file in
            depth(file) == 0 && (file.name == ClassList.fileName || CaptionTable.isNamed(file.name))
        }
        if isDescribed || top > 0 && !others.isEmpty { return }
        var members: [File] = []
        for (number, archive) in archives.enumerated() where depth(archive) == top {
            let folder = archive.name.utf8.lastIndex(of: UInt8(ascii: "/")).map { archive.name[...$0] } ?? ""
            members += try Self.members(ofTar: archive.content.path, archive: number, in: String(folder))
        }
        (files, besideArchives) = (members, others.count)
    }

    /// The files in a folder and all below it. Follows links.
    private mutating func addFiles(below path: String) throws(DatasetError) {
        /// `prefix` is the folder's path below that of the data. `places` are its real path, and those of the folders
        /// with the links that led to it.
        func add(_ folder: String, _ prefix: String, _ places: [String]) throws(DatasetError) {
            guard let stream = opendir(folder) else {
                if prefix.isEmpty { throw .unreadable(path: folder, reason: systemErrorText()) }
                unreadable.append(folder)
                return
            }
            defer { closedir(stream) }
            while let entry = readdir(stream) {
                let bytes = withUnsafeBytes(of: &entry.pointee.d_name) { Array($0.prefix { $0 != 0 }) }
                guard let name = String(validating: bytes, as: UTF8.self) else {
                    unreadable.append(folder + "/" + String(decoding: bytes, as: UTF8.self))
                    continue
                }
                if name == "." || Self.isSystemFile(name) { continue }
                let (kind, file) = (Int(entry.pointee.d_type), folder + "/" + name)
                if kind == Int(DT_DIR) {
                    try add(file, prefix + name + "/", places.dropLast() + [(places.last ?? "") + "/" + name])
                } else if kind == Int(DT_REG) || !DataFile.isFolder(file) {
                    files.append(File(name: Self.withSlashes(prefix + name), content: StoredFile(path: file)))
                } else {
                    // A link to a folder that it is in would never end.
                    let target = URL(filePath: file).resolvingSymlinksInPath().path
                    if places.contains(where: { ($0 + "/").hasPrefix(target + "/") }) { continue }
                    try add(file, prefix + name + "/", places + [target])
                }
            }
        }
        try add(path, "", [URL(filePath: path).resolvingSymlinksInPath().path])
        files.sort { $0.name < $1.name }
    }
}

/// A file on disk, or a member of a tar or zip file. It is read on demand.
package struct StoredFile: Sendable, Equatable {
    /// The path of the file, or of the tar or zip file.
    package let path: String
    /// At most one is not nil.
    var tar: TarMember?, zip: ZipMember?
    /// Which picture it is of a file with several.
    var page: PageOfFile?

    /// The name of the file in errors.
    package var name: String {
        path + (memberName.map { ", \($0)" } ?? "") + (page.map { ", page \($0.number)" } ?? "")
    }

    /// The name in a tar or zip file.
    var memberName: String? { tar?.name ?? zip?.name }

    /// The content of the file.
    package func bytes() throws(DatasetError) -> [UInt8] {
        if let tar { return try OpenFile(path: path).bytes(tar.content) }
        guard let zip else { return try FileContent(path: path).allBytes() }
        var bytes: [UInt8] = []
        try zip.read { bytes += $0 }
        return bytes
    }

    /// Where any part of the content can be read.
    func place() throws(DatasetError) -> (file: OpenFile, range: Range<Int>) {
        if let zip { return try zip.place() }
        let file = try OpenFile(path: path)
        return (file, tar?.content ?? 0..<file.byteCount)
    }
}
