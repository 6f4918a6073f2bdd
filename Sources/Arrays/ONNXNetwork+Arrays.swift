import DMDDatasets
import DMDFiles
import DMDONNX

extension ONNXNetwork {
    /// Conditions reach the inputs in their order. Throws if one has the name of another input than it would reach.
    func checkOrder(of fields: [Field]) throws(DatasetError) {
        let inputs = conditions.map(\.name)
        for (name, input) in zip(fields.map(\.name), inputs)
        where fields.count == inputs.count && name != input && inputs.contains(name) {
            throw .unusable(
                source: "data.conditions",
                problem:
                    "\(name) would reach the teacher's input \(input); name them in this order: \(inputs.listed(most: 40))"
            )
        }
    }

    /// Throws unless the arrays have the sizes of the inputs. They may be flat, and several columns may make up one input.
    func checkReads(_ arrays: ArrayData) throws(DatasetError) {
        func fit(_ fields: [Field], _ ports: [GraphPort]) -> Bool {
            let places = ports.map(\.width).consecutiveRanges
            return fields.width == places.last?.upperBound ?? 0
                && zip(fields, fields.ranges).allSatisfy { field, own in
                    let axes = field.sizes.filter { $0 > 1 }
                    return zip(ports, places).contains { port, range in
                        own.clamped(to: range) == own
                            && (axes.count < 2 || port.sizes.filter { $0 > 1 }.suffix(axes.count) == axes)
                    }
                }
        }
        for (key, fields, ports) in [
            ("data.values", arrays.valueFields, [noisy]), ("data.conditions", arrays.conditionFields, conditions),
        ] {
            if let words = fields.first(where: { $0.words != nil }) {
                throw .badArray(
                    name: words.name, problem: "it has words; give the numbers that the teacher saw in its training")
            }
            guard !fit(fields, ports) else { continue }
            throw .unusable(
                source: key,
                problem: "an example has \(fields.map { "\($0.name) \($0.sizes)" }.listed()), but the teacher reads "
                    + (ports.isEmpty ? "no conditions" : ports.map { "\($0.name) \($0.sizes)" }.listed())
                    + "; give the arrays as it saw them in its training, in this order")
        }
    }
}
