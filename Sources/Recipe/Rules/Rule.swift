import DMDRuns
package import DMDTraining
import Foundation

/// The value of one key, and its reason in the few words that `choices.yaml` shows.
struct Rule: Sendable {
    let key: any PartialKeyPath<RunConfiguration> & Sendable
    let reason: String
    let set: @Sendable (inout RunConfiguration, Choices) -> Void

    /// If `value` returns nil, the key keeps its default.
    init<Value>(
        _ key: any WritableKeyPath<RunConfiguration, Value> & Sendable, _ reason: String,
        value: @escaping @Sendable (Choices) -> Value?
    ) {
        (self.key, self.reason) = (key, reason)
        set = { run, choices in if let chosen = value(choices) { run[keyPath: key] = chosen } }
    }

    init<Value: Sendable>(
        _ key: any WritableKeyPath<RunConfiguration, Value> & Sendable, _ value: Value, _ reason: String
    ) {
        self.init(key, reason) { _ in value }
    }
}

/// The values that rules give to the keys of a run.
///
/// A key has at most one rule, which may ask for other keys as a cell of a spreadsheet does. So the order of the rules does not matter,
/// and a key that the user has set reaches all that follow from it.
package struct Choices {
    let fingerprint: Fingerprint
    /// The network calls that the user has asked for.
    let calls: Int
    /// It has the user's keys and the ``Sizes``.
    var draft: RunConfiguration
    let regime: Regime
    private let givenKeys: Set<String>

    package init(for draft: RunConfiguration, _ fingerprint: Fingerprint, calls: Int = 1, givenKeys: Set<String> = []) {
        (self.draft, self.fingerprint, self.calls, self.givenKeys) = (draft, fingerprint, calls, givenKeys)
        regime = Regime(of: draft, hasWaves: !fingerprint.waves.isEmpty && !givenKeys.contains("network.startWaves"))
    }

    package subscript<Value>(key: KeyPath<RunConfiguration, Value>) -> Value {
        var run = draft
        regime.rules.first { $0.key as AnyKeyPath == key }?.set(&run, self)
        run.take(givenKeys.contains, from: draft)
        return run[keyPath: key]
    }
}

extension Double {
    /// Rounded so that people can read and type it.
    package func readable(digits: Int = 2) -> Double { Double(String(format: "%.\(digits)g", self)) ?? self }
}
