import DMDRuns
import Foundation
import Testing

struct TransportTests {
    private static let card = [
        "infiniband/mlx5_0/ports/1/state": "4: ACTIVE\n", "infiniband/mlx5_0/ports/1/rate": "100 Gb/sec (4X EDR)\n",
    ]

    /// That of a rank whose TCP uses eth0, on a machine with these files in /sys/class.
    private func transport(_ files: [String: String], layer: String = "ob1", open: [String] = []) throws -> Transport {
        let folder = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
        defer { try? FileManager.default.removeItem(at: folder) }
        for (name, text) in files {
            let file = folder.appending(path: name)
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data(text.utf8).write(to: file)
        }
        return Transport(
            host: "k2", layer: layer, openFiles: open, networks: "10.0.0.0/24",
            of: [0, 1].map { (index: UInt32) in
                NetworkInterface(name: "eth\(index)", address: 0x0A00_0002 + (index << 8), prefixBits: 24)
            },
            deviceClasses: folder.path)
    }

    @Test("An active port of InfiniBand gets a warning unless the rank uses it")
    func infiniBand() throws {
        #expect(
            Transport.report([try transport(Self.card)]) == [
                "the machines exchange data over TCP (pml ob1)",
                "warning: a faster network is unused on 1 machine: k2 has RDMA at 100 Gbit/s on mlx5_0; install UCX on all "
                    + "machines, and export OMPI_MCA_pml=ucx",
            ])
        #expect(try transport(Self.card, layer: "ucx").unused?.contains("UCX_TLS") == true)
        let used = try transport(Self.card, layer: "ucx", open: ["/dev/infiniband/uverbs0"])
        #expect(Transport.report([used]) == ["the machines exchange data over RDMA (pml ucx)"])
        #expect(try transport(Self.card.mapValues { _ in "1: DOWN\n" }).unused == nil)
    }

    @Test("So does a faster Ethernet card, but no bridge", arguments: ["device", "bridge"])
    func ethernet(kind: String) throws {
        let files = [
            "net/eth0/device": "", "net/eth0/speed": "1000\n", "net/eth1/\(kind)": "", "net/eth1/speed": "25000\n",
        ]
        #expect(try transport(files).unused?.hasSuffix("if_include=10.0.1.0/24") == (kind == "device" ? true : nil))
    }
}
