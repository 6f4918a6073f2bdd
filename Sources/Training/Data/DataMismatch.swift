package import DMDCoordination

/// The data set does not fit the configuration.
package struct DataMismatch: ErrorWithExitStatus {
    private let found: String, wanted: String, cure: String

    package init(
        found: String, wanted: String, cure: String = "change data.resolution, data.imageChannels or data.classes"
    ) {
        (self.found, self.wanted, self.cure) = (found, wanted, cure)
    }

    package var exitStatus: ExitStatus { .badConfiguration }

    package var description: String {
        "the data set has \(found), but the configuration needs \(wanted): \(cure)"
    }
}
