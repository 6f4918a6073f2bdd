import CDMDPJRT
import Glibc

/// A program that a device can run.
package final class CompiledProgram: @unchecked Sendable {  // as Device
    package let device: Device
    /// The types of what a run returns.
    package let results: [ArrayType]
    package let memory: Memory
    /// What the device runs, and the form of it that can be measured and saved.
    private let pointer, executable: UnsafeMutableRawPointer?

    /// The device memory that a run needs. Arguments and results are arrays that live on.
    package struct Memory: Sendable {
        package let argumentByteCount, resultByteCount: Int
        /// For everything between them, during the run only.
        package let temporaryByteCount: Int
        /// For the instructions, as long as the program exists.
        package let codeByteCount: Int
        /// Results that take the place of an argument.
        package let sharedByteCount: Int

        /// All that must fit at the same time.
        package var byteCount: Int {
            argumentByteCount + resultByteCount - sharedByteCount + temporaryByteCount + codeByteCount
        }
    }

    /// Takes over a program that the plugin has just made.
    fileprivate convenience init(
        _ device: Device, _ pointer: UnsafeMutableRawPointer?, _ operation: DeviceError.Operation
    ) throws(DeviceError) {
        var part = pjrt_part()
        part.object = pointer
        do throws(DeviceError) {
            try device.plugin.call(pjrt_function_executable, &part, operation, device.name)
        } catch {
            device.plugin.destroy(pointer, pjrt_function_destroy_program)
            throw error
        }
        try self.init(device, pointer, executable: part.part, operation)
    }

    /// Takes over both forms of a program. For a GPU that is not there, there is only the second one.
    fileprivate init(
        _ device: Device, _ pointer: UnsafeMutableRawPointer?, executable: UnsafeMutableRawPointer?,
        _ operation: DeviceError.Operation
    ) throws(DeviceError) {
        do throws(DeviceError) {
            results = try Self.results(of: executable, device, operation)
            memory = try Self.memory(of: executable, device, operation)
            (self.device, self.pointer, self.executable) = (device, pointer, executable)
        } catch {
            device.plugin.destroy(executable, pjrt_function_destroy_executable)
            device.plugin.destroy(pointer, pjrt_function_destroy_program)
            throw error
        }
    }

    deinit {
        device.plugin.destroy(executable, pjrt_function_destroy_executable)
        device.plugin.destroy(pointer, pjrt_function_destroy_program)
    }

    private static func results(
        of executable: UnsafeMutableRawPointer?, _ device: Device, _ operation: DeviceError.Operation
    ) throws(DeviceError) -> [ArrayType] {
        var elements = pjrt_list()
        elements.object = executable
        try device.plugin.call(pjrt_function_result_types, &elements, operation, device.name)
        var shapes = pjrt_result_shapes()
        (shapes.executable, shapes.result_count) = (executable, elements.count)
        try device.plugin.call(pjrt_function_result_shapes, &shapes, operation, device.name)
        let codes = UnsafeBufferPointer(
            start: elements.elements?.assumingMemoryBound(to: Int32.self), count: elements.count)
        let axisCounts = UnsafeBufferPointer(start: shapes.axis_counts, count: elements.count)
        var sizes = UnsafeBufferPointer(start: shapes.sizes, count: axisCounts.reduce(0, +))[...]
        var types: [ArrayType] = []
        for (code, axisCount) in zip(codes, axisCounts) {
            guard let element = ArrayType.Element(code: code) else {
                throw .failed(operation, device: device.name, reason: "a result has an unknown element type (\(code))")
            }
            types.append(ArrayType(sizes.prefix(axisCount).map(Int.init), element))
            sizes = sizes.dropFirst(axisCount)
        }
        return types
    }

    private static func memory(
        of executable: UnsafeMutableRawPointer?, _ device: Device, _ operation: DeviceError.Operation
    ) throws(DeviceError) -> Memory {
        var memory = pjrt_program_memory()
        memory.executable = executable
        try device.plugin.call(pjrt_function_program_memory, &memory, operation, device.name)
        return Memory(
            argumentByteCount: Int(memory.arguments), resultByteCount: Int(memory.results),
            temporaryByteCount: Int(memory.temporary), codeByteCount: Int(memory.code),
            sharedByteCount: Int(memory.shared))
    }
}

// MARK: - Running

