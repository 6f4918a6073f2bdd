import CDMDLinux
package import DMDCoordination
import DMDFiles
import Foundation

/// The machine this process runs on.
package enum ThisMachine {
    /// Its name, as the system knows it without asking the network.
    package static let name: String = {
        var characters = [CChar](repeating: 0, count: 256)
        guard gethostname(&characters, characters.count - 1) == 0 else { return "localhost" }
        return String(field: characters)
    }()

    /// The names that a list of hosts may use for this machine.
    package static let names: Set = [name, "localhost"]

    /// True if a name, with or without a domain, or an address stands for this machine. This may ask the network.
    package static func answers(to host: String) -> Bool {
        if names.contains(host) { return true }
        let own = Set(NetworkInterface.all.map(\.address))
        let addresses = NetworkInterface.addresses(of: host)
        return !addresses.isEmpty && addresses.allSatisfy { own.contains($0) || $0 >> 24 == 127 }
    }

    /// Its address in a network that it shares with one of these hosts; otherwise its name. This may ask the network.
    static func address(for hosts: [String]) -> String {
        let devices = NetworkInterface.all
        for address in hosts.lazy.flatMap(NetworkInterface.addresses) {
            if let device = devices.first(where: { $0.network.contains(address) }) {
                return AddressRange.text(device.address)
            }
        }
        return NetworkInterface.addresses(of: name).isEmpty
            ? devices.first.map { AddressRange.text($0.address) } ?? "127.0.0.1" : name
    }

    /// The cores that this process may use at a time. A batch system or a container often allows only some.
    package static var coreCount: Int {
        // Foundation counts all cores of the machine.
        let allowed = Int(shim_allowed_cores())
        return withinQuota(allowed > 0 ? allowed : ProcessInfo.processInfo.activeProcessorCount)
    }

    /// The cores of the container or batch job, whichever of them this process is bound to.
    package static var groupCoreCount: Int {
        withinQuota(ControlGroups().listedCores ?? sysconf(Int32(_SC_NPROCESSORS_ONLN)))
    }

    private static func withinQuota(_ count: Int) -> Int {
        guard let limit = ControlGroups().cores else { return count }
        return max(1, Int(min(Double(count), limit)))
    }
}

extension CoordinatorAddress {
    /// True if the coordinator runs on this machine, so that its process numbers are valid here.
    package var isOnThisMachine: Bool { host == nil || host == ThisMachine.name }
}

/// The memory of this machine that a run may use.
package enum MachineMemory {
    /// The bytes that the machine has, or fewer if a control group limits them. Nil if the kernel does not say.
    package static var byteCount: Int? { withinLimit("MemTotal") }

    /// The bytes that a program could still get, or fewer if a control group limits them.
    package static var availableByteCount: Int? { withinLimit("MemAvailable") }

    /// Returns the bytes in a line such as `MemTotal:  24684036 kB`.
    package static func bytes(of name: String, inMeminfo text: String) -> Int? {
        let line = text.split(separator: "\n").first { $0.hasPrefix(name + ":") }
        return line.flatMap { $0.split(separator: " ").dropFirst().first }.flatMap { Int($0) }.map { $0 << 10 }
    }

    private static func withinLimit(_ name: String) -> Int? {
        let text = (try? String(contentsOfFile: "/proc/meminfo", encoding: .utf8)) ?? ""
        return [bytes(of: name, inMeminfo: text), ControlGroups().memoryBytes].compactMap(\.self).min()
    }
}

