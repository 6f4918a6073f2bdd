import CDMDPJRT
import Glibc

/// A processor that runs compiled programs on arrays in its own memory: a GPU, or for tests the CPU.
///
///     let device = try Device(plugin: path)
///     let program = try device.compile(stableHLO)
///     let weights = try device.array([4, 3], values)
///     let results = try program([weights, images])     // returns at once
///     try results[0].copy(into: gradient)              // waits
///
/// The device works through its programs in the order of the calls, while the host goes on. Only a copy to the host waits, and
/// it throws the error of the program that should have computed the array.
///
/// Threading: any thread may use a device, its arrays and its programs at any time. `@unchecked Sendable`: the stored
/// properties never change, and the plugin has its own locks.
package final class Device: @unchecked Sendable {
    let plugin: Plugin
    /// Both are nil for a GPU that is not there.
    let client: UnsafeMutableRawPointer?
    private let device: UnsafeMutableRawPointer?
    /// Nil for a device that is there.
    let absent: AbsentGPU?
    /// Counts what a dry device would need; nil for one that computes.
    let dryMemory: DryMemory?
    /// What the plugin calls the device, for example `NVIDIA H100 80GB HBM3` or `cpu`.
    package let name: String

    /// Loads a plugin, and starts one device. `scripts/install-device` installs plugins; see ``InstalledPlugin``.
    ///
    /// `gpu` says which GPU of the machine this process uses, from 0. Without it, this is the first device of any plugin, but a
    /// plugin for GPUs then reserves memory on all of them. `memoryShare` is the part of the GPU's memory that it reserves; without
    /// it, the plugin decides. A plugin for other devices does without both.
    ///
    /// A dry device compiles programs, but does not run them, and its arrays have no elements. Its ``memory`` tells what they
    /// would need.
    package init(
        plugin path: String, gpu: Int? = nil, memoryShare: Double? = nil, isDry: Bool = false
    ) throws(DeviceError) {
        let plugin = try Plugin.load(path)
        let client = try Self.makeClient(plugin, gpu, memoryShare)
        do throws(DeviceError) {
            var devices = pjrt_list()
            devices.object = client
            try plugin.call(pjrt_function_addressable_devices, &devices, .start, path)
            guard devices.count > 0,
                let device = devices.elements?.load(as: UnsafeMutableRawPointer?.self)
            else { throw .failed(.start, device: path, reason: "it has none") }
            var description = pjrt_part()
            description.object = device
            try plugin.call(pjrt_function_device_description, &description, .start, path)
            var kind = pjrt_list()
            kind.object = description.part
            try plugin.call(pjrt_function_device_kind, &kind, .start, path)
            name = String(decoding: UnsafeRawBufferPointer(start: kind.elements, count: kind.count), as: UTF8.self)
            (self.plugin, self.client, self.device, absent) = (plugin, client, device, nil)
            dryMemory = isDry ? DryMemory() : nil
        } catch {
            plugin.destroy(client, pjrt_function_destroy_client)
            throw error
        }
    }

    private static func makeClient(
        _ plugin: Plugin, _ gpu: Int?, _ memoryShare: Double?
    ) throws(DeviceError) -> UnsafeMutableRawPointer {
        let visible = gpu.map { [Int64($0)] } ?? []
        return try visible.withUnsafeBufferPointer { visible throws(DeviceError) in
            var options: [pjrt_option] = []
            if gpu != nil { options.append(pjrt_option("visible_devices", visible)) }
            if let memoryShare { options.append(pjrt_option("memory_fraction", Float(memoryShare))) }
            return try makeClient(plugin, options)
        }
    }

    private static func makeClient(
        _ plugin: Plugin, _ options: [pjrt_option]
    ) throws(DeviceError) -> UnsafeMutableRawPointer {
        var arguments = pjrt_create_client()
        do throws(DeviceError) {
            try options.withUnsafeBufferPointer { options throws(DeviceError) in
                (arguments.options, arguments.option_count) = (options.baseAddress, options.count)
                try plugin.call(pjrt_function_create_client, &arguments, .start, plugin.path)
            }
        } catch {
            // XLA's plugins ignore an option that they do not know, or name it in their error.
            let known = options.filter { !$0.isNamed(in: "\(error)") }
            guard known.count < options.count else { throw error }
            return try makeClient(plugin, known)
        }
        guard let client = arguments.client else {
            throw .failed(.start, device: plugin.path, reason: "the plugin returns nothing")
        }
        return client
    }

    /// A dry device that stands for a GPU that is not there. It needs a plugin for GPUs, but neither a GPU nor its driver.
    package init(absent model: GPUModel, plugin path: String) throws(DeviceError) {
        let absent = try AbsentGPU(model, Plugin.load(path))
        (plugin, client, device, self.absent, name) = (absent.plugin, nil, nil, absent, model.name)
        dryMemory = DryMemory()
    }

    deinit { plugin.destroy(client, pjrt_function_destroy_client) }
}

// MARK: - Memory

