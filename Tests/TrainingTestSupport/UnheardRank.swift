package import DMDCoordination
package import DMDTraining

/// The link of a rank other than 0 in a run without a coordinator. It sends nothing.
package final class UnheardRank: ControlLink {
    package let launchNumber: Int
    package let lead: (any RunControl)? = nil

    package init(launchNumber: Int) { self.launchNumber = launchNumber }

    package func report(_ report: ProgressReport) {}
    package func failed(_ status: ExitStatus, reason: String) {}
}
