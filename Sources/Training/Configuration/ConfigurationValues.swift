import DMDCoordination
package import DMDDatasets
import DMDDiffusion
import DMDKernels
import DMDModels
package import DMDRuns
import DMDTensors
package import Yams

extension NetworkConfiguration.NetworkType: ConfigurationValue {
    package static var kind: String { "a known network (\(allCases.map(\.rawValue).joined(separator: ", ")))" }
}

extension Prediction: ConfigurationValue {
    package static var kind: String { "a prediction (\(allCases.map(\.rawValue).joined(separator: ", ")))" }
}

extension NoiseSchedule: ConfigurationValue {
    package static var kind: String { "a noise schedule (\(allCases.map(\.rawValue).joined(separator: ", ")))" }

    package static func cure(for node: Node) -> String? {
        node.string?.hasPrefix("betas") == true
            ? "give each step's beta, above 0 and below 1, not alphas, their products or sigmas" : nil
    }
}

extension Baseline.Channel: ConfigurationListElement {
    package static var kind: String { "[map, factor, offset]" }
    package static var plural: String { kind }

    package init?(node: Node) {
        guard let numbers = [Double](node: node), numbers.count == 3, numbers.allSatisfy({ Float($0).isFinite }),
            let map = Int(exactly: numbers[0])
        else { return nil }
        self.init(map: map, factor: numbers[1], offset: numbers[2])
    }

    package var yaml: String { "[\(map), \(factor.yaml), \(offset.yaml)]" }
}

extension Wave: ConfigurationListElement {
    package static var kind: String { "[frequency of each axis, mean, deviation]" }
    package static var plural: String { kind }

    package init?(node: Node) {
        guard var numbers = [Double](node: node), numbers.allSatisfy({ Float($0 * $0).isFinite }),
            let deviation = numbers.popLast(), deviation >= 0, let mean = numbers.popLast(),
            case let frequencies = numbers.compactMap({ Int(exactly: $0) }), frequencies.count == numbers.count
        else { return nil }
        self.init(frequencies: frequencies, mean: mean, deviation: deviation)
    }

    package var yaml: String { "[\((frequencies.map(\.yaml) + [mean.yaml, deviation.yaml]).joined(separator: ", "))]" }
}

extension UpdateRatio: ConfigurationValue {
    package static var kind: String { "a whole number or auto" }

    package init?(node: Node) {
        if let number = Int(node: node) {
            self = .fixed(number)
        } else if node.scalar?.string == "auto" {
            self = .automatic
        } else {
            return nil
        }
    }

    package var yaml: String {
        switch self {
        case .fixed(let ratio): ratio.yaml
        case .automatic: "auto"
        }
    }
}

/// A value that is one of a few words.
package protocol ConfigurationWord: ConfigurationValue, CaseIterable, RawRepresentable<String> {}

extension ConfigurationWord {
    package static var kind: String {
        let words = allCases.map(\.rawValue)
        return words.dropLast().joined(separator: ", ") + " or " + words[words.count - 1]
    }
}

extension ElementType: ConfigurationWord {}
extension ExampleLayout: ConfigurationWord {}
extension ArrayTransform.Kind: ConfigurationWord {}
extension DistillationConfiguration.Recipe: ConfigurationWord {}
extension ImitationConfiguration.Distance: ConfigurationWord {}
extension MatrixOptimizer: ConfigurationWord {}
extension TeacherConfiguration.Sampler: ConfigurationWord {}
extension DistillationConfiguration.StudentInput: ConfigurationWord {}
extension DistillationConfiguration.EarlierCallLevels: ConfigurationWord {}
extension DistillationConfiguration.CriticLevels: ConfigurationWord {}
extension DistillationConfiguration.RegressionDistance: ConfigurationWord {}
extension DistillationConfiguration.TeacherKind: ConfigurationWord {}

extension GANWeight: ConfigurationValue {
    package static var kind: String { "a number or auto" }

    package init?(node: Node) {
        guard let weight = Double(node: node).map(Self.fixed) ?? (node.scalar?.string == "auto" ? .byShare : nil) else {
            return nil
        }
        self = weight
    }

    package var yaml: String { number?.yaml ?? "auto" }
}

extension ConfigurationRule where Value == GANWeight {
    static var weight: Self {
        Self("at least 0") { $0.number ?? 0 >= 0 ? nil : "\($0.yaml) is negative" }
    }
}

extension DataConfiguration.Source: ConfigurationValue {
    package static var kind: String { "digits, mixture2d, showers or the path of a data file" }

    package init?(node: Node) {
        guard let text = String(node: node) else { return nil }
        switch text {
        case "digits": self = .digits
        case "mixture2d": self = .mixture2d
        case "showers": self = .showers
        default: self = .file(path: text)
        }
    }

    package var yaml: String {
        switch self {
        case .digits: "digits"
        case .mixture2d: "mixture2d"
        case .showers: "showers"
        case .file(let path): path.yaml
        }
    }

    package func isSame(as other: Self) -> Bool {
        if case (.file(let path), .file(let otherPath)) = (self, other) { return path.isSame(as: otherPath) }
        return self == other
    }

    package func withPaths(_ place: (String) -> String) -> Self {
        if case .file(let path) = self { .file(path: place(path)) } else { self }
    }
}

/// The names of arrays or columns. A configuration has a single one without brackets.
package struct ArrayNames: ConfigurationValue, ExpressibleByArrayLiteral {
    package var names: [String]

    package static var kind: String { "a name or a list of names" }

    package init(arrayLiteral names: String...) { self.names = names }

    package init?(node: Node) {
        guard let names = String(node: node).map({ $0.isEmpty ? [] : [$0] }) ?? [String](node: node) else { return nil }
        self.names = names
    }

    package var yaml: String { names.count > 1 ? names.yaml : (names.first ?? "").yaml }
}

extension EvaluationConfiguration.StudentWeights: ConfigurationValue {
    package static var kind: String { "average, best, raw or a decay" }

    package init?(node: Node) {
        switch node.scalar?.string {
        case "average": self = .average
        case "best": self = .best
        case "raw": self = .raw
        default:
            guard let decay = Double(node: node) else { return nil }
            self = .furtherAverage(decay: decay)
        }
    }

    package var yaml: String {
        switch self {
        case .average: "average"
        case .best: "best"
        case .raw: "raw"
        case .furtherAverage(let decay): decay.yaml
        }
    }
}

extension ConfigurationRule where Value == UpdateRatio {
    static var ratio: Self {
        Self("1 to \(RunProgress.maximumRatio)") {
            (1...RunProgress.maximumRatio).contains($0.first)
                ? nil : "\($0.yaml) is outside 1 to \(RunProgress.maximumRatio)"
        }
    }
}
