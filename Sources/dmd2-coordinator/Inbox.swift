import DMDCoordination
import DMDRuns
import Synchronization

/// Events from other threads for the one thread that decides.
final class Inbox: Sendable {
    private let events = Mutex<[Coordinator.Event]>([])
    /// Signalled when an event arrives.
    let wakeup: WakeupEvent

    /// An empty inbox. Throws if the process has no file descriptor left.
    init() throws(MessagingError) { wakeup = try WakeupEvent() }

    /// Adds an event, from any thread.
    func post(_ event: Coordinator.Event) {
        events.withLock { $0.append(event) }
        wakeup.signal()
    }

    /// Takes everything that has arrived, in order.
    func take() -> [Coordinator.Event] { events.withLock { exchange(&$0, with: []) } }
}
