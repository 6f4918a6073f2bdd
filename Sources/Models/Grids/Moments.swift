import DMDKernels
import DMDTensors

/// The mean and the mean square of each channel of some images, side by side.
func moments(of states: [Variable]) -> Variable {
    let moments = states.map { convert($0, to: .float32) }.flatMap {
        [meanOfPixels($0), meanOfPixels(multiply($0, $0))]
    }
    return moments.dropFirst().reduce(moments[0], concatenate)
}
