import Foundation
import Glibc

/// The network on which the ranks of several machines talk.
///
/// Open MPI uses all networks of a machine. If several machines have the same address, it connects to the wrong one and
/// waits forever. Docker, libvirt and Kubernetes give each machine a bridge with such an address. So Open MPI is told
/// to use only the network in which the machines know each other by their names.
package enum MPINetwork {
    /// The parameters of Open MPI for the ranks' messages, and for those of its daemons.
    private static let parameters = [
        "OMPI_MCA_btl_tcp_if_include", "OMPI_MCA_oob_tcp_if_include", "PRTE_MCA_prte_if_include",
    ]

    /// Returns the variables that mpirun needs to use the right network. Empty if all hosts are this machine, if nobody
    /// knows their addresses, or if somebody has configured Open MPI's networks.
    package static func variables(mpirun: String, hosts: [String]) -> [String: String] {
        let ranges = ranges(connecting: hosts.map { NetworkInterface.addresses(of: $0) }, devices: NetworkInterface.all)
        guard !ranges.isEmpty, !isConfigured(mpirun: mpirun) else { return [:] }
        let list = ranges.map(\.description).sorted().joined(separator: ",")
        return Dictionary(uniqueKeysWithValues: parameters.map { ($0, list) })
    }

    /// Returns the variables for a rank of somebody's mpirun, which knows no list of hosts. They leave out the bridges of containers and
    /// virtual machines, unless somebody has configured Open MPI's networks.
    package static func variablesWithoutBridges() -> [String: String] {
        let bridges = NetworkInterface.all.map(\.name).filter { $0.starts(with: /docker|virbr|br-|podman|lxcbr/) }
        guard !bridges.isEmpty, !isConfigured(mpirun: "mpirun") else { return [:] }
        return ["OMPI_MCA_btl_tcp_if_exclude": (["lo"] + bridges).joined(separator: ",")]
    }

    /// Explains why the ranks of these hosts cannot connect, and what to do about it.
    package static func explanation(of problem: String, hosts: [String]) -> String {
        let devices = NetworkInterface.all
        let ranges = ranges(connecting: hosts.map { NetworkInterface.addresses(of: $0) }, devices: devices)
        let suspects = devices.filter { device in !ranges.contains { $0.contains(device.address) } }
            .map { "\($0.name) (\(AddressRange.text($0.address)))" }
        let example = ranges.isEmpty ? "" : ", such as \(ranges.map(\.description).sorted().joined(separator: ","))"
        let cause =
            suspects.isEmpty
            ? "a firewall may stop it: open the ports that the manual names in \"Clusters\""
            : "other machines may have the same address as this one on \(suspects.joined(separator: ", ")): set "
                + "OMPI_MCA_btl_tcp_if_include to the network that they share\(example)"
        return "Open MPI cannot connect the ranks: \(problem); \(cause)"
    }

    /// Returns the ranges that have an address of each host, but no other address of this machine. `hosts` has the
    /// addresses of each host, and `devices` those of this machine. Empty if there are no other hosts, or no such
    /// ranges.
    package static func ranges(connecting hosts: [[UInt32]], devices: [NetworkInterface]) -> Set<AddressRange> {
        let own = Set(devices.map(\.address))
        let loopback = AddressRange(127 << 24, prefixBits: 8)
        let others = hosts.map { $0.filter { !own.contains($0) && !loopback.contains($0) } }.filter { !$0.isEmpty }
        guard !others.isEmpty else { return [] }
        // Open MPI 4.1 takes a prefix of 32 bits for one of none.
        let networks = devices.map(\.network).filter { $0.prefixBits < 32 }
        let direct = others.map { addresses in
            networks.filter { addresses.contains(where: $0.contains) }.max { $0.prefixBits < $1.prefixBits }
        }
        if !direct.contains(nil) { return Set(direct.compactMap(\.self)) }
        // A router is between them. The list has this machine too, so its address on their side is known.
        guard let here = hosts.joined().first(where: own.contains) else { return [] }
        let known = others.compactMap(\.first) + [here]
        guard let span = AddressRange(spanning: known),
            !devices.contains(where: { span.contains($0.address) && $0.address != here })
        else { return Set(known.map { AddressRange($0, prefixBits: 31) }) }
        return [span]
    }

    /// True if the environment or a file of Open MPI says which networks to use. Our variables would override the
    /// files.
    private static func isConfigured(mpirun: String) -> Bool {
        let beside = URL(fileURLWithPath: mpirun).deletingLastPathComponent().appendingPathComponent("ompi_info").path
        guard let program = [beside, "ompi_info"].compactMap(MPIProgram.findProgram).first else { return false }
        return MPIProgram.output(of: program, ["--all", "--parsable"]).split(separator: "\n").contains { line in
            line.contains("_tcp_if_") && line.contains(":source:") && !line.hasSuffix(":source:default")
        }
    }
}

