import DMDFiles
import Foundation

/// Who may read a file. What is made from data gets no more readers than they have.
package enum Readers: Comparable, Codable, Sendable {
    case owner
    /// The group of a shared folder, whose setgid bit gives all new files that group.
    case group
    case everybody

    /// The readers of all these files and folders, for what is written at `output`. Missing ones do not count, and nor do the
    /// folders above them that protect the output too.
    package init(of inputs: [String], at output: String) {
        let place = URL(filePath: NearestFolder(to: output).path).resolvingSymlinksInPath().path
        let folder = Self.status(of: DurableFolder.isFolder(place) ? place : place.parentFolder)
        let group = folder.flatMap { $0.st_mode & S_ISGID != 0 ? $0.st_gid : nil }
        func readers(_ path: String, needing right: mode_t) -> Self {
            guard let file = Self.status(of: path) else { return .everybody }
            if file.st_mode & (right << 3) == 0 { return .owner }
            return file.st_mode & right != 0 ? .everybody : file.st_gid == group ? .group : .owner
        }
        self = .everybody
        for input in inputs where self > .owner && !input.isEmpty && Self.status(of: input) != nil {
            let path = URL(filePath: input).resolvingSymlinksInPath().path
            let above = sequence(first: path.parentFolder, next: \.parentFolder)
                .prefix { $0 != "/" && !(place + "/").hasPrefix($0 + "/") }
            self = above.map { readers($0, needing: S_IXOTH) }.reduce(min(self, readers(path, needing: S_IROTH)), min)
            let contents = DurableFolder.isFolder(path) ? FileManager.default.enumerator(atPath: path) : nil
            while self > .owner, let name = contents?.nextObject() as? String {
                self = min(self, readers("\(path)/\(name)", needing: S_IROTH))
            }
        }
    }

    /// The permissions that files must not have.
    var deniedMode: mode_t {
        switch self {
        case .owner: S_IRWXG | S_IRWXO
        case .group: S_IRWXO
        case .everybody: 0
        }
    }

    /// From now on, this process and its children make no file that others can read.
    package func limitNewFiles() { umask(umask(0o077) | deniedMode) }

    /// Takes the permissions of all others from a file or folder, if this user may.
    func limit(_ path: String) {
        guard let mode = Self.status(of: path)?.st_mode, mode & deniedMode != 0 else { return }
        chmod(path, mode & 0o7777 & ~deniedMode)
    }

    private static func status(of path: String) -> stat? {
        var status = stat()
        return stat(path, &status) == 0 ? status : nil
    }
}

extension RunFolderLayout {
    /// The readers of the run, for what is made from it and written at `output`.
    package func readers(at output: String) -> Readers { Readers(of: [configuration], at: output) }
}

extension ConfigurationFile {
    /// The values of the keys that may name data or weights.
    package var namedInputs: [String] {
        var (copy, paths) = (self, [String]())
        for key in Self.schema where !RunSettings.schema.contains(where: { $0.section == key.section }) {
            key.replacePaths?(&copy) { path in
                paths.append(path)
                return path
            }
        }
        return paths
    }
}
