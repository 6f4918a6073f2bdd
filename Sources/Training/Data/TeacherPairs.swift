package import DMDConfiguration
import DMDDatasets
package import DMDDiffusion
import DMDModels
import DMDPublished
import DMDRuns
package import DMDTensors

/// The pairs of noise and the teacher's image that the regression loss draws from.
///
/// Pair i has unit noise number i. Its image comes from the teacher's deterministic sampler, which starts from that
/// noise at the largest noise level. The student may start from a lower one, but the teacher must not. At that level,
/// noised data still show something of the image, so pure noise would lead the teacher to images unlike the data.
///
/// The loss trains each call of a student with several calls. So the sampler's state at the noise level of each later
/// call is stored with the image.
package struct TeacherPairs {
    /// `[count, calls * H, W, C]`: for each pair the states of the later calls, then the image.
    private let images: Tensor
    private let calls: Int
    private let condition: ConditionOfPairs
    private let seed: UInt64
    /// Brings drawn images within the student's reach.
    fileprivate var target: (Tensor, Condition) -> Tensor = { samples, _ in samples }

    /// Returns the teacher's condition for some pairs.
    package typealias ConditionOfPairs = (_ pairs: [Int]) throws -> Condition

    /// `images` is what ``joined(_:)`` makes, in the order of the pairs.
    package init(_ images: Tensor, calls: Int, seed: UInt64, condition: @escaping ConditionOfPairs) {
        (self.images, self.calls, self.condition, self.seed) = (images, calls, condition, seed)
    }

    /// Images of the same pairs, each `[N, H, W, C]`, as one tensor `[N, images · H, W, C]`.
    package static func joined(_ images: [Tensor]) -> Tensor {
        let shape = images[0].shape
        let result = Tensor(uninitialized: Shape([shape[0], images.count * shape[1]] + shape.list.dropFirst(2)))
        for sample in 0..<shape[0] {
            let joined = images.flatMap { $0.samples(sample..<sample + 1).elements }
            _ = result.samples(sample..<sample + 1).buffer.update(fromContentsOf: joined)
        }
        return result
    }

    /// The unit noise of the pairs `range`, `[n, H, W, C]`. `shape` is the shape of one image.
    package static func noise(_ range: Range<Int>, shape: [Int], seed: UInt64) -> Tensor {
        RandomStream(seed: seed, purpose: .pairNoise)
            .normal(Shape([range.count] + shape), step: 0, firstSample: range.lowerBound)
    }

    /// Draws a pair for each of `count` samples of a step, from `firstSample` on, for one of the student's calls. The
    /// draws are with replacement and depend on (seed, step, sample). Their seed is not that of the pairs.
    ///
    /// Throws: if a caption cannot be read any more.
    package func draw(_ count: Int, call: Int = 0, seed drawSeed: UInt64, step: Int, firstSample: Int) throws
        -> NoiseSamplePairs
    {
        let stream = RandomStream(seed: drawSeed, purpose: .pairIndex)
        let pairs = (0..<count).map {
            stream.integer(in: 0...images.shape[0] - 1, step: step, sample: firstSample + $0)
        }
        let shape = [images.shape[1] / calls] + images.shape.list.dropFirst(2)
        let sizes = Shape([count] + shape)
        let (inputs, drawn) = (Tensor(uninitialized: sizes), Tensor(uninitialized: sizes))
        let size = shape.reduce(1, *)
        for (n, pair) in pairs.enumerated() {
            let stored = images.samples(pair..<pair + 1).buffer
            func image(_ number: Int) -> Slice<UnsafeMutableBufferPointer<Float>> {
                stored[number * size..<(number + 1) * size]
            }
            _ = drawn.samples(n..<n + 1).buffer.update(fromContentsOf: image(calls - 1))
            let noise = inputs.samples(n..<n + 1).buffer
            if call > 0 {
                _ = noise.update(fromContentsOf: image(call - 1))
            } else {
                _ = noise.update(fromContentsOf: Self.noise(pair..<pair + 1, shape: shape, seed: seed).elements)
            }
        }
        let known = try condition(pairs)
        return NoiseSamplePairs(call: call, noise: inputs, images: target(drawn, known), condition: known)
    }
}

/// Makes the pairs of a run. Pair i has label i mod classes, or the caption and the numbers of the run's sample i.
struct PairSource {
    let identity: PairIdentity
    /// Where the run keeps them.
    let files: BatchFiles
    private let teacher: FrozenTeacher, sampler: any TeacherSampler
    private let condition: TeacherPairs.ConditionOfPairs
    private let clipsSamples: Bool

