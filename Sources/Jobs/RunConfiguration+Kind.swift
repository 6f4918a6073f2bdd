package import DMDConfiguration
package import DMDRuns
package import DMDTraining

// Training knows a run's kind of data only as a value that it is given. Here it is taken from the configuration.

extension StagePlan {
    package init(_ configuration: RunConfiguration, upTo last: RunStage? = nil) {
        self.init(configuration.kind, upTo: last)
    }
}

extension StageFactory {
    package init(
        _ configuration: RunConfiguration, precision: PrecisionConfiguration? = nil, rank: Int = 0,
        of rankCount: Int = 1
    ) {
        self.init(configuration.kind, precision: precision, rank: rank, of: rankCount)
    }
}

extension RunConfiguration {
    /// This run as a `Worker` gets it.
    package var job: Job {
        Job(kind, parts: parts(of:)) { try recordNetwork() }
    }
}
