import DMDCoordination
import DMDFiles
import Foundation

/// Follows the journal, and writes the curves of each stage to `tensorboard/STAGE`.
struct TensorBoardCurves {
    private struct Stage {
        let name: String, file: EventFile
        /// The least distance between two points of a curve, in steps.
        let stride: Int
        var lastSteps: [String: Int] = [:]
        /// The steps whose sheets of samples may still be drawn.
        var sheets: [Int]
    }

    private let layout: RunFolderLayout
    private var stage: Stage?
    private var lastLaunch = 0
    /// TensorBoard shows a thousand. The journal has all.
    private static let pointsPerCurve = 2000

    init(_ layout: RunFolderLayout) { self.layout = layout }

    /// After a failure, it writes nothing until a stage begins again.
    mutating func note(_ entry: JournalEntry, status: () -> RunStatus) throws {
        do {
            switch entry {
            case .event(let launch, .stageBegun(let name, let step, let steps, _, _, let declaration))
            where declaration?.trains == true:
                let file = try EventFile(in: "\(layout.tensorBoard)/\(name)", launchNumber: launch, step: step)
                stage = Stage(name: name, file: file, stride: max(1, steps / Self.pointsPerCurve), sheets: [step])
                if let cause = status().restarts.lastCause, launch != lastLaunch {
                    try file.append([(step, "restarts", .text("launch \(launch): \(cause)"))])
                }
                lastLaunch = launch
            case .metrics(let rows): try write(rows.filter { $0.stage == stage?.name }, status())
            case .checkpointCommitted(stage?.name, let step, _, _): stage?.sheets.append(step)
            case .event(_, .stageFinished): try writeSheets()
            default: break
            }
        } catch {
            stage = nil
            throw error
        }
    }

    private mutating func write(_ rows: [MetricRow], _ status: RunStatus) throws {
        guard var own = stage, let last = rows.last else { return }
        let figures = [
            ("run.examples_per_second", status.imagesPerSecond), ("run.ranks", Double(status.ranks.count)),
            ("run.launch", Double(status.launchNumber)), ("run.ratio", Double(status.ratio ?? 0)),
        ]
        let ofRun = figures.filter { $1 > 0 }.map { MetricRow(stage: own.name, step: last.step, name: $0, value: $1) }
        let due = (rows + ofRun).filter { row in
            guard row.step >= own.lastSteps[row.name].map({ $0 + own.stride }) ?? 0 else { return false }
            own.lastSteps[row.name] = row.step
            return true
        }
        stage = own
        // TensorBoard groups curves by what comes before a slash.
        try own.file.append(
            due.map { ($0.step, $0.name.replacing(".", with: "/", maxReplacements: 1), .scalar($0.value)) })
        try writeSheets()
    }

    private mutating func writeSheets() throws {
        guard let own = stage, own.name == RunStage.distil.rawValue else { return }
        for step in own.sheets {
            guard let png = FileManager.default.contents(atPath: layout.samples(CheckpointStore.stepName(step))) else {
                continue
            }
            try own.file.append([(step, "samples", .png(png))])
            stage?.sheets.removeAll { $0 <= step }
        }
    }
}
