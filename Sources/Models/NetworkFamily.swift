package import DMDDiffusion

/// A kind of network that a configuration can name, such as `adm`. A new kind is a type of its own, and has its place
/// among the families in `NetworkFamilies.swift`. A test registers its own kind before it reads a configuration.
package protocol NetworkFamily: Sendable {
    /// The value of `network.type`.
    var name: String { get }

    /// True if the shape of the network comes from the folder of a published model, not from the configuration's keys.
    var isReadFromFolder: Bool { get }

    /// True if such networks are trained elsewhere, and their students run in a sampler of ours. These may have a start and a range of
    /// their own.
    var isForeign: Bool { get }

    /// True if the network reads texts that pretrained encoders have encoded.
    var readsEncodedTexts: Bool { get }

    /// True if the network reads ``NetworkConfiguration/arraySizes`` itself. Others get an array as an image.
    var readsArrays: Bool { get }

    /// True if the network reads ``NetworkConfiguration/patch``.
    var readsPatches: Bool { get }

    /// False if the network computes only in float32.
    var hasBFloat16: Bool { get }

    /// Finds the faults of a configuration of this kind, the most important first. Only a configuration without faults
    /// is built.
    func faults(in configuration: NetworkConfiguration) -> [NetworkFault]

    /// Builds the network, without weights.
    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone
}

extension NetworkFamily {
    package var isReadFromFolder: Bool { false }
    package var isForeign: Bool { false }
    package var readsEncodedTexts: Bool { false }
    package var readsArrays: Bool { false }
    package var readsPatches: Bool { false }
    package var hasBFloat16: Bool { true }

    var missingFolder: NetworkFault {
        NetworkFault("network.type", "\(name) needs the folder of a model; name it in teacher.weights")
    }
}

/// Keeps the name of a published denoiser until its folder is read, which replaces it with the real family.
struct PublishedFamily: NetworkFamily {
    let name: String
    let isReadFromFolder = true
    let readsEncodedTexts = true

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] { [missingFolder] }
    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone {
        preconditionFailure("PublishedFamily: no folder of \(name) was read")
    }
}

/// A value that a kind of network cannot have.
package struct NetworkFault: Sendable, Equatable {
    /// The configuration's key that the reader would change, such as `network.channels`.
    package let key: String
    /// The fault and its cure, as a reader sees them after the key.
    package let problem: String

    package init(_ key: String, _ problem: String) { (self.key, self.problem) = (key, problem) }
}

extension NetworkConfiguration {
    /// The kind of network that a configuration chooses: one of the registered families.
    package struct NetworkType: Sendable {
        package let family: any NetworkFamily

        package init(family: any NetworkFamily) { self.family = family }
    }
}
