import DMDDiffusion
import DMDFiles
import DMDONNX

// What `network.unconditional` and `network.guidedTimes` mean.
extension NetworkConfiguration {
    package var guidedTimeRange: ClosedRange<Float>? {
        guidedTimes.count == 2 && guidedTimes[0] < guidedTimes[1] ? Float(guidedTimes[0])...Float(guidedTimes[1]) : nil
    }

    /// The numbers that stand for no such input, with nil for one that stays. Nil if the text does not fit the input.
    private func numbers(_ text: String, for input: GraphPort) -> [Float?]? {
        if text == "same" { return Array(repeating: nil, count: input.width) }
        let numbers =
            text == "stored"
            ? graph?.storedUnconditional(of: input) : Float(text).map { Array(repeating: $0, count: input.width) }
        guard let numbers, numbers.count == input.width,
            numbers.allSatisfy({ input.type.isWhole ? Int(exactly: $0) != nil : $0.isFinite })
        else { return nil }
        return numbers
    }

    private var unconditionalNumbers: [Float?] {
        zip(unconditional, graph?.conditions ?? []).flatMap { numbers($0, for: $1) ?? [] }
    }

    /// Nil if the network has its own way to read no condition.
    var replacingConditions: (@Sendable (Condition) -> Condition)? {
        let numbers = unconditionalNumbers
        guard !numbers.isEmpty else { return nil }
        if arraySizes.isEmpty {
            return { Condition(labels: $0.labels.map { label in numbers[0].map { Int($0) } ?? label }) }
        }
        return { condition in
            Condition(
                labels: condition.labels,
                numbers: condition.numbers.map { row in
                    zip(numbers, row).map { $0 ?? $1 } + row.dropFirst(numbers.count)
                })
        }
    }

    var guidanceFault: NetworkFault? {
        unconditionalProblem.map { NetworkFault("network.unconditional", $0) }
            ?? guidedTimesProblem.map { NetworkFault("network.guidedTimes", $0) }
    }

    private var unconditionalProblem: String? {
        guard !unconditional.isEmpty else { return nil }
        guard let graph else { return backbone == .onnx ? nil : "is for an ONNX file in teacher.weights; leave it out" }
        guard !graph.conditions.isEmpty else { return "is for a teacher with conditions; leave it out" }
        guard unconditional.count == graph.conditions.count else {
            return "needs an entry for each of the teacher's conditions: \(graph.conditions.map(\.name).listed())"
        }
        for (text, input) in zip(unconditional, graph.conditions) where numbers(text, for: input) == nil {
            return
                "\(text.onOneLine) does not fit \(input.name.onOneLine); give a \(input.type.isWhole ? "whole " : "")number, same, "
                + "or stored if the file has an initializer \(input.unconditionalName.onOneLine) of \(input.sizes)"
        }
        return unconditional.allSatisfy { $0 == "same" } ? "changes no condition; give a number for at least one" : nil
    }

    /// A range with so few levels is in other units than the network's time.
    private static let fewestGuidedLevels = 5

    private var guidedTimesProblem: String? {
        guard !guidedTimes.isEmpty else { return nil }
        let times = noiseSchedule.sigmas(Array(0..<NoiseSchedule.levels)).map(preconditioning.conditioning).sorted()
        guard times.count(where: { guidedTimeRange?.contains($0) == true }) < Self.fewestGuidedLevels else {
            return nil
        }
        return
            "has hardly any of the network's times, which go \(NumberText.range(Double(times[0])...Double(times[times.count - 1]))); give it in these units"
    }
}
