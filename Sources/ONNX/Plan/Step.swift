import DMDKernels
import DMDTensors

/// One operation on the tape. All but `map` read whole buffers.
struct Step: Sendable {
    struct Norm {
        let groups: Int, epsilon: Float
        var activates = false

        func arguments(_ gamma: Variable, _ beta: Variable) -> NormalizationArguments {
            .init(gamma: gamma, beta: beta, modulation: nil, groups: groups, epsilon: epsilon, activates: activates)
        }
    }

    struct Convolution {
        let stride: Int, padding: (start: Int, end: Int)
        /// The number under which its packed weight is kept; nil if the weight depends on the inputs.
        let layer: Int?
        var norm: Norm?
        var hasAddend = false
    }

    enum Operation {
        case map(ElementFunction, Strides, StridedArray.Update)
        case product(BatchedProduct)
        case silu
        /// Of image, gamma and beta.
        case groupNorm(Norm)
        /// Of image, weight and bias; then of gamma and beta, and of the addend, if it has them.
        case convolution(Convolution)
        /// Of queries, keys and values.
        case attention(heads: Int, isCausal: Bool)
        /// Any other, which is not fused.
        case layer(@Sendable ([Variable]) -> Variable)

        /// False if no gradient ever reaches this operand.
        func hasSlope(_ operand: Int) -> Bool {
            guard case .map(let function, _, let update) = self else { return true }
            return update != .maximum && function.hasSlope(operand)
        }
    }

    var operation: Operation
    var operands: [View]
    var result: View

    /// Layers with fewer channels stay in float32. They gain little, and they include those that read the data.
    private static let leastBFloat16Channels = 64

    /// `buffers` are those of the operands. An addend that nothing else holds is overwritten.
    ///
    /// All buffers are float32. Only wide convolutions and attention compute in the precision of the `weights`.
    func callAsFunction(_ buffers: inout [Variable], _ weights: NetworkWeights) -> Variable {
        func shape(_ view: View) -> Shape { Shape(view.rank <= Limit.rank ? view.sizes : [view.count]) }
        func shaped(_ x: Variable, like view: View) -> Variable { x.shape == shape(view) ? x : reshape(x, shape(view)) }
        func operand(_ index: Int) -> Variable { shaped(buffers[index], like: operands[index]) }
        func type(channels: Int) -> ElementType {
            channels >= Self.leastBFloat16Channels ? weights.precision : .float32
        }
        switch operation {
        case .map(let function, let target, let update):
            return mapped(function, buffers, operands.map(\.strides), to: target, of: shape(result), update)
        case .product(let product): return product(buffers[0], buffers[1])
        case .silu: return silu(buffers[0])
        case .groupNorm(let norm): return groupNormalization(operand(0), norm.arguments(operand(1), operand(2)))
        case .layer(let layer): return shaped(layer(operands.indices.map(operand)), like: result)
        case .attention(let heads, let isCausal):
            let x = operands.indices.map { convert(operand($0), to: type(channels: operands[0].sizes[2])) }
            let y = attention(x[0], keys: x[1], values: x[2], heads: heads, isCausal: isCausal)
            return shaped(convert(y, to: .float32), like: result)
        case .convolution(let own):
            let (packed, version) = own.layer.map(weights.packedForms) ?? (PackedWeights(keeping: .nothing), 0)
            let arguments = ConvolutionArguments(
                weight: ConvolutionWeight(operand(1)), bias: operand(2), stride: own.stride, padding: own.padding.start,
                endPadding: own.padding.end, packed: packed, version: version)
            var addend = own.hasAddend ? shaped(buffers.removeLast(), like: result) : nil
            func convolved(_ x: Variable, adding addend: consuming Variable?) -> Variable {
                guard let norm = own.norm else { return convolution(x, arguments, adding: addend) }
                return normalizedConvolution(x, norm.arguments(operand(3), operand(4)), arguments, adding: addend)
            }
            let type = type(channels: min(operands[1].sizes[0], operands[1].sizes[1]))
            if type == .float32 { return convolved(operand(0), adding: addend.take()) }
            let y = convert(convolved(convert(operand(0), to: type), adding: nil), to: .float32)
            return addend.map { add(y, $0) } ?? y
        }
    }
}

extension [Step] {
    /// The steps that some values need.
    func needed(for results: [View]) -> [Step] {
        var needed = Set(results.map(\.buffer))
        return reversed().filter { step in
            guard needed.contains(step.result.buffer) else { return false }
            needed.formUnion(step.operands.map(\.buffer))
            return true
        }.reversed()
    }
}
