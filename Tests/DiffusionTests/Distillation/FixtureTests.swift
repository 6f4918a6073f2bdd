import DMDDevices
import DMDKernels
import DMDTensors
import DMDTestSupport
import Foundation
import Testing

/// Our forward passes, losses, gradients and updates against the official PyTorch implementation's.
@Suite(.serialized)
struct FixtureTests {
    @Test("The folder of fixtures is not empty")
    func folder() {
        #expect(!Fixture.names.isEmpty, "no fixture in \(Fixture.folder.path)")
    }

    @Test("A run equals that of the official program to float32 accuracy", arguments: Fixture.names)
    func run(name: String) { compare(name, on: nil) { try $0.run() } }

    private static let quickest = "adm-8-two-heads"

    @Test(
        "So does a run on XLA's plugin for CPUs",
        .enabled(if: InstalledPlugin.cpu.isInstalled, "needs the plugin of scripts/install-device cpu"),
        arguments: Fixture.names.filter { $0 == quickest })
    func runOnDevice(name: String) throws {
        compare(name, on: NetworkDevice(try Device(plugin: InstalledPlugin.cpu.path))) { run in
            try run.compareProbeInBFloat16()
            try run.run()
        }
    }

    @Test(
        "So do the runs of all other fixtures there",
        .enabled(if: InstalledPlugin.cpu.isInstalled, "needs the plugin of scripts/install-device cpu"),
        .enabled(if: comparesAllFixturesOnDevice, "compiles for minutes; DMD2_DEVICE_FIXTURES=all runs it"),
        arguments: Fixture.names.filter { $0 != quickest })
    func otherRunOnDevice(name: String) throws { try runOnDevice(name: name) }

    @Test(
        "In bfloat16, the teacher stays close to the official program's",
        .enabled(if: Processor.hasBFloat16, "needs AVX512-BF16"), arguments: Fixture.names)
    func bfloat16(name: String) throws {
        ThreadPool.configure(threadCount: 1)
        var run = try FixtureRun(Fixture(named: name))
        try run.compareProbeInBFloat16()
        #expect(run.comparison.failures == [])
    }

    private func compare(_ name: String, on device: NetworkDevice?, _ replay: (inout FixtureRun) throws -> Void) {
        // The suites run side by side: one core each.
        ThreadPool.configure(threadCount: 1)
        do {
            let fixture = try Fixture(named: name)
            var run = try FixtureRun(fixture, on: device)
            try replay(&run)
            let comparison = run.comparison
            print("fixture \(name): \(comparison.failures.isEmpty ? "passed" : "FAILED"), \(comparison.summary)")
            if !comparison.failures.isEmpty {
                let first = comparison.failures.prefix(5).joined(separator: "; ")
                Issue.record("fixture \(name): \(comparison.failures.count) comparisons failed, the first: \(first)")
            }
        } catch {
            print("fixture \(name): FAILED, \(error)")
            Issue.record("fixture \(name): \(error)")
        }
    }
}
