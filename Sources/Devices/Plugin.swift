import CDMDPJRT
import Glibc
import Synchronization

/// A shared library that drives devices through PJRT.
///
/// `@unchecked Sendable`: the table of functions never changes, and XLA lets any thread call them at any time.
struct Plugin: @unchecked Sendable {
    let path: String
    private let interface: UnsafePointer<pjrt_interface>

    static var neededVersion: String {
        "\(PJRT_MAJOR_VERSION).\(PJRT_OLDEST_MINOR_VERSION) or a newer \(PJRT_MAJOR_VERSION).x"
    }
    var version: String { "\(interface.pointee.version.major).\(interface.pointee.version.minor)" }

    /// The folder with NVIDIA's compiler, if it lies where Python's packages put it: beside the plugin's package.
    var cudaTools: String? {
        let packages = path.split(separator: "/", omittingEmptySubsequences: false).dropLast(3).joined(separator: "/")
        // Of CUDA 13 and 12.
        return ["cu13", "cuda_nvcc"].map { "\(packages)/nvidia/\($0)" }.first { access($0, R_OK) == 0 }
    }

    /// A plugin wants to be initialised once, and stays loaded.
    private static let loaded = Mutex<[String: Plugin]>([:])

    static func load(_ path: String) throws(DeviceError) -> Plugin {
        try loaded.withLock { loaded throws(DeviceError) in
            if let plugin = loaded[path] { return plugin }
            let plugin = try Plugin(path)
            loaded[path] = plugin
            return plugin
        }
    }

    private init(_ path: String) throws(DeviceError) {
        guard access(path, F_OK) == 0 else { throw .missingPlugin(path: path) }
        // XLA tells about each program that it compiles. Its warnings stay, and the environment can ask for more.
        setenv("TF_CPP_MIN_LOG_LEVEL", "1", 0)
        // With a slash, so that the system does not look for the file in its library folders.
        guard let library = dlopen(path.contains("/") ? path : "./" + path, RTLD_NOW | RTLD_LOCAL) else {
            throw .notPlugin(path: path, reason: dlerror().map { String(cString: $0) } ?? "it does not load")
        }
        guard let symbol = dlsym(library, "GetPjrtApi") else {
            throw .notPlugin(path: path, reason: "it has no function GetPjrtApi")
        }
        typealias Entry = @convention(c) () -> UnsafePointer<pjrt_interface>?
        guard let interface = unsafeBitCast(symbol, to: Entry.self)() else {
            throw .notPlugin(path: path, reason: "GetPjrtApi returns nothing")
        }
        (self.path, self.interface) = (path, interface)
        let version = interface.pointee.version
        guard version.major == PJRT_MAJOR_VERSION, version.minor >= PJRT_OLDEST_MINOR_VERSION else {
            throw .otherVersion(path: path, version: self.version)
        }
        var nothing = pjrt_object()
        try call(pjrt_function_initialize, &nothing, .start, path)
    }

    /// Calls a function of the plugin. `operation` and `device` are for the error.
    func call<Arguments>(
        _ function: pjrt_function, _ arguments: inout Arguments, _ operation: DeviceError.Operation, _ device: String
    ) throws(DeviceError) {
        guard let error = call(function, &arguments) else { return }
        defer { destroy(error, pjrt_function_destroy_error) }
        var text = pjrt_list()
        text.object = error
        _ = call(pjrt_function_error_text, &text)
        let reason = Self.line(UnsafeRawBufferPointer(start: text.elements, count: text.count))
        var code = pjrt_error_code()
        code.error = error
        _ = call(pjrt_function_error_code, &code)
        throw UInt32(code.code) == pjrt_code_resource_exhausted.rawValue
            ? .outOfMemory(operation, device: device, reason: reason)
            : .failed(operation, device: device, reason: reason)
    }

    /// Returns the error, if there is one.
    private func call<Arguments>(_ function: pjrt_function, _ arguments: inout Arguments) -> UnsafeMutableRawPointer? {
        withUnsafeMutableBytes(of: &arguments) { bytes in
            // Each structure begins with its size.
            bytes.storeBytes(of: bytes.count, as: Int.self)
            return shim_pjrt_call(interface, function, bytes.baseAddress)
        }
    }

    /// XLA's texts can have many lines, such as a list of all allocations.
    private static func line(_ text: UnsafeRawBufferPointer) -> String {
        var line = String(decoding: text, as: UTF8.self).split(whereSeparator: \.isWhitespace).joined(separator: " ")
        if line.count > 300 { line = line.prefix(300) + " …" }
        if line.hasSuffix(".") { line.removeLast() }
        return line
    }

    /// Frees an object of the plugin.
    func destroy(_ object: UnsafeMutableRawPointer?, _ function: pjrt_function) {
        guard let object else { return }
        var arguments = pjrt_object()
        arguments.object = object
        // An error here could only say that the call itself is wrong.
        destroy(call(function, &arguments), pjrt_function_destroy_error)
    }

    /// Waits for an event, and frees it.
    func wait(
        _ event: UnsafeMutableRawPointer?, _ operation: DeviceError.Operation, _ device: String
    ) throws(DeviceError) {
        guard let event else { return }
        defer { destroy(event, pjrt_function_destroy_event) }
        var arguments = pjrt_object()
        arguments.object = event
        try call(pjrt_function_await_event, &arguments, operation, device)
    }
}

