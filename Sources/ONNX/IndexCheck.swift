import DMDFiles
import DMDKernels
import DMDTensors

/// Finds times and conditions with which a network would read outside one of its tables, such as an embedding.
///
/// PyTorch raises there. A plan cannot, and would go on with a row of zeros. So the indices are computed beforehand, by the graph's own
/// steps. Those that depend on the noisy input or on weights are not checked.
package struct IndexCheck: Sendable {
    private struct Lookup {
        /// From time and conditions to the indices.
        let plan: Plan
        /// The numbers that it reads among those of an example. 0 is the time.
        let places: [Int]
        let allowed: Range<Int>
        let module: String
    }

    private let lookups: [Lookup]
    private let batch: Int
    /// The time and the conditions.
    private let inputs: [GraphPort]

    init(_ graph: Graph, _ pass: Pass) throws {
        let builder = pass.builder
        (batch, inputs) = (builder.batch, Array(graph.inputs.dropFirst()))
        lookups = try builder.lookups.compactMap { indices, rows, number in
            let node = graph.nodes[number]
            // The one-hot rows of other frameworks may be empty.
            guard builder.dependence(indices) == .conditions, indices.count > 0,
                node.operation != "OneHot" || graph.producer == "pytorch"
            else { return nil }
            let result = try builder.dense(indices)
            let read = (builder.steps.needed(for: [result]).flatMap(\.operands) + [result]).filter {
                $0.buffer == pass.known.buffer
            }
            // ONNX counts negative indices from the end. PyTorch does so in brackets, but not in an embedding, gather or one_hot.
            let wraps =
                node.operation == "Gather"
                ? graph.kinds[node.inputs[0]] != "PARAMETER"
                : node.operation == "GatherND" || graph.producer != "pytorch"
            return Lookup(
                plan: Plan(builder, results: [result]),
                places: Set(read.flatMap(\.strides.places).map { $0 % pass.known.sizes[1] }).sorted(),
                allowed: (wraps ? -rows : 0)..<rows, module: node.module)
        }
    }

    /// False if all conditions are safe.
    package var readsConditions: Bool { lookups.contains { !$0.places.contains(0) } }

    /// Describes the first index outside its table among those that depend on the time. `conditions` are those of one example.
    package func fault(times: [Float], conditions: [Float]) -> String? {
        lookups.lazy.filter { $0.places.contains(0) }.compactMap { lookup in
            fault(of: lookup, times.map { time in lookup.places.map { $0 == 0 ? time : conditions[$0 - 1] } })
        }.first
    }

    /// The same for the other indices, with a row of `conditions` for each example.
    package func fault(conditions: [[Float]]) -> String? {
        lookups.lazy.filter { !$0.places.contains(0) }.compactMap { lookup in
            fault(of: lookup, conditions.map { row in lookup.places.map { row[$0 - 1] } })
        }.first
    }

    /// Each of the `examples` has the numbers that the lookup reads.
    private func fault(of lookup: Lookup, _ examples: [[Float]]) -> String? {
        var seen = Set<[Float]>()
        let distinct = examples.filter { seen.insert($0).inserted }
        for first in stride(from: 0, to: distinct.count, by: batch) {
            let some = Array(distinct[first...].prefix(batch))
            guard strayIndex(of: lookup, some) != nil else { continue }
            for example in some {
                guard let index = strayIndex(of: lookup, [example]) else { continue }
                let names = zip(inputs, inputs.map(\.width).consecutiveRanges).filter {
                    lookup.places.contains(where: $1.contains)
                }.map(\.0.name)
                return
                    "with \(names.listed()) = \(example.map { NumberText.round(Double($0)) }.listed(most: 8)), the network reads row "
                    + "\(NumberText.round(Double(index))) of a table in \(lookup.module.onOneLine), which has the rows 0 to \(lookup.allowed.upperBound - 1)"
            }
        }
        return nil
    }

    /// An index outside the table, for at most a batch of examples.
    private func strayIndex(of lookup: Lookup, _ examples: [[Float]]) -> Float? {
        let width = inputs.reduce(0) { $0 + $1.width }
        var numbers = [Float](repeating: 0, count: batch * width)
        for row in 0..<batch {
            for (place, number) in zip(lookup.places, examples[row % examples.count]) {
                numbers[row * width + place] = number
            }
        }
        // It also stands in for the noisy input, which the plan does not read.
        let known = Variable(Tensor(numbers, Shape(batch, width)))
        return lookup.plan([known, known], .frozen(NetworkWeights(ParameterLayout())))[0].value.elements.first {
            Int(exactly: $0).map(lookup.allowed.contains) != true
        }
    }
}
