/// What a file says about the first dimension of an array.
package enum FirstDimension: Sendable, Equatable {
    /// It counts the examples: more can be added along it, or it is the time.
    case counts
    /// It is a part of each example, such as the latitude.
    case isInExample
    case unknown

    /// `name` and `attribute` are those of the coordinate that belongs to the dimension, by the conventions of NetCDF and CF.
    init(name: String, grows: Bool, attribute: (String) -> Attribute?) {
        func text(_ name: String) -> String { attribute(name)?.text.lowercased() ?? "" }
        let (axis, units, name) = (text("axis"), text("units"), name.lowercased())
        if grows || axis == "t" || units.contains(" since ") || Self.counting.contains(name) {
            self = .counts
        } else if !axis.isEmpty || units.hasPrefix("degree") || Self.inExamples.contains(name) {
            self = .isInExample
        } else {
            self = .unknown
        }
    }

    private static let counting: Set = [
        "time", "t", "date", "record", "sample", "samples", "example", "examples", "event", "events", "member",
        "ensemble", "realization", "number", "batch", "obs",
    ]
    private static let inExamples: Set = [
        "lat", "latitude", "lon", "longitude", "x", "y", "z", "lev", "level", "height", "depth", "altitude", "plev",
        "pressure_level", "row", "column", "channel", "band",
    ]
}
