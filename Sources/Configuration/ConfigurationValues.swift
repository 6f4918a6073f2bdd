package import DMDDatasets
import DMDDiffusion
import DMDKernels
import DMDModels
package import DMDRuns
import DMDTensors
import DMDTransforms
package import Yams

extension NetworkConfiguration.NetworkType: ConfigurationValue {
    package static var kind: String { "a known network (\(allCases.map(\.rawValue).joined(separator: ", ")))" }
}

// These two state facts about somebody's network, so their defaults are no advice.

extension Prediction: ConfigurationValue {
    package static var kind: String { "a prediction (\(allCases.map(\.rawValue).joined(separator: ", ")))" }

    /// What diffusers and denoising-diffusion-pytorch call them.
    private static let otherNames: [String: Self] = [
        "pred_noise": .epsilon, "v_prediction": .v, "pred_v": .v, "sample": .x0, "pred_x0": .x0,
        "flow_prediction": .flow,
    ]

    package init?(node: Node) {
        guard let name = node.scalar?.string, let value = Self(rawValue: name) ?? Self.otherNames[name] else {
            return nil
        }
        self = value
    }

    package static func cure(for node: Node) -> String? {
        "name what the network has learnt to return: the noise is epsilon, the clean example x0, and the velocity of "
            + "flow matching is flow towards the noise or reverseFlow towards the data"
    }
}

extension NoiseSchedule: ConfigurationValue {
    package static var kind: String { "a noise schedule (\(allCases.map(\.rawValue).joined(separator: ", ")))" }

    /// The names of other programs leave the parameters open, so they are translated, but not accepted.
    package static func cure(for node: Node) -> String? {
        let words = (node.string ?? "").split(separator: " ").map(String.init)
        let form = "write it with the numbers of the network's training, as in"
        return switch words.first ?? "" {
        case "betas" where words.dropFirst().first.flatMap { Double($0) } == 0:
            "a first beta of 0 is a step without noise; put a small one in its place, such as 1e-8"
        case "betas": "give each step's beta, above 0 and below 1, not alphas, their products or sigmas"
        case "linear":
            "linear betas are \"ddpm betaStart=0.0001 betaEnd=0.02 steps=1000\", and the linear path of flow matching is flow"
        case "ddpm": "\(form) \"ddpm betaStart=0.0001 betaEnd=0.02 steps=1000 time=index\""
        case "stableDiffusion", "scaled_linear", "quad", "quadratic":
            "\(form) \"stableDiffusion betaStart=0.00085 betaEnd=0.012 steps=1000\""
        case "cosine", "squaredcos_cap_v2": "\(form) \"cosine steps=1000 offset=0.008 time=index\""
        case "flow": "\(form) \"flow shift=1 time=fraction\""
        case "karras", "edm": "\(form) \"karras sigmaMin=0.002 sigmaMax=80 rho=7\""
        default: "name that of the network's training, or give the beta of each step, as in \"betas 0.001 0.002 0.004\""
        }
    }
}

extension TableHints.Separator: ConfigurationWord {
    /// The sign itself stands for its name.
    package init?(node: Node) {
        guard let text = node.scalar?.string,
            let value = Self(rawValue: text) ?? Self.allCases.first(where: { $0.byte.map { [$0] } == Array(text.utf8) })
        else { return nil }
        self = value
    }

    package static func cure(for node: Node) -> String? { "name the file's, or save it with one of these" }
}

extension TableHints.DateOrder: ConfigurationWord {}

extension TableHints.Mark: ConfigurationWord {
    package static func cure(for node: Node) -> String? { "1.5 has a point, and 1,5 a comma" }
}

extension TableHints.Header: ConfigurationValue {
    package static var kind: String { "auto, none or the number of a line" }

    package init?(node: Node) {
        switch node.scalar?.string {
        case "auto": self = .auto
        case "none": self = .absent
        default:
            guard let line = Int(node: node), line > 0 else { return nil }
            self = .line(line)
        }
    }

    package static func cure(for node: Node) -> String? { "the first line has the number 1" }

    package var yaml: String {
        switch self {
        case .auto: "auto"
        case .absent: "none"
        case .line(let line): line.yaml
        }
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
    package static var kind: String { "[frequency of each axis, mean, standard deviation]" }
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
extension DistillationConfiguration.TrainedCalls: ConfigurationWord {}
extension DistillationConfiguration.DiscriminatorKind: ConfigurationWord {}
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

extension DataConfiguration.Source: ConfigurationValue {
    package static var kind: String { builtIn.map(\.key).joined(separator: ", ") + " or the path of a data file" }

    package init?(node: Node) {
        guard let text = String(node: node) else { return nil }
        self = Self.builtIn.first { $0.key == text }?.value ?? .file(path: text)
    }

    package var yaml: String {
        if case .file(let path) = self { path.yaml } else { Self.builtIn.first { $1 == self }?.key ?? "" }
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

extension ExportedValues: ConfigurationValue {
    package static var kind: String { "average, best, raw or a decay below 1" }

    package init?(node: Node) {
        switch node.scalar?.string {
        case "average": self = .average
        case "best": self = .best
        case "raw": self = .raw
        default:
            guard let decay = Double(node: node), (0..<1).contains(decay) else { return nil }
            self = .furtherAverage(decay: decay)
        }
    }

    package var yaml: String { if case .furtherAverage(let decay) = self { decay.yaml } else { name } }
}
