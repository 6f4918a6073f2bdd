package import DMDRuns

/// A run as its workers get it: the kind of data with its configuration, and what only the reader of this configuration can tell.
package struct Job {
    let kind: any DataKind
    /// Writes what other commands need to know about the networks to the run folder.
    let recordNetwork: () throws -> Void
    /// What decides the samples of a stage beside its weights, once the data are prepared and the networks recorded.
    let parts: (_ stage: String) throws -> StudentParts

    package init(
        _ kind: any DataKind, parts: @escaping (String) throws -> StudentParts,
        recordNetwork: @escaping () throws -> Void
    ) {
        (self.kind, self.parts, self.recordNetwork) = (kind, parts, recordNetwork)
    }
}
