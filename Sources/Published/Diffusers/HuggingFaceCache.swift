import DMDFiles
import Foundation

/// The folder in which `hf download` and the Python libraries keep models. Nothing is downloaded here.
///
/// A model `OWNER/NAME` lies in `models--OWNER--NAME/snapshots/COMMIT`. The files in `refs` beside `snapshots` have the
/// commit of each branch.
package struct HuggingFaceCache {
    /// Where `huggingface_hub` has it.
    let path: String
    private let home: String

    private static let prefix = "models--"

    package init(environment: [String: String] = ProcessInfo.processInfo.environment) {
        let given = environment.filter { !$0.value.isEmpty }
        home = given["HOME"] ?? NSHomeDirectory()
        let libraries = given["HF_HOME"] ?? (given["XDG_CACHE_HOME"] ?? "~/.cache") + "/huggingface"
        let hub = given["HF_HUB_CACHE"] ?? given["HUGGINGFACE_HUB_CACHE"] ?? libraries + "/hub"
        let expanded = Self.expandingTilde(hub, home: home).replacing(/\$(?:(\w+)|\{([^}]*)\})/) { variable in
            environment[String(variable.1 ?? variable.2 ?? "")] ?? String(variable.0)
        }
        path = expanded.hasPrefix("/") ? expanded : FileManager.default.currentDirectoryPath + "/" + expanded
    }

    /// No shell does this in a configuration, or after `KEY=`.
    private static func expandingTilde(_ path: String, home: String) -> String {
        guard path.hasPrefix("~") else { return path }
        let user = path.dropFirst().prefix { $0 != "/" }
        let folder = user.isEmpty ? home : NSHomeDirectoryForUser(String(user))
        return folder.map { $0 + path.dropFirst(1 + user.count) } ?? path
    }

    /// The path of what people give as a model. `OWNER/NAME`, `OWNER/NAME@REVISION` and a folder `models--…` lead to a
    /// snapshot. Every other text is a path, and so is a name that a file or folder has.
    ///
    /// Throws: for a name that is not in the cache, unless it looks like the path of a missing file.
    package func place(of given: String) throws(ModelFolderError) -> String {
        let files = FileManager.default
        let place = files.fileExists(atPath: given) ? given : Self.expandingTilde(given, home: home)
        if files.fileExists(atPath: place) {
            let model = URL(filePath: place).lastPathComponent == "snapshots" ? place.parentFolder : place
            let isModel = DurableFolder.isFolder(model + "/snapshots") && Self.name(at: model) != nil
            return isModel ? try snapshot(of: model, revision: nil) ?? place : place
        }
        guard let name = given.wholeMatch(of: /(\w[\w.\-]*)\/(\w[\w.\-]*)(?:@(\w[\w.\/\-]*))?/) else { return place }
        let revision = name.3.map(String.init)
        if let found = try snapshot(of: "\(path)/\(Self.prefix)\(name.1)--\(name.2)", revision: revision) {
            return found
        }
        let isOfFile = [".safetensors", ".yaml", ".yml"].contains(where: given.hasSuffix)
        if isOfFile || name.1 == "runs" || DurableFolder.isFolder(String(name.1)) { return place }
        throw .notInCache(name: "\(name.1)/\(name.2)", revision: revision, cache: path)
    }

    /// That of a branch, a tag or the beginning of a commit. Without a revision it is that of the main branch or, since a
    /// download at a fixed commit has no branch, the only one.
    private func snapshot(of model: String, revision: String?) throws(ModelFolderError) -> String? {
        let folder = model + (model.hasSuffix("/") ? "snapshots" : "/snapshots")
        let all = ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).filter { !$0.hasPrefix(".") }
        let commit = (try? String(contentsOfFile: "\(model)/refs/\(revision ?? "main")", encoding: .utf8))?
            .trimmingCharacters(in: .whitespacesAndNewlines)
        if let commit, all.contains(commit) { return "\(folder)/\(commit)" }
        let found = all.filter { $0.hasPrefix(revision ?? "") }
        guard found.count < 2 else {
            throw .otherForm(
                path: folder,
                cure: "has several versions, and none is the main branch; name the folder of one: "
                    + found.sorted().joined(separator: ", "))
        }
        return found.first.map { "\(folder)/\($0)" }
    }

    /// `OWNER/NAME` of the model that a path in any such cache belongs to, and then the folders below its snapshot. Nil for
    /// other paths.
    package static func name(at path: String) -> String? {
        let place = URL(filePath: path)
        for folders in [place.standardizedFileURL, place.resolvingSymlinksInPath()].map(\.pathComponents) {
            guard let model = folders.lastIndex(where: { $0.hasPrefix(prefix) }),
                folders[model...].dropFirst().first ?? "snapshots" == "snapshots"
            else { continue }
            let name = folders[model].dropFirst(prefix.count).replacing("--", with: "/")
            return ([String(name)] + folders[model...].dropFirst(3)).joined(separator: "/")
        }
        return nil
    }
}
