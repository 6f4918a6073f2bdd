import CDMDOpenMPI
import Glibc
import Synchronization

/// All processes of one `mpirun`, over Open MPI. A process can make only one communicator, and only once.
///
/// Threading: one thread at a time (`MPI_THREAD_SERIALIZED`); a call during that of another thread traps.
package final class MPICommunicator: Communicator {
    package let rank: Int
    package let size: Int
    package let collectives = CollectiveCounter()
    private let world: MPI_Comm
    private let isInCall = Atomic(false)
    /// MPI counts are `Int32`. Larger buffers travel in pieces of at most this many elements.
    private let pieceCount: Int

    /// Whether a launcher such as `mpirun` started this process. If not, use `SelfCommunicator`, because Open MPI would
    /// start a daemon even for a single process.
    package static var isLaunched: Bool {
        ["OMPI_COMM_WORLD_SIZE", "PMIX_RANK", "PMI_RANK"].contains { (name: String) in getenv(name) != nil }
    }

    /// Initialises MPI, which waits for the other processes of the job.
    package convenience init() throws(CommunicationError) {
        try self.init(pieceCount: Int(Int32.max))
    }

    /// Initialises MPI with a smaller limit on one message, so that a test can afford several pieces.
    package init(pieceCount: Int) throws(CommunicationError) {
        precondition(
            (1...Int(Int32.max)).contains(pieceCount), "MPI: \(pieceCount) elements a piece, the limit is \(Int32.max)")
        var provided: Int32 = 0
        var rank: Int32 = 0
        var size: Int32 = 0
        let world: MPI_Comm = shim_mpi_comm_world()
        // During a message, a waiting rank lets others have the core. A value from `mpirun --mca` or the user stays.
        setenv("OMPI_MCA_mpi_yield_when_idle", "1", 0)
        // Until the handler is set, Open MPI ends the process on an error by itself, with its own message.
        let code = MPI_Init_thread(nil, nil, Int32(MPI_THREAD_SERIALIZED), &provided)
        guard code == MPI_SUCCESS, provided >= Int32(MPI_THREAD_SERIALIZED) else {
            throw CommunicationError(
                operation: "MPI start", rank: 0, size: 0,
                reason: "MPI_Init_thread returned \(code) and thread level \(provided)")
        }
        MPI_Comm_set_errhandler(world, shim_mpi_errors_return())
        MPI_Comm_rank(world, &rank)
        MPI_Comm_size(world, &size)
        self.rank = Int(rank)
        self.size = Int(size)
        self.world = world
        self.pieceCount = pieceCount
    }

    /// Leaves the job. This must be the last call.
    ///
    /// `deinit` does not finalise MPI. When a rank gives up, the others may wait for it inside an operation. A process
    /// that ends without `finish` counts as failed, and `mpirun` ends the others.
    package func finish() throws(CommunicationError) {
        try check("MPI finish", MPI_Finalize())
    }

    package func abort(code: Int32) -> Never {
        MPI_Abort(world, code)
        endRank(code)
    }

    /// Calls MPI, and throws the error that it reports. Traps first if another thread is in MPI, which was told to
    /// expect one at a time.
    private func check(_ operation: String, _ call: @autoclosure () -> Int32) throws(CommunicationError) {
        precondition(!isInCall.exchange(true, ordering: .acquiring), "\(operation): another thread is in MPI")
        defer { isInCall.store(false, ordering: .releasing) }
        let code = call()
        guard code != MPI_SUCCESS else { return }
        let reason = withUnsafeTemporaryAllocation(of: CChar.self, capacity: Int(MPI_MAX_ERROR_STRING)) { text in
            var length: Int32 = 0
            guard MPI_Error_string(code, text.baseAddress, &length) == MPI_SUCCESS else { return "MPI error \(code)" }
            return String(decoding: text.prefix(Int(length)).map { UInt8(bitPattern: $0) }, as: UTF8.self)
        }
        throw CommunicationError(operation: operation, rank: rank, size: size, reason: reason)
    }

    /// Calls `body` for consecutive ranges that cover `0..<count`, none longer than one MPI message may be.
    private func forEachPiece(
        of count: Int, _ body: (_ start: Int, _ count: Int32) throws(CommunicationError) -> Void
    ) throws(CommunicationError) {
        var start = 0
        while start < count {
            let length = min(pieceCount, count - start)
            try body(start, Int32(length))
            start += length
        }
    }
}

