package import DMDDatasets
package import DMDDiffusion
import DMDFiles
package import DMDTensors
import Foundation
import Synchronization

/// Gives the stages their batches. It decides which example each sample of each step is.
package struct TrainingExamples: Sendable {
    package let source: any ExampleSource
    private let order: SampleOrder
    /// The examples that the stages get, or nil for all.
    private let members: [Int]?
    private let ahead = BatchesAhead()

    /// All images, or the given ones, in the order of the seed.
    package init(_ source: any ExampleSource, seed: UInt64, members: [Int]? = nil) {
        self.source = source
        self.members = members
        order = SampleOrder(seed: seed, count: members?.count ?? source.count)
    }

    /// The number of images in an epoch.
    package var count: Int { order.count }

    /// Returns the samples `first..<first + count` of the run's endless sequence. Each epoch has every image once.
    package func batch(first: Int, count: Int) throws(DatasetError) -> (examples: Tensor, condition: Condition) {
        let samples = first..<first + count
        if let examples = try ahead.take(samples) { return examples.batch }
        return try source.examples(indices(samples)).batch
    }

    /// Begins to read the samples that the next step will need, while this one is computed.
    package func readAhead(_ batches: [Range<Int>]) {
        ahead.begin(batches) { samples throws(DatasetError) in try source.examples(indices(samples)) }
    }

    /// Returns the examples with these indices in the data set.
    package func gather(_ indices: [Int]) throws(DatasetError) -> (examples: Tensor, condition: Condition) {
        try source.examples(indices).batch
    }

    /// Returns all images of the data set, in their own order. If these have more than `mostValues` values, returns
    /// only as many as fit, in the order of the seed.
    package func sample(mostValues: Int = 1 << 24) throws(DatasetError) -> LabelledExamples {
        let most = max(1, mostValues / source.elementCount)
        return try source.examples(count <= most ? members ?? Array(0..<count) : indices(0..<most))
    }

    /// Splits the images for the classifier. It learns `training`, and is tested with `heldOut`, which is one image in
    /// five. It learns an image of each class, even if the class has only one.
    package func splitForClassifier(seed: UInt64) -> (training: TrainingExamples, heldOut: [Int]) {
        let (split, labels) = (HeldOutSplit(count: source.count, seed: seed), source.labels)
        var learnt = Set(split.training.map { labels[$0] })
        let moved = Set(split.heldOut.filter { learnt.insert(labels[$0]).inserted })
        return (
            TrainingExamples(source, seed: seed, members: (split.training + moved).sorted()),
            split.heldOut.filter { !moved.contains($0) }
        )
    }

    /// The indices in the data set of some samples, which are numbered as in ``batch(first:count:)``.
    func indices(_ samples: some Sequence<Int>) -> [Int] {
        samples.map { sample in
            let index = order.sample(at: sample).index
            return members?[index] ?? index
        }
    }
}

extension LabelledExamples {
    /// The examples as a tensor, and what is known about them. Kernels take four axes: pictures are `[N, H, W, C]`, and all
    /// else is `[N, 1, 1, numbers]`.
    package var batch: (examples: Tensor, condition: Condition) {
        let sizes = shape.pictureSide == nil ? [1, 1, shape.count] : shape.sizes
        return (
            Tensor(pixels, Shape([count] + sizes)),
            Condition(labels: labels, numbers: numbers, captions: captions, texts: encodedCaptions?.texts)
        )
    }
}

extension EncodedCaptions {
    /// The captions in the form that a condition needs.
    fileprivate var texts: [EncodedText] {
        func text(_ states: [Float]) -> EncodedText.States {
            EncodedText.States(tokens: Array(states.dropLast(pooledCount)), pooled: states.suffix(pooledCount))
        }
        let nothing = text(nothing)
        return states.map { EncodedText(text($0), nothing: nothing, sizes: sizes) }
    }
}

/// Reads batches on a thread of its own while a step is computed. It holds at most those of this step and of the next.
///
/// The places of its samples in the run's sequence identify a batch. So reading ahead never changes what a step gets.
final class BatchesAhead: Sendable {
    private let thread = DispatchQueue(label: "dmd2.examples")
    private let steps = Mutex<(this: [Range<Int>: Batch], next: [Range<Int>: Batch])>(([:], [:]))

    /// Begins to read the batches of the next step. Drops those of earlier steps that nobody asked for.
    func begin(
        _ batches: [Range<Int>],
        read: @escaping @Sendable (Range<Int>) throws(DatasetError) -> LabelledExamples
    ) {
        let begun = batches.map { samples in
            let batch = Batch()
            thread.async { batch.fulfil { () throws(DatasetError) in try read(samples) } }
            return (samples, batch)
        }
        steps.withLock { $0 = ($0.next, Dictionary(begun) { first, _ in first }) }
    }

    /// Waits for a batch and returns it. Returns nil if `begin` did not name it.
    func take(_ samples: Range<Int>) throws(DatasetError) -> LabelledExamples? {
        let batch = steps.withLock { $0.this.removeValue(forKey: samples) ?? $0.next.removeValue(forKey: samples) }
        return try batch?.value()
    }

    private final class Batch: @unchecked Sendable {  // nobody reads the result before the group is left
        private let isReading = DispatchGroup()
        private var result: Result<LabelledExamples, DatasetError>?

        init() { isReading.enter() }

        func fulfil(_ read: () throws(DatasetError) -> LabelledExamples) {
            result = Result(catching: read)
            isReading.leave()
        }

        func value() throws(DatasetError) -> LabelledExamples? {
            isReading.wait()
            return try result?.get()
        }
    }
}

extension ExampleSource {
    /// SHA-256 of all captions in their order, as hexadecimal digits.
    package var captionsSHA256: String {
        var hasher = SHA256Hasher()
        for caption in captions { Array((caption + "\n").utf8).withUnsafeBytes { hasher.update($0) } }
        return hasher.finish()
    }
}
