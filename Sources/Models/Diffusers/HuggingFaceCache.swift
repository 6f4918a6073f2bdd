import DMDFiles
import Foundation

/// The folder in which `hf download` and the Python libraries keep models. Nothing is downloaded here.
struct HuggingFaceCache {
    private let path: String

    init(environment: [String: String] = ProcessInfo.processInfo.environment) {
        let given = environment.filter { !$0.value.isEmpty }
        let caches = given["XDG_CACHE_HOME"] ?? (given["HOME"] ?? NSHomeDirectory()) + "/.cache"
        path = given["HF_HUB_CACHE"] ?? (given["HF_HOME"] ?? caches + "/huggingface") + "/hub"
    }

    /// The files of the main branch of a model such as `facebook/dinov2-small`; nil if they are not there.
    func folder(of name: String) -> String? {
        let model = "\(path)/models--" + name.replacing("/", with: "--")
        guard let commit = try? String(contentsOfFile: model + "/refs/main", encoding: .utf8) else { return nil }
        let folder = "\(model)/snapshots/\(commit.trimmingCharacters(in: .whitespacesAndNewlines))"
        return DurableFolder.isFolder(folder) ? folder : nil
    }
}