/// The limits that Linux's control groups set for this process. A group is also bound by the limits of those above it.
///
/// Version 1 has a hierarchy for each controller (kernel: `admin-guide/cgroup-v1/memory.rst`,
/// `scheduler/sched-bwc.rst`), version 2 has one for all (`admin-guide/cgroup-v2.rst`). A machine may use both.
package struct ControlGroups: Sendable {
    private let text: @Sendable (String) -> String?

    /// `text` returns the content of a file, or nil if it cannot be read.
    package init(
        text: @escaping @Sendable (String) -> String? = { try? String(contentsOfFile: $0, encoding: .utf8) }
    ) { self.text = text }

    /// The bytes of memory that the processes of the group may use together; nil without a limit.
    package var memoryBytes: Int? {
        let groups = folders(of: "memory")
        let limits = groups.flatMap { [number("\($0)/memory.max"), number("\($0)/memory.limit_in_bytes")] }
        // Containers do not see the groups above theirs, but version 1 tells what follows from them.
        let inherited = groups.map { field("hierarchical_memory_limit", in: "\($0)/memory.stat") }
        // Version 1 shows the largest number of pages where there is no limit.
        return (limits + inherited).compactMap(\.self).filter { $0 < 1 << 60 }.min()
    }

    /// The cores whose time the processes of the group may use together; nil without a limit.
    package var cores: Double? {
        let quotas = folders(of: "cpu").flatMap { group -> [Double?] in
            // The microseconds in each period, and the period.
            let both = text("\(group)/cpu.max")?.split(whereSeparator: \.isWhitespace).map { Double($0) } ?? []
            return [
                both.count == 2 ? Self.ratio(both[0], both[1]) : nil,
                Self.ratio(
                    number("\(group)/cpu.cfs_quota_us").map(Double.init),
                    number("\(group)/cpu.cfs_period_us").map(Double.init)),
            ]
        }
        return quotas.compactMap(\.self).min()
    }

    /// The number of cores on which the processes of the group may run; nil if the kernel does not say. It lists them as `0-3,8`.
    package var listedCores: Int? {
        let lists = folders(of: "cpuset").compactMap {
            text("\($0)/cpuset.cpus.effective") ?? text("\($0)/cpuset.effective_cpus")
        }
        return lists.last?.matches(of: /(\d+)-?(\d*)/).reduce(0) { count, range in
            let first = Int(range.1) ?? 0
            return count + (Int(range.2) ?? first) - first + 1
        }
    }

    /// How many processes of the group the kernel has killed for lack of memory; nil if it does not say.
    package var memoryKills: Int? {
        folders(of: "memory").reversed().lazy.compactMap {
            field("oom_kill", in: "\($0)/memory.events") ?? field("oom_kill", in: "\($0)/memory.oom_control")
        }.first
    }

    /// Says it if the kernel has killed a process of the group for lack of memory since `earlier`, a former value of
    /// `memoryKills`.
    package func memoryKill(since earlier: Int?) -> String? {
        guard let earlier, let memoryKills, memoryKills > earlier else { return nil }
        let limit = memoryBytes.map { ", because the processes of this job may use only \($0 >> 20) MiB" } ?? ""
        return "the kernel killed it for lack of memory\(limit)"
    }

    /// A quota of -1 means that there is none.
    private static func ratio(_ quota: Double?, _ period: Double?) -> Double? {
        guard let quota, let period, quota > 0, period > 0 else { return nil }
        return quota / period
    }

    private func number(_ path: String) -> Int? {
        text(path).flatMap { Int($0.trimmingCharacters(in: .whitespacesAndNewlines)) }
    }

    /// The number in a line `NAME NUMBER`.
    private func field(_ name: String, in path: String) -> Int? {
        let line = text(path)?.split(separator: "\n").first { $0.hasPrefix(name + " ") }
        return line.flatMap { Int($0.dropFirst(name.count + 1)) }
    }

    /// The folders of this process's group and those above it, as far as they are mounted, with its own last in each
    /// hierarchy.
    private func folders(of controller: String) -> [String] {
        // ID:CONTROLLERS:GROUP, without controllers in version 2.
        let groups = (text("/proc/self/cgroup") ?? "").split(separator: "\n").map {
            $0.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
        }
        return (text("/proc/self/mountinfo") ?? "").split(separator: "\n").flatMap { line -> [String] in
            // ID PARENT DEVICE ROOT FOLDER OPTIONS… - TYPE SOURCE CONTROLLERS
            let fields = line.split(separator: " ")
            guard let dash = fields.lastIndex(of: "-"), dash >= 5, fields.count > dash + 3 else { return [] }
            let isVersion2 = fields[dash + 1] == "cgroup2"
            guard
                isVersion2
                    || fields[dash + 1] == "cgroup" && fields[dash + 3].split(separator: ",").contains(controller[...])
            else { return [] }
            let group = groups.first {
                $0.count == 3 && (isVersion2 ? $0[1].isEmpty : $0[1].split(separator: ",").contains(controller[...]))
            }
            guard let group else { return [] }
            // The folder shows the tree from ROOT on. In a container this is often the group itself.
            let (root, path) = (fields[3] == "/" ? "" : fields[3], group[2])
            let isBelow = path == root || path.hasPrefix("\(root)/")
            return (isBelow ? path.dropFirst(root.count) : "").split(separator: "/").reduce(into: [String(fields[4])]) {
                $0.append("\($0[$0.count - 1])/\($1)")
            }
        }
    }
}
