package import DMDTensors

/// The network inside a denoiser. A new network implements this protocol, and a `NetworkFamily` in `Models` makes it known
/// to configurations.
package protocol Backbone: Sendable {
    /// The weights it reads.
    var layout: ParameterLayout { get }

    /// The states that discriminators can read, in the order in which they are computed.
    var features: [Feature] { get }

    /// The feature that a discriminator reads if nobody names one. By default it is the last.
    var headFeature: Feature? { get }

    /// The channels of the embedding's vector; 0 if nothing may be added to it.
    var embeddingChannels: Int { get }

    /// The embedding of noise level and condition. The noise levels are given as c_noise, `[N]`. A network only reads the
    /// parts of the condition that it was built for.
    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding

    /// Returns the `wanted` features in this order and then, if `wantsOutput`, the network's output F. It ends after the
    /// last of them.
    ///
    /// Shapes: x and F `[N, H, W, C]`, a feature `[N, height, width, channels]`. x has the weights' precision, F is
    /// float32.
    func callAsFunction(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable]

    /// True if only kernels read and write numbers of tensors. Other networks cannot run on a device.
    var isMadeOfKernels: Bool { get }

    /// True if it must not be called between the steps of a discrete schedule, whose index may choose a row of a table.
    var knowsOnlySteps: Bool { get }

    /// Returns a condition in the form that the network reads, for benchmarks and forecasts. Its content means nothing.
    func exampleCondition(count: Int) -> Condition

    /// True if low-rank adapters change the layer with this name.
    func isAdaptable(_ layer: String) -> Bool
}

extension Backbone {
    package var headFeature: Feature? { features.last }
    package var knowsOnlySteps: Bool { false }
    package var isMadeOfKernels: Bool { true }
    package func exampleCondition(count: Int) -> Condition { Condition(labels: [Int](repeating: 0, count: count)) }
    package func isAdaptable(_ layer: String) -> Bool { false }

    /// The network's output F for noise levels, given as c_noise, and a condition.
    package func callAsFunction(
        _ x: Variable, conditioning: [Float], condition: Condition, _ weights: BoundWeights
    ) -> Variable {
        self(x, embed(conditioning, condition, weights), features: [], wantsOutput: true, weights)[0]
    }

    /// How many of the features must be computed to know the wanted ones.
    package func featureCount(for wanted: [Feature]) -> Int { (features.lastIndex(where: wanted.contains) ?? -1) + 1 }
}

/// A state inside a network that a discriminator can read, as an image of many channels.
package struct Feature: Sendable, Equatable {
    /// Weights of the discriminator contain it, such as `head.8x8.0.weight`.
    package let name: String
    package let channels: Int
    package let height: Int, width: Int

    package init(name: String, channels: Int, height: Int, width: Int) {
        (self.name, self.channels, self.height, self.width) = (name, channels, height, width)
    }

    /// A square state, which is named after its size.
    package init(channels: Int, resolution: Int) {
        self.init(name: "\(resolution)x\(resolution)", channels: channels, height: resolution, width: resolution)
    }
}

/// A noise level and a condition as numbers that the network's blocks read.
package struct Embedding {
    /// `[N, E]`. A network may make a single row for all examples.
    package var vector: Variable
    /// The states of a text's words or of a map's patches, `[N, T, K]`; nil in a network that reads none.
    package var text: Variable?
    /// How many of these states come before the padding, `[N]`; nil if the network reads all.
    package let textLengths: Tensor?
    /// As they were given; empty in a network that reads only the vector.
    package let noiseLevels: [Float]

    package init(_ vector: Variable, text: Variable? = nil, textLengths: Tensor? = nil, noiseLevels: [Float] = []) {
        (self.vector, self.text, self.textLengths, self.noiseLevels) = (vector, text, textLengths, noiseLevels)
    }
}
