import Glibc
import Synchronization

/// A thread that does one job at a time for its owner, and sleeps between them. It ends with this object.
package final class LastingThread {
    typealias Job = () throws(CommunicationError) -> Void

    /// `@unchecked Sendable`: the semaphores pass `job` and `outcome` from one thread to the other.
    private final class Desk: @unchecked Sendable {
        let begun = Semaphore(), ended = Semaphore()
        let isBusy = Atomic(false), isAwaited = Atomic(false)
        var job: Job?
        var outcome: Result<Void, CommunicationError>?
    }

    private let desk = Desk()
    private let thread: pthread_t
    /// True from ``begin(_:)`` to the end of ``wait()``.
    private(set) var hasJob = false

    /// With `isCaller`, the owner's own thread does each job at once.
    init(isCaller: Bool = false) {
        desk.isAwaited.store(isCaller, ordering: .relaxed)
        if isCaller {
            thread = pthread_self()
            return
        }
        thread = startThread { [desk] in
            while true {
                desk.begun.wait()
                desk.outcome = desk.job.take().map { Result(catching: $0) }
                if desk.outcome == nil { return }
                desk.isBusy.store(false, ordering: .releasing)
                desk.ended.signal()
            }
        }
        pthread_detach(thread)
    }

    deinit { desk.begun.signal() }

    var isCurrent: Bool { pthread_self() == thread }
    /// True if ``wait()`` would have to wait.
    var isBusy: Bool { desk.isBusy.load(ordering: .acquiring) }
    /// True while the owner does nothing but wait, so that its core is free.
    var isAwaited: Bool { desk.isAwaited.load(ordering: .relaxed) }

    func begin(_ job: @escaping Job) {
        precondition(!hasJob, "LastingThread: a second job begins before the first has ended")
        if isCurrent { return (hasJob, desk.outcome) = (true, Result(catching: job)) }
        (hasJob, desk.job) = (true, job)
        desk.isBusy.store(true, ordering: .relaxed)
        desk.begun.signal()
    }

    func wait() throws(CommunicationError) {
        guard hasJob else { return }
        if !isCurrent {
            desk.isAwaited.store(true, ordering: .relaxed)
            desk.ended.wait()
            desk.isAwaited.store(false, ordering: .relaxed)
        }
        hasJob = false
        try desk.outcome?.get()
    }

    /// Does a job and waits for it. A job may call this too.
    func run(_ job: @escaping Job) throws(CommunicationError) {
        if isCurrent { return try job() }
        desk.isAwaited.store(true, ordering: .relaxed)
        begin(job)
        try wait()
    }
}

private struct Semaphore: ~Copyable {
    private let state = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)

    init() { sem_init(state, 0, 0) }
    deinit { state.deallocate() }

    func signal() { sem_post(state) }
    /// A signal handler interrupts the call.
    func wait() { while sem_wait(state) != 0 {} }
}

private final class ThreadBody: Sendable {
    let run: @Sendable () -> Void
    init(_ run: @escaping @Sendable () -> Void) { self.run = run }
}

/// The caller joins or detaches the thread.
func startThread(_ run: @escaping @Sendable () -> Void) -> pthread_t {
    var thread = pthread_t()
    let body = Unmanaged.passRetained(ThreadBody(run)).toOpaque()
    let code = pthread_create(
        &thread, nil,
        { argument in
            guard let argument else { return nil }
            Unmanaged<ThreadBody>.fromOpaque(argument).takeRetainedValue().run()
            return nil
        }, body)
    precondition(code == 0, "a thread could not be started, error \(code)")
    return thread
}
