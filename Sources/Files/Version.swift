/// The version of the programs and the library. Its git tag has the same name.
package enum Version {
    package static let current = "2.0.0"
    /// The key of the version in the metadata of checkpoints and of files of weights.
    package static let metadataKey = "dmd2.version"
}
