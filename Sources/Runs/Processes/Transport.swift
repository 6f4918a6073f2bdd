import DMDCoordination
import DMDFiles
import Foundation

/// What carries a rank's data to other machines, and what faster network its machine has.
package struct Transport: Codable, Equatable, Sendable {
    package let host: String
    /// Such as `TCP (pml ob1)` or `RDMA (pml ucx)`.
    package let name: String
    /// The faster network, and how to get it; nil if there is none.
    package let unused: String?

    /// Nil in a process without MPI. Do not read it before MPI has started.
    package static let ofProcess = selectedLayer.map { layer in
        let files = FileManager.default
        let descriptors = (try? files.contentsOfDirectory(atPath: "/proc/self/fd")) ?? []
        return Transport(
            host: ThisMachine.name, layer: layer,
            openFiles: descriptors.compactMap { try? files.destinationOfSymbolicLink(atPath: "/proc/self/fd/\($0)") },
            networks: ProcessInfo.processInfo.environment["OMPI_MCA_btl_tcp_if_include"], of: NetworkInterface.all)
    }

    /// `layer` is Open MPI's point-to-point layer. Each of them can end up on TCP, so the devices among the process's `openFiles`
    /// decide. `networks` lists those of the `interfaces` that TCP may use; nil means all.
    package init(
        host: String, layer: String, openFiles: [String], networks: String?, of interfaces: [NetworkInterface],
        deviceClasses: String = "/sys/class"
    ) {
        func names(_ path: String) -> [String] { DurableFolder.sortedNames(in: "\(deviceClasses)/\(path)") }
        func number(_ path: String) -> Int {
            let text = ProcFile.read("\(deviceClasses)/\(path)") { String(decoding: $0, as: UTF8.self) }
            return text.flatMap { Int($0.prefix(while: \.isNumber)) } ?? 0
        }
        func megabits(_ interface: NetworkInterface) -> Int {
            // Bridges and other virtual devices make up a speed.
            names("net/\(interface.name)").contains { $0 == "device" || $0 == "bonding" }
                ? number("net/\(interface.name)/speed") : 0
        }
        let usesRDMA = openFiles.contains {
            ["/dev/infiniband/uverbs", "/dev/hfi1", "/dev/cxi"].contains(where: $0.hasPrefix)
        }
        (self.host, name) = (host, "\(usesRDMA ? "RDMA" : "TCP") (pml \(layer))")
        let activeState = 4
        let port = names("infiniband").flatMap { card in
            names("infiniband/\(card)/ports").map { (card: card, path: "infiniband/\(card)/ports/\($0)") }
        }.first { number($0.path + "/state") == activeState }
        let listed = networks?.split(separator: ",").map(String.init) ?? []
        let used =
            interfaces.filter { listed.contains($0.name) || listed.contains("\($0.network)") }.map(megabits).max() ?? 0
        unused =
            if usesRDMA {
                nil
            } else if let port {
                "RDMA at \(number(port.path + "/rate")) Gbit/s on \(port.card); "
                    + (layer == "ucx"
                        ? "check UCX_TLS, UCX_NET_DEVICES and the output of ucx_info -d"
                        : "install UCX on all machines, and export OMPI_MCA_pml=ucx")
            } else if layer == "ob1", used > 0, let fastest = interfaces.max(by: { megabits($0) < megabits($1) }),
                megabits(fastest) > used
            {
                "\(megabits(fastest)) Mbit/s on \(fastest.name) instead of \(used); export "
                    + "OMPI_MCA_btl_tcp_if_include=\(fastest.network)"
            } else {
                nil
            }
    }

    /// What people should know about the transports of all ranks: a line each.
    package static func report(_ all: [Transport]) -> [String] {
        guard !all.isEmpty else { return [] }
        let hosts = Set(all.filter { $0.unused != nil }.map(\.host)).count
        let warning = all.compactMap { rank in
            rank.unused.map {
                "warning: a faster network is unused on \(counted(hosts, "machine")): \(rank.host) has \($0)"
            }
        }
        return ["the machines exchange data over \(Set(all.map(\.name)).sorted().joined(separator: " and "))"]
            + warning.prefix(1)
    }

    /// No call of MPI tells this. But Open MPI exports the layer's `mca_base_component_t`, which has the name of its framework at
    /// byte 40, and its own at 84.
    private static var selectedLayer: String? {
        guard let component = dlsym(nil, "mca_pml_base_selected_component") else { return nil }
        let names = [40, 84].map { String(field: UnsafeRawBufferPointer(start: component + $0, count: 32)) }
        return names[0] == "pml" ? names[1] : nil
    }
}
