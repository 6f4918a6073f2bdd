package import DMDConfiguration
package import DMDCoordination
package import DMDModels
package import DMDRuns
import DMDTraining

/// What somebody gives a run.
package struct Budget: Sendable, Equatable {
    package let seconds: Double
    /// The cores of all ranks together.
    package let cores: Int
    /// The network calls of the student.
    package let calls: Int

    package init(seconds: Double, cores: Int, calls: Int = 1) {
        (self.seconds, self.cores, self.calls) = (seconds, cores, calls)
    }

    /// The processor time as a multiple of ten minutes on two cores, where the rules were fitted.
    package var scale: Double { seconds * Double(cores) / 1200 }
}

/// The settings of a run while `--minutes` chooses them.
package struct Draft {
    package var run: RunConfiguration
    /// What was found and chosen: a line each.
    package var notes: [Note] = []
    /// Why keys have their values, by their names.
    package private(set) var reasons: [String: String] = [:]
    package let budget: Budget
    /// The settings before any choice.
    package let given: RunConfiguration
    /// Those that the user has set. They win over every rule.
    package let givenKeys: Set<String>
    private let schema: [ConfigurationKey<RunConfiguration>]

    package init(
        _ run: RunConfiguration, _ budget: Budget, givenKeys: Set<String>, schema: [ConfigurationKey<RunConfiguration>]
    ) {
        (self.run, given, self.budget, self.givenKeys, self.schema) = (run, run, budget, givenKeys, schema)
        for key in givenKeys { reasons[key] = "your choice" }
    }

    package var givenType: NetworkConfiguration.NetworkType? {
        givenKeys.contains("network.type") ? given.network.backbone : nil
    }

    /// Changes some keys, but none that the user has set.
    package mutating func set(_ reason: String, _ change: (inout RunConfiguration) -> Void) {
        let before = run
        run = changed(by: change)
        for key in schema where !givenKeys.contains(key.name) && !key.isSame(run, before) { reasons[key.name] = reason }
    }

    func changed(by change: (inout RunConfiguration) -> Void) -> RunConfiguration {
        var result = run
        change(&result)
        for key in schema where givenKeys.contains(key.name) { key.copy(given, &result) }
        return result
    }
}
