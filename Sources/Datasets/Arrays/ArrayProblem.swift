import DMDFiles

/// Why an array cannot be used, and what to do.
struct ArrayProblem: Error, Equatable {
    let text: String

    init(_ text: String) { self.text = text }

    static let words = ArrayProblem(
        "it holds words, but not as a column with one for each example; save it as such, or save a number for each")
    static let manyWords = ArrayProblem(
        "it holds too many different words to be classes, as names and identifiers do; save numbers without units or signs of "
            + "per cent, and all dates in one form, or leave it out")
    static let objects = ArrayProblem(
        "it holds Python's objects, such as texts or lists of different lengths; save texts with astype(str), and fill "
            + "lists up to one length")
    static let lists = ArrayProblem(
        "it holds lists of different lengths; fill them up to one length, for example with 0")
    static let complex = ArrayProblem(
        "it holds complex numbers; save their real and imaginary parts as an array: numpy.stack([a.real, a.imag], 1)")
    static let empty = ArrayProblem("it is empty")
    static let noColumn = ArrayProblem("it has no such column")

    static func table(columns: [String]) -> ArrayProblem {
        ArrayProblem("it is a table; name its columns behind it: " + columns.map { "/" + $0 }.listed())
    }

    /// An attribute that changes all numbers should be a number itself.
    static func attribute(_ name: String) -> ArrayProblem {
        ArrayProblem(
            "its attribute \(name) is not a number, so nobody knows its units; correct the attribute, or delete it")
    }
}