extension Device {
    package struct Memory: Sendable {
        package let usedByteCount: Int
        /// The most that was in use at one time. Nil if the plugin does not know.
        package let peakByteCount: Int?
        /// All that programs and arrays may use. Nil if the plugin does not know.
        package let limitByteCount: Int?
    }

    /// The memory in use now. Nil if the plugin does not count it, like the one for CPUs.
    package var memory: Memory? {
        if let dryMemory { return dryMemory.total }
        var arguments = pjrt_device_memory()
        arguments.device = device
        do { try plugin.call(pjrt_function_device_memory, &arguments, .start, name) } catch { return nil }
        return Memory(
            usedByteCount: Int(arguments.used), peakByteCount: arguments.has_peak ? Int(arguments.peak) : nil,
            limitByteCount: arguments.has_limit ? Int(arguments.limit) : nil)
    }
}

// MARK: - Arrays

extension Device {
    /// Copies an array to the device. The caller may change `elements` afterwards.
    ///
    /// Traps: if `elements` has not the size of the type.
    package func array(_ type: ArrayType, _ elements: UnsafeRawBufferPointer) throws(DeviceError) -> DeviceArray {
        precondition(elements.count == type.byteCount, "Device.array: \(elements.count) bytes for \(type)")
        if dryMemory != nil { return DeviceArray(type, on: self, nil) }
        var arguments = pjrt_upload()
        try type.shape.map(Int64.init).withUnsafeBufferPointer { shape throws(DeviceError) in
            (arguments.client, arguments.device) = (client, device)
            (arguments.elements, arguments.element_type) = (elements.baseAddress, type.element.code)
            (arguments.shape, arguments.axis_count) = (shape.baseAddress, shape.count)
            try plugin.call(pjrt_function_upload, &arguments, .upload, name)
        }
        plugin.destroy(arguments.read, pjrt_function_destroy_event)
        return DeviceArray(type, on: self, arguments.array)
    }

    /// Copies numbers to the device, as float32.
    package func array(_ shape: [Int], _ values: [Float]) throws(DeviceError) -> DeviceArray {
        try values.withUnsafeBufferPointer { elements throws(DeviceError) in
            try array(ArrayType(shape), UnsafeRawBufferPointer(elements))
        }
    }

    /// Copies arrays to the host, and waits for all of them. This is faster than one after the other. A dry device leaves the targets
    /// as they are.
    ///
    /// Traps: if a target has not the size of its array.
    package func copy(
        _ copies: [(array: DeviceArray, target: UnsafeMutableRawBufferPointer)]
    ) throws(DeviceError) {
        if dryMemory != nil { return }
        var events: [UnsafeMutableRawPointer?] = []
        var failure: DeviceError?
        for (array, target) in copies {
            precondition(target.count == array.type.byteCount, "Device.copy: \(array.type) into \(target.count) bytes")
            var arguments = pjrt_download()
            arguments.array = array.pointer
            (arguments.elements, arguments.element_byte_count) = (target.baseAddress, target.count)
            do throws(DeviceError) {
                try plugin.call(pjrt_function_download, &arguments, .download, name)
                events.append(arguments.copied)
            } catch {
                failure = error
                break
            }
        }
        // Also after a failure: the plugin still writes to the other targets.
        for event in events {
            do throws(DeviceError) { try plugin.wait(event, .download, name) } catch { failure = failure ?? error }
        }
        if let failure { throw failure }
    }
}

/// An array in the memory of a device. Nothing can change it.
package final class DeviceArray: @unchecked Sendable {  // as Device
    package let type: ArrayType
    package let device: Device
    let pointer: UnsafeMutableRawPointer?

    init(_ type: ArrayType, on device: Device, _ pointer: UnsafeMutableRawPointer?) {
        (self.type, self.device, self.pointer) = (type, device, pointer)
        device.dryMemory?.count(type.byteCount)
    }

    deinit {
        device.plugin.destroy(pointer, pjrt_function_destroy_array)
        device.dryMemory?.count(-type.byteCount)
    }

    /// Copies the elements to the host. Waits until they are computed.
    ///
    /// Traps: if `target` has not the size of the array.
    package func copy(into target: UnsafeMutableRawBufferPointer) throws(DeviceError) {
        try device.copy([(self, target)])
    }

    /// The elements of a float32 array.
    package func floats() throws(DeviceError) -> [Float] {
        precondition(type.element == .float32, "DeviceArray.floats: \(type)")
        var values = [Float](repeating: 0, count: type.count)
        try values.withUnsafeMutableBufferPointer { target throws(DeviceError) in
            try copy(into: UnsafeMutableRawBufferPointer(target))
        }
        return values
    }
}

extension ArrayType.Element {
    /// PJRT's number for the type.
    var code: Int32 {
        switch self {
        case .float32: Int32(pjrt_element_float32.rawValue)
        case .bfloat16: Int32(pjrt_element_bfloat16.rawValue)
        case .int32: Int32(pjrt_element_int32.rawValue)
        case .boolean: Int32(pjrt_element_boolean.rawValue)
        }
    }

    init?(code: Int32) {
        guard let element = Self.allCases.first(where: { $0.code == code }) else { return nil }
        self = element
    }
}
