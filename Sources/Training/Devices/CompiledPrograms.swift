import DMDDevices
import DMDFiles
import Dispatch
import Foundation
import Synchronization

/// Programs for a device, in a folder of the run.
///
/// On a GPU, two compilations of one module can give programs with other rounding. So the first rank that needs a program
/// compiles it, and all others load it. Later launches load it too, and start sooner.
struct CompiledPrograms {
    let folder: String
    let device: Device

    /// Returns the program of a module. If the folder cannot be used, each process compiles for itself.
    func program(for module: String) throws(DeviceError) -> CompiledProgram {
        let name = Array("\(device.name)\n\(module)".utf8).withUnsafeBytes { SHA256Hasher.hash(of: $0) }
        let path = "\(folder)/\(name)"
        if let saved = saved(path) { return saved }
        let progress = ProgressDuringCompilation()
        defer { progress.end() }
        // The lock ends with the process. Without one, two ranks may compile the same program.
        let lock = open(folder + "/lock", O_RDWR | O_CREAT, 0o666)
        defer { if lock >= 0 { close(lock) } }
        if lock >= 0, flock(lock, LOCK_EX) == 0, let saved = saved(path) { return saved }
        let program = try device.compile(module)
        if lock >= 0 { try? AtomicFile.write(program.saved(), to: path) }
        return program
    }

    /// Nil if there is none for this device and this version of the plugin.
    private func saved(_ path: String) -> CompiledProgram? {
        guard let bytes = FileManager.default.contents(atPath: path) else { return nil }
        return try? device.load(Array(bytes))
    }
}

/// Shows that a process works while a plugin compiles. That can take minutes, and the plugin says nothing meanwhile.
final class ProgressDuringCompilation {
    /// True while the process waits for a program.
    static var isActive: Bool { activeCount.load(ordering: .relaxed) > 0 }
    private static let activeCount = Atomic(0)

    private let timer = DispatchSource.makeTimerSource()
    /// After this time, the process counts as hung.
    private static let longestMinutes = 30

    init() {
        Self.activeCount.add(1, ordering: .relaxed)
        let end = Date(timeIntervalSinceNow: Double(Self.longestMinutes) * 60)
        timer.schedule(deadline: .now(), repeating: .seconds(1))
        timer.setEventHandler { if Date.now < end { FileProgress.note() } }
        timer.resume()
    }

    func end() {
        timer.cancel()
        Self.activeCount.subtract(1, ordering: .relaxed)
    }
}
