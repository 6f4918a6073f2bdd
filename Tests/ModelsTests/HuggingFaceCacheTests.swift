import DMDFiles
import DMDPipelines
import Foundation
import Testing

@testable import DMDModels
@testable import DMDPublished

@Suite struct HuggingFaceCacheTests {
    private let home: FixtureFolder
    private var hub: String { home.path + "/.cache/huggingface/hub" }
    private var cache: HuggingFaceCache { HuggingFaceCache(environment: ["HOME": home.path]) }

    init() throws { home = try FixtureFolder("dinov2") }

    /// Makes a snapshot, and returns its path.
    private func add(_ model: String, commit: String, branch: String? = nil, copying source: String? = nil) throws
        -> String
    {
        let folder = "\(hub)/models--\(model)"
        for part in ["refs", "snapshots/\(commit)"] { try DurableFolder.create("\(folder)/\(part)") }
        if let branch { try AtomicFile.write(commit + "\n", to: "\(folder)/refs/\(branch)") }
        if let source { try AtomicFile.copy(source, to: "\(folder)/snapshots/\(commit)") }
        return "\(folder)/snapshots/\(commit)"
    }

    @Test("The cache is where huggingface_hub has it")
    func variables() {
        for environment in [
            ["HF_HOME": ""], ["XDG_CACHE_HOME": "/h/.cache", "HOME": "/x"], ["HF_HOME": "~/.cache/huggingface"],
            ["HF_HUB_CACHE": "$HOME/.cache/${A}/hub", "A": "huggingface", "HUGGINGFACE_HUB_CACHE": "/x"],
            ["HUGGINGFACE_HUB_CACHE": "/h/.cache/huggingface/hub", "HF_HOME": "/x"],
        ] {
            let cache = HuggingFaceCache(environment: ["HOME": "/h"].merging(environment) { $1 })
            #expect(cache.path == "/h/.cache/huggingface/hub", "\(environment)")
        }
    }

    @Test("A name and a folder of the cache lead to the main branch, to a revision, or to the only snapshot")
    func snapshots() throws {
        let first = try add("a--b", commit: "0abc")
        let model = "\(hub)/models--a--b"
        #expect(try cache.place(of: "a/b") == first)
        let second = try add("a--b", commit: "1def", branch: "fp16")
        #expect { try cache.place(of: "a/b") } throws: { "\($0)".hasSuffix("name the folder of one: 0abc, 1def") }
        let main = try add("a--b", commit: "2345", branch: "main")
        for name in ["a/b", model, model + "/", model + "/snapshots", "~/.cache/huggingface/hub/models--a--b"] {
            #expect(try cache.place(of: name) == main, "\(name)")
        }
        #expect(try ["a/b@fp16", "a/b@0a", first].map(cache.place) == [second, first, first])
    }

    @Test("The error for a missing model names the cache, and paths stay paths")
    func missing() throws {
        #expect { try cache.place(of: "a/c@v1") } throws: {
            "\($0)".contains(hub) && "\($0)".hasSuffix("hf download a/c --revision v1")
        }
        for path in ["a", "runs/a", "a/b.safetensors", "./a", "/a/b", "a/b/c"] {
            #expect(try cache.place(of: path) == path)
        }
    }

    @Test("A model in the cache keeps its name, which tells if it is made for a few steps")
    func names() throws {
        let fixture = Bundle.module.bundleURL.appending(path: "Fixtures/transformers/tiny-dit").path
        let turbo = try ModelFolder(path: add("someone--dit-turbo", commit: "0abc", copying: fixture))
        #expect(turbo.name == "someone/dit-turbo" && turbo.signOfStudent?.hasSuffix("called turbo") == true)
        let link = home.path + "/link"
        try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: turbo.path)
        #expect(try ModelFolder(path: link).name == turbo.name)
        #expect(try ModelFolder(path: add("turbo--dit", commit: "0abc", copying: fixture)).signOfStudent == nil)
    }

    @Test("A judge and an autoencoder are found in their folders of the cache")
    func otherModels() throws {
        _ = try add(
            "a--judge", commit: "0abc", copying: Bundle.module.bundleURL.appending(path: "Fixtures/dinov2").path)
        #expect(try DINOv2("\(hub)/models--a--judge").featureCount == 8)
        let (snapshot, model) = (try add("a--taesd", commit: "0abc"), "\(hub)/models--a--taesd")
        #expect { try openAutoencoder(model) } throws: { "\($0)".contains("neither the folder of TAESD") }
        try AtomicFile.write(#"{"_class_name": "AutoencoderTiny"}"#, to: snapshot + "/config.json")
        try AtomicFile.copy(ShippedWeights.taef2.path, to: snapshot + "/diffusion_pytorch_model.safetensors")
        #expect(try openAutoencoder(model) is TinyAutoencoder && autoencoderSHA256(model) == autoencoderSHA256("taef2"))
    }
}