extension CompiledProgram {
    /// Starts the program, and returns its results while the device still computes them. They can be arguments of the next
    /// program at once.
    ///
    /// An argument whose memory the module gives to a result (`tf.aliasing_output`) is gone afterwards.
    package func callAsFunction(_ arguments: [DeviceArray]) throws(DeviceError) -> [DeviceArray] {
        if let dryMemory = device.dryMemory {
            dryMemory.run(memory)
            return results.map { DeviceArray($0, on: device, nil) }
        }
        var pointers = [UnsafeMutableRawPointer?](repeating: nil, count: results.count)
        try arguments.map(\.pointer).withUnsafeBufferPointer { arguments throws(DeviceError) in
            try pointers.withUnsafeMutableBufferPointer { results throws(DeviceError) in try run(arguments, results) }
        }
        return zip(results, pointers).map { DeviceArray($0, on: device, $1) }
    }

    private func run(
        _ arguments: UnsafeBufferPointer<UnsafeMutableRawPointer?>,
        _ results: UnsafeMutableBufferPointer<UnsafeMutableRawPointer?>
    ) throws(DeviceError) {
        var options = pjrt_execute_options()
        options.byte_count = MemoryLayout<pjrt_execute_options>.size
        // A list for each device, and there is one.
        try withUnsafePointer(to: options) { options throws(DeviceError) in
            try withUnsafePointer(to: arguments.baseAddress) { argumentLists throws(DeviceError) in
                try withUnsafePointer(to: results.baseAddress) { resultLists throws(DeviceError) in
                    var call = pjrt_execute()
                    (call.program, call.options, call.device_count) = (pointer, options, 1)
                    (call.arguments, call.argument_count) = (argumentLists, arguments.count)
                    call.results = resultLists
                    try device.plugin.call(pjrt_function_execute, &call, .run, device.name)
                }
            }
        }
    }
}

// MARK: - Compiling, saving and loading

extension Device {
    /// Compiles a module of StableHLO, as text or bytecode.
    ///
    /// On a GPU, this tries variants and keeps the fastest, so two compilations can give programs with other rounding. Where
    /// several processes must agree to the last bit, one compiles, and the others load what it saved.
    package func compile(_ module: String) throws(DeviceError) -> CompiledProgram {
        if let absent {
            return try CompiledProgram(self, nil, executable: absent.compile(module), .compile)
        }
        var arguments = pjrt_compile()
        arguments.client = client
        try plugin.withSource(module, isAutotuned: true) { source, options throws(DeviceError) in
            (arguments.source, arguments.options, arguments.option_byte_count) = (
                source, options.baseAddress, options.count
            )
            try plugin.call(pjrt_function_compile, &arguments, .compile, name)
        }
        return try CompiledProgram(self, arguments.program, .compile)
    }

    /// Says which programs this device can load: those of the same build of the plugin for the same kind of device.
    fileprivate var programOrigin: String {
        var status = stat()
        stat(plugin.path, &status)
        return "\(name), PJRT \(plugin.version), plugin of \(status.st_size) bytes"
    }

    /// Loads what ``CompiledProgram/saved()`` returned, perhaps in another process. Results have the same bits.
    ///
    /// Traps: if the device is not there.
    package func load(_ saved: [UInt8]) throws(DeviceError) -> CompiledProgram {
        precondition(absent == nil, "Device.load: \(name) is not there")
        let origin = saved.prefix { $0 != UInt8(ascii: "\n") }
        guard origin.elementsEqual(programOrigin.utf8) else {
            throw .otherDevice(name: programOrigin, saved: String(decoding: origin.prefix(100), as: UTF8.self))
        }
        var arguments = pjrt_load()
        try saved.dropFirst(origin.count + 1).withUnsafeBufferPointer { bytes throws(DeviceError) in
            arguments.client = client
            (arguments.bytes, arguments.byte_length) = (UnsafeRawBufferPointer(bytes).baseAddress, bytes.count)
            try plugin.call(pjrt_function_load, &arguments, .load, name)
        }
        return try CompiledProgram(self, arguments.program, .load)
    }
}

extension CompiledProgram {
    /// The program for ``Device/load(_:)``.
    package func saved() throws(DeviceError) -> [UInt8] {
        var arguments = pjrt_serialize()
        arguments.executable = executable
        try device.plugin.call(pjrt_function_serialize, &arguments, .save, device.name)
        defer { arguments.destroy_owner?(arguments.owner) }
        return Array((device.programOrigin + "\n").utf8)
            + UnsafeRawBufferPointer(start: arguments.bytes, count: arguments.byte_length)
    }
}
