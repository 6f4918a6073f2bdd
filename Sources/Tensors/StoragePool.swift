import CDMDMalloc
package import DMDKernels
import Glibc
import Synchronization

/// A block of floats. A pool's block begins at a multiple of 64 bytes, and goes back when the last tensor on it is
/// released. Other blocks belong to the caller or to a mapped file.
///
/// `@unchecked Sendable`: the fields never change. As with any buffer, the owner decides who may use the floats.
package final class Storage: @unchecked Sendable {
    package let pointer: UnsafeMutablePointer<Float>
    /// The floats there is room for.
    package let capacity: Int

    /// The pool that takes the memory back; nil for a mapped file and for the caller's memory.
    private let pool: StoragePool?
    private let isMapped: Bool

    fileprivate init(_ pointer: UnsafeMutablePointer<Float>, capacity: Int, of pool: StoragePool) {
        (self.pointer, self.capacity, self.pool, isMapped) = (pointer, capacity, pool, false)
    }

    /// Memory of the caller. It must live longer than every tensor on it.
    package init(borrowing pointer: UnsafeMutablePointer<Float>, capacity: Int) {
        (self.pointer, self.capacity, pool, isMapped) = (pointer, capacity, nil, false)
    }

    /// Memory from `mmap`, which goes back to the system with the last tensor on it.
    init(mapped pointer: UnsafeMutablePointer<Float>, capacity: Int) {
        (self.pointer, self.capacity, pool, isMapped) = (pointer, capacity, nil, true)
    }

    /// Addresses without memory. Whoever reads or writes there ends the process.
    init(addresses count: Int) {
        let memory = mmap(nil, max(count, 1) * 4, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0)
        guard let memory, memory != MAP_FAILED else { preconditionFailure("Storage: no addresses for \(count) floats") }
        (pointer, capacity, pool, isMapped) = (memory.assumingMemoryBound(to: Float.self), count, nil, true)
    }

    /// Zeros outside the pool, for long vectors that only one stage needs. The system provides their pages on first use, and
    /// gets them back with the last tensor on them.
    package convenience init(unpooled count: Int) {
        let capacity = max(count, 1)
        let memory = mmap(nil, capacity * 4, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0)
        guard let memory, memory != MAP_FAILED else { preconditionFailure("Storage: no memory for \(count) floats") }
        self.init(mapped: memory.assumingMemoryBound(to: Float.self), capacity: capacity)
    }

    deinit {
        pool?.recycle(pointer, capacity: capacity)
        if isMapped { munmap(pointer, capacity * MemoryLayout<Float>.size) }
    }
}

/// Memory for tensors. It is kept when it is given back, so after one training step no new memory is needed.
///
/// The process has one pool. A ``DryRun`` has one of its own, which takes addresses and no memory until something
/// writes.
package final class StoragePool: Sendable {
    private struct Shelves: ~Copyable {
        var free: [Int: [UInt]] = [:]
        var allocatedByteCount = 0
    }
    private let shelves = Mutex(Shelves())
    /// True if tensors get only addresses.
    private let isDry: Bool

    private static let shared = StoragePool(isDry: false)
    /// The pool of the dry run under way. Read and written by its thread only.
    nonisolated(unsafe) private static var dry: StoragePool?
    private static var current: StoragePool { KernelCall.areTraced ? dry ?? shared : shared }

    private init(isDry: Bool) { self.isDry = isDry }

    /// The bytes taken from the system so far, in use or waiting; constant once a loop has reached its steady state. In
    /// a dry run they are those that the run would have taken.
    package static var allocatedByteCount: Int { current.shelves.withLock { $0.allocatedByteCount } }

    /// A run of at least `count` floats, contents undefined.
    package static func take(_ count: Int) -> Storage { current.take(count) }

    /// Gives the memory that no tensor uses back to the system, before work with tensors of other sizes.
    package static func releaseUnused() {
        let unused = shared.shelves.withLock { shelves in
            let unused = shelves.free
            shelves.free = [:]
            for (capacity, addresses) in unused { shelves.allocatedByteCount -= capacity * 4 * addresses.count }
            return unused
        }
        for address in unused.values.joined() { free(UnsafeMutableRawPointer(bitPattern: address)) }
        SystemHeap.trim()
    }

    /// Calls `body`, whose kernels are only traced, with a fresh pool that takes no memory.
    static func withDryPool(_ body: () throws -> Void) rethrows {
        let outer = dry
        dry = StoragePool(isDry: true)
        defer { dry = outer }
        try body()
    }

    private func take(_ count: Int) -> Storage {
        let storage = storage(count)
        if isDry { KernelCall.tracedMemory?.forget(storage.pointer, byteCount: 4 * storage.capacity) }
        return storage
    }

    private func storage(_ count: Int) -> Storage {
        let capacity = Self.roundedCapacity(count)
        let recycled = shelves.withLock { shelves -> UInt? in
            if let address = shelves.free[capacity]?.popLast() { return address }
            shelves.allocatedByteCount += capacity * 4
            return nil
        }
        if let recycled, let pointer = UnsafeMutablePointer<Float>(bitPattern: recycled) {
            return Storage(pointer, capacity: capacity, of: self)
        }
        guard let memory = isDry ? Self.reserve(capacity * 4) : aligned_alloc(64, capacity * 4) else {
            preconditionFailure("StoragePool.take: no memory for \(capacity * 4) bytes")
        }
        return Storage(memory.assumingMemoryBound(to: Float.self), capacity: capacity, of: self)
    }

    fileprivate func recycle(_ pointer: UnsafeMutablePointer<Float>, capacity: Int) {
        #if DEBUG
            // A pointer that outlives its tensor then fails every test, not only when another thread takes the block.
            // These bytes are NaN in both element types.
            if !isDry { memset(pointer, 0xFF, 4 * min(capacity, 4096)) }
        #endif
        shelves.withLock { $0.free[capacity, default: []].append(UInt(bitPattern: pointer)) }
    }

    /// Addresses that cost nothing until they are written to.
    private static func reserve(_ byteCount: Int) -> UnsafeMutableRawPointer? {
        let memory = mmap(
            nil, byteCount, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0)
        return memory == MAP_FAILED ? nil : memory
    }

    // The process's pool is never released. That of a dry run is released with the last of its tensors.
    deinit {
        shelves.withLock { shelves in
            for (capacity, addresses) in shelves.free {
                for address in addresses { munmap(UnsafeMutableRawPointer(bitPattern: address), capacity * 4) }
            }
        }
    }

    /// Sizes come in eighths of a power of two. So a free block serves many shapes, and wastes at most an eighth.
    private static func roundedCapacity(_ count: Int) -> Int {
        if count <= 64 { return 64 }
        let step = max(16, 1 << (Int.bitWidth - (count - 1).leadingZeroBitCount - 3 - 1))
        return (count + step - 1) / step * step
    }
}

