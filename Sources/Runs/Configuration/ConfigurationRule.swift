import DMDCoordination

/// A condition on one value, whatever the other values are.
package struct ConfigurationRule<Value: Sendable>: Sendable {
    /// The condition as the manual shows it: "at least 1". Empty if every value of the type is valid.
    package let requirement: String
    /// Says why a value is wrong ("0 is less than 1"); nil for a valid value.
    package let problem: @Sendable (Value) -> String?

    package init(_ requirement: String, problem: @escaping @Sendable (Value) -> String?) {
        (self.requirement, self.problem) = (requirement, problem)
    }

    /// Every value of the type is valid.
    package static var any: Self { Self("") { _ in nil } }
}

extension ConfigurationRule where Value: Comparable & ConfigurationValue {
    package static func atLeast(_ bound: Value) -> Self {
        Self("at least \(bound.yaml)") { $0 < bound ? "\($0.yaml) is less than \(bound.yaml)" : nil }
    }

    package static func within(_ range: ClosedRange<Value>) -> Self {
        let bounds = "\(range.lowerBound.yaml) to \(range.upperBound.yaml)"
        return Self(bounds) { range.contains($0) ? nil : "\($0.yaml) is outside \(bounds)" }
    }
}

extension ConfigurationRule where Value == Double {
    package static var positive: Self { Self("greater than 0") { $0 > 0 ? nil : "\($0.yaml) is not greater than 0" } }

    package static var notNegative: Self { Self("at least 0") { $0 < 0 ? "\($0.yaml) is negative" : nil } }

    /// For the decay of a moving average, which would never change at 1, and for a share that must not be everything.
    package static var belowOne: Self {
        Self("from 0 to less than 1") {
            (0..<1).contains($0) ? nil : "\($0.yaml) is not from 0 to less than 1"
        }
    }
}

extension ConfigurationRule where Value == Int {
    package static func multiple(of divisor: Int) -> Self {
        Self("a multiple of \(divisor)") {
            $0 > 0 && $0.isMultiple(of: divisor) ? nil : "\($0) is not a multiple of \(divisor)"
        }
    }
}

extension ConfigurationRule where Value == [Int] {
    package static var positiveElements: Self {
        Self("each at least 1") { list in list.first { $0 < 1 }.map { "\($0) is less than 1" } }
    }

    package static var notEmpty: Self {
        Self("at least one, each at least 1") { $0.isEmpty ? "the list is empty" : positiveElements.problem($0) }
    }
}

extension ConfigurationRule where Value == [Double] {
    /// Two ends of a range, or nothing.
    package static var range: Self {
        Self("empty, or two numbers of which the second is greater") { list in
            list.isEmpty || list.count == 2 && list[0] < list[1]
                ? nil : "\(list.yaml) is not two numbers of which the second is greater"
        }
    }

    /// Noise levels: at least one, all positive, each smaller than the one before. The rule compares them as float32,
    /// because training computes with float32, and two different numbers can be equal there.
    package static var descending: Self {
        Self("at least one, each greater than 0 and smaller than the one before") { list in
            if list.isEmpty { return "the list is empty" }
            if let bad = list.first(where: { Float($0) <= 0 }) {
                return bad <= 0 ? "\(bad.yaml) is not greater than 0" : "\(bad.yaml) is 0 in float32"
            }
            return zip(list, list.dropFirst()).first { Float($0) <= Float($1) }
                .map { "\($1.yaml) is not smaller than \($0.yaml) before it" }
        }
    }
}

extension ConfigurationRule where Value == String {
    package static var notEmpty: Self { Self("not empty") { $0.isEmpty ? "the text is empty" : nil } }

    /// Empty, or an absolute path that may contain `{host}`.
    package static var pathOnHostOrEmpty: Self {
        Self("empty or a path that begins with a slash") { path in
            guard path.isEmpty || path.hasPrefix("/") else { return "\(path.yaml) does not begin with a slash" }
            let rest = path.replacing("{host}", with: "")
            return rest.contains { "{}".contains($0) }
                ? "\(path.yaml) has braces that are not part of {host}" : nil
        }
    }

    /// A name becomes part of a path and of one line of output.
    package static var name: Self {
        Self("letters, digits, - _ and .") { name in
            name.hasPrefix(".") || !name.isPlainWord()
                ? "\(name.yaml) is not a name of letters, digits, '-', '_' and '.'" : nil
        }
    }

    /// A SHA-256 as `sha256sum` prints it, or nothing.
    package static var hashOrEmpty: Self {
        Self("empty or 64 hexadecimal digits") { text in
            text.isEmpty || text.utf8.count == 64 && text.allSatisfy { "0123456789abcdef".contains($0) }
                ? nil : "\(text.yaml) is not a SHA-256 of 64 lower-case hexadecimal digits"
        }
    }

    package static var hostOrEmpty: Self {
        Self("empty, a host name or an IPv4 address") {
            $0.isEmpty || Endpoint.isHost($0) ? nil : "\($0.yaml) is not a host name or an IPv4 address"
        }
    }

    package static var httpEndpointOrEmpty: Self {
        Self("empty or IPV4:PORT; without a token only 127.0.0.1") {
            $0.isEmpty || HTTPEndpoint($0) != nil
                ? nil : "\($0.yaml) is not of the form 127.0.0.1:PORT (PORT * takes any free port)"
        }
    }

    package static var endpoint: Self {
        Self("tcp://HOST:PORT; without keys only 127.0.0.1") { text in
            do throws(MessagingError) {
                _ = try Endpoint(text)
                return nil
            } catch {
                return error.description
            }
        }
    }
}
