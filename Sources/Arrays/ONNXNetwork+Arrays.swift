import DMDDatasets
import DMDFiles
import DMDONNX

extension ONNXNetwork {
    func checkReads(values: [Field]) throws(DatasetError) { try check(values, fit: [noisy], key: "data.values") }

    /// Conditions reach the inputs in their order. Throws also if one has the name of another input than it would reach.
    func checkReads(conditions fields: [Field]) throws(DatasetError) {
        let inputs = conditions.map(\.name)
        for (name, input) in zip(fields.map(\.name), inputs)
        where fields.count == inputs.count && name != input && inputs.contains(name) {
            throw .unusable(
                source: "data.conditions",
                problem:
                    "\(name) would reach the teacher's input \(input); name them in this order: \(inputs.listed(most: 40))"
            )
        }
        try check(fields, fit: conditions, key: "data.conditions")
    }

    /// Throws unless the arrays have the sizes of the inputs. They may be flat, and several may make up one input.
    private func check(_ fields: [Field], fit ports: [GraphPort], key: String) throws(DatasetError) {
        if let words = fields.first(where: { $0.words != nil }) {
            throw .badArray(
                name: words.name, problem: "it has words; give the numbers that the teacher saw in its training")
        }
        let places = ports.map(\.width).consecutiveRanges
        let haveAxes = zip(fields, fields.ranges).allSatisfy { field, own in
            let axes = field.sizes.filter { $0 > 1 }
            return zip(ports, places).contains { port, range in
                let isPartOfRow = port.sizes.count == 1 && own != range
                return own.clamped(to: range) == own
                    && (axes.count < 2 || isPartOfRow || port.sizes.filter { $0 > 1 }.suffix(axes.count) == axes)
            }
        }
        guard !haveAxes || fields.width != places.last?.upperBound ?? 0 else { return }
        throw .unusable(
            source: key,
            problem: "an example has \(fields.map { "\($0.name) \($0.sizes)" }.listed()), but the teacher reads "
                + (ports.isEmpty ? "no conditions" : ports.map { "\($0.name) \($0.sizes)" }.listed())
                + "; give the arrays as it saw them in its training, in this order")
    }
}
