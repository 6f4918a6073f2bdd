import DMDKernels
import Testing
import dmd2_worker

struct KernelChoicesTests {
    @Test("The usual method stays unless another is a tenth faster, and then the fastest is chosen")
    func choice() {
        let shape = ConvolutionShape(
            samples: 8, height: 32, width: 32, inputChannels: 64, outputChannels: 64, kernel: 3, stride: 1, padding: 1)
        func method(direct: Double, lean: Double) -> ConvolutionMethod {
            KernelChoices.Row(shape, .float32, seconds: [.direct: direct, .winograd: 1, .leanWinograd: lean]).method
        }
        #expect(method(direct: 2, lean: 0.95) == .winograd)
        #expect(method(direct: 2, lean: 0.85) == .leanWinograd)
        #expect(method(direct: 0.3, lean: 0.85) == .direct)
    }
}
