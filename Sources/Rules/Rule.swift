package import DMDConfiguration
package import DMDTraining
import Foundation

/// The value of one key, and its reason in the few words that `choices.yaml` shows.
package struct Rule: Sendable {
    let key: any PartialKeyPath<RunConfiguration> & Sendable
    let reason: String
    let set: @Sendable (inout RunConfiguration, Choices) -> Void

    /// If `value` returns nil, the key keeps its default.
    package init<Value>(
        _ key: any WritableKeyPath<RunConfiguration, Value> & Sendable, _ reason: String,
        value: @escaping @Sendable (Choices) -> Value?
    ) {
        (self.key, self.reason) = (key, reason)
        set = { run, choices in if let chosen = value(choices) { run[keyPath: key] = chosen } }
    }

    package init<Value: Sendable>(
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
    package let fingerprint: Fingerprint
    private let start: Draft
    private let regime: Regime

    /// `draft` has the user's keys, and the sizes of network and batches.
    package init(for draft: Draft, _ fingerprint: Fingerprint, _ kind: any DataKind) {
        (start, self.fingerprint, regime) = (draft, fingerprint, Regime(of: kind))
    }

    /// The settings before any rule.
    package var draft: RunConfiguration { start.run }
    /// The network calls that the user has asked for.
    package var calls: Int { start.budget.calls }
    var budget: Budget { start.budget }
    /// Those that the user has set.
    var givenKeys: Set<String> { start.givenKeys }

    package subscript<Value>(key: KeyPath<RunConfiguration, Value>) -> Value {
        let rule = regime.rules.first { $0.key as AnyKeyPath == key }
        return start.changed { rule?.set(&$0, self) }[keyPath: key]
    }

    /// Sets every key that has a rule.
    package func apply(to draft: inout Draft) {
        for rule in regime.rules { draft.set(rule.reason) { rule.set(&$0, self) } }
    }
}

extension Double {
    /// Rounded so that people can read and type it.
    package func readable(digits: Int = 2) -> Double { Double(String(format: "%.\(digits)g", self)) ?? self }
}