/// Runs code on shapes alone, to find out how much work it is.
///
/// Kernels note their calls and return. Tensors have addresses, but take memory only if something other than a kernel
/// writes to them, such as a loss. Their contents mean nothing. So a training step of any network takes milliseconds
/// and almost no memory. It makes the same calls as in real training.
package enum DryRun {
    /// How often `body` calls each kernel. ``StoragePool/allocatedByteCount`` says within it how much memory tensors
    /// would have taken.
    ///
    /// A dry run inside another is a part of it: tensors may pass from one part to the next, but not out of the whole.
    package static func calls(_ body: () throws -> Void) rethrows -> [KernelCall: Int] {
        let isPart = KernelCall.areTraced
        return try KernelCall.trace {
            if isPart { try body() } else { try StoragePool.withDryPool(body) }
        }
    }

    /// Traces `body` as a program for a device.
    package static func trace(into memory: TracedMemory, _ body: () throws -> Void) rethrows {
        try KernelCall.trace(into: memory) { try StoragePool.withDryPool(body) }
    }
}

/// Floats that the processes of one machine can share: a file in memory and without a name. The kernel frees it when
/// the last process has let go of it, however that process ends.
package final class MemoryFile {
    private let descriptor: Int32

    /// Copies `values` into a new file. Nil if the system refuses.
    package init?(holding values: Tensor) {
        descriptor = shim_memory_file()
        guard descriptor >= 0 else { return nil }
        var rest = UnsafeRawBufferPointer(values.buffer)[...]
        while !rest.isEmpty {
            let count = write(descriptor, UnsafeRawBufferPointer(rebasing: rest).baseAddress, rest.count)
            if count < 0 && errno == EINTR { continue }
            guard count > 0 else { return nil }
            rest = rest.dropFirst(count)
        }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// The name under which other processes of this user and machine can open it while this object lives.
    package var path: String { "/proc/\(getpid())/fd/\(descriptor)" }
}

extension Storage {
    /// The first `count` floats of a file. The kernel keeps them only once for all processes that map them. Writing to
    /// them ends the process. Nil if the file cannot be opened or is shorter.
    package convenience init?(mapping path: String, count: Int) {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        let byteCount = count * MemoryLayout<Float>.size
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_size >= byteCount,
            let memory = mmap(nil, byteCount, PROT_READ, MAP_SHARED, descriptor, 0), memory != MAP_FAILED
        else { return nil }
        self.init(mapped: memory.assumingMemoryBound(to: Float.self), capacity: count)
    }
}

/// The heap of the C library. Everything except tensors is there.
package enum SystemHeap {
    /// Gives the pages of freed memory back to the system.
    ///
    /// The library keeps most freed memory for later. Call this after work that needs much memory for a moment, such as
    /// describing a checkpoint. Then the resident size goes back to what it was. Takes about a millisecond.
    package static func trim() { _ = shim_malloc_trim() }
}
