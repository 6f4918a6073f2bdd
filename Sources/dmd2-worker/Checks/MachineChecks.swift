import DMDCommunication
package import DMDConfiguration
import DMDCoordination
import DMDDevices
import DMDFiles
package import DMDForecasts
import DMDKernels
import DMDRuns
package import DMDTraining

/// Checks the first things that `dmd2 run` needs: a usable run folder, and everything for a launch.
package struct LaunchCheck {
    private let configuration: RunConfiguration

    /// A check of a configuration on this machine.
    package init(_ configuration: RunConfiguration) { self.configuration = configuration }

    /// A finding for the run folder and for each thing that a launch needs.
    package var findings: [Finding] { [runFolder, mpirun] + [device, keys, hostFile].compactMap(\.self) }

    /// Checks that the folder is free, can be written, and has no run with other settings.
    private var runFolder: Finding {
        let name = "run folder"
        let folder = RunFolderLayout(configuration.run.folder)
        do {
            try OwnedRunFolder.checkAvailability(configuration: configuration, fresh: false)
        } catch {
            return Finding(.failed, name, "\(error)")
        }
        let nearest = NearestFolder(to: folder.path)
        if let problem = nearest.problem {
            return Finding(.failed, name, problem, advice: "set run.folder to a folder where you can write")
        }
        return Finding(.ok, name, "\(folder.path) \(folder.holdsRun ? "has this run, which will continue" : "is free")")
    }

    package var mpirun: Finding {
        do {
            return Finding(
                .ok, "mpirun", try MPIProgram(configuration.launch.mpirun, library: MPICommunicator.libraryVersion).path
            )
        } catch {
            return Finding(.failed, "mpirun", error.problem, advice: error.advice)
        }
    }

    /// The device that computes the networks; nil for our own kernels.
    private var device: Finding? {
        do {
            // Each rank of a machine needs a GPU of its own.
            return try configuration.launch.deviceChoice.open(gpu: configuration.launch.ranksToCheckHere - 1).map {
                device in
                let memory = device.memory?.limitByteCount.map { ", \($0 >> 20) MiB" } ?? ""
                return Finding(.ok, "device", device.name + memory)
            }
        } catch {
            return Finding(.failed, "device", "\(error)")
        }
    }

    /// The keys of the control plane; nil if the run has none.
    private var keys: Finding? {
        guard let folder = configuration.coordinator.keyFolder else { return nil }
        do {
            _ = try folder.coordinatorKeys()
            _ = try folder.clientKeys(.worker)
            return Finding(.ok, "keys", folder.path)
        } catch {
            return Finding(.failed, "keys", "\(error)")
        }
    }

    /// The host file; nil if the run has none. A discovery script is not run here.
    private var hostFile: Finding? {
        guard !configuration.launch.hostFile.isEmpty else { return nil }
        let (name, file) = ("host file", HostFile(configuration.launch.hostFile))
        do {
            let hosts = try file.hosts()
            let slots = hosts.map(\.slots).reduce(0, +)
            let names = hosts.prefix(8).map { "\($0.name):\($0.slots)" } + (hosts.count > 8 ? ["…"] : [])
            let measured =
                "\(counted(hosts.count, "host")) with \(counted(slots, "slot")), \(configuration.launch.minRanks) needed"
                + (hosts.isEmpty ? "" : ": \(names.joined(separator: ", "))")
            if slots < configuration.launch.minRanks {
                return Finding(.warning, name, measured, advice: "the run will wait until the file lists more slots")
            }
            if let host = configuration.coordinator.hostOutOfReach(hosts) {
                return Finding(
                    .warning, name, "\(measured); \(host) cannot report to this machine",
                    advice: CoordinatorConfiguration.reachAdvice)
            }
            return Finding(.ok, name, measured)
        } catch {
            return Finding(.failed, name, "\(error)")
        }
    }
}

/// Says which build runs. A package has one for each kind of processor.
package enum BuildCheck {
    package static var finding: Finding {
        let more = Processor.offersMore ? "; the processor also has AVX-512" : ""
        return Finding(.ok, "build", "dmd2 \(Version.current) for \(Processor.builtFor)\(more)")
    }
}

/// Checks whether a launch fits into the memory of this machine.
package enum MemoryCheck {
    /// Compares bytes of memory. `needed` is the prediction for the ranks here. `total` is the memory of the machine,
    /// or `launch.memoryGiB`. `available` is what other programs leave of it; nil if that does not matter or is
    /// unknown.
    package static func finding(ranks: Int, needed: Int, total: Int?, available: Int?) -> Finding {
        let name = "memory"
        let demand = "\(counted(ranks, "rank")) will need about \(needed >> 20) MiB"
        guard let total else {
            return Finding(.skipped, name, "\(demand); the kernel does not say how much this machine has")
        }
        let measured =
            "\(demand) of \(total >> 20) MiB" + (available.map { "; \($0 >> 20) MiB are available now" } ?? "")
        let cure =
            "use fewer ranks, smaller microbatches (a smaller batch or more microbatches) or bfloat16; dmd2 plan shows the parts"
        if needed > total { return Finding(.failed, name, measured, advice: cure) }
        if let available, needed > available {
            return Finding(.warning, name, measured, advice: "end other programs, or \(cure)")
        }
        return Finding(.ok, name, measured)
    }
}

/// Checks whether the disks have room for the checkpoints of a run.
package enum DiskCheck {
    /// Checks the disk of the run folder. `free` is its free space, and `present` the size of the run's present
    /// checkpoints, both in bytes.
    package static func finding(_ forecast: CheckpointForecast, free: Int, present: Int, path: String) -> Finding {
        let parts = forecast.stages.map { "\($0.count) of \($0.name), \(text($0.bytes)) each" }
        let needed = forecast.total + FreeSpace.reserveByteCount
        let measured =
            "checkpoints need \(text(needed)) (\(parts.joined(separator: "; "))); at \(path), \(text(free)) are free and "
            + "\(text(present)) are checkpoints already"
        return free + present >= needed
            ? Finding(.ok, "disk", measured)
            : Finding(
                .failed, "disk", measured,
                advice: "free some space, set run.folder to another disk, or lower checkpoints.keepLast or keepEvery")
    }

    /// The name of the check of a machine's own disk.
    static let nodeName = "node disk"

    /// Checks whether a machine's own disk has room for three saves of the largest stage: two that are kept and a new
    /// one. `free` is its free space in bytes.
    ///
    /// A single machine holds the whole state. So does each of two machines. Each of more machines holds less.
    package static func nodeFinding(_ forecast: CheckpointForecast, free: Int, path: String) -> Finding {
        let largest = forecast.stages.map(\.bytes).max() ?? 0
        let needed = 3 * largest + FreeSpace.reserveByteCount
        let measured = "extra checkpoints need at most \(text(needed)); at \(path), \(text(free)) are free"
        return free >= needed
            ? Finding(.ok, nodeName, measured)
            : Finding(
                .failed, nodeName, measured,
                advice: "free some space, or set checkpoints.nodeFolder to another disk")
    }

    private static func text(_ bytes: Int) -> String { bytes < 10 << 20 ? "\(bytes >> 10) KiB" : "\(bytes >> 20) MiB" }
}

extension LaunchConfiguration {
    /// The ranks for which this machine must have enough. With other machines, nobody knows what theirs have, so this is 1.
    var ranksToCheckHere: Int { findsHosts() ? 1 : ranks }
}
