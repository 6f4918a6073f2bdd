import DMDCoordination
import DMDRuns
import DMDTensors
import Glibc

/// Adds up a rank's reports between two heartbeats. Times are seconds on a monotonic clock.
package struct ProgressLedger {
    /// The most metrics in one heartbeat, so that no message is too long. The others wait for the next one.
    static let maximumRows = 2000

    private var heartbeat = Heartbeat()
    private var images = 0
    private var lastReportAt: Double?
    private var samples: [Sample] = []
    /// The sums of the times for a microbatch, and of their weights, which fade within `recentSeconds`.
    private var recent = SIMD2<Double>.zero
    private static let recentSeconds = 10.0

    /// The progress in the current stage at one moment.
    private struct Sample {
        var at: Double
        var step: Int
        var images: Int
    }

    /// True if the next heartbeat is urgent, because the process has done its first work.
    var isUrgent: Bool { hasWorked && !hasToldOfWork }
    private var hasWorked = false
    private var hasToldOfWork = false

    /// True if there are metrics that no heartbeat has contained yet.
    var hasMetrics: Bool { !heartbeat.metrics.isEmpty }

    /// Takes in a report.
    package mutating func add(_ report: ProgressReport, at now: Double) {
        if report.stage != heartbeat.stage { beginStage(report.stage) }
        if report.step > heartbeat.step, let lastReportAt, heartbeat.phase == .training {
            heartbeat.slowestStepSeconds = max(heartbeat.slowestStepSeconds, now - lastReportAt)
        }
        // Steps from a checkpoint were not computed here and now, so they must not count for the speed.
        if report.step > heartbeat.step + 1 { samples = [] }
        if let seconds = report.microbatchSeconds {
            recent = recent * exp(((lastReportAt ?? now) - now) / Self.recentSeconds) + [seconds, 1]
            heartbeat.microbatchSeconds = recent.x / recent.y
        }
        lastReportAt = now
        if report.phase == .training || report.phase == .evaluating { hasWorked = true }
        images += report.images
        heartbeat.step = report.step
        heartbeat.totalSteps = report.totalSteps
        heartbeat.phase = report.phase
        heartbeat.progressCounter += 1
        let step = max(0, report.step - 1)
        heartbeat.metrics += report.metrics.map {
            MetricRow(stage: report.stage, step: step, name: $0.name, value: $0.value)
        }
    }

    /// Takes back metrics that did not arrive. The next heartbeat contains them, before newer ones.
    mutating func putBack(_ metrics: [MetricRow]) { heartbeat.metrics.insert(contentsOf: metrics, at: 0) }

    /// Returns the heartbeat to send now. Its metrics are not sent again, unless they are put back.
    mutating func takeHeartbeat() -> Heartbeat {
        measureSpeed()
        hasToldOfWork = hasWorked
        var taken = heartbeat
        taken.metrics = Array(heartbeat.metrics.prefix(Self.maximumRows))
        heartbeat.metrics.removeFirst(taken.metrics.count)
        return taken
    }

    private mutating func beginStage(_ stage: String) {
        heartbeat.stage = stage
        heartbeat.step = 0
        heartbeat.slowestStepSeconds = 0
        (heartbeat.microbatchSeconds, recent) = (nil, .zero)
        heartbeat.stepsPerSecond = 0
        heartbeat.imagesPerSecond = 0
        images = 0
        lastReportAt = nil
        samples = []
    }

    /// Measures the speed between the last report and one about five seconds before. It uses the times of the reports
    /// and not of the heartbeats, because a slow step may take longer.
    private mutating func measureSpeed() {
        guard let lastReportAt, lastReportAt != samples.last?.at else { return }
        samples.append(Sample(at: lastReportAt, step: heartbeat.step, images: images))
        while samples.count > 2, lastReportAt - samples[1].at > 5 { samples.removeFirst() }
        let first = samples[0]
        guard lastReportAt - first.at > 0.1 else { return }
        heartbeat.stepsPerSecond = max(0, Double(heartbeat.step - first.step) / (lastReportAt - first.at))
        heartbeat.imagesPerSecond = Double(images - first.images) / (lastReportAt - first.at)
    }
}

/// The memory of this process.
enum ProcessMemory {
    /// The memory of this process now, from the kernel and from the pool of tensors.
    static var now: MemoryUse {
        MemoryUse(residentBytes: residentBytes, poolBytes: StoragePool.allocatedByteCount)
    }

    /// The resident memory in bytes, from `/proc/self/statm`, whose second number counts pages. 0 if it cannot be read.
    private static var residentBytes: Int {
        ProcFile.read("/proc/self/statm") { text in
            let fields = text.split(separator: UInt8(ascii: " "), maxSplits: 2)
            guard fields.count > 1 else { return nil }
            let pages = fields[1].reduce(0) { 10 * $0 + Int($1 - UInt8(ascii: "0")) }
            return pages * Int(sysconf(Int32(_SC_PAGESIZE)))
        } ?? 0
    }
}
