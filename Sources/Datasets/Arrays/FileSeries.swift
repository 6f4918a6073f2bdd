import DMDFiles
import Foundation
import Glibc

extension ArrayFile {
    /// Numbers in names count as numbers: `event_2` comes before `event_10`.
    private static func sortedByNumbers(_ paths: [String]) -> [String] {
        // A run of digits is compared by its length without leading zeros first.
        let keys = paths.map { path in
            path.replacing(/0*([0-9]+)/) { "0\(Character(Unicode.Scalar(UInt8(min(255, $0.1.count)))))\($0.1)" }
        }
        return zip(keys, paths).sorted(by: <).map(\.1)
    }

    /// True for a path with `*`, `?` or `[…]` that is not itself the name of a file.
    package static func isPattern(_ path: String) -> Bool {
        path.contains(where: "*?[".contains) && !FileManager.default.fileExists(atPath: path)
    }

    /// The files that a path names: itself, those of a folder, or those that match it as in a shell.
    ///
    /// Throws: if there is none.
    package static func files(at path: String) throws(DatasetError) -> [String] {
        guard isPattern(path) || DataFile.isFolder(path) else { return [path] }
        func files(_ pattern: String) -> [String] {
            matches(of: pattern).flatMap { DataFile.isFolder($0) ? Self.files(in: $0) : [$0] }
        }
        var (found, folders) = (isPattern(path) ? files(path) : Self.files(in: path), [path])
        while found.isEmpty, !isPattern(path), folders.count <= 5 {
            folders.append("*")
            found = matches(of: NSString.path(withComponents: folders)).flatMap(Self.files(in:))
        }
        guard let first = found.min() else {
            throw .unreadable(
                path: path, reason: isPattern(path) ? "no file has such a name" : "the folder has no files of arrays")
        }
        let pattern =
            isPattern(path) && matches(of: path).contains(first)
            ? path : NSString.path(withComponents: folders + ["*.\(FileExtension.of(first))"])
        if case .foreign(let problem) = format(first, all: pattern) { throw .badArray(name: first, problem: problem) }
        guard folders.count == 1 else {
            throw .unusable(
                source: path, problem: "its arrays are in folders; name them with a pattern, such as '\(pattern)'")
        }
        return sortedByNumbers(found)
    }

    static func matches(of pattern: String) -> [String] {
        let folder = pattern.folderOfPattern
        let escaped = folder.replacing(/[*?\[\\]/) { "\\\($0.0)" } + pattern.dropFirst(folder.count)
        var found = glob_t()
        defer { globfree(&found) }
        guard glob(escaped, GLOB_NOSORT, nil, &found) == 0 else { return [] }
        return (0..<Int(found.gl_pathc)).compactMap { found.gl_pathv[$0].map { String(cString: $0) } }
    }

    /// The arrays of a folder. Tables of text count only if it has no others, since they often describe those.
    private static func files(in folder: String) -> [String] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        let named = names.filter { isNamed($0) && !FileListing.isSystemFile($0) }
        let binary = named.filter { !isNamedAsText($0) }
        return (binary.isEmpty ? named : binary).map { folder + (folder.hasSuffix("/") ? "" : "/") + $0 }
    }

    /// True for folders with files of arrays, or with such folders, and with neither pictures nor archives.
    static func areIn(_ path: String, depth: Int = 2) -> Bool {
        guard depth > 0, let stream = opendir(path) else { return false }
        defer { closedir(stream) }
        var (areFound, folderCount) = (false, 0)
        while let entry = readdir(stream) {
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { String(field: $0) }
            if name == "." || FileListing.isSystemFile(name) { continue }
            if FileExtension.isPicture(name) || ["tar", "zip", "mdb"].contains(FileExtension.of(name)) { return false }
            let isFolder =
                [Int(DT_DIR), Int(DT_LNK), Int(DT_UNKNOWN)].contains(Int(entry.pointee.d_type))
                && !isNamed(name) && DataFile.isFolder(path + "/" + name)
            if isFolder {
                folderCount += 1
                // The parts of a table lie in folders such as `year=2026/month=3`.
                let rest = name.contains("=") ? depth : depth - 1
                if folderCount <= 20, !areIn(path + "/" + name, depth: rest) { return false }
            }
            areFound = areFound || isFolder || isNamed(name)
        }
        return areFound
    }

    /// Throws: if two series of as many files are numbered differently, so that their order would pair the wrong ones.
    static func checkNumbers(of files: [String], _ others: [String]) throws(DatasetError) {
        /// The number of each file: the last one in the paths that differs between all of them.
        func numbers(_ paths: [String]) -> [Int]? {
            let all = paths.map { $0.matches(of: /[0-9]+/).map { Int($0.0) ?? 0 } }
            guard all.allSatisfy({ $0.count == all[0].count }) else { return nil }
            return all[0].indices.reversed().lazy.map { place in all.map { $0[place] } }.first {
                Set($0).count == $0.count
            }
        }
        guard files.count == others.count, files.count > 1, let own = numbers(files), let theirs = numbers(others),
            let odd = own.indices.first(where: { own[$0] &- theirs[$0] != own[0] &- theirs[0] })
        else { return }
        throw .unusable(
            source: others[odd],
            problem:
                "by their order it would belong to \(files[odd]), which has another number; look for a missing file")
    }
}
