extension ReportContents {
    /// The contents for a page that can be sent on: statistics and samples, but no real example, and no message, which may quote one.
    /// If `samplesMayBeCopies`, they count as real. `wholePage` names the file that has everything.
    package func withoutRealExamples(samplesMayBeCopies: Bool, wholePage: String) -> Self {
        var shared = self
        shared.grids = grids.filter { !$0.isReal && !samplesMayBeCopies }
        shared.curves = curves.filter {
            $0.subject != .realExamples && !(samplesMayBeCopies && $0.subject == .examples)
        }
        shared.scatters = (samplesMayBeCopies ? [] : scatters).map {
            Scatter(horizontal: $0.horizontal, vertical: $0.vertical, sets: Array($0.sets.dropFirst()))
        }
        shared.rows = nil
        shared.events = events.filter { $0.name != "notice" }.map { event in
            let details = event.details.filter { !["reason", "cause", "message"].contains($0.label) }
            return (time: event.time, name: event.name, details: details)
        }
        shared.privacyNote =
            (samplesMayBeCopies
                ? "This page shows no real example, and no samples, because these may be copies."
                : "This page shows no real example.")
            + " \(wholePage) in the run folder adds them, and the run's messages."
        return shared
    }
}