// MARK: - Options

extension pjrt_option {
    private init(_ name: StaticString, _ kind: pjrt_option_kind, _ values: UnsafeRawPointer?, _ count: Int) {
        self.init()
        byte_count = MemoryLayout<pjrt_option>.size
        self.name = UnsafeRawPointer(name.utf8Start).assumingMemoryBound(to: CChar.self)
        (name_length, self.kind) = (name.utf8CodeUnitCount, Int32(kind.rawValue))
        (self.values, value_count) = (values, count)
    }

    init(_ name: StaticString, _ text: StaticString) {
        self.init(name, pjrt_option_text, text.utf8Start, text.utf8CodeUnitCount)
    }

    /// `numbers` must live as long as the option.
    init(_ name: StaticString, _ numbers: UnsafeBufferPointer<Int64>) {
        self.init(name, pjrt_option_int64_list, numbers.baseAddress, numbers.count)
    }

    init(_ name: StaticString, _ number: Float) {
        self.init(name, pjrt_option_float, nil, 1)
        self.number = number
    }

    /// True if a text contains the name.
    func isNamed(in text: String) -> Bool {
        text.contains(String(decoding: UnsafeRawBufferPointer(start: name, count: name_length), as: UTF8.self))
    }
}

// MARK: - Compiling

extension Plugin {
    /// Calls `body` with a module and the options for compiling it, in the form in which PJRT takes them.
    func withSource(
        _ module: String, isAutotuned: Bool,
        _ body: (UnsafePointer<pjrt_source>, UnsafeRawBufferPointer) throws(DeviceError) -> Void
    ) throws(DeviceError) {
        var module = module
        let outcome = module.withUTF8 { code in
            code.withMemoryRebound(to: CChar.self) { code in
                "mlir".withCString { format in
                    compileOptions(isAutotuned: isAutotuned).withUnsafeBytes { options in
                        var source = pjrt_source()
                        source.byte_count = MemoryLayout<pjrt_source>.size
                        (source.code, source.code_length) = (code.baseAddress, code.count)
                        (source.format, source.format_length) = (format, strlen(format))
                        return withUnsafePointer(to: source) { source in
                            Result { () throws(DeviceError) in try body(source, options) }
                        }
                    }
                }
            }
        }
        try outcome.get()
    }

    /// XLA's `CompileOptionsProto` in the wire format of protocol buffers.
    ///
    /// `isAutotuned`: a GPU tries variants of a program and takes the fastest.
    private func compileOptions(isAutotuned: Bool) -> [UInt8] {
        /// A field with a length: its number, its length in groups of 7 bits, and its bytes.
        func field(_ number: UInt8, _ bytes: [UInt8]) -> [UInt8] {
            precondition(bytes.count < 1 << 14, "compileOptions: a field of \(bytes.count) bytes")
            let length = [UInt8(bytes.count & 127 | 128), UInt8(bytes.count >> 7)]
            return [number << 3 | 2] + length + bytes
        }
        /// env_option_overrides (7), a map from names to values.
        func setting(_ name: String, _ value: [UInt8]) -> [UInt8] {
            field(7, field(1, Array(name.utf8)) + field(2, value))
        }

        // executable_build_options (3): num_replicas (4) and num_partitions (5) are 1. device_ordinal (1) is -1: the program runs on
        // any GPU. Otherwise XLA binds it to the first one.
        let minusOne = [UInt8](repeating: 255, count: 9) + [1]
        var options = field(3, [1 << 3] + minusOne + [4 << 3, 1, 5 << 3, 1])
        // bool_field (2) is true: no operations that add in another order each time.
        options += setting("xla_gpu_exclude_nondeterministic_ops", [2 << 3, 1])
        // string_field (1): the tools of CUDA that were installed with the plugin.
        if let tools = cudaTools { options += setting("xla_gpu_cuda_data_dir", field(1, Array(tools.utf8))) }
        if !isAutotuned {
            // int_field (3). Products that XLA generates itself need the tuning, so the libraries do them all.
            options += setting("xla_gpu_autotune_level", [3 << 3, 0])
            options += setting("xla_gpu_enable_triton_gemm", [2 << 3, 0])
        }
        return options
    }
}

/// The plugins that `scripts/install-device` installs.
package enum InstalledPlugin: String, Sendable, CaseIterable {
    /// Computes on the CPU, so that tests need no GPU.
    case cpu
    /// NVIDIA's GPUs.
    case cuda

    /// The folder of all plugins.
    package static var folder: String {
        func variable(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }
        return (variable("XDG_CACHE_HOME") ?? (variable("HOME") ?? "") + "/.cache") + "/dmd2/devices"
    }

    /// Where the script puts the plugin.
    package var path: String {
        func place(_ file: String) -> String { "\(Self.folder)/\(rawValue)/\(file)" }
        switch self {
        case .cpu: return place("xla_plugins/xla_cpu_pjrt/xla_cpu_pjrt.so")
        case .cuda:
            // For an older driver or GPU, the script installs the plugin for CUDA 12.
            let older = place("jax_plugins/xla_cuda12/xla_cuda_plugin.so")
            return access(older, R_OK) == 0 ? older : place("jax_plugins/xla_cuda13/xla_cuda_plugin.so")
        }
    }

    package var isInstalled: Bool { access(path, R_OK) == 0 }
}
