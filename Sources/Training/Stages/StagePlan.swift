import DMDConfiguration
import DMDDiffusion
package import DMDRuns

/// The stages a run goes through, decided by its configuration alone.
package struct StagePlan: Sendable, Equatable {
    /// Their names, in order.
    package let names: [String]

    /// The stages of a run. If `last` is given, the run ends with it.
    ///
    /// A probe (`run.stopAfter`) trains, but evaluates nothing.
    package init(_ kind: any DataKind, upTo last: RunStage? = nil) {
        let configuration = kind.configuration
        let isProbe = configuration.run.stopAfter > 0
        var stages: [RunStage] = kind.isPrepared ? [.prepare] : []
        if !configuration.teacher.isGiven { stages.append(.teacher) }
        if !isProbe && kind.hasClassifier { stages.append(.classifier) }
        if configuration.imitate.steps > 0 { stages.append(.imitate) }
        stages.append(.distil)
        if !isProbe { stages.append(.evaluate) }
        names = stages.filter { stage in last.map { stage.isAtMost($0) } ?? true }.map(\.rawValue)
    }

    package func contains(_ stage: RunStage) -> Bool { names.contains(stage.rawValue) }

    /// Throws an error about the command line if this run has no stage `last`.
    package func checkContains(_ last: RunStage?) throws(ConfigurationError) {
        guard let last, !contains(last) else { return }
        let problem = "this run has no stage \(last.rawValue); it has \(names.joined(separator: ", "))"
        throw .faulty([ConfigurationFault(location: "--until", key: "", problem: problem)])
    }
}
