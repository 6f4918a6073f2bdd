import DMDCommunication
import DMDConfiguration
import DMDCoordination
package import DMDDatasets
package import DMDDiffusion
package import DMDEvaluation
package import DMDFiles
import DMDModels
import DMDRuns
import DMDTensors
import Foundation

/// The samples that a run's reports show. They are a row for each class, pictures for some captions, or points.
package struct SampleSheet {
    package let condition: Condition
    /// The row of each sample, and how many there are.
    package let rows: [Int], rowCount: Int
    /// Samples in a row.
    package let columns: Int

    /// Samples of these classes. Each class has its own row.
    package init(labels: [Int], rowCount: Int, columns: Int) {
        (condition, rows, self.rowCount, self.columns) = (Condition(labels: labels), labels, rowCount, columns)
    }

    /// Samples for these conditions, row by row.
    private init(_ condition: Condition, columns: Int) {
        (self.condition, rows) = (condition, (0..<condition.count).map { $0 / columns })
        (rowCount, self.columns) = ((condition.count + columns - 1) / columns, columns)
    }

    /// Samples without classes.
    package init(count: Int, columns: Int) {
        self.init(Condition(labels: [Int](repeating: 0, count: count)), columns: columns)
    }

    package static let captionColumns = 8

    /// Pictures for captions that are spread over all examples.
    package init(captionsOf examples: any ExampleSource, rowCount: Int, columns: Int) throws(DatasetError) {
        let chosen = (0..<examples.count).spread(count: rowCount * columns)
        self.init(try examples.examples(chosen).batch.condition, columns: columns)
    }
}

/// Draws the samples of a run, and writes them to its folder.
package struct SampleWriter {
    let kind: any DataKind
    private var configuration: RunConfiguration { kind.configuration }

    /// Makes the pictures of a sheet. All sheets of a run start from the same noise, so that people can compare them.
    ///
    /// `batch` is the number of images at a time: with many classes, all at once would need far more memory than training.
    /// Each rank draws and decodes some batches. Collective. Only rank 0 gets pictures. If a rank cannot decode its own, that
    /// rank and rank 0 get the failure.
    func pictures(
        _ sheet: SampleSheet, batch: Int, _ ranks: SharedWork, _ generate: BatchedDrawing.Generator
    ) throws -> Result<Tensor, any Error> {
        let (denoiser, communicator) = (Denoiser(configuration.network), ranks.communicator)
        let drawing = BatchedDrawing(denoiser, seed: configuration.run.seed, purpose: .gridNoise, batch: batch)
        let (count, batches) = (sheet.rows.count, (sheet.rows.count + batch - 1) / batch)
        // Rank 0 has the first batch, and so knows the shape of a picture.
        func start(_ rank: Int) -> Int {
            min(count, (rank * batches + communicator.size - 1) / communicator.size * batch)
        }
        let own = start(communicator.rank)..<start(communicator.rank + 1)
        let images = stride(from: own.lowerBound, to: own.upperBound, by: batch).flatMap {
            drawing.images($0..<min($0 + batch, own.upperBound), of: sheet.condition, generate).elements
        }
        let latents = Tensor(images, denoiser.shape(own.count))
        let decoded = Result { own.isEmpty ? latents : try kind.pictures(of: latents) }
        var (pictures, reason) = (latents, "")
        do { pictures = try decoded.get() } catch { reason = "rank \(communicator.rank): \(error)" }
        let bytes = try communicator.gather(withExtendedLifetime(pictures) { Array(UnsafeRawBufferPointer($0.buffer)) })
        let reasons = try communicator.gather(Array(reason.utf8))
        guard reason.isEmpty else { return decoded }
        if let other = reasons.first(where: { !$0.isEmpty }) {
            return .failure(CommandFailure(.badData, String(decoding: other, as: UTF8.self)))
        }
        let all = bytes.flatMap { $0.withUnsafeBytes { Array($0.bindMemory(to: Float.self)) } }
        return .success(Tensor(all, Shape([communicator.rank == 0 ? count : 0] + pictures.shape.list.dropFirst())))
    }

    /// Writes `samples/NAME.png`, and returns it with a caption for the report.
    @discardableResult
    package func write(_ raster: Raster, name: String, _ caption: String = "") throws -> ReportContents.Grid {
        let folder = RunFolderLayout(configuration.run.folder)
        try FileManager.default.createDirectory(atPath: folder.samples, withIntermediateDirectories: true)
        let png = try PNGFile.encode(raster)
        try AtomicFile.write(png, to: folder.samples(name))
        return ReportContents.Grid(caption: caption, png: png)
    }
}
