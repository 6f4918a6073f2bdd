package import DMDDiffusion
import DMDFiles
package import DMDONNX
import DMDTensors

/// The user's own network, `network.type: onnx`. Arrays and their conditions enter as they are. Pictures enter as `[C, H, W]`, and
/// their label is the only condition.
struct ONNXBackbone: Backbone {
    let network: ONNXNetwork
    let readsPictures: Bool
    /// The numbers of a condition after those that the network reads.
    let unreadCount: Int
    let embeddingChannels = 0, knowsOnlySteps = true

    var layout: ParameterLayout { network.layout }
    var features: [Feature] { [Feature(channels: network.featureWidth, resolution: 1)] }
    private var numberCount: Int { network.conditions.reduce(0) { $0 + $1.width } }

    func exampleCondition(count: Int) -> Condition {
        Condition(
            labels: Array(repeating: 0, count: count),
            numbers: Array(repeating: Array(repeating: 0, count: numberCount + unreadCount), count: count))
    }

    /// Only puts time and conditions side by side.
    func embed(_ noiseLevels: [Float], _ condition: Condition, _ weights: BoundWeights) -> Embedding {
        let numbers = readsPictures && numberCount > 0 ? condition.knownLabels.map { [Float($0)] } : condition.numbers
        let rows = zip(noiseLevels, numbers).flatMap { [network.input(forTime: $0)] + $1.prefix(numberCount) }
        return Embedding(Variable(Tensor(rows, Shape(noiseLevels.count, 1 + numberCount))))
    }

    func callAsFunction(
        _ x: Variable, _ embedding: Embedding, features wanted: [Feature], wantsOutput: Bool, _ weights: BoundWeights
    ) -> [Variable] {
        let input = readsPictures ? reorderAxes(x, [2, 0, 1]) : x
        let kinds: [ONNXNetwork.Result] = wanted.map { _ in .feature } + (wantsOutput ? [.output] : [])
        return zip(kinds, network(input, known: embedding.vector, kinds, weights)).map { kind, y in
            kind == .output && readsPictures
                ? reorderAxes(reshape(y, input.shape), [1, 2, 0]) : reshape(y, Shape(y.shape[0], 1, 1, y.shape[1]))
        }
    }
}

struct ONNXFamily: NetworkFamily {
    let name = "onnx"
    let isForeign = true, readsArrays = true
    var network: ONNXNetwork?

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] {
        guard let network else {
            return [
                NetworkFault(
                    "network.type", "onnx needs its graph; name the file in teacher.weights, or use the run's folder")
            ]
        }
        if configuration.periodicAxis > 0 {
            return [NetworkFault("data.periodicAxis", "cannot change an ONNX network; leave it out")]
        }
        guard configuration.arraySizes.isEmpty else { return configuration.captionFaults }
        let (side, inputs) = (configuration.resolution, [network.noisy] + network.conditions)
        guard network.noisy.sizes == [configuration.imageChannels, side, side], inputs.count <= 2,
            network.conditions.allSatisfy({ $0.width == 1 && $0.type.isWhole })
        else {
            let texts = inputs.map { "\($0.name) \($0.sizes)" }.listed()
            return [
                NetworkFault(
                    "data.source",
                    "the teacher reads \(texts), not square pictures and a class; name a file of such arrays")
            ]
        }
        if case let count?? = network.classCounts.first, configuration.classes > count {
            return [NetworkFault("data.classes", "the teacher has only \(count) classes; use the data of its training")]
        }
        return configuration.captionFaults
    }

    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone {
        guard let network else { preconditionFailure("ONNXFamily: no file was read") }
        return ONNXBackbone(
            network: network, readsPictures: configuration.arraySizes.isEmpty,
            unreadCount: configuration.maskFields?.width ?? 0)
    }
}

extension NetworkConfiguration {
    /// The network of type `onnx`, once its file is read.
    package var graph: ONNXNetwork? {
        get { (backbone.family as? ONNXFamily)?.network }
        set { backbone = NetworkType(family: ONNXFamily(network: newValue)) }
    }

    /// Why the ``graph`` cannot read the conditions of some examples; nil if it can, and for other networks.
    package func refusal(of condition: Condition) -> String? { graph?.indexCheck.fault(conditions: condition.numbers) }

    /// The inputs that a student of the ``graph`` has beyond its teacher's.
    package var maskInputs: [GraphPort] { (maskFields ?? []).map { GraphPort($0.name, sizes: $0.sizes, .float32) } }

    /// Takes over the network of a file and the sizes of its inputs. The data are pictures if ``arraySizes`` is empty.
    package mutating func use(_ network: ONNXNetwork) {
        graph = network
        let sizes = network.noisy.sizes
        if !arraySizes.isEmpty {
            let arrays =
                zip(network.conditions, network.classCounts).map { ConditionArray(sizes: $0.sizes, classCount: $1) }
                + (maskFields ?? []).map(ConditionArray.init)
            conditionArrays = arrays
            (arraySizes, numberCount) = (sizes.isEmpty ? [1] : sizes, arrays.reduce(0) { $0 + $1.width })
        } else if sizes.count == 3 {
            (imageChannels, resolution, conditional) = (sizes[0], sizes[1], !network.conditions.isEmpty)
        }
    }
}
