package import DMDCoordination
package import DMDDevices
package import DMDRuns
import DMDTensors
import Foundation

/// What computes the networks of a process: `cpu` for our own kernels, `cuda`, or the path of a plugin.
package struct DeviceChoice: Sendable {
    package let name: String
    /// The part of a GPU's memory that this process may reserve.
    package let memoryShare: Double

    package init(_ name: String, memoryShare: Double = LaunchConfiguration().deviceMemoryShare) {
        (self.name, self.memoryShare) = (name, memoryShare)
    }

    package var isOwnKernels: Bool { name == "cpu" }
    /// True if the networks' arrays are in the memory of the host: with our own kernels, and with XLA's plugin for CPUs.
    package var isOnHost: Bool { isOwnKernels || name == InstalledPlugin.cpu.path }

    /// Starts the device for all networks that this process makes from now on. `programs` is a folder for what was compiled.
    package func start(programs: String = Self.programsOfUser) throws(DeviceError) {
        // The ranks of a machine take a GPU each.
        let rank = Int(ProcessInfo.processInfo.environment["OMPI_COMM_WORLD_LOCAL_RANK"] ?? "") ?? 0
        guard let device = try open(gpu: rank) else { return }
        try? FileManager.default.createDirectory(atPath: programs, withIntermediateDirectories: true)
        let compiled = CompiledPrograms(folder: programs, device: device)
        NetworkDevice.endProcess = { error in
            StandardError.write(line: "\(error)", from: "dmd2")
            endProcess(error.exitStatus.rawValue)
        }
        NetworkDevice.ofProcess = NetworkDevice(device) { module throws(DeviceError) in
            try compiled.program(for: module)
        }
    }

    /// The device, or nil for our own kernels. `gpu` counts the GPUs of this machine from 0.
    package func open(gpu: Int) throws(DeviceError) -> Device? {
        guard !isOwnKernels else { return nil }
        return try Device(
            plugin: name == "cuda" ? InstalledPlugin.cuda.path : name, gpu: gpu, memoryShare: memoryShare)
    }

    /// A device that compiles programs and counts their memory, but runs none. For `cuda` there need not be a GPU. Nil for our own
    /// kernels.
    package func openDry() throws(DeviceError) -> Device? {
        switch name {
        case "cpu": nil
        case "cuda": try Device(absent: .h100, plugin: InstalledPlugin.cuda.path)
        default: try Device(plugin: name, gpu: 0, isDry: true)
        }
    }

    /// Where commands without a run keep programs, beside the plugins.
    package static var programsOfUser: String { InstalledPlugin.folder + "/programs" }
}

extension LaunchConfiguration {
    package var deviceChoice: DeviceChoice { DeviceChoice(device, memoryShare: deviceMemoryShare) }
}

extension DeviceError: ErrorWithExitStatus {
    package var exitStatus: ExitStatus { .unavailable }
}
