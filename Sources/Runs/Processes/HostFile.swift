package import DMDCoordination
import DMDFiles
package import Foundation
import Glibc

/// A file that lists the hosts a run may use, and may change while it runs.
package struct HostFile: Sendable {
    package let path: String

    package init(_ path: String) { self.path = path }

    package func hosts() throws(CommandFailure) -> [HostSlots] {
        guard let bytes = FileManager.default.contents(atPath: path) else {
            // Asks the system once more, because its answer contains the reason.
            let reason = access(path, R_OK) == 0 ? "it is not a file" : systemErrorText()
            throw CommandFailure(.inputMissing, "launch.hostFile: cannot read \(path): \(reason)")
        }
        do {
            return try Self.hosts(in: bytes)
        } catch {
            throw CommandFailure(.badConfiguration, "launch.hostFile: \(path): \(error)")
        }
    }

    /// The hosts in the content of a host file, or in what a program has printed.
    package static func hosts(in bytes: Data) throws(HostListError) -> [HostSlots] {
        // Comments may have letters of an old encoding. Names cannot, and are checked.
        try HostListParser.hosts(UnicodeText.decode([UInt8](bytes)) ?? String(decoding: bytes, as: UTF8.self))
    }
}
