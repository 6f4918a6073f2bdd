package import DMDCoordination

/// A result with a number that is not finite. The same run would give it again.
package struct NotFinite: ErrorWithExitStatus {
    package let description: String
    package var exitStatus: ExitStatus { .badData }

    package init(_ place: String, cure: String) { description = "\(place) is not finite; \(cure)" }

    /// Throws if one of a generator's `count` examples has such a number. They lie one after the other, from number `first` on.
    package static func check(_ numbers: [Float], count: Int, first: Int = 0, of generator: String) throws(NotFinite) {
        guard let place = numbers.firstIndex(where: { !$0.isFinite }) else { return }
        let (example, number) = place.quotientAndRemainder(dividingBy: numbers.count / count)
        throw NotFinite(
            "number \(number) of the \(generator)'s example \(first + example)",
            cure: "check the conditions, take an earlier checkpoint, or train with a lower learning rate")
    }
}
