import DMDConfiguration
import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDFiles
import DMDLibrary
import DMDModels
import DMDRuns
import DMDTensors
import DMDTraining
import DMDTransforms

/// The examples of the data's files before the judges. Held-out ones come first, and only these test the judges. Cells of a
/// detector are in its order.
struct JudgedArrays: JudgedData {
    let reader: EvidenceReader
    let indices: [Int], testingPlaces: [Int]
    let originals: (searched: [Int], others: [Int])
    /// Those of each place, in the units of the data.
    let conditions: [[Double]]
    let observer: ArrayObserver
    let givenSamples: Tensor?
    let fields: ArrayTransform.Fields

    private let kind: any ArrayKind, source: any OriginalArrays, prepared: PreparedArrays
    let studentTransform: ArrayTransform
    /// The places of a mask, and what real examples have there.
    private let masked: [(place: Int, value: Double)]

    var transform: ArrayTransform { prepared.transform }
    private var seed: UInt64 { kind.configuration.run.seed }

    init(_ kind: any ArrayKind, _ source: any OriginalArrays, student: NetworkWeights) throws {
        let (prepared, split) = (try kind.preparedExamples(), kind.split(count: source.count))
        let count = kind.evaluatedCount(of: source)
        let given = try GivenSamples(kind, source)
        let usable = [split.heldOut, split.training].map { all in given.map { all.filter($0.hasPartner) } ?? all }
        let heldOut = usable[0].spread(atMost: count)
        indices = heldOut + usable[1].spread(count: min(usable[1].count, count - heldOut.count))
        givenSamples = try given?.samples(for: indices)
        (testingPlaces, originals) = (Array(heldOut.indices), (split.training, split.heldOut))
        conditions = try prepared.conditions(indices)
        (self.kind, self.source, self.prepared) = (kind, source, prepared)
        studentTransform = try kind.calibrated(prepared.transform, for: student, keeps: true)

        let some = heldOut.spread(atMost: min(5000, max(4, (1 << 21) / source.elementCount)))
        let sample: [ArrayData.Row] = try source.rows(some).map {
            (prepared.transform.judged($0.values), $0.conditions)
        }
        let observer = try ArrayObserver(kind, source, prepared.transform, sample: sample)
        self.observer = observer
        reader = try .withResNet(
            names: observer.names, shape: observer.shape,
            grouping: observer.firstCondition.map { Grouping(name: $0.unit.name, words: $0.words) },
            sample: zip(sample, some).map { try observer.example($0, number: $1, of: "the data") })
        fields = kind.fields(of: prepared.transform)
        masked = zip(fields.values, fields.values.ranges).flatMap { field, places in
            (field.mask ?? []).joined().map { (places.lowerBound + $0, sample[0].values[places.lowerBound + $0]) }
        }
    }

    func student(_ network: Drawing) -> Drawing {
        network.choosing(among: studentTransform.candidates, kind.configuration) {
            studentTransform.choosing(among: $0, sigmaData: kind.sigmaData)
        }
    }

    func condition(of places: [Int]) throws -> Condition {
        try transform.condition(places.map { conditions[$0] }, seed: seed, sigmaData: kind.sigmaData)
    }

    func rows(_ indices: [Int]) throws -> [ArrayData.Row] {
        try source.rows(indices).map { (transform.judged($0.values), $0.conditions) }
    }

    func values(ofExamples indices: [Int]) throws -> [[Double]] { try rows(indices).map(\.values) }

    func values(of samples: Tensor, byStudent: Bool, _ range: Range<Int>, among places: [Int]) throws -> [[Double]] {
        let transform = byStudent ? studentTransform : transform
        let given = transform.conditionCount == 0 ? conditions : places[..<range.upperBound].map { conditions[$0] }
        return try transform.examples(samples.elements, conditions: given[range], seed: seed, sigmaData: kind.sigmaData)
            .map { masked.reduce(into: transform.judged($0)) { $0[$1.place] = $1.value } }
    }

    func example(_ values: [Double], at place: Int, of origin: String) throws -> EvidenceReader.Example {
        try observer.example((values, conditions[place]), number: place, of: origin)
    }

