import CDMDPJRT
import Synchronization

/// What XLA wants to know about a GPU to compile for it.
package struct GPUModel: Sendable {
    package let name: String
    /// XLA's `GpuTargetConfigProto`, as text.
    fileprivate let configuration: StaticString

    /// NVIDIA's H100 with 80 GB.
    package static let h100 = GPUModel(
        name: "NVIDIA H100",
        configuration: """
            platform_name: "CUDA"
            device_description_str: "NVIDIA H100 80GB HBM3"
            runtime_version { major: 13 }
            dnn_version_info { major: 9 minor: 12 }
            gpu_device_info {
              cuda_compute_capability { major: 9 }
              core_count: 132 fpus_per_core: 128 clock_rate_ghz: 1.98
              device_memory_size: 85049802752 memory_bandwidth: 3352320000000 l2_cache_size: 52428800
              shared_memory_per_core: 233472 shared_memory_per_block: 49152 shared_memory_per_block_optin: 232448
              registers_per_core_limit: 65536 registers_per_block_limit: 65536
              threads_per_core_limit: 2048 threads_per_block_limit: 1024 threads_per_warp: 32
              block_dim_limit_x: 2147483647 block_dim_limit_y: 65535 block_dim_limit_z: 65535
            }
            """)
}

/// A GPU for which programs can only be compiled.
///
/// `@unchecked Sendable`: as ``Device``.
final class AbsentGPU: @unchecked Sendable {
    let plugin: Plugin
    private let name: String
    private let topology: UnsafeMutableRawPointer?

    init(_ model: GPUModel, _ plugin: Plugin) throws(DeviceError) {
        var arguments = pjrt_create_topology()
        // One GPU of one process on one machine.
        let options = [pjrt_option("target_config", model.configuration), pjrt_option("topology", "1x1x1")]
        try options.withUnsafeBufferPointer { options throws(DeviceError) in
            (arguments.options, arguments.option_count) = (options.baseAddress, options.count)
            try plugin.call(pjrt_function_create_topology, &arguments, .describe, plugin.path)
        }
        (name, self.plugin, topology) = (model.name, plugin, arguments.topology)
    }

    deinit { plugin.destroy(topology, pjrt_function_destroy_topology) }

    /// Returns an executable, which belongs to the caller.
    func compile(_ module: String) throws(DeviceError) -> UnsafeMutableRawPointer? {
        var arguments = pjrt_compile_for_topology()
        arguments.topology = UnsafeRawPointer(topology)
        try plugin.withSource(module, isAutotuned: false) { source, options throws(DeviceError) in
            (arguments.source, arguments.options, arguments.option_byte_count) = (
                source, options.baseAddress, options.count
            )
            try plugin.call(pjrt_function_compile_for_topology, &arguments, .compile, name)
        }
        return arguments.executable
    }
}

/// The memory that the arrays and programs of a dry device would need.
final class DryMemory: Sendable {
    private let byteCounts = Mutex((used: 0, peak: 0))

    var total: Device.Memory {
        let (used, peak) = byteCounts.withLock(\.self)
        return Device.Memory(usedByteCount: used, peakByteCount: peak, limitByteCount: nil)
    }

    /// Counts an array that was made, or with a negative number one that is gone.
    func count(_ byteCount: Int) {
        byteCounts.withLock { counts in
            counts.used += byteCount
            counts.peak = max(counts.peak, counts.used)
        }
    }

    /// Counts the memory of a program while it runs. Its arguments are there already.
    func run(_ program: CompiledProgram.Memory) {
        let more = program.byteCount - program.argumentByteCount
        byteCounts.withLock { $0.peak = max($0.peak, $0.used + more) }
    }
}
