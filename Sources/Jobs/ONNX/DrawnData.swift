import DMDArrays
package import DMDConfiguration
import DMDCoordination
import DMDDatasets
package import DMDDiffusion
import DMDFiles
import DMDModels
import DMDONNX
import DMDRuns
import DMDTensors
import DMDTraining
import Foundation

/// Samples of an ONNX teacher with their conditions, which stand in for data that nobody has.
package struct DrawnData {
    package private(set) var run: RunConfiguration
    private let conditions: ArrayData?

    /// With fewer, a run has no useful verdict, and its discriminator learns them by heart.
    package static let fewest = 200
    /// More add little, and all are in memory.
    package var most: Int {
        min(20_000, max(Self.fewest, (1 << 26) / (run.network.imageChannels + run.network.numberCount)))
    }

    /// `path` is a file with the arrays of `data.conditions`, or with those that are named like the teacher's inputs.
    ///
    /// Throws: if the teacher, the conditions and the keys do not fit together.
    package init(_ draft: RunConfiguration, conditionsIn path: String?) throws {
        var run = draft
        let graph = try run.graph(at: run.teacher.weights)
        let inputs = graph.conditions.map(\.name)
        let names =
            run.data.conditions.isEmpty
            ? inputs + run.data.maskNames.filter { !inputs.contains($0) } : run.data.conditions
        guard names.isEmpty == (path == nil) else {
            throw CommandFailure(
                .usage,
                path == nil
                    ? "the teacher reads \(names.listed()); give a file with these arrays in --conditions"
                    : "the teacher has no conditions; leave --conditions out")
        }
        do {
            conditions = try path.map {
                try ArrayData(path: $0, values: ArrayFile.isNPY($0) ? [] : names, conditions: [])
            }
        } catch DatasetError.noArray(let path, let wanted, let found) {
            throw CommandFailure(
                .badData,
                "\(path) lacks the condition `\(wanted)`; it has: \(found); name the right ones in data.conditions")
        }
        run.network.graph = graph
        PlainArrayKind.setNetwork(of: &run, sizes: [graph.noisy.width], numberCount: 0)
        run.network.imageChannels = graph.noisy.width
        run.data.conditions = names
        try run.useConditions(Self.fields(of: conditions, named: names), exampleSizes: graph.noisy.sizes)
        run.network.use(graph)
        run.evaluate.batch = min(256, max(4, (1 << 14) / graph.noisy.width))
        for relation in RunConfiguration.relations
        where relation.key.hasPrefix("network.") || relation.key.hasSuffix("Guidance") {
            if let problem = relation.problem(run) {
                throw CommandFailure(.badConfiguration, "\(relation.key): \(problem)")
            }
        }
        // No data tell where the levels should lie. So they span the schedule, as far as the prediction is of use.
        let top = min(
            run.network.noiseSchedule.range.upperBound,
            [.denoiser, .score].contains(run.network.prediction) ? .infinity : 40)
        run.teacher.logSigmaDeviation =
            log(top / min(top / 10, max(top / 4000, run.network.noiseSchedule.range.lowerBound))) / 6.5
        run.teacher.logSigmaMean = log(top) - 3 * run.teacher.logSigmaDeviation
        self.run = run
    }

    private static func fields(of conditions: ArrayData?, named names: [String]) -> [Field] {
        zip(names, conditions?.valueFields ?? []).map {
            Field(name: $0, sizes: $1.sizes, kind: $1.kind, words: $1.words)
        }
    }

    package var sampler: any TeacherSampler {
        run.sampler(run.teacher.sampler, steps: run.evaluate.teacherHeunSteps, guidance: run.distil.teacherGuidance)
    }

    /// Writes the array `values` and the conditions, which it takes in random order. `report` gets the number of finished samples.
    package func write(count: Int, to path: String, report: (Int) -> Void = { _ in }) throws {
        let order = SampleOrder(seed: run.run.seed, count: conditions?.count ?? 1)
        let rows =
            try conditions?.rows((0..<count).map { order.sample(at: $0).index }).map(\.values)
            ?? Array(repeating: [], count: count)
        let condition = Condition(labels: rows.map { _ in 0 }, numbers: rows.map { $0.map(Float.init) })
        if let refusal = run.network.refusal(of: condition) { throw CommandFailure(.badData, "conditions: \(refusal)") }
        let (teacher, width) = (ThreadedTeacher(run), run.network.imageChannels)
        let portion = teacher.threads * run.evaluate.batch * max(1, count / (20 * teacher.threads * run.evaluate.batch))
        var values: [Float] = []
        for first in stride(from: 0, to: count, by: portion) {
            let drawn = try teacher.samples(first..<min(count, first + portion), of: condition, with: sampler).elements
            guard drawn.allSatisfy(\.isFinite) else {
                throw CommandFailure(
                    .badData, "the teacher's samples are not finite; check network.prediction and network.noiseSchedule"
                )
            }
            values += drawn
            report(values.count / width)
        }
        let fields = Self.fields(of: conditions, named: run.data.conditions)
        let samples = TableFile.Column(Field(name: "values", sizes: run.network.arraySizes, kind: .float32)) {
            values[$0.lowerBound * width..<$0.upperBound * width].map(Double.init)
        }
        let known = zip(fields, fields.ranges).map { field, places in
            TableFile.Column(field) { rows[$0].flatMap { $0[places] } }
        }
        try TableFile([samples] + known, count: count).write(to: path)
    }
}
