package import DMDRuns
package import DMDTraining

extension RunConfiguration {
    /// Changed defaults, and those of new keys if runs of earlier versions worked differently. A run keeps the defaults
    /// that it began with.
    ///
    /// If you change a default, enter the old value here, with the last version that had it. ``DefaultsVersion`` lists the
    /// versions.
    package static let formerDefaults: [FormerDefault<Self>] = [
        FormerDefault("distil.criticKnowsCall", upTo: 1, "false"),
        FormerDefault("distil.earlierCallLevels", upTo: 1, "all"),
        FormerDefault("distil.pairHeunSteps", upTo: 1) { $0.evaluate.teacherHeunSteps.yaml },
        FormerDefault("distil.studentLearningRate", upTo: 2, "4e-4"),
        FormerDefault("distil.criticLearningRate", upTo: 2, "8e-4"),
        FormerDefault("data.examples", upTo: 3, "first"),
        FormerDefault("data.transform", upTo: 4, "linear"),
        FormerDefault("coordinator.setbacks", upTo: 4, "0"),
        FormerDefault("precision.flushesSubnormals", upTo: 4, "false"),
        FormerDefault("imitate.clipsSamples", upTo: 5, "false"),
        FormerDefault("data.fewestRows", upTo: 6, "1"),
    ]
}
