package import DMDKernels
package import DMDTensors

/// The end of a U-Net or of an autoencoder's half: group normalisation, SiLU and a convolution.
package struct OutputLayers: Sendable {
    let norm: NormalizationLayer
    let convolution: ConvolutionLayer

    /// Shapes: x `[N, H, W, inputs]`, result `[N, H, W, outputs]`, by default of the type of x.
    package func callAsFunction(_ x: Variable, _ weights: BoundWeights, as type: ElementType? = nil) -> Variable {
        convolution(x, after: norm.arguments(weights, activates: true), weights, as: type)
    }
}

extension OutputLayers {
    /// With diffusers' names.
    package init(
        _ layout: inout ParameterLayout, prefix: String = "", inputs: Int, outputs: Int, groups: Int, epsilon: Float
    ) {
        norm = NormalizationLayer(&layout, prefix + "conv_norm_out", channels: inputs, groups: groups, epsilon: epsilon)
        convolution = ConvolutionLayer(&layout, prefix + "conv_out", inputs: inputs, outputs: outputs, kernel: 3)
    }
}
