import Yams

/// One key of a configuration file: where its value lives, which values it may have, what it means.
package struct ConfigurationKey<Configuration: Sendable>: Sendable {
    /// Section and key: `distil.ratio`.
    package let name: String
    /// The meaning of the value, with its unit. Error messages, the written file and the manual show it.
    package let meaning: String
    /// The kind of value: "a whole number".
    package let kind: String
    /// Another condition for the value: "at least 1". Empty if every value of the kind is valid.
    package let requirement: String
    /// True if the value does not change what is computed. It may then differ each time a run continues.
    package private(set) var mayChangeOnResume: Bool
    /// When a run can no longer change the value.
    package private(set) var binding: SettingBinding
    /// Stores the value of a node. Returns what is wrong with it and what to do, or nil. A wrong value is not stored.
    let read: @Sendable (Node, inout Configuration) -> String?
    /// The value in YAML.
    package let write: @Sendable (Configuration) -> String
    /// Stores the value that follows from other keys, which `auto` asks for. Nil if the key has no such value.
    let follow: (@Sendable (inout Configuration) -> Void)?
    /// True if a file without the key asks for the value that follows from other keys.
    let followsByDefault: Bool
    /// True if both configurations have the same value: see ``ConfigurationValue/isSame(as:)``.
    package let isSame: @Sendable (Configuration, Configuration) -> Bool
    /// Gives the second configuration the value of the first.
    package let copy: @Sendable (Configuration, inout Configuration) -> Void
    /// Replaces the paths of files in the value. Nil if the value names none.
    let replacePaths: (@Sendable (inout Configuration, _ place: (String) -> String) -> Void)?

    /// A key of the value at `path`. The value in `example` is what error messages suggest.
    ///
    /// `following` computes the value for the word `auto` from the other keys. Only the number is stored and written,
    /// so a run that continues keeps it.
    ///
    /// `files` says that the value names files. The texts in it are names of other things, such as `photons`.
    package init<Value: ConfigurationValue>(
        _ name: String, _ path: any WritableKeyPath<Configuration, Value> & Sendable, _ rule: ConfigurationRule<Value>,
        _ meaning: String, mayChangeOnResume: Bool = false, binding: SettingBinding? = nil,
        following: (@Sendable (Configuration) -> Value)? = nil,
        followsByDefault: Bool = false, files otherNames: Set<String>? = nil
    ) where Configuration: ConfigurationFile {
        (self.name, self.meaning) = (name, meaning)
        self.mayChangeOnResume = mayChangeOnResume
        self.binding = mayChangeOnResume ? .never : binding ?? .ofSection(String(name.prefix { $0 != "." }))
        (kind, requirement) = (Value.kind + (following == nil ? "" : " or auto"), rule.requirement)
        follow = following.map { value in
            { @Sendable (configuration: inout Configuration) in configuration[keyPath: path] = value(configuration) }
        }
        self.followsByDefault = followsByDefault
        read = { node, configuration in
            let cure = "use \(Configuration.example[keyPath: path].yaml) (\(meaning))"
            guard let value = Value(node: node) else {
                return "\(excerpt(of: node)) is not \(Value.kind); \(Value.cure(for: node) ?? cure)"
            }
            if let problem = rule.problem(value) { return "\(problem); \(cure)" }
            configuration[keyPath: path] = value
            return nil
        }
        write = { $0[keyPath: path].yaml }
        copy = { $1[keyPath: path] = $0[keyPath: path] }
        isSame = { $0[keyPath: path].isSame(as: $1[keyPath: path]) }
        replacePaths = otherNames.map { names in
            { @Sendable (configuration: inout Configuration, place: (String) -> String) in
                configuration[keyPath: path] = configuration[keyPath: path].withPaths {
                    names.contains($0) ? $0 : place($0)
                }
            }
        }
    }

    private init<Part>(_ key: ConfigurationKey<Part>, in path: any WritableKeyPath<Configuration, Part> & Sendable) {
        (name, meaning) = (key.name, key.meaning)
        (kind, requirement) = (key.kind, key.requirement)
        (mayChangeOnResume, binding) = (key.mayChangeOnResume, key.binding)
        follow = key.follow.map { follow in
            { @Sendable (whole: inout Configuration) in follow(&whole[keyPath: path]) }
        }
        followsByDefault = key.followsByDefault
        read = { key.read($0, &$1[keyPath: path]) }
        write = { key.write($0[keyPath: path]) }
        copy = { key.copy($0[keyPath: path], &$1[keyPath: path]) }
        isSame = { key.isSame($0[keyPath: path], $1[keyPath: path]) }
        replacePaths = key.replacePaths.map { replace in
            { @Sendable (whole: inout Configuration, place) in replace(&whole[keyPath: path], place) }
        }
    }

    /// The same key for a configuration that contains this one at `path`.
    package func inside<Whole>(
        _ path: any WritableKeyPath<Whole, Configuration> & Sendable
    ) -> ConfigurationKey<Whole> {
        ConfigurationKey<Whole>(self, in: path)
    }

    /// The same key for a value that does not change what is computed.
    var changeableOnResume: Self {
        var key = self
        (key.mayChangeOnResume, key.binding) = (true, .never)
        return key
    }

    /// The key's section: `distil`.
    package var section: String { String(name.prefix { $0 != "." }) }

    /// True if a node asks for the value that follows from other keys.
    func isFollowing(_ node: Node) -> Bool { follow != nil && node.scalar?.string == "auto" }

    /// The key within its section: `ratio`.
    package var shortName: String { String(name.dropFirst(section.count + 1)) }
}

/// When a run can no longer change a setting: once it has used it.
package enum SettingBinding: Sendable, Equatable {
    /// It may differ each time the run continues. This includes the lengths of stages, which can go on.
    case never
    /// At the first start.
    case start
    /// Once this stage has saved something.
    case stage(RunStage)

    /// The section of a stage belongs to that stage. The evaluation keeps nothing, so it can be made again with other
    /// settings.
    static func ofSection(_ section: String) -> Self {
        guard let stage = RunStage(rawValue: section) else { return .start }
        return stage == .evaluate ? .never : .stage(stage)
    }

    /// The cell of the manual's table.
    var text: String {
        switch self {
        case .never: "yes"
        case .start: ""
        case .stage(let stage): "before `\(stage.rawValue)`"
        }
    }
}

/// A YAML value as an error message shows it.
private func excerpt(of node: Node) -> String {
    switch node {
    case .scalar(let scalar):
        scalar.string.isEmpty ? "nothing" : "\"\(scalar.string.prefix(80))\(scalar.string.count > 80 ? "..." : "")\""
    case .sequence(let sequence): "[" + sequence.map(excerpt(of:)).joined(separator: ", ") + "]"
    case .mapping: "a section"
    case .alias: "an alias"
    }
}

/// A condition on several keys at once.
package struct ConfigurationRelation<Configuration: Sendable>: Sendable {
    /// The key that an error message names: the one that a reader would change.
    package let key: String
    /// The other keys that the condition reads. It is not checked if one of the keys has a wrong value.
    let others: [String]
    /// Returns the fault and its remedy, or nil.
    package let problem: @Sendable (Configuration) -> String?

    package init(_ key: String, _ others: [String], _ problem: @escaping @Sendable (Configuration) -> String?) {
        (self.key, self.others, self.problem) = (key, others, problem)
    }

    /// The same condition for a configuration that contains this one at `path`.
    package func inside<Whole>(_ path: any KeyPath<Whole, Configuration> & Sendable) -> ConfigurationRelation<Whole> {
        ConfigurationRelation<Whole>(key, others) { problem($0[keyPath: path]) }
    }
}