// MARK: Waiting

extension MPICommunicator {
    /// Enters an operation, and returns when all ranks have.
    ///
    /// The wait may be long, for example while another rank computes its last microbatch. Open MPI would keep a core busy, so a rank that has
    /// waited for 2.5 ms looks again and again, and sleeps between the looks for a fiftieth of the time that it has
    /// waited. Only here: for the data themselves, both sides must be awake.
    private func meet(_ operation: String) throws(CommunicationError) {
        collectives.enter()
        guard size > 1 else { return }
        var request: MPI_Request?
        var haveAllEntered: Int32 = 0
        try check(operation, MPI_Ibarrier(world, &request))
        let start = MPI_Wtime()
        while true {
            try check(operation, MPI_Test(&request, &haveAllEntered, shim_mpi_status_ignore()))
            if haveAllEntered != 0 { return }
            let microseconds = (MPI_Wtime() - start) * 1e6
            if microseconds > 2_500 { usleep(UInt32(min(microseconds / 50, 10_000))) }
        }
    }
}

// MARK: Collectives

extension MPICommunicator {
    package func barrier() throws(CommunicationError) { try meet("barrier") }

    package func broadcast(_ bytes: UnsafeMutableRawBufferPointer, from root: Int) throws(CommunicationError) {
        try meet("broadcast")
        guard let base = bytes.baseAddress else { return }
        try forEachPiece(of: bytes.count) { (start, count) throws(CommunicationError) in
            try check("broadcast", MPI_Bcast(base + start, count, shim_mpi_byte(), Int32(root), world))
        }
    }

    package func allReduceSum(_ values: UnsafeMutableBufferPointer<Float>) throws(CommunicationError) {
        try meet("all-reduce")
        guard let base = values.baseAddress else { return }
        try forEachPiece(of: values.count) { (start, count) throws(CommunicationError) in
            try check(
                "all-reduce",
                MPI_Allreduce(shim_mpi_in_place(), base + start, count, shim_mpi_float(), shim_mpi_sum(), world))
        }
    }

    package func allGather(_ values: UnsafeMutableBufferPointer<Float>, counts: [Int]) throws(CommunicationError) {
        precondition(counts.count == size, "all-gather: \(counts.count) counts for \(size) ranks")
        precondition(
            counts.reduce(0, +) == values.count, "all-gather: counts \(counts) for \(values.count) elements")
        try meet("all-gather")
        guard values.count > pieceCount else { return try allGatherAtOnce(values, counts: counts) }
        var start = 0
        for (root, count) in counts.enumerated() {
            try broadcast(UnsafeMutableBufferPointer(rebasing: values[start..<start + count]), from: root)
            start += count
        }
    }

    private func allGatherAtOnce(
        _ values: UnsafeMutableBufferPointer<Float>, counts: [Int]
    ) throws(CommunicationError) {
        func gathered() -> Int32 {
            withUnsafeTemporaryAllocation(of: Int32.self, capacity: 2 * size) { layout in
                var start: Int32 = 0
                for (peer, count) in counts.enumerated() {
                    layout[peer] = Int32(count)
                    layout[size + peer] = start
                    start += Int32(count)
                }
                let displacements = layout.baseAddress.map { $0 + size }
                return MPI_Allgatherv(
                    shim_mpi_in_place(), 0, shim_mpi_float(), values.baseAddress, layout.baseAddress, displacements,
                    shim_mpi_float(), world)
            }
        }
        try check("all-gather", gathered())
    }
}