    init(_ configuration: RunConfiguration, _ teacher: FrozenTeacher, _ examples: any ExampleSource) {
        let (settings, network, seed) = (configuration.distil, configuration.network, configuration.run.seed)
        let data = TrainingExamples(examples, seed: seed)
        condition =
            network.readsCaptions || network.numberCount > 0
            ? { try data.condition(ofSamples: $0) }
            : { pairs in Condition(labels: pairs.map { $0 % network.trainedLabelCount }) }
        let published = configuration.teacher.model.map {
            RunCache(configuration).sha256(of: "teacher", at: $0.path) { teacher.weights.sha256 }
        }
        let identity = PairIdentity(
            teacher: published ?? teacher.weights.sha256, heunSteps: settings.pairHeunSteps,
            sampler: configuration.teacher.sampler, laterSigmas: Array(settings.studentSigmas.dropFirst()),
            guidance: settings.teacherGuidance,
            captions: network.readsCaptions ? examples.captionsSHA256 : nil, seed: seed)
        files =
            BatchFiles(
                folder: RunFolderLayout(configuration.run.folder).pairs, origin: identity.metadata,
                batch: configuration.evaluate.batch, count: settings.pairs
            ).keepingBatch
        (self.identity, self.teacher, sampler) = (identity, teacher, configuration.pairSampler)
        clipsSamples = configuration.imitate.clipsSamples
    }

    private var imageSizes: [Int] { Array(teacher.denoiser.shape(1).list.dropFirst()) }
    private var calls: Int { identity.laterSigmas.count + 1 }
    private var joinedSizes: [Int] { [calls * imageSizes[0]] + imageSizes.dropFirst() }

    /// The content of a file: see ``TeacherPairs/joined(_:)``.
    func images(_ range: Range<Int>) throws -> Tensor {
        var states: [Tensor] = []
        let images = sampler.sample(
            teacher.denoiser, teacher.weights, noise: TeacherPairs.noise(range, shape: imageSizes, seed: identity.seed),
            condition: try condition(Array(range)), stops: identity.laterSigmas.map { Float($0) }
        ) { states.append($0) }
        return TeacherPairs.joined(states + [images])
    }

    /// Throws: unless all files are there, intact, and of this identity.
    func stored() throws -> TeacherPairs { pairs(try files.readAll(joinedSizes)) }

    /// The same pairs without any file.
    func made() throws -> TeacherPairs {
        let all = Tensor(uninitialized: Shape([files.count] + joinedSizes))
        for range in (0..<files.fileCount).map(files.range) {
            _ = all.samples(range).buffer.update(fromContentsOf: try images(range).elements)
        }
        return pairs(all)
    }

    private func pairs(_ images: Tensor) -> TeacherPairs {
        var pairs = TeacherPairs(images, calls: calls, seed: identity.seed, condition: condition)
        if clipsSamples { pairs.target = teacher.clipped }
        return pairs
    }
}

/// Everything that the teacher's pairs of a run depend on. Pairs with another identity cannot be used.
package struct PairIdentity: Sendable, Equatable {
    /// SHA-256 of the teacher's weights, as hexadecimal digits.
    package let teacher: String
    /// Heun steps of the teacher's sampler.
    package let heunSteps: Int
    package var sampler = TeacherConfiguration.Sampler.heun
    /// The noise levels of the student's later calls.
    package let laterSigmas: [Double]
    /// Scale of the teacher's guidance.
    package var guidance = 1.0
    /// SHA-256 of the captions that the pairs are drawn from; nil for labels.
    package var captions: String?
    /// Seed of the noise.
    package let seed: UInt64

    /// True for the metadata of pairs that the same teacher made with other settings.
    func hasOtherSettings(_ stored: [String: String]) -> Bool {
        stored["teacher.sha256"] == teacher
            && ["heun_steps", "sampler", "sigmas", "guidance"].contains { stored[$0] != metadata[$0] }
    }

    /// The entries for the metadata of a file. The keys appear in error messages.
    package var metadata: [String: String] {
        var metadata = [
            "teacher.sha256": teacher, "heun_steps": String(heunSteps), "sigmas": "\(laterSigmas)",
            "guidance": "\(guidance)", "seed": String(seed),
        ]
        metadata["captions.sha256"] = captions
        metadata["sampler"] = sampler == .heun ? nil : sampler.rawValue
        return metadata
    }
}