/// A range of IPv4 addresses, such as 10.77.0.0/24.
package struct AddressRange: Hashable, Sendable, CustomStringConvertible {
    /// The bits that all addresses of the range begin with.
    package let prefixBits: Int
    private let first: UInt32

    /// The range of an address, whose first byte has the highest bits.
    package init(_ address: UInt32, prefixBits: Int) {
        self.prefixBits = prefixBits
        first = address & Self.mask(prefixBits)
    }

    /// The smallest range that has all of these addresses, and at least two.
    package init?(spanning addresses: [UInt32]) {
        guard let lowest = addresses.min(), let highest = addresses.max() else { return nil }
        self.init(lowest, prefixBits: min(31, (lowest ^ highest).leadingZeroBitCount))
    }

    /// True if the address is in the range.
    package func contains(_ address: UInt32) -> Bool { address & Self.mask(prefixBits) == first }

    package var description: String { "\(Self.text(first))/\(prefixBits)" }

    /// Writes an address as 10.77.0.1.
    package static func text(_ address: UInt32) -> String {
        [24, 16, 8, 0].map { "\(address >> UInt32($0) & 255)" }.joined(separator: ".")
    }

    private static func mask(_ bits: Int) -> UInt32 { bits == 0 ? 0 : ~0 << UInt32(32 - bits) }
}

/// A network device of this machine with one of its IPv4 addresses.
package struct NetworkInterface: Equatable, Sendable {
    /// Its name, such as `eth0`.
    package var name: String
    package var address: UInt32
    /// The addresses that are directly connected to it.
    package var network: AddressRange

    package init(name: String, address: UInt32, prefixBits: Int) {
        self.name = name
        self.address = address
        network = AddressRange(address, prefixBits: prefixBits)
    }

    /// The devices that are up, without the loopback device.
    package static var all: [NetworkInterface] {
        var list: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&list) == 0, let first = list else { return [] }
        defer { freeifaddrs(first) }
        return sequence(first: first.pointee, next: { $0.ifa_next?.pointee }).compactMap { entry -> NetworkInterface? in
            let flags = Int(entry.ifa_flags)
            guard flags & Int(IFF_UP) != 0, flags & Int(IFF_LOOPBACK) == 0,
                let address = ipv4(entry.ifa_addr), let mask = ipv4(entry.ifa_netmask)
            else { return nil }
            return NetworkInterface(
                name: String(cString: entry.ifa_name), address: address, prefixBits: mask.nonzeroBitCount)
        }
    }

    /// The IPv4 addresses that a name stands for; empty if nobody knows it.
    package static func addresses(of host: String) -> [UInt32] {
        var hints = addrinfo()
        hints.ai_family = AF_INET
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, nil, &hints, &list) == 0, let first = list else { return [] }
        defer { freeaddrinfo(first) }
        return sequence(first: first.pointee, next: { $0.ai_next?.pointee }).compactMap { ipv4($0.ai_addr) }
    }

    private static func ipv4(_ address: UnsafeMutablePointer<sockaddr>?) -> UInt32? {
        guard let address, Int32(address.pointee.sa_family) == AF_INET else { return nil }
        return address.withMemoryRebound(to: sockaddr_in.self, capacity: 1) {
            UInt32(bigEndian: $0.pointee.sin_addr.s_addr)
        }
    }
}