    /// A right sample for the numbers of a training example, such as its coarse map, lies next to it without being a copy.
    var searchableCount: Int { hasNumericConditions ? testingPlaces.count : indices.count }

    var hasNumericConditions: Bool { fields.conditions.haveNumbers }

    /// Copies are sought in the numbers that the networks learn. But whitened ones are mostly grain, and their nearest example
    /// does not look near.
    private var searchesValues: Bool { kind.configuration.data.whitening > 0 || transform.table != nil }

    func searchedNumbers(of samples: Tensor, byStudent: Bool) throws -> Tensor {
        let places = 0..<samples.shape[0]
        return searchesValues
            ? reader.points(try values(of: samples, byStudent: byStudent, places, among: Array(places))) : samples
    }

    func searchedNumbers(ofExamples indices: [Int]) throws -> Tensor {
        if searchesValues { return reader.points(try values(ofExamples: indices)) }
        return Tensor(
            try prepared.rows(indices, places: transform.networkPlaces), Shape(indices.count, prepared.elementCount))
    }
}

extension ArrayTransform {
    /// An example as the judges get it: in the detector's order, and with a number for each gap.
    fileprivate func judged(_ example: [Double]) -> [Double] { table?.marked(example) ?? inDetectorOrder(example) }
}

/// Describes an example of an array by numbers that float32 holds.
struct ArrayObserver {
    /// Nil for rows.
    let shape: ExampleShape?
    /// The unit of the first condition, and its classes if it has any.
    let firstCondition: (unit: ObservableUnit, words: [String]?)?

    private let observables: any ArrayObservables, units: [ObservableUnit]
    /// The numbers of a row that are not observables themselves.
    private let further: [(place: Int, unit: ObservableUnit)]
    private let transform: ArrayTransform, summary: ConditionSummary?

    var names: [String] { units.map(\.name) }

    /// `sample` has real examples, which give the units.
    init(_ kind: any ArrayKind, _ source: any ExampleSource, _ transform: ArrayTransform, sample: [ArrayData.Row])
        throws
    {
        let observables = try kind.judgedObservables(of: source)
        let observed = sample.map(observables.values)
        units = observables.names.enumerated().map { place, name in
            ObservableUnit(name, values: observed.map { $0[place] })
        }
        shape = try kind.judgedShape(of: source)
        further = (shape == nil ? observables.summedPlaces.spread(atMost: 2000) : []).map { place in
            (place, ObservableUnit("", values: sample.map { $0.values[place] }))
        }
        firstCondition = kind.fields(of: transform).conditions.first.map {
            (ObservableUnit($0.name(ofNumber: 0).onOneLine, values: sample.map { $0.conditions[0] }), $0.words)
        }
        (self.observables, self.transform) = (observables, transform)
        summary = kind.configuration.network.conditionArrays.map(ConditionSummary.init)
    }

    /// `number` and `origin` name the example if an observable is not finite.
    func observables(of row: ArrayData.Row, number: Int, of origin: String) throws(NotFinite) -> [Float] {
        let values = zip(units, observables.values(row)).map { $0($1) }
        guard let place = values.firstIndex(where: { !$0.isFinite }) else { return values }
        throw NotFinite(
            "\(units[place].name) in the evaluation's example \(number) of \(origin)",
            cure: "take another unit for the data")
    }

    func example(_ row: ArrayData.Row, number: Int, of origin: String) throws(NotFinite) -> EvidenceReader.Example {
        let own = further.map { $1(row.values[$0]) } + observables.statistics(row)
        return .init(
            values: row.values, observables: try observables(of: row, number: number, of: origin),
            statistics: encoded(row.conditions).spread(atMost: 500) + own,
            group: firstCondition?.unit(row.conditions[0]) ?? 0)
    }

    /// The conditions in the form that a network reads.
    func encoded(_ conditions: [Double]) -> [Float] {
        let numbers = transform.encoded(conditions: conditions)
        return summary?(numbers) ?? numbers
    }
}
