import DMDDevices
import DMDKernels

/// A number for each place of a network's ``ParameterLayout``, such as its weights or a moment of the optimiser.
///
/// The numbers are on the host, on a device, or on both. Whoever changed them last has the current ones, and the other
/// copies them when it reads.
///
/// Threading: one thread.
package final class ParameterValues {
    private let buffer: Tensor
    private var array: DeviceArray?
    private var isHostCurrent = true

    /// `buffer` is flat. It keeps its address.
    package init(_ buffer: Tensor) { self.buffer = buffer }

    package var count: Int { buffer.count }

    /// The numbers in the host's memory. Tell ``hasChangedOnHost()`` about changes.
    package var onHost: Tensor {
        if !isHostCurrent, !KernelCall.areTraced, let array {
            NetworkDevice.orEndProcess { () throws(DeviceError) in
                try array.copy(into: UnsafeMutableRawBufferPointer(buffer.buffer))
            }
            isHostCurrent = true
        }
        return buffer
    }

    /// A view of some of the numbers in the host's memory. For all of them it is this object, wherever they are.
    package subscript(range: Range<Int>) -> ParameterValues {
        if range == 0..<count { return self }
        return ParameterValues(
            Tensor(onHost.storage, offset: buffer.offset + range.lowerBound, shape: Shape(range.count)))
    }

    /// Somebody has written to the host's memory.
    package func hasChangedOnHost() {
        precondition(isHostCurrent, "ParameterValues: the host has written over newer numbers of the device")
        array = nil
    }

    /// Nobody needs the numbers any more. A device frees their memory, and the host's memory holds anything.
    package func forget() { (array, isHostCurrent) = (nil, true) }

    func onDevice(_ device: Device) throws(DeviceError) -> DeviceArray {
        if let array { return array }
        let copy = try device.array(of: buffer)
        array = copy
        return copy
    }

    /// The device has computed new numbers.
    func replace(by array: DeviceArray) {
        precondition(array.type.count == buffer.count, "ParameterValues: \(array.type) for \(buffer.count) numbers")
        self.array = array
        isHostCurrent = false
    }
}

extension Device {
    /// A copy of a tensor.
    func array(of tensor: Tensor) throws(DeviceError) -> DeviceArray {
        let type = ArrayType(tensor.shape.list, tensor.elementType == .float32 ? .float32 : .bfloat16)
        let copy = withExtendedLifetime(tensor) {
            let bytes = UnsafeRawBufferPointer(start: tensor.activations.address, count: type.byteCount)
            return Result { () throws(DeviceError) in try array(type, bytes) }
        }
        return try copy.get()
    }
}
