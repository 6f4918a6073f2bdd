import DMDCoordination
import DMDRuns

/// Shows a line to the user.
func tell(_ note: Note) { StandardError.write(note, from: "dmd2-coordinator") }
