package import DMDDiffusion
package import DMDEvaluation
package import DMDFiles
import DMDPublished
package import DMDTensors

/// The real examples with which a verdict compares samples. Each has a *place*, from 0, and the sample of this place has its
/// conditions. An *index* is the number of an example in the data.
package protocol JudgedData {
    var reader: EvidenceReader { get }
    /// The index of the example in each place.
    var indices: [Int] { get }
    /// The places whose examples may test the judges. None of them has helped to choose the student.
    var testingPlaces: [Int] { get }
    /// The indices among which copies are sought, and others, which show how near an example comes to them by chance.
    var originals: (searched: [Int], others: [Int]) { get }
    /// The samples of so many first places may be searched for copies. By default all.
    var searchableCount: Int { get }

    /// True if some conditions are numbers, so that hardly two examples have the same. By default false.
    var hasNumericConditions: Bool { get }

    /// The sample of each place that the teacher's owner has drawn, in the networks' numbers. By default nil, and the run draws them.
    var givenSamples: Tensor? { get }

    /// The student's samples as people get them. By default they are those of its `network`.
    func student(_ network: Drawing) -> Drawing

    /// What the networks are told in order to draw for these places.
    func condition(of places: [Int]) throws -> Condition

    /// The values that people get of real examples, and of the part `range` of those that were drawn for `places`.
    func values(ofExamples indices: [Int]) throws -> [[Double]]
    func values(of samples: Tensor, byStudent: Bool, _ range: Range<Int>, among places: [Int]) throws -> [[Double]]

    /// Such values with their observables and conditions. `origin` names them in an error, as in "the student".
    func example(_ values: [Double], at place: Int, of origin: String) throws -> EvidenceReader.Example

    /// The numbers in which copies are sought, `[N, numbers]`: those of real examples, and of the samples of the first places.
    func searchedNumbers(ofExamples indices: [Int]) throws -> Tensor
    func searchedNumbers(of samples: Tensor, byStudent: Bool) throws -> Tensor
}

extension JudgedData {
    package var givenSamples: Tensor? { nil }
    package func student(_ network: Drawing) -> Drawing { network }
    package var hasNumericConditions: Bool { false }
    package var searchableCount: Int { indices.count }
}

extension EvidenceReader {
    /// The reader that looks at pictures and maps through the ResNet too.
    package static func withResNet(names: [String], shape: ExampleShape?, grouping: Grouping?, sample: [Example]) throws
        -> Self
    {
        let network = shape?.gridSizes.count == 2 ? try ResNet18() : nil
        return Self(
            names: names, shape: shape, grouping: grouping, sample: sample,
            features: network.map { (ResNet18.featureCount, $0.features) })
    }
}