// MARK: Messages between two ranks

extension MPICommunicator {
    package func exchange(sending: [Transfer], receiving: [Transfer]) throws(CommunicationError) {
        try meet("exchange")
        let requestCount = requestCount(of: sending) + requestCount(of: receiving)
        let outcome = withUnsafeTemporaryAllocation(of: MPI_Request?.self, capacity: requestCount) { requests in
            Result { () throws(CommunicationError) in
                requests.initialize(repeating: nil)
                var posted = 0
                // Receives come first, so that MPI can write an arriving message directly to its destination.
                try post(receiving, "receive", &posted, requests) { base, count, peer, request in
                    MPI_Irecv(base, count, shim_mpi_byte(), peer, 0, world, request)
                }
                try post(sending, "send", &posted, requests) { base, count, peer, request in
                    MPI_Isend(base, count, shim_mpi_byte(), peer, 0, world, request)
                }
                try check(
                    "exchange", MPI_Waitall(Int32(requestCount), requests.baseAddress, shim_mpi_statuses_ignore()))
            }
        }
        try outcome.get()
    }

    private func requestCount(of transfers: [Transfer]) -> Int {
        transfers.reduce(0) { $0 + ($1.bytes.count + pieceCount - 1) / pieceCount }
    }

    private func post(
        _ transfers: [Transfer], _ operation: String, _ posted: inout Int,
        _ requests: UnsafeMutableBufferPointer<MPI_Request?>,
        _ start: (UnsafeMutableRawPointer, Int32, Int32, UnsafeMutablePointer<MPI_Request?>) -> Int32
    ) throws(CommunicationError) {
        for transfer in transfers {
            precondition(transfer.peer != rank, "exchange: rank \(rank) with itself")
            guard let base = transfer.bytes.baseAddress, let requests = requests.baseAddress else { continue }
            try forEachPiece(of: transfer.bytes.count) { (offset, count) throws(CommunicationError) in
                try check(operation, start(base + offset, count, Int32(transfer.peer), requests + posted))
                posted += 1
            }
        }
    }

    package func gather(_ bytes: [UInt8]) throws(CommunicationError) -> [[UInt8]] {
        try meet("gather")
        var bytes = bytes
        guard rank == 0 else {
            var byteCount = Int64(bytes.count)
            try withBytes(of: &byteCount) { (header) throws(CommunicationError) in try send(header, to: 0) }
            try withBytes(of: &bytes) { (body) throws(CommunicationError) in try send(body, to: 0) }
            return []
        }
        var all = [bytes]
        for peer in 1..<max(size, 1) {
            var byteCount: Int64 = 0
            try withBytes(of: &byteCount) { (header) throws(CommunicationError) in try receive(header, from: peer) }
            var body = [UInt8](repeating: 0, count: Int(byteCount))
            try withBytes(of: &body) { (body) throws(CommunicationError) in try receive(body, from: peer) }
            all.append(body)
        }
        return all
    }

    private func send(_ bytes: UnsafeMutableRawBufferPointer, to peer: Int) throws(CommunicationError) {
        guard let base = bytes.baseAddress else { return }
        try forEachPiece(of: bytes.count) { (start, count) throws(CommunicationError) in
            try check("send", MPI_Send(base + start, count, shim_mpi_byte(), Int32(peer), 0, world))
        }
    }

    private func receive(_ bytes: UnsafeMutableRawBufferPointer, from peer: Int) throws(CommunicationError) {
        guard let base = bytes.baseAddress else { return }
        try forEachPiece(of: bytes.count) { (start, count) throws(CommunicationError) in
            try check(
                "receive",
                MPI_Recv(base + start, count, shim_mpi_byte(), Int32(peer), 0, world, shim_mpi_status_ignore()))
        }
    }
}
