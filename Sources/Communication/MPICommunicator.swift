import CDMDOpenMPI
import Glibc

/// All processes of one `mpirun`, over Open MPI. A process can make only one communicator, and only once.
///
/// Its ``thread`` makes every call of MPI, from the start to the end (`MPI_THREAD_FUNNELED`).
package final class MPICommunicator: Communicator {
    package let rank: Int, size: Int
    package let collectives = CollectiveCounter()
    package let thread: LastingThread
    private let owner = pthread_self()
    private let world: MPI_Comm = shim_mpi_comm_world()
    /// MPI counts are `Int32`. Larger buffers travel in messages of at most this many elements.
    private let messageLength: Int

    /// Whether a launcher such as `mpirun` started this process. If not, use `SelfCommunicator`, because Open MPI would
    /// start a daemon even for a single process.
    package static var isLaunched: Bool {
        ["OMPI_COMM_WORLD_SIZE", "PMIX_RANK", "PMI_RANK"].contains { (name: String) in getenv(name) != nil }
    }

    /// What the library that this process has loaded calls itself. It needs no communicator.
    package static var libraryVersion: String { text(MPI_Get_library_version) }

    /// True if mpirun has started all ranks on this machine.
    package static var isOnOneMachine: Bool {
        guard let here = getenv("OMPI_COMM_WORLD_LOCAL_SIZE"), let all = getenv("OMPI_COMM_WORLD_SIZE") else {
            return false
        }
        return atoi(here) == atoi(all)
    }

    /// Initialises MPI, which waits for the other processes of the job. Where nothing `overlaps`, its thread is the caller's, because
    /// to wake another would double the time of small sums.
    package init(messageLength: Int32 = .max, overlaps: Bool = !isOnOneMachine) throws(CommunicationError) {
        thread = LastingThread(isCaller: !overlaps)
        var (rank, size, provided): (Int32, Int32, Int32) = (0, 0, 0)
        // During a message, a waiting rank lets others have the core. A value from `mpirun --mca` or the user stays.
        setenv("OMPI_MCA_mpi_yield_when_idle", "1", 0)
        try thread.run { [world] () throws(CommunicationError) in
            // Until the handler is set, Open MPI ends the process on an error by itself, with its own message.
            let code = MPI_Init_thread(nil, nil, Int32(MPI_THREAD_FUNNELED), &provided)
            guard code == MPI_SUCCESS, provided >= Int32(MPI_THREAD_FUNNELED) else {
                throw CommunicationError(
                    operation: "MPI start", rank: 0, size: 0,
                    reason: "MPI_Init_thread returned \(code) and thread level \(provided)")
            }
            MPI_Comm_set_errhandler(world, shim_mpi_errors_return())
            MPI_Comm_rank(world, &rank)
            MPI_Comm_size(world, &size)
        }
        (self.rank, self.size, self.messageLength) = (Int(rank), Int(size), Int(messageLength))
    }

    /// `deinit` does not finalise MPI. When a rank gives up, the others may wait for it inside an operation. A process
    /// that ends without `finish` counts as failed, and `mpirun` ends the others.
    package func finish() throws(CommunicationError) {
        try thread.run { () throws(CommunicationError) in try self.check("MPI finish", MPI_Finalize()) }
    }

    package func abort(code: Int32) -> Never {
        if pthread_self() == owner, !thread.hasJob { try? thread.run { MPI_Abort(self.world, code) } }
        endRank(code)
    }

    package func barrier() throws(CommunicationError) { try meet("barrier") {} }

    package func broadcast(_ bytes: UnsafeMutableRawBufferPointer, from root: Int) throws(CommunicationError) {
        try meet("broadcast") { [self] () throws(CommunicationError) in
            for (start, count) in messages(bytes) {
                try check("broadcast", MPI_Bcast(start, count, shim_mpi_byte(), Int32(root), world))
            }
        }
    }

    package func allReduceSum(_ values: UnsafeMutableBufferPointer<Float>) throws(CommunicationError) {
        try meet("all-reduce") { [self] () throws(CommunicationError) in
            for (start, count) in messages(UnsafeMutableRawBufferPointer(values), elementBytes: 4) {
                let code = MPI_Allreduce(shim_mpi_in_place(), start, count, shim_mpi_float(), shim_mpi_sum(), world)
                try check("all-reduce", code)
            }
        }
    }

    package func exchange(sending: [Transfer], receiving: [Transfer]) throws(CommunicationError) {
        try meet("exchange") { [self] () throws(CommunicationError) in
            var requests: [MPI_Request?] = []
            // Receives come first, so that MPI can write an arriving message directly to its destination.
            for (index, transfer) in (receiving + sending).enumerated() {
                precondition(transfer.peer != rank, "exchange: rank \(rank) with itself")
                for (start, count) in messages(transfer.bytes) {
                    var request: MPI_Request?
                    let code =
                        index < receiving.count
                        ? MPI_Irecv(start, count, shim_mpi_byte(), Int32(transfer.peer), 0, world, &request)
                        : MPI_Isend(start, count, shim_mpi_byte(), Int32(transfer.peer), 0, world, &request)
                    try check("exchange", code)
                    requests.append(request)
                }
            }
            try complete("exchange", requests, movesData: true)
        }
    }

    private func messages(_ bytes: UnsafeMutableRawBufferPointer, elementBytes: Int = 1)
        -> [(start: UnsafeMutableRawPointer, count: Int32)]
    {
        guard let base = bytes.baseAddress else { return [] }
        return stride(from: 0, to: bytes.count, by: messageLength * elementBytes).map {
            (base + $0, Int32(min(messageLength, (bytes.count - $0) / elementBytes)))
        }
    }

    /// Enters an operation, and calls `body` when all ranks have.
    private func meet(_ operation: String, _ body: @escaping LastingThread.Job) throws(CommunicationError) {
        collectives.enter()
        guard size > 1 else { return }
        try thread.run { [self] () throws(CommunicationError) in
            var request: MPI_Request?
            try check(operation, MPI_Ibarrier(world, &request))
            try complete(operation, [request], movesData: false)
            try body()
        }
    }

    /// Waits for requests. Open MPI would keep a core busy, so this sleeps between two looks, for a fiftieth of the time in which
    /// nothing has happened: at once while the rank computes, and otherwise after 2.5 ms of waiting for other ranks.
    private func complete(_ operation: String, _ requests: [MPI_Request?], movesData: Bool) throws(CommunicationError) {
        var (requests, areComplete, idleSince) = (requests, Int32(0), Self.microseconds(CLOCK_MONOTONIC))
        while true {
            let before = movesData && !thread.isAwaited ? Self.microseconds(CLOCK_THREAD_CPUTIME_ID) : nil
            try check(
                operation, MPI_Testall(Int32(requests.count), &requests, &areComplete, shim_mpi_statuses_ignore()))
            if areComplete != 0 { return }
            let now = Self.microseconds(CLOCK_MONOTONIC)
            // MPI does not say whether it has copied anything, but an empty look is short.
            if before.map({ Self.microseconds(CLOCK_THREAD_CPUTIME_ID) - $0 > 20 }) ?? movesData { idleSince = now }
            if now - idleSince > (thread.isAwaited ? 2_500 : 10) {
                usleep(UInt32(min(max(50, (now - idleSince) / 50), 10_000)))
            }
        }
    }

    private static func microseconds(_ clock: clockid_t) -> Int {
        var time = timespec()
        clock_gettime(clock, &time)
        return 1_000_000 * time.tv_sec + time.tv_nsec / 1000
    }

    private func check(_ operation: String, _ code: Int32) throws(CommunicationError) {
        precondition(thread.isCurrent, "\(operation): a call of MPI from another thread than its own")
        guard code != MPI_SUCCESS else { return }
        throw CommunicationError(
            operation: operation, rank: rank, size: size, reason: Self.text { MPI_Error_string(code, $0, $1) })
    }

    private static func text(_ write: (UnsafeMutablePointer<CChar>?, UnsafeMutablePointer<Int32>?) -> Int32) -> String {
        var (text, length) = ([CChar](repeating: 0, count: 4096), Int32(0))
        _ = write(&text, &length)
        return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(truncatingIfNeeded:)), as: UTF8.self)
    }
}
