import Synchronization

/// The kinds of pipelines that ``ModelFolder`` can open.
package enum Pipelines {
    private static let registered = Mutex<[any Pipeline.Type]>([
        StableDiffusionPipeline.self, StableDiffusion3Pipeline.self, PixArtPipeline.self, DiTPipeline.self,
    ])

    package static var all: [any Pipeline.Type] { registered.withLock { $0 } }

    /// Makes a kind known. Tests do this.
    package static func register(_ kind: any Pipeline.Type) { registered.withLock { $0.append(kind) } }
}
